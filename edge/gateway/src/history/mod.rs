//! Notices a restore of the cluster or the database, and blocks the trips that have shows.
//!
//! A process calls the cluster only in the history that the database names. The transaction that
//! stores a new history also blocks the trips, so none is sold before the shop has reconciled it.

pub mod blocked;
pub mod lease;
mod own_cluster;

use std::collections::HashSet;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::Duration;

use base::cluster::{Gate, REFUSED_DRILL};
use base::error::{Code, Result};
use base::ids;
use base::store::{Store, row, sql};
use base::time::Time;
use metrics::gauge;
use mutants::ProcessMutant;
use tokio::sync::Mutex;
use tokio::time::{sleep, timeout};

use crate::app::{App, Service, Tasks};

const POLL_INTERVAL_MS: u64 = 250;
/// Added to the interval while no trip is blocked.
const IDLE_PAUSE: Duration = Duration::from_millis(750);
const CLUSTER_TIMEOUT: Duration = Duration::from_secs(5);

pub(crate) const SERVICE: Service = Service { tasks, ..Service::NONE };

#[derive(Default)]
pub struct Monitor {
    /// Keeps an older reading from replacing a newer one.
    refreshing: Mutex<()>,
    heartbeat: AtomicI64,
    invalidate: OnceLock<Box<dyn Fn() + Send + Sync>>,
}

impl Monitor {
    /// Registers a function that empties caches before trips are unblocked.
    pub fn on_change(&self, invalidate: impl Fn() + Send + Sync + 'static) {
        self.invalidate.get_or_init(|| Box::new(invalidate));
    }

    /// A database with a lower `cluster_history.heartbeat` has been restored.
    pub fn heartbeat(&self) -> i64 {
        self.heartbeat.load(Ordering::SeqCst)
    }
}

struct Stored {
    history: i64,
    changed_at: Time,
    heartbeat: i64,
    run: String,
    trips: i64,
}
row!(Stored: history, changed_at, heartbeat, run, trips);

impl Stored {
    async fn read(store: &Store) -> Result<Self> {
        sql!("SELECT * FROM cluster_history").one(&store.reader).await
    }
}

fn tasks(tasks: &mut Tasks<'_>) {
    tasks.every("the history check", POLL_INTERVAL_MS, poll);
}

async fn poll(app: App) -> Result<()> {
    if app.cluster.gate().blocked.is_empty() {
        sleep(IDLE_PAUSE).await;
    }
    refresh(&app).await?;
    let _refreshing = app.history.refreshing.lock().await;
    let update = "UPDATE cluster_history SET heartbeat = heartbeat + 1 RETURNING heartbeat";
    let heartbeat = sql!(update).count(&app.store.writer).await?;
    app.history.heartbeat.fetch_max(heartbeat, Ordering::SeqCst);
    Ok(())
}

/// Begins a reconciliation if either store was restored, and updates this process's gate.
#[base::boxed]
pub async fn refresh(app: &App) -> Result<()> {
    let _refreshing = app.history.refreshing.lock().await;
    // Read first, so that another process's progress cannot make the cluster look older.
    let stored = Stored::read(&app.store).await?;
    let known = stored.history.cast_unsigned();
    // Readiness reports an unreachable cluster.
    let reported = timeout(CLUSTER_TIMEOUT, read(app)).await;
    let (reported, is_usable) = reported.ok().and_then(Result::ok).unwrap_or((known, true));
    if reported > known && is_usable {
        begin(app, &stored, reported, "the cluster has a new history").await?;
    } else if stored.heartbeat < app.history.heartbeat() {
        begin(app, &stored, known, "the database was restored").await?;
    }
    app.history.heartbeat.store(stored.heartbeat, Ordering::SeqCst);
    load(app, (reported < known || reported > known && !is_usable).then_some(reported)).await
}

/// The cluster's history id, and whether this edge may store it. Records whether it is closed.
async fn read(app: &App) -> Result<(u64, bool)> {
    let view = own_cluster::view(app).await?;
    app.cluster.closure.record(view.closed);
    Ok((view.history, !view.drill || app.config.drill))
}

async fn read_usable(app: &App) -> Result<u64> {
    let (history, is_usable) = read(app).await?;
    is_usable.then_some(history).ok_or_else(|| Code::CONFLICT.error(REFUSED_DRILL))
}

/// Begins a reconciliation with the cluster's present history, even if that is an older one.
#[base::boxed]
pub async fn accept(app: &App) -> Result<()> {
    let _refreshing = app.history.refreshing.lock().await;
    let stored = Stored::read(&app.store).await?;
    let history = read_usable(app).await?;
    begin(app, &stored, history, "an operator has reported a restore").await?;
    own_cluster::accept(app).await?;
    load(app, None).await
}

/// Describes the change of history that [`accept`] would store, if any.
#[base::boxed]
pub async fn preview(app: &App) -> Result<Option<String>> {
    let known = Stored::read(&app.store).await?.history.cast_unsigned();
    let reported = read_usable(app).await?;
    let age = if reported > known { "a new" } else { "an older" };
    Ok((reported != known).then(|| {
        format!(
            "the cluster has {age} history, {reported}; \
            a real run stores it in place of {known} and reconciles the trips"
        )
    }))
}

/// Does nothing if another process has begun a reconciliation since `stored` was read.
async fn begin(app: &App, stored: &Stored, history: u64, cause: &str) -> Result<()> {
    let update = "UPDATE cluster_history SET run = $2, history = $3,
        changed_at = CASE WHEN history = $3 THEN changed_at ELSE $4 END WHERE run = $1";
    let run = ids::new();
    let mut tx = app.store.begin().await?;
    let update = sql!(update, stored.run, run, history.cast_signed(), Time::now());
    if update.execute(&mut *tx).await? == 0 {
        return Ok(());
    }
    if !ProcessMutant::SellsUnreconciled.is_planted() {
        blocked::add_recent(&mut tx, &run).await?;
    }
    let count =
        "UPDATE cluster_history SET trips = (SELECT COUNT(*) FROM blocked_trips) RETURNING trips";
    let trips = sql!(count).count(&mut *tx).await?;
    tx.commit().await?;
    tracing::warn!(history, trips, "{cause}; trips are blocked until they are reconciled");
    Ok(())
}

async fn load(app: &App, refused: Option<u64>) -> Result<()> {
    // In this order, the list has every trip that is blocked in that history.
    let Stored { history, changed_at, run, trips, .. } = Stored::read(&app.store).await?;
    let blocked = HashSet::from_iter(blocked::list(&app.store).await?);
    // The history id in use.
    gauge!("cluster_history").set(history as f64);
    // 1 while the cluster's history is older than the database's, or is a refused drill.
    gauge!("cluster_history_refused").set(u8::from(refused.is_some()));
    // Trips that this edge does not sell until they are reconciled.
    gauge!("restore_blocked_trips").set(blocked.len() as f64);
    let blocks_all = trips > 0 && blocked.len() as i64 >= trips;
    let history = history.cast_unsigned();
    let changed_at = (changed_at.0 > 0).then_some(changed_at);
    let is_other_cluster = own_cluster::is_other(app, history, refused.is_some()).await?;
    let gate = Gate { history, changed_at, refused, is_other_cluster, run, blocked, blocks_all };
    if gate == *app.cluster.gate() {
        return Ok(());
    }
    if let Some(invalidate) = app.history.invalidate.get() {
        invalidate();
    }
    app.cluster.set_gate(gate);
    if let (Some(_), Err(error)) = (refused, app.cluster.ensure_ready()) {
        tracing::error!(%error, "nothing is sold");
    }
    Ok(())
}
