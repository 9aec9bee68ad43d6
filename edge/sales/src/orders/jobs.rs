//! The jobs that an order's changes cause.

use base::job;
use base::jobs::{Job, Payload};
use base::store::{Store, sql};
use client_sdk::ids::HoldId;
use serde::{Deserialize, Serialize};

use super::successors::Link;
use crate::ids::{OrderId, PaymentId};
use crate::payments::SyncPayment;

job!(pub(crate) ConfirmBooking(OrderId) = "confirm_booking");
job!(pub(super) ReleaseSeats(HoldId) = "release_seats");
job!(pub(super) CompensateRide(HoldId) = "compensate_ride");
job!(pub(super) RefundPayment(PaymentId) = "refund_payment");
job!(
    /// Brings the booking's stored PDF up to date, or deletes it.
    pub RenderTicket(HoldId) = "render_ticket"
);

#[derive(Serialize, Deserialize)]
pub struct FollowBooking {
    #[serde(with = "base::ids::as_text")]
    pub booking: HoldId,
    /// When the feed says that the buyer lost places.
    pub ended_at_ms: Option<u64>,
    /// Set if the feed says that an exchange has replaced them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub replaced_by: Option<Link>,
}

impl FollowBooking {
    /// The job that also frees the places which have no ticket.
    pub(super) fn with_release(booking: HoldId) -> Self {
        Self { booking, ended_at_ms: None, replaced_by: None }
    }
}

impl Payload for FollowBooking {
    const KIND: &'static str = "follow_booking";

    fn subject(&self) -> String {
        self.booking.to_string()
    }
}

/// The trace of the reservation that a job concerns, if that was sampled.
pub async fn trace_context(store: &Store, job: &Job) -> Option<String> {
    if !client_sdk::trace::is_enabled() {
        return None;
    }
    // A settled payment is read again when its window ends, which would add minutes to each trace.
    let select = "SELECT traceparent FROM bookings WHERE traceparent IS NOT NULL AND id = COALESCE(
        (SELECT booking_id FROM payments WHERE id = $1 AND (status = 'pending' OR $2 = 0)), $1)";
    let only_pending = u32::from(job.kind == SyncPayment::KIND);
    // If the database is down, the job itself reports it.
    let (parent,) =
        sql!(select, job.subject, only_pending).optional(&store.reader).await.ok()??;
    Some(parent)
}
