//! Runs a plan once: starts the cluster, applies load and faults, and checks the result.

use std::collections::BTreeMap;
use std::io;
use std::path::Path;
use std::sync::Arc;

use client_sdk::new_hold_id;
use raft::snapshot::{DAMAGED, QUARANTINED, REBUILDING};
use raft::wal::QUARANTINED as WAL_QUARANTINED;
use serde::Serialize;

use super::buyers::Buyers;
use super::check::{Found, check_with_deadlines};
use super::cluster::{Cluster, Site};
use super::exchanges::{self, Exchanges};
use super::failover::{Failover, failovers};
use super::fault::Fault;
use super::history::{self, History, Record};
use super::leaders;
use super::nemesis::{Fired, Nemesis};
use super::plan::{Hardware, Plan};
use super::watchers::Watchers;
use crate::report::LeaderChange;
use crate::verify::{self, verify};

/// The verdict of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Verdict {
    /// All faults fired under load, and all checks passed.
    Passed,
    /// Inconclusive: a fault did not fire, or the load was too low.
    Invalid,
    /// A check failed.
    Violated,
}

/// Results of a run.
#[derive(Clone, Debug, Serialize)]
pub struct Report {
    /// The seed.
    pub seed: u64,
    /// The verdict.
    pub verdict: Verdict,
    /// Violations found.
    pub violations: Vec<String>,
    /// Reasons why the run is inconclusive.
    pub invalid: Vec<String>,
    /// Result of each step.
    pub fired: Vec<Fired>,
    /// Failover times.
    pub failovers: Vec<Failover>,
    /// Calls by kind and outcome.
    pub calls: BTreeMap<String, u64>,
    /// Results of the final cluster checks.
    pub found: Found,
    /// Results of the exchanges and rebookings.
    pub exchanges: exchanges::Results,
    /// Results of the history checks.
    pub verified: verify::Verdict,
    /// Leader changes.
    pub leaders: Vec<LeaderChange>,
    /// The calls.
    #[serde(skip)]
    pub history: Arc<verify::History>,
}

/// Runs a plan once on local nodes or a staging cluster. Node files and the history go in `dir`;
/// progress messages go to `say`.
///
/// # Errors
/// If the cluster cannot be started.
pub async fn run(
    plan: &Plan,
    seed: u64,
    site: &Site,
    dir: &Path,
    say: impl Fn(&str),
) -> io::Result<Report> {
    run_on(plan, Hardware::default(), seed, site, dir, say).await
}

/// Like [`run`], with nodes that emulate `hardware`.
///
/// # Errors
/// If the cluster cannot be started, or the site cannot emulate the hardware.
pub async fn run_on(
    plan: &Plan,
    hardware: Hardware,
    seed: u64,
    site: &Site,
    dir: &Path,
    say: impl Fn(&str),
) -> io::Result<Report> {
    say("starting nodes");
    let cluster = Arc::new(Cluster::start_on(plan, hardware, site, dir).await?);
    // Use unique trip ids, because a staging cluster keeps the trips of earlier runs.
    let prefix = match site {
        Site::Own { .. } => String::new(),
        Site::Staging { .. } => format!("chaos-{}-", new_hold_id()),
    };
    let buyers = Buyers::start_on(plan, hardware, &cluster.endpoints(), &prefix).await;
    let buyers = buyers.map_err(io::Error::other)?;
    let watchers = Watchers::start(&cluster.endpoints(), buyers.trips()).await;
    let watchers = watchers.map_err(io::Error::other)?;
    let exchanges = Exchanges::start(&cluster.endpoints(), &prefix).await;
    let exchanges = exchanges.map_err(io::Error::other)?;
    let history = Arc::new(History::begin());
    say(&format!("running load for {} s at {} buyers/s", plan.duration_s, plan.arrivals_per_s));
    let nemesis = Nemesis::new(Arc::clone(&cluster), Arc::clone(&history));
    let buying = buyers.run(plan, seed, &history);
    let exchanging = exchanges.run(seed, history.at_ms(plan.duration_s * 1_000));
    let changes = parking_lot::Mutex::default();
    let (fired, (), ()) = tokio::select! {
        done = async { tokio::join!(nemesis.run(plan, seed), buying, exchanging) } => done,
        () = leaders::watch(&cluster, &history, &changes) => unreachable!("it watches until it is dropped"),
    };

    say("checking the final state");
    let mut violations = revive(&cluster).await;
    if let Some(node) = hardware.preferred_leader {
        violations.extend(leaders::wait_for_return(&cluster, plan.shards, node).await.err());
    }
    let records = history.records();
    let checked = check_with_deadlines(&cluster, plan, &records, &watchers).await;
    let (found, deadlines) = checked.map_err(|why| violations.push(why)).unwrap_or_default();
    let exchanges = exchanges.check().await;
    say("verifying the history");
    history::write_with(&records, &deadlines, &dir.join("history.jsonl"))?;
    let mut recorded = history::recorded(&records);
    deadlines.iter().for_each(|(hold, &until_ms)| recorded.postpone(&hold.to_string(), until_ms));
    let recorded = Arc::new(recorded);
    let verified = verify(&recorded);
    violations.extend(
        verified.contradictions.iter().map(|found| format!("{}: {}", found.rule, found.text)),
    );
    let late = fired.iter().filter(|fired| fired.timed_out);
    violations.extend(late.map(|fired| {
        format!("{} at {} ms: {}", fired.step.fault, fired.step.at_ms, fired.notes.join("; "))
    }));
    violations.extend(fired.iter().flat_map(|fired| fired.found_dead.iter().cloned()));

    violations.extend(found.violations.iter().chain(&exchanges.violations).cloned());
    violations.extend(revive(&cluster).await);
    violations.extend(unexpected_corruption(plan, &cluster).await?);
    cluster.kill().await;
    let failovers = failovers(&fired, &records);
    violations.extend(failovers.iter().filter_map(|failover| too_long(plan, failover)));

    let calls = count(&records);
    let mut invalid = uncovered(plan, &fired, calls.get("hold ok").copied().unwrap_or(0));
    invalid.extend(verified.unfinished());
    if found.watched == 0 {
        invalid.push("watchers received no changes".to_owned());
    }
    let verdict = match (violations.is_empty(), invalid.is_empty()) {
        (false, _) => Verdict::Violated,
        (true, false) => Verdict::Invalid,
        (true, true) => Verdict::Passed,
    };
    Ok(Report {
        seed,
        verdict,
        violations,
        invalid,
        fired,
        failovers,
        calls,
        found,
        exchanges,
        verified,
        leaders: changes.into_inner(),
        history: recorded,
    })
}

/// Restarts stopped nodes and returns their unexpected exits.
async fn revive(cluster: &Cluster) -> Vec<String> {
    let mut ended = Vec::new();
    for id in cluster.own() {
        let mut process = cluster.process(id).await;
        ended.extend(process.ended());
        if !process.is_started()
            && let Err(error) = process.start()
        {
            ended.push(format!("cannot start node {id}: {error}"));
        }
    }
    ended
}

/// Finds nodes that logged corrupt or missing data although no fault modified their files. This is
/// a violation even if the cluster recovered.
async fn unexpected_corruption(plan: &Plan, cluster: &Cluster) -> io::Result<Vec<String>> {
    let mut damaged = Vec::new();
    if !plan.faults().any(Fault::takes_data) {
        for id in cluster.own() {
            let phrases = [DAMAGED, QUARANTINED, REBUILDING, WAL_QUARANTINED];
            let said = cluster.process(id).await.said(&phrases)?;
            damaged.extend(said.map(|line| {
                format!("node {id} reported corruption that was not injected: {line}")
            }));
        }
    }
    Ok(damaged)
}

/// Reports a failover that exceeded the plan's limit.
fn too_long(plan: &Plan, failover: &Failover) -> Option<String> {
    let allowed = plan.failover_within_ms;
    let in_time = failover.took_ms.is_some_and(|took| took <= allowed as f64);
    (allowed > 0 && !in_time).then(|| {
        let next = failover
            .took_ms
            .map_or("no further hold".to_owned(), |ms| format!("the next hold after {ms:.0} ms"));
        let Failover { fault, shard, at_ms, .. } = failover;
        format!(
            "shard {shard} acknowledged {next} when {fault} hit its leader at {at_ms} ms; the \
             limit is {allowed} ms"
        )
    })
}

/// Lists faults that did not fire, were aborted or fired under too little load.
fn uncovered(plan: &Plan, fired: &[Fired], holds: u64) -> Vec<String> {
    let mut invalid = Vec::new();
    for missed in fired.iter().filter(|fired| plan.steps.contains(&fired.step)) {
        let step = &missed.step;
        let why = missed.notes.join("; ");
        if missed.fired_ms.is_none() {
            invalid.push(format!("{} at {} ms did not fire: {why}", step.fault, step.at_ms));
        } else if missed.holds_before < plan.min_holds_per_s {
            invalid.push(format!(
                "{} at {} ms: {} holds acknowledged in the preceding second; {} required",
                step.fault, step.at_ms, missed.holds_before, plan.min_holds_per_s
            ));
        }
    }
    for broken in fired.iter().filter(|fired| fired.broken_off) {
        let step = &broken.step;
        let why = broken.notes.join("; ");
        invalid.push(format!("{} at {} ms was aborted: {why}", step.fault, step.at_ms));
    }
    // Random faults may overlap, so use the average load of the whole run.
    let seconds = plan.duration_s;
    let floor = plan.min_holds_per_s;
    if plan.random.is_some() && holds < floor * seconds {
        invalid.push(format!(
            "{holds} holds acknowledged in {seconds} s; {floor} per second required"
        ));
    }
    for fault in plan.random.iter().flat_map(|random| &random.faults) {
        let mut of_kind = fired.iter().filter(|fired| fired.step.fault == *fault);
        if !of_kind.any(|fired| fired.fired_ms.is_some()) {
            invalid.push(format!("{fault} never fired"));
        }
    }
    invalid
}

fn count(records: &[Record]) -> BTreeMap<String, u64> {
    let mut counts = BTreeMap::new();
    for record in records {
        let kind = record.kind.name();
        let outcome = record.outcome.name();
        *counts.entry(format!("{kind} {outcome}")).or_default() += 1;
    }
    counts
}
