//! The job queue: jobs are written with the change that causes them and leased by any process.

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
    /// No longer used. Stored jobs of this kind become [`Self::FollowBooking`].
    EndBooking,
    /// Sends an e-mail.
    SendEmail,
    /// Sends an SMS.
    SendSms,
    /// Renders a booking's PDF ticket.
    RenderTicket,
    /// Erases the data of a deleted account.
    EraseUser,
    /// Makes a booking and its tickets follow the cluster.
    FollowBooking,
    /// Does the same for all bookings of a show.
    FollowShow,
    /// Sends new tickets after their key was revoked.
    ReissueTickets,
    /// Opens and updates the trips of a schedule.
    ApplySchedule,
    /// Previews or applies an uploaded timetable.
    RunImport,
    /// Compares waitlist entries with the cluster.
    CheckWaitlist,
    /// Runs queued reservations.
    PlaceReservations,
    /// Sends a sink's dead letters again.
    Redeliver,
    /// Reads a payment that no buyer waits for, and cancels an intent that is no longer needed.
    WatchPayment,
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
    /// The id of what it concerns, such as a payment, booking or user.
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

/// Unfinished jobs, dead letters first.
pub async fn list(store: &Store, state: Option<JobState>, limit: u32) -> Result<Vec<Job>> {
    let select = "SELECT * FROM jobs WHERE $1 IS NULL OR state = $1
        ORDER BY state, attempts DESC, run_at LIMIT $2";
    sql!(select, state, limit).all(&store.reader).await
}

/// Makes the dead letters that match both filters due again, and returns their number.
pub async fn retry(store: &Store, id: Option<&str>, kind: Option<JobKind>) -> Result<u64> {
    let update = "UPDATE jobs SET state = 'pending', attempts = 0, run_at = $3
        WHERE state = 'dead' AND ($1 IS NULL OR id = $1) AND ($2 IS NULL OR kind = $2)";
    sql!(update, id, kind, Time::now()).execute(&store.writer).await
}

pub async fn find(store: &Store, id: &str) -> Result<Option<Job>> {
    sql!("SELECT * FROM jobs WHERE id = $1", id).optional(&store.reader).await
}

pub async fn discard_dead(tx: &mut Transaction, kind: JobKind, subject: &str) -> Result<()> {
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
