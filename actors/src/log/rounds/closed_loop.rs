//! Recognises a fixed number of callers that each send a command as soon as they have a reply.
//!
//! Such callers settle into two groups that take turns, so each command waits for one commit
//! before its own. A short wait for the group that was just answered puts them all in one round.
//! Random arrivals would only lose by that wait. They are told apart by the number of unanswered
//! commands, whose peak is the same in every round only in a closed loop.

use crate::limits::BUSY_COMMANDS;

/// More callers make rounds of [`BUSY_COMMANDS`], after which the next round waits anyway.
const MAX_CALLERS: usize = 2 * (BUSY_COMMANDS - 1);

/// Consecutive rounds with the same peak that show a closed loop.
const MIN_EQUAL_ROUNDS: u32 = 8;

/// Rounds that do not wait after a wait has timed out, which bounds the cost of slow callers.
const BACKOFF_ROUNDS: u32 = 64;

/// The unanswered commands of one node's recent rounds.
#[derive(Default)]
pub(super) struct ClosedLoop {
    /// The most unanswered commands since the last round began.
    peak: usize,
    /// The peak of the round before, and how many rounds in a row have had it.
    last_peak: usize,
    equal_rounds: u32,
    backoff_rounds: u32,
}

impl ClosedLoop {
    /// Records the commands that are waiting or in flight.
    pub(super) fn observe(&mut self, unanswered: usize) {
        self.peak = self.peak.max(unanswered);
    }

    /// The number of callers that the next round should wait for, or 0.
    pub(super) fn callers(&self) -> usize {
        let is_closed = self.equal_rounds >= MIN_EQUAL_ROUNDS && self.last_peak <= MAX_CALLERS;
        if is_closed && self.backoff_rounds == 0 { self.last_peak } else { 0 }
    }

    /// Records the start of a round, at which this many commands are waiting or in flight.
    pub(super) fn began(&mut self, unanswered: usize) {
        self.backoff_rounds = match unanswered < self.callers() {
            true => BACKOFF_ROUNDS,
            false => self.backoff_rounds.saturating_sub(1),
        };
        let peak = std::mem::replace(&mut self.peak, unanswered);
        self.equal_rounds =
            if peak == self.last_peak { self.equal_rounds.saturating_add(1) } else { 1 };
        self.last_peak = peak;
    }
}
