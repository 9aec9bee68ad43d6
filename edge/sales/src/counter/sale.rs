//! A sale by staff: reserves for a new guest, records the payment and confirms, in one request.

use axum::extract::State;
use axum::response::{IntoResponse as _, Response};
use base::error::{Code, Error, Result};
use base::http::{Created, Data, IdempotencyKey, Json, Path, mark_replayed};
use base::store::columns::to_json;
use base::{crash, ids, money, validate};
use client_sdk::ids::HoldId;
use identity::accounts::guests;
use identity::audit;
use identity::orgs::{Member, Permission, Staff, can};
use serde::{Deserialize, Serialize};
use serde_json::json;
use utoipa::ToSchema;
use utoipa_axum::routes;

use crate::admission::gate::{self, Access};
use crate::admission::items::{Item, ReserveRequest};
use crate::admission::reserve::place;
use crate::app::{App, Routes};
use crate::catalog::{names, shows, stop_indexes};
use crate::ids::OrderId;
use crate::orders::bookings::{self, Booking, BookingStatus};
use crate::orders::locked::Locked;
use crate::orders::{BookingView, Purchase, cancellation, direct, holders, places, saga};
use crate::payments::records::PaymentMethod;
use crate::tickets::Link;

const PRICE_CHANGED: Code = Code::new("PRICE_CHANGED", 409);

pub(super) fn routes() -> Routes {
    Routes::new()
        .routes(routes!(sell_at_counter))
        .routes(routes!(get_counter_sale))
        .routes(routes!(get_counter_attempt))
}

#[derive(Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct CounterSaleRequest {
    places: ReserveRequest,
    /// `cash`, `terminal`, or `complimentary`, which also needs the permission `pricing`.
    method: PaymentMethod,
    /// Sells from this channel's places instead of those on general sale.
    channel: Option<String>,
    /// The total that the customer was told, in minor units. Another price refuses the sale.
    amount: Option<i64>,
    /// The customer's name.
    #[serde(default)]
    #[schema(max_length = 200)]
    full_name: String,
    /// Gets the tickets, and messages about changes.
    #[schema(format = Email)]
    email: Option<String>,
    /// The passengers' names, in the order of the seats. A blank one is the customer's.
    #[serde(default)]
    names: Vec<String>,
}

#[derive(Serialize, ToSchema)]
struct CounterSale {
    booking: BookingView,
    /// A path that needs no sign-in. Null if the booking has ended, and its money is owed back.
    pdf_url: Option<String>,
}

impl CounterSale {
    async fn of(app: &App, booking: &Booking) -> Result<Self> {
        // A retry or a read after a code was replaced must not get the new one.
        let link = || Link::new(app, booking.id, 0).path;
        let pdf_url = (booking.status == BookingStatus::Confirmed).then(link);
        Ok(Self { booking: booking.view(app).await?, pdf_url })
    }
}

/// Read a sale again, by its booking's id. Other members' sales need the permission `orders`
#[utoipa::path(get, path = "/api/v1/operator/counter/sales/{id}",
    security(("token" = ["staff:counter"])), responses((status = 200, body = Data<CounterSale>)))]
async fn get_counter_sale(
    State(app): State<App>,
    staff: Staff<can::Counter>,
    Path(id): Path<String>,
) -> Result<Data<CounterSale>> {
    let booking = bookings::get_if(&app.store, &id, |_| true).await?;
    // The reply leads to the tickets' codes.
    let only = (!staff.may(Permission::Orders)).then_some(staff.user.id.as_str());
    if !direct::has_sold(&app, &staff.org, only, &booking).await? {
        return Err(Error::not_found("booking"));
    }
    Ok(CounterSale::of(&app, &booking).await?.into())
}

#[derive(Serialize, ToSchema)]
struct CounterAttempt {
    /// Null if no payment is recorded under the key. Its request may still be running.
    sale: Option<CounterSale>,
}

/// Find the sale that an unanswered request has made
///
/// Needs the `Idempotency-Key` of that request, from the same user.
#[utoipa::path(get, path = "/api/v1/operator/counter/attempt",
    params(("Idempotency-Key" = String, Header, description = "The key of the sale's request")),
    security(("token" = ["staff:counter"])),
    responses((status = 200, body = Data<CounterAttempt>)))]
async fn get_counter_attempt(
    State(app): State<App>,
    staff: Staff<can::Counter>,
    key: IdempotencyKey,
) -> Result<Data<CounterAttempt>> {
    let id = HoldId::from(key.required(&staff.user.id, "it identifies the sale")?);
    if !bookings::exists(&app.store.reader, id).await? {
        return Ok(CounterAttempt { sale: None }.into());
    }
    let booking = bookings::get(&app.store, id).await?;
    if !direct::has_sold(&app, &staff.org, Some(staff.user.id.as_str()), &booking).await? {
        return Ok(CounterAttempt { sale: None }.into());
    }
    // The request may have stopped between the payment and the confirmation.
    Box::pin(saga::confirm_order(&app, booking.order_id())).await?;
    let booking = bookings::get(&app.store, id).await?;
    Ok(CounterAttempt { sale: Some(CounterSale::of(&app, &booking).await?) }.into())
}

/// Sell tickets for cash or by card, or give them away, until the ride or show is over
///
/// Needs an `Idempotency-Key`.
#[utoipa::path(post, path = "/api/v1/operator/counter/sales",
    security(("token" = ["staff:counter"])), responses((status = 201, body = Data<CounterSale>)))]
async fn sell_at_counter(
    State(app): State<App>,
    staff: Staff<can::Counter>,
    key: IdempotencyKey,
    Json(body): Json<CounterSaleRequest>,
) -> Result<Response> {
    match body.method {
        PaymentMethod::Cash | PaymentMethod::Terminal => {}
        PaymentMethod::Complimentary => staff.require(Permission::Pricing)?,
        _ => return Err(Error::invalid("method", "must be cash, terminal or complimentary")),
    }
    staff.org.ensure_active()?;
    let id = HoldId::from(key.required(&staff.user.id, "a retry would record a second sale")?);
    let may_repeat = body.places.if_names.is_none();
    names::repeat_if_stale(may_repeat, || reserve(&app, &staff, id, &body)).await?;
    check_reserved_amount(&app, id, &body).await?;
    let is_new = pay(&app, &staff, id, &body).await?;
    Box::pin(saga::confirm_order(&app, OrderId::of_first_booking(id))).await?;
    let booking = bookings::get(&app.store, id).await?;
    let sale = Created(CounterSale::of(&app, &booking).await?);
    Ok(if is_new { sale.into_response() } else { mark_replayed(sale) })
}

/// Does nothing if the same request has reserved already.
#[base::boxed]
async fn reserve(app: &App, staff: &Member, id: HoldId, body: &CounterSaleRequest) -> Result<()> {
    // The customer's id depends on the whole request, which reveals a reused key.
    let request = app.store.vault.index(&format!("counter sale\n{id}\n{}", to_json(body)));
    let customer = guests::id(&staff.org.id, ids::derive(&[&request]));
    if bookings::exists(&app.store.reader, id).await? {
        let is_retry = bookings::get(&app.store, id).await?.user_id == customer;
        return if is_retry { Ok(()) } else { Err(Error::key_reused()) };
    }
    let name = validate::line("full_name", &body.full_name, 0..=200)?;
    let email = body.email.as_deref().map(validate::email).transpose()?;
    let items = [checked_item(app, staff, body).await?];
    guests::create(&app.store, &customer, &name, email.as_deref()).await?;
    let admitted = gate::admit(app, &customer, &items, Access::Staff).await?;
    place(app, admitted, Some(id)).await?;
    crash::point("counter_sale_reserved");
    Ok(())
}

async fn checked_item(app: &App, staff: &Member, body: &CounterSaleRequest) -> Result<Item> {
    let show = shows::of_org(&app.store, &staff.org.id, &body.places.show_id()?).await?;
    if !show.is_listed() {
        return Err(Code::CONFLICT.error("the trip is not on sale"));
    }
    let places = &body.places;
    let show = stop_indexes::as_seen(app, show.into(), places.if_names, places.stops()).await?;
    let mut item = Item::for_staff(app, show, body.places.clone())?;
    item.channel = body.channel.clone();
    item.method = body.method;
    let fares = item.quote(app, false).await?.fares;
    if body.names.len() > fares.quantity() as usize {
        return Err(Error::invalid("names", "must have at most one name per ticket"));
    }
    for name in &body.names {
        holders::validate("names", name)?;
    }
    if !item.takes_class() {
        check_amount(body, fares.total(), &item.show.terms.currency)?;
    }
    Ok(item)
}

fn check_amount(body: &CounterSaleRequest, total: i64, currency: &str) -> Result<()> {
    if body.amount.is_some_and(|amount| amount != total) {
        let price = money::format(total, currency)?;
        let error = PRICE_CHANGED.error(format!("the price is now {price}"));
        return Err(error.detail("amount", total));
    }
    Ok(())
}

/// The price of a fare class is known only after the hold, which a refusal gives back.
#[base::boxed]
async fn check_reserved_amount(app: &App, id: HoldId, body: &CounterSaleRequest) -> Result<()> {
    let booking = bookings::get(&app.store, id).await?;
    let checked = check_amount(body, booking.amount, &booking.currency);
    if checked.is_ok() || booking.payment_id.is_some() {
        return Ok(());
    }
    cancellation::end_booking(app, id, "the price has changed").await?;
    places::release_early(app, &bookings::get(&app.store, id).await?).await;
    checked
}

/// Returns false if the same request has paid already.
#[base::boxed]
async fn pay(app: &App, staff: &Member, id: HoldId, body: &CounterSaleRequest) -> Result<bool> {
    let mut locked = Locked::begin(app, OrderId::of_first_booking(id)).await?;
    let booking = locked.change.order.first().clone();
    if booking.payment_id.is_some() {
        return Ok(false);
    }
    booking.ensure_live()?;
    direct::pay_at_counter(&mut locked, staff, Purchase::Original, body.method).await?;
    for (number, name) in (1..).zip(&body.names) {
        holders::set(&app.store, &mut locked.tx, &booking, number, name).await?;
    }
    let details = json!({
        "method": body.method,
        "quantity": booking.quantity,
        "amount": booking.amount,
        "currency": booking.currency,
    });
    let details = booking.ride.seat_labels.add_to(details, &booking.seats);
    audit::record(&mut locked.tx, staff.actor(), "order.sell", &id.to_string(), details).await?;
    locked.commit().await?;
    crash::point("direct_payment_recorded");
    Ok(true)
}
