//! The requests of a script, and what they allow the service to do.

use std::collections::{BTreeMap, BTreeSet};

use super::orders::{Order, State};
use super::step::Action;

/// The number of buyers who buy at once.
const RIVALS: usize = 3;

/// One run of a command of the file.
#[derive(Clone, Debug, Default)]
pub(super) struct Request {
    pub(super) id: String,
    pub(super) buyer: String,
    pub(super) seat: String,
    /// For a purchase, its first trip. Otherwise the trip on which the order is paid.
    pub(super) trip: String,
    /// For a refund or an exchange.
    pub(super) order: Option<String>,
}

/// Each inner list is sent at once, after the previous one has ended.
pub(super) type Waves = Vec<Vec<Request>>;

#[derive(Clone, Debug, Default)]
pub(super) struct Traffic {
    /// The purchase requests, with their repetitions. Each may have one hold at a time.
    pub(super) requests: Vec<Request>,
    /// The most orders that may be paid.
    pub(super) payable: usize,
    /// Whether a request was repeated that must make only one order.
    pub(super) has_repeat: bool,
    pub(super) has_decline: bool,
    /// Whether each purchase is for two trips.
    pub(super) is_journey: bool,
    /// Whether the operator has ended a booking. A service may then keep the rest of a journey.
    pub(super) has_lost_booking: bool,
    /// The states that refunds without a fault must leave, by order id.
    pub(super) expected: BTreeMap<String, State>,
    /// The orders for which an exchange was requested, and no refund since.
    pub(super) exchanged: BTreeSet<String>,
    /// The number of requests for an exchange.
    exchanges: usize,
    /// The orders so far, oldest first. The request is absent if several ran at once.
    orders: Vec<(String, Option<Request>)>,
}

impl Traffic {
    /// One purchase by an unknown buyer.
    pub(super) fn single() -> Self {
        Self { requests: vec![Request::default()], payable: 1, ..Self::default() }
    }

    /// Makes and records the requests of a purchase. `seats` is not empty.
    pub(super) fn buy(
        &mut self,
        action: Action,
        trip: &str,
        seats: &[String],
        is_idempotent: bool,
    ) -> Waves {
        let request = |n: usize| {
            let number = self.requests.len() + n + 1;
            let buyer = match self.requests.last() {
                Some(last) if action == Action::BuyAgain => last.buyer.clone(),
                _ if number == 1 => format!("buyer-{trip}"),
                _ => format!("buyer-{trip}-{number}"),
            };
            let seat = seats[n % seats.len()].clone();
            let id = format!("request-{trip}-{number}");
            Request { id, buyer, seat, trip: trip.to_owned(), order: None }
        };
        let waves = match action {
            Action::BuyTogether => vec![(0..RIVALS).map(request).collect()],
            Action::BuyRepeatedly => repeated(request(0)),
            _ => vec![vec![request(0)]],
        };
        let is_repeat = action == Action::BuyRepeatedly && is_idempotent;
        self.has_repeat |= is_repeat;
        self.has_decline |= action == Action::Decline;
        self.payable += match action {
            Action::Decline => 0,
            _ if is_repeat => 1,
            _ => waves.iter().map(Vec::len).sum(),
        };
        self.requests.extend(waves.iter().flatten().cloned());
        waves
    }

    /// The requests of a refund, unless no paid order has a known buyer.
    pub(super) fn refund(&mut self, action: Action, listed: &[Order]) -> Option<Waves> {
        let paid = self.paid(listed);
        let index = if let Action::Refund(index) = action { index } else { 0 };
        let request = paid[index.checked_rem(paid.len())?].clone();
        self.exchanged.remove(request.order.as_ref()?);
        let is_repeat = action == Action::RefundRepeatedly;
        Some(if is_repeat { repeated(request) } else { vec![vec![request]] })
    }

    /// The request to exchange the newest order that is paid on `trip`, if there is one.
    pub(super) fn exchange(&mut self, trip: &str, seat: &str, listed: &[Order]) -> Option<Waves> {
        let purchase = self.paid(listed).into_iter().rfind(|request| request.trip == trip)?;
        self.exchanged.insert(purchase.order.clone()?);
        self.exchanges += 1;
        let id = format!("exchange-{trip}-{}", self.exchanges);
        Some(vec![vec![Request { id, seat: seat.to_owned(), ..purchase }]])
    }

    /// A request about each paid order that has a known buyer, oldest first.
    fn paid(&self, listed: &[Order]) -> Vec<Request> {
        let about = |(id, purchase): &(String, Option<Request>)| {
            let paid = listed.iter().find(|it| it.id == *id && it.state == State::Paid)?;
            Some(Request { trip: paid.trip.clone(), order: Some(id.clone()), ..purchase.clone()? })
        };
        self.orders.iter().filter_map(about).collect()
    }

    /// Requires that the refund of one order leaves the others paid.
    pub(super) fn expect_refund(&mut self, id: &str, before: &[Order]) {
        let paid = before.iter().filter(|order| order.state == State::Paid);
        self.expected.extend(paid.map(|order| (order.id.clone(), State::Paid)));
        self.expected.insert(id.to_owned(), State::Refunded);
    }

    pub(super) fn is_new(&self, order: &Order) -> bool {
        self.orders.iter().all(|(id, _)| *id != order.id)
    }

    /// Attributes the new orders to the requests that have just ended.
    pub(super) fn note_orders(&mut self, listed: &[Order], waves: &Waves) {
        let first = waves.iter().flatten().next();
        let only = first.filter(|first| waves.iter().flatten().all(|it| it.id == first.id));
        for order in listed {
            if self.is_new(order) {
                self.orders.push((order.id.clone(), only.cloned()));
            }
        }
    }
}

/// A double click, and a retry after the answer.
fn repeated(request: Request) -> Waves {
    vec![vec![request.clone(), request.clone()], vec![request]]
}
