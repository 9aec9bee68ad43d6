//! Routes for a user's bookings.

use axum::extract::State;
use utoipa_axum::routes;

use super::bookings::{self, Booking, BookingStatus, BookingView};
use super::{deadlines, saga};
use crate::app::App;
use crate::auth::users::Role;
use crate::auth::{Principal, SignedIn};
use crate::error::{Code, Result};
use crate::http::{Data, Empty, Json, Page, Paging, Path, Query, Routes};
use crate::payments::records as payments;
use crate::store::Statement;
use crate::time::Time;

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
        AND ($2 IS NULL OR status IN ('reserved', 'paying') AND expires_at > $2)";
    let bind = |statement: Statement| statement.bind(&user.id).bind(&pending_at);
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
    let booking = bookings::get_if(&app.store, &id, |owner| user.is_admin_or(owner)).await?;
    Ok(deadlines::refresh(&app, booking).await?.view(&app).await?.into())
}

/// Confirm a paid booking without waiting for the provider's webhook
#[utoipa::path(post, path = "/api/v1/bookings/{id}/confirm", security(("token" = [])),
    responses((status = 200, body = Data<BookingView>)))]
async fn confirm_booking(
    State(app): State<App>,
    SignedIn(user): SignedIn,
    Path(id): Path<String>,
) -> Result<Data<BookingView>> {
    let id = bookings::get_if(&app.store, &id, |owner| user.id == owner).await?.id;
    for payment in payments::of_booking(&app.store, id).await? {
        if !payment.status.is_captured() {
            saga::sync_payment(&app, &payment.id).await?;
        }
    }
    saga::confirm_booking(&app, id).await?;
    let booking = deadlines::refresh(&app, bookings::get(&app.store, id).await?).await?;
    booking.ensure_places(&app).await?;
    if booking.status != BookingStatus::Confirmed {
        return Err(Code::PAYMENT_FAILED.error("the booking has no successful payment"));
    }
    Ok(booking.view(&app).await?.into())
}

/// Cancel a whole booking and refund its payment
#[utoipa::path(post, path = "/api/v1/bookings/{id}/cancel", security(("token" = [])),
    responses((status = 200, body = Data<BookingView>)))]
async fn cancel_booking(
    State(app): State<App>,
    SignedIn(user): SignedIn,
    Path(id): Path<String>,
    Json(_body): Json<Empty>,
) -> Result<Data<BookingView>> {
    let booking = bookings::get_if(&app.store, &id, |owner| user.is_admin_or(owner)).await?;
    cancel_as(&app, &user, &booking).await?;
    Ok(bookings::get(&app.store, booking.id).await?.view(&app).await?.into())
}

pub(super) async fn cancel_as(app: &App, user: &Principal, booking: &Booking) -> Result<()> {
    let departed = app.shows.get(&booking.show_id).await?.has_departed(booking.from_stop);
    if departed && booking.status == BookingStatus::Confirmed && user.role != Role::Admin {
        return Err(Code::FORBIDDEN.error("a ticket cannot be cancelled after its start time"));
    }
    saga::cancel_booking(app, booking.id).await
}
