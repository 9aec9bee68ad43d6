//! Results of verifying a history.

use serde::Serialize;

/// Maximum contradictions stored per rule; all are counted.
pub const MAX_KEPT: usize = 100;

/// The overall result.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Judgement {
    /// Every rule that could be checked holds.
    Consistent,
    /// No contradiction was found, but a search hit its limit or nothing could be checked.
    Undecided,
    /// Something contradicts a rule.
    Contradiction,
}

/// Calls whose replies cannot all be correct.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Contradiction {
    /// The rule.
    pub rule: &'static str,
    /// The trip.
    pub trip: String,
    /// The affected seat, if any.
    pub seat: Option<String>,
    /// The first affected leg, if known.
    pub leg: Option<u16>,
    /// The holds.
    pub holds: Vec<String>,
    /// The lines of the calls.
    pub lines: Vec<u32>,
    /// Human-readable description.
    pub text: String,
}

/// Result of one rule.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct RuleReport {
    /// The rule.
    pub rule: &'static str,
    /// Description of the requirement.
    pub demands: &'static str,
    /// What `checked` counts.
    pub unit: &'static str,
    /// How many were checked.
    pub checked: u64,
    /// How many could not be checked.
    pub not_checked: u64,
    /// The reason for skipping them.
    pub why_not: &'static str,
    /// Number of searches that hit a limit.
    pub undecided: u64,
    /// How many contradictions there are.
    pub contradictions: u64,
}

/// Results for one history.
#[derive(Clone, Debug, Serialize)]
pub struct Verdict {
    /// The overall result.
    pub judgement: Judgement,
    /// Calls of the history.
    pub calls: u64,
    /// Holds of the history.
    pub holds: u64,
    /// Trips of the history.
    pub trips: u64,
    /// Whether the history is marked complete.
    pub complete: bool,
    /// Every rule.
    pub rules: Vec<RuleReport>,
    /// Contradictions, at most [`MAX_KEPT`] per rule.
    pub contradictions: Vec<Contradiction>,
}

impl RuleReport {
    /// Creates a report with zero counts.
    #[must_use]
    pub fn new(rule: &'static str, demands: &'static str, unit: &'static str) -> Self {
        Self { rule, demands, unit, ..Self::default() }
    }

    /// Counts a skipped item.
    pub fn pass_over(&mut self, why: &'static str) {
        self.not_checked += 1;
        self.why_not = why;
    }
}

/// Collects what one rule finds.
#[derive(Debug)]
pub(super) struct Findings {
    /// The rule's counts so far.
    pub(super) report: RuleReport,
    /// The stored contradictions.
    pub(super) found: Vec<Contradiction>,
}

impl Findings {
    /// Creates empty findings for a rule.
    pub(super) fn new(rule: &'static str, demands: &'static str, unit: &'static str) -> Self {
        Self { report: RuleReport::new(rule, demands, unit), found: Vec::new() }
    }

    /// Adds a contradiction.
    pub(super) fn add(&mut self, contradiction: Contradiction) {
        self.report.contradictions += 1;
        if self.found.len() < MAX_KEPT {
            self.found.push(contradiction);
        }
    }
}

impl Verdict {
    /// Sums up what the rules found.
    pub(super) fn of(history: &super::History, all: Vec<Findings>) -> Self {
        let mut rules = Vec::new();
        let mut contradictions = Vec::new();
        for Findings { report, found } in all {
            rules.push(report);
            contradictions.extend(found);
        }
        let sum = |count: fn(&RuleReport) -> u64| rules.iter().map(count).sum::<u64>();
        let judgement = match (sum(|r| r.contradictions), sum(|r| r.undecided), sum(|r| r.checked))
        {
            (1.., ..) => Judgement::Contradiction,
            // Passing requires at least one check.
            (0, 0, 1..) => Judgement::Consistent,
            _ => Judgement::Undecided,
        };
        Self {
            judgement,
            calls: history.calls().len() as u64,
            holds: history.hold_count() as u64,
            trips: history.trip_count() as u64,
            complete: history.complete,
            rules,
            contradictions,
        }
    }

    /// Describes each rule whose searches hit a limit.
    pub fn unfinished(&self) -> impl Iterator<Item = String> + '_ {
        let undecided = self.rules.iter().filter(|rule| rule.undecided > 0);
        undecided.map(|rule| {
            let RuleReport { rule, undecided, why_not, .. } = rule;
            format!("{rule}: {undecided} searches hit a limit: {why_not}")
        })
    }

    /// Everything that was checked, over all rules.
    #[must_use]
    pub fn checked(&self) -> u64 {
        self.rules.iter().map(|rule| rule.checked).sum()
    }
}
