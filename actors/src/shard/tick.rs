//! Periodic work: upgrades, expiry, eviction, time marks, watchers, passivation and retention.

use super::Shard;
use super::audit::Audits;
use super::eviction::Eviction;
use super::expire::Expirer;
use super::passivation::Passivation;
use super::unused_layouts::UnusedLayouts;
use crate::ids::CommandId;
use crate::limits::{BUSY_TIME_MARK_MS, MAX_ENTRY_COMMANDS, TIME_MARK_MS};
use crate::log::sequencer::QueueTiming;
use crate::seat_map::codec::{self, Layouts};
use crate::seat_map::{Command, CommandBody, Manage};
use crate::trips::directory::Slot;

/// Ticks between two readings of what the other members have reported.
const PEER_CHECK_TICKS: u64 = 4;

/// Work that the shard starts by itself. It changes replicated state only by proposing commands.
pub(super) struct Upkeep {
    /// Ticks since the start.
    pub(super) tick: u64,
    pub(super) expiry: Expirer,
    pub(super) eviction: Eviction,
    pub(super) passivation: Passivation,
    pub(super) audits: Audits,
    pub(super) unused_layouts: UnusedLayouts,
}

impl Upkeep {
    pub(super) fn new(remember_bytes: usize, passivate_after_ticks: u64) -> Self {
        Self {
            tick: 0,
            expiry: Expirer::default(),
            eviction: Eviction::new(remember_bytes),
            passivation: Passivation::new(passivate_after_ticks),
            audits: Audits::default(),
            unused_layouts: UnusedLayouts::default(),
        }
    }
}

impl Shard {
    pub(super) fn tick(&mut self) {
        self.upkeep.tick += 1;
        let leadership = self.leadership();
        self.answers.notice_leader(leadership.leader);
        if self.upkeep.tick.is_multiple_of(PEER_CHECK_TICKS) || !self.clock.is_set() {
            self.proposer.follow_peers(&mut self.clock, leadership.leads);
        }
        if !leadership.leads && self.proposer.log.as_ref().is_some_and(|log| log.is_stalled()) {
            self.abandon_proposals();
        }
        if leadership.leads && self.proposer.set_clock_for(&mut self.clock, leadership.term) {
            self.propose_upgrade();
            self.propose_history();
            self.expire();
            self.evict();
            self.mark_time();
        } else {
            self.drop_old_deadlines();
        }
        self.readers.catch_watchers_up(&mut self.directory, &mut self.changes.feed.journal);
        self.scan_trips(leadership.leads);
        self.directory.index.sweep_step();
        self.release_layouts();
        self.enforce_retention();
        self.replace_stand_ins();
        self.admission
            .tenants
            .expire(self.clock.monotonic_ms(), self.proposer.sequencer.idempotency_window_ms);
        self.answers.report_hot_trips(&self.directory, self.clock.monotonic_ms());
    }

    /// Proposes an internal command. A full queue drops it, which is safe because the trip is
    /// revisited.
    pub(super) fn propose_upkeep(&mut self, number: usize, body: CommandBody) {
        let command = Command { id: upkeep_id(), body };
        let trip = &self.directory.cells()[number].id;
        let now_ms = self.clock.monotonic_ms();
        let bytes = codec::encode_command(&command, Layouts::ByDigest);
        let timing = QueueTiming::without_deadline(now_ms, 0);
        let _ = self.proposer.sequencer.push(timing, trip, &bytes, None);
    }

    /// Keeps followers' log time in sync while the shard is idle, and shows that it could answer.
    fn mark_time(&mut self) {
        let is_busy = self.directory.load().live_holds > 0;
        let interval_ms = if is_busy { BUSY_TIME_MARK_MS } else { TIME_MARK_MS };
        if self.now().ms_since(self.clock.newest()) >= interval_ms {
            self.proposer.sequencer.mark_time(self.clock.monotonic_ms());
        }
    }

    /// Scans the next range of trips for idle ones. The leader archives those that are due.
    fn scan_trips(&mut self, leads: bool) {
        // A backlog may already hold the commands of the previous scan.
        let may_archive = leads && self.proposer.sequencer.waiting() < MAX_ENTRY_COMMANDS;
        let archive_until = self.clock.trusted_now().filter(|_| may_archive);
        for number in self.upkeep.passivation.next_scan(&self.directory) {
            self.fetch_for_scan(number);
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
            self.upkeep.passivation.visit(&self.directory, number, self.upkeep.tick);
        }
        self.upkeep.passivation.end_scan(&self.directory);
        self.start_passivation();
    }
}

/// Internal commands are not deduplicated, so any id works.
fn upkeep_id() -> CommandId {
    CommandId::from_u128(1).expect("one is not zero")
}
