//! Applies the provider's statement to an order. It is pure, and depends only on the present
//! state, so events can be late, repeated or missing.
//!
//! 1. A payment that is not captured takes the state of its intent, unless it has lapsed.
//! 2. A capture copies the provider's refunds and disputes. It buys places only if it has the right
//!    amount, and not all of it has gone back.
//! 3. If the last of the money has gone back without the shop, the tickets end, unless another
//!    payment has money for them or may replace this one.
//! 4. The order's refunds follow the balance. Those that it no longer covers are due again, and
//!    then those that it covers are complete.
//!
//! For example, a buyer pays 40.00 for seats 1A and 1B, and returns 1B for 20.00. A statement with
//! a successful refund of 20.00 completes the order's refund, and 1A stays valid. If a later
//! statement shows that refund as failed, the 20.00 are due again, and staff get an issue.

use base::time::Time;

use super::Order;
use super::bookings::{Booking, BookingStatus};
use super::change::{CANCELLED, Change, Effect};
use super::events::EventKind;
use super::issues::IssueKind;
use super::notices::Notice;
use super::refunds::{Refund, RefundKind, RefundState};
use crate::ids::PaymentId;
use crate::payments::records::{Payment, PaymentStatus};
use crate::payments::statement::{IntentState, Statement};

const CHARGED_BACK: &str = "the bank reversed the payment after a dispute";
const MIN_POLL_MS: i64 = 60_000;
const MAX_POLL_MS: i64 = 6 * 3_600_000;

impl Change {
    pub(super) fn payment_read(&mut self, id: PaymentId, read: &Statement) {
        self.close_issues(id, IssueKind::UnreadablePayment);
        let Some(payment) = self.order.payment_mut(id) else { return };
        let is_delayed = read.intent.state == IntentState::Processing;
        if is_delayed {
            payment.delayed_since.get_or_insert(self.now);
        } else {
            payment.delayed_since = None;
        }
        match &read.intent.state {
            IntentState::Captured => self.capture_read(id, read),
            // No other state undoes a recorded capture, or reopens a payment after its deadline.
            _ if payment.status.is_captured() => {}
            _ if payment.has_lapsed() => payment.lapse(),
            IntentState::Open | IntentState::Processing => {
                payment.status = PaymentStatus::Pending;
                payment.failed_reason = None;
            }
            IntentState::Declined(reason) => self.payment_failed(id, reason),
            IntentState::Cancelled => self.payment_failed(id, "The payment was cancelled."),
        }
        // The checkout then shows this attempt, and starts no other.
        let purchase = self.order.purchase_of(id);
        if is_delayed && self.order.lead(purchase).is_unpaid() {
            self.attach(purchase, id);
        }
        if let Some(payment) = self.order.payment(id)
            && let Some(at) = next_poll(payment, self.now)
        {
            self.effects.push(Effect::WatchPayment(id, at));
        }
    }

    fn capture_read(&mut self, id: PaymentId, read: &Statement) {
        self.replay(&read.journals);
        let is_with_staff = self.order.open_issues(id).any(|issue| issue.kind.is_debt());
        let Some(payment) = self.order.payment_mut(id) else { return };
        let before = payment.clone();
        payment.captured_amount = Some(read.intent.amount);
        payment.paid_manually = payment.paid_manually.max(read.intent.paid_manually);
        payment.provider_refunds.clone_from(&read.refunds);
        // The list is empty if the API key may not read it.
        if !read.disputes.is_empty() {
            payment.disputes.clone_from(&read.disputes);
        }
        let is_first_statement = before.captured_amount.is_none();
        if is_first_statement {
            payment.outside_credit = payment.unmarked_due;
        } else if is_with_staff {
            // A dashboard refund then replaces the failed one, and is not goodwill.
            let new = payment.outside_total() - before.outside_total();
            payment.outside_credit += new.clamp(0, before.expected().owed());
        }
        payment.outside_credit = payment.outside_credit.min(payment.outside_total());
        let old = before.expected();
        let new = payment.expected();
        let objection = if read.kept() == 0 {
            Some("the payment was refunded at the provider")
        } else if !read.intent.matches(payment) {
            Some("the amount paid differs from the price")
        } else {
            None
        };
        // Reports and messages must show what was paid, which may not be the order's price.
        if !payment.status.is_captured() {
            payment.amount = read.intent.amount;
            payment.currency.clone_from(&read.intent.currency);
        }
        self.payment_captured(id, objection);
        // The shop's own refund ends no other ticket, even if it takes the last of the money.
        let is_emptied = read.kept() == 0 && new.unrequested() > old.unrequested();
        if is_emptied && self.order.is_paid_by(id) && !self.order.may_be_replaced(id) {
            self.end_unfunded(id, new.charged_back > 0);
        }
        self.settle(&before);
        if self.order.differs_from(&read.journals) {
            self.hold_debt(id);
        }
    }

    /// Nothing is left of this payment. Tickets stay while another payment has money for them,
    /// because ending them would refund that money.
    pub(super) fn end_unfunded(&mut self, id: PaymentId, is_charged_back: bool) {
        let reason = if is_charged_back { CHARGED_BACK } else { CANCELLED };
        let order = &self.order;
        let purchase = order.purchase_of(id);
        let mut others =
            order.payments.iter().filter(|it| it.id != id && order.is_funded_by(it.id));
        if order.lead(purchase).is_open_exchange() {
            self.cancel(purchase.booking(), reason);
        } else if others.all(|payment| payment.expected().kept() <= 0) {
            self.void_order(reason);
        }
    }

    /// A refund has a message of its own. Tickets that bring none, such as free ones, need another.
    fn void_order(&mut self, reason: &'static str) {
        let sold = self.order.bookings.iter().filter(|it| it.status == BookingStatus::Confirmed);
        let sold = Vec::from_iter(sold.cloned());
        let known = self.order.refunds.len();
        self.cancel(None, reason);
        for booking in sold {
            let mut refunds = self.order.refunds[known..].iter();
            let has_refund = refunds.any(|it| it.booking_id == booking.id && it.amount > 0);
            if !has_refund {
                self.effects.push(Effect::Announce(booking.id, Notice::voided(&booking, reason)));
            }
        }
    }

    /// Makes the refunds, statuses, reports and issues follow the payment's balance.
    pub(super) fn settle(&mut self, before: &Payment) {
        let Some(mut payment) = self.order.payment(before.id).cloned() else { return };
        let covered = payment.covered();
        self.reopen_refunds(&mut payment, before, covered);
        self.complete_refunds(&mut payment, before, covered);
        payment.other_returns = (payment.settled().returned() - payment.refunded_amount).max(0);
        self.update_statuses(&mut payment);
        self.update_issues(before, &payment);
        self.announce_delays(&payment);
        // The provider refuses refunds during a dispute, so one that has waited is started here.
        let is_refund_unblocked = before.is_disputed() && self.order.amount_to_send(&payment) > 0;
        if is_refund_unblocked {
            self.effects.push(Effect::Refund(payment.id));
        }
        if let Some(stored) = self.order.payment_mut(payment.id) {
            *stored = payment;
        }
    }

    /// Tells the buyer once of each refund that waits for a dispute or for staff.
    pub(super) fn announce_delays(&mut self, payment: &Payment) {
        let is_held_up = self.order.amount_to_send(payment) != payment.expected().owed();
        // After a restore, the buyer may already have the money or other tickets.
        let is_debt_in_doubt = self.order.has_lost_action();
        if !is_held_up || is_debt_in_doubt {
            return;
        }
        for index in self.refunds_in(payment.id, RefundState::Due) {
            let refund = &mut self.order.refunds[index];
            // The shop has promised no refund for a chargeback that the bank has taken back.
            let was_promised = refund.reason != CHARGED_BACK;
            let was_announced = refund.delayed_since.is_some();
            if was_promised && !was_announced {
                refund.delayed_since = Some(self.now);
                let reason = refund.reason.clone();
                let disputed = payment.is_disputed();
                let notice = Notice::RefundDelayed { reason, disputed };
                self.effects.push(Effect::Announce(refund.booking_id, notice));
            }
        }
    }

    /// Takes first the refunds whose transaction has failed, then goodwill that a chargeback was
    /// counted for, and then the newest.
    fn reopen_refunds(&mut self, payment: &mut Payment, before: &Payment, covered: i64) {
        let mut done = self.refunds_in(payment.id, RefundState::Refunded);
        done.retain(|&index| self.order.refunds[index].amount > 0);
        done.sort_by_key(|&index| {
            let Refund { transaction_id, kind, returned_earlier, .. } = &self.order.refunds[index];
            let mut failed = payment.provider_refunds.iter().filter(|it| it.has_failed());
            let has_failed = failed.any(|it| Some(&it.id) == transaction_id.as_ref());
            (has_failed, *kind == RefundKind::Goodwill && *returned_earlier > 0)
        });
        // `covered` includes chargebacks, which cannot replace goodwill that has come back.
        let balance = payment.settled();
        let has_money_come_back = balance.returned() < before.settled().returned();
        if has_money_come_back && balance.owed() > 0 {
            let refunds = &self.order.refunds;
            let all = done.iter().filter(|&&at| refunds[at].kind == RefundKind::Goodwill);
            let mut goodwill = Vec::from_iter(all.map(|&at| (at, refunds[at].amount)));
            while goodwill.iter().map(|(_, amount)| amount).sum::<i64>() > balance.sent {
                let Some((index, _)) = goodwill.pop() else { break };
                done.retain(|&other| other != index);
                self.reopen_refund(payment, index);
            }
        }
        while payment.refunded_amount > covered {
            let Some(index) = done.pop() else { break };
            self.reopen_refund(payment, index);
        }
    }

    fn reopen_refund(&mut self, payment: &mut Payment, index: usize) {
        let refund = &mut self.order.refunds[index];
        refund.state = RefundState::Due;
        refund.returned_earlier = 0;
        refund.transaction_id = None;
        refund.delayed_since = None;
        payment.refunded_amount -= refund.amount;
        self.log_refund(&self.order.refunds[index].clone(), -1);
    }

    fn complete_refunds(&mut self, payment: &mut Payment, before: &Payment, covered: i64) {
        let done = self.refunds_in(payment.id, RefundState::Refunded);
        let earlier: i64 = done.iter().map(|&at| self.order.refunds[at].returned_earlier).sum();
        let balance = payment.settled();
        let mut unannounced = balance.sent - (payment.refunded_amount - earlier);
        let mut succeeded = payment.provider_refunds.iter().filter(|it| it.has_succeeded());
        let transaction = succeeded.rfind(|it| !before.provider_refunds.contains(it));
        for index in self.refunds_in(payment.id, RefundState::Due) {
            let refund = &mut self.order.refunds[index];
            // A chargeback covers the refunds for places, and no goodwill.
            let is_goodwill = refund.kind == RefundKind::Goodwill;
            let is_unsent = is_goodwill && unannounced < refund.amount && balance.owed() > 0;
            // A refund completes whole or not at all.
            let is_covered = payment.refunded_amount + refund.amount <= covered;
            if is_unsent || !is_covered {
                continue;
            }
            let amount = unannounced.clamp(0, refund.amount);
            let earlier = (refund.amount - amount).min(balance.returned() - balance.sent);
            unannounced -= amount;
            payment.refunded_amount += refund.amount;
            refund.state = RefundState::Refunded;
            refund.returned_earlier = earlier;
            refund.transaction_id = transaction.map(|it| it.id.clone());
            let notice = Notice::Refunded {
                amount,
                earlier,
                reason: refund.reason.clone(),
                payment: payment.id,
                goodwill: is_goodwill,
            };
            self.effects.push(Effect::Announce(refund.booking_id, notice));
            self.log_refund(&self.order.refunds[index].clone(), 1);
        }
    }

    fn update_statuses(&mut self, payment: &mut Payment) {
        for booking in self.order.bookings.clone() {
            let refund_status = if booking.refund_status.is_some() {
                Some(self.order.refund_status(&booking))
            } else {
                None
            };
            self.replace(Booking { refund_status, ..booking });
        }
        let refunds = self.order.refunds.iter().filter(|refund| refund.payment_id == payment.id);
        if matches!(payment.status, PaymentStatus::Refunding | PaymentStatus::Refunded) {
            payment.status = status_of(refunds);
        }
    }

    /// Positions in the order's refunds.
    pub(super) fn refunds_in(&self, payment: PaymentId, state: RefundState) -> Vec<usize> {
        let all = self.order.refunds.iter().enumerate();
        all.filter(|(_, it)| (it.payment_id, it.state) == (payment, state)).map(|it| it.0).collect()
    }

    pub(super) fn log_refund(&mut self, refund: &Refund, sign: i64) {
        let Refund { booking_id, quantity, amount, kind, .. } = *refund;
        let kind =
            if kind == RefundKind::Goodwill { EventKind::OtherReturn } else { EventKind::Refunded };
        if let Ok(booking) = self.order.booking(booking_id).cloned()
            && let Some(payment) = self.order.payment(refund.payment_id)
        {
            let currency = payment.currency.clone();
            self.log(kind, &Booking { quantity, amount: sign * amount, currency, ..booking });
        }
    }
}

impl Order {
    /// Of a booking that has ended after it was paid.
    pub(super) fn refund_status(&self, booking: &Booking) -> PaymentStatus {
        let refunds = self.refunds_for(booking.id);
        let keeps_whole_price =
            booking.amount > 0 && refunds.iter().all(|refund| refund.amount == 0);
        if keeps_whole_price {
            return PaymentStatus::Success;
        }
        status_of(refunds.into_iter())
    }
}

fn status_of<'a>(refunds: impl Iterator<Item = &'a Refund>) -> PaymentStatus {
    refunds.fold(PaymentStatus::Refunded, |status, refund| match (status, refund.state) {
        (PaymentStatus::Refunding, _) | (_, RefundState::Due) => PaymentStatus::Refunding,
        (_, RefundState::Withheld) => PaymentStatus::Success,
        (_, RefundState::Refunded) => status,
    })
}

/// Covers a lost event about anything undecided. The pause is its age, so it doubles each time.
fn next_poll(payment: &Payment, now: Time) -> Option<Time> {
    let refunds = payment.provider_refunds.iter().filter(|it| it.is_pending());
    let disputes = payment.disputes.iter().filter(|it| it.is_undecided());
    let starts = refunds.map(|it| it.created_at).chain(disputes.map(|it| it.created_at));
    let age_ms = now.0 - starts.chain(payment.delayed_since).max()?.0;
    Some(Time(now.0 + age_ms.clamp(MIN_POLL_MS, MAX_POLL_MS)))
}
