//! Stored jobs as the public API lists them. The queue itself knows a kind only by its name.

use base::error::Result;
use base::jobs::JobState;
use base::store::{Store, row, sql, text_enum};
use base::time::Time;
use serde::{Deserialize, Serialize};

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
    /// Checks a show's waitlist once its sale is no longer suspended.
    AwaitSale,
    /// Removes the former ids of parties that join a waitlist again.
    LeaveWaitlist,
    /// Hands a push message to the push service.
    SendPush,
    /// Refunds what a disrupted booking did not get, once its ride is over.
    CompensateRide,
    /// Replaces the ticket codes that went to an account's former address.
    ReplaceCodes,
}
text_enum!(JobKind);

/// Unfinished jobs, dead letters first.
pub(crate) async fn list(store: &Store, state: Option<JobState>, limit: u32) -> Result<Vec<Job>> {
    let select = "SELECT * FROM jobs WHERE $1 IS NULL OR state = $1
        ORDER BY state, attempts DESC, run_at LIMIT $2";
    sql!(select, state, limit).all(&store.reader).await
}
