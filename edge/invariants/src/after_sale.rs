//! The invariants of fees and exchanges, within one order.

use std::collections::BTreeSet;

use anyhow::{Result, ensure};
use serde::Deserialize as _;
use serde_json::Value;

use crate::Booking;
use crate::money::{rows, sum};

/// Checks the response of `GET /orders/{id}`.
pub fn check(order: &Value) -> Result<()> {
    let bookings = Vec::<Booking>::deserialize(&order["bookings"])?;
    bookings.iter().try_for_each(|booking| fees_are_within_the_policy(order, booking))?;
    exchanges_are_whole(order, &bookings)?;
    for payment in rows(&order["payments"]) {
        let own = rows(&order["refunds"]).filter(|it| it["payment_id"] == payment["id"]);
        let due = sum(own.filter(|it| it["state"] != "withheld"), "amount");
        ensure!(Some(due) <= payment["amount"].as_i64(), "a payment is overdrawn in {order}");
    }
    Ok(())
}

fn tickets_of<'a>(order: &'a Value, booking: &'a Booking) -> impl Iterator<Item = &'a Value> {
    let is_own = |id: &str| id.starts_with(&booking.id);
    rows(&order["tickets"]).filter(move |ticket| ticket["id"].as_str().is_some_and(is_own))
}

fn fees_are_within_the_policy(order: &Value, booking: &Booking) -> Result<()> {
    let policy = booking.refund_policy.clone().unwrap_or_default();
    let figure = |name: &str| policy[name].as_i64().unwrap_or(0);
    let percent = if policy["refundable"] == false { 100 } else { figure("fee_percent") };
    let own = || rows(&order["refunds"]).filter(|it| it["booking_id"] == booking.id);
    let count = |kind: &str| sum(own().filter(|it| it["kind"] == kind), "quantity");
    let void = sum(tickets_of(order, booking).filter(|it| it["state"] == "void"), "price");
    let each = figure("exchange_fee").max(figure("fee"));
    let fixed = count("places") * figure("fee") + count("exchange") * each;
    // Money that an exchange has added follows the policy of its own show.
    let has_added =
        rows(&order["bookings"]).any(|it| it["exchange"]["added_refund_policy"].is_object());
    let charged = void + waived_savings(order, &booking.id);
    // The price of a transferred booking stays with its places.
    let most = if has_added || booking.was_transferred() {
        void
    } else {
        void.min(fixed + charged * percent / 100)
    };
    ensure!(sum(own(), "fee") <= most, "the fees of {booking:?} exceed {most} in {order}");
    Ok(())
}

/// What the exchanges that led to a booking refunded without a fee. Its tickets keep the return
/// fee of the earlier, higher price.
fn waived_savings(order: &Value, id: &str) -> i64 {
    let Some(booking) = rows(&order["bookings"]).find(|it| it["id"] == id) else { return 0 };
    let exchange = &booking["exchange"];
    let own = exchange["refund"].as_i64().filter(|_| exchange["fee"] == 0).unwrap_or(0);
    own + exchange["from_booking_id"].as_str().map_or(0, |from| waived_savings(order, from))
}

/// By how much the booking's tickets have become cheaper, because of a disruption.
pub fn compensation(order: &Value, booking: &str) -> i64 {
    let is_own = |it: &&Value| it["booking_id"] == booking && it["kind"] == "compensation";
    let own = || rows(&order["refunds"]).filter(is_own);
    sum(own(), "amount") + sum(own(), "goodwill_offset")
}

/// An exchange has replaced all of its tickets or none, and no ticket is replaced twice.
fn exchanges_are_whole(order: &Value, bookings: &[Booking]) -> Result<()> {
    let mut replaced = BTreeSet::new();
    let mut old_total = 0;
    for booking in bookings {
        let Some(exchange) = &booking.exchange else { continue };
        let is_old = |ticket: &&Value| exchange.tickets.iter().any(|id| ticket["id"] == *id);
        let void = || rows(&order["tickets"]).filter(is_old).filter(|it| it["state"] == "void");
        let issued = tickets_of(order, booking).count();
        let is_whole = if exchange.completed {
            old_total += sum(void(), "price");
            [issued, void().count()] == [exchange.tickets.len(); 2]
                && exchange.tickets.iter().all(|id| replaced.insert(id))
                && sum(tickets_of(order, booking), "price") + compensation(order, &booking.id)
                    == exchange.credit + exchange.amount_due
        } else {
            issued == 0 && !(booking.awaits_payment() && void().count() > 0)
        };
        ensure!(is_whole, "{booking:?} is partly exchanged in {order}");
    }
    let settled = |field| sum(rows(&order["refunds"]).filter(|it| it["kind"] == "exchange"), field);
    let total: i64 = ["amount", "fee", "credit", "goodwill_offset"].map(settled).iter().sum();
    ensure!(total == old_total, "exchanged tickets cost {old_total}, not {total}, in {order}");
    Ok(())
}
