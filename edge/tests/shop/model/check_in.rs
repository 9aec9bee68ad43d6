//! Check-ins, and the invariants that are checked by scanning tickets.

use anyhow::{Context as _, Result, ensure};
use jiff::Timestamp;
use serde_json::{Value, json};

use super::observation::{Observation, Sale};
use super::world::{CONNECTING, Skipped, World};
use crate::app::buyer::Ticket;
use crate::app::http::Refusal;

/// A used ticket is valid again if its departure moves by this much.
const POSTPONEMENT_MS: i64 = 6 * 3_600_000;

/// Scans a ticket's first code, and returns the admitted ticket.
pub(super) async fn admit(world: &mut World<'_>, sale: &Sale, ticket: &Ticket) -> Result<Value> {
    let code = &world.before.first_codes[&ticket.id];
    let shown = world.org.scan(&world.shows[sale.trip], code).await?.ok()?["ticket"].take();
    record(world, &ticket.id, &shown).map(|()| shown)
}

/// Undoes the check-in of a ticket, which is admitted first if it is unused. The request is then
/// retried, with `admit_again` after another check-in.
pub(super) async fn undo(world: &mut World<'_>, sale: &Sale, admit_again: bool) -> Result<()> {
    let ticket = sale.tickets.last().context(Skipped)?;
    let show = &world.shows[sale.trip];
    let scan = world.org.scan(show, &ticket.code).await?;
    let time = match scan.code() {
        "TICKET_USED" => scan.error["details"]["checked_in_at"].clone(),
        _ => {
            let mut admitted = scan.ok()?;
            record(world, &ticket.id, &admitted["ticket"])?;
            admitted["checked_in_at"].take()
        }
    };
    let time = time.as_str().context("no time of check-in")?;
    let path = format!("operator/check-ins/{}?checked_in_at={time}", ticket.id);
    world.org.staff.delete(&path).await?.ok()?;
    world.admitted.remove(&ticket.id);
    if !admit_again {
        return world.org.staff.delete(&path).await?.ok().map(drop);
    }
    admit(world, sale, ticket).await?;
    world.org.staff.delete(&path).await?;
    // This fails the scenario if the stale request has undone the second check-in.
    match admit(world, sale, ticket).await {
        Err(error) if !error.is::<Refusal>() => Err(error),
        _ => Ok(()),
    }
}

/// Fails if the ticket was admitted for this departure before.
pub(super) fn record(world: &mut World<'_>, id: &str, shown: &Value) -> Result<()> {
    let departure: Timestamp = shown["departs_at"].as_str().context("no departure")?.parse()?;
    let departure_ms = departure.as_millisecond();
    if let Some(earlier_ms) = world.admitted.insert(id.to_owned(), departure_ms) {
        ensure!(departure_ms - earlier_ms >= POSTPONEMENT_MS, "a ticket was admitted twice");
    }
    Ok(())
}

pub(super) async fn void_tickets_are_refused(world: &World<'_>, now: &Observation) -> Result<()> {
    let listed = Vec::from_iter(now.sales.iter().flat_map(|sale| &sale.tickets).map(|it| &it.id));
    for sale in &world.before.sales {
        for ticket in sale.tickets.iter().filter(|ticket| !listed.contains(&&ticket.id)) {
            let reply = world.org.scan(&world.shows[sale.trip], &ticket.code).await?;
            ensure!(reply.code() == "TICKET_CANCELLED", "{:?} got {reply:?}", sale.booking);
        }
    }
    Ok(())
}

pub(super) async fn earlier_trips_are_refused(world: &World<'_>) -> Result<()> {
    let show = &world.shows[CONNECTING];
    for sale in world.sales.iter().filter(|sale| sale.trip == CONNECTING) {
        for ticket in sale.tickets.iter().filter(|_| sale.booking.title != show.title) {
            let reply = world.org.scan(show, &ticket.code).await?;
            ensure!(!reply.is_ok(), "{:?} was admitted to {show:?}", sale.booking);
        }
    }
    Ok(())
}

/// Whether the ticket was admitted, or one that it has replaced on the same trip.
fn has_boarded(world: &World<'_>, sale: &Sale, ticket: &str) -> bool {
    let predecessor = || {
        let exchange = sale.booking.exchange.as_ref()?;
        let number: usize = ticket.rsplit_once('.')?.1.parse().ok()?;
        let old = world.sales.iter().find(|it| it.booking.id == exchange.from_booking_id)?;
        (old.trip == sale.trip).then_some((old, exchange.tickets.get(number - 1)?))
    };
    world.admitted.contains_key(ticket)
        || predecessor().is_some_and(|(old, ticket)| has_boarded(world, old, ticket))
}

/// Uses up all tickets, so it runs last.
pub(super) async fn valid_tickets_are_admitted(world: &mut World<'_>) -> Result<()> {
    for sale in world.sales.clone() {
        let hold = world.before.holds.get(&sale.hold_key());
        let owner = &world.buyers[sale.buyer].id;
        if !hold.is_some_and(|hold| hold.has_ride_of(&sale.booking) && hold.buyer_id == *owner) {
            continue;
        }
        for ticket in &sale.tickets {
            if !has_boarded(world, &sale, &ticket.id) {
                let shown = admit(world, &sale, ticket).await?;
                ensure!(shown["seat"] == json!(ticket.seat), "{ticket:?} was admitted as {shown}");
            }
        }
    }
    Ok(())
}
