//! Reads, watches, trip listing and statistics.

use std::ops::Bound;
use std::sync::atomic::Ordering;

use super::damage::unreadable;
use super::read_queue::Query;
use super::{Counts, ReadFailure, Shard};
use crate::ids::TripId;
use crate::seat_map::gate;
use crate::seat_map::limits::REMEMBER_MS;
use crate::telemetry::metrics::ShardMetrics;
use crate::trips::directory::Slot;
use crate::trips::trip::guarded;
use crate::trips::watch::WatchQueue;

/// Trips of a shard in the order of their ids.
#[derive(Clone, Debug, Default)]
pub struct Page {
    /// Id, and whether the trip is active.
    pub trips: Vec<(TripId, bool)>,
}

impl Shard {
    pub(super) fn read(&mut self, trip: &TripId, stale: bool, query: Box<dyn Query>) {
        let leadership = self.leadership();
        if !stale && !leadership.may_answer {
            return query.run(Err(ReadFailure::NotLeader {
                leader: leadership.leader,
                leads: leadership.leads,
            }));
        }
        let Some(number) = self.directory.find(trip.as_str()) else {
            return query.run(Err(ReadFailure::NotFound));
        };
        let tick = self.tick;
        let settings = self.read_settings(self.version);
        match self.directory.activate(number) {
            Ok(Some(trip)) => {
                trip.touched_at_tick = tick;
                // A preview depends on the apply rules, which a loaded trip does not have yet.
                trip.map_mut().configure(settings);
                // A panic drops the reply channel, so the caller sees a stopped replica.
                let _ = trip.query(&mut self.feed.journal, |map| guarded(|| query.run(Ok(map))));
                self.directory.spill.clear_failure();
            }
            Ok(None) => query.run(Err(ReadFailure::Fenced)),
            Err(bad) => query.run(Err(unreadable(&self.directory, bad))),
        }
    }

    pub(super) fn watch(
        &mut self,
        trip: &TripId,
        has: Option<u64>,
        queue: WatchQueue,
    ) -> Result<(), ReadFailure> {
        let number = self.directory.find(trip.as_str()).ok_or(ReadFailure::NotFound)?;
        let trip = match self.directory.activate(number) {
            Ok(trip) => trip,
            Err(bad) => return Err(unreadable(&self.directory, bad)),
        };
        let trip = trip.ok_or(ReadFailure::Fenced)?;
        // A snapshot has a names id only from cluster version 6 on.
        trip.map_mut().configure(self.version.into());
        if !trip.watchers.add(queue, has) {
            return Err(ReadFailure::TooManyWatchers);
        }
        trip.send_to_watchers(&mut self.feed.journal);
        if !self.watched.contains(&number) {
            self.watched.push(number);
        }
        Ok(())
    }

    pub(super) fn list(&self, after: &str, prefix: &str, limit: usize) -> Page {
        let first = if after < prefix { Bound::Included(prefix) } else { Bound::Excluded(after) };
        let cells = self
            .directory
            .in_order(first)
            .take_while(|cell| cell.id.as_str().starts_with(prefix))
            .take(limit);
        Page {
            trips: cells
                .map(|cell| (cell.id.clone(), matches!(cell.slot, Slot::Active(_))))
                .collect(),
        }
    }

    pub(super) fn may_have_holds(&self, trip: &TripId) -> bool {
        match self
            .directory
            .find(trip.as_str())
            .map(|number| &self.directory.cells()[number as usize].slot)
        {
            Some(Slot::Passive(passive)) => passive.tally.sold > 0,
            slot => slot.is_some(),
        }
    }

    pub(super) fn count(&self) -> Counts {
        Counts {
            trips: self.directory.len(),
            active: self.directory.active(),
            live_holds: self.directory.load().live_holds,
            deadlines: self.expiry.len(),
            remembered_bytes: self.idempotency_bytes(),
            remember_ms: if self.version.has(gate::IDEMPOTENCY_WINDOW) {
                self.sequencer.idempotency_window_ms
            } else {
                REMEMBER_MS.min(self.now().ms_since(self.eviction.before()))
            },
            fenced: self.directory.fenced(),
            waiting: self.sequencer.waiting(),
            in_flight: self.sequencer.in_flight(),
            watchers: self.watchers(),
            mailbox: self.mailbox.commands.load(Ordering::Relaxed),
            mailbox_refused: self.mailbox.refused.load(Ordering::Relaxed),
            waiting_reads: self.read_limiter.waiting(),
            refused_reads: self.read_limiter.refused(),
        }
    }

    /// The counters, with the current values of the gauges.
    pub(super) fn measure(&self) -> Box<ShardMetrics> {
        let mut metrics = self.metrics.clone();
        metrics.feed = self.feed_info();
        let groups = metrics.feed.groups.iter();
        metrics.feed_backlog_percent =
            groups.map(|it| self.feed_backlog_percent(it.offset)).collect();
        metrics.spilled_bytes = self.directory.spill.lock().usage().page_bytes;
        metrics.remember_limit_bytes = self.idempotency_limit();
        metrics.archiving_paused_ms = self.clock.wait_ms();
        metrics.restoring_trips =
            self.directory.restoring().take(10).map(ToString::to_string).collect();
        metrics
    }

    fn watchers(&self) -> usize {
        let watchers = |&number: &u32| match &self.directory.cells()[number as usize].slot {
            Slot::Active(trip) => trip.watchers.len(),
            Slot::Passive(_) | Slot::Fenced(..) | Slot::Vacant => 0,
        };
        self.watched.iter().map(watchers).sum()
    }
}
