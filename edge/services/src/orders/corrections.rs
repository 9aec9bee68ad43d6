//! Corrects an order's address and names, replaces a code, and sends or prints its tickets again.

use std::collections::BTreeSet;

use axum::extract::State;
use base::crash;
use base::error::{Code, Error, Result};
use base::http::{Accepted, Data, Empty, Json, Path};
use base::jobs::Payload as _;
use identity::accounts::users;
use identity::audit;
use identity::message::{Message, sends_email};
use sales::ids::TicketId;
use sales::orders::bookings::{Booking, BookingStatus};
use sales::orders::holders;
use sales::orders::jobs::RenderTicket;
use sales::orders::locked::Locked;
use sales::orders::tickets::{TICKET_USED, TicketState};
use sales::tickets::{Link, replace};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use utoipa::ToSchema;
use utoipa_axum::routes;

use super::detail::OrderBuyer;
use super::{Seller, addresses};
use crate::app::{App, Routes};
use crate::notifications::TICKETS_RESENT;

const MAX_NAMES: usize = 100;

pub(super) fn routes() -> Routes {
    Routes::new()
        .routes(routes!(correct_order))
        .routes(routes!(reissue_code))
        .routes(routes!(reprint_tickets))
        .routes(routes!(resend_tickets))
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct OrderCorrection {
    /// Where e-mails about the order go from now on. The codes and links that went to another
    /// address end, and the new ones are sent here.
    email: Option<String>,
    /// Gives `email` to the buyer's account too, and so to its other orders.
    #[serde(default)]
    account: bool,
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
    security(("token" = ["staff:orders"])), responses((status = 200, body = Data<Empty>)))]
async fn correct_order(
    State(app): State<App>,
    seller: Seller,
    Path(id): Path<String>,
    Json(body): Json<OrderCorrection>,
) -> Result<Data<Empty>> {
    let order = super::find(&app, &seller, &id).await?;
    let mut locked = lock(&app, order.first()).await?;
    let mut entries = Vec::new();
    let mut correction = None;
    if let Some(email) = &body.email {
        correction =
            addresses::correct(&app, &mut locked, order.first(), email, body.account).await?;
        let action = if body.account { "order.correct_account" } else { "order.correct_address" };
        entries.push((action, json!({})));
    } else if body.account {
        return Err(Error::invalid("email", "is required to correct the account"));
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
        addresses::finish(&app, correction).await?;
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

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct ReissueRequest {
    ticket_id: String,
}

#[derive(Serialize, ToSchema)]
struct Reissued {
    /// The booking's tickets with the new code. A path on this server that needs no sign-in.
    pdf_url: String,
}

/// Replace one ticket's code, end the links to the old one, and e-mail the new one
#[utoipa::path(post, path = "/api/v1/operator/orders/{id}/reissue", request_body = ReissueRequest,
    security(("token" = ["staff:orders"])), responses((status = 200, body = Data<Reissued>)))]
async fn reissue_code(
    State(app): State<App>,
    seller: Seller,
    Path(id): Path<String>,
    Json(body): Json<ReissueRequest>,
) -> Result<Data<Reissued>> {
    let order = super::find(&app, &seller, &id).await?;
    let id: TicketId = body.ticket_id.parse()?;
    let booking = order.booking(id.booking)?;
    let mut locked = lock(&app, booking).await?;
    let ticket = locked.change.order.tickets.iter().find(|ticket| ticket.id == id);
    let ticket = ticket.ok_or_else(|| Error::not_found("ticket"))?;
    if ticket.is_void() {
        return Err(Code::CONFLICT.error("the ticket is void"));
    }
    let details = booking.ride.seat_labels.add_to(json!({}), ticket.seat.as_slice());
    let version = replace::next_version(&locked.change.order);
    replace::codes(&app, &mut locked, booking.id, Some(id), version).await?;
    let subject = order.id().to_string();
    audit::record(&mut locked.tx, seller.actor(), "order.reissue_code", &subject, details).await?;
    locked.commit().await?;
    app.auth.credentials.reload().await?;
    Ok(Reissued { pdf_url: Link::new(&app, booking.id, version).path }.into())
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct ReprintRequest {
    booking_id: String,
}

#[derive(Serialize, ToSchema)]
struct Reprint {
    /// A path on this server that needs no sign-in.
    pdf_url: String,
}

/// Get a link to the PDF of a booking's present tickets. The order's history records who asked
#[utoipa::path(post, path = "/api/v1/operator/orders/{id}/reprint", request_body = ReprintRequest,
    security(("token" = ["staff:orders"])), responses((status = 200, body = Data<Reprint>)))]
async fn reprint_tickets(
    State(app): State<App>,
    seller: Seller,
    Path(id): Path<String>,
    Json(body): Json<ReprintRequest>,
) -> Result<Data<Reprint>> {
    let order = super::find(&app, &seller, &id).await?;
    let booking = order.bookings.iter().find(|it| it.id.to_string() == body.booking_id);
    let booking = booking.ok_or_else(|| Error::not_found("booking"))?;
    if booking.status != BookingStatus::Confirmed {
        return Err(Code::CONFLICT.error("the booking has no valid tickets"));
    }
    let subject = order.id().to_string();
    let details = json!({"quantity": booking.quantity});
    let mut tx = app.store.begin().await?;
    audit::record(&mut tx, seller.actor(), "order.reprint", &subject, details).await?;
    tx.commit().await?;
    let link = Link::new(&app, booking.id, order.code_version_of(booking.id));
    Ok(Reprint { pdf_url: link.path }.into())
}

/// E-mail an order's present tickets again, in one message per confirmed booking
#[utoipa::path(post, path = "/api/v1/operator/orders/{id}/resend",
    security(("token" = ["staff:orders"])), responses((status = 202, body = Data<Empty>)))]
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
