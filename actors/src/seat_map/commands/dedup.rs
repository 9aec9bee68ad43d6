//! Deduplication: a retry gets the outcome of the first command with its id.

use mutants::{Mutant, planted};
use proto::ids::{LogPosition, Timestamp};

use crate::seat_map::codec::values::fingerprint;
use crate::seat_map::codec::values::finished::Finished;
use crate::seat_map::codec::values::stored_outcome::StoredOutcome;
use crate::seat_map::model::{Command, CommandBody, Outcome, Record, Refusal, Reply};
use crate::seat_map::state::SeatMap;
use crate::seat_map::state::registry::Known;

impl SeatMap {
    /// Returns a recorded outcome and sets `decided_at` to its original position.
    pub(in crate::seat_map) fn again(
        &mut self,
        (decided_at, outcome): (LogPosition, Outcome),
    ) -> Outcome {
        if !planted(Mutant::NamesTheLatestPosition) {
            self.decided_at = decided_at;
        }
        outcome
    }

    /// Looks up the original position and outcome of the id. A different body yields `IdReused`,
    /// also at the original position.
    pub(in crate::seat_map) fn known(
        &self,
        at: Timestamp,
        command: &Command,
    ) -> Option<(LogPosition, Outcome)> {
        let Some(known) = self.registry.find(command.id, at) else {
            let is_ours = command.id == self.opened_by;
            return is_ours.then(|| self.opened_again(&command.body));
        };
        let incoming = fingerprint::of(&command.body);
        let same = |fingerprint| fingerprint == incoming || planted(Mutant::ForgetsTheFingerprint);
        let made = |record: &Record| {
            let first = || Ok(record.first_reply());
            let again = same(record.fingerprint);
            (record.decided_at(), if again { first() } else { Err(Refusal::IdReused) })
        };
        Some(match known {
            Known::Live(slot) => made(self.registry.record(slot)),
            Known::Finished(entry) => match entry.read() {
                Finished::Record(record) => made(&record),
                Finished::Command { fingerprint, position, answer, .. } => {
                    let first = || answer.outcome(&command.body);
                    (
                        position,
                        if fingerprint == incoming { first() } else { Err(Refusal::IdReused) },
                    )
                }
            },
        })
    }

    /// The outcome of a command that repeats the id of `Open`.
    fn opened_again(&self, body: &CommandBody) -> (LogPosition, Outcome) {
        match body {
            CommandBody::Open(open) if **open == *self.open => (self.opened_at, Ok(self.opened())),
            _ => (self.opened_at, Err(Refusal::IdReused)),
        }
    }

    /// Records an outcome, unless it can be derived from the hold or block that was created.
    pub(in crate::seat_map) fn remember(
        &mut self,
        now: (Timestamp, LogPosition),
        fingerprint: u64,
        command: &Command,
        outcome: &Outcome,
    ) {
        if planted(Mutant::ForgetsAnswers) {
            return;
        }
        if !matches!(outcome, Ok(Reply::Held(_) | Reply::Blocked { .. })) {
            self.registry.remember(now, command.id, fingerprint, StoredOutcome::of(outcome));
        }
    }
}
