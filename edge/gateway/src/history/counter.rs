//! Tells a restored database from one whose edges were merely stopped.
//!
//! When orders change, the shop raises a counter: first in the database, then in the cluster. A
//! crash between the two writes, or a restore of the cluster, leaves the database ahead, and the
//! next comparison copies its value. Only a database that has lost changes can be behind.
//!
//! For example, the database is backed up at 7. An exchange raises both to 8. After the restore,
//! the edge reads 8 in the cluster and 7 in the database, and halts until staff have reconciled.

use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use base::cluster::{self, Halt};
use base::error::{Code, Error, Result};
use base::store::sql;
use base::time::Time;
use client_sdk::Client;
use tokio::sync::{Mutex, Notify};
use tokio::time::{Instant, timeout};

use super::marks::{self, Mark};
use super::{CLUSTER_TIMEOUT, Stored};
use crate::app::{App, Tasks};

const COMPARE_INTERVAL_MS: u64 = 1000;
/// During a sale, one raise covers all changes of this time.
const RAISE_INTERVAL_MS: u64 = 100;
/// Returns and refunds work while the cluster is down, so they wait only this long for it.
const WRITE_TIMEOUT: Duration = Duration::from_secs(2);

#[derive(Default)]
pub struct Counter {
    /// The shop's id. A gateway has none, and keeps no counter.
    shop: OnceLock<String>,
    last_raise: Mutex<Option<Raise>>,
    has_changes: Notify,
    /// Set from a failed write until the cluster answers again.
    is_cluster_silent: AtomicBool,
    /// The history in which this process has compared the two stores.
    compared_in: parking_lot::Mutex<Option<u64>>,
}

struct Raise {
    started_at: Instant,
    counter: i64,
}

impl Counter {
    pub fn keep_for(&self, shop: String) {
        self.shop.get_or_init(|| shop);
    }

    /// Has the counter raised in the background.
    pub fn raise_soon(&self) {
        self.has_changes.notify_one();
    }

    pub(super) fn is_kept(&self) -> bool {
        self.shop.get().is_some()
    }

    pub(super) fn awaits_comparison(&self, history: u64) -> bool {
        self.is_kept() && *self.compared_in.lock() != Some(history)
    }

    fn mark(&self, counter: i64) -> Mark {
        Mark { shop: self.shop.get().cloned().unwrap_or_default(), counter }
    }

    fn is_own(&self, mark: &Mark) -> bool {
        self.shop.get() == Some(&mark.shop)
    }
}

pub(super) fn tasks(tasks: &mut Tasks<'_>) {
    if tasks.app.history.counter.is_kept() {
        tasks.every("raising the shop's counter", RAISE_INTERVAL_MS, raise_after_changes);
        tasks.every("comparing the shop's counter", COMPARE_INTERVAL_MS, compare_if_agreed);
    }
}

async fn raise_after_changes(app: App) -> Result<()> {
    app.history.counter.has_changes.notified().await;
    app.cluster.until_agreed().await;
    raise(&app).await.inspect_err(|_| app.history.counter.raise_soon())
}

/// Another copy of the database can overtake this one at any time.
async fn compare_if_agreed(app: App) -> Result<()> {
    app.cluster.until_agreed().await;
    match compare(&app).await {
        // Readiness reports that.
        Err(error) if error.is_outage() => Ok(()),
        result => result,
    }
}

/// Call this before a change that must not be lost unnoticed. Fails unless the shop may act.
/// Concurrent callers share one raise.
#[base::boxed]
pub async fn raise(app: &App) -> Result<()> {
    // The reconciliation goes on, and raises the counter when it has finished.
    if app.cluster.gate().ensure_agreed().is_err() {
        return app.cluster.ensure_agreed();
    }
    let own = &app.history.counter;
    let asked_at = Instant::now();
    let mut last = own.last_raise.lock().await;
    if last.as_ref().is_some_and(|last| last.started_at > asked_at) {
        return Ok(());
    }
    let started_at = Instant::now();
    let update = "UPDATE cluster_history SET counter = counter + 1, counted_at = $2
        WHERE behind = 0 AND counter >= $1 RETURNING counter";
    let update = sql!(update, app.cluster.seen_counter.load(Ordering::SeqCst), Time::now());
    let Some((counter,)) = update.optional::<(i64,)>(&app.store.writer).await? else {
        halt_if_behind(app).await?;
        return Err(Halt::DatabaseBehind.into());
    };
    app.cluster.seen_counter.fetch_max(counter, Ordering::SeqCst);
    let previous = last.replace(Raise { started_at, counter });
    // The next comparison writes what is left out here.
    if own.is_cluster_silent.load(Ordering::SeqCst) {
        return Ok(());
    }
    let replace = async {
        let client = app.cluster.current();
        own.mark(counter).write(client).await?;
        match previous {
            Some(previous) if previous.counter < counter => {
                own.mark(previous.counter).delete(client).await
            }
            _ => Ok(()),
        }
    };
    if !matches!(timeout(WRITE_TIMEOUT, replace).await, Ok(Ok(()))) {
        own.is_cluster_silent.store(true, Ordering::SeqCst);
    }
    Ok(())
}

/// Halts the shop if the cluster is ahead, and otherwise brings the cluster up to date.
#[base::boxed]
pub(super) async fn compare(app: &App) -> Result<()> {
    let own = &app.history.counter;
    let history = app.cluster.gate().history;
    let client = app.cluster.in_history(history);
    let is_first = own.awaits_comparison(history);
    let needs_leader = is_first || own.is_cluster_silent.load(Ordering::SeqCst);
    let mut marks = read(client, needs_leader).await?;
    own.is_cluster_silent.store(false, Ordering::SeqCst);
    marks.retain(|mark| own.is_own(mark));
    let highest = marks.iter().map(|mark| mark.counter).max().unwrap_or(0);
    app.cluster.seen_counter.fetch_max(highest, Ordering::SeqCst);
    let stored = halt_if_behind(app).await?;
    *own.compared_in.lock() = Some(history);
    // A cluster that takes no writes must not delay the first result.
    if stored.is_behind() || is_first {
        return Ok(());
    }
    if stored.counter > highest {
        own.mark(stored.counter).write(client).await?;
    }
    for outdated in marks.iter().filter(|mark| mark.counter < highest) {
        outdated.delete(client).await?;
    }
    Ok(())
}

/// With `needs_leader`, fails instead of reading a replica that has yet to apply its log.
async fn read(client: &Client, needs_leader: bool) -> Result<Vec<Mark>> {
    let read = async {
        if needs_leader {
            Box::pin(cluster::reach_leader(client, marks::SHARD)).await?;
        }
        marks::list(client).await
    };
    timeout(CLUSTER_TIMEOUT, read).await.map_err(|_| Error::timed_out())?
}

/// Call this after reading what is to be sent. A restore under a running edge brings sent messages
/// back, up to a second before the next comparison.
pub(crate) async fn ensure_current(app: &App) -> Result<()> {
    if halt_if_behind(app).await?.is_behind() {
        return Err(Halt::DatabaseBehind.into());
    }
    Ok(())
}

async fn halt_if_behind(app: &App) -> Result<Stored> {
    loop {
        // In this order, another process's progress cannot make the database look older.
        let seen = app.cluster.seen_counter.load(Ordering::SeqCst);
        let stored = Stored::read(&app.store).await?;
        if stored.is_behind() || stored.counter >= seen {
            return Ok(stored);
        }
        let history = stored.history.cast_unsigned();
        super::begin(app, &stored, history, super::Cause::DatabaseRestored).await?;
    }
}

/// Ends the halt of a database that staff have reconciled in `run`, unless trips are still blocked.
#[base::boxed]
pub async fn resume(app: &App, run: &str) -> Result<()> {
    let marks = read(app.cluster.current(), true).await?;
    let own = marks.iter().filter(|mark| app.history.counter.is_own(mark));
    let highest = own.map(|mark| mark.counter).max().unwrap_or(0);
    let update = "UPDATE cluster_history
        SET behind = 0, counter = CASE WHEN counter < $2 THEN $2 ELSE counter END
        WHERE run = $1 AND NOT EXISTS (SELECT 1 FROM blocked_trips)";
    sql!(update, run, highest).execute(&app.store.writer).await?;
    super::refresh(app).await?;
    raise(app).await
}

/// When the database last recorded a change of an order. After a restore, later ones are lost.
pub async fn last_change(app: &App) -> Result<Option<Time>> {
    let counted_at = Stored::read(&app.store).await?.counted_at;
    Ok((counted_at.0 > 0).then_some(counted_at))
}

/// Refuses a database without orders if the cluster has those of another, as when the database's
/// volume is not mounted.
#[base::boxed]
pub async fn ensure_not_replaced(app: &App) -> Result<()> {
    if app.config.new_shop || Stored::read(&app.store).await?.counter > 0 {
        return Ok(());
    }
    // The nodes may be starting too, so this takes the client's whole deadline.
    Box::pin(cluster::reach_leader(&app.cluster.client, marks::SHARD)).await?;
    let marks = marks::list(&app.cluster.client).await?;
    // A backup from before the first order is an ordinary restore.
    if marks.iter().any(|mark| app.history.counter.is_own(mark)) {
        return Ok(());
    }
    let Some(Mark { shop, .. }) = marks.first() else { return Ok(()) };
    Err(Code::CONFLICT.error(format!(
        "the database has no orders, but the cluster has those of the shop {shop}; check \
        edge.database_url and its volume, or restore that shop's database; to start another shop \
        on this cluster, set edge.new_shop = true"
    )))
}
