//! Routes that read trips, seats and holds.

use axum::extract::State;
use axum::http::HeaderMap;
use axum::response::Response;
use client_sdk::pb;
use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};
use utoipa_axum::routes;

use super::cache::{Audience, Detail, ReadQuery};
use super::feed::{self, Cursor};
use super::views::{Change, Stops, Trip, id_text, non_empty};
use crate::app::App;
use crate::auth::Reader;
use crate::error::{Result, enum_word};
use crate::http::{Data, Path, Query, Routes};
use crate::time::Time;
use crate::validate;

pub(super) fn routes() -> Routes {
    Routes::new()
        .routes(routes!(list_trips))
        .routes(routes!(get_trip))
        .routes(routes!(get_trip_seats))
        .routes(routes!(watch_trip))
        .routes(routes!(explain_seat))
        .routes(routes!(get_hold))
}

#[derive(Deserialize, IntoParams)]
struct TripFilter {
    /// Only trips whose id starts with this.
    prefix: Option<String>,
    /// The last `trip_id` of the previous page.
    after: Option<String>,
    #[param(minimum = 1, maximum = 1000, default = 100)]
    limit: Option<u32>,
}

#[derive(Serialize, ToSchema)]
struct TripSummary {
    trip_id: String,
    shard: u32,
}

/// List trips by id
#[utoipa::path(get, path = "/api/v1/trips", security(("api_key" = ["read"])),
    params(TripFilter), responses((status = 200, body = Data<Vec<TripSummary>>)))]
async fn list_trips(
    State(app): State<App>,
    _: Reader,
    Query(filter): Query<TripFilter>,
) -> Result<Data<Vec<TripSummary>>> {
    let limit = validate::number("limit", filter.limit.unwrap_or(100), 1..=1000)?;
    let (prefix, after) = (filter.prefix.unwrap_or_default(), filter.after.unwrap_or_default());
    let trips = app.cluster.client.list_trips_after(&prefix, &after, limit as usize).await?;
    let summary = |trip: pb::TripSummary| TripSummary { trip_id: trip.trip_id, shard: trip.shard };
    Ok(Vec::from_iter(trips.into_iter().map(summary)).into())
}

/// Read a trip's stops, rules and totals
#[utoipa::path(get, path = "/api/v1/trips/{trip}", security(("api_key" = ["read"])),
    params(ReadQuery), responses((status = 200, body = Data<Trip>), (status = 304)))]
async fn get_trip(
    State(app): State<App>,
    _: Reader,
    Path(trip): Path<String>,
    Query(query): Query<ReadQuery>,
    headers: HeaderMap,
) -> Result<Response> {
    let read = app.trips.get(&trip.parse()?, query, Detail::Totals, Audience::Gateway).await?;
    Ok(read.respond(&headers))
}

/// Read a trip's seat map
#[utoipa::path(get, path = "/api/v1/trips/{trip}/seats", security(("api_key" = ["read"])),
    params(ReadQuery), responses((status = 200, body = Data<Trip>), (status = 304)))]
async fn get_trip_seats(
    State(app): State<App>,
    _: Reader,
    Path(trip): Path<String>,
    Query(query): Query<ReadQuery>,
    headers: HeaderMap,
) -> Result<Response> {
    let read = app.trips.get(&trip.parse()?, query, Detail::Seats, Audience::Gateway).await?;
    Ok(read.respond(&headers))
}

/// Stream a trip's changes
#[utoipa::path(get, path = "/api/v1/trips/{trip}/changes", security(("api_key" = ["read"])),
    params(Cursor), responses((status = 200, body = String, content_type = "text/event-stream")))]
async fn watch_trip(
    State(app): State<App>,
    Reader(key): Reader,
    Path(trip): Path<String>,
    Query(cursor): Query<Cursor>,
    headers: HeaderMap,
) -> Result<Response> {
    feed::stream(app, &trip.parse()?, cursor.or_header(&headers)?, Some(key)).await
}

#[derive(Serialize, ToSchema)]
struct SeatHistory {
    seat: String,
    zone: String,
    owners: Vec<SeatOwner>,
    /// Oldest first.
    changes: Vec<Change>,
    /// Changes before this version are no longer available.
    changes_from_version: u64,
}

#[derive(Serialize, ToSchema)]
struct SeatOwner {
    #[serde(flatten)]
    stops: Stops,
    state: String,
    hold_id: Option<String>,
    buyer_id: Option<String>,
    expires_at: Option<Time>,
    /// Why the seat is blocked.
    reason: Option<String>,
}

/// Read a seat's owners and recent changes
#[utoipa::path(get, path = "/api/v1/trips/{trip}/seats/{seat}", security(("api_key" = ["read"])),
    params(ReadQuery), responses((status = 200, body = Data<SeatHistory>)))]
async fn explain_seat(
    State(app): State<App>,
    _: Reader,
    Path((trip, seat)): Path<(String, String)>,
    Query(query): Query<ReadQuery>,
) -> Result<Data<SeatHistory>> {
    let (trip, legs) = (trip.parse()?, query.legs()?);
    let found = app.cluster.call(&trip, |client| client.explain_seat(&trip, &seat, legs)).await?;
    let owner = |owner: &pb::SeatOwner| SeatOwner {
        stops: owner.legs.into(),
        state: enum_word(owner.state().as_str_name()),
        hold_id: id_text(&owner.hold_id),
        buyer_id: non_empty(&owner.buyer_id),
        expires_at: Time::from_wire(owner.expires_at_ms),
        reason: non_empty(&owner.reason),
    };
    Ok(Data::from(SeatHistory {
        owners: found.owners.iter().map(owner).collect(),
        changes: found.story.iter().map(|change| Change::new(change, vec![seat.clone()])).collect(),
        changes_from_version: found.story_from_version,
        seat: found.seat,
        zone: found.zone,
    }))
}

#[derive(Serialize, ToSchema)]
struct Hold {
    hold_id: String,
    reference: Option<String>,
    buyer_id: Option<String>,
    /// `held`, `paying`, `confirmed`, `released`, `expired` or `cancelled`.
    state: String,
    seats: Vec<String>,
    zone: Option<String>,
    quantity: u32,
    #[serde(flatten)]
    stops: Stops,
    fence: u64,
    expires_at: Option<Time>,
}

/// Read a hold or booking
#[utoipa::path(get, path = "/api/v1/trips/{trip}/holds/{hold}", security(("api_key" = ["read"])),
    responses((status = 200, body = Data<Hold>)))]
async fn get_hold(
    State(app): State<App>,
    _: Reader,
    Path((trip, hold)): Path<(String, String)>,
) -> Result<Data<Hold>> {
    use pb::HoldState::{Expired, Held, Paying};
    let (trip, id) = (trip.parse()?, hold.parse()?);
    let hold = app.cluster.call(&trip, |client| client.get_hold(&trip, id)).await?;
    let expires = matches!(hold.state(), Held | Paying | Expired);
    Ok(Data::from(Hold {
        hold_id: id.to_string(),
        buyer_id: non_empty(&hold.buyer_id),
        reference: non_empty(&hold.reference),
        state: enum_word(hold.state().as_str_name()),
        zone: non_empty(&hold.zone),
        quantity: hold.quantity.max(hold.seats.len() as u32),
        seats: hold.seats,
        stops: hold.legs.into(),
        fence: hold.fence,
        expires_at: Time::from_wire(hold.expires_at_ms).filter(|_| expires),
    }))
}
