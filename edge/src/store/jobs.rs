//! The outbox: jobs are written with the change that causes them and leased by any process.

use serde::{Deserialize, Serialize};
use sqlx::AssertSqlSafe;

use super::{Store, Transaction, row, sql, text_enum};
use crate::error::{Error, Result};
use crate::ids;
use crate::time::Time;

/// What a job does. Every kind is safe to run more than once.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum JobKind {
    /// Reads a payment from its provider.
    SyncPayment,
    /// Refunds an order whose fraud review was not decided in time.
    ExpireReview,
    /// Screens a paid order and confirms its bookings in the cluster.
    ConfirmBooking,
    /// Frees the seats of a booking that has ended.
    ReleaseSeats,
    /// Refunds a payment.
    RefundPayment,
    /// Ends and refunds a booking that the cluster has cancelled.
    EndBooking,
    /// Sends an e-mail.
    SendEmail,
    /// Sends an SMS.
    SendSms,
    /// Renders a booking's PDF ticket.
    RenderTicket,
    /// Erases the data of a deleted account.
    EraseUser,
}
text_enum!(JobKind);

/// Whether a job will run again without operator action.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum JobState {
    /// Scheduled or running.
    Pending,
    /// Out of retries.
    Dead,
}
text_enum!(JobState);

/// An unfinished saga step or notification.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct Job {
    /// The job's id.
    pub id: String,
    /// What it does.
    pub kind: JobKind,
    /// The id of its payment, booking or user.
    pub subject: String,
    /// The template of a notification.
    pub template: Option<String>,
    /// Whether it is a dead letter.
    pub state: JobState,
    /// How often it was started.
    pub attempts: u32,
    /// When it runs next.
    pub run_at: Time,
    /// Why the last attempt failed.
    pub last_error: Option<String>,
}
row!(Job: id, kind, subject, template, state, attempts, run_at, last_error);

/// The result of an attempt that did not fail.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Progress {
    Done,
    /// The provider is still working. Polling it does not use up retries.
    Waiting,
}

impl Job {
    pub(crate) fn new(kind: JobKind, subject: impl ToString) -> Self {
        Self {
            id: ids::new(),
            kind,
            subject: subject.to_string(),
            template: None,
            state: JobState::Pending,
            attempts: 0,
            run_at: Time::now(),
            last_error: None,
        }
    }

    pub(crate) async fn enqueue(self, tx: &mut Transaction) -> Result<()> {
        let insert =
            "INSERT INTO jobs (id, kind, subject, template, run_at) VALUES ($1, $2, $3, $4, $5)";
        let Self { id, kind, subject, template, run_at, .. } = self;
        sql!(insert, id, kind, subject, template, run_at).execute(&mut **tx).await.map(drop)
    }

    /// Enqueues a job that accompanies no other change.
    pub(crate) async fn submit(self, store: &Store) -> Result<()> {
        let mut tx = store.begin().await?;
        self.enqueue(&mut tx).await?;
        store.commit_jobs(tx).await
    }

    pub(crate) async fn complete(&self, store: &Store) -> Result<()> {
        sql!("DELETE FROM jobs WHERE id = $1", self.id).execute(&store.writer).await.map(drop)
    }

    /// Ends the lease, unless another worker has taken it over. No error resets the retry count.
    pub(crate) async fn reschedule(
        &self,
        store: &Store,
        state: JobState,
        run_at: Time,
        error: Option<&Error>,
    ) -> Result<()> {
        let update = "UPDATE jobs SET state = $3, run_at = $4, attempts = $5, last_error = $6
            WHERE id = $1 AND run_at = $2";
        let attempts = error.map_or(0, |_| self.attempts);
        let error = error.map(|error| error.to_string().replace(char::is_control, " "));
        let statement = sql!(update, self.id, self.run_at, state, run_at, attempts, error);
        statement.execute(&store.writer).await.map(drop)
    }
}

/// Leases the job of this kind that has been due for longest.
pub(crate) async fn lease(store: &Store, kind: JobKind, lease_ms: u64) -> Result<Option<Job>> {
    let locking = if store.is_sqlite { "" } else { "FOR UPDATE SKIP LOCKED" };
    let update = format!(
        "UPDATE jobs SET attempts = attempts + 1, run_at = $3 WHERE id = (
            SELECT id FROM jobs WHERE kind = $1 AND state = 'pending' AND run_at <= $2
            ORDER BY run_at LIMIT 1 {locking})
        RETURNING *"
    );
    let now = Time::now();
    sql!(AssertSqlSafe(update), kind, now, now.plus_ms(lease_ms)).optional(&store.writer).await
}

/// The text of a query for those of `kinds` that have a job due at `$1`.
pub(crate) fn due_kinds_query(kinds: impl Iterator<Item = JobKind>) -> String {
    let probes = kinds.map(|kind| {
        format!(
            "SELECT CAST('{kind}' AS TEXT) WHERE EXISTS (
                SELECT 1 FROM jobs WHERE kind = '{kind}' AND state = 'pending' AND run_at <= $1)"
        )
    });
    Vec::from_iter(probes).join(" UNION ALL ")
}

/// Unfinished jobs, dead letters first.
pub(crate) async fn list(store: &Store, state: Option<JobState>, limit: u32) -> Result<Vec<Job>> {
    let select = "SELECT * FROM jobs WHERE $1 IS NULL OR state = $1
        ORDER BY state, attempts DESC, run_at LIMIT $2";
    sql!(select, state, limit).all(&store.reader).await
}

/// Makes the dead letters that match both filters due again, and returns their number.
pub(crate) async fn retry(store: &Store, id: Option<&str>, kind: Option<JobKind>) -> Result<u64> {
    let update = "UPDATE jobs SET state = 'pending', attempts = 0, run_at = $3
        WHERE state = 'dead' AND ($1 IS NULL OR id = $1) AND ($2 IS NULL OR kind = $2)";
    sql!(update, id, kind, Time::now()).execute(&store.writer).await
}

/// The number of jobs in this state whose time has come.
pub(crate) async fn count_due(store: &Store, state: JobState) -> Result<i64> {
    let select = "SELECT COUNT(*) FROM jobs WHERE state = $1 AND run_at <= $2";
    sql!(select, state, Time::now()).count(&store.reader).await
}
