//! Keeps the free places of the targets from buyers and waitlists while a run takes them.

use std::time::Duration;

use actors::ids::TripId;
use actors::seat_map::MAX_PAUSE_MS;
use futures::future::join_all;
use proto::pb::{self, Problem};
use tokio::sync::watch;
use tokio::time::timeout;

use super::Run;
use super::trips::of_trip;

/// Several renewals in a row can be lost before a pause ends.
const RENEWAL_INTERVAL: Duration = Duration::from_millis(MAX_PAUSE_MS / 5);

impl Run {
    /// Starts `work` once all targets are paused.
    pub(super) async fn while_paused<T>(
        &self,
        work: impl Future<Output = Result<T, Problem>>,
    ) -> Result<T, Problem> {
        let owner = rand::random();
        let targets = &self.request.targets;
        let (running, ended) = watch::channel(());
        let work = async move {
            let _running = running;
            let begun = join_all(targets.iter().map(|trip| self.pause(trip, owner, MAX_PAUSE_MS)));
            begun.await.into_iter().collect::<Result<(), Problem>>()?;
            work.await
        };
        // Each target has its own loop, so that one without a leader does not delay the others.
        let renewals = join_all(targets.iter().map(|trip| self.renew(trip, owner, ended.clone())));
        tokio::join!(work, renewals).0
    }

    /// Errors are ignored. Without its pause a target can refuse an exchange, which is planned
    /// again, and a pause that is not ended runs out.
    async fn renew(&self, trip: &TripId, owner: u64, mut ended: watch::Receiver<()>) {
        // A renewal is never abandoned, because it could then arrive after the end.
        while timeout(RENEWAL_INTERVAL, ended.changed()).await.is_err() {
            let _ = self.pause(trip, owner, MAX_PAUSE_MS).await;
        }
        let _ = self.pause(trip, owner, 0).await;
    }

    async fn pause(&self, trip: &TripId, owner: u64, duration_ms: u64) -> Result<(), Problem> {
        let request = pb::SetSalesPauseRequest { trip_id: trip.to_string(), owner, duration_ms };
        let set = self.leaders.set_sales_pause(request).await;
        set.map(drop).map_err(|why| of_trip(trip.as_str(), why))
    }
}
