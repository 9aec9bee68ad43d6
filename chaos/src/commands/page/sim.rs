//! HTML report for a simulated seed.

use std::path::Path;

use seatgrid_chaos::report::{Page, Tone, checks_of};
use seatgrid_chaos::sim::{Plan, Recording, Report};

use super::{here, write};
use crate::commands::wording::counted;
use crate::verdict::{Verdict, trace_hash};

/// Explains which calls the report includes.
const CALLS_ARE: &str = "Only calls for numbered seats are shown. General admission and reads \
    are checked but not recorded.";

/// Writes the report for one simulation, with its reproduction command and the overall verdict.
pub(in crate::commands) fn write_simulation(
    path: &Path,
    plan: &Plan,
    report: &Report,
    recording: &Recording,
    reproduce: String,
    all: &Verdict,
) -> Result<(), String> {
    let (tone, word) = match (report.violations.is_empty(), report.invalid.is_empty()) {
        (false, _) => (Tone::Bad, "VIOLATED"),
        (true, false) => (Tone::Open, "INVALID"),
        (true, true) => (Tone::Good, "PASSED"),
    };
    let drawn =
        |what: &str| recording.contradictions.iter().any(|found| what.ends_with(&found.text));
    let others = report.violations.iter().filter(|violation| !drawn(&violation.what));
    let others: Vec<String> = others
        .map(|violation| {
            let at_s = violation.at_ms as f64 / 1e3;
            format!("{at_s:.3} s, {}: {}", violation.invariant, violation.what)
        })
        .collect();
    let page = Page {
        tone,
        word,
        sentence: sentence(plan, report),
        proves: None,
        reproduce,
        facts: facts(plan, report, all),
        checks: checks_of(&recording.rules),
        history: &recording.history,
        calls_are: CALLS_ARE,
        contradictions: &recording.contradictions,
        violations: others.iter().map(String::as_str).collect(),
        invalid: &report.invalid,
        course: Some(&recording.course),
        runs: Vec::new(),
    };
    write(path, &page)
}

/// Summary of the verdict for the top of the report.
fn sentence(plan: &Plan, report: &Report) -> String {
    let faults = counted(report.faults.values().map(|fired| fired.times).sum(), "fault");
    let seconds = report.simulated_ms / 1_000;
    let about = format!(
        "A cluster of {} nodes ran under load for {seconds} s of virtual time with {faults}.",
        plan.nodes
    );
    if report.violations.is_empty() && report.invalid.is_empty() {
        return format!("{about} All checks passed.");
    }
    if report.violations.is_empty() {
        return format!("{about} The result is inconclusive.");
    }
    let broken: Vec<&str> = report.violations_by_invariant.keys().copied().collect();
    let first = report.violations.first().map_or(0.0, |first| first.at_ms as f64 / 1e3);
    let all = counted(report.violations_by_invariant.values().sum(), "violation");
    let planted = match plan.mutant {
        Some(mutant) => {
            format!(
                " The planted bug {} was enabled on every node to test the checker.",
                mutant.name()
            )
        }
        None => String::new(),
    };
    format!("{about} Checks first failed at {first:.3} s: {all} of {}.{planted}", broken.join(", "))
}

fn facts(plan: &Plan, report: &Report, all: &Verdict) -> Vec<(&'static str, String)> {
    let buyers = &report.buyers;
    let refused: u64 = buyers.refused.values().sum();
    let mut facts = vec![
        ("simulation", format!("seed {}", report.seed)),
        ("cluster", format!("{} nodes, {}", plan.nodes, counted(plan.shards.into(), "shard"))),
        (
            "load",
            format!(
                "{} on {}",
                counted(plan.buyers.len() as u64, "buyer"),
                counted(plan.trips, "trip")
            ),
        ),
        (
            "all calls",
            format!(
                "{} acknowledged, {refused} refused, {} unanswered, {} failed, {} reads",
                buyers.yes, buyers.unknown, buyers.unavailable, buyers.reads
            ),
        ),
        ("trace", trace_hash(std::slice::from_ref(report))),
    ];
    if let Some(mutant) = plan.mutant {
        facts.push(("planted bug", mutant.name().to_owned()));
    }
    if all.seeds > 1 {
        let seeds = all.seeds;
        let bad = all.failed.len();
        let shown = if bad == 0 { "showing the first seed" } else { "showing the first failure" };
        facts.push(("seeds", format!("{seeds} simulated, {bad} failed; {shown}")));
    }
    facts.extend(here());
    facts
}
