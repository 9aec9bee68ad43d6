//! Holds a part of an exchange.
//!
//! 1. Each old booking must be one that could be cancelled. The part stores its revision.
//! 2. A hold without seats becomes a part that only ends bookings.
//! 3. The new places pass the checks of their kind of hold, while the old ones count as free.
//! 4. If the old bookings have none of them, the part is a plain hold. Otherwise it occupies nothing
//!    itself, and its later segments hold what the old bookings do not have.

use std::sync::Arc;

use proto::ids::{HoldId, Timestamp, ZoneNo};

use super::old_side;
use crate::seat_map::commands::displaced::stretches::{Stretches, one_leg};
use crate::seat_map::commands::sale::grant::{self, CheckedPlaces, GrantRequest};
use crate::seat_map::commands::sale::hold_best::{self, BestRequest};
use crate::seat_map::commands::sale::{hold, hold_quantity, segments};
use crate::seat_map::commands::selection::{conflicts, together};
use crate::seat_map::hashes::derived_id;
use crate::seat_map::model::limits::{MAX_DISPLACED_SEGMENTS, MAX_SEATS_PER_HOLD};
use crate::seat_map::model::{
    BodyRef, Cause, Exchange, MAX_ENDS, OpRef, OptionsRef, Outcome, PartForm, Places, Refusal,
    RideNote, Seating, Split,
};
use crate::seat_map::state::{ApplyContext, SeatMap};

/// The old places that the confirm will free, each with the slot of its record.
type Freed = Vec<(u32, Seating)>;

pub(crate) fn hold(
    map: &mut SeatMap,
    ctx: ApplyContext,
    id: HoldId,
    body: &BodyRef<'_>,
) -> Outcome {
    let request = request(body);
    let (mut exchange, freed) = check_old_side(map, ctx.at, body)?;
    let only_ends = matches!(body.op, OpRef::Hold(_)) && request.quantity == 0;
    if only_ends && !exchange.ends.is_empty() {
        return hold_ending(map, ctx, id, &request, exchange);
    }

    freed.iter().for_each(|(slot, old)| map.free_places(*slot, &old.places));
    let checked = match exchange.is_rebooking {
        true => check_rebooking(map, ctx.at, body),
        false => check_sale(map, ctx.at, body),
    };
    freed.iter().for_each(|(slot, old)| map.take_places(*slot, &old.places));
    let checked = checked?;

    let wanted = Seating { places: checked.places.clone(), legs: request.legs };
    check_quota(map, body.options.channel, &wanted, &freed)?;
    let own = not_shared(&wanted, freed);
    let is_plain = own == [wanted];
    if !is_plain {
        if own.len() >= MAX_DISPLACED_SEGMENTS {
            return Err(Cause::ExchangeTooLarge(()).into());
        }
        segments::check_ids(map, ctx.at, id, own.len() + 1)?;
    }
    if let OpRef::HoldBest(best) = &body.op {
        let zone = best.zone.as_ref().map(|zone| zone.number());
        together::count_search(map, zone, checked.places.seats());
    }
    if is_plain {
        let options = &OptionsRef { exchange: Some(exchange.into()), ..body.options.clone() };
        return grant::hold(map, ctx, id, &GrantRequest { options, ..request }, checked);
    }
    exchange.set_form(PartForm::Sharing);
    let options = &OptionsRef {
        split: (!own.is_empty()).then(|| Split::new(id, 0, own.len() + 1).into()),
        ..placeholder(&body.options, exchange)
    };
    let reply = grant::hold(map, ctx, id, &GrantRequest { options, ..request }, checked);
    hold_segments(map, ctx, id, &request, own);
    reply
}

fn request<'a>(body: &'a BodyRef<'a>) -> GrantRequest<'a> {
    match &body.op {
        OpRef::Hold(seats) => hold::request(seats, &body.options),
        OpRef::HoldBest(best) => hold_best::request(best, &body.options),
        OpRef::HoldQuantity(quantity) => hold_quantity::request(quantity, &body.options),
        _ => unreachable!("only a hold can have an exchange"),
    }
}

/// Returns the exchange with the blocks that it takes and the present revisions.
fn check_old_side(
    map: &SeatMap,
    at: Timestamp,
    body: &BodyRef<'_>,
) -> Result<(Exchange, Freed), Refusal> {
    let mut exchange = body.options.exchange.as_deref().cloned().expect("it is an exchange");
    if exchange.takes_blocked
        && let OpRef::Hold(hold) = &body.op
    {
        conflicts::check_known(map, hold.seats.numbers())?;
        exchange.ends.extend(old_side::blocks_on(map, hold.seats.numbers(), hold.legs.legs()));
        if exchange.ends.len() > MAX_ENDS {
            return Err(Cause::ExchangeTooLarge(()).into());
        }
    }
    let mut freed = Freed::new();
    for end in &mut exchange.ends {
        let checked = old_side::check(map, at, end)?;
        end.revision = map.booking_revision(map.registry.record(checked.slot));
        freed.extend(checked.freed(map));
    }
    Ok((exchange, freed))
}

fn check_sale(map: &SeatMap, at: Timestamp, body: &BodyRef<'_>) -> Result<CheckedPlaces, Refusal> {
    let options = &body.options;
    let request = request(body);
    match &body.op {
        OpRef::Hold(hold) => {
            let class = hold::check(map, at, hold.seats.numbers(), &request)?;
            Ok(CheckedPlaces { places: Places::Seats(hold.seats.numbers().clone()), class })
        }
        OpRef::HoldBest(best) => {
            let asked = BestRequest { best, options, conditions: body.conditions() };
            // A part of a bundle is never split.
            let places = Places::Seats(hold_best::check(map, at, asked)?.remove(0).1);
            Ok(CheckedPlaces { class: grant::cheapest_class(map, at, &request, &places), places })
        }
        OpRef::HoldQuantity(hold) => hold_quantity::check(map, at, hold, options),
        _ => unreachable!("only a hold can have an exchange"),
    }
}

/// The passengers have paid for their ride, and the plan has chosen their places. So these must
/// only exist and be free.
fn check_rebooking(
    map: &SeatMap,
    at: Timestamp,
    body: &BodyRef<'_>,
) -> Result<CheckedPlaces, Refusal> {
    let GrantRequest { quantity, legs, ttl_ms, .. } = request(body);
    let places = match &body.op {
        OpRef::Hold(hold) => {
            conflicts::check_known(map, hold.seats.numbers())?;
            Places::Seats(hold.seats.numbers().clone())
        }
        OpRef::HoldQuantity(hold) => {
            hold_quantity::check_kind(map, hold.zone.number())?;
            Places::Quantity { zone: hold.zone.number(), count: quantity }
        }
        _ => return check_sale(map, at, body),
    };
    grant::check_quantity(quantity, MAX_SEATS_PER_HOLD)?;
    grant::check_legs(map, legs)?;
    grant::check_stops(map, legs)?;
    grant::check_unsuspended(map, legs)?;
    grant::check_ttl(map, ttl_ms)?;
    if map.cancelled {
        return Err(Refusal::SaleClosed);
    }
    grant::check_records(map)?;
    conflicts::check_unoccupied(map, at, &places, legs)?;
    Ok(CheckedPlaces { places, class: None })
}

/// A shared place counts for the channel of its old owner until the confirm. A quota that it enters
/// could be sold out meanwhile, and the confirm would then exceed it.
fn check_quota(
    map: &SeatMap,
    channel: &str,
    wanted: &Seating,
    freed: &Freed,
) -> Result<(), Refusal> {
    let has_quota = map.channels().any(|(spec, _)| spec.name == channel && spec.quota > 0);
    if !has_quota {
        return Ok(());
    }
    let mut of_other_channels = freed.clone();
    of_other_channels.retain(|(slot, _)| map.registry.record(*slot).channel() != channel);
    if not_shared(wanted, of_other_channels) != std::slice::from_ref(wanted) {
        return Err(Cause::SharesIntoQuota(()).into());
    }
    Ok(())
}

/// The wanted places without those that the old bookings have, leg by leg.
fn not_shared(wanted: &Seating, freed: Freed) -> Vec<Seating> {
    let old = Stretches(freed.into_iter().map(|(_, old)| old).collect());
    let mut own = Stretches::default();
    for legs in old.intervals(wanted.legs) {
        let places = old.on_leg(legs.from()).fold(wanted.places.clone(), without_shared);
        if places.count() > 0 {
            own.add(places, legs);
        }
    }
    own.segments()
}

fn without_shared(wanted: Places, old: &Places) -> Places {
    match (&wanted, old) {
        (Places::Seats(_), Places::Seats(_)) => wanted.without(old),
        (
            &Places::Quantity { zone, count },
            &Places::Quantity { zone: old_zone, count: shared },
        ) if zone == old_zone => Places::Quantity { zone, count: count.saturating_sub(shared) },
        _ => wanted,
    }
}

/// The options of a record that occupies nothing.
fn placeholder<'a>(options: &OptionsRef<'a>, exchange: Exchange) -> OptionsRef<'a> {
    let ride = Some(RideNote { is_unseated: true, ..RideNote::default() }.into());
    OptionsRef { ride, exchange: Some(exchange.into()), ..options.clone() }
}

/// No sale rule applies, because a booking can be cancelled whatever the state of the sale.
fn hold_ending(
    map: &mut SeatMap,
    ctx: ApplyContext,
    id: HoldId,
    request: &GrantRequest<'_>,
    mut exchange: Exchange,
) -> Outcome {
    grant::check_records(map)?;
    exchange.set_form(PartForm::Ending);
    let options = &placeholder(request.options, exchange);
    // A record must name places and legs. These exist in every definition of the trip.
    let places = Places::Quantity { zone: ZoneNo::new(0), count: 1 };
    // The TTL is that of the new places, whose trip can have other limits.
    let ttl_ms = request.ttl_ms.max(map.terms.ttl_min_ms).min(map.terms.ttl_max_ms);
    let request = GrantRequest { options, legs: one_leg(0), ttl_ms, ..*request };
    grant::hold(map, ctx, id, &request, CheckedPlaces { places, class: None })
}

/// The segments have no fare class, because the part itself counts for that.
fn hold_segments(
    map: &mut SeatMap,
    ctx: ApplyContext,
    id: HoldId,
    request: &GrantRequest<'_>,
    own: Vec<Seating>,
) {
    let count = own.len() + 1;
    map.has_splits |= count > 1;
    let exchange = Arc::new(Exchange { form: PartForm::Sharing.into(), ..Exchange::default() });
    for (index, Seating { places, legs }) in (1..).zip(own) {
        let options = &OptionsRef {
            reference: request.options.reference,
            channel: request.options.channel,
            split: Some(Split::new(id, index, count).into()),
            exchange: Some(Arc::clone(&exchange)),
            ..OptionsRef::default()
        };
        let request = GrantRequest { legs, options, ..*request };
        let segment = derived_id::of_segment(id, index as u32);
        grant::hold(map, ctx, segment, &request, CheckedPlaces { places, class: None })
            .expect("the places were checked");
    }
}
