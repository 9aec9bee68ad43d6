//! The routes that reserve, at once or through the queue, and that change a reservation.

use axum::extract::{FromRequestParts, State};
use axum::http::request::Parts;
use axum::response::{IntoResponse, Response};
use base::error::{Error, Result};
use base::http::{Created, Data, IdempotencyKey, Json, Path, mark_replayed};
use client_sdk::new_command_id;
use identity::auth::SignedIn;
use metrics::counter;
use utoipa_axum::routes;

use super::gate::{self, Access};
use super::items::{Item, ReserveRequest};
use super::queue::{self, RequestView};
use super::reserve::{self, Placed};
use super::{amend, replay};
use crate::admission::pass::QueueHeaders;
use crate::app::{App, Routes};
use crate::catalog::names;
use crate::orders::amendments::AmendRequest;
use crate::orders::{BookingView, bookings};

pub(crate) fn routes() -> Routes {
    Routes::new()
        .routes(routes!(reserve_seats))
        .routes(routes!(lock_inventory))
        .routes(routes!(change_reservation))
}

/// The signed-in buyer and the headers of a request that reserves.
pub(crate) struct Buyer {
    user: SignedIn,
    key: IdempotencyKey,
    queue: QueueHeaders,
    prefers_async: bool,
}

pub(crate) enum Outcome {
    Placed(Placed),
    Queued(Response),
}

impl FromRequestParts<App> for Buyer {
    type Rejection = Error;

    async fn from_request_parts(parts: &mut Parts, app: &App) -> Result<Self> {
        let Ok(queue) = QueueHeaders::from_request_parts(parts, app).await;
        let values = parts.headers.get_all("prefer").into_iter();
        let prefers_async = values
            .flat_map(|value| value.to_str().unwrap_or("").split([',', ';']))
            .any(|preference| preference.trim().eq_ignore_ascii_case("respond-async"));
        Ok(Self {
            user: SignedIn::from_request_parts(parts, app).await?,
            key: IdempotencyKey::from_request_parts(parts, app).await?,
            queue,
            prefers_async,
        })
    }
}

impl Buyer {
    /// Orders the items that `resolve` makes of the `requests`, and also returns them.
    pub(crate) async fn order<F>(
        &self,
        app: &App,
        requests: &[ReserveRequest],
        resolve: impl Fn() -> F,
    ) -> Result<(Outcome, Vec<Item>)>
    where
        F: Future<Output = Result<Vec<Item>>>,
    {
        let key = self.key.command_id(&self.user.0.id);
        let is_guarded = requests.iter().any(|request| request.if_names.is_some());
        // The id of a refused bundle cannot be used again.
        let may_repeat = !is_guarded && (key.is_none() || requests.len() == 1);
        let depends_on_names = requests.iter().any(ReserveRequest::depends_on_names);
        let resolve = &resolve;
        let attempt = || async move {
            let items = resolve().await?;
            Ok((self.order_items(app, &items).await?, items))
        };
        match (names::repeat_if_stale(may_repeat, attempt).await, key) {
            (Err(error), Some(key)) if depends_on_names && names::is_changed(&error) => {
                let placed = replay::placed_earlier(app, requests, key.into()).await?;
                Ok((Outcome::Placed(placed.ok_or(error)?), Vec::new()))
            }
            (outcome, _) => outcome,
        }
    }

    async fn order_items(&self, app: &App, items: &[Item]) -> Result<Outcome> {
        let user = &self.user.0.id;
        let key = self.key.command_id(user);
        let admitted = gate::admit(app, user, items, Access::Pass(&self.queue)).await?;
        // The queue stores only what was asked for on each trip, and not a season's prices.
        if self.prefers_async && items[0].season.is_none() {
            let id = key.unwrap_or_else(new_command_id).into();
            return Box::pin(queue::accept(app, &admitted, id)).await.map(Outcome::Queued);
        }
        reserve::place(app, admitted, key.map(Into::into)).await.map(Outcome::Placed)
    }

    pub(crate) fn reject(&self, error: Error) -> Response {
        counter!("booking_reservation_failures", "code" => error.code.name).increment(1);
        self.queue.reject(error)
    }
}

/// Reserve seats at their current price
#[utoipa::path(post, path = "/api/v1/bookings/reserve", operation_id = "reserve",
    security(("token" = [])),
    params(("Queue-Token" = Option<String>, Header, description = "The waiting room's pass"),
        ("Prefer" = Option<String>, Header, description = "`respond-async` queues the request")),
    responses((status = 201, body = Data<BookingView>), (status = 202, body = Data<RequestView>),
        (status = 303, description = "Queue")))]
async fn reserve_seats(
    State(app): State<App>,
    buyer: Buyer,
    Json(body): Json<ReserveRequest>,
) -> Response {
    try_reserve(&app, &buyer, body).await.unwrap_or_else(|error| buyer.reject(error))
}

/// Reserve seats (alias of /api/v1/bookings/reserve)
#[utoipa::path(post, path = "/v1/inventory/lock", security(("token" = [])),
    params(("Queue-Token" = Option<String>, Header, description = "The waiting room's pass"),
        ("Prefer" = Option<String>, Header, description = "`respond-async` queues the request")),
    responses((status = 201, body = Data<BookingView>), (status = 202, body = Data<RequestView>),
        (status = 303, description = "Queue")))]
async fn lock_inventory(app: State<App>, buyer: Buyer, body: Json<ReserveRequest>) -> Response {
    reserve_seats(app, buyer, body).await
}

/// Give an unpaid reservation other places. After a refusal it is as it was
#[utoipa::path(post, path = "/api/v1/bookings/{id}/changes", security(("token" = [])),
    params(("Queue-Token" = Option<String>, Header, description = "The waiting room's pass")),
    responses((status = 200, body = Data<BookingView>)))]
async fn change_reservation(
    State(app): State<App>,
    Buyer { user: SignedIn(user), key, queue, .. }: Buyer,
    Path(id): Path<String>,
    Json(body): Json<AmendRequest>,
) -> Result<Response> {
    let id = bookings::get_if(&app.store, &id, |owner| user.id == owner).await?.id;
    let key = key.command_id(&user.id).map(|key| key.to_string());
    let attempt = || amend::run(&app, id, &queue, key.clone(), body.clone());
    let replayed = names::repeat_if_stale(body.if_names.is_none(), attempt).await?;
    let booking = bookings::get(&app.store, id).await?;
    booking.ensure_live()?;
    let view = Data::from(Box::pin(booking.view(&app)).await?);
    Ok(if replayed { mark_replayed(view) } else { view.into_response() })
}

async fn try_reserve(app: &App, buyer: &Buyer, request: ReserveRequest) -> Result<Response> {
    let resolve = || async { Ok(vec![Item::resolve(app, request.clone()).await?]) };
    let (outcome, items) = buyer.order(app, std::slice::from_ref(&request), resolve).await?;
    Ok(match outcome {
        Outcome::Queued(response) => response,
        Outcome::Placed(Placed { order, replayed: true }) => {
            mark_replayed(Created(Box::pin(order.first().view(app)).await?))
        }
        Outcome::Placed(Placed { order, .. }) => {
            Created(order.view(order.first(), &items[0].show)).into_response()
        }
    })
}
