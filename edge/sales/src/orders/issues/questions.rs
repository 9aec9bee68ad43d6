//! Asks staff about a booking's money when the shop cannot know what happened. It is pure.
//!
//! The shop keeps the money meanwhile. Nothing is owed, so the order's other refunds go on. If staff
//! decide on a refund, it is granted like any other amount.
//!
//! For example, Ann has paid 20.00, and a gateway transfers her booking to Bob. She may have given
//! it away, or the seller may have sold it again. Her ticket is void, and staff decide on the 20.00.

use base::error::{Error, Result};
use base::ids;
use client_sdk::ids::HoldId;

use super::{IssueKind, PaymentIssue, Resolution};
use crate::orders::Order;
use crate::orders::bookings::Booking;
use crate::orders::change::Change;

const KIND: IssueKind = IssueKind::UndecidedRefund;

/// What has happened to a booking. Staff are asked once about each.
#[derive(Clone, Copy)]
pub(in crate::orders) enum Question {
    Transferred,
    CancelledAfterTransfer,
    BoardedWithoutPlace,
    CancelledAfterRide,
    DeletedUnderWay,
    UnknownFare,
}

impl Question {
    pub(in crate::orders) const ALL: [Self; 6] = [
        Self::Transferred,
        Self::CancelledAfterTransfer,
        Self::BoardedWithoutPlace,
        Self::CancelledAfterRide,
        Self::DeletedUnderWay,
        Self::UnknownFare,
    ];

    /// Stored issues have these ids, so the keys must never change.
    fn issue_id(self, booking: HoldId) -> String {
        let key = match self {
            Self::Transferred => "transferred",
            Self::CancelledAfterTransfer => "cancelled after transfer",
            Self::BoardedWithoutPlace => "boarded without place",
            Self::CancelledAfterRide => "cancelled after ride",
            Self::DeletedUnderWay => "deleted under way",
            Self::UnknownFare => "unknown fare",
        };
        ids::derive(&["issue", &booking.to_string(), &KIND.to_string(), key]).to_string()
    }

    fn text(self) -> &'static str {
        match self {
            Self::Transferred => {
                "was transferred to another buyer, who keeps its places; its tickets are void; \
                refund it only if the new owner has paid you for the places"
            }
            Self::CancelledAfterTransfer => {
                "was transferred to another buyer, and then lost its places; a refund goes to the \
                buyer who paid, and not to the new owner"
            }
            Self::BoardedWithoutPlace => {
                "was checked in, but lacked a place on legs that the trip ran; refund those legs \
                if the passengers did not travel them, or to make up for the missing place"
            }
            Self::CancelledAfterRide => {
                "was cancelled outside the shop after its ride or show was over; refund it if it \
                was not served"
            }
            Self::DeletedUnderWay => {
                "had begun, but was not over, when its trip was deleted; refund it if it was not \
                served"
            }
            Self::UnknownFare => {
                "was moved to another zone, and the trip has no fare for one of the two zones; the \
                amount is the whole price of those legs; to refund only a difference, use the \
                order's page and then keep the rest"
            }
        }
    }
}

impl Order {
    fn issue_of(&self, booking: HoldId, question: Question) -> Option<&PaymentIssue> {
        let id = question.issue_id(booking);
        self.issues.iter().find(|issue| issue.id == id)
    }

    pub(in crate::orders) fn has_asked(&self, booking: HoldId, question: Question) -> bool {
        self.issue_of(booking, question).is_some()
    }
}

impl Change {
    /// `amount` is what a refund would return.
    pub(in crate::orders) fn ask_staff(
        &mut self,
        booking: &Booking,
        question: Question,
        amount: i64,
    ) {
        if amount <= 0 || self.order.has_asked(booking.id, question) {
            return;
        }
        let detail = format!("booking {} {}", booking.id, question.text());
        let issue = PaymentIssue {
            tenant_id: booking.tenant_id.clone(),
            order_id: Some(self.order.id()),
            payment_id: booking.payment_id,
            amount,
            currency: booking.currency.clone(),
            created_at: self.now,
            ..PaymentIssue::new(question.issue_id(booking.id), KIND, String::new(), &detail)
        };
        self.order.issues.push(issue);
    }

    /// The money was kept for places that nobody gets now.
    pub(in crate::orders) fn ask_again_after_transfer(&mut self, booking: &Booking) {
        // A booking without this issue was free, or was refunded when it was transferred.
        let Some(first) = self.order.issue_of(booking.id, Question::Transferred) else { return };
        if first.resolution == Some(Resolution::Refund) {
            return;
        }
        let amount = first.amount;
        self.withdraw_questions(booking.id, &[Question::Transferred]);
        self.ask_staff(booking, Question::CancelledAfterTransfer, amount);
    }

    pub(in crate::orders) fn withdraw_questions(
        &mut self,
        booking: HoldId,
        questions: &[Question],
    ) {
        for issue in self.order.issues.iter_mut().filter(|issue| issue.kind == KIND) {
            if questions.iter().any(|question| question.issue_id(booking) == issue.id) {
                issue.closed_at.get_or_insert(self.now);
            }
        }
    }

    /// Sends the amount of an issue that staff have resolved as a refund.
    pub(super) fn refund_as_decided(&mut self, issue: &PaymentIssue) -> Result<()> {
        // A restored database has the issue open again, and gets its refund back from the journal.
        let request = Some(issue.id.as_str());
        if self.order.refunds.iter().any(|refund| refund.request.as_deref() == request) {
            return Ok(());
        }
        let is_subject = |id: &HoldId| Question::ALL.iter().any(|it| it.issue_id(*id) == issue.id);
        let booking = self.order.bookings.iter().map(|booking| booking.id).find(is_subject);
        let booking = booking.ok_or_else(|| Error::not_found("booking"))?;
        self.grant_goodwill(booking, issue.amount, request)
    }
}
