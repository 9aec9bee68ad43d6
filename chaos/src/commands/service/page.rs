//! HTML report for the test of a booking service.

use std::path::Path;

use seatgrid_chaos::real::Verdict;
use seatgrid_chaos::report::{ClusterEvents, FaultRecord, Page, Tone, checks_of};
use seatgrid_chaos::service::{Finding, Fired, Status};

use super::outcome::{Outcome, title};
use crate::commands::page::{here, tone, write};
use crate::commands::wording::name;

pub(super) fn write_service(path: &Path, file: &Path, outcome: &Outcome) -> Result<(), String> {
    let report = &outcome.report;
    let mut facts = vec![("service", file.display().to_string())];
    // The facts come before the findings, so the long list of other outcomes goes with the faults.
    let (met, others): (Vec<_>, Vec<_>) =
        outcome.coverage().into_iter().partition(|(_, line)| line.starts_with(Status::Met.name()));
    let others = Vec::from_iter(others.iter().map(|(command, line)| format!("{command}, {line}.")));
    facts.extend(met);
    facts.extend(report.skipped.iter().map(|what| ("skipped", what.clone())));
    facts.extend(here());
    let findings = Vec::from_iter(report.findings.iter().map(describe));
    let course = ClusterEvents {
        faults: report.fired.iter().map(record).collect(),
        counts_when: format!(
            "Each phase has its own trip. A fault counts once a command of the service has met it. \
             Outcomes that were not met: {}",
            others.join(" ")
        ),
        ..ClusterEvents::default()
    };
    let sentence = match report.verdict {
        Verdict::Passed => "The service's orders match the cluster after every fault that struck",
        Verdict::Invalid => "The run is inconclusive",
        Verdict::Violated => "The service's orders do not match the cluster",
    };
    let page = Page {
        tone: tone(report.verdict),
        word: name(report.verdict),
        sentence: format!("{sentence}: {}.", outcome.summary()),
        proves: None,
        reproduce: outcome.reproduce.clone(),
        facts,
        checks: checks_of(&report.rules),
        history: &report.history,
        calls_are: "A hold is a run of the command `buy`, and a cancel one of `refund`. Unknown is \
                    an exit status other than 0.",
        contradictions: &[],
        violations: findings.iter().map(String::as_str).collect(),
        invalid: &report.invalid,
        course: Some(&course),
        runs: Vec::new(),
    };
    write(path, &page)
}

fn describe(finding: &Finding) -> String {
    let Finding { rule, phase, seed, text, fix, timeline, .. } = finding;
    let phase = title(phase, *seed);
    let events = Vec::from_iter(timeline.iter().map(ToString::to_string)).join("\n");
    format!("{rule} in {phase}: {text}\n{events}\nUsual fix: {fix}")
}

fn record(fired: &Fired) -> FaultRecord {
    FaultRecord {
        fault: fired.phase,
        means: fired.means,
        target: fired.trip.clone(),
        met: String::new(),
        from_ms: Some(fired.began_ms),
        until_ms: fired.ended_ms,
        holds_before: None,
        verdict: match fired.missed {
            None => (Tone::Good, "✓ ran"),
            Some(_) => (Tone::Open, "? inconclusive"),
        },
        notes: fired
            .missed
            .iter()
            .chain(fired.seed.map_or(&[][..], |_| &fired.steps))
            .cloned()
            .collect(),
    }
}
