//! What staff do at the counter and on the trip page. Each customer becomes a buyer of the scenario.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context as _, Result, ensure};
use proptest::prelude::*;
use serde_json::{Value, json};

use super::buyers::{self, BuyerAction, Party, Payment, SEATS};
use super::check_in;
use super::steps::{pick, trip};
use super::support::readdress_guest;
use super::world::{Skipped, World};
use crate::app::buyer::Booking;
use crate::app::clock::date;
use crate::app::database::Ledger;

const PAYOUTS: &str = "operator/counter/payouts";

#[derive(Clone, Copy, Debug)]
pub(super) enum CounterAction {
    /// Sends the request twice at once, with one idempotency key.
    Sell {
        party: Party,
        complimentary: bool,
        wheelchair: bool,
    },
    /// Pays back all cash that is owed, after cancelling a cash booking if there is one.
    PayBack,
    BuyAsGuest(Party, Payment),
    CheckInByReference {
        nth: usize,
    },
    /// Takes a seat off general sale, tries to reserve it, and puts it back.
    Restrict {
        trip: usize,
        seat: usize,
        by: Restriction,
    },
}

#[derive(Clone, Copy, Debug)]
pub(super) enum Restriction {
    Block,
    Channel,
    Pause,
    Wheelchair,
}

/// What the responses have told staff to take and to hand back.
#[derive(Default)]
pub(super) struct Cash {
    /// By order.
    pub(super) taken: BTreeMap<String, i64>,
    paid_back: BTreeMap<String, i64>,
    /// The part of the difference that is not cash.
    on_terminal: i64,
    tickets: i64,
}

pub(super) fn actions() -> impl Strategy<Value = CounterAction> {
    use CounterAction::*;
    let rarely = || proptest::bool::weighted(0.25);
    let by = proptest::sample::select(vec![
        Restriction::Block,
        Restriction::Channel,
        Restriction::Pause,
        Restriction::Wheelchair,
    ]);
    prop_oneof![
        5 => (buyers::party(), rarely(), rarely())
            .prop_map(|(party, complimentary, wheelchair)| Sell { party, complimentary, wheelchair }),
        3 => Just(PayBack),
        1 => (buyers::party(), buyers::payment()).prop_map(|(party, paid)| BuyAsGuest(party, paid)),
        1 => pick().prop_map(|nth| CheckInByReference { nth }),
        2 => (trip(), 0..SEATS.len(), by).prop_map(|(trip, seat, by)| Restrict { trip, seat, by }),
    ]
}

impl CounterAction {
    pub(super) async fn apply(self, world: &mut World<'_>) -> Result<()> {
        match self {
            Self::Sell { party, complimentary, wheelchair } => {
                let mut places = party.request(&world.shows[party.trip]);
                places["wheelchair"] = json!(wheelchair && places["seats"].is_array());
                let paid = if party.size % 2 == 0 { "terminal" } else { "cash" };
                sell(world, places, if complimentary { "complimentary" } else { paid }).await
            }
            Self::PayBack => pay_back(world).await,
            Self::BuyAsGuest(party, payment) => {
                world.org.staff.put("orgs/current", json!({"guest_checkout": true})).await?.ok()?;
                world.buyers.push(world.app.guest(&world.shows[party.trip]).await?);
                let party = Party { buyer: world.buyers.len() - 1, ..party };
                Box::pin(BuyerAction::Reserve(party, payment).apply(world)).await
            }
            Self::CheckInByReference { nth } => check_in_by_reference(world, nth).await,
            Self::Restrict { trip, seat, by } => restrict(world, trip, SEATS[seat], by).await,
        }
    }
}

async fn sell(world: &mut World<'_>, places: Value, method: &str) -> Result<()> {
    let email = format!("{}@example.com", world.app.unique("customer"));
    let body =
        json!({"places": places, "method": method, "email": email, "full_name": "Test Buyer"});
    let staff = world.org.staff.header("idempotency-key", &email);
    let send = || staff.post("operator/counter/sales", body.clone());
    let (first, second) = futures::try_join!(send(), send())?;
    let reply = if first.is_ok() { first } else { second };
    let booking: Booking = serde_json::from_value(reply.ok()?["booking"].take())?;
    ensure!(method != "complimentary" || booking.amount == 0, "{booking:?} is not complimentary");
    world.cash.taken.insert(booking.id.clone(), booking.amount);
    world.cash.on_terminal += if method == "terminal" { booking.amount } else { 0 };
    world.cash.tickets += i64::from(booking.quantity);
    world.payments.insert(booking.id.clone(), Vec::new());
    let mut guest = world.app.guest_from_mail(&email, &booking.id).await?;
    if booking.quantity == 3 {
        guest = readdress_guest(world, guest, &booking.id).await?;
    }
    world.buyers.push(guest);
    world.record(world.buyers.len() - 1, booking).map(drop)
}

async fn pay_back(world: &mut World<'_>) -> Result<()> {
    let is_cash = |it: &Booking| it.is_confirmed() && world.cash.taken.contains_key(&it.id);
    if let Ok(sale) = world.pick(0, is_cash)
        && world.buyers[sale.buyer].cancel(&sale.booking.id).await?.is_ok()
    {
        world.announced.lose(&sale.booking.id, sale.booking.quantity);
    }
    let owed: Vec<Value> = world.org.staff.get(PAYOUTS).await?.parse()?;
    owed.first().context(Skipped)?;
    for row in owed {
        let (order, amount) =
            row["order_id"].as_str().zip(row["amount"].as_i64()).context("row")?;
        let payout = json!({"order_id": order, "amount": amount, "method": row["method"]});
        world.org.staff.post(PAYOUTS, payout).await?.ok()?;
        world.cash.on_terminal -= if row["method"] == "terminal" { amount } else { 0 };
        *world.cash.paid_back.entry(order.to_owned()).or_default() += amount;
    }
    Ok(())
}

async fn check_in_by_reference(world: &mut World<'_>, nth: usize) -> Result<()> {
    let sale = world.pick(nth, Booking::is_confirmed)?;
    let staff = &world.org.staff;
    let reference =
        staff.get(&format!("bookings/{}", sale.booking.id)).await?.text("order_reference")?;
    let found = staff.get(&format!("operator/passengers?q={reference}")).await?.ok()?;
    let id = found[0]["ticket_id"].as_str().context(Skipped)?;
    let admitted =
        staff.post(&format!("operator/check-ins/{id}"), json!({"any_time": true})).await?.ok()?;
    check_in::record(world, id, &admitted["ticket"])
}

async fn restrict(world: &World<'_>, trip: usize, seat: &str, by: Restriction) -> Result<()> {
    let staff = &world.org.staff;
    let show = &world.shows[trip];
    let seats = json!({"seats": [seat]});
    let path = |suffix: &str| format!("operator/seat-maps/{}/{suffix}", show.id);
    let reply = match by {
        Restriction::Block => staff.post(&path("blocks"), seats.clone()).await?,
        Restriction::Channel => staff.put(&path("channels/agent"), seats.clone()).await?,
        Restriction::Pause => staff.put(&path("sale"), json!({"paused": true})).await?,
        Restriction::Wheelchair => {
            staff.put(&path("wheelchair-places"), json!({"kept": true})).await?
        }
    };
    let made = reply.ok()?;
    let wanted = match by {
        Restriction::Wheelchair => json!({"quantity": 1, "require": ["accessible"]}),
        _ => seats,
    };
    let held = world.app.gateway.post(&show.inventory("/holds"), wanted).await?;
    ensure!(!held.is_ok(), "{seat} was held in spite of {by:?}");
    let reply = match by {
        Restriction::Block => {
            let id = made["block_id"].as_str().context("no block")?;
            staff.delete(&path(&format!("blocks/{id}"))).await?
        }
        Restriction::Channel => staff.delete(&path("channels/agent")).await?,
        Restriction::Pause => staff.put(&path("sale"), json!({"paused": false})).await?,
        Restriction::Wheelchair => {
            staff.put(&path("wheelchair-places"), json!({"kept": false})).await?
        }
    };
    reply.ok().map(drop)
}

/// The `online` money of an order together with its cash. `None` if staff took none.
pub(super) async fn ledger(world: &World<'_>, id: &str, online: Ledger) -> Result<Option<Ledger>> {
    let Some(taken) = world.cash.taken.get(id) else { return Ok(None) };
    let staff = &world.org.staff;
    let order = staff.get(&format!("orders/{id}")).await?.ok()?;
    let payments = order["payments"].as_array().context("no payments")?;
    let cash = || payments.iter().filter(|it| it["method"] != "online");
    let paid_back = *world.cash.paid_back.get(id).unwrap_or(&0);
    let recorded: i64 = cash().filter_map(|it| it["paid_manually"].as_i64()).sum();
    ensure!(recorded == paid_back, "{paid_back} was paid back for {order}");
    let mut shown: Vec<Value> = staff.get("operator/payment-issues").await?.parse()?;
    if staff.get(PAYOUTS).await?.parse::<Vec<Value>>()?.iter().any(|it| it["order_id"] == id) {
        shown.extend(cash().map(|it| json!({"payment_id": it["id"]})));
    }
    Ledger { captured: online.captured + taken, ..online }
        .with_records(&order, &json!(shown))
        .map(Some)
}

pub(super) async fn totals_balance(world: &World<'_>) -> Result<()> {
    let path = format!("operator/counter/totals?from={}&to={}", date(0), date(1));
    let rows: Vec<Value> = world.org.staff.get(&path).await?.parse()?;
    let sum = |field: &str| rows.iter().filter_map(|row| row[field].as_i64()).sum::<i64>();
    let both = |field: &str| sum(field) + sum(&format!("terminal_{field}"));
    let Cash { taken, paid_back, on_terminal, tickets } = &world.cash;
    let expected: [i64; 4] =
        [taken.values().sum(), paid_back.values().sum(), *on_terminal, *tickets];
    let terminal = sum("terminal_taken") - sum("terminal_paid_back");
    let totals =
        [both("taken"), both("paid_back"), terminal, both("tickets") + sum("complimentary")];
    ensure!(totals == expected, "taken, paid back, terminal and tickets: {expected:?} in {rows:?}");
    Ok(())
}

pub(super) async fn lists_have_all_tickets(world: &World<'_>) -> Result<()> {
    for (trip, show) in world.shows.iter().enumerate().filter(|it| !world.removed.contains(&it.0)) {
        let list = world.org.staff.get(&format!("operator/boarding/{}", show.id)).await?.ok()?;
        let rows = list["passengers"].as_array().context("no passengers")?;
        let listed = BTreeSet::from_iter(rows.iter().filter_map(|row| row["ticket_id"].as_str()));
        let tickets = world.sales.iter().filter(|it| it.trip == trip).flat_map(|it| &it.tickets);
        let expected = BTreeSet::from_iter(tickets.map(|ticket| ticket.id.as_str()));
        ensure!(listed == expected, "{expected:?} must be in {list}");
    }
    Ok(())
}
