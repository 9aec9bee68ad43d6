//! Load: books places that were sold elsewhere, or before a restore.
//!
//! The places were sold under the rules of their time, so no sale rule applies. They must only
//! exist and be free. What happens depends on the record with the booking's id:
//!
//! 1. Without one, the booking is created.
//! 2. One with other places or another buyer is left alone, and the load is refused.
//! 3. A hold is confirmed. If it has expired, its places must be free.
//! 4. A booking gives `HoldConfirmed`, and one that has ended gives its end. So a late copy of a
//!    load changes nothing, and no outcome has to be stored.
//!
//! # Example
//! A backup has Ann's hold of 1A, and nothing of Bob. Both have paid since. Loading confirms Ann's
//! hold and books 1B for Bob. If Carl has 1B, Bob's booking is refused with Carl's fence.

use proto::ids::{HoldId, Timestamp};

use super::sale::confirm::{self, Confirmable};
use super::sale::grant::{self, CheckedPlaces, GrantRequest};
use super::sale::{hold, hold_quantity, lookup, segments};
use super::selection::conflicts;
use super::waitlist;
use crate::seat_map::encoding::fingerprint;
use crate::seat_map::hashes::derived_id;
use crate::seat_map::model::limits::MAX_SEATS_PER_HOLD;
use crate::seat_map::model::{
    BodyRef, CommandBody, HoldState, Lateness, Load, OpRef, Places, Receipt, Record, Refusal,
    Seating, stored_wording,
};
use crate::seat_map::state::{ApplyContext, SeatMap};

/// Books the places. The receipt has the booking's fence.
pub(crate) fn apply(
    map: &mut SeatMap,
    ctx: ApplyContext,
    id: HoldId,
    load: &Load,
) -> Result<Receipt, Refusal> {
    if map.cancelled {
        return Err(Refusal::SaleClosed);
    }
    let given = load.holds().map_err(stored_wording::invalid_option)?;
    let holds = given.iter().map(|hold| canonical(map, hold)).collect::<Result<Vec<_>, _>>()?;
    let holds = Vec::from_iter(holds.iter().map(CommandBody::borrowed));
    let wanted = holds.iter().map(|hold| seating(map, hold)).collect::<Result<Vec<_>, _>>()?;

    let late = if map.registry.find_hold(id, ctx.at).is_some() {
        check_existing(map, ctx.at, id, &load.buyer, &wanted)?
    } else {
        // A retry of the lost hold then gets its grant, and learns that it is a booking.
        let first = if load.conditions.names_stops() { &given[0].borrowed() } else { &holds[0] };
        let ctx = ApplyContext { fingerprint: fingerprint::of(first), ..ctx };
        create(map, ctx, id, &holds[0], &wanted)?;
        Lateness::InTime
    };

    for index in 0..wanted.len() as u32 {
        let segment = derived_id::of_segment(id, index);
        let slot = map.registry.find_hold(segment, ctx.at).expect("the hold was checked").slot;
        confirm::book(map, ctx, segment, Confirmable { slot, late });
    }
    let slot = map.registry.live_slot(id).expect("the hold was just booked");
    Ok(Receipt { fence: map.registry.record(slot).fence.get(), ..Receipt::default() })
}

fn canonical(map: &SeatMap, hold: &CommandBody) -> Result<CommandBody, Refusal> {
    Ok(map.to_canonical(&hold.borrowed(), &mut None)?.to_body())
}

fn request<'a>(hold: &'a BodyRef<'a>) -> GrantRequest<'a> {
    match &hold.op {
        OpRef::Hold(seats) => hold::request(seats, &hold.options),
        OpRef::HoldQuantity(quantity) => hold_quantity::request(quantity, &hold.options),
        _ => unreachable!("a loaded booking has seats or a quantity"),
    }
}

/// The places and legs of a canonical hold, if the trip has them.
fn seating(map: &SeatMap, hold: &BodyRef<'_>) -> Result<Seating, Refusal> {
    let GrantRequest { quantity, legs, .. } = request(hold);
    grant::check_quantity(quantity, MAX_SEATS_PER_HOLD)?;
    grant::check_legs(map, legs)?;
    let places = match &hold.op {
        OpRef::HoldQuantity(hold) => {
            hold_quantity::check_kind(map, hold.zone.number())?;
            Places::Quantity { zone: hold.zone.number(), count: quantity }
        }
        OpRef::Hold(hold) => Places::Seats(hold.seats.numbers().clone()),
        _ => unreachable!("a loaded booking has seats or a quantity"),
    };
    Ok(Seating { places, legs })
}

/// Checks that the record with this id is a hold of the wanted places, and can be confirmed.
fn check_existing(
    map: &SeatMap,
    at: Timestamp,
    id: HoldId,
    buyer: &str,
    wanted: &[Seating],
) -> Result<Lateness, Refusal> {
    let (found, state) = match lookup::find(map, at, id) {
        // It is a block.
        Err(Refusal::UnknownHold) => return Err(Refusal::IdReused),
        found => found?,
    };
    // A list of bookings need not name their buyers.
    let has_other_buyer = !buyer.is_empty() && found.record.buyer.as_str() != buyer;
    let is_later_segment = found.record.is_continuation();
    if has_other_buyer || is_later_segment || !has_seating(map, &found.record, wanted) {
        return Err(Refusal::IdReused);
    }
    if state == HoldState::Sold {
        return Err(Refusal::HoldConfirmed { fence: found.record.fence });
    }
    // Only its coordinator confirms a part, so that the bundle stays all or nothing.
    if found.record.bundle().is_some() {
        return Err(stored_wording::confirm_of_part());
    }
    if state != HoldState::Expired {
        return Ok(Lateness::InTime);
    }
    check_room(map, at, wanted)?;
    Ok(Lateness::Reacquired)
}

/// Whether the record's segments have exactly these places and legs in the present definition.
fn has_seating(map: &SeatMap, record: &Record, wanted: &[Seating]) -> bool {
    let segments = match record.split() {
        Some(_) => Vec::from_iter(map.segment_records(record).map(|it| map.renumber(&it))),
        None => vec![map.renumber(record)],
    };
    let is_wanted = |(segment, wanted): (&Option<Record>, &Seating)| {
        segment.as_ref().is_some_and(|it| it.places == wanted.places && it.legs == wanted.legs)
    };
    segments.len() == wanted.len() && segments.iter().zip(wanted).all(is_wanted)
}

fn check_room(map: &SeatMap, at: Timestamp, wanted: &[Seating]) -> Result<(), Refusal> {
    grant::check_records(map)?;
    wanted.iter().try_for_each(|one| conflicts::check_unoccupied(map, at, &one.places, one.legs))
}

/// Holds the places under an id that no record has.
fn create(
    map: &mut SeatMap,
    ctx: ApplyContext,
    id: HoldId,
    first: &BodyRef<'_>,
    wanted: &[Seating],
) -> Result<(), Refusal> {
    for index in 0..wanted.len() as u32 {
        let segment = derived_id::of_segment(id, index);
        let has_outcome = map.registry.lookup(segment.into(), ctx.at).is_some();
        let is_awaited_by_other = index > 0 && map.waitlist_entry(segment).is_some();
        if has_outcome || is_awaited_by_other || map.opened_by == segment.into() {
            return Err(Refusal::IdReused);
        }
    }
    check_room(map, ctx.at, wanted)?;
    // The party had its offer after the backup, and has booked it.
    if map.waitlist_entry(id).is_some() {
        waitlist::leave(map, ctx, id)?;
    }
    let request = request(first);
    if let [only] = wanted {
        let places = CheckedPlaces { places: only.places.clone(), class: None };
        return grant::hold(map, ctx, id, &request, places).map(drop);
    }
    let choice = wanted.iter().map(|it| (it.legs, it.places.seats().into())).collect();
    segments::hold(map, ctx, id, &request, choice).map(drop)
}
