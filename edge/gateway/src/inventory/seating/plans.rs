//! Plans, addressed by the hash of their content. Knowing the hash is what permits reading one.

use std::sync::{Arc, Weak};
use std::time::Duration;

use axum::extract::State;
use axum::http::HeaderMap;
use axum::http::header::CACHE_CONTROL;
use axum::response::{IntoResponse as _, Response};
use base::cache::Cache;
use base::error::{Code, Error, Result};
use base::http::{Data, Path, Query, Tagged};
use base::ids;
use base::store::columns::to_json;
use client_sdk::TripView;
use client_sdk::ids::TripId;
use client_sdk::pb;
use client_sdk::plan::Plan;
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use serde::Deserialize;
use tokio::task::spawn_blocking;
use utoipa::IntoParams;
use utoipa_axum::routes;

use super::{Directory, PlanDocument, SeatMap};
use crate::app::{App, Routes};
use crate::inventory::cache::{Audience, CachedTrip, ReadQuery};

const MAX_BYTES: u64 = 128 << 20;
const MAX_HASHES: u64 = 50_000;
/// Bounds the directories at roughly 100 MB. One counts as its seats plus `DIRECTORY_WEIGHT`.
const MAX_DIRECTORY_SEATS: u64 = 500_000;
const DIRECTORY_WEIGHT: u32 = 4;
const TTL: Duration = Duration::from_secs(3600);
/// 128 bits of SHA-256.
const HASH_DIGITS: usize = 32;
/// The trip no longer has the geometry that belongs to a read.
const OUTDATED: Code = Code::new("PLAN_OUTDATED", 404);

pub(crate) struct Plans {
    /// By trip and layout. A layout's own ids are too weak to be shared between owners.
    hashes: Cache<Arc<str>>,
    /// By hash, so that trips with the same layout share one.
    bodies: Cache<Arc<Tagged>>,
    /// By trip and layout.
    directories: Cache<Arc<Directory>>,
    /// The same directories, by what a read without seats says of the layout.
    pub(super) labels: Cache<Weak<Directory>>,
}

impl Plans {
    pub(crate) fn new() -> Self {
        Self {
            hashes: Cache::new(MAX_HASHES, Some(TTL)),
            bodies: Cache::weighted(MAX_BYTES, Some(TTL), |it: &Arc<Tagged>| it.size() as u32),
            directories: Cache::weighted(MAX_DIRECTORY_SEATS, Some(TTL), |it: &Arc<Directory>| {
                DIRECTORY_WEIGHT + it.seat_count() as u32
            }),
            labels: Cache::new(MAX_HASHES, Some(TTL)),
        }
    }
}

pub(super) fn url(hash: &str, trip: &TripId) -> String {
    format!("/api/v1/plans/{hash}?trip={}", utf8_percent_encode(trip.as_str(), NON_ALPHANUMERIC))
}

/// The hash of the read's plan, or `None` if the layout has changed too early to compute it.
pub(super) async fn hash(
    app: &App,
    id: &TripId,
    read: &Arc<CachedTrip>,
) -> Result<Option<Arc<str>>> {
    let load = async {
        let json = encode(app, id, read).await?;
        let hash = Arc::<str>::from(&ids::hash(&json)[..HASH_DIGITS]);
        app.plans.bodies.get_or_load(&hash, compress(json)).await?;
        Ok(hash)
    };
    unless_outdated(app.plans.hashes.get_or_load(&layout_key(id, read), load).await)
}

/// The directory of the read's seats, or `None` as for [`hash`].
pub(super) async fn directory(
    app: &App,
    id: &TripId,
    read: &Arc<CachedTrip>,
) -> Result<Option<Arc<Directory>>> {
    let load = with_geometry(app, id, read, |trip| Arc::new(Directory::new(trip)));
    unless_outdated(app.plans.directories.get_or_load(&layout_key(id, read), load).await)
}

fn layout_key(id: &TripId, read: &CachedTrip) -> String {
    let zones = read.trip.zones.iter().map(|zone| (&zone.zone, zone.totals.map(|it| it.capacity)));
    let zones = ids::hash(to_json(&Vec::from_iter(zones)));
    format!("{id} {} {} {zones}", read.seats.layout_id(), read.trip.geometry_id)
}

fn unless_outdated<T>(loaded: Result<T>) -> Result<Option<T>> {
    match loaded {
        Err(error) if error.code == OUTDATED => Ok(None),
        found => found.map(Some),
    }
}

async fn encode(app: &App, id: &TripId, read: &Arc<CachedTrip>) -> Result<Vec<u8>> {
    let encode = |trip: &pb::GetTripResponse| {
        to_json(&Data::from(PlanDocument::new(&Plan::from_trip(trip)))).into_bytes()
    };
    with_geometry(app, id, read, encode).await
}

/// Adds its geometry to a read, and runs `build` on a blocking thread.
async fn with_geometry<T: Send + 'static>(
    app: &App,
    id: &TripId,
    read: &Arc<CachedTrip>,
    build: fn(&pb::GetTripResponse) -> T,
) -> Result<T> {
    let mut geometry = None;
    if read.trip.geometry_id != 0 {
        let view = TripView::default();
        let now = app.cluster.call(id, |client| client.trip_with_geometry(id, view)).await?;
        if now.geometry_id != read.trip.geometry_id {
            return Err(OUTDATED.error("the layout has changed"));
        }
        geometry = now.geometry;
    }
    let read = read.clone();
    let build = move || build(&pb::GetTripResponse { geometry, ..read.to_wire() });
    spawn_blocking(build).await.map_err(Error::internal)
}

async fn compress(json: Vec<u8>) -> Result<Arc<Tagged>> {
    spawn_blocking(|| Arc::new(Tagged::precompressed(json))).await.map_err(Error::internal)
}

pub(super) fn routes() -> Routes {
    Routes::new().routes(routes!(get_seat_plan))
}

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
struct PlanSource {
    /// A trip that has this plan.
    trip: String,
}

/// Read a plan by the `plan_url` of a seat map
#[utoipa::path(get, path = "/api/v1/plans/{hash}", params(PlanSource),
    responses((status = 200, body = Data<PlanDocument>), (status = 304)))]
async fn get_seat_plan(
    State(app): State<App>,
    Path(hash): Path<String>,
    Query(source): Query<PlanSource>,
    headers: HeaderMap,
) -> Result<Response> {
    // The answer must not tell whether the trip exists.
    let hide = |error: Error| if error.status() < 500 { Error::not_found("plan") } else { error };
    let body = find(&app, &source.trip.parse()?, &hash).await.map_err(hide)?;
    let caching = [(CACHE_CONTROL, "public, max-age=31536000, immutable")];
    Ok((caching, body.respond(&headers, "application/json")).into_response())
}

async fn find(app: &App, id: &TripId, hash: &str) -> Result<Arc<Tagged>> {
    if hash.len() != HASH_DIGITS {
        return Err(Error::not_found("plan"));
    }
    if let Some(body) = app.plans.bodies.get(hash).await {
        return Ok(body);
    }
    // The hash may come from another process's newer read.
    let current = ReadQuery::default().with_min_version(u64::MAX);
    let map = SeatMap::read(app, id, current, Audience::Public.into()).await?;
    if *map.plan_hash != *hash {
        return Err(Error::not_found("plan"));
    }
    let load = async { compress(encode(app, id, &map.read).await?).await };
    app.plans.bodies.get_or_load(hash, load).await
}
