//! A shard's way into its Raft log: the commands that wait, and the entries made of them.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use raft::{QuorumTime, ShardLog};

use super::lease_backoff::LeaseBackoff;
use super::retention::Signals;
use super::scheduler::Member;
use crate::ids::{LogPosition, ShardId};
use crate::log::clock::LogClock;
use crate::log::rounds::Backlog;
use crate::log::sequencer::Sequencer;

/// What a shard needs to propose entries. Nothing in it is replicated state.
///
/// Before the first entry of a term, the clock is compared with the end of the log and with the
/// voters' clocks. The two term fields record that this has been done.
pub(super) struct Proposer {
    /// `None` before the replica runs, and after it has stopped.
    pub(super) log: Option<Arc<dyn ShardLog>>,
    pub(super) sequencer: Sequencer,
    /// The shard's place in the node's proposal rounds.
    pub(super) scheduler: Member,
    pub(super) lease_backoff: LeaseBackoff,
    /// The last term in which the clock was synchronized with the end of the log.
    pub(super) clock_synced_term: u64,
    /// The last term for which it was compared with the clocks of the voters.
    clock_set_term: Option<u64>,
    /// Publishes the log time to the shard's handles.
    signals: Arc<Signals>,
}

impl Proposer {
    pub(super) fn new(sequencer: Sequencer, scheduler: Member, signals: Arc<Signals>) -> Self {
        Self {
            log: None,
            sequencer,
            scheduler,
            lease_backoff: LeaseBackoff::default(),
            clock_synced_term: 0,
            clock_set_term: None,
            signals,
        }
    }

    /// Takes a new log. Its terms are unrelated to those of the previous one.
    pub(super) fn attach(&mut self, log: Arc<dyn ShardLog>) {
        self.log = Some(log);
        self.clock_synced_term = 0;
        self.clock_set_term = None;
    }

    /// Makes the next entry begin history `id`, with positions above `after`, unless the log has it.
    pub(super) fn want_history(&mut self, id: u64, after: LogPosition) {
        self.sequencer.history.wanted = id;
        self.sequencer.history.after = after;
    }

    /// Ends the pause after a rejected proposal.
    pub(super) fn resume(&mut self) {
        self.lease_backoff.paused = false;
    }

    pub(super) fn backlog(&self, shard: ShardId) -> Backlog {
        let backlog = self.sequencer.backlog();
        let may_propose = !self.lease_backoff.paused && self.log.is_some();
        let group = self.log.as_ref().and_then(|log| log.group_id());
        let shares_log = group.is_some_and(|group| group != shard.get());
        Backlog { waiting: if may_propose { backlog.waiting } else { 0 }, shares_log, ..backlog }
    }

    /// Reads the clocks and the size limits that the other members have reported.
    pub(super) fn follow_peers(&mut self, clock: &mut LogClock, leads: bool) {
        let Some(log) = &self.log else { return };
        self.sequencer.max_payload_bytes = log.max_payload_bytes();
        match log.quorum_time(clock.wall_ms()) {
            QuorumTime::Between(earliest, latest) => clock.follow_quorum(earliest, latest),
            QuorumTime::Unsupported if leads => clock.follow_own_clock(),
            _ => {}
        }
        if leads {
            clock.catch_up();
        }
        self.signals.log_time_origin_ms.store(clock.origin_ms(), Ordering::Relaxed);
    }

    /// Prepares the clock for leading in `term`. Returns false while the time is not known.
    pub(super) fn set_clock_for(&mut self, clock: &mut LogClock, term: u64) -> bool {
        if self.clock_set_term != Some(term) {
            self.follow_peers(clock, true);
            self.clock_set_term = clock.is_set().then_some(term);
        }
        self.clock_set_term.is_some()
    }
}
