//! Routes for a user's journeys. They are paid and confirmed through the routes for bookings.

use axum::extract::State;
use axum::response::{IntoResponse as _, Response};
use base::error::Result;
use base::http::{Created, Data, Json, Path, mark_replayed};
use base::time::Time;
use identity::auth::SignedIn;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use utoipa_axum::routes;

use super::itinerary;
use crate::admission::items::ReserveRequest;
use crate::admission::queue::RequestView;
use crate::admission::reserve_routes::{Buyer, Outcome};
use crate::app::{App, Routes};
use crate::orders::bookings::{self, BookingStatus};
use crate::orders::cancellation::BookingCancellation;
use crate::orders::{self, BookingView, Order, cancellation, deadlines};

pub(super) fn routes() -> Routes {
    Routes::new().routes(routes!(get_journey)).routes(routes!(cancel_journey))
}

pub(super) fn reserve_route() -> Routes {
    Routes::new().routes(routes!(reserve_journey))
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct JourneyRequest {
    /// In travel order.
    #[schema(min_items = 1, max_items = 6)]
    trips: Vec<ReserveRequest>,
}

#[derive(Serialize, ToSchema)]
#[schema(as = Journey)]
pub(crate) struct JourneyView {
    /// Also the id of the first booking.
    id: String,
    /// The status of the bookings that have not ended, if there are any.
    status: BookingStatus,
    /// The total in minor units.
    amount: i64,
    currency: String,
    /// Null unless the journey awaits payment.
    expires_at: Option<Time>,
    payment_id: Option<String>,
    bookings: Vec<BookingView>,
}

async fn view(app: &App, order: &Order) -> Result<JourneyView> {
    let booking = order.representative();
    Ok(JourneyView {
        id: order.id().to_string(),
        status: booking.visible_status(),
        amount: order.amount(),
        currency: booking.currency.clone(),
        expires_at: booking.is_unpaid().then_some(booking.expires_at),
        payment_id: booking.payment_id.map(|id| id.to_string()),
        bookings: order.views(app).await?,
    })
}

/// Reserve seats on several trips, all or none
#[utoipa::path(post, path = "/api/v1/journeys", security(("token" = [])),
    params(("Queue-Token" = Option<String>, Header, description = "A pass for each waiting room"),
        ("Prefer" = Option<String>, Header, description = "`respond-async` queues the request")),
    responses((status = 201, body = Data<JourneyView>), (status = 202, body = Data<RequestView>),
        (status = 303, description = "Queue")))]
async fn reserve_journey(
    State(app): State<App>,
    buyer: Buyer,
    Json(body): Json<JourneyRequest>,
) -> Response {
    try_reserve(&app, &buyer, body.trips).await.unwrap_or_else(|error| buyer.reject(error))
}

async fn try_reserve(app: &App, buyer: &Buyer, trips: Vec<ReserveRequest>) -> Result<Response> {
    let (outcome, _) = buyer.order(app, &trips, || itinerary::resolve(app, trips.clone())).await?;
    respond(app, outcome).await
}

pub(crate) async fn respond(app: &App, outcome: Outcome) -> Result<Response> {
    let placed = match outcome {
        Outcome::Queued(response) => return Ok(response),
        Outcome::Placed(placed) => placed,
    };
    let created = Created(view(app, &placed.order).await?);
    Ok(if placed.replayed { mark_replayed(created) } else { created.into_response() })
}

/// Read a journey, by its id or that of any of its bookings
#[utoipa::path(get, path = "/api/v1/journeys/{id}", security(("token" = [])),
    responses((status = 200, body = Data<JourneyView>)))]
async fn get_journey(
    State(app): State<App>,
    SignedIn(user): SignedIn,
    Path(id): Path<String>,
) -> Result<Data<JourneyView>> {
    let booking = bookings::get_if(&app.store, &id, |owner| user.is_admin_or(owner)).await?;
    Ok(view(&app, &deadlines::current_order(&app, booking).await?).await?.into())
}

/// Cancel all bookings of a journey and refund them
#[utoipa::path(post, path = "/api/v1/journeys/{id}/cancel", security(("token" = [])),
    responses((status = 200, body = Data<JourneyView>)))]
async fn cancel_journey(
    State(app): State<App>,
    SignedIn(user): SignedIn,
    Path(id): Path<String>,
    Json(body): Json<BookingCancellation>,
) -> Result<Data<JourneyView>> {
    let booking = bookings::get_if(&app.store, &id, |owner| user.is_admin_or(owner)).await?;
    let order = orders::of(&app.store, booking).await?;
    cancellation::cancel_as(&app, &user, &order, None, body.if_refund).await?;
    Ok(view(&app, &orders::get(&app.store, order.id()).await?).await?.into())
}
