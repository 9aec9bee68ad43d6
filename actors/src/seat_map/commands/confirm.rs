//! Confirm: turns a hold into a booking, applying the late policy if it has expired.

use mutants::{Mutant, planted};
use proto::ids::{Fence, HoldId, Timestamp};

use super::{conflicts, grant, hold_quantity, lookup};
use crate::seat_map::model::{
    ChangeKind, Confirm, HoldState, LatePolicy, Lateness, NONE, Outcome, Places, Record, Refusal,
    Reply, Winners,
};
use crate::seat_map::state::registry::Found;
use crate::seat_map::state::{ApplyContext, SeatMap};

/// Checks the hold, fence and expiry, and for a late confirm the buyer limit and availability.
/// Freezes and closed sales do not apply, because the buyer has already paid. The returned slot is
/// valid only for a live hold.
pub(super) fn check(
    map: &SeatMap,
    at: Timestamp,
    confirm: &Confirm,
) -> Result<(u32, Lateness), Refusal> {
    let (found, state) = lookup::find(map, at, confirm.hold)?;
    if state == HoldState::Sold {
        return Err(Refusal::HoldConfirmed { fence: found.record.fence });
    }
    check_fence(&found.record, confirm.fence)?;
    match state {
        HoldState::Expired if confirm.late != Some(LatePolicy::Reacquire) => {
            Err(lookup::expired(map, at, &found.record))
        }
        HoldState::Expired => {
            if !planted(Mutant::TakesBackBlindly) {
                check_still_free(map, at, &found)?;
            }
            Ok((found.slot, Lateness::Reacquired))
        }
        _ => Ok((found.slot, Lateness::InTime)),
    }
}

/// Books the hold's places.
pub(super) fn apply(map: &mut SeatMap, ctx: ApplyContext, confirm: &Confirm) -> Outcome {
    let (slot, late) = check(map, ctx.at, confirm)?;
    let (slot, kind) = match late {
        Lateness::InTime => {
            map.deadlines.remove(slot);
            map.reclass(slot, HoldState::Sold);
            (slot, ChangeKind::Confirmed)
        }
        Lateness::Reacquired => (reacquire(map, ctx, confirm.hold), ChangeKind::Reacquired),
    };
    let record = map.registry.record(slot);
    let (fence, places) = (record.fence, record.places.clone());
    map.record_change(ctx.at, ctx.pos, kind, slot, places);
    Ok(Reply::Confirmed { hold: confirm.hold, fence, late })
}

/// Refuses a fence that differs from the hold's current one.
pub(super) fn check_fence(record: &Record, fence: Option<Fence>) -> Result<(), Refusal> {
    match fence {
        Some(fence) if fence != record.fence && !planted(Mutant::IgnoresTheFence) => {
            Err(Refusal::HoldFenced { fence: record.fence })
        }
        _ => Ok(()),
    }
}

/// Checks that an expired hold can reacquire its places.
fn check_still_free(map: &SeatMap, at: Timestamp, found: &Found<'_>) -> Result<(), Refusal> {
    let record = &found.record;
    let swept = found.slot == NONE;
    if map.terms.max_seats_per_buyer != 0 && !record.buyer.is_anonymous() && swept {
        grant::check_buyer(map, &record.buyer, record.places.count())?;
    }
    let winners = match &record.places {
        Places::Seats(seats) => conflicts::winners(map, at, seats, record.legs),
        Places::Quantity { .. } => Winners::new(),
    };
    let lost = match &record.places {
        Places::Seats(_) => !winners.is_empty(),
        Places::Quantity { zone, count } => {
            swept && hold_quantity::check_stock(map, *zone, record.legs, *count).is_err()
        }
    };
    if lost { Err(Refusal::HoldLost { expired_at: record.deadline, winners }) } else { Ok(()) }
}

/// Reacquires an expired hold's places under a new fence. Returns its slot.
fn reacquire(map: &mut SeatMap, ctx: ApplyContext, hold: HoldId) -> u32 {
    let slot = map.registry.revive(hold);
    let record = map.registry.record_mut(slot);
    record.keep_first_grant();
    record.state = HoldState::Sold;
    if !planted(Mutant::KeepsTheOldFence) {
        record.fence = ctx.pos.into();
    }
    let places = record.places.clone();
    map.take_places(slot, &places);
    slot
}
