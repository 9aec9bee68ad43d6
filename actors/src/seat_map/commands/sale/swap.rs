//! Swap: change seats of a hold or booking in one step. The seats taken are a new grant, so the
//! hold gets a new fence.

use mutants::{InventoryMutant, Mutant, planted};
use proto::ids::Timestamp;

use super::{cancel, confirm, lookup, transfer};
use crate::seat_map::commands::displaced::booking::Booking;
use crate::seat_map::commands::displaced::party;
use crate::seat_map::commands::fares::channel::Access;
use crate::seat_map::commands::fares::class_limits;
use crate::seat_map::commands::parts::pins;
use crate::seat_map::commands::selection::{Selection, conflicts, entitlement};
use crate::seat_map::model::limits::MAX_SEATS_PER_HOLD;
use crate::seat_map::model::{
    ChangeKind, HoldState, OptionsRef, Outcome, Part, Places, Refusal, Reply, RideGroup, SeatList,
    Swap,
};
use crate::seat_map::state::registry::Found;
use crate::seat_map::state::{ApplyContext, SeatMap};

/// Checks the seats, quantity, freeze, hold, fence and availability. Returns the slot.
pub(crate) fn check(
    map: &SeatMap,
    at: Timestamp,
    swap: &Swap,
    options: &OptionsRef<'_>,
) -> Result<u32, Refusal> {
    let give = swap.give.numbers();
    let take = swap.take.numbers();
    conflicts::check_known(map, take)?;
    let count = |seats: &SeatList| u32::try_from(seats.len()).unwrap_or(u32::MAX);
    if give.is_empty() || give.len() != take.len() {
        let wanted = count(give).clamp(1, MAX_SEATS_PER_HOLD);
        let quantity = count(take);
        return Err(Refusal::InvalidQuantity { quantity, min: wanted, max: wanted });
    }
    if map.frozen {
        return Err(Refusal::TripFrozen);
    }
    let (Found { slot, record }, state) = lookup::find(map, at, swap.hold)?;
    confirm::check_fence(&record, swap.fence)?;
    if state == HoldState::Expired {
        return Err(lookup::expired(map, at, &record));
    }
    pins::check_unpinned(&record)?;
    let given = cancel::part_of(&record, &Part::Seats(swap.give.clone()))?;
    transfer::check_history(&record)?;
    let access = Access::of(map, at, &record);
    conflicts::check_free(map, access, take, record.legs)?;
    let kept = record.places.without(&given);
    let taken = Places::Seats(take.clone());
    entitlement::check_record(map, &record, kept.with(&taken).seats())?;
    access.check_seats(take, give, record.legs)?;
    if options.override_rules {
        return Ok(slot);
    }
    if map.policy.has_selection_rules() && !InventoryMutant::SwapsPastSelectionRules.is_planted() {
        let rules = Selection::new(map, access, options, record.legs);
        Selection { kept: kept.seats(), given: give, ..rules }.check(take)?;
    }
    class_limits::check_record(map, &record, &taken, &given)?;
    Ok(slot)
}

/// Frees the old seats and takes the new ones.
pub(crate) fn apply(
    map: &mut SeatMap,
    ctx: ApplyContext,
    swap: &Swap,
    options: &OptionsRef<'_>,
) -> Outcome {
    let slot = check(map, ctx.at, swap, options)?;
    let give = swap.give.numbers();
    let take = swap.take.numbers();
    if !planted(Mutant::KeepsSwappedSeats) {
        map.free_places(slot, &Places::Seats(give.clone()));
    }
    map.take_places(slot, &Places::Seats(take.clone()));
    let record = map.registry.record_mut(slot);
    record.keep_first_grant();
    record.places =
        record.places.without(&Places::Seats(give.clone())).with(&Places::Seats(take.clone()));
    record.fence = ctx.pos.into();
    let reply = Reply::Swapped(record.grant());
    if record.sold_ride().is_some() {
        update_ride(map, ctx.at, slot, give, take);
    }
    map.record_change(ctx.at, ctx.pos, ChangeKind::SwappedOut, slot, Places::Seats(give.clone()));
    map.record_change(ctx.at, ctx.pos, ChangeKind::SwappedIn, slot, Places::Seats(take.clone()));
    Ok(reply)
}

/// A member who chooses another zone or kind of seat is entitled to that from now on.
fn update_ride(map: &mut SeatMap, at: Timestamp, slot: u32, give: &SeatList, take: &SeatList) {
    let layout = map.layout();
    let mut booking = Booking::of(map, slot);
    for (&old, &new) in give.iter().zip(take) {
        let member = RideGroup::new(layout, layout.zone_of(new), layout.restrictions(new), 1);
        party::replace_member(layout, &mut booking.ride, old, member);
    }
    let settled = booking.settle(map, layout, map.departed_stops(at));
    map.registry.record_mut(slot).edit_ride_note(|note| note.sold = settled.ride);
    map.note_ride(slot);
}
