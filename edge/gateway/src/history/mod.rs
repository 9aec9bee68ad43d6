//! Notices a restore of the cluster or the database, and blocks the trips that have shows.
//!
//! A process calls the cluster only in the history that the database names. The transaction that
//! stores a new history also blocks the trips, so none is sold before the shop has reconciled it.
//!
//! The shop repairs a restored cluster by itself. A restored database lacks what it would need for
//! that, so the shop also halts: it moves no money and sends no message until staff have reconciled.

pub mod blocked;
pub mod counter;
pub mod lease;
mod marks;
pub mod mode;
mod own_cluster;

use std::collections::HashSet;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::Duration;

use base::cluster::{Gate, Halt, REFUSED_DRILL};
use base::config::Mode;
use base::error::{Code, Result};
use base::ids;
use base::store::{Store, row, sql};
use base::time::Time;
use metrics::gauge;
use mutants::ProcessMutant;
use tokio::sync::Mutex;
use tokio::time::{sleep, timeout};

use self::counter::Counter;
use crate::app::{App, Service, Tasks};

const POLL_INTERVAL_MS: u64 = 250;
/// Added to the interval while no trip is blocked.
const IDLE_PAUSE: Duration = Duration::from_millis(750);
const CLUSTER_TIMEOUT: Duration = Duration::from_secs(5);

pub(crate) const SERVICE: Service = Service { tasks, ..Service::NONE };

#[derive(Default)]
pub struct Monitor {
    pub counter: Counter,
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
    mode: String,
    counter: i64,
    counted_at: Time,
    behind: i64,
}
row!(Stored: history, changed_at, heartbeat, run, trips, mode, counter, counted_at, behind);

impl Stored {
    async fn read(store: &Store) -> Result<Self> {
        sql!("SELECT * FROM cluster_history").one(&store.reader).await
    }

    fn mode(&self) -> Option<Mode> {
        self.mode.parse().ok()
    }

    fn is_behind(&self) -> bool {
        self.behind != 0
    }

    fn halt(&self, app: &App) -> Option<Halt> {
        if let (Some(stored), Some(own)) = (self.mode(), app.config.mode())
            && stored != own
        {
            return Some(Halt::OtherMode);
        }
        if self.is_behind() {
            return Some(Halt::DatabaseBehind);
        }
        let is_unchecked = app.history.counter.awaits_comparison(self.history.cast_unsigned());
        is_unchecked.then_some(Halt::Unchecked)
    }
}

/// Why a reconciliation begins.
#[derive(Clone, Copy, PartialEq)]
enum Cause {
    NewHistory,
    DatabaseRestored,
    Operator,
}

fn tasks(tasks: &mut Tasks<'_>) {
    tasks.every("the history check", POLL_INTERVAL_MS, poll);
    counter::tasks(tasks);
}

async fn poll(app: App) -> Result<()> {
    let gate = app.cluster.gate();
    if gate.blocked.is_empty() && gate.halt != Some(Halt::Unchecked) {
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
    let history = if reported > known && is_usable { reported } else { known };
    if stored.heartbeat < app.history.heartbeat() {
        begin(app, &stored, history, Cause::DatabaseRestored).await?;
    } else if history != known {
        begin(app, &stored, history, Cause::NewHistory).await?;
    }
    app.history.heartbeat.store(stored.heartbeat, Ordering::SeqCst);
    let refused = (reported != history).then_some(reported);
    load(app, refused).await?;

    let gate = app.cluster.gate();
    let is_own_cluster = refused.is_none() && !gate.is_other_cluster;
    if is_own_cluster && gate.halt == Some(Halt::Unchecked) {
        match counter::compare(app).await {
            Ok(()) => load(app, None).await?,
            Err(error) => tracing::warn!(%error, "cannot compare the database with the cluster"),
        }
    }
    Ok(())
}

/// The cluster's history id, and whether this edge may store it. Records whether it is closed.
async fn read(app: &App) -> Result<(u64, bool)> {
    let view = own_cluster::view(app).await?;
    app.cluster.closure.record(view.closed);
    Ok((view.history, !view.drill || app.config.drill))
}

/// The cluster's history id. Fails if a live edge has reached a drill.
pub async fn read_usable(app: &App) -> Result<u64> {
    let (history, is_usable) = read(app).await?;
    is_usable.then_some(history).ok_or_else(|| Code::CONFLICT.error(REFUSED_DRILL))
}

/// Begins a reconciliation with the cluster's present history, even if that is an older one.
#[base::boxed]
pub async fn accept(app: &App) -> Result<()> {
    let _refreshing = app.history.refreshing.lock().await;
    let stored = Stored::read(&app.store).await?;
    let history = read_usable(app).await?;
    begin(app, &stored, history, Cause::Operator).await?;
    own_cluster::accept(app).await?;
    load(app, None).await?;
    counter::compare(app).await?;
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
async fn begin(app: &App, stored: &Stored, history: u64, cause: Cause) -> Result<()> {
    // A gateway's database has no orders to lose, and no command that would end a halt.
    let is_shop = app.history.counter.is_kept() || stored.mode().is_some();
    let behind = i64::from(is_shop && cause == Cause::DatabaseRestored);
    let update = "UPDATE cluster_history SET run = $2, history = $3,
        behind = CASE WHEN behind < $5 THEN $5 ELSE behind END,
        changed_at = CASE WHEN history = $3 THEN changed_at ELSE $4 END WHERE run = $1";
    let run = ids::new();
    let mut tx = app.store.begin().await?;
    let update = sql!(update, stored.run, run, history.cast_signed(), Time::now(), behind);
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
    let cause = match cause {
        Cause::NewHistory => "the cluster has a new history",
        Cause::DatabaseRestored => "the database was restored",
        Cause::Operator => "an operator has reported a restore",
    };
    tracing::warn!(history, trips, "{cause}; trips are blocked until they are reconciled");
    Ok(())
}

async fn load(app: &App, refused: Option<u64>) -> Result<()> {
    // In this order, the list has every trip that is blocked in that history.
    let stored = Stored::read(&app.store).await?;
    let halt = stored.halt(app);
    // The reconciliation continues from the cluster's counter, which can lack this process's last.
    if stored.is_behind() {
        app.cluster.seen_counter.store(0, Ordering::SeqCst);
    }
    let Stored { history, changed_at, run, trips, .. } = stored;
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
    let gate =
        Gate { history, changed_at, refused, is_other_cluster, run, blocked, blocks_all, halt };
    if gate == *app.cluster.gate() {
        return Ok(());
    }
    if let Some(invalidate) = app.history.invalidate.get() {
        invalidate();
    }
    let before = app.cluster.gate();
    app.cluster.set_gate(gate);
    let needs_operator = refused.is_some() || halt.is_some_and(|halt| halt != Halt::Unchecked);
    let is_new = (refused, halt) != (before.refused, before.halt);
    if needs_operator
        && is_new
        && let Err(error) = app.cluster.ensure_ready()
    {
        tracing::error!(%error, "nothing is sold");
    }
    Ok(())
}
