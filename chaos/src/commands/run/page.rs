//! HTML report for a run on real processes.

use std::path::Path;

use seatgrid_chaos::real::nemesis::Fired;
use seatgrid_chaos::real::{self, Plan, Report};
use seatgrid_chaos::report::{
    Check, ClusterEvents, FailoverTimes, FaultRecord, Page, Tone, checks_of,
};

use crate::commands::page::{here, tone, write};
use crate::commands::wording::{self, counted};

/// Writes the report for one run, with a summary of all runs of its plan.
pub(super) fn write_run(
    path: &Path,
    name: &Path,
    plan: &Plan,
    report: &Report,
    reproduce: String,
    runs: Vec<[String; 3]>,
) -> Result<(), String> {
    let mut facts = vec![
        ("plan", name.display().to_string()),
        ("seed", report.seed.to_string()),
        ("cluster", format!("{} nodes, {} shards", plan.nodes, plan.shards)),
        ("load", format!("{} buyers per second for {} s", plan.arrivals_per_s, plan.duration_s)),
        ("trips", format!("{} of {} seats on {} legs", plan.trips, plan.seats, plan.legs)),
    ];
    facts.extend(here());
    let found = &report.verified.contradictions;
    let drawn = |what: &str| found.iter().any(|found| what.ends_with(&found.text));
    let violations = report.violations.iter().map(String::as_str);
    let course = course(plan, report);
    let page = Page {
        tone: tone(report.verdict),
        word: wording::name(report.verdict),
        sentence: sentence(report),
        proves: Some(&plan.proves),
        reproduce,
        facts,
        checks: checks(report),
        history: &report.history,
        calls_are: "",
        contradictions: found,
        violations: violations.filter(|what| !drawn(what)).collect(),
        invalid: &report.invalid,
        course: Some(&course),
        runs,
    };
    write(path, &page)
}

/// Summary of the verdict for the top of the report.
fn sentence(report: &Report) -> String {
    let confirms = report.calls.get("confirm ok").copied().unwrap_or(0);
    let faults = report.fired.iter().filter(|fired| fired.fired_ms.is_some()).count();
    let faults = counted(faults as u64, "fault");
    match report.verdict {
        real::Verdict::Passed => format!(
            "The cluster sold seats under {faults}. It lost none of {confirms} acknowledged \
             bookings, sold no seat twice and recovered."
        ),
        real::Verdict::Invalid => {
            "The run is inconclusive; the reasons are listed below.".to_owned()
        }
        real::Verdict::Violated => format!(
            "The cluster violated its guarantees under {faults}: {} found; see below.",
            counted(report.violations.len() as u64, "violation")
        ),
    }
}

/// Results of the history checks and the final cluster checks.
fn checks(report: &Report) -> Vec<Check> {
    let Report { found, exchanges, .. } = report;
    let read_back = found.violations.len() as u64 - found.replicas_wrong - found.watched_wrong;
    let told =
        report.verified.contradictions.len() + found.violations.len() + exchanges.violations.len();
    let check = |name, demands, checked, unit, contradictions| Check {
        name,
        demands,
        checked,
        unit,
        contradictions,
        undecided: 0,
        not_checked: (0, ""),
    };
    let mut checks = checks_of(&report.verified.rules);
    checks.push(check(
        "read_back",
        "every acknowledged confirm is a booking at the end, no released hold owns seats, and no \
         hold is lost",
        found.looked_up,
        "holds read back",
        read_back,
    ));
    checks.push(check(
        "equal_replicas",
        "all replicas have the same state at the same log position, and seat counts add up",
        found.replicas,
        "replicas",
        found.replicas_wrong,
    ));
    checks.push(check(
        "watch",
        "all watchers of a trip receive the same changes, once and in order",
        found.watched,
        "changes received",
        found.watched_wrong,
    ));
    checks.push(check(
        "exchange_sides",
        "exactly one side of each exchange or rebooking is booked, as its answers said",
        exchanges.checked + exchanges.violations.len() as u64,
        "parties",
        exchanges.violations.len() as u64,
    ));
    checks.push(check(
        "serves_again",
        "all nodes respond and all shards have a leader in time after the faults, and no node \
         exits unexpectedly",
        report.fired.iter().filter(|fired| fired.fired_ms.is_some()).count() as u64,
        "faults",
        report.violations.len().saturating_sub(told) as u64,
    ));
    checks
}

/// Faults, leader changes and failover times of a run.
fn course(plan: &Plan, report: &Report) -> ClusterEvents {
    let waits = report.failovers.iter().map(|failover| (failover.fault, failover.took_ms));
    ClusterEvents {
        faults: report.fired.iter().map(|fired| struck(plan, fired)).collect(),
        counts_when: format!(
            "The run is invalid if a scheduled fault does not fire, or fires at fewer than {} \
             acknowledged holds per second.",
            plan.min_holds_per_s
        ),
        leaders: report.leaders.clone(),
        found_ms: Vec::new(),
        waits: Some(FailoverTimes {
            allowed_ms: plan.failover_within_ms,
            took_ms: waits.collect(),
        }),
    }
}

fn struck(plan: &Plan, fired: &Fired) -> FaultRecord {
    let step = &fired.step;
    let nodes: Vec<String> = fired.nodes.iter().map(|id| format!("node {id}")).collect();
    let met = nodes.join(", ");
    let verdict = match fired.fired_ms {
        None => (Tone::Open, "– did not fire"),
        Some(_) if fired.timed_out => (Tone::Bad, "✗ timed out"),
        Some(_) if plan.steps.contains(step) && fired.holds_before < plan.min_holds_per_s => {
            (Tone::Open, "– load too low")
        }
        Some(_) => (Tone::Good, "✓ fired"),
    };
    FaultRecord {
        fault: step.fault.name(),
        means: "",
        target: format!("{} = {met}", step.target),
        met,
        from_ms: fired.fired_ms,
        until_ms: fired.ended_ms,
        holds_before: Some(fired.holds_before),
        verdict,
        notes: fired.notes.clone(),
    }
}
