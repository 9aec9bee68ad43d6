//! Receipts: what each seller has charged for an order, and the tax that it includes.

use std::collections::BTreeMap;

use axum::extract::State;
use base::config::ProviderName;
use base::error::{Error, Result};
use base::http::{Data, Path};
use base::time::Time;
use base::{money, tenant};
use identity::auth::SignedIn;
use identity::orgs::seller::{self, Seller};
use identity::orgs::{Staff, can};
use serde::Serialize;
use utoipa::ToSchema;
use utoipa_axum::routes;

use crate::app::{App, Routes, Service};
use crate::orders::bookings::Booking;
use crate::orders::ledger::Kind;
use crate::orders::{self, Order};
use crate::payments::records::PaymentMethod;

pub(crate) const SERVICE: Service = Service {
    direct_routes: || {
        Routes::new().routes(routes!(list_receipts)).routes(routes!(list_own_receipts))
    },
    ..Service::NONE
};

/// Amounts are in minor units, and include the tax.
#[derive(Serialize, ToSchema)]
#[schema(as = OrderReceipt)]
struct Receipt {
    reference: String,
    organisation_id: String,
    /// As it was at `ordered_at`.
    seller: Seller,
    ordered_at: Time,
    currency: String,
    bookings: Vec<ReceiptBooking>,
    /// After returns, refunds and chargebacks, including what is still being paid.
    total: i64,
    /// Null if the seller has no tax rate.
    tax: Option<i64>,
    /// Whether a payment was only simulated.
    sandbox: bool,
}

#[derive(Serialize, ToSchema)]
struct ReceiptBooking {
    title: String,
    /// The venue, or the two stops.
    place: String,
    starts_at: Option<Time>,
    time_zone: String,
    lines: Vec<ReceiptLine>,
}

#[derive(Serialize, ToSchema)]
struct ReceiptLine {
    text: String,
    amount: i64,
}

/// List an order's receipts, one per seller, by the order's id or reference
#[utoipa::path(get, path = "/api/v1/orders/{id}/receipts", security(("token" = [])),
    responses((status = 200, body = Data<Vec<Receipt>>)))]
async fn list_receipts(
    State(app): State<App>,
    SignedIn(user): SignedIn,
    Path(id): Path<String>,
) -> Result<Data<Vec<Receipt>>> {
    let order = find(&app, &id).await?;
    if !user.is_admin_or(order.user_id()) {
        return Err(Error::not_found("order"));
    }
    Ok(of_order(&app, &order).await?.into())
}

/// List the organisation's receipts for an order
#[utoipa::path(get, path = "/api/v1/operator/orders/{id}/receipts",
    security(("token" = ["staff:counter"])), responses((status = 200, body = Data<Vec<Receipt>>)))]
async fn list_own_receipts(
    State(app): State<App>,
    staff: Staff<can::Counter>,
    Path(id): Path<String>,
) -> Result<Data<Vec<Receipt>>> {
    let mut order = find(&app, &id).await?;
    order.bookings.retain(|booking| booking.tenant_id == staff.org.id);
    if order.bookings.is_empty() {
        return Err(Error::not_found("order"));
    }
    Ok(of_order(&app, &order).await?.into())
}

async fn find(app: &App, id_or_reference: &str) -> Result<Order> {
    let id = match id_or_reference.parse() {
        Ok(id) => id,
        Err(_) => orders::by_reference(&app.store, id_or_reference).await?,
    };
    orders::get(&app.store, id).await
}

/// Empty until tickets are issued.
async fn of_order(app: &App, order: &Order) -> Result<Vec<Receipt>> {
    let mut receipts = Vec::<Receipt>::new();
    for booking in &order.bookings {
        let is_charged = order.ledger.sum(booking.id, None, Kind::is_charged) != 0;
        if order.tickets.is_empty() || !is_charged && order.tickets_of(booking.id).next().is_none()
        {
            continue;
        }
        let seller = seller_of(app, booking).await?;
        let is_event = app.shows.get(&booking.show_id).await?.event_id.is_some();
        let is_same = |it: &Receipt| it.organisation_id == booking.tenant_id && it.seller == seller;
        let index = receipts.iter().position(is_same).unwrap_or(receipts.len());
        if index == receipts.len() {
            receipts.push(Receipt::new(order, booking, seller));
        }
        receipts[index].add(order, booking, is_event);
    }
    Ok(receipts)
}

impl Receipt {
    fn new(order: &Order, first: &Booking, seller: Seller) -> Self {
        let mut online = order.payments.iter().filter(|it| it.method == PaymentMethod::Online);
        Self {
            reference: order.reference.clone().unwrap_or_default(),
            organisation_id: first.tenant_id.clone(),
            seller,
            ordered_at: first.created_at,
            currency: first.currency.clone(),
            bookings: Vec::new(),
            total: 0,
            tax: None,
            sandbox: online.any(|payment| payment.provider == ProviderName::Sandbox),
        }
    }

    fn add(&mut self, order: &Order, booking: &Booking, is_event: bool) {
        let ride = &booking.ride;
        let lines = lines(order, booking);
        self.total += order.ledger.sum(booking.id, None, Kind::is_charged);
        self.tax = self.seller.included_tax(self.total);
        let stops = format!("{} to {}", ride.origin.name, ride.destination.name);
        self.bookings.push(ReceiptBooking {
            title: ride.title.clone(),
            place: if is_event { ride.venue.clone() } else { stops },
            starts_at: ride.starts_at,
            time_zone: ride.origin.time_zone.clone(),
            lines,
        });
    }
}

fn lines(order: &Order, booking: &Booking) -> Vec<ReceiptLine> {
    let mut kinds = BTreeMap::<_, i64>::new();
    for ticket in order.tickets_of(booking.id) {
        *kinds.entry((&ticket.zone, ticket.passenger.to_string(), ticket.price)).or_default() += 1;
    }
    let sold = kinds.into_iter().map(|((zone, passenger, price), count)| {
        (format!("{count} × {zone}, {passenger}"), count * price)
    });
    let void = Vec::from_iter(order.tickets_of(booking.id).filter(|ticket| ticket.is_void()));
    let returned: i64 = void.iter().map(|ticket| ticket.price).sum();
    let balance = |kind| order.ledger.sum(booking.id, None, |it| it == kind);
    let changes = [
        (format!("{} × returned or exchanged", void.len()), -returned),
        ("Paid for an exchange that is not complete".to_owned(), balance(Kind::Prepaid)),
        ("Fees".to_owned(), balance(Kind::Fee)),
        ("Goodwill refund".to_owned(), balance(Kind::Goodwill)),
        ("Refund withheld".to_owned(), balance(Kind::Withheld)),
        ("Refunded by the provider or the bank".to_owned(), balance(Kind::Reversed)),
    ];
    let all = sold.chain(changes.into_iter().filter(|&(_, amount)| amount != 0));
    all.map(|(text, amount)| ReceiptLine { text, amount }).collect()
}

async fn seller_of(app: &App, booking: &Booking) -> Result<Seller> {
    if booking.tenant_id == tenant::PLATFORM {
        return Ok(platform(app));
    }
    seller::at(&app.store, &booking.tenant_id, booking.created_at).await
}

pub(crate) fn platform(app: &App) -> Seller {
    Seller { legal_name: Some(app.config.shop_name.clone()), ..Seller::default() }
}

/// The tax in a booking's tickets. It is rounded together with the receipt's earlier bookings, so
/// that those of an order add up to the receipt's.
async fn tax_of(app: &App, order: &Order, booking: &Booking, seller: &Seller) -> Result<i64> {
    let mut earlier = 0;
    if booking.journey_id.is_some() {
        let before = order.bookings.iter().take_while(|other| other.id != booking.id);
        for other in before.filter(|other| other.tenant_id == booking.tenant_id) {
            // The dates of a season ticket are reserved together.
            let is_together = other.exchange.is_none() && booking.exchange.is_none();
            if is_together || seller_of(app, other).await? == *seller {
                earlier += order.ledger.sum(other.id, None, Kind::is_charged);
            }
        }
    }
    let tax = |gross| seller.included_tax(gross).unwrap_or(0);
    Ok(tax(earlier + booking.amount) - tax(earlier))
}

/// What tickets and e-mails say below the booking's total: the included tax, and the seller.
#[base::boxed]
pub(crate) async fn seller_lines(
    app: &App,
    order: &Order,
    booking: &Booking,
    seller: &Seller,
) -> Result<Vec<String>> {
    let mut lines = Vec::new();
    if let Some(percent) = seller.tax_percent {
        let tax = tax_of(app, order, booking, seller).await?;
        let name = seller.tax_name.as_deref().unwrap_or("tax");
        lines.push(format!(
            "Includes {percent}% {name}: {}",
            money::format(tax, &booking.currency)?
        ));
    }
    let tax_id = seller.tax_id.as_ref().map(|id| format!("tax ID {id}"));
    let parts = [&seller.legal_name, &seller.address, &tax_id].into_iter().flatten();
    let parts = parts.flat_map(|text| text.lines()).map(str::trim).filter(|it| !it.is_empty());
    lines.push(format!("Sold by {}", Vec::from_iter(parts).join(", ")));
    Ok(lines)
}
