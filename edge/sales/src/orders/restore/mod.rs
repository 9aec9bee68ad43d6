//! Reconciliation after the cluster, the database or both were restored.
//!
//! `gateway::history` blocks the trips. For each one, `target.rs` decides which store has the newer
//! definition, `trip.rs` applies it, and `rebook.rs` and `split.rs` give the paid bookings their
//! places. Every step is repeatable, so another process can continue after a crash.
//! `inventory.rs` then accounts for the bookings and payments that the database lacks.
//!
//! A restored cluster is closed meanwhile. `progress.rs` tells it when it may be reopened.

mod classes;
mod difference;
pub(super) mod exchanges;
mod findings;
pub(super) mod inventory;
mod obstacles;
mod progress;
mod rebook;
mod repair;
mod split;
mod target;
mod trip;
mod unseen;

use std::collections::BTreeMap;
use std::time::Duration;

use base::cluster::{self, Gate, Halt};
use base::error::Result;
use base::store::sql;
use base::time::Time;
use client_sdk::ids::TripId;
use futures::{StreamExt as _, stream};
use gateway::history::{self, blocked, counter, lease};
use tokio::time::sleep;

use self::findings::Findings;
use self::unseen::Unseen;
use super::reconcile::{self, Reconciliation};
use super::{driver, unknown};
use crate::app::{App, Tasks};
use crate::payments::records::Payment;

const POLL_INTERVAL_MS: u64 = 100;
const RETRY_DELAY: Duration = Duration::from_secs(2);
const SHARDS_IN_FLIGHT: usize = 4;
const CLOSED: &str =
    "the cluster is closed; once no trip is still blocked, run `seatgrid cluster reopen`";
const STILL_HALTED: &str = "the shop moves no money and sends no message until no trip is still \
    blocked; run this command again";

tokio::task_local! {
    static DATABASE_IN_DOUBT: bool;
}

/// Whether this task reconciles a database that may have gone back in time. The shop itself may
/// then have made any change that it finds, so the refunds for such changes wait for staff.
pub(super) fn is_database_in_doubt() -> bool {
    DATABASE_IN_DOUBT.try_with(|it| *it).unwrap_or(false)
}

pub(super) fn tasks(tasks: &mut Tasks<'_>) {
    findings::register_metrics();
    tasks.every("reconciliation after a restore", POLL_INTERVAL_MS, run_if_blocked);
    tasks.every("the report to the cluster", POLL_INTERVAL_MS, progress::report_until_changed);
}

async fn run_if_blocked(app: App) -> Result<()> {
    let gate = app.cluster.gate();
    // A database that has lost changes waits for staff.
    if gate.blocked.is_empty() || gate.ensure_agreed().is_err() {
        return Ok(());
    }
    let mut report = Reconciliation::default();
    let result = lease::with(&app, Box::pin(repair_all(&app, &mut report))).await;
    if !app.cluster.gate().blocked.is_empty() {
        sleep(RETRY_DELAY).await;
    } else if matches!(result, Ok(Some(()))) {
        // Sales do not wait for this, and goodwill leaves no trace in the cluster.
        let since = reconcile::window_before(&app, Time::now());
        cluster::while_closed(reconcile::recover_refunds(&app, since, &mut report)).await?;
    }
    result.map(drop)
}

/// Reconciles on an operator's request, whatever the cluster's history. `refund_unknown` states
/// that the database was restored, and refunds the lost orders that cannot have been used.
#[base::boxed]
pub async fn run(app: &App, refund_unknown: bool) -> Result<Reconciliation> {
    let mut report = cluster::while_closed(reconcile_all(app, refund_unknown)).await?;
    // The edges may be stopped, and `reopen` must not have to wait for them.
    let reported = progress::report(app).await;
    if app.cluster.closure.is_closed() {
        report.notes.push(match reported {
            Ok(()) => CLOSED.into(),
            Err(error) => format!("the cluster is closed, and did not get this result: {error}"),
        });
    }
    Ok(report)
}

#[base::boxed]
async fn reconcile_all(app: &App, refund_unknown: bool) -> Result<Reconciliation> {
    // The first step already calls the provider, which a drill's cluster must not lead to.
    history::read_usable(app).await?;
    let since = start_of_loss(app).await?;
    let mut report = Reconciliation::default();
    reconcile::recover_refunds(app, since, &mut report).await?;
    let (run, was_database_restored) = loop {
        let repair = async {
            history::accept(app).await?;
            let run = app.cluster.gate().run.clone();
            let was_database_restored = refund_unknown || is_database_behind(app);
            DATABASE_IN_DOUBT.scope(was_database_restored, repair_all(app, &mut report)).await?;
            Ok((run, was_database_restored))
        };
        if let Some(repaired) = lease::with(app, Box::pin(repair)).await? {
            break repaired;
        }
        sleep(Duration::from_millis(POLL_INTERVAL_MS)).await;
    };
    let compare = reconcile::compare(app, since, &mut report);
    let mut unknown = DATABASE_IN_DOUBT.scope(true, compare).await?;
    inventory::settle(app, &mut unknown, refund_unknown, &mut report).await?;
    if was_database_restored {
        hold_counter_debts(app).await?;
    }
    let mut report = reconcile::finish(app, &unknown, report).await?;
    if is_database_behind(app) {
        counter::resume(app, &run).await?;
    }
    if is_database_behind(app) {
        report.unresolved.push(STILL_HALTED.into());
    }
    Ok(report)
}

fn is_database_behind(app: &App) -> bool {
    app.cluster.gate().halt == Some(Halt::DatabaseBehind)
}

/// The start of the payments that are compared. It is as far before the database's last change as
/// it usually is before the present, so a backup can have any age.
async fn start_of_loss(app: &App) -> Result<Time> {
    let now = Time::now();
    let last_change = counter::last_change(app).await?.unwrap_or(now);
    Ok(reconcile::window_before(app, last_change.min(now)))
}

/// What a refund of the unknown payments would do. It changes nothing.
#[base::boxed]
pub async fn preview(app: &App) -> Result<Reconciliation> {
    let activity = unknown::recent(app, start_of_loss(app).await?).await?;
    let checked = activity.intents.len() as u64;
    let mut report = Reconciliation { checked, ..Reconciliation::default() };
    report.notes.push("only unknown payments were checked; a real run can report more".into());
    let mut unknown = unknown::find(app, &activity, &mut report).await?;
    if !unknown.is_empty() {
        inventory::compare(app, &mut unknown).await?;
    }
    for unknown::Unknown { statement, doubt, is_dismissed } in unknown {
        let id = &statement.intent.id;
        let kept = statement.kept();
        let amount = base::money::format(kept, &statement.intent.currency)?;
        match doubt {
            _ if kept == 0 || is_dismissed => {}
            Some(doubt) => {
                report.unresolved.push(format!("{id}: {amount} {}; {doubt}", unknown::MISSING));
            }
            None => report.would_refund.push(format!("{id}: {amount}")),
        }
    }
    Ok(report)
}

/// A payout at the counter leaves no trace outside the database.
async fn hold_counter_debts(app: &App) -> Result<()> {
    let select = "SELECT * FROM payments
        WHERE method IN ('cash', 'terminal') AND refunded_amount < refund_due";
    for payment in sql!(select).all::<Payment>(&app.store.reader).await? {
        driver::update(app, payment.booking_id, |it| it.hold_debt(payment.id)).await?;
    }
    Ok(())
}

/// Tries each blocked trip once.
async fn repair_all(app: &App, report: &mut Reconciliation) -> Result<()> {
    let gate = app.cluster.gate();
    let mut shards = BTreeMap::<u32, Vec<TripId>>::new();
    for trip in blocked::list(&app.store).await? {
        shards.entry(app.cluster.client.shard_of(&trip).get()).or_default().push(trip);
    }
    let mut repairs = Vec::new();
    for (shard, trips) in shards {
        repairs.push(Box::pin(repair_shard(app, &gate, shard, trips)));
    }
    let repairs = stream::iter(repairs).buffer_unordered(SHARDS_IN_FLIGHT).collect::<Vec<_>>();
    for findings in cluster::reconciling(gate.history, repairs).await {
        findings.add_to(report);
    }
    history::refresh(app).await?;
    let blocked = app.cluster.gate().blocked.len();
    tracing::info!(history = gate.history, blocked, "a round of reconciliation has ended");
    Ok(())
}

async fn repair_shard(app: &App, gate: &Gate, shard: u32, trips: Vec<TripId>) -> Findings {
    let mut findings = Findings::default();
    let mut unseen = Unseen::new(shard, None);
    for trip in trips {
        if let Err(error) = unseen.catch_up(app, app.cluster.current()).await {
            findings.still_blocked(&format!("the trips of shard {shard}"), &error);
            break;
        }
        let repair = async {
            let changes = unseen.take(&trip);
            Box::pin(repair::run(app, gate, &trip, changes, &mut findings)).await?;
            blocked::remove(&app.store, &trip, &gate.run).await
        };
        if let Err(error) = repair.await {
            findings.still_blocked(&format!("trip {trip}"), &error);
        }
    }
    findings
}
