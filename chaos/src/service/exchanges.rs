//! The checks of orders for which an exchange was requested.

use super::comparison::Comparison;
use super::money::Payment;
use super::orders::{Order, State};
use super::rule::Rule;
use super::traffic::Traffic;

/// Each order must stay paid, on its old trip or on the new one.
pub(super) fn check_orders(orders: &[Order], traffic: &Traffic, found: &mut Comparison) {
    for id in &traffic.exchanged {
        let Some(listed) = finished(orders, id) else { continue };
        found.count(Rule::BrokenExchange, 1);
        let trips = match listed.iter().filter(|order| order.state == State::Paid).count() {
            1 => continue,
            0 if traffic.has_lost_booking => continue,
            0 => "neither trip",
            _ => "both trips",
        };
        found.add(Rule::BrokenExchange, &format!("order {id} is paid on {trips} of its exchange"));
    }
}

/// An order that has not moved must have got back all that it paid for the new trip. Returns the
/// other payments, so that a refunded fee does not count as a part of its price.
pub(super) fn check_fees(
    orders: &[Order],
    payments: &[Payment],
    traffic: &Traffic,
    found: &mut Comparison,
) -> Vec<Payment> {
    let mut others = payments.to_vec();
    // Every purchase is for the same trip.
    let Some(old_trip) = traffic.requests.first().map(|purchase| &purchase.trip) else {
        return others;
    };
    for id in &traffic.exchanged {
        let Some(listed) = finished(orders, id) else { continue };
        if listed.iter().any(|order| order.trip != *old_trip) {
            continue;
        }
        let is_fee = |payment: &mut Payment| payment.order.0 == *id && payment.trip != *old_trip;
        let (rule, what) = match others.extract_if(.., is_fee).map(|it| it.signed_amount()).sum() {
            0_i128 => continue,
            kept @ 1.. => (Rule::ChargeNotRefunded, format!("{kept} of its charge is kept")),
            kept => (Rule::RefundedTwice, format!("{} too much was refunded for it", -kept)),
        };
        found.add(rule, &format!("the exchange of order {id} has failed, but {what}"));
    }
    others
}

/// The order's entries in the list, unless the service is still working on it.
fn finished<'a>(orders: &'a [Order], id: &str) -> Option<Vec<&'a Order>> {
    let listed = Vec::from_iter(orders.iter().filter(|order| order.id == id));
    listed.iter().all(|order| order.state != State::Pending).then_some(listed)
}
