//! Decides how much goes back to the buyer, and from which of the order's payments. It is pure.

use base::error::{Error, Result};
use base::money;
use client_sdk::ids::HoldId;

use super::Order;
use super::bookings::{Booking, BookingStatus};
use super::change::{Change, Effect};
use super::refunds::{Refund, RefundKind, RefundState};
use crate::ids::PaymentId;
use crate::payments::records::PaymentStatus;

const GOODWILL: &str = "the seller granted a refund";

/// The parts of a price that do not go back. See the fields of [`Refund`].
#[derive(Clone, Copy, Default)]
pub(super) struct Retained {
    pub(super) kind: RefundKind,
    pub(super) fee: i64,
    pub(super) credit: i64,
}

impl Order {
    /// Those for the booking's places, without goodwill and without duplicate payments.
    pub(super) fn refunds_for(&self, id: HoldId) -> Vec<&Refund> {
        let own = self.booking(id).ok().and_then(|booking| booking.payment_id);
        let is_accepted = |payment| own == Some(payment) || self.is_funded_by(payment);
        let all = self.refunds.iter().filter(|refund| refund.booking_id == id);
        all.filter(|it| it.kind != RefundKind::Goodwill && is_accepted(it.payment_id)).collect()
    }

    /// What an organisation still has of the order's money. It cannot refund another's share.
    pub(crate) fn refundable(&self, tenant: &str) -> i64 {
        let sold = self.bookings.iter().filter(|it| it.status == BookingStatus::Confirmed);
        let mut kept: i64 = sold.filter(|it| it.tenant_id == tenant).map(|it| it.amount).sum();
        for refund in self.granted_refunds() {
            if self.booking(refund.booking_id).is_ok_and(|booking| booking.tenant_id == tenant) {
                kept += match refund.kind {
                    RefundKind::Goodwill => -refund.amount,
                    _ => refund.fee + refund.goodwill_offset,
                };
            }
        }
        kept.max(0)
    }

    fn granted_refunds(&self) -> impl Iterator<Item = &Refund> {
        let withdrawn = (RefundKind::Goodwill, RefundState::Withheld);
        self.refunds.iter().filter(move |refund| (refund.kind, refund.state) != withdrawn)
    }

    /// Splits an amount over the booking's own payment and then the others, newest first.
    fn shares(&self, booking: &Booking, own: PaymentId, amount: i64) -> Vec<(PaymentId, i64)> {
        let related = self.bookings.iter().rev().filter(|it| it.tenant_id == booking.tenant_id);
        let others = related.filter_map(|it| it.payment_id).filter(|id| self.is_funded_by(*id));
        let (mut shares, mut left) = (Vec::<(PaymentId, i64)>::new(), amount);
        for payment in [own].into_iter().chain(others).filter_map(|id| self.payment(id)) {
            let earlier = self.granted_refunds().filter(|it| it.payment_id == payment.id);
            let share = left.min(payment.amount - earlier.map(|it| it.amount).sum::<i64>());
            if share > 0 && shares.iter().all(|(id, _)| *id != payment.id) {
                shares.push((payment.id, share));
                left -= share;
            }
        }
        // Places that bring no money back are recorded too.
        if left > 0 || shares.is_empty() {
            shares.push((own, left));
        }
        shares
    }
}

impl Change {
    /// Refunds an amount and leaves the tickets as they are.
    pub(crate) fn grant_goodwill(&mut self, id: HoldId, amount: i64) -> Result<()> {
        let booking = self.order.booking(id)?.clone();
        let has_tickets = self.order.tickets_of(id).next().is_some();
        let most = if has_tickets { self.order.refundable(&booking.tenant_id) } else { 0 };
        if amount <= 0 {
            return Err(Error::invalid("amount", "must be more than zero"));
        } else if amount > most {
            let most = money::format(most, &booking.currency)?;
            return Err(Error::invalid("amount", format!("only {most} is left to refund")));
        }
        let retained = Retained { kind: RefundKind::Goodwill, ..Retained::default() };
        self.repay(&Booking { quantity: 0, amount, ..booking }, retained, GOODWILL);
        Ok(())
    }

    /// Refunds paid places, which the order must still include. Returns what goes back.
    pub(super) fn repay(&mut self, places: &Booking, retained: Retained, reason: &str) -> i64 {
        let Some(own) = places.payment_id else { return 0 };
        let Retained { kind, fee, credit } = retained;
        let owed = match &places.exchange {
            Some(exchange) if !exchange.completed => exchange.amount_due,
            _ => places.amount - fee - credit,
        };
        let total = match places.status {
            BookingStatus::Confirmed => owed.min(self.order.refundable(&places.tenant_id)),
            _ => owed,
        };
        let mut of_first = Some((places.quantity, fee, credit, owed - total));
        for (payment, amount) in self.order.shares(places, own, total) {
            let (quantity, fee, credit, goodwill_offset) = of_first.take().unwrap_or_default();
            let whole = self.new_refund(payment, places, reason);
            self.make_due(Refund { kind, quantity, amount, fee, credit, goodwill_offset, ..whole });
        }
        total
    }

    pub(super) fn new_refund(&self, payment: PaymentId, places: &Booking, reason: &str) -> Refund {
        let id = self.order.id().refund(self.order.refunds.len());
        Refund::new(id, payment, places, reason, self.now)
    }

    /// The payment is `refunding` once all of it is due. A refund of nothing is complete at once.
    pub(super) fn make_due(&mut self, refund: Refund) {
        if refund.amount == 0 {
            return self.order.refunds.push(Refund { state: RefundState::Refunded, ..refund });
        }
        let id = refund.payment_id;
        let Some(payment) = self.order.payment_mut(id) else { return };
        payment.refund_due += refund.amount;
        if payment.refund_due >= payment.amount {
            (payment.status, payment.failed_reason) =
                (PaymentStatus::Refunding, Some(refund.reason.clone()));
        }
        let owed = payment.expected().owed();
        for issue in self.order.issues.iter_mut().filter(|issue| issue.payment_id == Some(id)) {
            if issue.is_open() && issue.kind.is_debt() {
                issue.amount = owed;
            }
        }
        self.order.refunds.push(refund);
        self.effects.push(Effect::Refund(id));
    }
}
