//! Status changes. Each is one transaction that also enqueues the jobs it makes necessary.

use client_sdk::ids::HoldId;

use super::bookings::{Booking, BookingStatus};
use crate::app::App;
use crate::config::ProviderName;
use crate::error::{Code, Result};
use crate::notifications::{self, Template};
use crate::payments::records::{self as payments, Payment, PaymentStatus};
use crate::store::jobs::{Job, JobKind};
use crate::store::{Transaction, sql};
use crate::time::Time;

/// A payment attempt for which the cluster has extended the hold.
pub(super) struct Attempt {
    pub(super) id: String,
    pub(super) number: u32,
    pub(super) provider: ProviderName,
    pub(super) expires_at: Time,
}

pub(super) fn ensure_payable(booking: &Booking) -> Result<()> {
    booking.ensure_live()?;
    if booking.is_unpaid() {
        Ok(())
    } else {
        Err(Code::CONFLICT.error("the booking is paid already"))
    }
}

pub(super) async fn payment_started(app: &App, booking: HoldId, attempt: &Attempt) -> Result<()> {
    let mut locked = Locked::begin(app, booking).await?;
    locked.booking.expires_at = locked.booking.expires_at.max(attempt.expires_at);
    ensure_payable(&locked.booking)?;
    let insert = "INSERT INTO payments
        (id, booking_id, attempt, status, amount, currency, provider, created_at)
        SELECT $2, id, $3, 'pending', amount, currency, $4, $5 FROM bookings WHERE id = $1
        ON CONFLICT DO NOTHING";
    let insert = sql!(insert, booking, attempt.id, attempt.number, attempt.provider, Time::now());
    if insert.execute(&mut *locked.tx).await? == 1 {
        locked.booking.status = BookingStatus::Paying;
        locked.booking.payment_id = Some(attempt.id.clone());
        // Covers a lost webhook.
        let sync =
            Job { run_at: attempt.expires_at, ..Job::new(JobKind::SyncPayment, &attempt.id) };
        sync.enqueue(&mut locked.tx).await?;
    }
    locked.commit().await
}

pub(super) async fn payment_failed(app: &App, payment: &Payment, reason: &str) -> Result<()> {
    let mut locked = Locked::begin(app, payment.booking_id).await?;
    if locked.payment_status(&payment.id).await? == PaymentStatus::Pending {
        locked.set_payment(&payment.id, PaymentStatus::Failed, Some(reason)).await?;
    }
    locked.commit().await
}

/// The first capture pays for the booking; any other is refunded, as is one with an `objection`.
pub(super) async fn payment_captured(
    app: &App,
    payment: &Payment,
    objection: Option<&str>,
) -> Result<()> {
    let mut locked = Locked::begin(app, payment.booking_id).await?;
    if locked.payment_status(&payment.id).await?.is_captured() {
        return Ok(());
    }
    let objection = objection.or(match locked.booking.status {
        BookingStatus::Reserved | BookingStatus::Paying => None,
        BookingStatus::Confirming | BookingStatus::Confirmed => Some("the booking was paid twice"),
        BookingStatus::Cancelled => Some(CANCELLED),
        BookingStatus::Expired => Some(SEATS_LOST),
    });
    if let Some(reason) = objection {
        locked.refund(&payment.id, reason).await?;
    } else {
        locked.booking.status = BookingStatus::Confirming;
        locked.booking.payment_id = Some(payment.id.clone());
        locked.set_payment(&payment.id, PaymentStatus::Processing, None).await?;
        Job::new(JobKind::ConfirmBooking, payment.booking_id).enqueue(&mut locked.tx).await?;
    }
    locked.commit().await
}

const CANCELLED: &str = "the booking was cancelled";
const SEATS_LOST: &str = "the seats were no longer available when the payment arrived";

/// Records whether the cluster sold the seats.
pub(super) async fn confirm_decided(app: &App, booking: HoldId, sold: bool) -> Result<()> {
    let mut locked = Locked::begin(app, booking).await?;
    match (locked.booking.status, locked.booking.payment_id.clone()) {
        (BookingStatus::Confirming, Some(payment)) if sold => {
            locked.booking.status = BookingStatus::Confirmed;
            locked.set_payment(&payment, PaymentStatus::Success, None).await?;
            locked.notify(Template::BookingConfirmed, &payment).await?;
        }
        (BookingStatus::Confirming, _) => locked.end(BookingStatus::Expired, SEATS_LOST).await?,
        // The booking ended while this confirm was in flight.
        _ if sold && locked.booking.has_ended() => locked.release().await?,
        _ => {}
    }
    locked.commit().await
}

pub(super) async fn cancel(app: &App, booking: HoldId) -> Result<()> {
    let mut locked = Locked::begin(app, booking).await?;
    if locked.booking.status == BookingStatus::Confirming {
        return Err(Code::CONFLICT.error("the booking is being confirmed; retry shortly"));
    }
    if !locked.booking.has_ended() {
        locked.end(BookingStatus::Cancelled, CANCELLED).await?;
    }
    locked.commit().await
}

pub(super) async fn payment_refunded(app: &App, payment: &Payment) -> Result<()> {
    let mut locked = Locked::begin(app, payment.booking_id).await?;
    if locked.payment_status(&payment.id).await? == PaymentStatus::Refunding {
        let reason = payment.failed_reason.as_deref();
        locked.set_payment(&payment.id, PaymentStatus::Refunded, reason).await?;
        locked.notify(Template::PaymentRefunded, &payment.id).await?;
    }
    locked.commit().await
}

/// A booking under its row lock. Changes to `booking` are written on commit.
struct Locked<'a> {
    app: &'a App,
    tx: Transaction,
    booking: Booking,
}

impl<'a> Locked<'a> {
    async fn begin(app: &'a App, id: HoldId) -> Result<Self> {
        let mut tx = app.store.begin().await?;
        // SQLite has no SELECT … FOR UPDATE.
        let lock = sql!("UPDATE bookings SET status = status WHERE id = $1 RETURNING *", id);
        Ok(Self { app, booking: lock.one(&mut *tx).await?, tx })
    }

    async fn commit(mut self) -> Result<()> {
        let update =
            "UPDATE bookings SET status = $2, payment_id = $3, expires_at = $4 WHERE id = $1";
        let Booking { id, status, payment_id, expires_at, .. } = self.booking;
        sql!(update, id, status, payment_id, expires_at).execute(&mut *self.tx).await?;
        self.app.store.commit_jobs(self.tx).await
    }

    /// Frees the seats and refunds the payment that paid for them, if any.
    async fn end(&mut self, status: BookingStatus, reason: &str) -> Result<()> {
        if let Some(payment) = self.booking.payment_id.clone().filter(|_| !self.booking.is_unpaid())
        {
            self.refund(&payment, reason).await?;
        }
        self.booking.status = status;
        self.release().await
    }

    async fn release(&mut self) -> Result<()> {
        Job::new(JobKind::ReleaseSeats, self.booking.id).enqueue(&mut self.tx).await
    }

    async fn refund(&mut self, payment: &str, reason: &str) -> Result<()> {
        self.set_payment(payment, PaymentStatus::Refunding, Some(reason)).await?;
        Job::new(JobKind::RefundPayment, payment).enqueue(&mut self.tx).await
    }

    async fn notify(&mut self, template: Template, payment: &str) -> Result<()> {
        notifications::enqueue(self.app, &mut self.tx, template, &self.booking.user_id, payment)
            .await
    }

    async fn payment_status(&mut self, id: &str) -> Result<PaymentStatus> {
        Ok(payments::get(&mut *self.tx, id).await?.status)
    }

    async fn set_payment(
        &mut self,
        id: &str,
        status: PaymentStatus,
        reason: Option<&str>,
    ) -> Result<()> {
        let update = "UPDATE payments SET status = $2, failed_reason = $3 WHERE id = $1";
        sql!(update, id, status, reason).execute(&mut *self.tx).await.map(drop)
    }
}
