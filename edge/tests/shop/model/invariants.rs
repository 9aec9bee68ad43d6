//! What must hold once jobs have settled. An error's outermost context names the invariant.

use anyhow::{Context as _, Result, ensure};
use shop_invariants::places;

use super::observation::{Observation, Sale};
use super::suspension::Suspension;
use super::world::{LIMITS, World};
use super::{check_in, counter, disruptions, money, prices, seller, suspension, travel};

/// Hold expiry and abandoned requests are not jobs, so this one can take longer. The others get no
/// second attempt: reading a booking updates it, which would hide a missing job.
pub(super) const EVENTUAL: &str = "every hold has a booking";

pub(super) async fn check_round(world: &World<'_>, now: &Observation) -> Result<()> {
    tickets_match_the_cluster(world, now).context("tickets equal the cluster's bookings")?;
    finished_rides_stay(world, now).context("finished rides stay as they were")?;
    changes_were_announced(world, now).context("only announced bookings end or move")?;
    money::orders_balance(now).context("money adds up per order")?;
    money::tickets_keep_their_price(world, now).context("tickets keep their price")?;
    prices::match_classes(world, now).context(prices::INVARIANT)?;
    limits_hold(world, now).context("buyer limits hold")?;
    buyers_were_told(world, now).context("each affected buyer is told")?;
    travel::cancelled_trips_are_refunded(world, now).context(travel::NEVER_CAME)?;
    disruptions::are_compensated(world, now).await.context(disruptions::INVARIANT)?;
    check_in::void_tickets_are_refused(world, now).await.context("void tickets are refused")?;
    let suspension = suspension::takes_nothing(world, now).await.context(suspension::INVARIANT)?;
    holds_have_bookings(world, now, suspension.as_ref()).context(EVENTUAL)
}

pub(super) async fn check_end(world: &mut World<'_>) -> Result<()> {
    money::order_rows_balance(world).await.context("tickets and refunds add up to the payments")?;
    money::reports_balance(world).await.context("money adds up in reports")?;
    seller::breakdowns_balance(world).await.context("shows and routes add up to the report")?;
    seller::receipts_balance(world).await.context("receipts equal what the provider holds")?;
    counter::totals_balance(world).await.context("the counter's totals equal its cash")?;
    counter::lists_have_all_tickets(world).await.context("passenger lists have all tickets")?;
    check_in::earlier_trips_are_refused(world).await.context("tickets keep their incarnation")?;
    check_in::valid_tickets_are_admitted(world).await.context("valid tickets are admitted")
}

fn tickets_match_the_cluster(world: &World<'_>, now: &Observation) -> Result<()> {
    for sale in now.confirmed() {
        let booking = &sale.booking;
        let hold = now.holds.get(&sale.hold_key());
        let is_over = booking.arrives_at <= now.time_ms
            && hold.is_none_or(|hold| !hold.has_legs || hold.ride.times_ms[1] <= now.time_ms);
        let was_removed = hold.is_none() && world.removed.contains(&sale.trip);
        if is_over || was_removed && booking.departs_at <= now.time_ms {
            continue;
        }
        places::tickets_match_the_cluster(
            booking,
            &sale.tickets,
            &world.buyers[sale.buyer].id,
            hold,
        )?;
    }
    Ok(())
}

fn holds_have_bookings(
    world: &World<'_>,
    now: &Observation,
    suspension: Option<&Suspension>,
) -> Result<()> {
    for (key, hold) in &now.holds {
        if world.buyers.iter().any(|buyer| buyer.id == hold.buyer_id) {
            let sale = now.sales.iter().find(|sale| sale.hold_key() == *key);
            // The shop keeps a waitlist's offer back until the sale resumes.
            let may_be_offer = sale.is_none() && !hold.confirmed;
            let waits = |it: &Suspension| it.has_party(&world.shows[key.0].id, &hold.buyer_id);
            if may_be_offer && suspension.is_some_and(waits) {
                continue;
            }
            places::hold_has_booking(hold, sale.map(|sale| &sale.booking))?;
        }
    }
    Ok(())
}

fn finished_rides_stay(world: &World<'_>, now: &Observation) -> Result<()> {
    for sale in now.sales.iter().filter(|sale| !world.announced.retimed.contains(&sale.trip)) {
        let Some(old) = world.before.sale(&sale.booking.id) else { continue };
        let was = &old.booking;
        let is = &sale.booking;
        let may_end = world.announced.charged_back.contains(&is.id)
            || disruptions::was_left_behind(world, now, sale);
        if was.arrives_at <= now.time_ms && !may_end {
            ensure!(old.paid_places() == sale.paid_places(), "{was:?} became {is:?}");
        }
    }
    Ok(())
}

fn changes_were_announced(world: &World<'_>, now: &Observation) -> Result<()> {
    let announced = &world.announced;
    let mut endings = announced.endings.clone();
    endings.sort_by_key(|(trips, _)| trips.len());
    let mut take_ending = |trip: usize| {
        let found = endings.iter_mut().find(|(trips, left)| trips.contains(&trip) && *left > 0);
        found.map(|(_, left)| *left -= 1).is_some()
    };
    for old in world.before.confirmed() {
        let was = &old.booking;
        let new = now.sale(&was.id).with_context(|| format!("{was:?} is gone"))?;
        let is = &new.booking;
        ensure!(was.refund_policy == is.refund_policy, "the policy of {was:?} changed");
        let exchanged = now.exchanged(&was.id) - world.before.exchanged(&was.id);
        let may_lose = announced.places.get(&was.id).copied().unwrap_or(0) + exchanged;
        // A delay can resume a finished ride, which then follows earlier changes in the cluster.
        let is_retimed = announced.retimed.contains(&old.trip);
        let is_resumed = is_retimed && was.arrives_at <= now.time_ms;
        let is_covered = is_resumed
            || disruptions::was_left_behind(world, now, new)
            || new.paid_places() + may_lose >= old.paid_places();
        ensure!(is_covered || take_ending(old.trip), "{was:?} became {is:?}");
        let is_rerouted = announced.disrupted.contains(&old.trip)
            && (&was.origin, &was.destination) != (&is.origin, &is.destination);
        let keeps_times = is_retimed || is_rerouted || old.ride().times_ms == new.ride().times_ms;
        ensure!(keeps_times && was.title == is.title, "{was:?} moved to {is:?}");
    }
    for key @ (trip, id) in &world.foreign_holds {
        ensure!(now.holds.contains_key(key) || take_ending(*trip), "the gateway lost booking {id}");
    }
    Ok(())
}

fn limits_hold(world: &World<'_>, now: &Observation) -> Result<()> {
    for buyer in 0..world.buyers.len() {
        let sales = now.sales.iter().filter(|sale| sale.buyer == buyer);
        LIMITS.check(sales.map(|sale| &sale.booking), now.time_ms)?;
    }
    Ok(())
}

fn buyers_were_told(world: &World<'_>, now: &Observation) -> Result<()> {
    let before = &world.before;
    let was_told =
        |sale: &Sale| sale.messages > before.sale(&sale.booking.id).map_or(0, |old| old.messages);
    let paid_ride = |sale: &Sale| {
        let ride = sale.booking.is_confirmed().then(|| sale.ride());
        ride.map(|ride| (ride.places, ride.changes, ride.uneven.map(|it| it.len()), ride.times_ms))
    };
    for sale in now.sales.iter().filter(|sale| sale.booking.arrives_at > now.time_ms) {
        let booking = &sale.booking;
        let old = before.sale(&sale.booking.id).and_then(paid_ride);
        // One message can cover a whole order.
        let is_known = old == paid_ride(sale) || now.order(booking.order_id()).any(was_told);
        ensure!(is_known, "no message after {old:?} became {booking:?}");
    }
    for (order, ledger) in &now.ledgers {
        let refund =
            ledger.for_places() - before.ledgers.get(order).map_or(0, |old| old.for_places());
        ensure!(refund <= 0 || now.order(order).any(was_told), "no message for {ledger:?}");
    }
    Ok(())
}
