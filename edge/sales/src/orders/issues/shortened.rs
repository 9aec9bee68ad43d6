//! Lists the bookings whose ride ends early for staff, if the shop does not refund them by itself.
//! It is pure. That concerns rides that have no times, and those that were shortened before
//! cluster version 8 or after their compensation.
//!
//! Such an issue is about a booking, and not about its payment. It therefore needs no payment, and
//! goes to the booking's seller even if one payment covers the trips of several.

use base::ids;
use client_sdk::ids::HoldId;

use super::{IssueKind, PaymentIssue};
use crate::orders::bookings::Booking;
use crate::orders::change::Change;

const KIND: IssueKind = IssueKind::ShortenedRide;

impl Change {
    /// Replaces the issue of an earlier end. None stays open if the ride has its booked destination
    /// again.
    pub(in crate::orders) fn update_shortened_issue(&mut self, booking: &Booking) {
        self.close_shortened_issue(booking.id);
        let Some(booked_to) = &booking.ride.booked_to else { return };
        let will_be_compensated =
            booking.ride.planned_end().is_some() && !self.order.is_compensated(booking.id);
        if booking.ride.has_lost_legs() && will_be_compensated {
            return;
        }
        let id = issue_id(booking.id, self.count_shortened_issues(booking.id));
        let detail = format!(
            "booking {} from {} ends at {} instead of {booked_to}; its tickets stay valid",
            booking.id, booking.ride.origin.name, booking.ride.destination.name
        );
        let issue = PaymentIssue {
            tenant_id: booking.tenant_id.clone(),
            order_id: Some(self.order.id()),
            payment_id: booking.payment_id,
            amount: booking.amount,
            currency: booking.currency.clone(),
            created_at: self.now,
            ..PaymentIssue::new(id, KIND, String::new(), &detail)
        };
        self.order.issues.push(issue);
    }

    /// Staff decide on a refund by this amount, so it leaves out the tickets that were given up.
    pub(in crate::orders) fn update_shortened_amount(&mut self, booking: &Booking) {
        if let Some(issue) = self.open_shortened_issue(booking.id) {
            issue.amount = booking.amount;
        }
    }

    pub(in crate::orders) fn close_shortened_issue(&mut self, booking: HoldId) {
        let now = self.now;
        if let Some(issue) = self.open_shortened_issue(booking) {
            issue.closed_at = Some(now);
        }
    }

    fn open_shortened_issue(&mut self, booking: HoldId) -> Option<&mut PaymentIssue> {
        // Nearly no order has an issue, and this is on the path of every sale.
        if self.order.issues.is_empty() {
            return None;
        }
        let latest = issue_id(booking, self.count_shortened_issues(booking).checked_sub(1)?);
        self.order.issues.iter_mut().find(|issue| issue.id == latest && issue.is_open())
    }

    fn count_shortened_issues(&self, booking: HoldId) -> usize {
        let exists = |&index: &usize| {
            let id = issue_id(booking, index);
            self.order.issues.iter().any(|issue| issue.id == id)
        };
        (0..self.order.issues.len()).take_while(exists).count()
    }
}

/// A booking has an issue for each early end, numbered from zero.
fn issue_id(booking: HoldId, index: usize) -> String {
    ids::derive(&["issue", &booking.to_string(), &KIND.to_string(), &index.to_string()]).to_string()
}
