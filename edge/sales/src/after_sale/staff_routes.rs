//! Routes by which a seller's staff change a buyer's tickets.

use axum::extract::State;
use axum::response::Response;
use base::error::Result;
use base::http::{Data, Empty, IdempotencyKey, Json, LongPaging, Page, Path, Query};
use identity::orgs::can;
use utoipa_axum::routes;

use super::agent::Seller;
use super::alternatives::{self, Alternative, AlternativeFilter};
use super::exchanges::{self, ExchangeCompletion, ExchangeRequest};
use super::options::{self, BookingOptions};
use super::refunds::{self, GoodwillRequest, ReturnRequest};
use super::seat_changes::{self, SeatChangeRequest};
use crate::app::{App, Routes};
use crate::orders::BookingView;

pub(super) fn routes() -> Routes {
    Routes::new()
        .routes(routes!(get_booking_options_as_staff))
        .routes(routes!(list_alternatives_as_staff))
        .routes(routes!(return_tickets_as_staff))
        .routes(routes!(change_seat_as_staff))
        .routes(routes!(cancel_exchange_as_staff))
        .routes(routes!(refund_amount))
}

pub(super) fn exchange_routes() -> Routes {
    Routes::new().routes(routes!(start_exchange_as_staff)).routes(routes!(complete_exchange))
}

/// Read what can be done with a booking's tickets, and at what fee
#[utoipa::path(get, path = "/api/v1/operator/bookings/{id}/options",
    security(("token" = ["staff:orders"])), responses((status = 200, body = Data<BookingOptions>)))]
async fn get_booking_options_as_staff(
    State(app): State<App>,
    seller: Seller<can::Orders>,
    Path(id): Path<String>,
) -> Result<Data<BookingOptions>> {
    Ok(options::read(&app, seller.agent(), &id).await?.into())
}

/// List the shows that a booking's tickets can be exchanged to
#[utoipa::path(get, path = "/api/v1/operator/bookings/{id}/alternatives",
    params(AlternativeFilter, LongPaging),
    security(("token" = ["staff:orders"])), responses((status = 200, body = Page<Alternative>)))]
async fn list_alternatives_as_staff(
    State(app): State<App>,
    seller: Seller<can::Orders>,
    Path(id): Path<String>,
    Query(filter): Query<AlternativeFilter>,
    Query(paging): Query<LongPaging>,
) -> Result<Page<Alternative>> {
    alternatives::list(&app, seller.agent(), &id, filter, paging.into()).await
}

/// Return some or all tickets of a booking
#[utoipa::path(post, path = "/api/v1/operator/bookings/{id}/returns",
    security(("token" = ["staff:orders"])), responses((status = 200, body = Data<BookingView>)))]
async fn return_tickets_as_staff(
    State(app): State<App>,
    seller: Seller<can::Orders>,
    Path(id): Path<String>,
    Json(body): Json<ReturnRequest>,
) -> Result<Data<BookingView>> {
    Ok(refunds::return_tickets(&app, seller.agent(), &id, body).await?.into())
}

/// Move a ticket to another seat of its zone
#[utoipa::path(post, path = "/api/v1/operator/bookings/{id}/seat-changes",
    security(("token" = ["staff:orders"])), responses((status = 200, body = Data<BookingView>)))]
async fn change_seat_as_staff(
    State(app): State<App>,
    seller: Seller<can::Orders>,
    Path(id): Path<String>,
    Json(body): Json<SeatChangeRequest>,
) -> Result<Data<BookingView>> {
    Ok(seat_changes::run(&app, seller.agent(), &id, body).await?.into())
}

/// Cancel an exchange and keep the old tickets
#[utoipa::path(post, path = "/api/v1/operator/exchanges/{id}/cancel",
    security(("token" = ["staff:orders"])), responses((status = 200, body = Data<BookingView>)))]
async fn cancel_exchange_as_staff(
    State(app): State<App>,
    seller: Seller<can::Orders>,
    Path(id): Path<String>,
    Json(_body): Json<Empty>,
) -> Result<Data<BookingView>> {
    Ok(exchanges::cancel(&app, seller.agent(), &id).await?.into())
}

/// Refund an amount and leave the tickets valid
///
/// Needs an `Idempotency-Key`.
#[utoipa::path(post, path = "/api/v1/operator/bookings/{id}/refunds",
    security(("token" = ["staff:pricing"])), responses((status = 200, body = Data<BookingView>)))]
async fn refund_amount(
    State(app): State<App>,
    seller: Seller<can::Pricing>,
    Path(id): Path<String>,
    key: IdempotencyKey,
    Json(body): Json<GoodwillRequest>,
) -> Result<Data<BookingView>> {
    Ok(refunds::grant_goodwill(&app, seller.agent(), &id, &key, body).await?.into())
}

/// Reserve other places in exchange for tickets, which stay valid until that is confirmed
#[utoipa::path(post, path = "/api/v1/operator/bookings/{id}/exchanges",
    security(("token" = ["staff:orders"])), responses((status = 201, body = Data<BookingView>)))]
async fn start_exchange_as_staff(
    State(app): State<App>,
    seller: Seller<can::Orders>,
    Path(id): Path<String>,
    key: IdempotencyKey,
    Json(body): Json<ExchangeRequest>,
) -> Result<Response> {
    exchanges::start(&app, seller.agent(), &id, key, body).await
}

/// Settle the difference of an exchange and issue the new tickets
#[utoipa::path(post, path = "/api/v1/operator/exchanges/{id}/complete",
    security(("token" = ["staff:orders"])), responses((status = 200, body = Data<BookingView>)))]
async fn complete_exchange(
    State(app): State<App>,
    seller: Seller<can::Orders>,
    Path(id): Path<String>,
    Json(body): Json<ExchangeCompletion>,
) -> Result<Data<BookingView>> {
    Ok(exchanges::complete(&app, seller.agent(), &id, body).await?.into())
}
