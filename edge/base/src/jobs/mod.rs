//! The job queue: jobs are written with the change that causes them and leased by any process.
//!
//! A service declares each of its jobs as a [`Payload`] and registers a handler with a [`Policy`].
//! A process leases only the kinds for which it has a handler.

mod lease;
mod payload;
mod tasks;
pub mod timers;
pub mod worker;

pub use self::payload::{NewJob, Payload, Scheduled};
pub use self::tasks::{Policy, Runner, Tasks, UnderLoad};

use serde::{Deserialize, Serialize};

use crate::error::Result;
use crate::store::{Store, Transaction, row, sql, text_enum};
use crate::time::Time;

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

/// What a handler can know about its job besides the payload.
#[derive(Clone)]
pub struct Job {
    pub id: String,
    /// The [`Payload::KIND`].
    pub kind: String,
    pub subject: String,
    /// The template of a notification.
    pub template: Option<String>,
    pub state: JobState,
    /// How often it was started.
    pub attempts: u32,
    pub last_error: Option<String>,
}
row!(Job: id, kind, subject, template, state, attempts, last_error);

/// The result of an attempt that did not fail.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Progress {
    Done,
    /// There is more to do at that time. This does not use up retries.
    RunAt(Time),
}

impl Progress {
    /// For a job that waits for another service.
    pub fn waiting() -> Self {
        Self::RunAt(Time::now().plus_s(60))
    }
}

impl From<()> for Progress {
    fn from((): ()) -> Self {
        Self::Done
    }
}

/// Makes the dead letters that match both filters due again, and returns their number.
pub async fn retry(store: &Store, id: Option<&str>, kind: Option<&str>) -> Result<u64> {
    let update = "UPDATE jobs SET state = 'pending', attempts = 0, run_at = $3
        WHERE state = 'dead' AND ($1 IS NULL OR id = $1) AND ($2 IS NULL OR kind = $2)";
    sql!(update, id, kind, Time::now()).execute(&store.writer).await
}

pub async fn find(store: &Store, id: &str) -> Result<Option<Job>> {
    sql!("SELECT * FROM jobs WHERE id = $1", id).optional(&store.reader).await
}

pub async fn discard_dead(tx: &mut Transaction, kind: &str, subject: &str) -> Result<()> {
    let delete = "DELETE FROM jobs WHERE kind = $1 AND state = 'dead' AND subject = $2";
    sql!(delete, kind, subject).execute(&mut **tx).await.map(drop)
}

/// Deletes a job. An attempt that is running still finishes.
pub async fn discard(store: &Store, id: &str) -> Result<()> {
    sql!("DELETE FROM jobs WHERE id = $1", id).execute(&store.writer).await.map(drop)
}

/// The number of jobs that are due, running or waiting for a retry.
pub async fn count_backlog(store: &Store) -> Result<i64> {
    let select =
        "SELECT COUNT(*) FROM jobs WHERE state = 'pending' AND (run_at <= $1 OR attempts > 0)";
    sql!(select, Time::now()).count(&store.reader).await
}

/// The number of jobs in this state whose time has come.
pub async fn count_due(store: &Store, state: JobState) -> Result<i64> {
    let select = "SELECT COUNT(*) FROM jobs WHERE state = $1 AND run_at <= $2";
    sql!(select, state, Time::now()).count(&store.reader).await
}
