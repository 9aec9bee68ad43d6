//! Keeps idempotency records within their memory limit.
//!
//! The leader proposes `Forget` per trip, so all replicas spill the same records, oldest first. A
//! snapshot then moves them to disk, and only their index stays in memory. If the limit is reached
//! all the same, new holds are shed.

use std::sync::atomic::Ordering;

use super::Shard;
use crate::ids::Timestamp;
use crate::limits::{FORGET_PAUSE_MS, FORGET_STEP_BYTES, FORGET_STEP_COMMANDS, FORGET_STEP_TRIPS};
use crate::seat_map::{BodyRef, Check, CommandBody, OpRef};
use crate::storage::spill::SpillUsage;
use crate::trips::directory::Slot;

/// The commands that get `OVERLOADED` for lack of memory. Retries of known commands never do.
#[derive(Clone, Copy)]
pub(super) enum Shedding {
    Nothing,
    /// At the limit, or without disk space.
    Holds,
    /// At 1.5 times the limit. Only commands that settle a hold or booking pass.
    AllButCheckout,
}

impl Shedding {
    #[inline]
    pub(super) fn rejects(self, body: &BodyRef<'_>, check: &Check) -> bool {
        use OpRef::{Cancel, Confirm, Release};
        match (self, check) {
            (Self::Nothing, _) | (_, Check::Known(..)) => false,
            (Self::Holds, _) => body.creates_hold(),
            (Self::AllButCheckout, _) => {
                !matches!((&body.op, check), (Confirm(_) | Release(_) | Cancel(_), Check::Propose))
            }
        }
    }
}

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
        let before = Timestamp::default();
        let pause_until = Timestamp::default();
        Self { limit, before, since: None, next: 0, pause_until }
    }

    pub(super) fn set_limit(&mut self, limit: usize) {
        self.limit = limit;
    }

    /// Advances the cutoff, possibly to one that another leader proposed.
    pub(super) fn advance_cutoff(&mut self, before: Timestamp) {
        self.before = self.before.max(before);
    }

    /// Whether spilled pages take so much of the remaining memory that they should be written.
    pub(super) fn needs_snapshot(&self, usage: &SpillUsage) -> bool {
        usage.unstored_bytes > self.limit.saturating_sub(usage.index_bytes).max(self.limit / 8) / 8
    }

    /// Computes the next cutoff after a full scan.
    fn end_round(&mut self, now: Timestamp) {
        if let Some(since) = self.since.take() {
            self.advance_cutoff(since.plus_ms(now.ms_since(since) / 4));
        }
        self.next = 0;
        self.pause_until = now.plus_ms(FORGET_PAUSE_MS);
    }
}

impl Shard {
    /// Memory used by idempotency records.
    pub(super) fn idempotency_bytes(&self) -> usize {
        let usage = self.directory.spill.lock().usage();
        self.directory.load().remembered_bytes + usage.index_bytes + usage.unstored_bytes
    }

    /// The size of the records at which new holds are shed.
    pub(super) fn idempotency_limit(&self) -> usize {
        self.upkeep.eviction.limit
    }

    pub(super) fn shedding(&self) -> Shedding {
        match self.idempotency_bytes().checked_sub(self.upkeep.eviction.limit) {
            None if self.admission.mailbox.sheds_holds.load(Ordering::Relaxed) => Shedding::Holds,
            None => Shedding::Nothing,
            Some(excess) if excess < self.upkeep.eviction.limit / 2 => Shedding::Holds,
            Some(_) => Shedding::AllButCheckout,
        }
    }

    /// Runs one eviction step if the trips' records exceed their share of the limit.
    pub(super) fn evict(&mut self) {
        let now = self.now();
        let limit = self.upkeep.eviction.limit;
        let share = limit.saturating_sub(self.directory.spill.lock().usage().index_bytes) / 2;
        if self.directory.load().remembered_bytes <= share || now < self.upkeep.eviction.pause_until
        {
            return;
        }
        let first = self.upkeep.eviction.next;
        let trips = self.directory.cells().len();
        let mut commands = 0;
        let mut bytes = 0;
        for number in first..trips.min(first + FORGET_STEP_TRIPS) {
            self.upkeep.eviction.next = number + 1;
            if let Some(remembered) = self.evict_from(number) {
                commands += 1;
                bytes += remembered;
            }
            if commands == FORGET_STEP_COMMANDS || bytes > FORGET_STEP_BYTES {
                break;
            }
        }
        if self.upkeep.eviction.next >= trips {
            self.upkeep.eviction.end_round(now);
        }
    }

    /// Proposes `Forget` if the trip has records before the cutoff, and then returns the current
    /// size of all its records.
    fn evict_from(&mut self, number: usize) -> Option<usize> {
        let Slot::Active(trip) = &self.directory.cells()[number].slot else { return None };
        let since = trip.map().remembers_since()?;
        let bytes = trip.map().remembered_bytes();
        let Eviction { before, since: earliest, .. } = &mut self.upkeep.eviction;
        let left = since.max(*before);
        *earliest = Some(earliest.map_or(left, |earliest| earliest.min(left)));
        let before = *before;
        (since < before).then(|| {
            self.propose_upkeep(number, CommandBody::Forget { before });
            bytes
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ids::HoldId;
    use crate::seat_map::{Cancel, Conditions, Part};

    #[test]
    fn a_cancel_is_not_shed_for_having_a_fence() {
        let cancel = Cancel { hold: HoldId::from_u128(1).unwrap(), part: Part::All };
        let mut body = BodyRef::from(OpRef::Cancel(cancel));
        body.set_conditions(Conditions { fence: Some(7), ..Conditions::default() }).unwrap();
        assert!(!Shedding::AllButCheckout.rejects(&body, &Check::Propose));
        assert!(Shedding::AllButCheckout.rejects(&OpRef::Freeze.into(), &Check::Propose));
    }
}
