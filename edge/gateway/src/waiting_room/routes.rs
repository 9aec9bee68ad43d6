//! The number that a room is serving, and the routes with which an integrator runs a trip's room.

use axum::extract::State;
use base::error::Result;
use base::http::{Data, Empty, Json, Path};
use base::store::sql;
use base::{ids, tenant, validate};
use client_sdk::ids::TripId;
use identity::auth::Reader;
use serde::{Deserialize, Serialize};
use serde_json::json;
use utoipa::ToSchema;
use utoipa_axum::routes;

use super::queue::{self, QueuePlace};
use super::serving::Serving;
use super::{admission, trips};
use crate::app::{App, Routes};
use crate::inventory::access::{Booker, Manager};
use crate::inventory::management_routes::record;
use crate::inventory::seating::MAX_SELECTED_PLACES;

pub(super) fn routes() -> Routes {
    Routes::new()
        .routes(routes!(get_now_serving))
        .routes(routes!(get_trip_waiting_room, put_trip_waiting_room, delete_trip_waiting_room))
        .routes(routes!(join_trip_queue))
        .routes(routes!(leave_trip_queue))
}

/// Read the number that a waiting room is serving
#[utoipa::path(get, path = "/api/v1/waiting-rooms/{id}",
    responses((status = 200, body = Data<Serving>)))]
async fn get_now_serving(State(app): State<App>, Path(id): Path<String>) -> Result<Data<Serving>> {
    Ok(app.rooms.serving.get(&app, &id).await?.into())
}

#[derive(Serialize, ToSchema)]
struct TripWaitingRoom {
    admit_per_minute: Option<u32>,
    /// Buyers that left are counted until their turn has passed.
    waiting: i64,
    serving_url: String,
}

async fn describe(app: &App, trip: &TripId) -> Result<Data<TripWaitingRoom>> {
    let queue = trips::get(app, trip).await?;
    Ok(Data::from(TripWaitingRoom {
        admit_per_minute: queue.admit_per_minute,
        waiting: queue.last_ticket - queue.admitted_through,
        serving_url: queue::serving_url(&queue.show_id),
    }))
}

/// Read a trip's waiting room
#[utoipa::path(get, path = "/api/v1/trips/{trip}/waiting-room", security(("api_key" = ["read"])),
    responses((status = 200, body = Data<TripWaitingRoom>)))]
async fn get_trip_waiting_room(
    State(app): State<App>,
    _: Reader,
    Path(trip): Path<String>,
) -> Result<Data<TripWaitingRoom>> {
    describe(&app, &trip.parse()?).await
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct TripWaitingRoomSettings {
    /// The most buyers admitted per minute. Null sets no limit.
    #[schema(minimum = 1)]
    admit_per_minute: Option<u32>,
}

/// Put a waiting room in front of a trip's picker tokens, or change its rate
#[utoipa::path(put, path = "/api/v1/trips/{trip}/waiting-room", security(("api_key" = ["manage"])),
    responses((status = 200, body = Data<TripWaitingRoom>)))]
async fn put_trip_waiting_room(
    State(app): State<App>,
    Manager(key): Manager,
    Path(trip): Path<String>,
    Json(body): Json<TripWaitingRoomSettings>,
) -> Result<Data<TripWaitingRoom>> {
    let trip: TripId = trip.parse()?;
    let rate = body.admit_per_minute;
    validate::number("admit_per_minute", rate.unwrap_or(1), 1..=u32::MAX)?;
    let incarnation = app.trips.current(&trip).await?.incarnation.cast_signed();
    let upsert = "INSERT INTO queues
            (show_id, tenant_id, trip_id, incarnation, admit_per_minute, last_ticket)
        VALUES ($1, $2, $3, $4, $5, 0) ON CONFLICT (trip_id) DO UPDATE SET admit_per_minute = $5";
    let upsert = sql!(upsert, ids::new(), tenant::of_trip(&trip), trip, incarnation, rate);
    upsert.execute(&app.store.writer).await?;
    let queue = trips::get(&app, &trip).await?;
    let room =
        super::Room { incarnation: Some(incarnation), ..trips::room(&app, &trip, &queue).await? };
    queue::restart(&app, &room).await?;
    record(&app, &key, "queue.configure", &trip, json!({"admit_per_minute": rate})).await;
    describe(&app, &trip).await
}

/// Remove a trip's waiting room with all its positions
#[utoipa::path(delete, path = "/api/v1/trips/{trip}/waiting-room",
    security(("api_key" = ["manage"])), responses((status = 200, body = Data<Empty>)))]
async fn delete_trip_waiting_room(
    State(app): State<App>,
    Manager(key): Manager,
    Path(trip): Path<String>,
) -> Result<Data<Empty>> {
    let trip = trip.parse()?;
    if let Some(queue) = trips::find(&app, &trip).await? {
        let mut tx = app.store.begin().await?;
        queue::delete(&mut tx, &queue.show_id).await?;
        tx.commit().await?;
        app.rooms.serving.forget(&queue.show_id).await;
        record(&app, &key, "queue.remove", &trip, json!({})).await;
    }
    Ok(Empty {}.into())
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct TripQueueArrival {
    /// As in the picker token.
    buyer_id: String,
    /// How many places the buyer expects to take.
    #[schema(minimum = 1, maximum = 100, default = 1)]
    quantity: Option<u32>,
}

/// Give a buyer a position in a trip's queue, or read the one that the buyer has
#[utoipa::path(post, path = "/api/v1/trips/{trip}/waiting-room/join",
    security(("api_key" = ["book"])), responses((status = 200, body = Data<QueuePlace>)))]
async fn join_trip_queue(
    State(app): State<App>,
    _: Booker,
    Path(trip): Path<String>,
    Json(body): Json<TripQueueArrival>,
) -> Result<Data<QueuePlace>> {
    validate::buyer_id(&body.buyer_id)?;
    let quantity = body.quantity.unwrap_or(1);
    validate::number("quantity", quantity, 1..=MAX_SELECTED_PLACES)?;
    let trip = trip.parse()?;
    let buyer = trips::buyer_key(&app, &body.buyer_id);
    admission::check_quantity(quantity, admission::rules(&app, &trip).await.max_seats_per_buyer)?;
    let room = async || trips::room(&app, &trip, &trips::get(&app, &trip).await?).await;
    Ok(queue::join(&app, room().await?, room(), &buyer, quantity).await?.into())
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct TripQueueDeparture {
    buyer_id: String,
}

/// Give up a buyer's position in a trip's queue
#[utoipa::path(post, path = "/api/v1/trips/{trip}/waiting-room/leave",
    security(("api_key" = ["book"])), responses((status = 200, body = Data<Empty>)))]
async fn leave_trip_queue(
    State(app): State<App>,
    _: Booker,
    Path(trip): Path<String>,
    Json(body): Json<TripQueueDeparture>,
) -> Result<Data<Empty>> {
    let queue = trips::get(&app, &trip.parse()?).await?;
    queue::leave(&app.store, &queue.show_id, &trips::buyer_key(&app, &body.buyer_id)).await?;
    Ok(Empty {}.into())
}
