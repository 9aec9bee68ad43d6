//! Compares the orders of a script with the change feed of its trips.

use std::collections::BTreeSet;

use client_sdk::ids::{HoldId, TripId};
use client_sdk::pb::{ChangeKind, FeedChange};

use super::comparison::Comparison;
use super::exchanges;
use super::money::{self, Payment};
use super::orders::{Order, State};
use super::owners::{Owners, is_kind, seats_of};
use super::rule::Rule;
use super::traffic::Traffic;

/// What the service and the cluster say about the trips of a script.
#[derive(Default, PartialEq)]
pub(super) struct Snapshot {
    pub(super) orders: Vec<Order>,
    pub(super) feed: Vec<FeedChange>,
    /// Absent without the command `payments`.
    pub(super) payments: Option<Vec<Payment>>,
}

/// Compares the orders and changes of `trip`, on which exactly one purchase was made. A hold
/// without an order is no mismatch, because it expires.
#[must_use]
pub fn compare(trip: &str, orders: &[Order], feed: &[FeedChange]) -> Comparison {
    let mut found = Comparison::default();
    Trip::select(trip, orders, feed).compare(&Traffic::single(), &mut found);
    found
}

pub(super) fn compare_script(trips: &[TripId], seen: &Snapshot, traffic: &Traffic) -> Comparison {
    let mut found = Comparison::default();
    let select = |trip: &TripId| Trip::select(trip.as_str(), &seen.orders, &seen.feed);
    let trips = Vec::from_iter(trips.iter().map(select));
    trips.iter().for_each(|trip| trip.compare(traffic, &mut found));
    if let Some(payments) = &seen.payments {
        let fares = exchanges::check_fees(&seen.orders, payments, traffic, &mut found);
        money::check(&seen.orders, &fares, &mut found);
    }
    exchanges::check_orders(&seen.orders, traffic, &mut found);
    trips[0].check_requests(traffic, &mut found);
    if let [first, second] = &trips[..]
        && traffic.is_journey
        && !traffic.has_lost_booking
    {
        found.count(Rule::PartialJourney, traffic.payable);
        let [first, second] = [first, second].map(|trip| trip.in_state(State::Paid).count());
        if first != second {
            let text = format!("paid orders: {first} on the first trip, {second} on the second");
            found.add(Rule::PartialJourney, &text);
        }
    }
    found
}

/// The orders and changes of one trip.
struct Trip {
    orders: Vec<Order>,
    feed: Vec<FeedChange>,
}

impl Trip {
    fn select(trip: &str, orders: &[Order], feed: &[FeedChange]) -> Self {
        Self {
            orders: orders.iter().filter(|order| order.trip == trip).cloned().collect(),
            feed: feed.iter().filter(|record| record.trip_id == trip).cloned().collect(),
        }
    }

    fn in_state(&self, state: State) -> impl Iterator<Item = &Order> {
        self.orders.iter().filter(move |order| order.state == state)
    }

    fn compare(&self, traffic: &Traffic, found: &mut Comparison) {
        found.is_pending |= self.in_state(State::Pending).next().is_some();
        let owners = self.replay(traffic, found);
        let mut unclaimed = BTreeSet::from_iter(owners.bookings().flat_map(|it| it.seats.clone()));
        found.count(Rule::SeatWithoutOrder, unclaimed.len());
        found.count(Rule::PaidWithoutSeat, self.in_state(State::Paid).count());
        found.count(Rule::TicketForOldSeat, self.in_state(State::Paid).count());
        found.count(Rule::RefundedButSold, self.in_state(State::Refunded).count());

        let mut unmatched = Vec::new();
        for order in self.in_state(State::Paid) {
            let missing = order.seats.iter().filter(|it| !unclaimed.remove(it.as_str())).count();
            if missing > 0 || order.seats.is_empty() {
                unmatched.push((order, missing.max(1)));
            }
        }
        let refunded = self.in_state(State::Refunded).next();
        for (order, missing) in unmatched {
            let booked = Vec::from_iter(std::iter::from_fn(|| unclaimed.pop_first()).take(missing));
            let booked = booked.join(" ");
            let is_cancelled = traffic.requests.len() > 1
                && seats_of(&self.feed, ChangeKind::Cancelled).any(|it| order.seats.contains(it));
            if booked.is_empty() {
                let text = format!("{order}, but the cluster has no booking for it");
                found.add(Rule::PaidWithoutSeat, &text);
            } else if let Some(other) = refunded.filter(|_| is_cancelled) {
                let text = format!("{order}, which was cancelled; {other}, but {booked} is sold");
                found.add(Rule::WrongRefund, &text);
            } else {
                let text = format!("{order}, but its booking has seat {booked}");
                found.add(Rule::TicketForOldSeat, &text);
            }
        }
        if !unclaimed.is_empty() {
            self.report_unclaimed(&unclaimed, found);
        }
    }

    fn report_unclaimed(&self, seats: &BTreeSet<&str>, found: &mut Comparison) {
        let sold = format!("seat {} is sold", Vec::from_iter(seats.iter().copied()).join(" "));
        // The order that most likely had the seat.
        let suspect = self.orders.iter().min_by_key(|order| {
            let names_it = order.seats.iter().any(|seat| seats.contains(seat.as_str()));
            (order.state == State::Paid, !names_it, order.state != State::Refunded)
        });
        match suspect {
            Some(order) if order.state == State::Refunded => {
                found.add(Rule::RefundedButSold, &format!("{order}, but {sold}"));
            }
            Some(order) => found.add(Rule::SeatWithoutOrder, &format!("{sold}, but {order}")),
            None => found.add(Rule::SeatWithoutOrder, &format!("{sold}, but no order is listed")),
        }
    }

    /// Returns the owners, and reports the first hold that no request accounts for.
    fn replay(&self, traffic: &Traffic, found: &mut Comparison) -> Owners<'_> {
        let mut owners = Owners::default();
        for record in &self.feed {
            let is_held = is_kind(record, ChangeKind::Held);
            found.count(Rule::RetryUnderNewId, usize::from(is_held));
            if (is_held || is_kind(record, ChangeKind::Reacquired))
                && !found.has(Rule::RetryUnderNewId)
                && let Some(change) = &record.change
                && let Ok(id) = HoldId::from_slice(&change.hold_id)
                && let Some(first) = earlier_hold(&owners, &change.buyer_id, traffic)
            {
                let text = format!("hold {id} was granted while hold {first} still had its seat");
                found.add(Rule::RetryUnderNewId, &text);
            }
            owners.apply(record);
        }
        owners
    }

    /// Checks the orders against what the buyers asked for.
    fn check_requests(&self, traffic: &Traffic, found: &mut Comparison) {
        found.count(Rule::WrongRefund, traffic.expected.len());
        for order in self.orders.iter().filter(|order| order.state != State::Pending) {
            let why = match traffic.expected.get(&order.id) {
                Some(State::Refunded) if order.state == State::Paid => "its refund was accepted",
                Some(State::Paid) if order.state != State::Paid => "only others asked for a refund",
                _ => continue,
            };
            found.add(Rule::WrongRefund, &format!("{order}, but {why}"));
        }
        let paid = self.in_state(State::Paid).count();
        let payable = traffic.payable;
        let (rule, cause) = match (traffic.has_repeat, traffic.has_decline) {
            (true, _) => (Rule::DuplicateOrder, "a request was repeated"),
            (false, true) => (Rule::TicketWithoutCharge, "a card was declined"),
            (false, false) => return,
        };
        found.count(rule, 1);
        if paid > payable && !found.has(rule) {
            found.add(rule, &format!("{cause}, and the paid orders are {paid}, not {payable}"));
        }
    }
}

/// A hold that stands, if each request of the buyer has one already. A service that sends no buyer
/// ids of the harness is checked against all requests of the trip.
fn earlier_hold(owners: &Owners<'_>, buyer: &str, traffic: &Traffic) -> Option<HoldId> {
    let is_known = !buyer.is_empty() && traffic.requests.iter().any(|it| it.buyer == buyer);
    let counts = |other: &str| !is_known || other == buyer;
    let allowed = traffic.requests.iter().filter(|request| counts(&request.buyer)).count();
    let mut standing = owners.standing().filter(|owner| counts(owner.buyer));
    standing.nth(allowed.saturating_sub(1)).map(|owner| owner.id)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::service::money::parse_payments;
    use crate::service::orders::parse_orders;
    use crate::service::step::Action;

    /// Each entry of the order is written as `state trip`.
    fn listed(entries: &[&str]) -> Vec<Order> {
        let entries = entries.iter().map(|entry| {
            let (state, trip) = entry.split_once(' ').unwrap();
            json!({"id": 7, "trip": trip, "state": state, "seats": ["1"]})
        });
        parse_orders(&serde_json::to_vec(&Vec::from_iter(entries)).unwrap()).unwrap()
    }

    /// The findings about money and exchanges for an order that paid 1200 on `old`. The amounts are
    /// its later payments, of which the negative ones are refunds.
    fn findings(entries: &[&str], amounts: &[(&str, i64)], has_lost_booking: bool) -> Vec<Rule> {
        let mut traffic = Traffic::default();
        let bought = listed(&["paid old"]);
        let purchase = traffic.buy(Action::Buy, "old", &["1".to_owned()], true);
        traffic.note_orders(&bought, &purchase);
        traffic.exchange("old", "1", &bought).unwrap();
        traffic.has_lost_booking = has_lost_booking;
        let payments = [("old", 1200)].iter().chain(amounts).map(|(trip, amount)| {
            let kind = if *amount > 0 { "charge" } else { "refund" };
            json!({"order": 7, "trip": trip, "kind": kind, "amount": amount.abs()})
        });
        let payments = parse_payments(&serde_json::to_vec(&Vec::from_iter(payments)).unwrap());
        let seen =
            Snapshot { orders: listed(entries), feed: vec![], payments: Some(payments.unwrap()) };
        let trips = ["old", "new"].map(|trip| TripId::new(trip).unwrap());
        let rules = compare_script(&trips, &seen, &traffic).mismatches.into_iter().map(|it| it.0);
        // The feed is left out, so no order has a seat.
        rules.filter(|rule| *rule != Rule::PaidWithoutSeat).collect()
    }

    #[test]
    fn an_exchanged_order_is_paid_on_one_trip() {
        let refund = &[("old", -1200)];
        assert_eq!(findings(&["paid new"], &[], false), []);
        assert_eq!(findings(&["paid old"], &[], false), []);
        assert_eq!(findings(&["pending old"], &[], false), []);
        assert_eq!(findings(&["refunded old"], refund, true), []);
        assert_eq!(findings(&["refunded old"], refund, false), [Rule::BrokenExchange]);
        assert_eq!(findings(&["paid old", "paid new"], &[], true), [Rule::BrokenExchange]);
    }

    #[test]
    fn a_fee_is_kept_once_and_only_for_an_exchange_that_has_succeeded() {
        let fee = ("new", 300);
        let back = ("new", -300);
        assert_eq!(findings(&["paid new"], &[fee], false), []);
        assert_eq!(findings(&["paid old"], &[fee, back], false), []);
        assert_eq!(findings(&["paid new"], &[fee, fee], false), [Rule::ChargedTwice]);
        assert_eq!(findings(&["paid old"], &[fee], false), [Rule::ChargeNotRefunded]);
        assert_eq!(findings(&["paid old"], &[fee, back, back], false), [Rule::RefundedTwice]);
        assert_eq!(findings(&["refunded old"], &[fee, back], true), [Rule::ChargeNotRefunded]);
    }
}
