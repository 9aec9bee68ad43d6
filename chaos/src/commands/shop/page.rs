//! HTML report for a run of the shop workload.

use std::path::Path;

use seatgrid_chaos::real::Verdict;
use seatgrid_chaos::report::{ClusterEvents, FaultRecord, Page, Tone, checks_of};
use seatgrid_chaos::shop::{Fired, Plan, Report};

use super::outcome::{Outcome, Run};
use crate::commands::page::{here, tone, write};
use crate::commands::wording::{counted, name};

/// Writes the report for one run, with a summary of all runs of its plan.
pub(super) fn write_shop(
    path: &Path,
    plan: &Plan,
    outcome: &Outcome,
    run: &Run,
) -> Result<(), String> {
    let report = &run.report;
    let mut facts = vec![
        ("plan", outcome.plan.display().to_string()),
        ("seed", report.seed.to_string()),
        ("cluster", format!("3 nodes, {}", counted(plan.shards, "shard"))),
        ("shop", report.deployment.to_owned()),
        (
            "load",
            format!("{} and staff for {} s", counted(plan.buyers, "buyer"), report.took_ms / 1_000),
        ),
    ];
    if !report.skipped.is_empty() {
        let names = Vec::from_iter(report.skipped.iter().map(|fault| fault.name()));
        facts.push(("skipped without PostgreSQL", names.join(", ")));
    }
    facts.extend(here());
    let violations = Vec::from_iter(report.violations.iter().map(ToString::to_string));
    let course = ClusterEvents {
        faults: report.fired.iter().map(|fired| record(fired, report.took_ms)).collect(),
        counts_when:
            "Each step begins once every edge sells. The run is invalid if a fault does not fire."
                .to_owned(),
        found_ms: report.violations.iter().map(|violation| violation.at_ms).collect(),
        ..ClusterEvents::default()
    };
    let page = Page {
        tone: tone(report.verdict),
        word: name(report.verdict),
        sentence: sentence(report),
        proves: Some(&plan.proves),
        reproduce: run.reproduce.clone(),
        facts,
        checks: checks_of(&report.rules),
        history: &report.history,
        calls_are: "HTTP writes of buyers, staff and probes. A hold is a reservation; refused is a \
                    4xx status and failed a 5xx. The load pauses during checks.",
        contradictions: &[],
        violations: violations.iter().map(String::as_str).collect(),
        invalid: &report.invalid,
        course: Some(&course),
        runs: outcome.runs.iter().map(Run::row).collect(),
    };
    write(path, &page)
}

fn sentence(report: &Report) -> String {
    let faults = counted(report.fired.len() as u64, "fault");
    match report.verdict {
        Verdict::Passed => format!(
            "The shop sold {} under {faults} and recovered. Its tickets match the cluster, and its \
             money matches the payment provider.",
            counted(report.paid_bookings, "booking")
        ),
        Verdict::Invalid => "The run is inconclusive; the reasons are listed below.".to_owned(),
        Verdict::Violated => format!(
            "The shop violated its guarantees under {faults}: {} found; see below.",
            counted(report.violations.len() as u64, "violation")
        ),
    }
}

fn record(fired: &Fired, run_ms: u64) -> FaultRecord {
    let until_ms = fired.ended_ms.unwrap_or(run_ms);
    let note = |at_ms: u64| format!("selling {:.1} s later", (at_ms - until_ms) as f64 / 1e3);
    FaultRecord {
        fault: fired.fault.name(),
        means: fired.fault.description(),
        target: fired.target.clone(),
        met: fired.target.clone(),
        from_ms: Some(fired.fired_ms),
        until_ms,
        holds_before: None,
        verdict: match fired.recovered_ms {
            Some(_) => (Tone::Good, "✓ recovered"),
            None => (Tone::Bad, "✗ not recovered"),
        },
        notes: Vec::from_iter(fired.recovered_ms.map(note)),
    }
}
