//! An order under its row lock, and the effects that status changes are made of.

use std::collections::BTreeMap;

use client_sdk::ids::HoldId;

use super::bookings::{Booking, BookingStatus};
use super::events::{self, EventKind, OrderEvent};
use super::orders::{self, Order};
use crate::app::App;
use crate::error::Result;
use crate::fraud::checks;
use crate::notifications::Message;
use crate::orgs::usage::{self, Meter};
use crate::payments::records::{self as payments, Payment, PaymentStatus};
use crate::store::jobs::{Job, JobKind};
use crate::store::{Transaction, sql};
use crate::tickets;
use crate::time::Time;

/// Changes to `order` and their events are written on commit. Dropping it rolls back.
pub(crate) struct Locked<'a> {
    app: &'a App,
    pub(crate) tx: Transaction,
    pub(crate) order: Order,
    events: Vec<OrderEvent>,
}

impl<'a> Locked<'a> {
    pub(crate) async fn begin(app: &'a App, order: HoldId) -> Result<Self> {
        let mut tx = app.store.begin().await?;
        // SQLite has no SELECT … FOR UPDATE.
        let lock = sql!("UPDATE bookings SET status = status WHERE id = $1 RETURNING *", order);
        let first: Booking = lock.one(&mut *tx).await?;
        let bookings = match first.journey_id {
            None => vec![first],
            Some(_) => orders::select_journey(order).all(&mut *tx).await?,
        };
        Ok(Self { app, tx, order: Order::from_rows(order, bookings), events: Vec::new() })
    }

    pub(super) async fn commit(mut self) -> Result<()> {
        let update = "UPDATE bookings
            SET status = $2, payment_id = $3, expires_at = $4, refund_status = $5, end_reason = $6
            WHERE id = $1";
        for booking in &self.order.bookings {
            let Booking { id, status, payment_id, expires_at, refund_status, end_reason, .. } =
                booking;
            let update =
                sql!(update, id, status, payment_id, expires_at, refund_status, end_reason);
            update.execute(&mut *self.tx).await?;
        }
        events::append(&mut self.tx, self.events).await?;
        self.app.store.commit_jobs(self.tx).await
    }

    /// Logs an event for every booking, and moves them all to `status`.
    pub(super) fn advance(&mut self, event: Option<EventKind>, status: BookingStatus) {
        if let Some(kind) = event {
            self.log(kind);
        }
        self.order.bookings.iter_mut().for_each(|booking| booking.status = status);
    }

    pub(super) fn log(&mut self, kind: EventKind) {
        self.events
            .extend(self.order.bookings.iter().map(|booking| OrderEvent::new(kind, booking)));
    }

    pub(super) fn attach_payment(&mut self, id: &str) {
        self.order.bookings.iter_mut().for_each(|booking| booking.payment_id = Some(id.to_owned()));
    }

    /// Completes the sale: tickets, messages and metering.
    pub(super) async fn confirm(&mut self) -> Result<()> {
        self.advance(Some(EventKind::Confirmed), BookingStatus::Confirmed);
        if let Some(payment) = self.order.first().payment_id.clone() {
            self.set_payment(&payment, PaymentStatus::Success, None).await?;
        }
        // Sorted, so that two orders lock the counters in the same order.
        let mut sold = BTreeMap::<&str, u32>::new();
        for booking in &self.order.bookings {
            let message = Message::to_user("booking_confirmed", &booking.user_id);
            message.booking(booking.id).enqueue(self.app, &mut self.tx).await?;
            tickets::refresh(&mut self.tx, booking.id).await?;
            *sold.entry(&booking.tenant_id).or_default() += booking.quantity;
        }
        for (tenant, quantity) in sold {
            usage::add(&mut self.tx, tenant, Meter::TicketsSold, quantity).await?;
        }
        Ok(())
    }

    /// Frees the seats of the [affected](Order::affected) bookings and refunds what they cost.
    pub(super) async fn end(
        &mut self,
        only: Option<HoldId>,
        status: BookingStatus,
        reason: &str,
    ) -> Result<()> {
        let before = self.order.status();
        let ending = Vec::from_iter(self.order.affected(only).iter().map(|booking| booking.id));
        let expired = status == BookingStatus::Expired;
        let kind = if expired { EventKind::Expired } else { EventKind::Cancelled };
        let mut refund = None;
        for booking in &mut self.order.bookings {
            if !ending.contains(&booking.id) {
                continue;
            }
            self.events.push(OrderEvent::new(kind, booking));
            if booking.is_unpaid() {
                // The hoarding budget counts the time for which the seats were held.
                booking.expires_at = booking.expires_at.min(Time::now());
            } else {
                booking.refund_status = Some(PaymentStatus::Refunding);
                *refund.get_or_insert(0) += booking.amount;
            }
            if booking.status == BookingStatus::Confirmed {
                tickets::refresh(&mut self.tx, booking.id).await?;
            }
            booking.status = status;
            booking.end_reason = Some(reason.to_owned());
            Job::new(JobKind::ReleaseSeats, booking.id).enqueue(&mut self.tx).await?;
        }
        if matches!(before, BookingStatus::Confirming | BookingStatus::Review) {
            checks::withdraw(&mut self.tx, self.order.id()).await?;
        }
        match (refund, self.order.first().payment_id.clone()) {
            (Some(amount), Some(payment)) => self.refund(&payment, amount, reason).await,
            _ => Ok(()),
        }
    }

    pub(super) async fn release(&mut self) -> Result<()> {
        for booking in self.order.bookings.iter().filter(|booking| booking.has_ended()) {
            Job::new(JobKind::ReleaseSeats, booking.id).enqueue(&mut self.tx).await?;
        }
        Ok(())
    }

    /// Adds to what is due. The payment is `refunding` once all of it is.
    pub(super) async fn refund(&mut self, id: &str, amount: i64, reason: &str) -> Result<()> {
        let update = "UPDATE payments SET refund_due = refund_due + $2 WHERE id = $1 RETURNING *";
        let payment: Payment = sql!(update, id, amount).one(&mut *self.tx).await?;
        if payment.refund_due >= payment.amount {
            self.set_payment(id, PaymentStatus::Refunding, Some(reason)).await?;
        }
        Job::new(JobKind::RefundPayment, id).enqueue(&mut self.tx).await
    }

    /// Records that the provider has returned all that is due, and tells the buyer.
    pub(super) async fn settle_refund(&mut self, payment: &Payment) -> Result<()> {
        let update = "UPDATE payments SET refunded_amount = refund_due,
            status = CASE WHEN status = 'refunding' THEN 'refunded' ELSE status END WHERE id = $1";
        sql!(update, payment.id).execute(&mut *self.tx).await?;
        let is_due = |booking: &Booking| {
            booking.refund_status == Some(PaymentStatus::Refunding)
                && booking.payment_id.as_ref() == Some(&payment.id)
        };
        // A duplicate or late payment never paid for the seats.
        let is_surplus = !self.order.bookings.iter().any(is_due);
        for booking in self.order.bookings.iter_mut().filter(|it| is_surplus || is_due(it)) {
            self.events.push(OrderEvent::new(EventKind::Refunded, booking));
            let reason = if is_surplus {
                &payment.failed_reason
            } else {
                booking.refund_status = Some(PaymentStatus::Refunded);
                &booking.end_reason
            };
            let message = Message::to_user("payment_refunded", &booking.user_id)
                .booking(booking.id)
                .value("refund", booking.amount)
                .value("reason", reason);
            message.enqueue(self.app, &mut self.tx).await?;
        }
        Ok(())
    }

    pub(super) async fn payment(&mut self, id: &str) -> Result<Payment> {
        payments::get(&mut *self.tx, id).await
    }

    pub(super) async fn set_payment(
        &mut self,
        id: &str,
        status: PaymentStatus,
        reason: Option<&str>,
    ) -> Result<()> {
        let update = "UPDATE payments SET status = $2, failed_reason = $3 WHERE id = $1";
        sql!(update, id, status, reason).execute(&mut *self.tx).await.map(drop)
    }
}
