//! The verdict of a run.

use serde::Serialize;

use super::config::{Config, Selection};
use super::coverage::{self, Coverage, Outcomes};
use super::journal::Event;
use super::phase::{PHASES, Phase};
use super::rule::Rule;
use super::step::{Call, Taken};
use super::trial::{Fired, Trial};
use super::{advice, outcome};
use crate::real::Verdict;
use crate::verify::{History, RuleReport};

/// Orders that do not match the cluster or the payments.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct Finding {
    /// The name of its [`Rule`].
    pub rule: &'static str,
    /// The phase of the purchase, or `random`.
    pub phase: &'static str,
    /// The seed, in a random run.
    pub seed: Option<u64>,
    /// What does not match.
    pub text: String,
    /// The usual fix.
    pub fix: &'static str,
    /// The commands, faults and changes of the purchase.
    pub timeline: Vec<Event>,
}

/// Results of a run.
#[derive(Debug, Serialize)]
#[non_exhaustive]
pub struct Report {
    /// The verdict.
    pub verdict: Verdict,
    /// The violations.
    pub findings: Vec<Finding>,
    /// Reasons why the run is inconclusive.
    pub invalid: Vec<String>,
    /// The phases that ran.
    pub fired: Vec<Fired>,
    /// The phases that the file excludes or that do not apply, each with the reason.
    pub skipped: Vec<String>,
    /// Every outcome of every command, and whether the service met it.
    pub coverage: Vec<Coverage>,
    /// The seeds that ran, in a random run.
    pub seeds: Vec<u64>,
    /// Results by rule.
    pub rules: Vec<RuleReport>,
    /// The buys and refunds.
    #[serde(skip)]
    pub history: History,
}

/// What a run has found so far.
pub(super) struct Record<'a> {
    config: &'a Config,
    pub(super) trials: Vec<Trial>,
    pub(super) seeds: Vec<u64>,
    pub(super) refusals: Outcomes,
    /// Whether the first purchase was made without a payment window.
    pub(super) lacks_window: bool,
}

impl<'a> Record<'a> {
    pub(super) fn new(config: &'a Config) -> Self {
        Self {
            config,
            trials: Default::default(),
            seeds: Default::default(),
            refusals: Default::default(),
            lacks_window: false,
        }
    }

    /// Why a phase does not apply, if it does not.
    pub(super) fn skips(&self, phase: &Phase) -> Option<String> {
        let is_unused = self.lacks_window && phase.has_gate_on(Call::Payment);
        let unused = || is_unused.then(|| "the service begins no payment window".to_owned());
        self.config.skips(phase).or_else(unused)
    }

    pub(super) fn into_report(self, history: History) -> Report {
        let findings = Vec::from_iter(self.trials.iter().flat_map(findings));
        let mut invalid = Vec::from_iter(self.trials.iter().flat_map(why_invalid));
        if invalid.is_empty() {
            invalid = self.untested();
        }
        let verdict = match (findings.is_empty(), invalid.is_empty()) {
            (false, _) => Verdict::Violated,
            (true, false) => Verdict::Invalid,
            (true, true) => Verdict::Passed,
        };
        let selected = PHASES.iter().filter(|phase| self.config.selects(phase));
        let skipped = selected.filter_map(|it| Some(format!("{}: {}", it.name, self.skips(it)?)));
        Report {
            verdict,
            invalid,
            skipped: skipped.collect(),
            coverage: self.coverage(),
            rules: Rule::ALL.iter().map(|rule| self.rule_report(*rule, &findings)).collect(),
            findings,
            fired: self.trials.into_iter().map(|trial| trial.fired).collect(),
            seeds: self.seeds,
            history,
        }
    }

    /// Says what the run was asked to test, and did not.
    fn untested(&self) -> Vec<String> {
        match &self.config.selection {
            Selection::All => Vec::new(),
            Selection::Phases(_) => {
                let named = PHASES.iter().filter(|phase| self.config.selects(phase));
                named.filter_map(|it| Some(format!("{}: {}", it.name, self.misses(it)?))).collect()
            }
            Selection::Seeds(..) => {
                let mut taken = self.trials.iter().flat_map(|trial| &trial.taken);
                let has_struck = taken.any(|it| it.as_met().gate.is_some());
                let why = "no fault struck a command of the service; run more seeds, or the phases";
                Vec::from_iter((!has_struck).then(|| why.to_owned()))
            }
        }
    }

    /// Why a phase proves nothing, if it was skipped or each of its runs missed.
    fn misses(&self, phase: &Phase) -> Option<String> {
        let runs = self.trials.iter().filter(|trial| trial.script.phase == phase.name);
        let reasons: Option<Vec<String>> = runs.map(|trial| trial.fired.missed.clone()).collect();
        reasons?.pop().or_else(|| self.skips(phase))
    }

    fn coverage(&self) -> Vec<Coverage> {
        let mut met = self.refusals.clone();
        met.extend(self.trials.iter().flat_map(|trial| &trial.met));
        let steps = self.trials.iter().flat_map(|trial| &trial.script.steps);
        let tried = steps.flat_map(|step| outcome::forced_by(*step)).collect();
        let not_run =
            if self.seeds.is_empty() { "its phase did not run" } else { "no seed chose it" };
        coverage::list(&met, &tried, |it| self.skips(it).unwrap_or_else(|| not_run.to_owned()))
    }

    fn rule_report(&self, rule: Rule, findings: &[Finding]) -> RuleReport {
        let (demands, unit) = rule.demands();
        let checked = self.trials.iter().map(|it| it.comparison.checked(rule) as u64).sum();
        let lacking = self.config.lacks_key_for(rule).filter(|_| checked == 0);
        RuleReport {
            checked,
            contradictions: findings.iter().filter(|it| it.rule == rule.name()).count() as u64,
            why_not: lacking.unwrap_or_default(),
            ..RuleReport::new(rule.name(), demands, unit)
        }
    }
}

fn findings(trial: &Trial) -> impl Iterator<Item = Finding> {
    let Trial { script, taken, comparison, timeline, .. } = trial;
    let cause = taken.last().map(Taken::as_met).filter(|_| script.seed.is_none());
    comparison.mismatches.iter().map(move |(rule, text)| Finding {
        rule: rule.name(),
        phase: script.phase,
        seed: script.seed,
        text: text.clone(),
        fix: advice::fix(*rule, cause),
        timeline: timeline.clone().unwrap_or_default(),
    })
}

fn why_invalid(trial: &Trial) -> impl Iterator<Item = String> {
    let missed = trial.fired.missed.as_deref().filter(|_| trial.script.is_required());
    let unfinished = match (trial.is_busy, trial.comparison.is_pending) {
        (true, _) => Some("the orders do not match yet, but kept changing or the cluster was slow"),
        (false, true) => Some("an order is still pending after settle_ms"),
        (false, false) => None,
    };
    let name = if trial.script.seed.is_some() { &trial.script.label } else { trial.script.phase };
    missed.into_iter().chain(unfinished).map(move |why| format!("{name}: {why}"))
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;

    fn config() -> Config {
        Config::parse(Path::new("s.toml"), "start = 'a'\nbuy = 'b'\norders = 'c'").unwrap()
    }

    #[test]
    fn a_named_phase_that_does_not_apply_is_inconclusive() {
        let config = config().with_phases(&["refuse-payment".to_owned()]).unwrap();
        let record = Record { lacks_window: true, ..Record::new(&config) };
        let report = record.into_report(History::default());
        assert_eq!(report.verdict, Verdict::Invalid);
        assert_eq!(report.invalid, ["refuse-payment: the service begins no payment window"]);
    }

    #[test]
    fn a_random_run_without_a_fault_is_inconclusive() {
        let config = config().with_seeds(0..1, None);
        let report = Record::new(&config).into_report(History::default());
        assert_eq!(report.verdict, Verdict::Invalid);
        assert!(report.invalid[0].starts_with("no fault struck"));
    }
}
