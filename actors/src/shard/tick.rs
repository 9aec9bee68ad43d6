//! Periodic work: upgrades, expiry, eviction, time marks, watchers, passivation and retention.

use super::Shard;
use crate::ids::CommandId;
use crate::limits::{BUSY_TIME_MARK_MS, MAX_ENTRY_COMMANDS, PASSIVATION_STEP, TIME_MARK_MS};
use crate::log::sequencer::QueueTiming;
use crate::seat_map::codec::{self, Layouts};
use crate::seat_map::{Command, CommandBody, Manage, gate};
use crate::trips::directory::Slot;

/// Ticks between two readings of what the other members have reported.
const PEER_CHECK_TICKS: u64 = 4;

impl Shard {
    pub(super) fn tick(&mut self) {
        self.tick += 1;
        let leadership = self.leadership();
        self.notice_leader(leadership.leader);
        if self.tick.is_multiple_of(PEER_CHECK_TICKS) || !self.clock.is_set() {
            self.follow_peers(leadership.leads);
        }
        if !leadership.leads && self.log.as_ref().is_some_and(|log| log.is_stalled()) {
            self.abandon_proposals();
        }
        if leadership.leads && self.set_clock_for(leadership.term) {
            self.propose_upgrade();
            self.propose_history();
            self.expire();
            self.evict();
            self.mark_time();
        } else {
            self.drop_old_deadlines();
        }
        self.catch_watchers_up();
        self.scan_trips(leadership.leads);
        self.enforce_retention();
        self.tenants.expire(self.clock.monotonic_ms(), self.sequencer.idempotency_window_ms);
        self.report_hot_trips();
    }

    fn report_hot_trips(&mut self) {
        let cells = self.directory.cells();
        let id_of = |number: u32| {
            let cell = cells.get(number as usize)?;
            (!matches!(cell.slot, Slot::Vacant)).then(|| cell.id.clone())
        };
        if let Some(hot_trips) = self.hot_trips.rotate(self.clock.monotonic_ms(), id_of) {
            self.metrics.hot_trips = hot_trips;
        }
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
        let trip = &self.directory.cells()[number].id;
        let now_ms = self.clock.monotonic_ms();
        let bytes = codec::encode_command(&command, Layouts::ByDigest);
        let timing = QueueTiming { now_ms, max_wait_ms: 0 };
        let _ = self.sequencer.push(timing, trip, &bytes, command.body.min_version(), None);
    }

    /// Keeps followers' log time in sync while the shard is idle, and shows that it could answer.
    fn mark_time(&mut self) {
        let is_busy = self.version.has(gate::OUTAGE_CREDIT) && self.directory.load().live_holds > 0;
        let interval_ms = if is_busy { BUSY_TIME_MARK_MS } else { TIME_MARK_MS };
        if self.now().ms_since(self.clock.newest()) >= interval_ms {
            self.sequencer.mark_time(self.clock.monotonic_ms());
        }
    }

    fn catch_watchers_up(&mut self) {
        let directory = &mut self.directory;
        let journal = &mut self.feed.journal;
        self.watched.retain(|&number| match &mut directory.cell_mut(number).slot {
            Slot::Active(trip) => {
                trip.send_to_watchers(journal);
                !trip.watchers.is_empty()
            }
            Slot::Passive(_) | Slot::Fenced(..) | Slot::Vacant => false,
        });
    }

    /// Scans the next range of trips for idle ones. The leader archives those that are due.
    fn scan_trips(&mut self, leads: bool) {
        // A backlog may already hold the commands of the previous scan.
        let may_archive = leads && self.sequencer.waiting() < MAX_ENTRY_COMMANDS;
        let archive_until = self.clock.trusted_now().filter(|_| may_archive);
        let trips = self.directory.cells().len();
        let end = trips.min(self.passivation_from + PASSIVATION_STEP);
        for number in self.passivation_from..end {
            let archive_at = || match &self.directory.cells()[number].slot {
                Slot::Active(trip) => trip.map().archive_at(),
                Slot::Passive(passive) => passive.archive_at,
                Slot::Fenced(..) | Slot::Vacant => None,
            };
            if archive_until.is_some_and(|now| archive_at().is_some_and(|at| at <= now)) {
                if !self.is_unreadable(number as u32) {
                    self.propose_upkeep(number, Manage::ArchiveIfDue.into());
                }
                continue;
            }
            let number = u32::try_from(number).expect("a directory has fewer than 2^32 trips");
            if self.is_due_for_passivation(number) {
                self.passivation.due.insert(number);
            }
        }
        self.passivation_from = if end == trips { 0 } else { end };
        self.start_passivation();
    }
}

/// Internal commands are not deduplicated, so any id works.
fn upkeep_id() -> CommandId {
    CommandId::from_u128(1).expect("one is not zero")
}
