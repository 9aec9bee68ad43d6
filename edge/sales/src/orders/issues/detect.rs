//! Opens an order's issues, and closes those whose cause is gone. It is pure.

use base::{ids, tenant};

use super::{IssueKind, PaymentIssue};
use crate::ids::PaymentId;
use crate::orders::Order;
use crate::orders::change::Change;
use crate::payments::records::Payment;
use crate::payments::statement::{DisputeState, ProviderRefund, ProviderRefundState};

const MAX_PENDING_S: u32 = 7 * 86_400;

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

    /// A bank that has rejected one refund would reject the next, so staff decide first.
    pub(in crate::orders) fn amount_to_send(&self, payment: &Payment) -> i64 {
        let needs_staff = |kind| matches!(kind, IssueKind::RefundFailed | IssueKind::Unbalanced);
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
            if was_known(refund.id.as_str()) {
                continue;
            } else if owed > 0 {
                self.open_debt(payment, IssueKind::RefundFailed, &failure(refund));
            } else if refund.outside && payment.expected().returned() < payment.amount {
                let (kind, key, amount) =
                    (IssueKind::GoodwillFailed, refund.id.clone(), refund.amount);
                self.set_issue(payment, true, Cause { kind, key, amount, detail: failure(refund) });
            }
        }
        if payment.expected().charged_back < before.expected().charged_back {
            let detail = "a lost dispute was reopened or won after the tickets had been voided";
            self.open_debt(payment, IssueKind::RefundFailed, detail);
        }
        for issue in &mut self.order.issues {
            if issue.payment_id == Some(payment.id) && issue.is_open() && issue.kind.is_debt() {
                match owed {
                    0 => issue.closed_at = Some(self.now),
                    _ => issue.amount = owed,
                }
            }
        }
        self.update_disputes(payment);
        for refund in &payment.provider_refunds {
            let is_late = refund.is_pending() && refund.created_at.plus_s(MAX_PENDING_S) < self.now;
            let (kind, key, amount) = (IssueKind::RefundPending, refund.id.clone(), refund.amount);
            let detail = format!("refund {key} has been pending for more than a week");
            self.set_issue(payment, is_late, Cause { kind, key, amount, detail });
        }
        self.update_overpayment(payment);
    }

    /// Takes a refund that has become due. After a restore, its money may have been sent already.
    pub(in crate::orders) fn update_issue_amounts(&mut self, id: PaymentId) {
        let Some(payment) = self.order.payment(id).cloned() else { return };
        for issue in &mut self.order.issues {
            if issue.payment_id == Some(id) && issue.is_open() && issue.kind.is_debt() {
                issue.amount = payment.expected().owed();
            }
        }
        if self.order.open_issues(id).any(|issue| issue.kind == IssueKind::Overpaid) {
            self.update_overpayment(&payment);
        }
    }

    fn update_disputes(&mut self, payment: &Payment) {
        let balance = payment.expected();
        let is_unbalanced = self.order.is_paid_by(payment.id)
            && balance.sent + balance.owed() + balance.charged_back > balance.due;
        for dispute in &payment.disputes {
            let (id, amount, reason) = (&dispute.id, dispute.amount, &dispute.reason);
            let cause = |kind, key: String, text: &str| Cause {
                kind,
                key,
                amount,
                detail: format!("dispute {id} ({reason}) {text}"),
            };
            for (state, key, text) in [
                (DisputeState::Inquiry, format!("{id} inquiry"), "is an inquiry so far"),
                (DisputeState::Open, id.clone(), "is open; refunds wait for its result"),
            ] {
                self.set_issue(
                    payment,
                    dispute.state == state,
                    cause(IssueKind::Dispute, key, text),
                );
            }
            let lost = cause(IssueKind::PartialChargeback, id.clone(), "was lost");
            self.set_issue(payment, dispute.state == DisputeState::Lost && is_unbalanced, lost);
        }
    }

    fn update_overpayment(&mut self, payment: &Payment) {
        let (kind, amount) = (IssueKind::Overpaid, payment.settled().overpaid());
        if self.order.open_issues(payment.id).any(|it| it.kind == kind && it.amount != amount) {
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
        let cause =
            Cause { kind, key: String::new(), amount: payment.amount, detail: error.into() };
        self.set_issue(&payment, true, cause);
    }

    /// A payment has at most one open issue about what it owes.
    pub(in crate::orders) fn open_debt(
        &mut self,
        payment: &Payment,
        kind: IssueKind,
        detail: &str,
    ) {
        if kind == IssueKind::RefundFailed {
            self.close_issues(payment.id, IssueKind::RefundNotSent);
        }
        let (key, amount) = (self.order.issues.len().to_string(), payment.expected().owed());
        if amount > 0 && !self.order.open_issues(payment.id).any(|issue| issue.kind.is_debt()) {
            self.set_issue(payment, true, Cause { kind, key, amount, detail: detail.into() });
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
        let id =
            ids::derive(&["issue", &payment.id.to_string(), &kind.to_string(), &key]).to_string();
        // No organisation may decide on another's share of a journey.
        let tenant_id = match self.order.sellers_of(payment.id)[..] {
            [only] => only.to_owned(),
            _ => tenant::PLATFORM.into(),
        };
        match self.order.issues.iter_mut().find(|issue| issue.id == id) {
            Some(issue) if !applies => issue.closed_at = issue.closed_at.or(Some(self.now)),
            None if applies => self.order.issues.push(PaymentIssue {
                id,
                tenant_id,
                kind,
                order_id: Some(payment.booking_id),
                payment_id: Some(payment.id),
                transaction_id: payment.transaction_id.clone().unwrap_or_default(),
                amount,
                currency: payment.currency.clone(),
                detail: detail.replace(char::is_control, " "),
                created_at: self.now,
                closed_at: None,
                resolution: None,
                note: None,
            }),
            _ => {}
        }
    }
}

fn failure(refund: &ProviderRefund) -> String {
    let (id, reason) = (&refund.id, refund.failure_reason.as_deref().unwrap_or("no reason given"));
    match refund.state {
        ProviderRefundState::Cancelled => format!("refund {id} was cancelled at the provider"),
        _ => format!("refund {id} failed: {reason}"),
    }
}
