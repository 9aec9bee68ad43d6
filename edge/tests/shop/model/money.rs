//! The invariants that compare the shop's amounts with the payment provider's.

use anyhow::Result;
use shop_invariants::money;

use super::observation::Observation;
use super::world::World;
use crate::app::clock::date;
use crate::app::until;

pub(super) fn orders_balance(now: &Observation) -> Result<()> {
    for order in now.sales.iter().map(|sale| sale.booking.order_id()) {
        let ledger = now.ledgers.get(order).copied().unwrap_or_default();
        let bookings = Vec::from_iter(now.order(order).map(|sale| &sale.booking));
        money::order_balances(ledger, &bookings)?;
    }
    Ok(())
}

pub(super) fn tickets_keep_their_price(world: &World<'_>, now: &Observation) -> Result<()> {
    for sale in now.confirmed().filter(|sale| !sale.tickets.is_empty()) {
        let booking = &sale.booking;
        let old = world.sales.iter().find(|old| old.booking.id == booking.id).unwrap_or(sale);
        let before = world.before.sale(&booking.id).map_or(0, |old| old.compensation);
        let mut priced = booking.clone();
        priced.amount += sale.compensation - before;
        money::tickets_keep_their_price(&priced, &sale.tickets, &old.booking.fares)?;
    }
    Ok(())
}

pub(super) async fn order_rows_balance(world: &World<'_>) -> Result<()> {
    for (id, ledger) in &world.before.ledgers {
        let order = world.app.admin.get(&format!("orders/{id}")).await?.ok()?;
        money::order_rows_balance(*ledger, &order)?;
    }
    Ok(())
}

pub(super) async fn reports_balance(world: &World<'_>) -> Result<()> {
    let path = format!("operator/reports/sales?from={}&to={}", date(0), date(1));
    let read = async || world.org.staff.get(&path).await?.ok();
    let report = until("the sales report", read, |report| report["up_to_date"] == true).await?;
    let ledgers = Vec::from_iter(world.before.ledgers.values().copied());
    let confirmed = Vec::from_iter(world.before.confirmed().map(|sale| &sale.booking));
    money::report_balances(&report, &ledgers, &confirmed)
}
