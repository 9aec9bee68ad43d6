//! What must hold after a restore, compared with the state just before it.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Result, ensure};
use client_sdk::ids::HoldId;
use client_sdk::pb::HoldState;
use serde_json::Value;

use super::world::{TODAY, World, number, rows, text};

/// An order just before the restore.
pub(super) struct Before {
    order: Value,
    /// What the buyer had got back, or could fetch at the counter.
    granted: i64,
}

/// By order id.
pub(super) async fn observe(world: &World<'_>) -> Result<BTreeMap<String, Before>> {
    let debts = world.counter_debts().await?;
    let mut orders = BTreeMap::new();
    for id in world.orders() {
        let own = debts.iter().filter(|debt| debt["order_id"] == *id);
        let granted = world.returned(&id) + own.map(|debt| number(&debt["amount"])).sum::<i64>();
        orders.insert(id.clone(), Before { order: world.order(&id).await?, granted });
    }
    Ok(orders)
}

/// The number of places of each booking in the cluster.
async fn sold(world: &World<'_>) -> Result<BTreeMap<String, usize>> {
    let mut sold = BTreeMap::new();
    for show in &world.shows {
        let holds = world.site.app.holds(show).await?.into_iter();
        for hold in holds.filter(|hold| hold.state() == HoldState::Confirmed) {
            let id = HoldId::from_slice(&hold.hold_id)?.to_string();
            sold.insert(id, hold.seats.len().max(hold.quantity as usize));
        }
    }
    Ok(sold)
}

/// The order's live tickets, each with the id of its booking.
fn tickets(order: &Value) -> impl Iterator<Item = (&str, &Value)> {
    let live = rows(&order["tickets"]).filter(|ticket| ticket["state"] != "void");
    live.filter_map(|ticket| Some((text(&ticket["id"]).split_once('.')?.0, ticket)))
}

/// Every sold place has a valid ticket or one of the `findings`, and every ticket has its place.
pub(super) async fn places_are_accounted_for(world: &World<'_>, findings: &[String]) -> Result<()> {
    let sold = sold(world).await?;
    let mut issued = BTreeMap::<String, usize>::new();
    for id in world.orders() {
        for (booking, _) in tickets(&world.order(&id).await?) {
            *issued.entry(booking.into()).or_default() += 1;
        }
    }
    for id in BTreeSet::from_iter(sold.keys().chain(issued.keys())) {
        let places = sold.get(id);
        let tickets = issued.get(id);
        let is_listed = tickets.is_none() && findings.iter().any(|line| line.contains(id));
        ensure!(
            places == tickets || is_listed,
            "{id} has {places:?} places and {tickets:?} tickets"
        );
    }
    Ok(())
}

/// The restore adds to a buyer's claim only the price of tickets that it took away before their
/// ride. Whatever of that has not gone back is among the `findings`.
pub(super) async fn money_is_accounted_for(
    world: &World<'_>,
    before: &BTreeMap<String, Before>,
    findings: &[String],
) -> Result<()> {
    let sold = sold(world).await?;
    for (id, Before { order, granted }) in before {
        let is_today = |booking: &str| {
            let mut all = rows(&order["bookings"]);
            all.any(|it| it["id"] == booking && it["trip_id"] == *world.shows[TODAY].trip_id)
        };
        let taken = tickets(order).filter(|(it, _)| !sold.contains_key(*it) && !is_today(it));
        let owed = granted + taken.map(|(_, ticket)| number(&ticket["price"])).sum::<i64>();
        let returned = world.returned(id);
        ensure!(returned <= owed, "{returned} went back, and {owed} was owed for {order}");
        // A finding names the order, one of its bookings, or one of its payments.
        let bookings = rows(&order["bookings"]).map(|booking| &booking["id"]);
        let intents = rows(&order["payments"]).map(|payment| &payment["transaction_id"]);
        let mut names = bookings.chain(intents).filter_map(Value::as_str);
        let is_listed = names.any(|name| findings.iter().any(|line| line.contains(name)));
        let is_paid_at_counter = rows(&order["payments"]).any(|it| it["method"] != "online");
        // Only the till knows of goodwill at the counter, or of a sale that was returned in full.
        let has_goodwill = rows(&order["refunds"]).any(|refund| refund["kind"] == "goodwill");
        let is_traceless = is_paid_at_counter && (has_goodwill || tickets(order).count() == 0);
        ensure!(
            returned == owed || is_listed || is_traceless,
            "only {returned} of {owed} went back, without a finding, for {order}"
        );
    }
    Ok(())
}
