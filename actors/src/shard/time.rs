//! Reads the shard's log time, and sets it back offline.

use std::sync::atomic::Ordering;

use super::{Shard, ShardHandle, ShardMessage};
use crate::ids::Timestamp;
use crate::seat_map::{RetentionLag, invariants};
use crate::trips::directory::{Load, Slot};
use crate::trips::trip::Recorded;

impl ShardHandle {
    /// The shard's log time on this replica; `None` until it has been compared with the clocks.
    #[must_use]
    pub fn log_time(&self) -> Option<Timestamp> {
        let origin_ms = self.signals.log_time_origin_ms.load(Ordering::Relaxed);
        let now_ms = origin_ms.wrapping_add(self.clock.monotonic_ms());
        (origin_ms != 0).then(|| Timestamp::from_unix_ms(now_ms).plus_ms(self.clock.advanced_ms()))
    }

    /// Sets log time back to `to`, if it is later. Only for a shard without a log, in a restore.
    ///
    /// Bookings and blocks stay, and live holds keep their remaining time. The feed and the
    /// idempotency records of ended commands are dropped.
    ///
    /// # Errors
    /// When a trip cannot be loaded. The state must then be discarded.
    pub async fn set_time_back(&self, to: Timestamp) -> Result<(), String> {
        let done = self.request(|reply| ShardMessage::SetTimeBack(to, reply)).await;
        done.unwrap_or_else(|| Err("the shard's actor has stopped".to_owned()))
    }
}

impl Shard {
    pub(super) fn set_time_back(&mut self, to: Timestamp) -> Result<(), String> {
        let from = self.progress.applied.at;
        let outage_ms = self.progress.applied.gaps.outage_ms;
        if self.proposer.log.is_some() {
            return Err("log time cannot be set back while the replica runs".to_owned());
        }
        if from <= to {
            return Ok(());
        }
        for number in (0..).take(self.directory.cells().len()) {
            let is_vacant = matches!(self.directory.cells()[number as usize].slot, Slot::Vacant);
            if is_vacant || self.directory.damaged.get(number).is_some() {
                continue;
            }
            let Some(trip) = self.directory.activate(number).map_err(|bad| bad.0)? else {
                continue;
            };
            let had = Load::of(trip.map());
            trip.recorded = Recorded::No;
            trip.map_mut().set_time_back(from, to, outage_ms);
            invariants::check(trip.map()).map_err(|violation| violation.to_string())?;
            let has = Load::of(trip.map());
            self.directory.load_changed(had, has);
        }
        self.progress.applied.at = to;
        self.progress.applied.gaps.retention_lag = RetentionLag::default();
        self.changes.feed.skip_to(self.changes.feed.end_offset(), to);
        self.directory.spill.lock().clear(to);
        Ok(())
    }
}
