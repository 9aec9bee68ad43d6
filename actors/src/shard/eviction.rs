//! What has ended is remembered for a day, or for less where it takes more memory than it may. The leader then puts
//! into the log, trip by trip, what is to be forgotten: so every replica forgets the same, and what ended first in
//! the shard goes first.

use mutants::{Mutant, planted};

use super::Shard;
use crate::ids::Timestamp;
use crate::limits::{FORGET_PAUSE_MS, FORGET_STEP_BYTES, FORGET_STEP_COMMANDS, FORGET_STEP_TRIPS};
use crate::seat_map::CommandBody;
use crate::seat_map::limits::MIN_REMEMBER_MS;
use crate::trips::directory::Slot;

/// Forgetting goes in rounds over all trips. Each finds out since when the shard remembers, and the next forgets
/// the first quarter of that time.
#[derive(Debug)]
pub(super) struct Forgetting {
    /// So many bytes may be remembered.
    limit: usize,
    /// What ended before is forgotten in this round.
    before: Timestamp,
    /// Since when the trips remember that this round has seen.
    since: Option<Timestamp>,
    /// The trip with which the round goes on.
    next: usize,
    /// The next round begins no earlier: what this one forgets has to go through the log.
    pause_until: Timestamp,
}

impl Forgetting {
    pub(super) fn new(limit: usize) -> Self {
        let (before, pause_until) = (Timestamp::default(), Timestamp::default());
        Self { limit, before, since: None, next: 0, pause_until }
    }

    /// What ended before may have been forgotten although it is not a day old.
    pub(super) fn before(&self) -> Timestamp {
        self.before
    }

    /// Something is forgotten, perhaps because another leader has asked for it.
    pub(super) fn heed(&mut self, before: Timestamp) {
        self.before = self.before.max(before);
    }

    /// The round has seen all trips.
    fn end_round(&mut self, now: Timestamp) {
        if let Some(since) = self.since.take() {
            let all = now.ms_since(since);
            let kept = if planted(Mutant::ForgetsTooSoon) { 0 } else { MIN_REMEMBER_MS };
            let may = all.saturating_sub(kept);
            // Many commands that forget little each would be much work for nothing.
            if may >= all / 8 {
                self.heed(since.plus_ms(may.min(all / 4)));
            }
        }
        (self.next, self.pause_until) = (0, now.plus_ms(FORGET_PAUSE_MS));
    }
}

impl Shard {
    /// Goes on with forgetting, while too much is remembered.
    pub(super) fn forget(&mut self) {
        let now = self.now();
        if self.directory.load().remembered_bytes <= self.forgetting.limit
            || now < self.forgetting.pause_until
        {
            return;
        }
        let first = self.forgetting.next;
        let trips = self.directory.cells().len();
        let (mut commands, mut bytes) = (0, 0);
        for number in first..trips.min(first + FORGET_STEP_TRIPS) {
            self.forgetting.next = number + 1;
            if let Some(remembered) = self.forget_of(number) {
                commands += 1;
                bytes += remembered;
            }
            if commands == FORGET_STEP_COMMANDS || bytes > FORGET_STEP_BYTES {
                break;
            }
        }
        if self.forgetting.next >= trips {
            self.forgetting.end_round(now);
        }
    }

    /// Has a trip forget what this round forgets. If there is any, says how many bytes the trip remembers until then.
    fn forget_of(&mut self, number: usize) -> Option<usize> {
        let Slot::Active(trip) = &self.directory.cells()[number].slot else { return None };
        let since = trip.map().remembers_since()?;
        let bytes = trip.map().remembered_bytes();
        let Forgetting { before, since: earliest, .. } = &mut self.forgetting;
        let left = since.max(*before);
        *earliest = Some(earliest.map_or(left, |earliest| earliest.min(left)));
        let before = *before;
        (since < before).then(|| {
            self.propose_upkeep(number, CommandBody::Forget { before });
            bytes
        })
    }
}
