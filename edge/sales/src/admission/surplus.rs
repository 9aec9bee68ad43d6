//! Releases holds that will get no row.
//!
//! Retries are kept in memory, because a failing database is one cause of such holds. A hold that
//! is not released expires.

use std::time::Duration;

use base::error::{Error, Result};
use base::jobs::worker::retry_delay_ms;
use client_sdk::ids::TripId;
use client_sdk::{Release, ReleaseBundle, pb};
use tokio::sync::Semaphore;

use super::bundle;
use super::items::Item;
use crate::app::App;
use crate::catalog::shows;
use crate::ids::HoldIds;
use crate::orders::Order;
use crate::orders::bookings::{self, Booking};

const FIRST_DELAY_MS: u32 = 100;
const MAX_DELAY_MS: u64 = 10_000;
/// About an hour.
const MAX_ATTEMPTS: u32 = 360;
static RETRYING: Semaphore = Semaphore::const_new(10_000);

/// The holds or the bundle of an order.
pub(super) struct Surplus {
    /// In the order of the request.
    pub(super) trips: Vec<TripId>,
    pub(super) ids: HoldIds,
    /// On the first trip. `None` if it is unknown whether the hold was granted.
    pub(super) fence: Option<i64>,
}

/// Releases what was `granted` for these items.
#[base::boxed]
pub(super) async fn release(app: &App, items: &[Item], granted: &Order) {
    try_release(app, items, granted.first()).await.ok();
}

/// Like [`release`]. Fails if the places are still held, and will be released later.
pub(super) async fn try_release(app: &App, items: &[Item], first: &Booking) -> Result<()> {
    let ids = first.hold_ids();
    let fence = Some(first.fence);
    let surplus = Surplus { trips: bundle::trips(items), ids, fence };
    let released = surplus.release(app).await;
    if released.is_err() {
        surplus.release_later(app);
    }
    released
}

impl Surplus {
    pub(super) fn release_later(self, app: &App) {
        let Ok(permit) = RETRYING.try_acquire() else { return };
        let shutdown = app.shutdown.clone();
        let app = app.clone();
        tokio::spawn(shutdown.run_until_cancelled_owned(async move {
            let _permit = permit;
            for attempt in 1..=MAX_ATTEMPTS {
                let delay_ms = retry_delay_ms(FIRST_DELAY_MS, attempt).min(MAX_DELAY_MS);
                tokio::time::sleep(Duration::from_millis(delay_ms)).await;
                if self.has_row(&app).await || self.release(&app).await.is_ok() {
                    return;
                }
            }
            let hold = self.ids.order();
            tracing::warn!(%hold, "cannot release a surplus hold; it will expire");
        }));
    }

    /// A request with the same key may have recorded the hold in the meantime.
    async fn has_row(&self, app: &App) -> bool {
        bookings::get(&app.store, self.ids.order().booking(0)).await.is_ok_and(|row| {
            self.trips.first().is_some_and(|trip| row.show_id == shows::id_of(trip.as_str()))
                && self.fence.is_none_or(|fence| fence == row.fence)
        })
    }

    /// Fails only if another attempt can succeed.
    async fn release(&self, app: &App) -> Result<()> {
        let unless_temporary = |error: Error| match error.status() {
            423 | 429 | 500.. => Err(error),
            _ => Ok(()),
        };
        let mut is_bundle = false;
        // A bundle's lead part is held first, so the bundle can always be found there.
        if let Some(lead) = self.trips.iter().max()
            && bundle::is_possible(&self.trips)
        {
            let release = ReleaseBundle::new(lead, self.ids.bundle());
            let released = app.cluster.call_on_all(&self.trips, |it| it.release_bundle(release));
            match released.await {
                // Without the lead trip, the other parts remain as ordinary holds.
                Err(error) if error.is(pb::Code::TripNotFound) => is_bundle = true,
                released => return released.map(drop).or_else(unless_temporary),
            }
        }
        let mut result = Ok(());
        for (position, trip) in self.trips.iter().enumerate() {
            let id = if is_bundle { self.ids.bundle() } else { self.ids.plain(position) };
            let release = Release::new(trip, id);
            let released = app.cluster.call(trip, |client| client.release(release)).await;
            result = result.and(released.map(drop).or_else(unless_temporary));
        }
        result
    }
}
