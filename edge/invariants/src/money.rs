//! The invariants that compare the shop's amounts with the payment provider's.

use std::collections::BTreeSet;
use std::iter::repeat_n;

use anyhow::{Result, ensure};
use serde_json::Value;

use crate::{Booking, Fare, Ticket, after_sale};

/// An order's money at the payment provider, in minor units.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Ledger {
    pub captured: i64,
    /// Refunds that have succeeded, and lost disputes.
    pub refunded: i64,
    /// The part of `refunded` that the shop did not send.
    pub unrequested: i64,
    pub records: Records,
}

/// What only the shop knows of an order's money. See [`Ledger::with_records`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Records {
    paid_manually: i64,
    other_returns: i64,
    /// Refunds that are due or withheld.
    unsent: i64,
    /// Fees, less the goodwill that no later refund has made up for.
    kept_besides: i64,
    /// Goodwill from staff that has arrived.
    goodwill_sent: i64,
}

impl Ledger {
    /// For an order that had a failed or outside refund or a dispute. Takes the responses of
    /// `GET /orders/{id}` and `GET /operator/payment-issues`, and checks that each exception in
    /// them has a cause.
    pub fn with_records(self, order: &Value, open_issues: &Value) -> Result<Self> {
        for refund in rows(&order["refunds"]).filter(|refund| refund["state"] == "due") {
            let id = &refund["payment_id"];
            let is_waiting = rows(&order["payments"]).filter(|it| it["id"] == *id).any(|payment| {
                rows(&payment["disputes"]).any(|it| it["state"] == "open")
                    || rows(&payment["provider_refunds"]).any(|it| it["state"] == "pending")
            });
            let is_shown = rows(open_issues).any(|it| it["payment_id"] == *id);
            ensure!(is_waiting || is_shown, "no issue shows what is owed in {order}");
        }
        let records = Records {
            paid_manually: sum(rows(&order["payments"]), "paid_manually"),
            other_returns: sum(rows(&order["payments"]), "other_returns"),
            unsent: sum(rows(&order["refunds"]).filter(|it| it["state"] != "refunded"), "amount"),
            ..self.records
        };
        // A refund that has partly arrived is still unsent, and that part is another return.
        let explained = self.unrequested + records.unsent;
        ensure!(records.other_returns <= explained, "too much was sent: {self:?} for {order}");
        Ok(Self { records, ..self })
    }

    /// For an order that had a fee, an exchange or goodwill from staff. Takes the response of
    /// `GET /orders/{id}`, and the `goodwill` that staff are known to have granted.
    pub fn with_adjustments(mut self, order: &Value, goodwill: i64) -> Result<Self> {
        after_sale::check(order)?;
        let granted = || rows(&order["refunds"]).filter(|it| it["kind"] == "goodwill");
        let [fees, offsets] = ["fee", "goodwill_offset"].map(|it| sum(rows(&order["refunds"]), it));
        let is_known = sum(granted(), "amount") == goodwill && offsets <= goodwill;
        ensure!(is_known, "the goodwill must be {goodwill} in {order}");
        self.records.kept_besides = fees + offsets - goodwill;
        self.records.goodwill_sent =
            sum(granted().filter(|it| it["state"] == "refunded"), "amount");
        Ok(self)
    }

    /// What the buyer has got back for places, and as goodwill from staff.
    #[must_use]
    pub fn for_places(self) -> i64 {
        self.refunded + self.records.paid_manually - self.records.other_returns
    }

    fn for_tickets(self) -> i64 {
        self.captured - self.for_places() - self.records.unsent - self.records.kept_besides
    }
}

pub(crate) fn rows(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

pub(crate) fn sum<'a>(rows: impl Iterator<Item = &'a Value>, field: &str) -> i64 {
    rows.filter_map(|row| row[field].as_i64()).sum()
}

/// The shop keeps exactly the price of an order's confirmed bookings, and its fees.
pub fn order_balances(ledger: Ledger, bookings: &[&Booking]) -> Result<()> {
    let sold: i64 = bookings.iter().filter(|it| it.is_confirmed()).map(|it| it.amount).sum();
    ensure!(ledger.for_tickets() == sold, "{ledger:?} for {bookings:?}");
    Ok(())
}

/// A booking costs the sum of its tickets at the `fares` that were agreed.
pub fn tickets_keep_their_price(
    booking: &Booking,
    tickets: &[Ticket],
    fares: &[Fare],
) -> Result<()> {
    let mut least = 0;
    let mut most = 0;
    for passenger in BTreeSet::from_iter(tickets.iter().map(|ticket| &ticket.passenger)) {
        // A season's surcharge can give one passenger type several prices. Each counts once per
        // place, and any of the places may have been given up.
        let count = tickets.iter().filter(|ticket| ticket.passenger == *passenger).count();
        let own = fares.iter().filter(|fare| fare.passenger == *passenger);
        let mut own = Vec::from_iter(own.flat_map(|it| repeat_n(it, it.quantity as usize)));
        ensure!(count <= own.len(), "too few fares for {tickets:?}");
        own.sort_by_key(|fare| fare.price);
        least += own[..count].iter().map(|fare| fare.price).sum::<i64>();
        let highest = |fare: &&Fare| fare.price.max(fare.single_price.unwrap_or(0));
        own.sort_by_key(highest);
        most += own.iter().rev().take(count).map(highest).sum::<i64>();
    }
    let is_kept = (least..=most).contains(&booking.amount);
    ensure!(is_kept, "the tickets of {booking:?} cost {least}, or up to {most} without a season");
    Ok(())
}

/// Checks the response of `GET /orders/{id}`.
pub fn order_rows_balance(ledger: Ledger, order: &Value) -> Result<()> {
    let live = rows(&order["tickets"]).filter(|ticket| ticket["state"] != "void");
    let balances = sum(live, "price") == ledger.for_tickets()
        && sum(rows(&order["refunds"]), "amount") == ledger.for_places() + ledger.records.unsent
        && sum(rows(&order["payments"]), "refunded_amount") == ledger.for_places();
    ensure!(balances && order["reference"].is_string(), "{ledger:?} for {order}");
    Ok(())
}

/// The shop's receipts, which are sums of its ledger, state what the provider and the till hold,
/// less what is still owed. Takes the responses of `GET /orders/{id}` and of its `receipts`.
pub fn receipts_balance(ledger: Ledger, order: &Value, receipts: &Value) -> Result<()> {
    let held = ledger.captured - ledger.refunded - ledger.records.paid_manually;
    let due = sum(rows(&order["refunds"]).filter(|it| it["state"] == "due"), "amount");
    // Other returns can cover a part of what is due.
    let owed = (due - ledger.records.other_returns).max(0)..=due;
    let balances = owed.contains(&(held - sum(rows(receipts), "total")));
    ensure!(balances || order["tickets"][0].is_null(), "{ledger:?} for {receipts} of {order}");
    Ok(())
}

/// Checks an organisation's sales report against all its orders and confirmed bookings.
pub fn report_balances(report: &Value, ledgers: &[Ledger], confirmed: &[&Booking]) -> Result<()> {
    let total = &report["currencies"][0]["total"];
    let figure = |name: &str| total[name].as_i64().unwrap_or(0);
    let net = |name: &str| figure(name) - figure(&format!("cancelled_{name}"));
    let expected: [i64; 5] = [
        ledgers.iter().map(|ledger| ledger.captured).sum(),
        ledgers.iter().map(|it| it.for_places() - it.records.goodwill_sent).sum(),
        ledgers.iter().map(|it| it.records.other_returns + it.records.goodwill_sent).sum(),
        confirmed.iter().map(|booking| booking.amount).sum(),
        confirmed.iter().map(|booking| i64::from(booking.quantity)).sum(),
    ];
    let [paid, refunded, other] = ["paid", "refunded", "other_returns"].map(figure);
    ensure!(
        [paid, refunded, other, net("sales"), net("tickets")] == expected,
        "paid, refunded, other returns, net sales and net tickets must be {expected:?} in {total}"
    );
    Ok(())
}
