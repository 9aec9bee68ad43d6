//! Results of one simulation, and whether they are conclusive.

use std::collections::BTreeMap;

use super::nemesis::Fired;
use super::plan::Plan;
use crate::invariant::Violation;
use crate::oracle::{Coverage, Explained};
use crate::workload::Tally;

/// Results of one simulation.
#[derive(Clone, Debug, serde::Serialize)]
pub struct Report {
    /// The seed.
    pub seed: u64,
    /// How much time was simulated, in milliseconds.
    pub simulated_ms: u64,
    /// The hash over the trace.
    pub trace_hash: String,
    /// Lines of the trace.
    pub trace_lines: u64,
    /// How often each fault fired.
    pub faults: BTreeMap<&'static str, Fired>,
    /// Coverage counters.
    pub coverage: Coverage,
    /// Reasons why the simulation is inconclusive.
    pub invalid: Vec<String>,
    /// Messages and frames on the network.
    pub messages: u64,
    /// Messages dropped or retransmitted.
    pub lost: u64,
    /// Messages duplicated.
    pub repeated: u64,
    /// Messages delivered out of order.
    pub reordered: u64,
    /// Call counts by outcome.
    pub buyers: Tally,
    /// Answers that reached clients, copies included, by code.
    pub answers: BTreeMap<&'static str, u64>,
    /// Entries applied, on all replicas together.
    pub entries_applied: u64,
    /// Audits that replicas made.
    pub audits: u64,
    /// Calls checked for linearizability.
    pub explained: u64,
    /// Linearizability searches that hit a limit.
    pub given_up: u64,
    /// Violations by invariant.
    pub violations_by_invariant: BTreeMap<&'static str, u64>,
    /// The first violations.
    pub violations: Vec<Violation>,
}

impl Report {
    /// An empty report.
    pub(super) fn of(seed: u64) -> Self {
        Self {
            seed,
            simulated_ms: 0,
            trace_hash: String::new(),
            trace_lines: 0,
            faults: BTreeMap::new(),
            coverage: Coverage::default(),
            invalid: Vec::new(),
            messages: 0,
            lost: 0,
            repeated: 0,
            reordered: 0,
            buyers: Tally::default(),
            answers: BTreeMap::new(),
            entries_applied: 0,
            audits: 0,
            explained: 0,
            given_up: 0,
            violations_by_invariant: BTreeMap::new(),
            violations: Vec::new(),
        }
    }

    /// The report of a simulation that panicked.
    pub(super) fn panicked(seed: u64) -> Self {
        let what = "the simulation panicked; the message is above".to_owned();
        Self {
            violations_by_invariant: BTreeMap::from([("no_panic", 1)]),
            violations: vec![Violation { invariant: "no_panic", what, at_ms: 0, command: None }],
            ..Self::of(seed)
        }
    }
}

/// Reasons why a simulation is inconclusive: no fault fired under load, or a linearizability search
/// hit a limit.
pub(super) fn invalid(
    plan: &Plan,
    fired: &BTreeMap<&'static str, Fired>,
    explained: &Explained,
) -> Vec<String> {
    let mut invalid = explained.unfinished.clone();
    if plan.events.is_empty() {
        return invalid;
    }
    if fired.is_empty() {
        invalid.push(format!("none of {} planned faults fired", plan.events.len()));
    } else if fired.values().all(|fired| fired.under_load == 0) {
        invalid.push("no fault fired under load".to_owned());
    }
    invalid
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unfinished_search_is_inconclusive() {
        let invalid = |explained: &Explained| {
            invalid(&Plan::of(1).without_faults(), &BTreeMap::new(), explained)
        };
        assert_eq!(invalid(&Explained::default()), [""; 0]);
        let unfinished = vec!["linearizable: 1 searches hit a limit".to_owned()];
        let explained = Explained { given_up: 1, unfinished, ..Explained::default() };
        assert_eq!(invalid(&explained), explained.unfinished);
    }
}
