//! Reads, watches, trip listing and statistics.

use std::ops::Bound;
use std::sync::atomic::Ordering;

use super::read_loads::Purpose;
use super::read_queue::Query;
use super::{ReadFailure, Shard};
use crate::ids::TripId;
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

/// Shard statistics.
#[derive(Clone, Copy, Debug, Default)]
pub struct Counts {
    /// Trips, active or not.
    pub trips: usize,
    /// Trips in memory.
    pub active: usize,
    /// Holds that have not ended, of active trips.
    pub live_holds: usize,
    /// Entries in the expiry queue, including stale ones.
    pub deadlines: usize,
    /// Memory used by the idempotency records, including the index of spilled ones.
    pub remembered_bytes: usize,
    /// The guaranteed idempotency window.
    pub remember_ms: u64,
    /// Trips that are fenced.
    pub fenced: usize,
    /// Commands queued for proposal.
    pub waiting: usize,
    /// In-flight log entries.
    pub in_flight: usize,
    /// Watchers of trips.
    pub watchers: usize,
    /// Commands in the mailbox.
    pub mailbox: usize,
    /// Commands rejected by the mailbox since startup.
    pub mailbox_refused: u64,
    /// Queued reads, lists and new watches.
    pub waiting_reads: usize,
    /// Reads rejected by a full queue since startup.
    pub refused_reads: u64,
}

impl Shard {
    pub(super) fn read(&mut self, trip: &TripId, stale: bool, query: Box<dyn Query>) {
        if let Err(failure) = self.check_version() {
            return query.run(Err(failure));
        }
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
        if !self.admits_read_of(number, query.purpose()) {
            return query.run(Err(ReadFailure::Overloaded));
        }
        let tick = self.upkeep.tick;
        let settings = self.progress.read_settings(self.progress.version);
        match self.directory.activate(number) {
            Ok(Some(trip)) => {
                trip.touched_at_tick = tick;
                // A preview depends on the apply rules, which a loaded trip does not have yet.
                trip.map_mut().configure(settings);
                // A panic drops the reply channel, so the caller sees a stopped replica.
                let _ = trip
                    .query(&mut self.changes.feed.journal, |map| guarded(|| query.run(Ok(map))));
                self.directory.spill.clear_failure();
            }
            Ok(None) => query.run(Err(ReadFailure::Fenced)),
            Err(bad) => query.run(Err(self.unreadable(number, bad))),
        }
    }

    pub(super) fn watch(
        &mut self,
        trip: &TripId,
        has: Option<u64>,
        queue: WatchQueue,
    ) -> Result<(), ReadFailure> {
        self.check_version()?;
        let number = self.directory.find(trip.as_str()).ok_or(ReadFailure::NotFound)?;
        if !self.admits_read_of(number, Purpose::Watch) {
            return Err(ReadFailure::Overloaded);
        }
        let trip = match self.directory.activate(number) {
            Ok(trip) => trip,
            Err(bad) => return Err(self.unreadable(number, bad)),
        };
        let trip = trip.ok_or(ReadFailure::Fenced)?;
        // The names id of a snapshot depends on the apply rules, which a loaded trip lacks.
        trip.map_mut().configure(self.progress.version.into());
        if !trip.watchers.add(queue, has) {
            return Err(ReadFailure::TooManyWatchers);
        }
        trip.send_to_watchers(&mut self.changes.feed.journal);
        self.readers.note_watched(number);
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

    pub(super) fn count(&self) -> Counts {
        Counts {
            trips: self.directory.len(),
            active: self.directory.active(),
            live_holds: self.directory.load().live_holds,
            deadlines: self.upkeep.expiry.deadlines.len(),
            remembered_bytes: self.idempotency_bytes(),
            remember_ms: self.proposer.sequencer.idempotency_window_ms,
            fenced: self.directory.fenced(),
            waiting: self.proposer.sequencer.waiting(),
            in_flight: self.proposer.sequencer.in_flight(),
            watchers: self.readers.watchers(&self.directory),
            mailbox: self.admission.mailbox.commands.load(Ordering::Relaxed),
            mailbox_refused: self.admission.mailbox.refused.load(Ordering::Relaxed),
            waiting_reads: self.readers.limiter.waiting(),
            refused_reads: self.readers.limiter.refused(),
        }
    }

    /// The counters, with the current values of the gauges.
    pub(super) fn measure(&self) -> Box<ShardMetrics> {
        let mut metrics = self.answers.metrics.clone();
        metrics.feed = self.changes.info();
        // This does not wait after a jump, because the operator must act before that wait ends.
        let now = self.clock.supported_now().unwrap_or_default().min(self.progress.applied.at);
        let groups = metrics.feed.groups.iter();
        metrics.feed_backlog_percent =
            groups.map(|it| self.changes.backlog_percent(it.offset, now)).collect();
        metrics.spilled_bytes = self.directory.spill.lock().usage().page_bytes;
        metrics.remember_limit_bytes = self.idempotency_limit();
        metrics.archiving_paused_ms = self.clock.wait_ms();
        let damaged = self.directory.damaged.iter().take(10);
        let id_of = |number: u32| self.directory.cells()[number as usize].id.to_string();
        metrics.damaged_trips = damaged.map(|(number, _)| id_of(number)).collect();
        metrics.restoring_trips =
            self.directory.restoring().take(10).map(ToString::to_string).collect();
        metrics
    }
}
