//! The state changes of an order. They are pure: `effects.rs` turns the result into writes.

use std::collections::BTreeMap;

use base::config::ProviderName;
use base::jobs::Scheduled;
use base::time::Time;
use client_sdk::ids::HoldId;

use super::bookings::Booking;
use super::bookings::BookingStatus::{
    self, Cancelled, Confirmed, Confirming, Expired, Paying, Reserved, Review,
};
use super::events::{EventKind, OrderEvent};
use super::issues::questions::Question;
use super::ledger::Kind;
use super::notices::Notice;
use super::repayment::Retained;
use super::tickets::{self, TicketState};
use super::unsold::Unsold;
use super::{Order, Purchase};
use crate::ids::PaymentId;
use crate::payments::records::{Payment, PaymentMethod, PaymentStatus};
use crate::payments::statement::Intent;

pub(super) const CANCELLED: &str = "the booking was cancelled";
pub(super) const PAID_TWICE: &str = "the booking was paid twice";
const TOO_LATE: &str = "the payment arrived after the trip or show had ended";
/// The buyer is not told which rule matched.
const DENIED: &str = "the order could not be accepted";

/// An order, and what follows from the changes made to it.
pub struct Change {
    pub order: Order,
    pub(super) now: Time,
    pub(super) effects: Vec<Effect>,
    pub(super) events: Vec<OrderEvent>,
    /// The [other returns](Order::other_returns) that events have reported so far.
    pub(super) other_returns: BTreeMap<HoldId, i64>,
    /// A booking, and the fence of the hold whose places it now reflects.
    pub(super) followed: Option<(HoldId, i64)>,
    /// Describes, for staff, the standing tickets that this change has voided on a guess.
    pub(super) guess: Option<String>,
}

pub(super) enum Effect {
    ConfirmSeats,
    ReleaseSeats(HoldId),
    ReleaseSurplus(HoldId),
    CopyHolders(HoldId),
    RenderTickets(HoldId),
    SyncPayment(PaymentId, Time),
    WatchPayment(PaymentId, Time),
    Refund(PaymentId),
    /// Refunds what a disrupted booking has not got by then.
    Compensate(HoldId, Time),
    /// This change has done the job's work.
    WithdrawJob(Scheduled),
    Announce(HoldId, Notice),
    MeterSale,
    WithdrawReviews(Purchase),
    /// Ends the unpaid exchanges whose deadline has passed by then.
    EndExchanges(Time),
}

impl Change {
    pub(super) fn new(order: Order, now: Time) -> Self {
        let other_returns = order.other_returns();
        Self {
            order,
            now,
            effects: Vec::new(),
            events: Vec::new(),
            other_returns,
            followed: None,
            guess: None,
        }
    }

    /// The cluster has extended the holds until `expires_at`.
    pub(super) fn start_payment(
        &mut self,
        purchase: Purchase,
        attempt: u32,
        provider: ProviderName,
        expires_at: Time,
    ) {
        self.end_stale_exchanges();
        if !self.order.lead(purchase).is_unpaid() {
            return;
        }
        for booking in self.order.bookings_of_mut(purchase) {
            booking.expires_at = booking.expires_at.max(expires_at);
        }
        self.watch_deadline(purchase);
        let id = self.order.id().payment(attempt);
        if self.order.payment_mut(id).is_some() {
            return;
        }
        self.order.payments.push(Payment {
            id,
            tenant_id: self.order.lead(purchase).tenant_id.clone(),
            booking_id: self.order.id(),
            attempt,
            status: PaymentStatus::Pending,
            amount: self.order.amount_due(purchase),
            refund_due: 0,
            goodwill_due: 0,
            refunded_amount: 0,
            other_returns: 0,
            paid_manually: 0,
            provider_refunds: Vec::new(),
            disputes: Vec::new(),
            delayed_since: None,
            captured_amount: None,
            outside_credit: 0,
            unmarked_due: 0,
            refund_key_errors: 0,
            idempotency_key: Some(id.key_at(self.now)),
            currency: self.order.first().currency.clone(),
            method: PaymentMethod::Online,
            provider,
            transaction_id: None,
            client_secret: None,
            redirect_url: None,
            failed_reason: None,
            created_at: self.now,
        });
        for booking in self.order.bookings_of_mut(purchase) {
            booking.exchange.iter_mut().for_each(|exchange| exchange.attempts.push(attempt));
        }
        let is_first = self.order.lead(purchase).status == Reserved;
        self.advance(purchase, is_first.then_some(EventKind::Paying), Paying);
        self.attach(purchase, id);
        // Covers a lost webhook.
        self.effects.push(Effect::SyncPayment(id, expires_at));
    }

    /// Keeps the intent of a concurrent request that was first.
    pub(super) fn intent_created(&mut self, id: PaymentId, intent: &Intent) {
        if let Some(payment) = self.order.payment_mut(id).filter(|it| it.transaction_id.is_none()) {
            payment.transaction_id = Some(intent.id.clone());
            payment.client_secret.clone_from(&intent.client_secret);
            payment.redirect_url.clone_from(&intent.redirect_url);
            payment.status = PaymentStatus::Pending;
            payment.failed_reason = None;
        }
        // A cancellation, another payment or the deadline found no intent to cancel.
        let lead = self.order.lead(self.order.purchase_of(id));
        if !lead.is_unpaid() || lead.expires_at <= self.now {
            self.effects.push(Effect::WatchPayment(id, self.now));
        }
    }

    pub(super) fn payment_failed(&mut self, id: PaymentId, reason: &str) {
        if let Some(payment) = self.order.payment_mut(id)
            && payment.status == PaymentStatus::Pending
        {
            payment.status = PaymentStatus::Failed;
            payment.failed_reason = Some(reason.into());
        }
    }

    /// The first capture pays for a purchase; any other is refunded, as is one with an `objection`.
    pub(super) fn payment_captured(&mut self, id: PaymentId, objection: Option<&str>) {
        let Some(payment) = self.order.payment_mut(id).filter(|it| !it.status.is_captured()) else {
            return;
        };
        payment.status = PaymentStatus::Processing;
        payment.failed_reason = None;
        let mut left = payment.amount;
        let currency = payment.currency.clone();
        let purchase = self.order.purchase_of(id);
        self.end_stale_exchanges();
        let end_reason = self.order.lead(purchase).end_reason.clone();
        let objection = objection.or(match self.order.lead(purchase).status {
            Reserved | Paying => None,
            Confirming | Review | Confirmed => Some(PAID_TWICE),
            Cancelled => Some(CANCELLED),
            // The purchase has ended for a reason of its own, which applies to this payment too.
            Expired => Some(end_reason.as_deref().unwrap_or(Unsold::PlacesTaken.reason())),
        });
        let bookings = Vec::from_iter(self.order.bookings_of(purchase).into_iter().cloned());
        let last = bookings.last().map(|booking| booking.id);
        for booking in bookings {
            let booking = match purchase {
                Purchase::Original => self.order.as_priced(booking),
                Purchase::Exchange(_) => booking,
            };
            // The shares add up to the capture, also if that is not the price.
            let amount = if Some(booking.id) == last { left } else { booking.amount.min(left) };
            left -= amount;
            let priced = Booking { amount, currency: currency.clone(), ..booking };
            self.log(EventKind::Paid, &priced);
            let account = if objection.is_some() { Kind::Owed } else { Kind::Prepaid };
            self.post(id, Kind::Provider.of(priced.id), account.of(priced.id), priced.amount);
            if let Some(reason) = objection {
                self.make_due(self.new_refund(id, &priced, reason));
            }
        }
        if objection.is_none() {
            self.attach(purchase, id);
            self.accept(purchase);
        }
    }

    /// The purchase is paid for.
    pub(super) fn accept(&mut self, purchase: Purchase) {
        self.advance(purchase, None, Confirming);
        self.cancel_intents();
        self.effects.push(Effect::ConfirmSeats);
    }

    /// Records that the cluster has sold all of the purchase's seats, unless they are `unsold`. For
    /// an exchange in the cluster, it still only holds them.
    pub(super) fn seats_decided(
        &mut self,
        purchase: Purchase,
        unsold: Option<Unsold>,
        under_review: bool,
    ) {
        let lead = self.order.lead(purchase).clone();
        let bookings = self.order.bookings_of(purchase);
        if lead.status != Confirming {
            // Bookings may have ended while this confirm was in flight.
            let ended = bookings.iter().filter(|booking| booking.has_ended());
            self.effects.extend(ended.map(|booking| Effect::ReleaseSeats(booking.id)));
        } else if bookings.iter().any(|booking| booking.ride.is_over(self.now)) {
            self.end(purchase.booking(), Expired, TOO_LATE);
        } else if let Some(unsold) = unsold {
            self.end(purchase.booking(), Expired, unsold.reason());
        } else if under_review {
            for booking in self.order.bookings_of_mut(purchase) {
                booking.exchange.iter_mut().for_each(|exchange| exchange.was_reviewed = true);
            }
            self.advance(purchase, Some(EventKind::Review), Review);
        } else if purchase == Purchase::Original {
            self.confirm(purchase);
        } else {
            self.proceed_with_exchange(lead);
        }
    }

    /// Confirms again after the last review, because the seats may have been cancelled meanwhile.
    pub fn approve(&mut self, purchase: Purchase) {
        if self.order.lead(purchase).status == Review {
            self.advance(purchase, None, Confirming);
            self.effects.push(Effect::ConfirmSeats);
        }
    }

    pub fn deny(&mut self, purchase: Purchase) {
        self.cancel(purchase.booking(), DENIED);
    }

    /// Cancels the order, or `only` one of its bookings.
    pub(crate) fn cancel(&mut self, only: Option<HoldId>, reason: &str) {
        self.end(only, Cancelled, reason);
    }

    pub(super) fn count_refund_errors(&mut self, id: PaymentId, count: u32) {
        if let Some(payment) = self.order.payment_mut(id) {
            payment.refund_key_errors += count;
        }
    }

    /// The job cancels an intent whose purchase is paid or has ended.
    fn cancel_intents(&mut self) {
        let open = self.order.payments.iter().filter(|payment| !payment.status.is_captured());
        self.effects.extend(open.map(|payment| Effect::WatchPayment(payment.id, self.now)));
    }

    pub(super) fn confirm(&mut self, purchase: Purchase) {
        self.advance(purchase, Some(EventKind::Confirmed), Confirmed);
        let payment =
            self.order.lead(purchase).payment_id.and_then(|id| self.order.payment_mut(id));
        if let Some(payment) = payment.filter(|it| it.status == PaymentStatus::Processing) {
            payment.status = PaymentStatus::Success;
            // After a restore, their journals can only be applied once there are tickets.
            if !payment.provider_refunds.is_empty() {
                self.effects.push(Effect::WatchPayment(payment.id, self.now));
            }
        }
        for booking in Vec::from_iter(self.order.bookings_of(purchase).into_iter().cloned()) {
            let mut tickets = tickets::issue(&booking);
            booking.add_exchange_terms(&mut tickets);
            self.order.keep_check_ins(&booking, &mut tickets);
            let mut funds = self.order.funds(&[Kind::Prepaid.of(booking.id)]);
            for ticket in &tickets {
                self.spend(&mut funds, ticket.id.into(), ticket.price);
            }
            self.order.tickets.extend(tickets);
            // The ride may have been disrupted since it was priced.
            self.update_shortened_issue(&booking);
            self.schedule_compensation(&booking);
            self.effects.push(Effect::Announce(booking.id, Notice::Confirmed));
            self.effects.push(Effect::RenderTickets(booking.id));
        }
        if purchase == Purchase::Original {
            self.effects.push(Effect::MeterSale);
        }
    }

    /// Frees the seats of the [affected](Order::affected) bookings and refunds what they cost.
    fn end(&mut self, only: Option<HoldId>, status: BookingStatus, reason: &str) {
        for booking in Vec::from_iter(self.order.affected(only).into_iter().cloned()) {
            self.end_booking(booking, status, Retained::default(), reason);
        }
        self.end_stale_exchanges();
    }

    /// Returns what goes back to the buyer.
    pub(super) fn end_booking(
        &mut self,
        mut booking: Booking,
        status: BookingStatus,
        retained: Retained,
        reason: &str,
    ) -> i64 {
        let kind = if status == Expired { EventKind::Expired } else { EventKind::Cancelled };
        self.log(kind, &booking);
        let mut refund = 0;
        if booking.is_unpaid() {
            // The hoarding budget counts the time for which the seats were held.
            booking.expires_at = booking.expires_at.min(self.now);
        } else if booking.payment_id.is_some() {
            refund = self.repay(&booking, &self.order.live_tickets(&booking), retained, reason);
            booking.refund_status = Some(self.order.refund_status(&booking));
        }
        match booking.status {
            Paying => self.cancel_intents(),
            Confirming | Review => self.effects.push(Effect::WithdrawReviews(booking.purchase())),
            Confirmed => {
                self.effects.push(Effect::RenderTickets(booking.id));
                self.close_shortened_issue(booking.id);
                self.withdraw_questions(booking.id, &Question::ALL);
            }
            _ => {}
        }
        for ticket in self.order.tickets.iter_mut().filter(|it| it.id.booking == booking.id) {
            ticket.state = TicketState::Void;
        }
        self.effects.push(Effect::ReleaseSeats(booking.id));
        self.replace(Booking { status, end_reason: Some(reason.to_owned()), ..booking });
        if self.order.bookings.iter().all(Booking::has_ended) {
            self.order.status = self.order.first().status;
            // No statement of a provider will close a payment of nothing.
            let free = self.order.payments.iter_mut().filter(|payment| payment.amount == 0);
            free.for_each(|payment| payment.status = PaymentStatus::Refunded);
        }
        refund
    }

    pub(super) fn replace(&mut self, booking: Booking) {
        self.update_shortened_amount(&booking);
        if let Some(old) = self.order.bookings.iter_mut().find(|old| old.id == booking.id) {
            *old = booking;
        }
    }

    pub(super) fn log(&mut self, kind: EventKind, booking: &Booking) {
        self.events.push(OrderEvent::new(kind, booking, self.now));
    }

    /// Logs an event for every booking of the purchase, and moves them all to `status`.
    fn advance(&mut self, purchase: Purchase, event: Option<EventKind>, status: BookingStatus) {
        for booking in self.order.bookings_of_mut(purchase) {
            self.events.extend(event.map(|kind| OrderEvent::new(kind, booking, self.now)));
            booking.status = status;
        }
        if purchase == Purchase::Original {
            self.order.status = status;
        }
    }

    pub(super) fn attach(&mut self, purchase: Purchase, payment: PaymentId) {
        for booking in self.order.bookings_of_mut(purchase) {
            booking.payment_id = Some(payment);
        }
    }
}
