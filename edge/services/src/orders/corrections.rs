//! Corrects an order's address and names, and sends its tickets again.

use std::collections::BTreeSet;

use axum::extract::State;
use base::error::{Code, Error, Result};
use base::http::{Accepted, Data, Empty, Json, Path};
use base::jobs::Payload as _;
use base::{crash, validate};
use identity::accounts::users;
use identity::message::{Message, sends_email};
use identity::{audit, auth};
use sales::ids::TicketId;
use sales::orders::bookings::{Booking, BookingStatus};
use sales::orders::jobs::RenderTicket;
use sales::orders::locked::Locked;
use sales::orders::tickets::{TICKET_USED, TicketState};
use sales::orders::{contacts, holders};
use serde::Deserialize;
use serde_json::{Value, json};
use utoipa::ToSchema;
use utoipa_axum::routes;

use super::Seller;
use super::detail::OrderBuyer;
use crate::app::{App, Routes};
use crate::notifications::TICKETS_RESENT;

const MAX_NAMES: usize = 100;

pub(super) fn routes() -> Routes {
    Routes::new().routes(routes!(correct_order)).routes(routes!(resend_tickets))
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct OrderCorrection {
    /// Where e-mails about the order go from now on. The buyer's account keeps its address.
    email: Option<String>,
    #[serde(default)]
    #[schema(max_items = 100)]
    names: Vec<TicketName>,
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct TicketName {
    ticket_id: String,
    /// Empty for the buyer's own name.
    #[schema(max_length = 200)]
    name: String,
}

/// Correct an order's e-mail address or the names on its tickets
#[utoipa::path(post, path = "/api/v1/operator/orders/{id}/correct", request_body = OrderCorrection,
    security(("token" = ["staff:catalog"])), responses((status = 200, body = Data<Empty>)))]
async fn correct_order(
    State(app): State<App>,
    seller: Seller,
    Path(id): Path<String>,
    Json(body): Json<OrderCorrection>,
) -> Result<Data<Empty>> {
    let order = super::find(&app, &seller, &id).await?;
    let mut locked = lock(&app, order.first()).await?;
    let mut entries = Vec::new();
    if let Some(email) = &body.email {
        readdress(&app, &mut locked, order.first(), email).await?;
        entries.push(("order.correct_address", json!({})));
    }
    if !body.names.is_empty() {
        let details = rename(&app, &mut locked, &order.bookings, &body.names).await?;
        entries.push(("order.correct_name", details));
    }
    if entries.is_empty() {
        return Err(Error::invalid("names", "must not be empty unless an email is given"));
    }
    let subject = order.id().to_string();
    for (action, details) in entries {
        audit::record(&mut locked.tx, seller.actor(), action, &subject, details).await?;
    }
    crash::point("order_corrected");
    locked.commit().await?;
    if body.email.is_some() {
        app.auth.credentials.reload().await?;
    }
    Ok(Empty {}.into())
}

/// Locks the booking's order. Refuses an erased buyer's, since no job would erase the new data.
pub(super) async fn lock<'a>(app: &'a App, booking: &Booking) -> Result<Locked<'a>> {
    let mut locked = Locked::begin(app, booking.order_id()).await?;
    if users::is_erased(&mut *locked.tx, &booking.user_id).await? {
        return Err(Code::CONFLICT.error("the buyer's personal data has been erased"));
    }
    Ok(locked)
}

async fn readdress(app: &App, locked: &mut Locked<'_>, own: &Booking, typed: &str) -> Result<()> {
    let email = validate::email(typed)?;
    let user = users::read(&app.store, &mut *locked.tx, &own.user_id).await?;
    if user.is_guest {
        // A link that went to the wrong address may have started a session. The lock waits for one
        // that is starting now.
        users::lock(&mut locked.tx, &user.id).await?;
        auth::revoke_access(&mut locked.tx, &user.id).await?;
    }
    match user.email {
        Some(account) if account == email => contacts::remove(&mut locked.tx, own).await,
        None if !user.is_guest => {
            Err(Code::CONFLICT.error("the buyer must first add an address to the account"))
        }
        _ => contacts::set(&app.store, &mut locked.tx, own, &email).await,
    }
}

/// Names unused tickets of the `allowed` bookings, and returns the details for the audit log. Codes
/// have no name in them, so they stay valid.
pub(super) async fn rename(
    app: &App,
    locked: &mut Locked<'_>,
    allowed: &[Booking],
    names: &[TicketName],
) -> Result<Value> {
    if names.len() > MAX_NAMES {
        return Err(Error::invalid("names", format!("must have at most {MAX_NAMES} entries")));
    }
    let mut seen = BTreeSet::new();
    let mut seats = Vec::new();
    let mut texts = Vec::new();
    for TicketName { ticket_id, name } in names {
        let id: TicketId = ticket_id.parse()?;
        let booking = allowed.iter().find(|booking| booking.id == id.booking);
        let ticket = locked.change.order.tickets.iter().find(|ticket| ticket.id == id);
        let (booking, ticket) = booking.zip(ticket).ok_or_else(|| Error::not_found("ticket"))?;
        match ticket.state {
            TicketState::Valid if seen.insert(id) => seats.extend(ticket.seat.clone()),
            TicketState::Valid => return Err(Error::invalid("names", "lists a ticket twice")),
            TicketState::Used => return Err(TICKET_USED.error("a used ticket keeps its name")),
            TicketState::Void => return Err(Code::CONFLICT.error("the ticket is void")),
        }
        texts.extend(ticket.seat.as_ref().map(|seat| booking.ride.seat_labels.text(seat)));
        holders::set(&app.store, &mut locked.tx, booking, id.number, name).await?;
        RenderTicket(booking.id).job(&booking.tenant_id).unique().enqueue(&mut locked.tx).await?;
    }
    let mut details = json!({"quantity": names.len(), "seats": seats});
    if texts != seats {
        details["seat_labels"] = json!(texts);
    }
    Ok(details)
}

/// E-mail an order's present tickets again, in one message per confirmed booking
#[utoipa::path(post, path = "/api/v1/operator/orders/{id}/resend",
    security(("token" = ["staff:catalog"])), responses((status = 202, body = Data<Empty>)))]
async fn resend_tickets(
    State(app): State<App>,
    seller: Seller,
    Path(id): Path<String>,
) -> Result<Accepted> {
    let order = super::find(&app, &seller, &id).await?;
    let subject = order.id().to_string();
    let mut bookings = order.bookings;
    bookings.retain(|booking| booking.status == BookingStatus::Confirmed);
    ensure_sendable(&app, &bookings).await?;
    let mut tx = app.store.begin().await?;
    for booking in &bookings {
        let message = Message::to_user(TICKETS_RESENT, &booking.user_id).tenant(seller.tenant());
        message.booking(booking.id).enqueue(&app, &mut tx).await?;
    }
    audit::record(&mut tx, seller.actor(), "order.resend", &subject, json!({})).await?;
    app.store.commit_jobs(tx).await?;
    crash::point("resend_queued");
    Ok(Accepted)
}

async fn ensure_sendable(app: &App, confirmed: &[Booking]) -> Result<()> {
    let Some(booking) = confirmed.first() else {
        return Err(Code::CONFLICT.error("the order has no valid tickets"));
    };
    if !sends_email(&app.config) {
        return Err(Code::CONFLICT.error("this shop sends no e-mail; [edge.email] is not set"));
    }
    let address = OrderBuyer::of(&app.store, booking).await?.email;
    address.map(drop).ok_or_else(|| Code::CONFLICT.error("the order has no e-mail address"))
}
