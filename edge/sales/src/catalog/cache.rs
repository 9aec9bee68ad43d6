//! Catalog caches, which keep SQL off the reserve path. Concurrent misses share one load.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use base::cache::Cache;
use base::cluster::Cluster;
use base::error::{Error, Result};
use base::http::{Page, Paging};
use base::store::Store;
use client_sdk::TripView;
use client_sdk::plan::Plan;
use tokio::task::spawn_blocking;
use unicode_normalization::UnicodeNormalization as _;

use super::events;
use super::fare_tables::{self, IndexedTable};
use super::listing::{self, ShowFilter};
use super::seat_labels::SeatLabels;
use super::show_view::ShowView;
use super::shows::{self, Show, Terms};
use crate::app::App;

/// How soon a change made by another process is seen.
const SHOW_TTL: Duration = Duration::from_secs(2);
const LIST_TTL: Duration = Duration::from_millis(250);
const MAX_SHOWS: u64 = 20_000;
const MAX_LISTS: u64 = 256;
const MAX_DESCRIPTIONS: u64 = 1000;
const MAX_SEATS: u64 = 2_000_000;
const MAX_LABELS: u64 = 500_000;

pub struct SeatZones {
    /// Each seat's index for `Terms::zone_at`, by its name in Unicode NFC.
    indexes: HashMap<String, usize>,
    /// The seats of the zones without a price, each with its position in `Terms::unpriced`.
    unpriced: HashMap<String, usize>,
    /// The trip had other names than the show when its seats were read.
    pub(crate) is_of_other_names: bool,
}

impl SeatZones {
    /// `seats` has the name of each seat and of its zone.
    pub(crate) fn new<'a>(
        terms: &Terms,
        seats: impl Iterator<Item = (&'a String, &'a String)>,
    ) -> Self {
        let priced: HashMap<_, _> = terms.all_zones().map(|zone| &zone.name).zip(0..).collect();
        let others: HashMap<_, _> = terms.unpriced.iter().zip(0..).collect();
        let mut indexes = HashMap::new();
        let mut unpriced = HashMap::new();
        for (seat, zone) in seats {
            if let Some(&index) = priced.get(zone) {
                indexes.insert(seat.nfc().collect(), index);
            } else if let Some(&position) = others.get(zone) {
                unpriced.insert(seat.nfc().collect(), position);
            }
        }
        Self { indexes, unpriced, is_of_other_names: false }
    }

    /// The name of the seat's zone, also if that has no price.
    pub(crate) fn name<'a>(&self, terms: &'a Terms, seat: &str) -> Option<&'a String> {
        let seat = String::from_iter(seat.nfc());
        match self.indexes.get(&seat) {
            Some(&index) => Some(&terms.zone_at(index).name),
            None => terms.unpriced.iter().nth(*self.unpriced.get(&seat)?),
        }
    }

    pub(crate) fn get(&self, seat: &String) -> Option<&usize> {
        self.indexes.get(seat)
    }
}

#[derive(Clone)]
pub struct ShowCache {
    store: Store,
    shows: Cache<Arc<Show>>,
    lists: Cache<Page<ShowView>>,
    pub(super) fare_tables: Cache<Option<Arc<IndexedTable>>>,
    /// By event.
    descriptions: Cache<String>,
    /// By trip and the show's revision.
    seat_zones: Cache<Arc<SeatZones>>,
    /// Likewise.
    seat_labels: Cache<Arc<SeatLabels>>,
    /// Lets the requests that find one show outdated share its sync.
    pub(super) syncs: Cache<()>,
}

impl ShowCache {
    pub fn new(store: Store) -> Self {
        let weight =
            |seats: &Arc<SeatZones>| (seats.indexes.len() + seats.unpriced.len()) as u32 + 1;
        Self {
            store,
            shows: Cache::new(MAX_SHOWS, Some(SHOW_TTL)),
            lists: Cache::new(MAX_LISTS, Some(LIST_TTL)),
            fare_tables: fare_tables::cache(),
            descriptions: Cache::new(MAX_DESCRIPTIONS, Some(SHOW_TTL)),
            seat_zones: Cache::weighted(MAX_SEATS, None, weight),
            seat_labels: Cache::weighted(MAX_LABELS, None, |it: &Arc<SeatLabels>| {
                it.len() as u32 + 1
            }),
            syncs: Cache::new(MAX_SHOWS, Some(LIST_TTL)),
        }
    }

    /// A show in any status.
    pub async fn get(&self, id: &str) -> Result<Arc<Show>> {
        let load = async { Box::pin(shows::get(&self.store, id)).await.map(Arc::new) };
        self.shows.get_or_load(id, load).await
    }

    pub async fn published(&self, id: &str) -> Result<Arc<Show>> {
        let show = self.get(id).await?;
        if show.is_listed() { Ok(show) } else { Err(Error::not_found("show")) }
    }

    pub(super) async fn description(&self, show: &Show) -> Result<Option<String>> {
        let Some(id) = &show.event_id else { return Ok(None) };
        let load = async { Box::pin(events::get(&self.store, id)).await.map(|it| it.description) };
        let text = self.descriptions.get_or_load(id, load).await?;
        Ok((!text.is_empty()).then_some(text))
    }

    pub(super) async fn list(
        &self,
        app: &App,
        filter: &ShowFilter,
        paging: Paging,
    ) -> Result<Page<ShowView>> {
        let load = listing::upcoming(app, filter, paging);
        self.lists.get_or_load(&format!("{filter:?} {paging:?}"), load).await
    }

    pub async fn seat_zones(&self, cluster: &Cluster, show: &Show) -> Result<Arc<SeatZones>> {
        let trip = &show.trip_id;
        let load = async {
            let read =
                cluster.call(trip, |client| client.trip(trip, TripView::with_seats())).await?;
            let seats = read.seats.iter().map(|seat| (&seat.name, &seat.zone));
            let mut zones = SeatZones::new(&show.terms, seats);
            zones.is_of_other_names = show.terms.has_other_names(read.names_id);
            Result::<_>::Ok(Arc::new(zones))
        };
        let key = format!("{} {trip}", show.revision);
        let zones = self.seat_zones.get_or_load(&key, load).await?;
        if zones.is_of_other_names {
            // A later update can bring the show's names back.
            self.seat_zones.invalidate(&key).await;
        }
        Ok(zones)
    }

    /// Reads the cluster only for a layout with geometry.
    #[base::boxed]
    pub(crate) async fn seat_labels(
        &self,
        cluster: &Cluster,
        show: &Show,
    ) -> Result<Arc<SeatLabels>> {
        if show.terms.geometry_id == 0 {
            return Ok(Arc::default());
        }
        let trip = &show.trip_id;
        let load = async {
            let view = TripView::with_seats();
            let read = cluster.call(trip, |client| client.trip_with_geometry(trip, view)).await?;
            let labels = spawn_blocking(move || SeatLabels::of_plan(&Plan::from_trip(&read)));
            labels.await.map(Arc::new).map_err(Error::internal)
        };
        self.seat_labels.get_or_load(&format!("{} {trip}", show.revision), load).await
    }

    /// Also drops what is cached by revision, which a restored database uses again.
    pub(crate) fn clear(&self) {
        self.invalidate();
        self.seat_zones.invalidate_all();
        self.seat_labels.invalidate_all();
    }

    /// Makes the next lookup of one show read the database.
    pub async fn invalidate_show(&self, id: &str) {
        self.shows.invalidate(id).await;
    }

    pub fn invalidate(&self) {
        self.shows.invalidate_all();
        self.lists.invalidate_all();
        self.descriptions.invalidate_all();
    }
}
