//! Swap: change seats of a hold or booking in one step. The seats taken are a new grant, so the
//! hold gets a new fence. A seat that is both given and taken stays as it is.

use mutants::{InventoryMutant, Mutant, planted};
use proto::ids::{SeatNo, Timestamp};

use super::{cancel, confirm, lookup, transfer};
use crate::seat_map::commands::displaced::booking::Booking;
use crate::seat_map::commands::displaced::party;
use crate::seat_map::commands::fares::channel::Access;
use crate::seat_map::commands::fares::class_limits;
use crate::seat_map::commands::parts::pins;
use crate::seat_map::commands::selection::{Selection, conflicts, entitlement};
use crate::seat_map::model::limits::MAX_SEATS_PER_HOLD;
use crate::seat_map::model::{
    Cause, ChangeKind, HoldState, OptionsRef, Outcome, Part, Places, Refusal, Reply, RideGroup,
    SeatList, Swap, gate,
};
use crate::seat_map::state::registry::Found;
use crate::seat_map::state::{ApplyContext, SeatMap};

/// The net effect of a swap.
pub(crate) struct NetSwap {
    pub(crate) slot: u32,
    pub(crate) give: Places,
    pub(crate) take: Places,
}

/// Checks the seats, quantity, freeze, hold, fence and availability.
pub(crate) fn check(
    map: &SeatMap,
    at: Timestamp,
    swap: &Swap,
    options: &OptionsRef<'_>,
) -> Result<NetSwap, Refusal> {
    let net = check_given(map, at, swap)?;
    check_taken(map, at, &net, options, &net.give)?;
    Ok(net)
}

/// Checks that the hold may give up its seats.
pub(crate) fn check_given(map: &SeatMap, at: Timestamp, swap: &Swap) -> Result<NetSwap, Refusal> {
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
    map.check_unpaused(at)?;
    let (Found { slot, record }, state) = lookup::find(map, at, swap.hold)?;
    confirm::check_fence(&record, swap.fence)?;
    if state == HoldState::Expired {
        return Err(lookup::expired(map, at, &record));
    }
    pins::check_unpinned(&record)?;
    pins::check_not_being_replaced(map, &record)?;
    if record.is_detached() {
        return Err(Cause::SharesPlaces(()).into());
    }
    let give = cancel::part_of(&record, &Part::Seats(swap.give.clone()))?;
    transfer::check_history(&record)?;
    let take = Places::Seats(take.clone());
    // A swap that would change nothing is refused, because its seats are taken.
    if give == take || !map.has(gate::NET_SWAPS) {
        return Ok(NetSwap { slot, give, take });
    }
    Ok(NetSwap { slot, give: give.without(&take), take: take.without(&give) })
}

/// Checks that the hold may have the new seats. The limits of channels and classes count the
/// `returned` seats in its favour.
pub(crate) fn check_taken(
    map: &SeatMap,
    at: Timestamp,
    NetSwap { slot, give, take }: &NetSwap,
    options: &OptionsRef<'_>,
    returned: &Places,
) -> Result<(), Refusal> {
    let record = map.registry.record(*slot);
    let access = Access::of(map, at, record);
    conflicts::check_free(map, access, take.seats(), record.legs)?;
    let kept = record.places.without(give);
    entitlement::check_record(map, record, kept.with(take).seats())?;
    access.check_seats(take.seats(), returned.seats(), record.legs)?;
    if options.override_rules {
        return Ok(());
    }
    if map.policy.has_selection_rules() && !InventoryMutant::SwapsPastSelectionRules.is_planted() {
        let rules = Selection::new(map, access, options, record.legs);
        Selection { kept: kept.seats(), given: give.seats(), ..rules }.check(take.seats())?;
    }
    class_limits::check_record(map, record, take, returned)
}

/// Frees the old seats and takes the new ones.
pub(crate) fn apply(
    map: &mut SeatMap,
    ctx: ApplyContext,
    swap: &Swap,
    options: &OptionsRef<'_>,
) -> Outcome {
    let net = check(map, ctx.at, swap, options)?;
    if !planted(Mutant::KeepsSwappedSeats) {
        map.free_places(net.slot, &net.give);
    }
    map.take_places(net.slot, &net.take);
    let reply = store(map, ctx, &net);
    publish(map, ctx, &[net]);
    Ok(reply)
}

/// Changes the record of a hold whose seats have been freed and taken.
pub(crate) fn store(map: &mut SeatMap, ctx: ApplyContext, net: &NetSwap) -> Reply {
    let record = map.registry.record_mut(net.slot);
    record.keep_first_grant();
    record.places = record.places.without(&net.give).with(&net.take);
    record.fence = ctx.pos.into();
    let reply = Reply::Swapped(record.grant());
    if record.sold_ride().is_some() {
        update_ride(map, ctx.at, net.slot, net.give.seats(), net.take.seats());
    }
    reply
}

/// All seats are swapped out before any is swapped in, so that no reader sees two owners of one.
pub(crate) fn publish(map: &mut SeatMap, ctx: ApplyContext, swaps: &[NetSwap]) {
    for NetSwap { slot, give, .. } in swaps {
        map.record_change(ctx.at, ctx.pos, ChangeKind::SwappedOut, *slot, give.clone());
    }
    for NetSwap { slot, take, .. } in swaps {
        map.record_change(ctx.at, ctx.pos, ChangeKind::SwappedIn, *slot, take.clone());
    }
}

/// A member who chooses another zone or kind of seat is entitled to that from now on.
fn update_ride(map: &mut SeatMap, at: Timestamp, slot: u32, give: &[SeatNo], take: &[SeatNo]) {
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
