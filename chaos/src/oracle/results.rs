//! The final check of the history, and what a simulation reports.

use std::collections::BTreeMap;

use super::{Coverage, Oracle, Recording, Shared};
use crate::invariant::{Event, Violation};
use crate::report::{ClusterEvents, FaultRecord};
use crate::verify::search::RULE as LINEARIZABLE;

/// Result of the linearizability search.
#[derive(Clone, Debug, Default)]
pub struct Explained {
    /// Calls checked.
    pub calls: u64,
    /// Searches that hit a limit, leaving their seats undecided.
    pub given_up: u64,
    /// Reasons for the unfinished searches.
    pub unfinished: Vec<String>,
}

impl Shared {
    /// Copies the deadlines that outages have moved into the history.
    fn note_postponed(&mut self) {
        for (hold, until) in self.replays.values().flat_map(|replay| &replay.postponed) {
            self.journal.postpone(*hold, *until);
        }
    }
}

impl Oracle {
    /// Checks linearizability. Call after all clients have finished.
    pub fn explain(&self) -> Explained {
        let shared = &mut *self.shared.lock();
        for shard in shared.replays.keys().copied().collect::<Vec<_>>() {
            self.replay(shared, shard, None);
        }
        shared.note_postponed();
        let verdict = shared.journal.verify();
        self.look(shared, &Event::Explained(&verdict));
        shared.journal.keep(&verdict);
        let mut search = verdict.rules.iter().filter(|rule| rule.rule == LINEARIZABLE);
        let (calls, given_up) = search.next().map_or((0, 0), |rule| (rule.checked, rule.undecided));
        Explained { calls, given_up, unfinished: verdict.unfinished().collect() }
    }

    /// The coverage counters.
    #[must_use]
    pub fn coverage(&self) -> Coverage {
        let shared = self.shared.lock();
        shared.replays.values().fold(shared.coverage, |all, replay| replay.add_to(all))
    }

    /// The stored violations and the counts per invariant.
    #[must_use]
    pub fn verdict(&self) -> (Vec<Violation>, BTreeMap<&'static str, u64>) {
        let shared = self.shared.lock();
        (shared.checker.found().to_vec(), shared.checker.counts().clone())
    }

    /// Builds the final recording, moving the call history out of the oracle.
    #[must_use]
    pub fn recording(&self, faults: Vec<FaultRecord>) -> Recording {
        let shared = &mut *self.shared.lock();
        shared.note_postponed();
        let found = shared.checker.found();
        let contradictions = shared.journal.contradictions(found);
        let mut rules = shared.checker.rules();
        rules.extend(shared.journal.rules(&rules));
        let course = ClusterEvents {
            faults,
            counts_when:
                "A fault counts only if a command succeeded in the preceding two seconds. \
                 Numbers without a unit are node ids."
                    .to_owned(),
            leaders: shared.leaders.changes().to_vec(),
            found_ms: found.iter().map(|violation| violation.at_ms).collect(),
            waits: None,
        };
        let history = std::mem::take(&mut shared.journal).into_history();
        Recording { course, history, rules, contradictions }
    }

    /// Answers by their codes.
    #[must_use]
    pub fn answers(&self) -> BTreeMap<&'static str, u64> {
        self.shared.lock().answers.clone()
    }

    /// Entries that were applied, on all replicas together.
    #[must_use]
    pub fn entries(&self) -> u64 {
        self.shared.lock().entries
    }
}
