//! Cancel: frees all or part of a booking.

use proto::ids::{Fence, Timestamp};

use super::{confirm, lookup};
use crate::seat_map::commands::parts::pins;
use crate::seat_map::model::{
    Cancel, Cause, Conditions, HoldState, Outcome, Part, Places, Record, Refusal, Reply,
};
use crate::seat_map::state::mutations::Ending;
use crate::seat_map::state::{ApplyContext, SeatMap};

/// Checks the booking, its fence and its places. Returns its slot and the places to free.
pub(crate) fn check(
    map: &SeatMap,
    at: Timestamp,
    cancel: &Cancel,
    conditions: &Conditions,
) -> Result<(u32, Places), Refusal> {
    let (found, state) = lookup::find(map, at, cancel.hold)?;
    match state {
        HoldState::Sold => {
            confirm::check_fence(&found.record, conditions.fence.map(Fence::new))?;
            Ok((found.slot, part_of(&found.record, &cancel.part)?))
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
    let (slot, freed) = check(map, ctx.at, cancel, conditions)?;
    let left = shrink(map, ctx, slot, freed, Ending::CANCELLED);
    Ok(Reply::Cancelled { hold: cancel.hold, left })
}

/// Resolves `part` to places, refusing any that the record does not own.
pub(crate) fn part_of(record: &Record, part: &Part) -> Result<Places, Refusal> {
    match (part, &record.places) {
        (Part::All, places) => Ok(places.clone()),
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
