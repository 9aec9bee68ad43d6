//! Compares the orders of one purchase with the change feed of its trip.

use std::collections::{BTreeMap, BTreeSet};

use client_sdk::ids::HoldId;
use client_sdk::pb::{ChangeKind, FeedChange, SeatState};

use super::orders::{Order, State};
use super::text::printable;

/// A kind of finding.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Rule {
    /// An order is paid, but the cluster has not sold it a seat.
    PaidWithoutSeat,
    /// A seat is sold, but no order has paid for it.
    SeatWithoutOrder,
    /// One purchase made a second hold while its first one stood.
    RetryUnderNewId,
    /// A paid order names another seat than its booking has.
    TicketForOldSeat,
    /// An order is refunded, but its seat is still sold.
    RefundedButSold,
}

impl Rule {
    pub(super) const ALL: [Self; 5] = [
        Self::PaidWithoutSeat,
        Self::SeatWithoutOrder,
        Self::RetryUnderNewId,
        Self::TicketForOldSeat,
        Self::RefundedButSold,
    ];

    /// Its name in reports.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::PaidWithoutSeat => "paid_without_seat",
            Self::SeatWithoutOrder => "seat_without_order",
            Self::RetryUnderNewId => "retry_under_new_id",
            Self::TicketForOldSeat => "ticket_for_old_seat",
            Self::RefundedButSold => "refunded_but_sold",
        }
    }

    /// The requirement, and what it is checked for.
    pub(super) fn demands(self) -> (&'static str, &'static str) {
        match self {
            Self::PaidWithoutSeat => ("every paid order has a booking", "paid orders"),
            Self::SeatWithoutOrder => ("every sold seat has a paid order", "sold seats"),
            Self::RetryUnderNewId => ("a purchase has one hold at a time", "holds"),
            Self::TicketForOldSeat => ("a ticket names the seats of its booking", "paid orders"),
            Self::RefundedButSold => ("a refunded order has no booking", "refunded orders"),
        }
    }

    /// The usual fix.
    pub(super) fn fix(self) -> &'static str {
        match self {
            Self::PaidWithoutSeat => {
                "Issue the ticket only after the confirm has succeeded. Resend a confirm that has \
                 no answer, and refund if it is refused."
            }
            Self::SeatWithoutOrder => {
                "Store the order with its hold id before the first call, and finish stored orders \
                 after a restart. A confirm that timed out may have succeeded."
            }
            Self::RetryUnderNewId => {
                "Choose the hold id once, store it with the order, and send it with every retry."
            }
            Self::TicketForOldSeat => {
                "Take the seats from the confirm's reply, and follow the change feed to reissue \
                 the tickets of reseated bookings."
            }
            Self::RefundedButSold => {
                "Store the refund as unfinished until the cancel is acknowledged, and keep \
                 resending the cancel, also after a restart."
            }
        }
    }
}

/// The result for one purchase.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Comparison {
    /// What does not match, as printable text.
    pub mismatches: Vec<(Rule, String)>,
    /// Whether the service is still working on an order.
    pub is_pending: bool,
    paid_orders: usize,
    refunded_orders: usize,
    sold_seats: usize,
    holds: usize,
}

impl Comparison {
    /// Whether nothing is left that the service could put right.
    pub(super) fn is_settled(&self) -> bool {
        !self.is_pending && self.mismatches.iter().all(|(rule, _)| *rule == Rule::RetryUnderNewId)
    }

    /// How many items a rule was checked for.
    pub(super) fn checked(&self, rule: Rule) -> usize {
        match rule {
            Rule::PaidWithoutSeat | Rule::TicketForOldSeat => self.paid_orders,
            Rule::SeatWithoutOrder => self.sold_seats,
            Rule::RetryUnderNewId => self.holds,
            Rule::RefundedButSold => self.refunded_orders,
        }
    }

    fn add(&mut self, rule: Rule, text: &str) {
        self.mismatches.push((rule, printable(text)));
    }
}

/// Compares the orders and changes of `trip`, on which exactly one purchase was made. A hold without
/// an order is no mismatch, because it expires.
#[must_use]
pub fn compare(trip: &str, orders: &[Order], feed: &[FeedChange]) -> Comparison {
    let orders = Vec::from_iter(orders.iter().filter(|order| order.trip == trip));
    let in_state = |state| orders.iter().copied().filter(move |order| order.state == state);
    let mut found = Comparison {
        is_pending: in_state(State::Pending).next().is_some(),
        paid_orders: in_state(State::Paid).count(),
        refunded_orders: in_state(State::Refunded).count(),
        ..Comparison::default()
    };
    let mut unclaimed = replay(feed.iter().filter(|it| it.trip_id == trip), &mut found);
    found.sold_seats = unclaimed.len();

    let mut unmatched = Vec::new();
    for order in in_state(State::Paid) {
        let missing = order.seats.iter().filter(|seat| !unclaimed.remove(seat.as_str())).count();
        if missing > 0 || order.seats.is_empty() {
            unmatched.push((order, missing.max(1)));
        }
    }
    for (order, missing) in unmatched {
        let booked = Vec::from_iter(std::iter::from_fn(|| unclaimed.pop_first()).take(missing));
        if booked.is_empty() {
            let text = format!("{order}, but the cluster has no booking for it");
            found.add(Rule::PaidWithoutSeat, &text);
        } else {
            let text = format!("{order}, but its booking has seat {}", booked.join(" "));
            found.add(Rule::TicketForOldSeat, &text);
        }
    }
    if !unclaimed.is_empty() {
        let sold = format!("seat {} is sold", Vec::from_iter(unclaimed).join(" "));
        match (in_state(State::Refunded).next(), orders.first()) {
            (Some(order), _) => found.add(Rule::RefundedButSold, &format!("{order}, but {sold}")),
            (None, Some(order)) => {
                found.add(Rule::SeatWithoutOrder, &format!("{sold}, but {order}"));
            }
            (None, None) => {
                found.add(Rule::SeatWithoutOrder, &format!("{sold}, but no order is listed"));
            }
        }
    }
    found
}

/// Returns the sold seats, and reports the first hold that was granted beside another.
fn replay<'a>(
    feed: impl Iterator<Item = &'a FeedChange>,
    found: &mut Comparison,
) -> BTreeSet<&'a str> {
    let mut owners: BTreeMap<HoldId, (SeatState, BTreeSet<&str>)> = BTreeMap::new();
    for record in feed {
        let Some(change) = &record.change else { continue };
        let Ok(id) = HoldId::from_slice(&change.hold_id) else { continue };
        let names = record.seat_names.iter().map(String::as_str);
        found.holds += usize::from(change.kind() == ChangeKind::Held);
        if matches!(change.kind(), ChangeKind::Held | ChangeKind::Reacquired)
            && found.mismatches.is_empty()
            && let Some((first, _)) = owners.iter().find(|(_, (_, seats))| !seats.is_empty())
        {
            let text = format!("hold {id} was granted while hold {first} still had its seat");
            found.add(Rule::RetryUnderNewId, &text);
        }
        let (state, seats) = owners.entry(id).or_default();
        match change.state() {
            SeatState::Free => names.for_each(|name| _ = seats.remove(name)),
            SeatState::Unspecified | SeatState::Blocked => {}
            new_state => {
                *state = new_state;
                seats.extend(names);
            }
        }
    }
    let sold = owners.into_values().filter(|(state, _)| *state == SeatState::Sold);
    sold.flat_map(|(_, seats)| seats).collect()
}
