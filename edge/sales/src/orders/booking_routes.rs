//! Routes for a user's bookings.

use axum::extract::State;
use axum::http::StatusCode;
use base::error::{Code, Error, Result};
use base::http::{Data, Json, Page, Paging, Path, Query};
use base::spans;
use base::store::Statement;
use base::time::Time;
use identity::auth::{Principal, SignedIn};
use tracing::Instrument as _;
use utoipa_axum::routes;

use super::bookings::{self, Booking, BookingStatus};
use super::cancellation::{BookingCancellation, cancel_as};
use super::driver::Driver;
use super::{BookingView, Order, deadlines, saga};
use crate::app::{App, Routes};
use crate::orders;
use crate::payments::records::PaymentStatus;

pub(super) fn routes() -> Routes {
    Routes::new()
        .routes(routes!(list_bookings))
        .routes(routes!(list_pending_bookings))
        .routes(routes!(get_booking))
        .routes(routes!(cancel_booking))
}

pub(super) fn confirm_route() -> Routes {
    Routes::new().routes(routes!(confirm_booking))
}

/// List the user's bookings, newest first
#[utoipa::path(get, path = "/api/v1/bookings", security(("token" = [])), params(Paging),
    responses((status = 200, body = Page<BookingView>)))]
async fn list_bookings(
    State(app): State<App>,
    SignedIn(user): SignedIn,
    Query(paging): Query<Paging>,
) -> Result<Page<BookingView>> {
    list(&app, &user, paging, None).await
}

/// List the user's reservations that await payment
#[utoipa::path(get, path = "/api/v1/bookings/pending", security(("token" = [])), params(Paging),
    responses((status = 200, body = Page<BookingView>)))]
async fn list_pending_bookings(
    State(app): State<App>,
    SignedIn(user): SignedIn,
    Query(paging): Query<Paging>,
) -> Result<Page<BookingView>> {
    list(&app, &user, paging, Some(Time::now())).await
}

async fn list(
    app: &App,
    user: &Principal,
    paging: Paging,
    pending_at: Option<Time>,
) -> Result<Page<BookingView>> {
    deadlines::refresh_user(app, &user.id).await?;
    let source = "bookings WHERE user_id = $1
        AND ($2 IS NULL OR status IN ('reserved', 'paying') AND expires_at > $2)
        AND ($3 IS NULL OR COALESCE(journey_id, id) = $3)";
    let bind = |statement: Statement| statement.bind(&user.id).bind(&pending_at).bind(&user.order);
    let page: Page<Booking> =
        paging.select(&app.store, source, "created_at DESC, id", bind).await?;
    let mut views = Vec::new();
    for booking in &page.data {
        views.push(booking.view(app).await?);
    }
    Ok(page.with(views))
}

/// Read a booking
#[utoipa::path(get, path = "/api/v1/bookings/{id}", security(("token" = [])),
    responses((status = 200, body = Data<BookingView>)))]
async fn get_booking(
    State(app): State<App>,
    SignedIn(user): SignedIn,
    Path(id): Path<String>,
) -> Result<Data<BookingView>> {
    let (mut driver, id) = Driver::of_booking_if(&app, &id, |it| user.is_admin_or(it)).await?;
    deadlines::refresh(&mut driver, id).await?;
    let show = driver.show(driver.order.booking(id)?)?;
    let order = driver.into_order();
    Ok(order.view(order.booking(id)?, &show).into())
}

/// Confirm a paid booking, with its journey, without waiting for the provider's webhook
///
/// This also completes an exchange for which nothing is due.
#[utoipa::path(post, path = "/api/v1/bookings/{id}/confirm", security(("token" = [])),
    responses((status = 200, body = Data<BookingView>),
        (status = 202, body = Data<BookingView>, description = "Paid and under review")))]
async fn confirm_booking(
    State(app): State<App>,
    SignedIn(user): SignedIn,
    Path(id): Path<String>,
) -> Result<(StatusCode, Data<BookingView>)> {
    let (mut driver, id) = Driver::of_booking_if(&app, &id, |owner| user.id == owner).await?;
    let span = spans::confirm(driver.order.first().traceparent.as_deref());
    let booking = Box::pin(saga::complete(&mut driver, id)).instrument(span).await?;
    let status = match booking.status {
        BookingStatus::Confirmed => StatusCode::OK,
        BookingStatus::Review | BookingStatus::Confirming => StatusCode::ACCEPTED,
        _ => return Err(unpaid(&driver.order, &booking)),
    };
    Ok((status, driver.order.view(&booking, &*driver.show(&booking)?).into()))
}

/// Released clients expect one code for all causes.
fn unpaid(order: &Order, booking: &Booking) -> Error {
    let payment = booking.payment_id.and_then(|id| order.payment(id));
    let (reason, message) = match payment.map(|it| it.status) {
        None => ("not_started", "no payment has been started for this booking; pay for it first"),
        Some(PaymentStatus::Failed) => ("failed", "the last payment attempt has failed; pay again"),
        Some(PaymentStatus::Pending) => ("pending", "the payment has not been completed yet"),
        Some(_) => ("refunded", "the last payment was not accepted and is refunded; pay again"),
    };
    Code::PAYMENT_FAILED.error(message).detail("reason", reason)
}

/// Cancel a booking and refund it. A journey that is not confirmed yet is cancelled whole
#[utoipa::path(post, path = "/api/v1/bookings/{id}/cancel", security(("token" = [])),
    responses((status = 200, body = Data<BookingView>)))]
async fn cancel_booking(
    State(app): State<App>,
    SignedIn(user): SignedIn,
    Path(id): Path<String>,
    Json(body): Json<BookingCancellation>,
) -> Result<Data<BookingView>> {
    let booking = bookings::get_if(&app.store, &id, |owner| user.is_admin_or(owner)).await?;
    let id = booking.id;
    cancel_as(&app, &user, &orders::of(&app.store, booking).await?, Some(id), body.if_refund)
        .await?;
    Ok(bookings::get(&app.store, id).await?.view(&app).await?.into())
}
