//! Routes for a booking's tickets and the keys that sign them.

use axum::extract::State;
use base::error::Result;
use base::http::{Data, Empty, Json, Path};
use base::tenant::PLATFORM;
use base::time::Time;
use identity::audit::Actor;
use identity::auth::{Admin, SignedIn};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use utoipa_axum::routes;

use super::code::Ticket;
use super::content::{Content, Page};
use super::gate_file::GateFile;
use super::{Link, keys};
use crate::app::{App, Routes};
use crate::orders::bookings;
use crate::orders::disruption::Stretch;
use crate::orders::split::TicketSeatChange;

pub(super) fn routes() -> Routes {
    Routes::new()
        .routes(routes!(list_booking_tickets))
        .routes(routes!(get_ticket_keys))
        .routes(routes!(rotate_ticket_keys))
}

#[derive(Serialize, ToSchema)]
struct BookingTickets {
    /// A path on this server that needs no sign-in.
    pdf_url: String,
    pdf_url_expires_at: Time,
    tickets: Vec<IssuedTicket>,
}

#[derive(Serialize, ToSchema)]
struct IssuedTicket {
    #[serde(flatten)]
    ticket: Ticket,
    /// The text of the QR code.
    code: String,
    /// In travel order. `seat` is then the first seat.
    seat_changes: Vec<TicketSeatChange>,
    /// The passenger's places in travel order, if they have gaps or differ. Absent otherwise.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    places: Vec<Stretch>,
    /// The ticket is valid, and still waits for a place. Absent if false.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    displaced: bool,
    checked_in_at: Option<Time>,
}

/// List a confirmed booking's tickets, with a link to their PDF
#[utoipa::path(get, path = "/api/v1/bookings/{id}/tickets", security(("token" = [])),
    responses((status = 200, body = Data<BookingTickets>)))]
async fn list_booking_tickets(
    State(app): State<App>,
    SignedIn(user): SignedIn,
    Path(id): Path<String>,
) -> Result<Data<BookingTickets>> {
    let booking = bookings::get_if(&app.store, &id, |owner| user.is_admin_or(owner)).await?;
    let id = booking.id;
    let Content { pages, code_version, .. } = Content::current(&app, booking).await?;
    let Link { path, expires_at } = Link::new(&app, id, code_version);
    let tickets = Vec::from_iter(pages.into_iter().map(
        |Page { claims, code, seat_changes, places, is_displaced, checked_in_at, .. }| {
            IssuedTicket {
                ticket: claims.into(),
                code,
                seat_changes,
                places,
                displaced: is_displaced,
                checked_in_at,
            }
        },
    ));
    Ok(BookingTickets { pdf_url: path, pdf_url_expires_at: expires_at, tickets }.into())
}

/// Get the public keys that verify tickets as a JWK set, with the void codes
#[utoipa::path(get, path = "/.well-known/ticket-keys.json",
    responses((status = 200, body = Object)))]
async fn get_ticket_keys(State(app): State<App>) -> Result<axum::Json<GateFile>> {
    GateFile::public(&app).await.map(axum::Json)
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct TicketKeyRotation {
    /// Voids all codes issued so far, and e-mails new tickets for upcoming trips.
    #[serde(default)]
    revoke_previous: bool,
}

/// Sign tickets with a new key from now on
#[utoipa::path(post, path = "/api/v1/admin/ticket-keys/rotate", security(("token" = ["admin"])),
    request_body = TicketKeyRotation, responses((status = 200, body = Data<Empty>)))]
async fn rotate_ticket_keys(
    State(app): State<App>,
    Admin(admin): Admin,
    Json(body): Json<TicketKeyRotation>,
) -> Result<Data<Empty>> {
    keys::rotate(&app, Actor::user(PLATFORM, &admin.id), body.revoke_previous).await?;
    Ok(Empty {}.into())
}
