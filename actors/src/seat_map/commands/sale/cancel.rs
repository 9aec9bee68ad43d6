//! Cancel: frees all or part of a booking.

use proto::ids::{Fence, Timestamp};

use super::{confirm, lookup};
use crate::seat_map::commands::displaced::booking::{Booking, Settled};
use crate::seat_map::commands::displaced::{reduce, rewrite};
use crate::seat_map::commands::parts::pins;
use crate::seat_map::model::{
    Cancel, Cause, ChangeKind, Conditions, HoldState, Outcome, Part, Places, Record, Refusal, Reply,
};
use crate::seat_map::state::mutations::Ending;
use crate::seat_map::state::{ApplyContext, SeatMap};

/// What a cancel does.
pub(crate) enum Checked {
    /// It frees these places of the record in the slot.
    Frees(u32, Places),
    /// A booking with a stored ride becomes this one, with all its segments.
    Leaves(Box<Booking>),
}

/// Checks the booking, its fence and its places.
pub(crate) fn check(
    map: &SeatMap,
    at: Timestamp,
    cancel: &Cancel,
    conditions: &Conditions,
) -> Result<Checked, Refusal> {
    let (found, state) = lookup::find(map, at, cancel.hold)?;
    match state {
        HoldState::Sold => {
            confirm::check_fence(&found.record, conditions.fence.map(Fence::new))?;
            pins::check_not_being_replaced(map, &found.record)?;
            if reduces_party(&found.record, &cancel.part) {
                let rest = reduce::without(map, found.slot, &cancel.part, map.departed_stops(at))?;
                return Ok(Checked::Leaves(Box::new(rest)));
            }
            Ok(Checked::Frees(found.slot, part_of(&found.record, &cancel.part)?))
        }
        HoldState::Expired => Err(lookup::expired(map, at, &found.record)),
        _ => pins::check_unpinned(&found.record).and(Err(Refusal::HoldNotConfirmed)),
    }
}

/// Frees the places; the rest stays booked.
pub(crate) fn apply(
    map: &mut SeatMap,
    ctx: ApplyContext,
    cancel: &Cancel,
    conditions: &Conditions,
) -> Outcome {
    let left = match check(map, ctx.at, cancel, conditions)? {
        Checked::Frees(slot, freed) => shrink(map, ctx, slot, freed, Ending::CANCELLED),
        Checked::Leaves(rest) => reduce_to(map, ctx, &rest),
    };
    Ok(Reply::Cancelled { hold: cancel.hold, left })
}

/// Whether the cancel is for some members of a party whose places differ from what was sold.
pub(crate) fn reduces_party(record: &Record, part: &Part) -> bool {
    record.sold_ride().is_some() && *part != Part::All
}

/// Returns the size of the remaining party.
pub(crate) fn reduce_to(map: &mut SeatMap, ctx: ApplyContext, rest: &Booking) -> u32 {
    let slot = rest.slot;
    let left = rest.ride.quantity();
    if left == 0 {
        for slot in map.segment_slots(slot) {
            map.finish(ctx.at, ctx.pos, slot, Ending::CANCELLED);
        }
        return 0;
    }
    let settled = rest.settle(map, map.layout(), map.departed_stops(ctx.at));
    if let Some(freed) = freed_from_only_segment(map.registry.record(slot), &settled) {
        map.registry.record_mut(slot).edit_ride_note(|note| note.sold = settled.ride);
        map.note_ride(slot);
        shrink(map, ctx, slot, freed, Ending::CANCELLED);
    } else {
        rewrite::replace(map, ctx, slot, settled);
        // The swaps have reported its places. This tells that its party has shrunk.
        map.record_change(ctx.at, ctx.pos, ChangeKind::Cancelled, slot, Places::none());
    }
    left
}

/// If the booking is one segment before and after, and only loses places: those places.
fn freed_from_only_segment(record: &Record, settled: &Settled) -> Option<Places> {
    let [rest] = &settled.segments[..] else { return None };
    let is_one_segment = record.split().is_none() && !record.is_unseated();
    let loses_places = rest.places.count() < record.places.count();
    (is_one_segment && loses_places).then(|| record.places.without(&rest.places))
}

/// Resolves `part` to places, refusing any that the record does not own.
pub(crate) fn part_of(record: &Record, part: &Part) -> Result<Places, Refusal> {
    match (part, &record.places) {
        (Part::All, places) => Ok(places.clone()),
        _ if record.is_unseated() && record.sold_ride().is_some() => {
            Err(Cause::NoPlaces(()).into())
        }
        // The command names places of the present layout, and the record has those of another.
        _ if record.is_unseated() => Err(Cause::Unseated(()).into()),
        (Part::Seats(seats), Places::Seats(own)) => {
            let seats = seats.numbers();
            match seats.iter().find(|seat| own.binary_search(seat).is_err()) {
                Some(&foreign) => Err(Refusal::NotInHold { seat: Some(foreign) }),
                None => Ok(Places::Seats(seats.clone())),
            }
        }
        (Part::Quantity(count), Places::Quantity { zone, count: own }) => {
            if *count == 0 || count > own {
                return Err(Refusal::InvalidQuantity { quantity: *count, min: 1, max: *own });
            }
            Ok(Places::Quantity { zone: *zone, count: *count })
        }
        _ => Err(Refusal::NotInHold { seat: None }),
    }
}

/// Frees some of a record's places, and ends it if none remain. Returns the remaining count.
pub(crate) fn shrink(
    map: &mut SeatMap,
    ctx: ApplyContext,
    slot: u32,
    freed: Places,
    ending: Ending,
) -> u32 {
    let left = map.registry.record(slot).places.without(&freed);
    let count = left.count();
    if count == 0 {
        map.finish(ctx.at, ctx.pos, slot, ending);
        return 0;
    }
    map.free_places(slot, &freed);
    let record = map.registry.record_mut(slot);
    record.keep_first_grant();
    record.places = left;
    map.record_change(ctx.at, ctx.pos, ending.change, slot, freed);
    count
}
