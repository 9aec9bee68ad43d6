//! Periodic work: upgrades, expiry, eviction, time marks, lagging watchers and passivation.

use super::Shard;
use crate::ids::CommandId;
use crate::limits::{PASSIVATION_STEP, TIME_MARK_MS};
use crate::seat_map::codec::Layouts;
use crate::seat_map::{Command, CommandBody};
use crate::trips::directory::Slot;

impl Shard {
    pub(super) fn tick(&mut self) {
        self.tick += 1;
        let leadership = self.leadership();
        self.notice_leader(leadership.leader);
        if leadership.leads {
            self.propose_upgrade();
            self.expire();
            self.evict();
            self.mark_time();
        } else {
            self.drop_old_deadlines();
        }
        self.catch_watchers_up();
        self.passivate_idle_trips();
    }

    /// Counts leader changes, excluding the first leader.
    fn notice_leader(&mut self, leader: Option<u64>) {
        if leader.is_some() && leader != self.leader {
            self.metrics.leader_changes += u64::from(self.leader.is_some());
            self.leader = leader;
        }
    }

    /// Proposes an internal command. A full queue drops it, which is safe because the trip is
    /// revisited.
    pub(super) fn propose_upkeep(&mut self, number: usize, body: CommandBody) {
        let command = Command { id: upkeep_id(), body };
        let (trip, now_ms) = (&self.directory.cells()[number].id, self.clock.monotonic_ms());
        let _ = self.sequencer.push((now_ms, 0), trip, &command, Layouts::ByDigest, None);
    }

    /// Keeps followers' log time in sync while the shard is idle.
    fn mark_time(&mut self) {
        if self.now().ms_since(self.clock.newest()) >= TIME_MARK_MS {
            self.sequencer.mark_time(self.clock.monotonic_ms());
        }
    }

    fn catch_watchers_up(&mut self) {
        let (directory, journal) = (&mut self.directory, &mut self.journal);
        self.watched.retain(|&number| match &mut directory.cell_mut(number).slot {
            Slot::Active(trip) => {
                trip.send_to_watchers(journal);
                !trip.watchers.is_empty()
            }
            Slot::Passive(_) | Slot::Fenced(..) => false,
        });
    }

    /// Scans the next range of trips and unloads idle ones.
    fn passivate_idle_trips(&mut self) {
        let trips = self.directory.cells().len();
        let end = trips.min(self.passivation_from + PASSIVATION_STEP);
        for number in self.passivation_from..end {
            if let Slot::Active(trip) = &self.directory.cells()[number].slot
                && self.tick - trip.touched_at_tick >= self.passivate_after_ticks
            {
                let number = u32::try_from(number).expect("a directory has fewer than 2^32 trips");
                self.directory.passivate(number);
            }
        }
        self.passivation_from = if end == trips { 0 } else { end };
    }
}

/// Internal commands are not deduplicated, so any id works.
fn upkeep_id() -> CommandId {
    CommandId::from_u128(1).expect("one is not zero")
}
