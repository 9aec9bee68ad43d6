//! Status changes. Each is one transaction that also writes its events and enqueues its jobs.

use client_sdk::ids::HoldId;

use super::bookings::BookingStatus::{
    Cancelled, Confirmed, Confirming, Expired, Paying, Reserved, Review,
};
use super::events::EventKind;
use super::locked::Locked;
use super::orders::Order;
use crate::app::App;
use crate::config::ProviderName;
use crate::error::{Code, Result};
use crate::fraud::checks::{self, Check};
use crate::payments::records::{Payment, PaymentStatus};
use crate::store::jobs::{Job, JobKind};
use crate::store::sql;
use crate::time::Time;

pub(super) const CANCELLED: &str = "the booking was cancelled";
const SEATS_LOST: &str = "the seats were no longer available when the payment arrived";
/// The buyer is not told which rule matched.
const DENIED: &str = "the order could not be accepted";

/// A payment attempt for which the cluster has extended the holds.
pub(super) struct Attempt {
    pub(super) id: String,
    pub(super) number: u32,
    pub(super) provider: ProviderName,
    pub(super) expires_at: Time,
}

pub(super) fn ensure_payable(order: &Order) -> Result<()> {
    let booking = order.representative();
    booking.ensure_live()?;
    if booking.is_unpaid() {
        Ok(())
    } else {
        Err(Code::CONFLICT.error("the booking is paid already"))
    }
}

pub(super) async fn payment_started(app: &App, order: HoldId, attempt: &Attempt) -> Result<()> {
    let mut locked = Locked::begin(app, order).await?;
    for booking in &mut locked.order.bookings {
        booking.expires_at = booking.expires_at.max(attempt.expires_at);
    }
    ensure_payable(&locked.order)?;
    let insert = "INSERT INTO payments
        (id, booking_id, attempt, status, amount, currency, provider, created_at)
        SELECT $2, id, $3, 'pending', $6, currency, $4, $5 FROM bookings WHERE id = $1
        ON CONFLICT DO NOTHING";
    let Attempt { id, number, provider, expires_at } = attempt;
    let insert = sql!(insert, order, id, number, provider, Time::now(), locked.order.amount());
    if insert.execute(&mut *locked.tx).await? == 1 {
        let is_first = locked.order.status() == Reserved;
        locked.advance(is_first.then_some(EventKind::Paying), Paying);
        locked.attach_payment(id);
        // Covers a lost webhook.
        let sync = Job { run_at: *expires_at, ..Job::new(JobKind::SyncPayment, id) };
        sync.enqueue(&mut locked.tx).await?;
    }
    locked.commit().await
}

pub(super) async fn payment_failed(app: &App, payment: &Payment, reason: &str) -> Result<()> {
    let mut locked = Locked::begin(app, payment.booking_id).await?;
    if locked.payment(&payment.id).await?.status == PaymentStatus::Pending {
        locked.set_payment(&payment.id, PaymentStatus::Failed, Some(reason)).await?;
    }
    locked.commit().await
}

/// The first capture pays for the order; any other is refunded, as is one with an `objection`.
pub(super) async fn payment_captured(
    app: &App,
    payment: &Payment,
    objection: Option<&str>,
) -> Result<()> {
    let mut locked = Locked::begin(app, payment.booking_id).await?;
    if locked.payment(&payment.id).await?.status.is_captured() {
        return Ok(());
    }
    let objection = objection.or(match locked.order.status() {
        Reserved | Paying => None,
        Confirming | Review | Confirmed => Some("the booking was paid twice"),
        Cancelled => Some(CANCELLED),
        Expired => Some(SEATS_LOST),
    });
    locked.log(EventKind::Paid);
    if let Some(reason) = objection {
        locked.refund(&payment.id, payment.amount, reason).await?;
    } else {
        locked.advance(None, Confirming);
        locked.attach_payment(&payment.id);
        locked.set_payment(&payment.id, PaymentStatus::Processing, None).await?;
        Job::new(JobKind::ConfirmBooking, payment.booking_id).enqueue(&mut locked.tx).await?;
    }
    locked.commit().await
}

/// Records the fraud checks, unless a concurrent step has. Returns whether to go on confirming.
pub(super) async fn screened(app: &App, order: HoldId, results: &[Check]) -> Result<bool> {
    let mut locked = Locked::begin(app, order).await?;
    if locked.order.status() != Confirming {
        return Ok(false);
    }
    let denied = checks::insert(&mut locked.tx, results).await?;
    if denied {
        locked.end(None, Cancelled, DENIED).await?;
    }
    locked.commit().await.map(|()| !denied)
}

/// Records whether the cluster sold all of the order's seats.
pub(super) async fn confirm_decided(app: &App, order: HoldId, sold: bool) -> Result<()> {
    let mut locked = Locked::begin(app, order).await?;
    if locked.order.status() != Confirming {
        // Bookings may have ended while this confirm was in flight.
        locked.release().await?;
    } else if !sold {
        locked.end(None, Expired, SEATS_LOST).await?;
    } else if checks::is_pending(&mut locked.tx, order).await? {
        locked.advance(Some(EventKind::Review), Review);
    } else {
        locked.confirm().await?;
    }
    locked.commit().await
}

/// Continues an order after one of its pending checks was closed in the same transaction.
pub(crate) async fn review_decided(mut locked: Locked<'_>, approved: bool) -> Result<()> {
    let order = locked.order.id();
    if !approved {
        locked.end(None, Cancelled, DENIED).await?;
    } else if locked.order.status() == Review && !checks::is_pending(&mut locked.tx, order).await? {
        // The seats may have been cancelled in the cluster during the review.
        locked.advance(None, Confirming);
        Job::new(JobKind::ConfirmBooking, order).enqueue(&mut locked.tx).await?;
    }
    locked.commit().await
}

/// Cancels the order, or `only` one of its bookings.
pub(super) async fn cancel(
    mut locked: Locked<'_>,
    only: Option<HoldId>,
    reason: &str,
) -> Result<()> {
    locked.end(only, Cancelled, reason).await?;
    locked.commit().await
}

/// `payment` is as it was read before the provider was asked. If more has become due since, the
/// job that was enqueued then records both refunds.
pub(super) async fn payment_refunded(app: &App, payment: &Payment) -> Result<()> {
    let mut locked = Locked::begin(app, payment.booking_id).await?;
    let present = locked.payment(&payment.id).await?;
    if present.refund_due == payment.refund_due && present.awaits_refund() {
        locked.settle_refund(&present).await?;
    }
    locked.commit().await
}
