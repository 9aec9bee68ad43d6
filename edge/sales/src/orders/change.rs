//! The state changes of an order. They are pure: `locked.rs` stores the result and its effects.

use base::config::ProviderName;
use base::time::Time;
use client_sdk::ids::HoldId;

use super::Order;
use super::bookings::Booking;
use super::bookings::BookingStatus::{
    self, Cancelled, Confirmed, Confirming, Expired, Paying, Reserved, Review,
};
use super::events::{EventKind, OrderEvent};
use super::notices::Notice;
use super::refunds::{Refund, RefundState};
use super::tickets::{self, TicketState};
use crate::ids::PaymentId;
use crate::payments::records::{Payment, PaymentStatus};

pub(super) const CANCELLED: &str = "the booking was cancelled";
const SEATS_LOST: &str = "the seats were no longer available when the payment arrived";
const TOO_LATE: &str = "the payment arrived after the trip or show had ended";
/// The buyer is not told which rule matched.
const DENIED: &str = "the order could not be accepted";

/// An order, and what follows from the changes made to it.
pub struct Change {
    pub order: Order,
    pub(super) now: Time,
    pub(super) effects: Vec<Effect>,
    pub(super) events: Vec<OrderEvent>,
}

pub(super) enum Effect {
    ConfirmSeats,
    ReleaseSeats(HoldId),
    RenderTickets(HoldId),
    SyncPayment(PaymentId, Time),
    WatchPayment(PaymentId, Time),
    Refund(PaymentId),
    Announce(HoldId, Notice),
    MeterSale,
    WithdrawReviews,
}

impl Change {
    pub(super) fn new(order: Order, now: Time) -> Self {
        Self { order, now, effects: Vec::new(), events: Vec::new() }
    }

    /// The cluster has extended the holds until `expires_at`.
    pub(super) fn start_payment(&mut self, attempt: u32, provider: ProviderName, expires_at: Time) {
        if !self.order.first().is_unpaid() {
            return;
        }
        for booking in &mut self.order.bookings {
            booking.expires_at = booking.expires_at.max(expires_at);
        }
        let id = self.order.id().payment(attempt);
        if self.order.payment_mut(id).is_some() {
            return;
        }
        self.order.payments.push(Payment {
            id,
            tenant_id: self.order.first().tenant_id.clone(),
            booking_id: self.order.id(),
            attempt,
            status: PaymentStatus::Pending,
            amount: self.order.amount(),
            refund_due: 0,
            refunded_amount: 0,
            other_returns: 0,
            paid_manually: 0,
            provider_refunds: Vec::new(),
            disputes: Vec::new(),
            delayed_since: None,
            captured_amount: None,
            outside_credit: 0,
            unmarked_due: 0,
            refund_errors: 0,
            currency: self.order.first().currency.clone(),
            provider,
            transaction_id: None,
            client_secret: None,
            failed_reason: None,
            created_at: self.now,
        });
        self.advance((self.order.status() == Reserved).then_some(EventKind::Paying), Paying);
        self.attach(id);
        // Covers a lost webhook.
        self.effects.push(Effect::SyncPayment(id, expires_at));
    }

    pub(super) fn payment_failed(&mut self, id: PaymentId, reason: &str) {
        if let Some(payment) = self.order.payment_mut(id)
            && payment.status == PaymentStatus::Pending
        {
            (payment.status, payment.failed_reason) = (PaymentStatus::Failed, Some(reason.into()));
        }
    }

    /// The first capture pays for the order; any other is refunded, as is one with an `objection`.
    pub(super) fn payment_captured(&mut self, id: PaymentId, objection: Option<&str>) {
        let Some(payment) = self.order.payment_mut(id).filter(|it| !it.status.is_captured()) else {
            return;
        };
        (payment.status, payment.failed_reason) = (PaymentStatus::Processing, None);
        let objection = objection.or(match self.order.status() {
            Reserved | Paying => None,
            Confirming | Review | Confirmed => Some("the booking was paid twice"),
            Cancelled => Some(CANCELLED),
            Expired => Some(SEATS_LOST),
        });
        for booking in self.order.bookings.clone() {
            let priced = self.order.as_priced(booking);
            self.log(EventKind::Paid, &priced);
            if let Some(reason) = objection {
                self.refund(id, &priced, reason);
            }
        }
        if objection.is_none() {
            self.advance(None, Confirming);
            self.attach(id);
            self.cancel_intents();
            self.effects.push(Effect::ConfirmSeats);
        }
    }

    /// Records whether the cluster sold all of the order's seats.
    pub(super) fn seats_decided(&mut self, sold: bool, under_review: bool) {
        if self.order.status() != Confirming {
            // Bookings may have ended while this confirm was in flight.
            let ended = self.order.bookings.iter().filter(|booking| booking.has_ended());
            self.effects.extend(ended.map(|booking| Effect::ReleaseSeats(booking.id)));
        } else if self.order.bookings.iter().any(|booking| booking.ride.is_over(self.now)) {
            self.end(None, Expired, TOO_LATE);
        } else if !sold {
            self.end(None, Expired, SEATS_LOST);
        } else if under_review {
            self.advance(Some(EventKind::Review), Review);
        } else {
            self.confirm();
        }
    }

    /// Confirms again after the last review, because the seats may have been cancelled meanwhile.
    pub fn approve(&mut self) {
        if self.order.status() == Review {
            self.advance(None, Confirming);
            self.effects.push(Effect::ConfirmSeats);
        }
    }

    pub fn deny(&mut self) {
        self.cancel(None, DENIED);
    }

    /// Cancels the order, or `only` one of its bookings.
    pub(super) fn cancel(&mut self, only: Option<HoldId>, reason: &str) {
        self.end(only, Cancelled, reason);
    }

    pub(super) fn count_refund_errors(&mut self, id: PaymentId, count: u32) {
        if let Some(payment) = self.order.payment_mut(id) {
            payment.refund_errors += count;
        }
    }

    /// The job cancels an intent whose order is paid or has ended.
    fn cancel_intents(&mut self) {
        let open = self.order.payments.iter().filter(|payment| !payment.status.is_captured());
        self.effects.extend(open.map(|payment| Effect::WatchPayment(payment.id, self.now)));
    }

    fn confirm(&mut self) {
        self.advance(Some(EventKind::Confirmed), Confirmed);
        if let Some(payment) =
            self.order.first().payment_id.and_then(|id| self.order.payment_mut(id))
        {
            payment.status = PaymentStatus::Success;
        }
        for booking in &self.order.bookings {
            self.order.tickets.extend(tickets::issue(booking));
            self.effects.push(Effect::Announce(booking.id, Notice::Confirmed));
            self.effects.push(Effect::RenderTickets(booking.id));
        }
        self.effects.push(Effect::MeterSale);
    }

    /// Frees the seats of the [affected](Order::affected) bookings and refunds what they cost.
    fn end(&mut self, only: Option<HoldId>, status: BookingStatus, reason: &str) {
        if matches!(self.order.status(), Confirming | Review) {
            self.effects.push(Effect::WithdrawReviews);
        }
        if self.order.status() == Paying {
            self.cancel_intents();
        }
        let kind = if status == Expired { EventKind::Expired } else { EventKind::Cancelled };
        for mut booking in Vec::from_iter(self.order.affected(only).into_iter().cloned()) {
            self.log(kind, &booking);
            if booking.is_unpaid() {
                // The hoarding budget counts the time for which the seats were held.
                booking.expires_at = booking.expires_at.min(self.now);
            } else if let Some(payment) = booking.payment_id {
                booking.refund_status = Some(PaymentStatus::Refunding);
                self.refund(payment, &booking, reason);
            }
            if booking.status == Confirmed {
                self.effects.push(Effect::RenderTickets(booking.id));
            }
            for ticket in self.order.tickets.iter_mut().filter(|it| it.id.booking == booking.id) {
                ticket.state = TicketState::Void;
            }
            self.effects.push(Effect::ReleaseSeats(booking.id));
            self.replace(Booking { status, end_reason: Some(reason.to_owned()), ..booking });
        }
    }

    /// Makes the amount of `places` due. The payment is `refunding` once all of it is.
    pub(super) fn refund(&mut self, id: PaymentId, places: &Booking, reason: &str) {
        let Some(payment) = self.order.payment_mut(id) else { return };
        payment.refund_due += places.amount;
        if payment.refund_due >= payment.amount {
            (payment.status, payment.failed_reason) =
                (PaymentStatus::Refunding, Some(reason.into()));
        }
        let owed = payment.expected().owed();
        for issue in self.order.issues.iter_mut().filter(|issue| issue.payment_id == Some(id)) {
            if issue.is_open() && issue.kind.is_debt() {
                issue.amount = owed;
            }
        }
        self.order.refunds.push(Refund {
            id: self.order.id().refund(self.order.refunds.len()),
            payment_id: id,
            booking_id: places.id,
            quantity: places.quantity,
            amount: places.amount,
            reason: reason.to_owned(),
            state: RefundState::Due,
            returned_earlier: 0,
            delayed_since: None,
            transaction_id: None,
            created_at: self.now,
        });
        self.effects.push(Effect::Refund(id));
    }

    pub(super) fn replace(&mut self, booking: Booking) {
        if let Some(old) = self.order.bookings.iter_mut().find(|old| old.id == booking.id) {
            *old = booking;
        }
    }

    pub(super) fn log(&mut self, kind: EventKind, booking: &Booking) {
        self.events.push(OrderEvent::new(kind, booking, self.now));
    }

    /// Logs an event for every booking, and moves them all to `status`.
    fn advance(&mut self, event: Option<EventKind>, status: BookingStatus) {
        for booking in &mut self.order.bookings {
            self.events.extend(event.map(|kind| OrderEvent::new(kind, booking, self.now)));
            booking.status = status;
        }
    }

    pub(super) fn attach(&mut self, payment: PaymentId) {
        self.order.bookings.iter_mut().for_each(|booking| booking.payment_id = Some(payment));
    }
}
