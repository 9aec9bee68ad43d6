//! Confirm: decides whether a hold becomes a booking.
//!
//! 1. The hold must exist, be neither released nor confirmed, be no part of a bundle, and have the
//!    given fence.
//! 2. A hold that has not expired is booked.
//! 3. An expired one is refused, unless the late policy lets it reacquire its places.
//! 4. It then needs the same ride, room under its buyer's limit and free places. Its channel and
//!    its fare class must still have room, and entitlements apply again.
//!
//! The buyer has already paid, so the end of a sale does not refuse a confirm. The trip may be
//! frozen or closed, and the hold's class may be closed or past its sale window.
//!
//! # Example
//! Ann's hold of 1A expires while she pays. If 1A is still free, she gets it under a new fence. If
//! Bob holds it, she gets `HoldLost` with his fence. If her class has been closed, she still gets
//! 1A. If others have used up its limit, she gets `HoldLost`.

use mutants::{InventoryMutant, Mutant, planted};
use proto::ids::{Fence, HoldId, Timestamp};

use super::{grant, lookup};
use crate::seat_map::commands::fares::channel::Access;
use crate::seat_map::commands::fares::class_limits;
use crate::seat_map::commands::selection::{conflicts, entitlement};
use crate::seat_map::model::{
    ChangeKind, Confirm, HoldState, LatePolicy, Lateness, NONE, Outcome, Places, Record, Refusal,
    Reply, Ride, Winners, gate, stored_wording,
};
use crate::seat_map::state::registry::Found;
use crate::seat_map::state::{ApplyContext, SeatMap};

/// A hold that can be confirmed.
#[derive(Clone, Copy)]
pub(crate) struct Confirmable {
    /// Valid only for a live hold.
    pub(crate) slot: u32,
    pub(crate) late: Lateness,
}

impl Confirmable {
    pub(crate) fn in_time(slot: u32) -> Self {
        Self { slot, late: Lateness::InTime }
    }
}

/// Checks the hold, fence and expiry, and for a late confirm the buyer limit and availability.
/// Freezes and closed sales do not apply, because the buyer has already paid.
pub(crate) fn check(
    map: &SeatMap,
    at: Timestamp,
    confirm: &Confirm,
) -> Result<Confirmable, Refusal> {
    let (found, state) = lookup::find(map, at, confirm.hold)?;
    if state == HoldState::Sold {
        return Err(Refusal::HoldConfirmed { fence: found.record.fence });
    }
    if found.record.bundle().is_some() {
        return Err(stored_wording::confirm_of_part());
    }
    check_fence(&found.record, confirm.fence)?;
    match state {
        HoldState::Expired => check_expired(map, at, &found, confirm.late),
        _ => Ok(Confirmable::in_time(found.slot)),
    }
}

/// Like [`check`], for a part of a bundle that is not confirmed.
pub(crate) fn check_part(
    map: &SeatMap,
    at: Timestamp,
    hold: HoldId,
    late: LatePolicy,
) -> Result<Confirmable, Refusal> {
    let (found, state) = lookup::find(map, at, hold)?;
    match state {
        HoldState::Expired => check_expired(map, at, &found, Some(late)),
        _ => Ok(Confirmable::in_time(found.slot)),
    }
}

fn check_expired(
    map: &SeatMap,
    at: Timestamp,
    found: &Found<'_>,
    late: Option<LatePolicy>,
) -> Result<Confirmable, Refusal> {
    // The places that an exchange has shared were never its own, so it cannot get them back.
    if late != Some(LatePolicy::Reacquire) || found.record.is_detached() {
        return Err(lookup::expired(map, at, &found.record));
    }
    map.check_unpaused(at)?;
    if !planted(Mutant::TakesBackBlindly) {
        check_still_free(map, at, found)?;
    }
    Ok(Confirmable { slot: found.slot, late: Lateness::Reacquired })
}

/// Books the hold's places.
pub(crate) fn apply(map: &mut SeatMap, ctx: ApplyContext, confirm: &Confirm) -> Outcome {
    let checked = check(map, ctx.at, confirm)?;
    Ok(book(map, ctx, confirm.hold, checked))
}

/// Books a hold that has passed every check.
#[inline]
pub(crate) fn book(
    map: &mut SeatMap,
    ctx: ApplyContext,
    hold: HoldId,
    checked: Confirmable,
) -> Reply {
    let Confirmable { slot, late } = checked;
    let (slot, kind) = match late {
        Lateness::InTime => {
            map.deadlines.remove(slot);
            (slot, ChangeKind::Confirmed)
        }
        Lateness::Reacquired => {
            (reacquire(map, ctx, hold, HoldState::Sold), ChangeKind::Reacquired)
        }
    };
    let record = map.registry.record(slot);
    let fence = record.fence;
    let places = record.places.clone();
    map.record_change(ctx.at, ctx.pos, kind, slot, places);
    map.reclass(slot, HoldState::Sold);
    Reply::Confirmed { hold, fence, late }
}

/// Refuses a fence that differs from the hold's current one.
pub(crate) fn check_fence(record: &Record, fence: Option<Fence>) -> Result<(), Refusal> {
    match fence {
        Some(fence) if fence != record.fence && !planted(Mutant::IgnoresTheFence) => {
            Err(Refusal::HoldFenced { fence: record.fence })
        }
        _ => Ok(()),
    }
}

/// Checks that an expired hold can reacquire its places.
fn check_still_free(map: &SeatMap, at: Timestamp, found: &Found<'_>) -> Result<(), Refusal> {
    let lost = |winners| Refusal::HoldLost { expired_at: found.record.deadline, winners };
    let Some(record) = &map.renumber(&found.record) else { return Err(lost(Winners::new())) };
    // A plan does not list expired holds, so their buyers have not been told of new times.
    let is_retimed = map.trip_details.is_retimed(record.legs, record.deadline);
    if map.cancelled || is_retimed {
        return Err(lost(Winners::new()));
    }

    // A hold that is due but not yet swept is still counted under every limit.
    let is_swept = found.slot == NONE;
    // Only the first segment of a split booking counts for its buyer.
    let counts_for_buyer = !record.buyer.is_anonymous() && !record.is_continuation();
    if is_swept && counts_for_buyer {
        grant::check_buyer(map, record.buyer.borrowed(), record.places.count())?;
    }

    let winners = conflicts::winners(map, at, record.places.seats(), record.legs);
    if !winners.is_empty() {
        return Err(lost(winners));
    }
    if is_swept && check_limits(map, at, record).is_err() {
        return Err(lost(Winners::new()));
    }
    Ok(())
}

/// The rules that an expired hold must pass again, because others may have used up its share.
fn check_limits(map: &SeatMap, at: Timestamp, record: &Record) -> Result<(), Refusal> {
    if !record.is_continuation() {
        grant::check_records(map)?;
    }
    // Only the room in the class counts, not its closure or sale window.
    if !InventoryMutant::ReacquiresOverClassLimit.is_planted() {
        class_limits::check_record(map, record, &record.places, &Places::none())?;
    }
    check_ends_of_ride(map, record)?;
    grant::check_unsuspended(map, record.legs)?;
    Access::of(map, at, record).check(&record.places, record.legs)?;
    entitlement::check_record(map, record, record.places.seats())
}

/// Only the stops at which the party boards and alights count. An update can make it change seats
/// at a stop that allows neither.
fn check_ends_of_ride(map: &SeatMap, record: &Record) -> Result<(), Refusal> {
    if let Some(legs) = record.sold_ride().and_then(Ride::legs) {
        return grant::check_stops(map, legs);
    }
    // Older entries have checked the stops of each segment, and must replay to the same outcome.
    if !map.has(gate::DISPLACEMENT) {
        return grant::check_stops(map, record.legs);
    }
    let Some(split) = record.split() else { return grant::check_stops(map, record.legs) };
    if split.index == 0 {
        grant::check_boarding(map, record.legs.from())?;
    }
    if split.index + 1 == split.count {
        grant::check_alighting(map, record.legs.to())?;
    }
    Ok(())
}

/// Reacquires an expired hold's places under a new fence. Returns its slot.
pub(crate) fn reacquire(
    map: &mut SeatMap,
    ctx: ApplyContext,
    hold: HoldId,
    state: HoldState,
) -> u32 {
    let found = map.registry.find_hold(hold, ctx.at).and_then(|found| map.renumber(&found.record));
    let slot = map.registry.revive(found.expect("the hold was checked"));
    let record = map.registry.record_mut(slot);
    record.keep_first_grant();
    record.state = state;
    if !planted(Mutant::KeepsTheOldFence) {
        record.fence = ctx.pos.into();
    }
    let places = record.places.clone();
    map.take_places(slot, &places);
    slot
}
