//! Ends every change: records what has really gone back, and keeps each deduction with the money
//! that it reduces, so that it reverses tax at that money's rate.

use std::collections::BTreeMap;

use client_sdk::ids::HoldId;

use super::{Account, Kind};
use crate::ids::PaymentId;
use crate::orders::Order;
use crate::orders::bookings::Booking;
use crate::orders::change::Change;
use crate::orders::events::EventKind;
use crate::orders::refunds::RefundState;
use crate::payments::records::Payment;

impl Order {
    /// By booking, what has gone back without completing a refund: its reversals, and what has
    /// arrived of the refunds that are still due.
    pub(in crate::orders) fn other_returns(&self) -> BTreeMap<HoldId, i64> {
        let mut amounts = BTreeMap::new();
        for payment in self.payments.iter().filter(|payment| payment.other_returns > 0) {
            let due = self
                .refunds
                .iter()
                .filter(|it| (it.payment_id, it.state) == (payment.id, RefundState::Due));
            due.for_each(|refund| *amounts.entry(refund.booking_id).or_default() += refund.amount);
            for booking in &self.bookings {
                let counts = |kind| matches!(kind, Kind::Owed | Kind::Reversed);
                *amounts.entry(booking.id).or_default() -=
                    self.ledger.sum(booking.id, Some(payment.id), counts);
            }
        }
        amounts
    }
}

impl Change {
    /// A second call posts nothing.
    pub(in crate::orders) fn balance(&mut self) {
        let captured = self.order.payments.iter().filter(|payment| payment.status.is_captured());
        for payment in Vec::from_iter(captured.cloned()) {
            for seller in
                Vec::from_iter(self.order.sellers_of(payment.id).into_iter().map(String::from))
            {
                self.place_goodwill(payment.id, &seller);
            }
            self.post_refunds(&payment);
            self.post_reversals(&payment);
        }
        let before = std::mem::replace(&mut self.other_returns, self.order.other_returns());
        for index in 0..self.order.bookings.len() {
            let booking = &self.order.bookings[index];
            let of = |all: &BTreeMap<HoldId, i64>| all.get(&booking.id).copied().unwrap_or(0);
            let amount = of(&self.other_returns) - of(&before);
            if amount != 0 {
                self.log(
                    EventKind::OtherReturn,
                    &Booking { quantity: 0, amount, ..booking.clone() },
                );
            }
        }
    }

    fn place_goodwill(&mut self, payment: PaymentId, seller: &str) {
        let own = self.order.bookings.iter().filter(|booking| booking.tenant_id == seller);
        let bookings = Vec::from_iter(own.map(|booking| booking.id));
        let total = -self.order.total(payment, Some(seller), |kind| kind == Kind::Goodwill);
        if total < 0 {
            // Staff have withheld goodwill after it had already reduced a refund. The sum is then
            // income, and no booking keeps a deduction.
            let mut left = -total;
            let first = Kind::Goodwill.of(bookings[0]);
            for account in bookings[1..].iter().map(|&booking| Kind::Goodwill.of(booking)) {
                let part = self.order.ledger.balance(account, payment).clamp(0, left);
                self.adjust(payment, account, part, first);
                left -= part;
            }
            return;
        }
        let is_income = |kind: Kind| kind.is_share() && kind != Kind::Goodwill;
        let parts = self.spread(payment, Kind::Goodwill, total, &bookings, is_income);
        for (&booking, part) in bookings.iter().zip(parts).skip(1) {
            self.adjust(payment, Kind::Goodwill.of(booking), -part, Kind::Goodwill.of(bookings[0]));
        }
    }

    /// What has arrived covers the complete refunds first, and the others in part.
    fn post_refunds(&mut self, payment: &Payment) {
        let mut covered = payment.covered();
        let mut owed = Vec::new();
        for state in [RefundState::Refunded, RefundState::Due] {
            for index in self.refunds_in(payment.id, state) {
                let refund = &self.order.refunds[index];
                owed.push((refund.booking_id, (refund.amount - covered).max(0)));
                covered = (covered - refund.amount).max(0);
            }
        }
        for booking in Vec::from_iter(self.order.bookings.iter().map(|booking| booking.id)) {
            let owed = owed.iter().filter(|it| it.0 == booking).map(|it| it.1).sum();
            self.adjust(payment.id, Kind::Owed.of(booking), owed, Kind::Provider.of(booking));
        }
    }

    /// The provider does not say which seller of a journey they concern, so the first bears them.
    fn post_reversals(&mut self, payment: &Payment) {
        let mut bookings = Vec::new();
        let purchase = self.order.purchase_of(payment.id);
        for is_own in [true, false] {
            let all = self.order.bookings.iter();
            bookings.extend(all.filter(|it| (it.purchase() == purchase) == is_own).map(|it| it.id));
        }
        let total = (payment.settled().returned() - payment.covered()).max(0);
        let parts = self.spread(payment.id, Kind::Reversed, total, &bookings, Kind::is_kept);
        for (booking, part) in bookings.into_iter().zip(parts) {
            self.adjust(payment.id, Kind::Reversed.of(booking), -part, Kind::Provider.of(booking));
        }
    }

    /// Divides a deduction among bookings, up to what each has in the accounts that it `reduces`.
    /// As much as possible stays where it is, and any excess goes to the first booking.
    fn spread(
        &self,
        payment: PaymentId,
        kind: Kind,
        mut left: i64,
        bookings: &[HoldId],
        reduces: impl Fn(Kind) -> bool,
    ) -> Vec<i64> {
        let ledger = &self.order.ledger;
        let mut parts = vec![0; bookings.len()];
        for may_grow in [false, true] {
            for (&booking, part) in bookings.iter().zip(&mut parts) {
                let room = ledger.sum(booking, Some(payment), &reduces);
                let present = -ledger.balance(kind.of(booking), payment);
                let most = if may_grow { room } else { room.min(present) };
                let more = (most - *part).clamp(0, left);
                *part += more;
                left -= more;
            }
        }
        parts[0] += left;
        parts
    }

    /// Posts the difference that gives `account` this balance.
    fn adjust(&mut self, payment: PaymentId, account: Account, balance: i64, against: Account) {
        self.post(payment, against, account, balance - self.order.ledger.balance(account, payment));
    }
}
