//! Routes for a booking's tickets, their PDF and the keys that sign them.

use std::time::Duration;

use axum::extract::State;
use axum::http::HeaderMap;
use axum::http::header::{ACCEPT, CONTENT_DISPOSITION, CONTENT_TYPE};
use axum::response::{IntoResponse, Redirect, Response};
use client_sdk::ids::HoldId;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use tokio::time::timeout;
use utoipa::{IntoParams, ToSchema};
use utoipa_axum::routes;

use super::code::{TICKET_CANCELLED, Ticket};
use super::content::Content;
use super::storage::{DISPOSITION, Download, MEDIA_TYPE};
use super::{Link, admission, keys, link};
use crate::app::App;
use crate::audit::Actor;
use crate::auth::{Admin, SignedIn};
use crate::checkout::bookings::{self, Booking, BookingStatus};
use crate::error::{Code, Error, Result};
use crate::http::{Data, Empty, Json, Path, Query, Routes, header};
use crate::orgs::PLATFORM;
use crate::time::Time;

/// Rendering is quicker than waiting longer for the storage.
const STORAGE_TIMEOUT: Duration = Duration::from_secs(2);

pub(super) fn routes() -> Routes {
    Routes::new()
        .routes(routes!(list_booking_tickets))
        .routes(routes!(download_tickets))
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
    let content = content_of(&app, &booking).await?;
    let used = admission::of_booking(&app.store, booking.id).await?;
    let tickets = Vec::from_iter(content.pages.into_iter().map(|page| {
        let ticket = Ticket::from(page.claims);
        IssuedTicket { checked_in_at: used.get(&ticket.id).copied(), ticket, code: page.code }
    }));
    let Link { path, expires_at } = Link::new(&app, booking.id);
    Ok(BookingTickets { pdf_url: path, pdf_url_expires_at: expires_at, tickets }.into())
}

async fn content_of(app: &App, booking: &Booking) -> Result<Content> {
    use BookingStatus::{Cancelled, Confirmed, Expired};
    Content::load(app, booking).await?.ok_or_else(|| match booking.status {
        Cancelled | Confirmed | Expired => TICKET_CANCELLED.error("the booking has ended"),
        _ => Code::CONFLICT.error("the booking is not confirmed yet"),
    })
}

#[derive(Deserialize, IntoParams)]
struct LinkQuery {
    /// From the link.
    token: String,
}

/// Download a booking's tickets through a link
#[utoipa::path(get, path = "/api/v1/tickets/{id}/pdf", params(LinkQuery), responses(
    (status = 200, content_type = "application/pdf", body = String),
    (status = 303, description = "For a browser, the booking's page instead of an error 410"),
    (status = 307, description = "The file in S3, with `tickets.redirect`"),
))]
async fn download_tickets(
    State(app): State<App>,
    Path(id): Path<String>,
    Query(query): Query<LinkQuery>,
    headers: HeaderMap,
) -> Result<Response> {
    let (id, expires_at) = link::verify(&app, &id, &query.token)?;
    let found = if expires_at.has_passed() { Err(link::expired()) } else { pdf(&app, id).await };
    let is_browser = header(&headers, ACCEPT).is_some_and(|types| types.contains("text/html"));
    match found {
        Ok(Download::Content(pdf)) => {
            let headers = [(CONTENT_TYPE, MEDIA_TYPE), (CONTENT_DISPOSITION, DISPOSITION)];
            Ok((headers, pdf).into_response())
        }
        Ok(Download::Redirect(url)) => Ok(Redirect::temporary(&url).into_response()),
        Err(error) if error.status() == 410 && is_browser => {
            Ok(Redirect::to(&format!("/#/bookings/{id}")).into_response())
        }
        Err(error) => Err(error),
    }
}

async fn pdf(app: &App, id: HoldId) -> Result<Download> {
    let booking = bookings::get(&app.store, id).await?;
    let content = content_of(app, &booking).await?;
    if let Some(storage) = &app.tickets.storage {
        let file = app.tickets.file_of(&content);
        let stored = timeout(STORAGE_TIMEOUT, storage.download(&file)).await;
        match stored.unwrap_or_else(|_| Err(Error::timed_out())) {
            Ok(Some(download)) => return Ok(download),
            Ok(None) => {}
            Err(error) => tracing::warn!(booking = %id, %error, "cannot read the stored ticket"),
        }
    }
    app.tickets.render(content).await.map(Download::Content)
}

/// Get the public keys that verify tickets, as a JWK set
#[utoipa::path(get, path = "/.well-known/ticket-keys.json",
    responses((status = 200, body = Object)))]
async fn get_ticket_keys(State(app): State<App>) -> Result<axum::Json<Value>> {
    Ok(axum::Json(json!(keys::public(&app.store).await?)))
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
