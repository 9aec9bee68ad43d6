//! Decides whether this process can do its work.

use std::convert::Infallible;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use base::error::{Code, Error, Result};
use client_sdk::Client;
use futures::future::select_ok;
use metrics::gauge;
use serde_json::{Map, Value};
use tokio::sync::Mutex;
use tokio::time::{Instant, sleep, sleep_until, timeout};

use crate::layers::App;

pub(super) const CHECK_TIMEOUT: Duration = Duration::from_millis(2800);
/// `/readyz` is public, and each round commits a write.
const MIN_INTERVAL: Duration = Duration::from_millis(100);
/// The reads of the shards start over this time, so that a healthy cluster gets only the first.
const READ_SPREAD: Duration = Duration::from_secs(1);

/// The failed checks by name.
type Failures = Vec<(&'static str, Error)>;

#[derive(Default)]
pub(crate) struct Readiness {
    last: Mutex<Round>,
    has_lost_task: AtomicBool,
}

#[derive(Default)]
struct Round {
    ended_at: Option<Instant>,
    failures: Failures,
}

impl Readiness {
    /// A background task has panicked. Only a restart brings it back.
    pub(crate) fn record_lost_task(&self) {
        self.has_lost_task.store(true, Ordering::Relaxed);
    }
}

/// Keeps the metrics and the log current when nothing calls `/readyz`.
pub(crate) async fn monitor(app: &App) -> Infallible {
    loop {
        drop(check(app).await);
        sleep(app.store.timeouts().stall).await;
    }
}

/// Concurrent callers share one round of checks.
pub(super) async fn check(app: &App) -> Result<()> {
    let asked_at = Instant::now();
    let mut last = app.readiness.last.lock().await;
    if last.ended_at < Some(asked_at) {
        sleep_until(last.ended_at.map_or(asked_at, |at| at + MIN_INTERVAL)).await;
        let failures = report(Box::pin(run_checks(app)).await, &last.failures);
        *last = Round { ended_at: Some(Instant::now()), failures };
    }
    let Some((name, first)) = last.failures.first() else { return Ok(()) };
    let reason = |(name, error): &(&str, Error)| (name.to_string(), Value::from(&*error.message));
    let error = Code::UNAVAILABLE.error(format!("not ready: {name}: {}", first.message));
    Err(error.detail("checks", Map::from_iter(last.failures.iter().map(reason))))
}

async fn run_checks(app: &App) -> Vec<(&'static str, Result<()>)> {
    let (database, cluster) = tokio::join!(bounded(app.store.probe()), bounded(cluster(app)));
    let stall = app.store.timeouts().stall;
    let writer = app.shop.as_ref().map_or(Ok(()), |shop| shop.check_writer(stall));
    // This only alerts: all edges share the credential, and most organisations can still sell.
    if let Some(tenants) = &app.tenants {
        gauge!("edge_check_ok", "check" => "tenants").set(u8::from(!tenants.is_rejected()));
    }
    vec![
        ("database", database),
        ("cluster", cluster),
        ("history", app.cluster.ensure_ready()),
        ("writer", writer),
        ("jobs", jobs(app, stall)),
    ]
}

async fn bounded(check: impl Future<Output = Result<()>>) -> Result<()> {
    let late = |_| Code::UNAVAILABLE.error(format!("no answer within {CHECK_TIMEOUT:?}"));
    timeout(CHECK_TIMEOUT, check).await.map_err(late)?
}

async fn cluster(app: &App) -> Result<()> {
    let topology = app.cluster.client.topology().await?;
    if topology.history > app.cluster.history() {
        return Err(Code::UNAVAILABLE.error("the cluster has a new history"));
    }
    if topology.shards.iter().all(|shard| shard.leader == 0) {
        return Err(Code::UNAVAILABLE.error("no shard has a leader"));
    }
    // A node without a quorum still names the last leader that it knew.
    let client = &app.cluster.client;
    let reads = (0..client.shard_count()).map(|shard| Box::pin(read_shard(client, shard)));
    select_ok(reads).await.map(drop)
}

async fn read_shard(client: &Client, shard: u32) -> Result<()> {
    sleep(READ_SPREAD * shard / client.shard_count()).await;
    base::cluster::reach_leader(client, shard).await
}

fn jobs(app: &App, stall: Duration) -> Result<()> {
    if app.readiness.has_lost_task.load(Ordering::Relaxed) {
        return Err(Code::UNAVAILABLE.error("a background task has crashed; restart the process"));
    }
    app.store.job_polls.check(stall)
}

/// Sets the gauges, and logs what has changed since the last round.
fn report(results: Vec<(&'static str, Result<()>)>, before: &Failures) -> Failures {
    let mut failures = Vec::new();
    for (check, result) in results {
        gauge!("edge_check_ok", "check" => check).set(u8::from(result.is_ok()));
        let known = before.iter().find(|(name, _)| *name == check).map(|(_, it)| &it.message);
        match result {
            Ok(()) if known.is_some() => tracing::info!(check, "readiness check passes again"),
            Ok(()) => {}
            Err(error) => {
                if known != Some(&error.message) {
                    tracing::error!(check, %error, "readiness check failed");
                }
                failures.push((check, error));
            }
        }
    }
    gauge!("edge_ready").set(u8::from(failures.is_empty()));
    failures
}
