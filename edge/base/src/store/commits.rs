//! The group commit of checkouts: the [`Writes`] of concurrent requests share one transaction.

use std::collections::HashSet;
use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use tokio::sync::watch;

use super::group_commit::{BatchWrite, GroupCommit, Slot};
use super::{Fault, Pool, Transaction, Writes};
use crate::error::{Error, Result};

/// A batch of this many requests shows that checkouts are queueing.
const BUSY_BATCH: usize = 8;
const BUSY_PERIOD: Duration = Duration::from_secs(1);
/// The lock timeout of batches after one has timed out: a frozen process can hold many orders.
const SHORT_LOCK_TIMEOUT: Duration = Duration::from_millis(5);

pub struct Commits {
    group: GroupCommit<Writer>,
}

struct Writer {
    priority_pool: Pool,
    pool: Pool,
    new_jobs: watch::Sender<()>,
    busy_until: Mutex<Instant>,
    short_locks_until: Mutex<Instant>,
    /// Under load, a batch has the statements of all earlier ones, so its text is prepared once.
    statements: Mutex<Writes>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Outcome {
    Written,
    Unmet,
    /// An earlier request of the batch writes the same row.
    Deferred,
}

/// Room for the writes of one request.
pub struct CommitSlot<'a>(Slot<'a, Writer>, &'a Commits);

impl Commits {
    pub(super) fn spawn(priority_pool: Pool, pool: Pool, new_jobs: watch::Sender<()>) -> Self {
        let writer = Writer {
            priority_pool,
            pool,
            new_jobs,
            busy_until: Mutex::new(Instant::now()),
            short_locks_until: Mutex::new(Instant::now()),
            statements: Mutex::default(),
        };
        Self { group: GroupCommit::spawn(writer) }
    }

    pub fn slot(&self) -> Result<CommitSlot<'_>> {
        Ok(CommitSlot(self.group.slot()?, self))
    }

    /// Completes when the writes are durable. Returns false, with none of them made, if one of
    /// their conditions does not hold.
    pub async fn write(&self, writes: Writes) -> Result<bool> {
        match self.slot()?.submit(writes).await {
            // A locked order says nothing about the health of this process.
            Err(error) if Fault::of(&error) == Some(Fault::Locked) => Err(error),
            written => self.group.progress.record(written),
        }
    }

    pub fn is_busy(&self) -> bool {
        self.group.writer.is_busy()
    }

    /// Fails if a batch has been running for `limit`, or the last write failed within that time.
    pub fn check(&self, limit: Duration) -> Result<()> {
        self.group.progress.check(limit)
    }
}

impl<'a> CommitSlot<'a> {
    /// Like [`Commits::write`], for new rows: a lock that stops those is an outage.
    pub async fn write(self, writes: Writes) -> Result<bool> {
        let progress = &self.1.group.progress;
        progress.record(self.submit(writes).await)
    }

    fn submit(self, writes: Writes) -> futures::future::BoxFuture<'a, Result<bool>> {
        Box::pin(async move {
            let Self(mut slot, commits) = self;
            let writes = Arc::new(writes);
            loop {
                match slot.write(writes.clone()).await? {
                    Outcome::Deferred => slot = commits.group.slot()?,
                    outcome => return Ok(outcome == Outcome::Written),
                }
            }
        })
    }
}

impl BatchWrite for Writer {
    type Item = Arc<Writes>;
    type Outcome = Outcome;

    async fn write(&self, batch: &[Arc<Writes>]) -> Result<Vec<Outcome>> {
        if batch.len() >= BUSY_BATCH {
            *self.busy_until.lock() = Instant::now() + BUSY_PERIOD;
        }
        let lock_timeout = match Instant::now() < *self.short_locks_until.lock() {
            true => SHORT_LOCK_TIMEOUT,
            false => self.pool.settings().timeouts.priority_lock,
        };
        self.commit(&self.priority_pool, lock_timeout, batch).await
    }

    /// One request can violate a constraint, or need a row that a frozen process has locked. Each
    /// is then written alone, so that only those concerned fail or wait.
    async fn recover(&self, writes: Arc<Writes>, error: Error) -> Result<Outcome> {
        let settings = self.pool.settings();
        let is_locked = |it: &Error| !settings.is_sqlite && Fault::of(it) == Some(Fault::Locked);
        if Fault::of(&error).is_some() && !is_locked(&error) {
            return Err(error);
        }
        let alone = [writes];
        let mut written = self.write(&alone).await;
        if written.as_ref().is_err_and(is_locked) {
            *self.short_locks_until.lock() = Instant::now() + BUSY_PERIOD;
            written = self.commit(&self.pool, settings.timeouts.lock, &alone).await;
        }
        Ok(written?[0])
    }
}

impl Writer {
    fn is_busy(&self) -> bool {
        Instant::now() < *self.busy_until.lock()
    }

    fn merge<'a>(&self, batch: impl Iterator<Item = &'a Writes>) -> Writes {
        let mut all = Writes::default();
        batch.for_each(|writes| all.merge(writes));
        if self.is_busy() {
            let mut statements = self.statements.lock();
            statements.add_statements(&all);
            all.add_statements(&statements);
        }
        all
    }

    /// Expects all conditions to hold. If one does not, starts again without its requests.
    async fn commit(
        &self,
        pool: &Pool,
        lock_timeout: Duration,
        batch: &[Arc<Writes>],
    ) -> Result<Vec<Outcome>> {
        let mut outcomes = vec![Outcome::Deferred; batch.len()];
        let mut left = disjoint(batch);
        left.iter().for_each(|&at| outcomes[at] = Outcome::Unmet);
        while !left.is_empty() {
            let all = self.merge(left.iter().map(|&at| &*batch[at]));
            let mut tx = Transaction::begin(pool, lock_timeout).await?;
            let Some(unmet) = all.try_run(&mut tx).await? else {
                tx.commit().await?;
                left.iter().for_each(|&at| outcomes[at] = Outcome::Written);
                self.new_jobs.send_if_modified(|()| all.has_table("jobs"));
                break;
            };
            tx.rollback().await?;
            if left.len() == 1 {
                break;
            }
            let is_met = unmet.probe(Transaction::begin(pool, lock_timeout).await?).await?;
            let before = left.len();
            left.retain(|&at| is_met(&batch[at]));
            if left.len() == before {
                return Err(Error::internal("a condition fails only within its batch"));
            }
        }
        Ok(outcomes)
    }
}

/// The requests that share no row with an earlier one, in the order in which all processes lock.
fn disjoint(batch: &[Arc<Writes>]) -> Vec<usize> {
    let mut taken = HashSet::new();
    let mut chosen = Vec::with_capacity(batch.len());
    for (at, writes) in batch.iter().enumerate() {
        if !writes.keys().any(|key| taken.contains(&key)) {
            taken.extend(writes.keys());
            chosen.push(at);
        }
    }
    chosen.sort_by_key(|&at| batch[at].keys().next());
    chosen
}
