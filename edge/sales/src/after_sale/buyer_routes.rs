//! Routes by which buyers change their tickets. An exchange is paid and confirmed as a booking.

use axum::extract::State;
use axum::response::Response;
use base::error::Result;
use base::http::{Data, Empty, IdempotencyKey, Json, LongPaging, Page, Path, Query};
use utoipa_axum::routes;

use super::agent::Buyer;
use super::alternatives::{self, Alternative, AlternativeFilter};
use super::exchanges::{self, ExchangeRequest};
use super::options::{self, BookingOptions};
use super::refunds::{self, ReturnRequest};
use super::seat_changes::{self, SeatChangeRequest};
use crate::app::{App, Routes};
use crate::orders::BookingView;

pub(super) fn routes() -> Routes {
    Routes::new()
        .routes(routes!(get_booking_options))
        .routes(routes!(list_alternatives))
        .routes(routes!(return_tickets))
        .routes(routes!(change_seat))
        .routes(routes!(cancel_exchange))
}

pub(super) fn exchange_routes() -> Routes {
    Routes::new().routes(routes!(start_exchange))
}

/// Read what can be done with a booking's tickets, and at what fee
#[utoipa::path(get, path = "/api/v1/bookings/{id}/options",
    security(("token" = [])), responses((status = 200, body = Data<BookingOptions>)))]
async fn get_booking_options(
    State(app): State<App>,
    buyer: Buyer,
    Path(id): Path<String>,
) -> Result<Data<BookingOptions>> {
    Ok(options::read(&app, buyer.agent(), &id).await?.into())
}

/// List the shows that a booking's tickets can be exchanged to
#[utoipa::path(get, path = "/api/v1/bookings/{id}/alternatives",
    params(AlternativeFilter, LongPaging),
    security(("token" = [])), responses((status = 200, body = Page<Alternative>)))]
async fn list_alternatives(
    State(app): State<App>,
    buyer: Buyer,
    Path(id): Path<String>,
    Query(filter): Query<AlternativeFilter>,
    Query(paging): Query<LongPaging>,
) -> Result<Page<Alternative>> {
    alternatives::list(&app, buyer.agent(), &id, filter, paging.into()).await
}

/// Return some or all tickets of a booking
#[utoipa::path(post, path = "/api/v1/bookings/{id}/returns",
    security(("token" = [])), responses((status = 200, body = Data<BookingView>)))]
async fn return_tickets(
    State(app): State<App>,
    buyer: Buyer,
    Path(id): Path<String>,
    Json(body): Json<ReturnRequest>,
) -> Result<Data<BookingView>> {
    Ok(refunds::return_tickets(&app, buyer.agent(), &id, body).await?.into())
}

/// Move a ticket to another seat of its zone
#[utoipa::path(post, path = "/api/v1/bookings/{id}/seat-changes",
    params(("Queue-Token" = Option<String>, Header, description = "The waiting room's pass")),
    security(("token" = [])), responses((status = 200, body = Data<BookingView>)))]
async fn change_seat(
    State(app): State<App>,
    buyer: Buyer,
    Path(id): Path<String>,
    Json(body): Json<SeatChangeRequest>,
) -> Result<Data<BookingView>> {
    Ok(seat_changes::run(&app, buyer.agent(), &id, body).await?.into())
}

/// Cancel an exchange and keep the old tickets
#[utoipa::path(post, path = "/api/v1/exchanges/{id}/cancel",
    security(("token" = [])), responses((status = 200, body = Data<BookingView>)))]
async fn cancel_exchange(
    State(app): State<App>,
    buyer: Buyer,
    Path(id): Path<String>,
    Json(_body): Json<Empty>,
) -> Result<Data<BookingView>> {
    Ok(exchanges::cancel(&app, buyer.agent(), &id).await?.into())
}

/// Reserve other places in exchange for tickets, which stay valid until that is confirmed
#[utoipa::path(post, path = "/api/v1/bookings/{id}/exchanges",
    params(("Queue-Token" = Option<String>, Header, description = "The waiting room's pass")),
    security(("token" = [])), responses((status = 201, body = Data<BookingView>)))]
async fn start_exchange(
    State(app): State<App>,
    buyer: Buyer,
    Path(id): Path<String>,
    key: IdempotencyKey,
    Json(body): Json<ExchangeRequest>,
) -> Result<Response> {
    exchanges::start(&app, buyer.agent(), &id, key, body).await
}
