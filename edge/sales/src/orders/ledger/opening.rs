//! Opens the ledger of an order of schema 29 or before from its rows. It is pure.
//!
//! Those releases did not record which payment funds a ticket. A ticket takes what was paid for
//! its seller's exchanges, then the order's first payment, and another seller's money only if those
//! have too little left. What then remains belongs to the buyer.

use std::cmp::Reverse;

use client_sdk::ids::HoldId;

use super::{Account, Kind};
use crate::ids::PaymentId;
use crate::orders::bookings::{Booking, BookingStatus};
use crate::orders::change::Change;
use crate::orders::issues::IssueKind;
use crate::orders::refunds::{Refund, RefundKind, RefundState};

const SHORT: &str = "an earlier refund was recorded as complete, but was not sent in full";

/// Money of a payment that no refund accounts for.
struct Source {
    payment: PaymentId,
    /// Set if it must stay with this seller, because that has granted goodwill from it.
    seller: Option<String>,
    amount: i64,
}

impl Change {
    /// Money that turns out to be owed waits for a decision by staff.
    pub(in crate::orders) fn open_ledger(&mut self) {
        self.order.status = self.order.representative().status;
        let before = self.order.payments.clone();
        // Their reports have the other returns under the first booking that each payment was for.
        self.other_returns.clear();
        for payment in &before {
            let booking = self.order.bookings_of(self.order.purchase_of(payment.id))[0].id;
            *self.other_returns.entry(booking).or_default() += payment.other_returns;
        }
        let overdrawn = self.cut_overdrafts();
        let mut sources = self.open_refunds();
        for (booking, account, amount) in self.claims() {
            self.fund(&mut sources, &booking, account, amount);
        }
        let mut debts = overdrawn;
        for Source { payment, amount, .. } in sources.into_iter().filter(|it| it.seller.is_none()) {
            self.open_surplus(payment, amount, &mut debts);
        }
        for (old, new) in before.iter().zip(self.order.payments.clone()) {
            let was_due = old.refund_due - old.refunded_amount;
            if old.status.is_captured() && new.settled().owed() > was_due.max(0) {
                self.open_debt(&new, IssueKind::Unbalanced, SHORT);
                self.settle(old);
            }
        }
    }

    /// A payment's refunds could exceed it, and the excess was then never sent. Returns the
    /// bookings that have lost money in this way, with the amounts.
    fn cut_overdrafts(&mut self) -> Vec<(HoldId, i64)> {
        let mut cuts = Vec::new();
        for index in (0..self.order.refunds.len()).rev() {
            let refund = self.order.refunds[index].clone();
            let Some(payment) = self.order.payment_mut(refund.payment_id) else { continue };
            let cut = (payment.refund_due - payment.amount).clamp(0, refund.amount);
            if cut == 0 || refund.state == RefundState::Withheld {
                continue;
            }
            payment.add_due(-cut, refund.kind == RefundKind::Goodwill);
            if refund.state == RefundState::Refunded {
                payment.refunded_amount -= cut;
                self.log_refund(&Refund { quantity: 0, amount: cut, ..refund.clone() }, -1);
            }
            self.order.refunds[index].amount -= cut;
            cuts.push((refund.booking_id, cut));
        }
        cuts
    }

    /// Posts the refunds as owed, and returns the money that is left for tickets and fees.
    fn open_refunds(&mut self) -> Vec<Source> {
        let captured = self.order.payments.iter().filter(|payment| payment.status.is_captured());
        let source = |payment, seller, amount| Source { payment, seller, amount };
        let mut sources = Vec::from_iter(captured.map(|it| source(it.id, None, it.amount)));
        let refunds = self.order.refunds.clone();
        let seller = |it: &Refund| self.order.booking(it.booking_id).map(|it| it.tenant_id.clone());
        let sellers = Vec::from_iter(refunds.iter().map(|refund| seller(refund).ok()));
        let mut offsets = Vec::from_iter(refunds.iter().map(|refund| refund.goodwill_offset));
        for (refund, seller) in refunds.iter().zip(&sellers) {
            let payment = refund.payment_id;
            let booking = refund.booking_id;
            let (target, mut goodwill) = match (refund.kind, refund.state) {
                (RefundKind::Goodwill, RefundState::Withheld) => continue,
                (RefundKind::Goodwill, _) => (Kind::Owed, refund.amount),
                (_, RefundState::Withheld) => (Kind::Withheld, 0),
                _ => (Kind::Owed, 0),
            };
            for (offset, _) in offsets.iter_mut().zip(&sellers).filter(|it| it.1 == seller) {
                let used = goodwill.min(*offset);
                goodwill -= used;
                *offset -= used;
            }
            self.post(payment, Kind::Goodwill.of(booking), target.of(booking), goodwill);
            self.post(
                payment,
                Kind::Provider.of(booking),
                target.of(booking),
                refund.amount - goodwill,
            );
            if let Some(own) = sources.iter_mut().find(|source| source.payment == payment) {
                own.amount -= refund.amount;
            }
            sources.push(source(payment, seller.clone(), goodwill));
        }
        // What is left of an offset belongs to goodwill that staff have withheld since.
        for (refund, offset) in refunds.iter().zip(offsets) {
            if let Ok(booking) = self.order.booking(refund.booking_id).cloned() {
                self.fund(&mut sources, &booking, Kind::Goodwill.of(booking.id), offset);
            }
        }
        sources
    }

    /// What the sellers have kept, newest first. Places without tickets come before all others,
    /// because only their own payment fits.
    fn claims(&self) -> Vec<(Booking, Account, i64)> {
        let mut claims = Vec::new();
        for booking in self.order.bookings.iter().rev() {
            let mut claim = |account, amount| claims.push((booking.clone(), account, amount));
            if matches!(booking.status, BookingStatus::Confirming | BookingStatus::Review) {
                let due = booking.exchange.as_ref().map_or(booking.amount, |it| it.amount_due);
                claim(Kind::Prepaid.of(booking.id), due);
            }
            for ticket in self.order.live_tickets(booking) {
                claim(ticket.id.into(), ticket.price);
            }
            let own = self.order.refunds.iter().filter(|refund| refund.booking_id == booking.id);
            claim(Kind::Fee.of(booking.id), own.map(|refund| refund.fee).sum());
        }
        claims.sort_by_key(|(_, account, _)| account.kind != Kind::Prepaid);
        claims
    }

    fn fund(&mut self, sources: &mut [Source], booking: &Booking, account: Account, mut due: i64) {
        let fits = |it: &&mut Source| match &it.seller {
            Some(seller) => *seller == booking.tenant_id && account.kind.is_share(),
            None => true,
        };
        let mut sources = Vec::from_iter(sources.iter_mut().filter(fits));
        sources.sort_by_cached_key(|it| {
            let paid_for = self.order.lead(self.order.purchase_of(it.payment));
            let is_shared = paid_for.exchange.is_none();
            let is_own = Some(it.payment) == booking.payment_id;
            let is_sellers = !is_shared && paid_for.tenant_id == booking.tenant_id;
            let is_prepayment = is_own && account.kind == Kind::Prepaid;
            Reverse((is_prepayment, it.seller.is_some(), is_sellers, is_shared, is_own))
        });
        for source in sources {
            let amount = source.amount.clamp(0, due);
            source.amount -= amount;
            due -= amount;
            self.post(source.payment, Kind::Provider.of(booking.id), account, amount);
        }
    }

    /// Owes it to the bookings whose refunds were cut, and any rest to the payment's own.
    fn open_surplus(&mut self, payment: PaymentId, mut left: i64, debts: &mut [(HoldId, i64)]) {
        let mut rest = (self.order.lead(self.order.purchase_of(payment)).id, left);
        for (id, debt) in debts.iter_mut().chain([&mut rest]) {
            let amount = left.min(*debt);
            if let Some(booking) = self.order.booking(*id).ok().filter(|_| amount > 0) {
                let places = Booking { quantity: 0, amount, ..booking.clone() };
                self.post(payment, Kind::Provider.of(*id), Kind::Owed.of(*id), amount);
                self.make_due(self.new_refund(payment, &places, SHORT));
                left -= amount;
                *debt -= amount;
            }
        }
    }
}
