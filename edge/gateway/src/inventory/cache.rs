//! A short-lived cache of trip reads. Concurrent misses share one call to the cluster.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use axum::http::HeaderMap;
use axum::response::Response;
use base::cache::Cache;
use base::cluster::Cluster;
use base::error::{Error, Result};
use base::http::{Data, Tagged};
use base::store::columns::to_json;
use client_sdk::ids::{Legs, TripId};
use client_sdk::{TripView, pb};
use serde::Deserialize;
use tokio::time::Instant;
use unicode_normalization::UnicodeNormalization as _;
use utoipa::IntoParams;

use super::seat_map::{self, SeatAvailability};
use super::{general_sale, holds, views};

const TTL: Duration = Duration::from_millis(250);
/// Limits the reads that `min_version` can cause.
const MIN_RELOAD_INTERVAL: Duration = Duration::from_millis(50);
/// Bounds the cache at roughly 250 MB. An entry counts as its seats plus `ENTRY_WEIGHT`.
const MAX_SEATS: u64 = 1_000_000;
const ENTRY_WEIGHT: u32 = 16;
const MAX_LAYOUT_BYTES: u64 = 64 << 20;
const LAYOUT_TTL: Duration = Duration::from_secs(600);
const WRITE_COUNTERS: usize = 1024;

#[derive(Clone, Copy, Default, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct ReadQuery {
    /// Index of the boarding stop.
    from_stop: Option<u16>,
    /// Index of the alighting stop.
    to_stop: Option<u16>,
    /// Skips a cached result older than this version.
    min_version: Option<u64>,
}

impl ReadQuery {
    pub(super) fn at_least(min_version: Option<u64>) -> Self {
        Self { min_version, ..Self::default() }
    }

    pub fn of_legs(legs: Legs) -> Self {
        Self { from_stop: Some(legs.from()), to_stop: Some(legs.to()), min_version: None }
    }

    pub fn legs(self) -> Result<Option<Legs>> {
        holds::legs(self.from_stop, self.to_stop)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Detail {
    Totals,
    Seats,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Audience {
    /// Sees only what is on general sale, and shares cached reads however busy the trip is.
    Public,
    /// Like the public, and also sees the places that are kept for parties with a wheelchair.
    Wheelchair,
    /// Reads its own writes.
    Gateway,
}

pub struct CachedTrip {
    pub trip: pb::GetTripResponse,
    started: Instant,
    json: OnceLock<Tagged>,
    availability: OnceLock<Tagged>,
    layout_id: OnceLock<String>,
}

impl CachedTrip {
    pub fn respond(&self, request: &HeaderMap) -> Response {
        let encode = || Tagged::new(to_json(&Data::from(views::Trip::from(&self.trip))).into());
        self.json.get_or_init(encode).respond(request, "application/json")
    }

    pub fn respond_with_availability(&self, request: &HeaderMap) -> Response {
        let view = || Data::from(SeatAvailability::new(&self.trip, self.layout_id()));
        let body = self.availability.get_or_init(|| Tagged::new(to_json(&view()).into()));
        body.respond(request, "application/json")
    }

    fn layout_id(&self) -> &str {
        self.layout_id.get_or_init(|| seat_map::layout_id(&self.trip))
    }
}

/// Its `Debug` form is the cache key.
#[derive(Debug)]
struct Key {
    trip: TripId,
    legs: Option<Legs>,
    detail: Detail,
    /// `None` for the public.
    writes: Option<u64>,
    wheelchair: bool,
    newer_than: Option<Instant>,
}

pub struct TripCache {
    cluster: Cluster,
    reads: Cache<Arc<CachedTrip>>,
    /// Gateway writes by trip hash. The count is part of the key, so a write bypasses older reads.
    writes: Box<[AtomicU64]>,
    /// General-admission zones by trip.
    standing_zones: Cache<Arc<[String]>>,
    /// Encoded layouts, by their id and trip.
    layouts: Cache<Arc<Tagged>>,
}

impl TripCache {
    pub fn new(cluster: Cluster) -> Self {
        let weight = |read: &Arc<CachedTrip>| ENTRY_WEIGHT + read.trip.seats.len() as u32;
        Self {
            cluster,
            reads: Cache::weighted(MAX_SEATS, Some(TTL), weight),
            writes: (0..WRITE_COUNTERS).map(|_| AtomicU64::new(0)).collect(),
            layouts: Cache::weighted(MAX_LAYOUT_BYTES, Some(LAYOUT_TTL), |it: &Arc<Tagged>| {
                it.size() as u32
            }),
            standing_zones: Cache::new(MAX_SEATS / u64::from(ENTRY_WEIGHT), Some(TTL)),
        }
    }

    #[base::boxed]
    pub async fn get(
        &self,
        trip: &TripId,
        query: ReadQuery,
        detail: Detail,
        audience: Audience,
    ) -> Result<Arc<CachedTrip>> {
        let writes =
            (audience == Audience::Gateway).then(|| self.writes(trip).load(Ordering::SeqCst));
        let (legs, wheelchair) = (query.legs()?, audience == Audience::Wheelchair);
        let mut key =
            Key { trip: trip.clone(), legs, detail, writes, wheelchair, newer_than: None };
        let called = Instant::now();
        // Callers that find the same read too old share its successor. A read that started after
        // this call is current, whatever version was asked for.
        loop {
            let read = self.reads.get_or_load(&format!("{key:?}"), self.load(&key)).await?;
            if Some(read.trip.version) >= query.min_version || read.started >= called {
                return Ok(read);
            }
            tokio::time::sleep_until(read.started + MIN_RELOAD_INTERVAL).await;
            key.newer_than = Some(read.started);
        }
    }

    async fn load(&self, key: &Key) -> Result<Arc<CachedTrip>> {
        let started = Instant::now();
        let view = TripView { seats: key.detail == Detail::Seats, legs: key.legs, stale: false };
        let stated = if key.wheelchair { views::Entitlement::WHEELCHAIR } else { &[] };
        let trip = match key.writes {
            Some(_) => self.cluster.call(&key.trip, |client| client.trip(&key.trip, view)).await?,
            None => general_sale::read_entitled(&self.cluster, &key.trip, view, stated).await?,
        };
        let (json, availability, layout_id) = Default::default();
        Ok(Arc::new(CachedTrip { trip, started, json, availability, layout_id }))
    }

    /// The trip's layout with this id, as a response body.
    #[base::boxed]
    pub async fn layout(&self, trip: &TripId, id: &str) -> Result<Arc<Tagged>> {
        let load = async {
            // The id may come from another process's newer read.
            let current = ReadQuery::at_least(Some(u64::MAX));
            let read = self.get(trip, current, Detail::Seats, Audience::Public).await?;
            if read.layout_id() != id {
                return Err(Error::not_found("layout"));
            }
            Ok(Arc::new(Tagged::new(to_json(&Data::from(seat_map::layout(&read.trip))).into())))
        };
        self.layouts.get_or_load(&format!("{id:?} {trip}"), load).await
    }

    pub(super) async fn is_general_admission(&self, trip: &TripId, zone: &str) -> Result<bool> {
        let load = async {
            let read = self.cluster.call(trip, |client| client.trip(trip, TripView::default()));
            let standing = read.await?.zones.into_iter().filter(|zone| zone.general_admission);
            Result::<_>::Ok(standing.map(|zone| zone.zone).collect())
        };
        Ok(self
            .standing_zones
            .get_or_load(trip.as_str(), load)
            .await?
            .iter()
            .any(|name| name.nfc().eq(zone.nfc())))
    }

    /// Records a write that may have changed the trip's zones.
    pub async fn record_update(&self, trip: &TripId) {
        self.record_write(trip);
        self.standing_zones.invalidate(trip.as_str()).await;
    }

    pub(super) fn record_write(&self, trip: &TripId) {
        self.writes(trip).fetch_add(1, Ordering::SeqCst);
    }

    fn writes(&self, trip: &TripId) -> &AtomicU64 {
        &self.writes[xxhash_rust::xxh3::xxh3_64(trip.as_str().as_bytes()) as usize % WRITE_COUNTERS]
    }
}
