//! Seals the waiting commands into the next log entry, with its time and cluster version.

use bytes::Bytes;
use mutants::{Mutant, planted};

use super::Shard;
use super::progress::Applied;
use super::scheduler::Proposal;
use crate::log::entry::EntryReader;
use crate::log::outage::GapTotals;
use crate::log::sequencer::Stamp;
use crate::request::Failure;
use crate::telemetry::spans;

impl Shard {
    /// Contributes the next entry to a round.
    pub(super) fn propose(&mut self) {
        let proposal = self.seal();
        self.proposer.scheduler.answer(proposal, self.proposer.backlog(self.id));
    }

    fn seal(&mut self) -> Option<Proposal> {
        let log = self.proposer.log.clone().filter(|_| !self.proposer.lease_backoff.paused)?;
        let term = log.leadership().term;
        // Candidates synchronize too: they may be elected before the log receives the proposal.
        if term != self.proposer.clock_synced_term {
            // An unreadable log stops the replica. Until then, do not begin round after round.
            let newest =
                log.newest_payload().inspect_err(|_| self.proposer.lease_backoff.paused = true);
            self.observe_last_entry(newest.ok()?);
            self.proposer.clock_synced_term = term;
        }
        if !self.proposer.set_clock_for(&mut self.clock, term) {
            if !self.back_off() {
                self.redirect_pending(None);
            }
            return None;
        }
        self.proposer.sequencer.is_closed = self.is_closed();
        self.proposer.sequencer.outage.stepped(self.clock.take_steps_ms());
        self.proposer.sequencer.outage.skipped = self.clock.follow_advance();
        self.drop_overdue_commands();
        let stamp = || Stamp { at: self.clock.stamp(), micros: self.clock.micros() };
        let (id, payload) = self.proposer.sequencer.next(stamp)?;
        if spans::is_followed() {
            self.trace_proposal(&payload);
        }
        if proto::trace::is_enabled() {
            self.proposer.sequencer.announce_proposal();
        }
        Some(Proposal { log, term, id, payload, actor: self.myself.clone() })
    }

    /// Answers the commands that must no longer be proposed. None of them has been executed.
    fn drop_overdue_commands(&mut self) {
        while let Some(waiters) = self.proposer.sequencer.remove_unleased(self.clock.now()) {
            self.answers.fail_waiters(waiters, Failure::Overloaded);
        }
        let late = self.proposer.sequencer.remove_late(self.clock.monotonic_ms());
        self.answers.fail_waiters(late, Failure::Late);
    }

    /// Adopts the time and version of the last log entry, which a new leader may not have applied.
    fn observe_last_entry(&mut self, newest: Option<Bytes>) {
        let newest = newest.filter(|_| !planted(Mutant::IgnoresOldStamps));
        let Applied { mut at, mut gaps, .. } = self.progress.applied;
        let mut history = self.progress.history;
        // A malformed entry is reported when it is applied.
        if let Some(Ok(entry)) = newest.as_deref().map(EntryReader::new) {
            self.clock.observe(entry.at, false);
            self.proposer.sequencer.raise_version(entry.version);
            at = entry.at;
            gaps = GapTotals::of(&entry.settings);
            history = history.max(entry.history);
        }
        self.proposer.sequencer.history.last = (history, at);
        self.proposer.sequencer.outage.begin_term(at, gaps);
    }
}
