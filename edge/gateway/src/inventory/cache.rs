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
use tokio::sync::Mutex;
use tokio::time::Instant;
use unicode_normalization::UnicodeNormalization as _;
use utoipa::IntoParams;

use super::general_sale::{self, Access};
use super::seat_map::{self, SeatAvailability};
use super::seating::{Directory, Snapshot};
use super::seats::{SeatReader, Seats};
use super::{holds, views};

const TTL: Duration = Duration::from_millis(250);
/// Limits the reads that `min_version` can cause.
const MIN_RELOAD_INTERVAL: Duration = Duration::from_millis(50);
/// Bounds the cache at roughly 250 MB. An entry counts as its seats plus `ENTRY_WEIGHT`.
const MAX_SEATS: u64 = 1_000_000;
const ENTRY_WEIGHT: u32 = 16;
const MAX_LAYOUT_BYTES: u64 = 64 << 20;
const LAYOUT_TTL: Duration = Duration::from_secs(600);
const MAX_LAST_READS: u64 = 1000;
const LAST_READ_TTL: Duration = Duration::from_secs(5);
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
        Self::default().with_legs(legs)
    }

    pub(crate) fn of_stops(from_stop: Option<u16>, to_stop: Option<u16>) -> Self {
        Self { from_stop, to_stop, min_version: None }
    }

    pub(crate) fn with_legs(self, legs: Legs) -> Self {
        Self { from_stop: Some(legs.from()), to_stop: Some(legs.to()), ..self }
    }

    /// `u64::MAX` asks for a read that starts after the call.
    pub(crate) fn with_min_version(self, version: u64) -> Self {
        Self { min_version: Some(version), ..self }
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

/// An [`Audience`], or a buyer with any channel and entitlements.
#[derive(Clone, Debug)]
pub enum Viewer {
    Buyer(Access),
    /// Sees all places and its own writes.
    Seller,
}

impl From<Audience> for Viewer {
    fn from(audience: Audience) -> Self {
        match audience {
            Audience::Public => Self::Buyer(Access::default()),
            Audience::Wheelchair => {
                let entitlements = views::Entitlement::to_wire(views::Entitlement::WHEELCHAIR);
                Self::Buyer(Access { entitlements, ..Access::default() })
            }
            Audience::Gateway => Self::Seller,
        }
    }
}

impl Audience {
    /// A buyer's view in which these zones are not for sale.
    pub fn without_zones(self, not_for_sale: Vec<String>) -> Viewer {
        match Viewer::from(self) {
            Viewer::Buyer(access) => Viewer::Buyer(Access { not_for_sale, ..access }),
            Viewer::Seller => Viewer::Seller,
        }
    }
}

pub struct CachedTrip {
    /// Without its seats.
    pub trip: pb::GetTripResponse,
    /// Empty with [`Detail::Totals`].
    pub seats: Seats,
    started: Instant,
    json: OnceLock<Tagged>,
    labelled: OnceLock<Tagged>,
    availability: OnceLock<Tagged>,
    pub(crate) seating: OnceLock<Arc<Snapshot>>,
}

impl CachedTrip {
    pub fn respond(&self, request: &HeaderMap) -> Response {
        let encode =
            || Tagged::new(to_json(&Data::from(views::Trip::from(&self.to_wire()))).into());
        self.json.get_or_init(encode).respond(request, "application/json")
    }

    pub(crate) fn respond_with_labels(&self, request: &HeaderMap, seats: &Directory) -> Response {
        let view = || Data::from(views::Trip::from(&self.to_wire()).with_labels(seats));
        let body = self.labelled.get_or_init(|| Tagged::new(to_json(&view()).into()));
        body.respond(request, "application/json")
    }

    pub(crate) fn respond_with_availability(
        &self,
        request: &HeaderMap,
        plan_url: String,
    ) -> Response {
        let view = || Data::from(SeatAvailability::new(&self.trip, &self.seats, plan_url));
        let body = self.availability.get_or_init(|| Tagged::new(to_json(&view()).into()));
        body.respond(request, "application/json")
    }

    pub(super) fn to_wire(&self) -> pb::GetTripResponse {
        pb::GetTripResponse { seats: self.seats.to_wire(), ..self.trip.clone() }
    }
}

/// Its `Debug` form is the cache key.
#[derive(Debug)]
struct Key {
    trip: TripId,
    legs: Option<Legs>,
    detail: Detail,
    viewer: Viewer,
    /// `None` for a buyer.
    #[expect(dead_code, reason = "it only tells keys apart")]
    writes: Option<u64>,
    newer_than: Option<Instant>,
}

/// A read and when it started, or else when it failed.
type LastRead = Option<(Instant, Option<Arc<pb::GetTripResponse>>)>;

pub struct TripCache {
    pub(super) reader: SeatReader,
    /// By trip, for [`Self::current`].
    last_reads: Cache<Arc<Mutex<LastRead>>>,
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
        let weight = |read: &Arc<CachedTrip>| ENTRY_WEIGHT + read.seats.layout().len() as u32;
        Self {
            reader: SeatReader::new(cluster),
            last_reads: Cache::new(MAX_LAST_READS, Some(LAST_READ_TTL)),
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
        self.get_for(trip, query, detail, &audience.into()).await
    }

    pub async fn get_for(
        &self,
        trip: &TripId,
        query: ReadQuery,
        detail: Detail,
        viewer: &Viewer,
    ) -> Result<Arc<CachedTrip>> {
        let writes =
            matches!(viewer, Viewer::Seller).then(|| self.writes(trip).load(Ordering::SeqCst));
        let legs = query.legs()?;
        let viewer = viewer.clone();
        let mut key = Key { trip: trip.clone(), legs, detail, viewer, writes, newer_than: None };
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
        let id = &key.trip;
        let (trip, seats) = match &key.viewer {
            Viewer::Seller => self.reader.read(id, view).await?,
            Viewer::Buyer(access) => general_sale::read_for(&self.reader, id, view, access).await?,
        };
        Ok(Arc::new(CachedTrip {
            trip,
            seats,
            started,
            json: Default::default(),
            labelled: Default::default(),
            availability: Default::default(),
            seating: Default::default(),
        }))
    }

    /// The totals from a read that starts after this call. Concurrent callers share one.
    #[base::boxed]
    pub async fn current(&self, id: &TripId) -> Result<Arc<pb::GetTripResponse>> {
        let called = Instant::now();
        let last = self.last_reads.get_or_load(id.as_str(), async { Ok(Arc::default()) }).await?;
        let mut last = Some(last.lock().await);
        match last.as_deref().and_then(Option::as_ref).filter(|(at, _)| *at > called) {
            Some((_, Some(trip))) => return Ok(trip.clone()),
            // The error may not apply to this caller, and timeouts must not add up.
            Some((_, None)) => last = None,
            None => {}
        }
        let started = Instant::now();
        let read = self.reader.read(id, TripView::default()).await.map(|it| Arc::new(it.0));
        if let Some(last) = &mut last {
            let at = if read.is_ok() { started } else { Instant::now() };
            **last = Some((at, read.as_ref().ok().cloned()));
        }
        read
    }

    /// Like [`Self::current`]. `None` if there is no such trip.
    pub async fn find_current(&self, id: &TripId) -> Result<Option<Arc<pb::GetTripResponse>>> {
        match self.current(id).await {
            Err(error) if error.is(pb::Code::TripNotFound) => Ok(None),
            found => found.map(Some),
        }
    }

    /// The trip's layout with this id, as a response body.
    #[base::boxed]
    pub async fn layout(&self, trip: &TripId, id: &str) -> Result<Arc<Tagged>> {
        let load = async {
            // The id may come from another process's newer read.
            let current = ReadQuery::at_least(Some(u64::MAX));
            let read = self.get(trip, current, Detail::Seats, Audience::Public).await?;
            if read.seats.layout_id() != id {
                return Err(Error::not_found("layout"));
            }
            Ok(Arc::new(Tagged::new(
                to_json(&Data::from(seat_map::layout(read.seats.layout()))).into(),
            )))
        };
        self.layouts.get_or_load(&format!("{id:?} {trip}"), load).await
    }

    pub(super) async fn is_general_admission(&self, trip: &TripId, zone: &str) -> Result<bool> {
        let load = async {
            let read =
                self.reader.cluster.call(trip, |client| client.trip(trip, TripView::default()));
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

    pub(crate) fn record_write(&self, trip: &TripId) {
        self.writes(trip).fetch_add(1, Ordering::SeqCst);
    }

    fn writes(&self, trip: &TripId) -> &AtomicU64 {
        &self.writes[xxhash_rust::xxh3::xxh3_64(trip.as_str().as_bytes()) as usize % WRITE_COUNTERS]
    }
}
