//! Opens an order's issues, and closes those whose cause is gone. It is pure.
//!
//! After each change of a payment's balance, the rules apply in this order:
//!
//! 1. A refund that has just failed opens a debt if money is owed. If it was made in the provider's
//!    dashboard and nothing is owed, it is failed goodwill.
//! 2. A chargeback that shrinks opens a debt if money is then owed.
//! 3. The open debt takes the amount that is owed, and closes at zero.
//! 4. Disputes, refunds that stay pending and overpayments have an issue while their cause lasts.
//!
//! An issue's id derives from its cause, so one that is closed never opens again. A dispute that
//! returns to an earlier state is a new cause.
//!
//! For example, the shop owes 20.00 for seat 1A, and the bank rejects the refund. That opens a
//! `refund_failed` issue of 20.00, and the shop sends nothing more. Staff then refund 15.00 in the
//! dashboard, and the issue shows 5.00. It closes when they refund the rest.

use base::{ids, money, tenant};

use super::{IssueKind, PaymentIssue};
use crate::ids::PaymentId;
use crate::orders::bookings::Booking;
use crate::orders::change::{Change, Effect};
use crate::orders::{Order, tickets};
use crate::payments::records::Payment;
use crate::payments::statement::{DisputeState, ProviderRefund, ProviderRefundState};

const MAX_PENDING_S: u32 = 7 * 86_400;
const LOST_ACTION: &str = "a restore may have lost a return, an exchange or a payout; before you \
    refund, check the till, the return fee, and whether the buyer has travelled on other tickets";

/// The cause of an issue.
struct Cause {
    kind: IssueKind,
    /// Identifies it within the payment and kind, so that a dismissed issue stays closed.
    key: String,
    amount: i64,
    detail: String,
}

impl Order {
    pub(in crate::orders) fn open_issues(
        &self,
        id: PaymentId,
    ) -> impl Iterator<Item = &PaymentIssue> {
        self.issues.iter().filter(move |issue| issue.payment_id == Some(id) && issue.is_open())
    }

    pub(in crate::orders) fn has_lost_action(&self) -> bool {
        self.issues.iter().any(|issue| issue.kind == IssueKind::LostAction && issue.is_open())
    }

    /// A bank that has rejected one refund would reject the next, so staff decide first.
    pub(in crate::orders) fn amount_to_send(&self, payment: &Payment) -> i64 {
        let needs_staff = |kind: IssueKind| kind.is_debt() && kind != IssueKind::RefundNotSent;
        let is_with_staff = self.open_issues(payment.id).any(|issue| needs_staff(issue.kind));
        if is_with_staff || payment.is_disputed() { 0 } else { payment.expected().owed() }
    }
}

impl Change {
    pub(in crate::orders) fn update_issues(&mut self, before: &Payment, payment: &Payment) {
        let owed = payment.expected().owed();
        let was_known =
            |id| before.provider_refunds.iter().any(|it| it.id == id && it.has_failed());
        for refund in payment.provider_refunds.iter().filter(|it| it.has_failed()) {
            // Every statement repeats a failure, and staff may have resolved its issue.
            if was_known(refund.id.as_str()) {
                continue;
            }
            // A failure does not matter once the buyer has the whole payment back in other ways.
            let is_missing_goodwill =
                refund.outside && payment.expected().returned() < payment.amount;
            if owed > 0 {
                self.open_debt(payment, IssueKind::RefundFailed, &failure(refund));
            } else if is_missing_goodwill {
                let cause = Cause {
                    kind: IssueKind::GoodwillFailed,
                    key: refund.id.clone(),
                    amount: refund.amount,
                    detail: failure(refund),
                };
                self.set_issue(payment, true, cause);
            }
        }
        // The chargeback had counted towards the refunds for places, which are now owed again.
        let is_chargeback_undone = payment.expected().charged_back < before.expected().charged_back;
        if is_chargeback_undone {
            let detail = "a lost dispute was reopened or won after the tickets had been voided";
            self.open_debt(payment, IssueKind::RefundFailed, detail);
        }
        for issue in &mut self.order.issues {
            if is_open_debt(issue, payment.id) {
                match owed {
                    0 => issue.closed_at = Some(self.now),
                    _ => issue.amount = owed,
                }
            }
        }
        self.update_disputes(before, payment);
        for refund in &payment.provider_refunds {
            let is_late = refund.is_pending() && refund.created_at.plus_s(MAX_PENDING_S) < self.now;
            let cause = Cause {
                kind: IssueKind::RefundPending,
                key: refund.id.clone(),
                amount: refund.amount,
                detail: format!("refund {} has been pending for more than a week", refund.id),
            };
            self.set_issue(payment, is_late, cause);
        }
        self.update_overpayment(payment);
    }

    /// Takes a refund that has become due. After a restore, its money may have been sent already.
    pub(in crate::orders) fn update_issue_amounts(&mut self, id: PaymentId) {
        let Some(payment) = self.order.payment(id).cloned() else { return };
        for issue in &mut self.order.issues {
            if is_open_debt(issue, id) {
                issue.amount = payment.expected().owed();
            }
        }
        if self.order.open_issues(id).any(|issue| issue.kind == IssueKind::Overpaid) {
            self.update_overpayment(&payment);
        }
    }

    fn update_disputes(&mut self, before: &Payment, payment: &Payment) {
        use DisputeState::{Inquiry, Lost, Open};
        let balance = payment.expected();
        // The buyer keeps tickets, and gets back more than the order explains.
        let is_unbalanced = self.order.is_paid_by(payment.id)
            && balance.sent + balance.owed() + balance.charged_back > balance.due;
        for dispute in &payment.disputes {
            let id = &dispute.id;
            let former_state = before.disputes.iter().find(|it| it.id == *id).map(|it| it.state);
            for (state, kind, key, text) in [
                (Inquiry, IssueKind::Dispute, format!("{id} inquiry"), "is an inquiry so far"),
                (Open, IssueKind::Dispute, id.clone(), "is open; refunds wait for its result"),
                (Lost, IssueKind::PartialChargeback, id.clone(), "was lost"),
            ] {
                let is_in_state = dispute.state == state;
                let has_entered = is_in_state && former_state != Some(state);
                let key = self.present_key(payment.id, kind, key, has_entered);
                // A lost dispute needs staff only if the buyer has kept the tickets.
                let applies = is_in_state && (state != Lost || is_unbalanced);
                let detail = format!("dispute {id} ({}) {text}", dispute.reason);
                self.set_issue(
                    payment,
                    applies,
                    Cause { kind, key, amount: dispute.amount, detail },
                );
            }
        }
    }

    /// The key of the latest issue for a cause that can come back. Each return adds a `+`.
    fn present_key(
        &self,
        payment: PaymentId,
        kind: IssueKind,
        mut key: String,
        is_back: bool,
    ) -> String {
        let find = |key: &str| {
            let id = issue_id(payment, kind, key);
            self.order.issues.iter().find(|issue| issue.id == id)
        };
        while find(&format!("{key}+")).is_some() {
            key.push('+');
        }
        let is_closed = find(&key).is_some_and(|issue| !issue.is_open());
        if is_back && is_closed {
            key.push('+');
        }
        key
    }

    fn update_overpayment(&mut self, payment: &Payment) {
        let kind = IssueKind::Overpaid;
        let amount = payment.settled().overpaid();
        // The amount is a part of the key, so another amount is another issue.
        let is_outdated =
            self.order.open_issues(payment.id).any(|it| it.kind == kind && it.amount != amount);
        if is_outdated {
            self.close_issues(payment.id, kind);
        }
        let key = format!("{amount} of {}", payment.settled().returned());
        let detail = "the buyer got back more than was due".into();
        self.set_issue(payment, amount > 0, Cause { kind, key, amount, detail });
    }

    /// A job has given up on the payment.
    pub(in crate::orders) fn step_failed(&mut self, id: PaymentId, kind: IssueKind, error: &str) {
        let Some(payment) = self.order.payment(id).cloned() else { return };
        if kind.is_debt() {
            self.open_debt(&payment, kind, error);
            return self.announce_delays(&payment);
        }
        // A cause that has gone can come back.
        let own =
            self.order.issues.iter().filter(|it| (it.payment_id, it.kind) == (Some(id), kind));
        let ended = own.filter(|it| !it.is_open() && it.resolution.is_none()).count();
        let key = "+".repeat(ended);
        let amount = payment.amount;
        self.set_issue(&payment, true, Cause { kind, key, amount, detail: error.into() });
    }

    /// Tells staff of an ended booking that a restore of its trip has brought back.
    pub(in crate::orders) fn list_refunded_booking(&mut self, booking: &Booking) {
        let had_tickets = self.order.tickets_of(booking.id).next().is_some();
        if had_tickets {
            let event = "was cancelled and its refund had begun before its trip was restored";
            self.list_booking(booking, event);
        }
    }

    /// Tells staff of a booking that a restore of its trip has lost, if a passenger is on board.
    pub(in crate::orders) fn list_if_checked_in(&mut self, booking: &Booking) {
        if self.order.tickets_of(booking.id).any(|ticket| ticket.checked_in_at.is_some()) {
            self.list_booking(
                booking,
                "did not return when its trip was restored, and is refunded",
            );
        }
    }

    fn list_booking(&mut self, booking: &Booking, event: &str) {
        let payment = booking.payment_id.and_then(|id| self.order.payment(id)).cloned();
        let Some(payment) = payment else { return };
        let id = booking.id;
        let quantity = booking.quantity;
        let places = |seats: &[String]| match &booking.zone {
            Some(zone) if seats.is_empty() => zone.clone(),
            _ => booking.ride.seat_labels.texts(seats).join(", "),
        };
        let mut detail = format!(
            "booking {id} ({quantity}: {}) {event}; it has no tickets, and its places are on sale \
            again",
            places(&booking.seats)
        );
        // A void ticket keeps the time of its check-in.
        let used = self.order.tickets_of(id).filter(|ticket| ticket.checked_in_at.is_some());
        let used = Vec::from_iter(used.cloned());
        if !used.is_empty() {
            detail += &format!(
                "; {} of them had been checked in ({}), so those places may be occupied: \
                sell them to this buyer again, or block them",
                used.len(),
                places(&tickets::seats(&used))
            );
        }
        let kind = IssueKind::RefundedBooking;
        let cause = Cause { kind, key: id.to_string(), amount: booking.amount, detail };
        self.set_issue(&payment, true, cause);
    }

    /// Leaves the refunds after the first `known` to staff. The places of an exchange that has just
    /// failed stay as they are, because it may have been completed.
    pub(in crate::orders) fn hold_refunds(&mut self, known: usize) {
        for id in Vec::from_iter(self.order.refunds[known..].iter().map(|it| it.payment_id)) {
            self.hold_debt(id);
            self.mention_guess(id);
        }
        let is_exchange = |id| self.order.booking(id).is_ok_and(Booking::is_stale_exchange);
        self.effects.retain(|it| !matches!(it, Effect::ReleaseSeats(id) if is_exchange(*id)));
    }

    /// Staff must know if the amount that they decide on comes from a guess.
    fn mention_guess(&mut self, id: PaymentId) {
        let Some(guess) = &self.guess else { return };
        for issue in &mut self.order.issues {
            if is_open_debt(issue, id) && !issue.detail.contains(guess) {
                issue.detail = format!("{}; {guess}", issue.detail);
            }
        }
    }

    /// Leaves what the payment owes to staff. Their decision stands until the order's next refund.
    pub(in crate::orders) fn hold_debt(&mut self, id: PaymentId) {
        let kind = IssueKind::LostAction;
        let key = self.order.refunds.len().to_string();
        let issue = issue_id(id, kind, &key);
        let was_left_to_staff = self.order.issues.iter().any(|it| it.id == issue);
        if !was_left_to_staff && let Some(payment) = self.order.payment(id).cloned() {
            self.set_debt(&payment, kind, key, LOST_ACTION);
        }
    }

    pub(in crate::orders) fn open_debt(
        &mut self,
        payment: &Payment,
        kind: IssueKind,
        detail: &str,
    ) {
        self.set_debt(payment, kind, self.order.issues.len().to_string(), detail);
    }

    /// A payment has at most one open issue about what it owes.
    fn set_debt(&mut self, payment: &Payment, kind: IssueKind, key: String, cause: &str) {
        // That kind does not stop the refund job, so a debt that needs staff replaces it.
        if kind != IssueKind::RefundNotSent {
            self.close_issues(payment.id, IssueKind::RefundNotSent);
        }
        let amount = payment.expected().owed();
        let detail = cause.to_owned() + &goodwill(payment);
        let has_open_debt = self.order.open_issues(payment.id).any(|issue| issue.kind.is_debt());
        if amount > 0 && !has_open_debt {
            self.set_issue(payment, true, Cause { kind, key, amount, detail });
        }
    }

    pub(in crate::orders) fn close_issues(&mut self, payment: PaymentId, kind: IssueKind) {
        for issue in &mut self.order.issues {
            if (issue.payment_id, issue.kind) == (Some(payment), kind) {
                issue.closed_at.get_or_insert(self.now);
            }
        }
    }

    fn set_issue(&mut self, payment: &Payment, applies: bool, cause: Cause) {
        let Cause { kind, key, amount, detail } = cause;
        let id = issue_id(payment.id, kind, &key);
        let transaction = payment.transaction_id.clone().unwrap_or_default();
        // No organisation may decide on another's share of a journey.
        let tenant_id = match self.order.sellers_of(payment.id)[..] {
            [only] => only.to_owned(),
            _ => tenant::PLATFORM.into(),
        };
        match self.order.issues.iter_mut().find(|issue| issue.id == id) {
            Some(issue) if !applies => issue.closed_at = issue.closed_at.or(Some(self.now)),
            None if applies => self.order.issues.push(PaymentIssue {
                tenant_id,
                order_id: Some(payment.booking_id),
                payment_id: Some(payment.id),
                amount,
                currency: payment.currency.clone(),
                created_at: self.now,
                ..PaymentIssue::new(id, kind, transaction, &detail)
            }),
            _ => {}
        }
    }
}

fn is_open_debt(issue: &PaymentIssue, payment: PaymentId) -> bool {
    issue.payment_id == Some(payment) && issue.is_open() && issue.kind.is_debt()
}

fn issue_id(payment: PaymentId, kind: IssueKind, key: &str) -> String {
    ids::derive(&["issue", &payment.to_string(), &kind.to_string(), key]).to_string()
}

/// Nothing tells whether staff meant an earlier outside refund to settle the debt.
fn goodwill(payment: &Payment) -> String {
    let outside = payment.provider_refunds.iter().filter(|it| it.outside && !it.has_failed());
    let ids = Vec::from_iter(outside.map(|refund| refund.id.as_str())).join(", ");
    match money::format(payment.expected().goodwill, &payment.currency) {
        Ok(amount) if payment.expected().goodwill > 0 => format!(
            "; the buyer also got {amount} in the provider's dashboard ({ids}); \
            resolve as withhold if that replaced this refund"
        ),
        _ => String::new(),
    }
}

fn failure(refund: &ProviderRefund) -> String {
    let id = &refund.id;
    let reason = refund.failure_reason.as_deref().unwrap_or("no reason given");
    match refund.state {
        ProviderRefundState::Cancelled => format!("refund {id} was cancelled at the provider"),
        _ => format!("refund {id} failed: {reason}"),
    }
}
