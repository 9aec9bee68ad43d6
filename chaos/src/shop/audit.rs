//! Checks the invariants. The load must be paused.

use std::collections::BTreeMap;

use anyhow::{Context as _, Result, anyhow, ensure};
use shop_invariants::{Booking, money, places};

use super::api::refusal;
use super::journal::Journal;
use super::observation::Observation;
use super::rules::{Recorded, Rule};
use super::setup::{LIMITS, PROBE_TRIP, Shop};
use super::staff;
use super::timetable::STOPS;
use super::wait::until;

type Checks = Vec<(Rule, Result<()>)>;

/// Jobs need time, so only what is still wrong after the timeout is a violation.
pub(super) async fn run(shop: &Shop<'_>) -> Result<()> {
    let findings = &shop.system.findings;
    let mut checks = Checks::new();
    let settled = until(async || {
        checks.clear();
        let issues = staff::resolve_payment_issues(shop, false).await;
        let now = Observation::read(shop).await?;
        checks = evaluate(shop, &now);
        checks.push((Rule::Money, issues));
        ensure!(checks.iter().all(|(_, result)| result.is_ok()), Recorded);
        Ok(now)
    })
    .await;
    for (rule, result) in checks {
        findings.check(rule, result);
    }
    match settled {
        Ok(now) => {
            findings.require(Rule::CheckIn, until(async || scan_all(shop, &now).await).await)
        }
        Err(error) if error.is::<Recorded>() => Err(error),
        Err(error) => findings.require(Rule::SellsAgain, Err(error)),
    }
}

fn evaluate(shop: &Shop<'_>, now: &Observation) -> Checks {
    let mut checks = Checks::new();
    let journal = shop.system.journal.lock();
    seats_are_sold_once(now, &mut checks);
    paid_bookings_stay(&journal, now, &mut checks);
    for sale in now.confirmed() {
        let booking = &sale.booking;
        let tickets = &sale.tickets;
        let hold = now.holds.get(&sale.booking.id);
        let agreed = journal.paid.get(&booking.id).map_or(booking, |paid| &paid.booking);
        let mail = now.mail.find(&booking.id).with_context(|| format!("no e-mail for {booking:?}"));
        checks.extend([
            (
                Rule::Tickets,
                places::tickets_match_the_cluster(booking, tickets, &sale.buyer_id, hold),
            ),
            (Rule::Money, money::tickets_keep_their_price(booking, tickets, &agreed.fares)),
            (Rule::Told, mail.map(drop)),
        ]);
    }
    // A reserve that was interrupted leaves a hold without a booking until it expires.
    for hold in now.holds.values().filter(|it| it.confirmed || now.sales.contains_key(&it.id)) {
        checks.push((Rule::Tickets, places::hold_has_booking(hold, now.booking(&hold.id))));
    }
    for buyer in &shop.buyers {
        let sales = now.sales.values().filter(|sale| sale.buyer_id == buyer.id);
        let now_ms = jiff::Timestamp::now().as_millisecond();
        checks.push((Rule::Limits, LIMITS.check(sales.map(|sale| &sale.booking), now_ms)));
    }
    money_adds_up(now, &mut checks);
    checks
}

/// Uses only the shop's tickets, so it does not depend on the cluster.
fn seats_are_sold_once(now: &Observation, checks: &mut Checks) {
    let mut owners = BTreeMap::new();
    let stop = |name: &str| STOPS.iter().position(|stop| *stop == name).unwrap_or(0);
    for sale in now.confirmed() {
        let Booking { id, trip_id, origin, destination, .. } = &sale.booking;
        for seat in sale.tickets.iter().filter_map(|ticket| ticket.seat.as_ref()) {
            let mut legs = stop(origin)..stop(destination);
            let other = legs.find_map(|leg| owners.insert((trip_id, seat, leg), id));
            let twice =
                |other| Err(anyhow!("seat {seat} of {trip_id} is sold to {other} and {id}"));
            checks.push((Rule::SoldOnce, other.map_or(Ok(()), twice)));
        }
    }
}

fn paid_bookings_stay(journal: &Journal, now: &Observation, checks: &mut Checks) {
    for (id, paid) in &journal.paid {
        let was = &paid.booking;
        let is = now.booking(id);
        let kept = is.filter(|is| {
            is.paid_places() >= journal.places_due(was)
                && is.seats.iter().all(|seat| was.seats.contains(seat))
        });
        checks.push((
            Rule::Durable,
            kept.map(drop).with_context(|| format!("{was:?} became {is:?}")),
        ));
    }
}

fn money_adds_up(now: &Observation, checks: &mut Checks) {
    let unpaid =
        now.confirmed().map(|it| &it.booking.id).filter(|id| !now.ledgers.contains_key(*id));
    for id in now.ledgers.keys().chain(unpaid) {
        let ledger = now.ledgers.get(id).copied().unwrap_or_default();
        let balance = money::order_balances(ledger, now.booking(id).as_slice());
        checks.push((Rule::Money, balance.with_context(|| format!("order {id}"))));
    }
    let is_reported = |booking: &Booking| booking.trip_id != PROBE_TRIP;
    let mut ledgers = Vec::new();
    for (id, (order, ledger)) in &now.orders {
        let balance = money::order_rows_balance(*ledger, order)
            .and_then(|()| money::receipts_balance(*ledger, order, &order["receipts"]));
        checks.push((Rule::Money, balance.with_context(|| format!("order {id}"))));
        ledgers.extend(now.booking(id).is_some_and(is_reported).then_some(*ledger));
    }
    let sold =
        Vec::from_iter(now.confirmed().map(|sale| &sale.booking).filter(|it| is_reported(it)));
    checks.push((Rule::Money, money::report_balances(&now.report, &ledgers, &sold)));
}

/// Scans the organisation's tickets with the codes that their buyers first received.
async fn scan_all(shop: &Shop<'_>, now: &Observation) -> Result<()> {
    let paid = shop.system.journal.lock().paid.clone();
    for (id, paid) in paid.iter().filter(|(_, it)| it.booking.trip_id != PROBE_TRIP) {
        for ticket in &paid.tickets {
            if now.sales[id].tickets.iter().any(|valid| valid.id == ticket.id) {
                staff::check_in(shop, &paid.booking, ticket).await?;
            } else {
                let scanned = staff::scan(shop, &paid.booking, ticket).await;
                let is_refused = refusal(&scanned) == Some("TICKET_CANCELLED");
                ensure!(is_refused, "void ticket {} of booking {id} got {scanned:?}", ticket.id);
                shop.system.findings.count(Rule::CheckIn, 1);
            }
        }
    }
    Ok(())
}
