//! The invariants that compare the shop's amounts with the payment provider's.

use anyhow::{Context as _, Result, ensure};
use serde_json::Value;

use crate::{Booking, Fare, Ticket};

/// An order's money at the payment provider, in minor units.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Ledger {
    pub captured: i64,
    pub refunded: i64,
}

/// The shop keeps exactly the price of an order's confirmed bookings.
pub fn order_balances(ledger: Ledger, bookings: &[&Booking]) -> Result<()> {
    let sold: i64 = bookings.iter().filter(|it| it.is_confirmed()).map(|it| it.amount).sum();
    ensure!(ledger.captured - ledger.refunded == sold, "{ledger:?} for {bookings:?}");
    Ok(())
}

/// A booking costs the sum of its tickets at the `fares` that were agreed.
pub fn tickets_keep_their_price(
    booking: &Booking,
    tickets: &[Ticket],
    fares: &[Fare],
) -> Result<()> {
    let mut total = 0;
    for ticket in tickets {
        let fare = fares.iter().find(|fare| fare.passenger == ticket.passenger);
        total += fare.with_context(|| format!("no fare for {ticket:?}"))?.price;
    }
    ensure!(total == booking.amount, "the tickets of {booking:?} cost {total}");
    Ok(())
}

/// Checks the response of `GET /orders/{id}`.
pub fn order_rows_balance(ledger: Ledger, order: &Value) -> Result<()> {
    let sum = |list: &str, field: &str| -> i64 {
        let rows = order[list].as_array().into_iter().flatten();
        rows.filter(|row| row["state"] != "void").filter_map(|row| row[field].as_i64()).sum()
    };
    let balances = sum("tickets", "price") == ledger.captured - ledger.refunded
        && sum("refunds", "amount") == ledger.refunded
        && sum("payments", "refunded_amount") == ledger.refunded;
    ensure!(balances && order["reference"].is_string(), "{ledger:?} for {order}");
    Ok(())
}

/// Checks an organisation's sales report against all its orders and confirmed bookings.
pub fn report_balances(report: &Value, ledgers: &[Ledger], confirmed: &[&Booking]) -> Result<()> {
    let total = &report["currencies"][0]["total"];
    let figure = |name: &str| total[name].as_i64().unwrap_or(0);
    let net = |name: &str| figure(name) - figure(&format!("cancelled_{name}"));
    let expected: [i64; 4] = [
        ledgers.iter().map(|ledger| ledger.captured).sum(),
        ledgers.iter().map(|ledger| ledger.refunded).sum(),
        confirmed.iter().map(|booking| booking.amount).sum(),
        confirmed.iter().map(|booking| i64::from(booking.quantity)).sum(),
    ];
    ensure!(
        [figure("paid"), figure("refunded"), net("sales"), net("tickets")] == expected,
        "paid, refunded, net sales and net tickets must be {expected:?} in {total}"
    );
    Ok(())
}
