//! The invariants that compare the shop's amounts with the payment provider's.

use anyhow::{Context as _, Result, ensure};

use super::observation::Observation;
use super::world::World;
use crate::app::clock::date;
use crate::app::until;

pub(super) fn orders_balance(now: &Observation) -> Result<()> {
    for order in now.sales.iter().map(|sale| sale.booking.order_id()) {
        let ledger = now.ledgers.get(order).copied().unwrap_or_default();
        let bookings = Vec::from_iter(now.order(order).map(|sale| &sale.booking));
        let sold: i64 = bookings.iter().filter(|it| it.is_confirmed()).map(|it| it.amount).sum();
        ensure!(ledger.captured - ledger.refunded == sold, "{ledger:?} for {bookings:?}");
    }
    Ok(())
}

pub(super) fn tickets_keep_their_price(world: &World<'_>, now: &Observation) -> Result<()> {
    for sale in now.confirmed().filter(|sale| !sale.tickets.is_empty()) {
        let booking = &sale.booking;
        let old = world.sales.iter().find(|old| old.booking.id == booking.id).unwrap_or(sale);
        let mut total = 0;
        for ticket in &sale.tickets {
            let fare = old.booking.fares.iter().find(|fare| fare.passenger == ticket.passenger);
            total += fare.with_context(|| format!("no fare for {ticket:?}"))?.price;
        }
        ensure!(total == booking.amount, "the tickets of {booking:?} cost {total}");
    }
    Ok(())
}

pub(super) async fn order_rows_balance(world: &World<'_>) -> Result<()> {
    for (id, ledger) in &world.before.ledgers {
        let order = world.app.admin.get(&format!("orders/{id}")).await?.ok()?;
        let sum = |list: &str, field: &str| -> i64 {
            let rows = order[list].as_array().into_iter().flatten();
            rows.filter(|row| row["state"] != "void").filter_map(|row| row[field].as_i64()).sum()
        };
        let balances = sum("tickets", "price") == ledger.captured - ledger.refunded
            && sum("refunds", "amount") == ledger.refunded
            && sum("payments", "refunded_amount") == ledger.refunded;
        ensure!(balances && order["reference"].is_string(), "{ledger:?} for {order}");
    }
    Ok(())
}

pub(super) async fn reports_balance(world: &World<'_>) -> Result<()> {
    let path = format!("operator/reports/sales?from={}&to={}", date(0), date(1));
    let read = async || world.org.staff.get(&path).await?.ok();
    let report = until("the sales report", read, |report| report["up_to_date"] == true).await?;
    let (total, now) = (&report["currencies"][0]["total"], &world.before);
    let figure = |name: &str| total[name].as_i64().unwrap_or(0);
    let net = |name: &str| figure(name) - figure(&format!("cancelled_{name}"));
    let expected: [i64; 4] = [
        now.ledgers.values().map(|ledger| ledger.captured).sum(),
        now.ledgers.values().map(|ledger| ledger.refunded).sum(),
        now.confirmed().map(|sale| sale.booking.amount).sum(),
        now.confirmed().map(|sale| i64::from(sale.booking.quantity)).sum(),
    ];
    ensure!(
        [figure("paid"), figure("refunded"), net("sales"), net("tickets")] == expected,
        "paid, refunded, net sales and net tickets must be {expected:?} in {total}"
    );
    Ok(())
}
