//! Drives a run: the phases, the settle periods and the verdict.

use std::path::Path;

use anyhow::{Context as _, Result};
use client_sdk::ids::TripId;
use client_sdk::new_hold_id;
use serde::Serialize;
use tokio::time::{Instant, sleep};

use super::compare::{Comparison, Rule, compare};
use super::config::Config;
use super::inventory::Inventory;
use super::journal::{Event, Journal};
use super::nemesis::{Fired, Nemesis};
use super::phase::{PHASES, Strike};
use super::program::Program;
use crate::real::Verdict;
use crate::shop::wait::POLL;
use crate::verify::{History, RuleReport};

const COLLIDED: &str = "a hold was refused with SEAT_TAKEN, because an earlier hold of the same \
                        purchase had the seat";

/// A purchase whose orders do not match the cluster.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct Finding {
    /// The name of its [`Rule`].
    pub rule: &'static str,
    /// The phase of the purchase.
    pub phase: &'static str,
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
    /// The phases that the file excludes, each with the reason.
    pub skipped: Vec<String>,
    /// Results by rule.
    pub rules: Vec<RuleReport>,
    /// The buys and refunds.
    #[serde(skip)]
    pub history: History,
}

struct Purchase {
    trip: TripId,
    fired: Fired,
    comparison: Comparison,
    /// Set once it has failed a comparison. It is not compared again.
    timeline: Option<Vec<Event>>,
}

/// Tests a service against nodes that `program` runs. Data and logs go in `dir`, and progress
/// messages to `say`. Dropping the future kills all processes.
///
/// # Errors
/// If the cluster does not start, or a command of the service hangs, fails without a fault or
/// prints something other than what is required.
pub async fn run(
    config: &Config,
    program: &Path,
    dir: &Path,
    say: impl Fn(&str),
) -> Result<Report> {
    let journal = Journal::start();
    say("starting the cluster");
    let inventory = Inventory::start(program, dir).await.context("the cluster did not start")?;
    let program = Program::new(config, &inventory.cluster.endpoints(), dir)?;
    let nemesis = Nemesis { config, inventory: &inventory, program: &program, journal: &journal };
    let purchases = run_phases(&nemesis, &say).await;
    // If the service has exited, that is the cause of any other error.
    let exited = program.check_exit().await;
    let killed = program.kill().await;
    inventory.cluster.kill().await;
    let purchases = exited.and(purchases)?;
    killed?;
    Ok(report(config, purchases, journal.calls.into_inner()))
}

async fn run_phases(nemesis: &Nemesis<'_>, say: &impl Fn(&str)) -> Result<Vec<Purchase>> {
    say("starting the service");
    nemesis.program.start().await?;
    // A service's database may still have the orders of earlier runs.
    let id = new_hold_id().to_string();
    let suffix = &id[id.len() - 8..];
    let (mut purchases, mut has_killed) = (Vec::new(), false);
    for phase in PHASES.iter().filter(|phase| nemesis.config.skips(phase).is_none()) {
        if phase.strike == Some(Strike::KillService) && !std::mem::replace(&mut has_killed, true) {
            settle(nemesis, &mut purchases, say).await?;
        }
        say(phase.name);
        let trip = TripId::new(&format!("{}-{suffix}", phase.name))?;
        let fired = Box::pin(nemesis.run(phase, &trip)).await;
        let fired = fired.with_context(|| format!("in the phase {}", phase.name))?;
        let is_pointless = purchases.is_empty() && fired.missed.is_some();
        purchases.push(Purchase { trip, fired, comparison: Comparison::default(), timeline: None });
        if is_pointless {
            break;
        }
    }
    settle(nemesis, &mut purchases, say).await?;
    Ok(purchases)
}

/// Compares the orders with the cluster until they match or the settle period is over.
async fn settle(
    nemesis: &Nemesis<'_>,
    purchases: &mut [Purchase],
    say: &impl Fn(&str),
) -> Result<()> {
    say("comparing the orders with the cluster");
    let Nemesis { config, inventory, program, journal } = nemesis;
    let mut open = Vec::from_iter(purchases.iter_mut().filter(|it| it.timeline.is_none()));
    let began = Instant::now();
    let (orders, feed) = loop {
        let is_last = began.elapsed() >= config.settle;
        let before = inventory.feed().await?.len();
        let (orders, feed) = (program.orders().await?, inventory.feed().await?);
        for purchase in &mut open {
            purchase.comparison = compare(purchase.trip.as_str(), &orders, &feed);
        }
        let is_settled = open.iter().all(|purchase| purchase.comparison.is_settled());
        if is_last || is_settled && feed.len() == before {
            break (orders, feed);
        }
        sleep((began.elapsed() / 4).clamp(POLL, 10 * POLL)).await;
    };
    for Purchase { trip, fired, comparison, timeline } in open {
        let has_retry = comparison.mismatches.iter().any(|it| it.0 == Rule::RetryUnderNewId);
        if fired.collided && !has_retry {
            comparison.mismatches.push((Rule::RetryUnderNewId, COLLIDED.to_owned()));
        }
        if comparison.is_pending || !comparison.mismatches.is_empty() {
            let listed = orders.iter().filter(|order| order.trip == trip.as_str());
            listed.for_each(|order| journal.note(trip, "orders", &order.to_string()));
            *timeline = Some(journal.timeline(trip, &feed));
        }
    }
    Ok(())
}

fn report(config: &Config, purchases: Vec<Purchase>, history: History) -> Report {
    let (mut findings, mut invalid) = (Vec::new(), Vec::new());
    for Purchase { fired, comparison, timeline, .. } in &purchases {
        let phase = fired.phase;
        findings.extend(comparison.mismatches.iter().map(|(rule, text)| Finding {
            rule: rule.name(),
            phase,
            text: text.clone(),
            fix: rule.fix(),
            timeline: timeline.clone().unwrap_or_default(),
        }));
        invalid.extend(fired.missed.iter().map(|why| format!("{phase}: {why}")));
        if comparison.is_pending {
            invalid.push(format!("{phase}: an order is still pending after settle_ms"));
        }
    }
    let rules = Rule::ALL.map(|rule| {
        let (demands, unit) = rule.demands();
        RuleReport {
            checked: purchases.iter().map(|it| it.comparison.checked(rule) as u64).sum(),
            contradictions: findings.iter().filter(|it| it.rule == rule.name()).count() as u64,
            ..RuleReport::new(rule.name(), demands, unit)
        }
    });
    let verdict = match (findings.is_empty(), invalid.is_empty()) {
        (false, _) => Verdict::Violated,
        (true, false) => Verdict::Invalid,
        (true, true) => Verdict::Passed,
    };
    let skipped =
        PHASES.iter().filter_map(|it| Some(format!("{}: {}", it.name, config.skips(it)?)));
    Report {
        verdict,
        findings,
        invalid,
        fired: purchases.into_iter().map(|purchase| purchase.fired).collect(),
        skipped: skipped.collect(),
        rules: rules.into(),
        history,
    }
}
