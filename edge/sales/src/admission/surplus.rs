//! Releases holds that will get no row.
//!
//! Retries are kept in memory, because a failing database is one cause of such holds. A hold that
//! is not released expires.

use std::time::Duration;

use base::error::Result;
use base::jobs::worker::retry_delay_ms;
use client_sdk::Release;
use client_sdk::ids::{HoldId, TripId};
use tokio::sync::Semaphore;

use super::items::Item;
use crate::app::App;
use crate::catalog::shows;
use crate::orders::bookings::{self, Booking};

const FIRST_DELAY_MS: u32 = 100;
const MAX_DELAY_MS: u64 = 10_000;
/// About an hour.
const MAX_ATTEMPTS: u32 = 360;
static RETRYING: Semaphore = Semaphore::const_new(10_000);

pub(super) struct Surplus {
    pub(super) trip: TripId,
    pub(super) id: HoldId,
    /// `None` if it is unknown whether the hold was granted.
    pub(super) fence: Option<i64>,
}

/// Releases the holds that were `granted` for these items and whose position is selected.
pub(super) async fn release(
    app: &App,
    items: &[Item],
    granted: &[Booking],
    select: impl Fn(usize) -> bool,
) {
    for (position, (item, booking)) in items.iter().zip(granted).enumerate() {
        let hold =
            Surplus { trip: item.show.trip_id.clone(), id: booking.id, fence: Some(booking.fence) };
        if select(position) && Box::pin(hold.release(app)).await.is_err() {
            hold.release_later(app);
        }
    }
}

impl Surplus {
    pub(super) fn release_later(self, app: &App) {
        let Ok(permit) = RETRYING.try_acquire() else { return };
        let (app, shutdown) = (app.clone(), app.shutdown.clone());
        tokio::spawn(shutdown.run_until_cancelled_owned(async move {
            let _permit = permit;
            for attempt in 1..=MAX_ATTEMPTS {
                let delay_ms = retry_delay_ms(FIRST_DELAY_MS, attempt).min(MAX_DELAY_MS);
                tokio::time::sleep(Duration::from_millis(delay_ms)).await;
                if self.has_row(&app).await || self.release(&app).await.is_ok() {
                    return;
                }
            }
            tracing::warn!(hold = %self.id, "cannot release a surplus hold; it will expire");
        }));
    }

    /// A request with the same key may have recorded the hold in the meantime.
    async fn has_row(&self, app: &App) -> bool {
        bookings::get(&app.store, self.id).await.is_ok_and(|row| {
            row.show_id == shows::id_of(self.trip.as_str())
                && self.fence.is_none_or(|fence| fence == row.fence)
        })
    }

    /// Fails only if another attempt can succeed.
    async fn release(&self, app: &App) -> Result<()> {
        let release = Release::new(&self.trip, self.id);
        match app.cluster.call(&self.trip, |client| client.release(release)).await {
            Err(error) if matches!(error.status(), 423 | 429 | 500..) => Err(error),
            _ => Ok(()),
        }
    }
}
