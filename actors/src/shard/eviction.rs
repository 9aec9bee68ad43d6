//! Evicts idempotency records before their one-day retention ends if they exceed the memory limit.
//! The leader proposes `Forget` per trip, so all replicas evict the same records, oldest first.

use mutants::{Mutant, planted};

use super::Shard;
use crate::ids::Timestamp;
use crate::limits::{FORGET_PAUSE_MS, FORGET_STEP_BYTES, FORGET_STEP_COMMANDS, FORGET_STEP_TRIPS};
use crate::seat_map::CommandBody;
use crate::seat_map::limits::MIN_REMEMBER_MS;
use crate::trips::directory::Slot;

/// Eviction scans all trips in rounds. Each round finds the oldest record, and the next evicts the
/// oldest quarter of the retained time span.
#[derive(Debug)]
pub(super) struct Eviction {
    /// Memory limit in bytes.
    limit: usize,
    /// This round evicts records older than this.
    before: Timestamp,
    /// The oldest retained time seen in this round.
    since: Option<Timestamp>,
    /// The next trip to scan.
    next: usize,
    /// Earliest start of the next round, which gives this round's commands time to commit.
    pause_until: Timestamp,
}

impl Eviction {
    pub(super) fn new(limit: usize) -> Self {
        let (before, pause_until) = (Timestamp::default(), Timestamp::default());
        Self { limit, before, since: None, next: 0, pause_until }
    }

    /// Records older than this may have been evicted early.
    pub(super) fn before(&self) -> Timestamp {
        self.before
    }

    /// Advances the cutoff, possibly to one that another leader proposed.
    pub(super) fn advance_cutoff(&mut self, before: Timestamp) {
        self.before = self.before.max(before);
    }

    /// Computes the next cutoff after a full scan.
    fn end_round(&mut self, now: Timestamp) {
        if let Some(since) = self.since.take() {
            let all = now.ms_since(since);
            let kept = if planted(Mutant::ForgetsTooSoon) { 0 } else { MIN_REMEMBER_MS };
            let may = all.saturating_sub(kept);
            // Skip rounds that would cost many commands and free little.
            if may >= all / 8 {
                self.advance_cutoff(since.plus_ms(may.min(all / 4)));
            }
        }
        (self.next, self.pause_until) = (0, now.plus_ms(FORGET_PAUSE_MS));
    }
}

impl Shard {
    /// Runs one eviction step if the memory limit is exceeded.
    pub(super) fn evict(&mut self) {
        let now = self.now();
        if self.directory.load().remembered_bytes <= self.eviction.limit
            || now < self.eviction.pause_until
        {
            return;
        }
        let first = self.eviction.next;
        let trips = self.directory.cells().len();
        let (mut commands, mut bytes) = (0, 0);
        for number in first..trips.min(first + FORGET_STEP_TRIPS) {
            self.eviction.next = number + 1;
            if let Some(remembered) = self.evict_from(number) {
                commands += 1;
                bytes += remembered;
            }
            if commands == FORGET_STEP_COMMANDS || bytes > FORGET_STEP_BYTES {
                break;
            }
        }
        if self.eviction.next >= trips {
            self.eviction.end_round(now);
        }
    }

    /// Proposes `Forget` if the trip has records before the cutoff, and then returns the current
    /// size of all its records.
    fn evict_from(&mut self, number: usize) -> Option<usize> {
        let Slot::Active(trip) = &self.directory.cells()[number].slot else { return None };
        let since = trip.map().remembers_since()?;
        let bytes = trip.map().remembered_bytes();
        let Eviction { before, since: earliest, .. } = &mut self.eviction;
        let left = since.max(*before);
        *earliest = Some(earliest.map_or(left, |earliest| earliest.min(left)));
        let before = *before;
        (since < before).then(|| {
            self.propose_upkeep(number, CommandBody::Forget { before });
            bytes
        })
    }
}
