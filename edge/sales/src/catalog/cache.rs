//! Catalog caches, which keep SQL off the reserve path. Concurrent misses share one load.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use base::cluster::Cluster;
use base::error::{Error, Result};
use base::http::{Page, Paging};
use base::store::Store;
use client_sdk::TripView;
use client_sdk::ids::TripId;
use moka::future::Cache;
use unicode_normalization::UnicodeNormalization as _;

use super::listing::{self, ShowFilter};
use super::shows::{self, Show, ShowView};
use crate::app::App;

/// How soon a change made by another process is seen.
const SHOW_TTL: Duration = Duration::from_secs(2);
const LIST_TTL: Duration = Duration::from_millis(250);
const MAX_SHOWS: u64 = 20_000;
const MAX_LISTS: u64 = 256;
const MAX_SEATS: u64 = 2_000_000;

/// Each seat's index into its show's zones, by its name in Unicode NFC.
pub(crate) type SeatZones = Arc<HashMap<String, usize>>;

#[derive(Clone)]
pub struct ShowCache {
    store: Store,
    shows: Cache<String, Arc<Show>>,
    lists: Cache<(ShowFilter, Paging), Page<ShowView>>,
    /// By trip and the show's revision.
    seat_zones: Cache<(TripId, i64), SeatZones>,
}

impl ShowCache {
    pub fn new(store: Store) -> Self {
        let weight = |_: &(TripId, i64), seats: &SeatZones| seats.len() as u32 + 1;
        Self {
            store,
            shows: Cache::builder().time_to_live(SHOW_TTL).max_capacity(MAX_SHOWS).build(),
            lists: Cache::builder().time_to_live(LIST_TTL).max_capacity(MAX_LISTS).build(),
            seat_zones: Cache::builder().weigher(weight).max_capacity(MAX_SEATS).build(),
        }
    }

    /// A show in any status.
    pub async fn get(&self, id: &str) -> Result<Arc<Show>> {
        let load = async { Box::pin(shows::get(&self.store, id)).await.map(Arc::new) };
        Ok(self.shows.try_get_with_by_ref(id, load).await?)
    }

    pub async fn published(&self, id: &str) -> Result<Arc<Show>> {
        let show = self.get(id).await?;
        if show.is_listed() { Ok(show) } else { Err(Error::not_found("show")) }
    }

    pub(super) async fn list(
        &self,
        app: &App,
        filter: &ShowFilter,
        paging: Paging,
    ) -> Result<Page<ShowView>> {
        let load = listing::upcoming(app, filter, paging);
        Ok(self.lists.try_get_with((filter.clone(), paging), load).await?)
    }

    pub async fn seat_zones(&self, cluster: &Cluster, show: &Show) -> Result<SeatZones> {
        let trip = &show.trip_id;
        let load = async {
            let read =
                cluster.call(trip, |client| client.trip(trip, TripView::with_seats())).await?;
            let zones: HashMap<_, _> =
                show.terms.zones.iter().map(|zone| &zone.name).zip(0..).collect();
            let seats = read
                .seats
                .into_iter()
                .filter_map(|seat| Some((seat.name.nfc().collect(), *zones.get(&seat.zone)?)));
            Result::<_>::Ok(Arc::new(seats.collect()))
        };
        Ok(self.seat_zones.try_get_with((trip.clone(), show.revision), load).await?)
    }

    /// Also drops what is cached by revision, which a restored database uses again.
    pub(crate) fn clear(&self) {
        self.invalidate();
        self.seat_zones.invalidate_all();
    }

    pub fn invalidate(&self) {
        self.shows.invalidate_all();
        self.lists.invalidate_all();
    }
}
