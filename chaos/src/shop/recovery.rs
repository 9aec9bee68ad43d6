//! What is required while a step's faults last, and after they have ended.

use anyhow::{Context as _, Result, anyhow};
use futures::future::try_join_all;
use serde_json::{Value, json};

use super::api::refusal;
use super::edges::CONFIG;
use super::journal::Paid;
use super::rules::Rule;
use super::setup::{Shop, Show, apply_schedule, probe_request};
use super::wait::until;
use super::{Fault, Step, audit, buyers, probes, staff};

const SOLD_OUT: &str = "INSUFFICIENT_STOCK";

impl Step {
    pub(super) fn any(&self, test: fn(Fault) -> bool) -> bool {
        self.faults.iter().copied().any(test)
    }

    /// Whether a store goes back in time.
    pub(super) fn loses_data(&self) -> bool {
        self.any(Fault::changes_history) || self.faults.contains(&Fault::RestoreDatabase)
    }
}

/// Each edge must either sell or stop being ready.
pub(super) async fn check_during(shop: &Shop<'_>, step: &Step, target_edge: usize) -> Result<()> {
    let system = shop.system;
    let findings = &shop.system.findings;
    let checks = system.edges.iter().enumerate().map(async |(index, edge)| {
        if step.any(Fault::stops_all_edges)
            || index == target_edge && step.any(Fault::stops_one_edge)
        {
            let still_ready = || format!("{} is ready but cannot sell", edge.process.name);
            let unready =
                until(async || edge.api.check_ready().await.err().with_context(still_ready));
            findings.require(Rule::Health, unready.await.map(drop))
        } else {
            findings.require(
                Rule::KeepsSelling,
                until(async || probes::reserve(shop, edge).await).await,
            )
        }
    });
    try_join_all(checks).await?;
    if step.any(Fault::stops_the_cluster) {
        let honest = match system.cluster.reports_health().await? {
            true => Err(anyhow!("`cluster health` succeeds without a majority")),
            false => Ok(()),
        };
        findings.check(Rule::Health, honest);
    }
    Ok(())
}

/// Does what the runbooks ask of the operator, and waits until every edge sells.
pub(super) async fn resume(shop: &Shop<'_>, step: &Step) -> Result<()> {
    let system = shop.system;
    let is_closed = step.any(Fault::changes_history);
    if is_closed {
        until(async || system.cluster.check_reads().await).await?;
    } else {
        until(async || system.cluster.check_health().await).await?;
    }
    if step.faults.contains(&Fault::RestoreDatabase) {
        let reconcile = format!("saga reconcile --after-restore --refund-unknown {CONFIG}");
        until(async || {
            let reconciled = system.cluster.seatgrid.run(&reconcile).await;
            staff::resolve_payment_issues(shop, true).await.and(reconciled)
        })
        .await?;
    }
    for edge in &system.edges {
        if !edge.process.is_running() {
            edge.process.check_exit()?;
            edge.start()?;
        }
    }
    if is_closed {
        until(async || system.cluster.reopen().await).await?;
        until(async || system.cluster.check_health().await).await?;
    }
    let purchases = system.edges.iter().map(async |edge| {
        let bought = until(async || {
            edge.api.check_ready().await?;
            buyers::buy(shop.prober().only(edge), probe_request()).await
        });
        bought.await.with_context(|| format!("{} does not sell", edge.process.name))
    });
    try_join_all(purchases).await.map(drop)
}

fn any_seat(show: &Show) -> Value {
    json!({"show_id": show.id, "zone": "Standard", "quantity": 1})
}

/// Lets the schedule open a trip.
pub(super) async fn open_trip(shop: &Shop<'_>) -> Result<()> {
    shop.timetable.lock().await.add_day();
    shop.system.findings.require(Rule::SellsAgain, apply_schedule(shop).await)
}

/// Buys a seat on the newest trip, and opens another if that is sold out.
pub(super) async fn buy_seat(shop: &Shop<'_>) -> Result<Paid> {
    let sold = until(async || {
        let request = shop.shows.lock().last().map(any_seat).context("no trip is on sale")?;
        let bought = buyers::buy(shop.prober(), request).await;
        if refusal(&bought) == Some(SOLD_OUT) {
            open_trip(shop).await?;
        }
        bought
    });
    shop.system.findings.require(Rule::SellsAgain, sold.await)
}

/// Edits the schedule, reserves a seat on each trip that has one, and pays on the newest trips.
async fn sell_every_trip(shop: &Shop<'_>) -> Result<()> {
    shop.timetable.lock().await.raise_price();
    apply_schedule(shop).await?;
    let shows = shop.shows.lock().clone();
    for (age, show) in shows.iter().rev().enumerate() {
        let sold = until(async || {
            let reserved = buyers::reserve(shop.prober(), any_seat(show)).await;
            match refusal(&reserved) {
                Some(SOLD_OUT) => Ok(()),
                _ if age < buyers::POPULAR_TRIPS => {
                    buyers::pay(shop.prober(), &reserved?).await.map(drop)
                }
                _ => buyers::cancel(shop.prober(), &reserved?).await,
            }
        });
        sold.await.with_context(|| format!("trip {} does not sell", show.trip_id))?;
    }
    Ok(())
}

/// Checks all state. It follows each loss of data, because a later restore could hide a mistake.
pub(super) async fn check_state(shop: &Shop<'_>, step: &Step) -> Result<()> {
    let system = shop.system;
    let findings = &shop.system.findings;
    let _paused = shop.load.write().await;
    if step.any(Fault::changes_history) {
        findings.require(Rule::Archive, system.archiver.check_refusal().await)?;
        findings.require(Rule::Archive, system.archiver.begin_archive().await)?;
    }
    let began = jiff::Timestamp::now();
    findings.check(Rule::SellsAgain, sell_every_trip(shop).await);
    audit::run(shop).await?;
    let changes = findings.require(Rule::Feed, system.consumer.check().await)?;
    findings.count(Rule::Feed, changes.saturating_sub(1));
    findings.require(Rule::Archive, system.archiver.check_reaches(began).await)?;
    let replicas = until(async || system.cluster.seatgrid.run("check").await).await;
    findings.require(Rule::SellsAgain, replicas).map(drop)
}
