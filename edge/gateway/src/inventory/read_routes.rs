//! Routes that read trips and seats.

use axum::extract::State;
use axum::http::HeaderMap;
use axum::response::Response;
use base::error::{Result, enum_word};
use base::http::{Data, Path, Query, Tagged};
use base::store::columns::to_json;
use base::time::Time;
use base::validate;
use client_sdk::{TripView, pb};
use identity::auth::Reader;
use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};
use utoipa_axum::routes;

use super::cache::{Audience, Detail, ReadQuery};
use super::changes::Change;
use super::seating::Directory;
use super::views::{Stops, Trip, id_text, non_empty};
use super::watch::{self, Cursor};
use crate::app::{App, Routes};

pub(super) fn routes() -> Routes {
    Routes::new()
        .routes(routes!(list_trips))
        .routes(routes!(get_trip))
        .routes(routes!(get_trip_seats))
        .routes(routes!(watch_trip))
        .routes(routes!(explain_seat))
}

#[derive(Deserialize, IntoParams)]
struct TripFilter {
    /// Only trips whose id starts with this.
    prefix: Option<String>,
    /// `next_after` of the previous page.
    after: Option<String>,
    #[param(minimum = 1, maximum = 1000, default = 100)]
    limit: Option<u32>,
}

#[derive(Serialize, ToSchema)]
struct TripSummary {
    trip_id: String,
    shard: u32,
}

/// A page of trips.
#[derive(Serialize, ToSchema)]
struct InventoryTripPage {
    success: bool,
    data: Vec<TripSummary>,
    /// Pass it as `after` to get the next page. Null on the last page.
    next_after: Option<String>,
}

impl InventoryTripPage {
    fn new(mut trips: Vec<pb::TripSummary>, limit: usize) -> Self {
        let has_more = trips.len() > limit;
        trips.truncate(limit);
        let next_after =
            if has_more { trips.last().map(|trip| trip.trip_id.clone()) } else { None };
        let summary =
            |trip: pb::TripSummary| TripSummary { trip_id: trip.trip_id, shard: trip.shard };
        Self { success: true, data: trips.into_iter().map(summary).collect(), next_after }
    }
}

/// List trips by id
#[utoipa::path(get, path = "/api/v1/trips", security(("api_key" = ["read"])),
    params(TripFilter), responses((status = 200, body = InventoryTripPage)))]
async fn list_trips(
    State(app): State<App>,
    Reader(key): Reader,
    Query(filter): Query<TripFilter>,
) -> Result<axum::Json<InventoryTripPage>> {
    let limit = validate::number("limit", filter.limit.unwrap_or(100), 1..=1000)? as usize;
    let prefix = filter.prefix.unwrap_or_default();
    let after = filter.after.unwrap_or_default();
    let Some(prefix) = key.narrow(prefix) else {
        return Ok(axum::Json(InventoryTripPage::new(Vec::new(), limit)));
    };
    let client = app.cluster.client_of(&key.tenant_id);
    let trips = client.list_trips_after(&prefix, &after, limit + 1).await?;
    Ok(axum::Json(InventoryTripPage::new(trips, limit)))
}

#[derive(Deserialize, IntoParams)]
struct AsOf {
    /// Shows the trip as it was at this time, without its channels.
    #[param(inline)]
    as_of: Option<Time>,
}

async fn read_trip(
    app: &App,
    trip: &str,
    query: ReadQuery,
    AsOf { as_of }: AsOf,
    detail: Detail,
    headers: &HeaderMap,
) -> Result<Response> {
    let trip = trip.parse()?;
    if as_of.is_none() {
        let read = app.trips.get(&trip, query, detail, Audience::Gateway).await?;
        if detail == Detail::Totals || read.trip.geometry_id == 0 {
            return Ok(read.respond(headers));
        }
        let (directory, read) = Directory::read(app, &trip, query, Audience::Gateway).await?;
        return Ok(read.respond_with_labels(headers, &directory));
    }
    let view = TripView { seats: detail == Detail::Seats, legs: query.legs()?, stale: false };
    let at = client_sdk::ids::Timestamp::from_unix_ms(Time::to_wire(as_of));
    let read = app.cluster.call(&trip, |client| client.trip_as_of(&trip, view, at)).await?;
    let body = Tagged::new(to_json(&Data::from(Trip::from(&read))).into());
    Ok(body.respond_untagged(headers, "application/json"))
}

/// Read a trip's stops, rules and totals
#[utoipa::path(get, path = "/api/v1/trips/{trip}", security(("api_key" = ["read"])),
    params(ReadQuery, AsOf), responses((status = 200, body = Data<Trip>), (status = 304)))]
async fn get_trip(
    State(app): State<App>,
    _: Reader,
    Path(trip): Path<String>,
    Query(query): Query<ReadQuery>,
    Query(as_of): Query<AsOf>,
    headers: HeaderMap,
) -> Result<Response> {
    read_trip(&app, &trip, query, as_of, Detail::Totals, &headers).await
}

/// Read a trip's seat map
#[utoipa::path(get, path = "/api/v1/trips/{trip}/seats", security(("api_key" = ["read"])),
    params(ReadQuery, AsOf), responses((status = 200, body = Data<Trip>), (status = 304)))]
async fn get_trip_seats(
    State(app): State<App>,
    _: Reader,
    Path(trip): Path<String>,
    Query(query): Query<ReadQuery>,
    Query(as_of): Query<AsOf>,
    headers: HeaderMap,
) -> Result<Response> {
    read_trip(&app, &trip, query, as_of, Detail::Seats, &headers).await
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
    watch::stream(app, &trip.parse()?, cursor.or_header(&headers)?, Some(key)).await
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
    let trip = trip.parse()?;
    let legs = query.legs()?;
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
