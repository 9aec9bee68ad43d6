//! Drives one run of a plan.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use futures::future::join_all;
use serde::Serialize;

use super::nemesis::{Fired, Nemesis};
use super::rules::{Recorded, Rule, Violation};
use super::setup::Shop;
use super::system::System;
use super::wait::until;
use super::{Fault, Options, Plan, Step, buyers, probes, recovery, staff};
use crate::devices::rng::SeededRng;
use crate::real::Verdict;
use crate::verify::{History, RuleReport};

/// Undisturbed load before each step.
const CALM: Duration = Duration::from_secs(1);

/// Results of a run.
#[derive(Debug, Serialize)]
#[non_exhaustive]
pub struct Report {
    /// The seed.
    pub seed: u64,
    /// The verdict.
    pub verdict: Verdict,
    /// The edges and their database, in words.
    pub deployment: &'static str,
    /// The duration of the run in milliseconds.
    pub took_ms: u64,
    /// The faults that took effect.
    pub fired: Vec<Fired>,
    /// The faults that were left out because they need PostgreSQL.
    pub skipped: Vec<Fault>,
    /// HTTP writes by kind and outcome.
    pub calls: BTreeMap<String, u64>,
    /// Bookings that were confirmed to their buyers.
    pub paid_bookings: u64,
    /// The result of each rule.
    pub rules: Vec<RuleReport>,
    /// Breaches of the rules.
    pub violations: Vec<Violation>,
    /// Reasons why the run is inconclusive.
    pub invalid: Vec<String>,
    /// The times and outcomes of the HTTP writes.
    #[serde(skip)]
    pub history: History,
}

/// Runs a plan with its files in the empty `directory`, and reports progress through `say`.
/// Dropping the future ends all processes.
///
/// # Errors
/// If the shop does not start, or a file cannot be written.
pub async fn run(
    plan: &Plan,
    seed: u64,
    options: &Options,
    directory: &Path,
    say: impl Fn(&str),
) -> Result<Report> {
    let mut steps = plan.schedule(seed);
    let system = System::create(plan, &steps, options, directory).await?;
    let has_postgres = system.database.postgres().is_ok();
    let deployment = match (has_postgres, options.sqlite) {
        (true, _) => "two edges on PostgreSQL",
        (false, true) => "one edge on SQLite",
        (false, false) => "one edge on SQLite, because PostgreSQL is not installed",
    };
    say(&format!("starting three nodes and {deployment}"));
    let is_skipped = |fault: &mut Fault| fault.needs_postgres() && !has_postgres;
    let skipped =
        steps.iter_mut().flat_map(|step| step.faults.extract_if(.., is_skipped)).collect();
    steps.retain(|step| !step.faults.is_empty());
    let opened = tokio::select! {
        error = system.unexpected_exit() => Err(error),
        opened = async { system.start().await?; Shop::open(&system, plan.buyers).await } => opened,
    };
    let shop = opened.context("the shop did not start")?;
    let mut rng = SeededRng::new(seed);
    let mut fired = Vec::new();
    let ended = tokio::select! {
        biased;
        error = system.unexpected_exit() => Err(error.context(Recorded)),
        ended = Box::pin(inject(&shop, &steps, rng.fork("targets"), &mut fired, &say)) => ended,
        () = Box::pin(load(&shop, plan, rng.fork("load"))) => unreachable!("the load is endless"),
    };
    for process in system.processes() {
        system.findings.check(Rule::Processes, process.check_exit().and(process.check_panics()));
    }
    let invalid = ended.err().filter(|error| !error.is::<Recorded>()).map(|it| format!("{it:#}"));
    save_evidence(&system).await?;
    Ok(report(&system, seed, deployment, fired, skipped, invalid))
}

async fn load(shop: &Shop<'_>, plan: &Plan, mut rng: SeededRng) {
    let system = shop.system;
    let staff = staff::run(shop, rng.fork("staff"));
    let buyer = |buyer| buyers::run(shop, system.session(buyer), plan.pause_ms, rng.fork("buyer"));
    tokio::join!(
        staff,
        join_all(shop.buyers.iter().map(buyer)),
        join_all(system.edges.iter().map(|edge| probes::run(shop, edge))),
        system.provider.deliver_events(&system.edges),
    );
}

async fn inject(
    shop: &Shop<'_>,
    steps: &[Step],
    mut rng: SeededRng,
    fired: &mut Vec<Fired>,
    say: &impl Fn(&str),
) -> Result<()> {
    ensure!(!steps.is_empty(), "all faults of the plan need PostgreSQL");
    until(async || {
        ensure!(!shop.system.journal.lock().paid.is_empty(), "no buyer has completed a purchase");
        Ok(())
    })
    .await?;
    for (number, step) in (1..).zip(steps) {
        tokio::time::sleep(CALM).await;
        let names = Vec::from_iter(step.faults.iter().map(|fault| fault.name()));
        say(&format!("step {number} of {}: {}", steps.len(), names.join(", ")));
        Box::pin(Nemesis::new(shop, step, &mut rng).run(fired)).await?;
        if step.loses_data() || number == steps.len() {
            say("checking tickets, money, feed and archive");
            Box::pin(recovery::check_state(shop, step)).await?;
        }
    }
    Ok(())
}

/// Writes what is not in the run's directory yet.
async fn save_evidence(system: &System) -> Result<()> {
    let write = |name: &str, text: String| std::fs::write(system.directory().join(name), text);
    let calls = system
        .journal
        .lock()
        .calls
        .iter()
        .map(|call| format!("{}\n", serde_json::json!(call)))
        .collect();
    write("calls.jsonl", calls)?;
    write("provider.jsonl", system.provider.dump())?;
    if let Ok(postgres) = system.database.postgres() {
        // The run may have ended while the server was down.
        write(
            "database.sql",
            postgres.dump().await.unwrap_or_else(|error| format!("-- {error:#}")),
        )?;
    }
    Ok(())
}

fn report(
    system: &System,
    seed: u64,
    deployment: &'static str,
    fired: Vec<Fired>,
    skipped: Vec<Fault>,
    invalid: Option<String>,
) -> Report {
    let journal = system.journal.lock();
    let mut calls = BTreeMap::new();
    for call in &journal.calls {
        *calls.entry(format!("{} {}", call.kind.name(), call.outcome.name())).or_default() += 1;
    }
    let mut rules = system.findings.rules.lock().clone();
    if journal.excused > 0 {
        let durable = &mut rules[Rule::Durable as usize];
        durable.not_checked = journal.excused;
        durable.why_not = "newer than a database backup";
    }
    let violations = system.findings.violations.lock().clone();
    let verdict = match (violations.is_empty(), &invalid) {
        (false, _) => Verdict::Violated,
        (true, Some(_)) => Verdict::Invalid,
        (true, None) => Verdict::Passed,
    };
    Report {
        seed,
        deployment,
        fired,
        skipped,
        took_ms: system.clock.now_ms(),
        paid_bookings: journal.paid.len() as u64 + journal.excused,
        invalid: Vec::from_iter(invalid),
        history: journal.history(),
        verdict,
        calls,
        rules,
        violations,
    }
}
