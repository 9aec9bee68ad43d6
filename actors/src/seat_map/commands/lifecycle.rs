//! CancelTrip, Delete and ArchiveIfDue: the end of a trip.

use std::sync::Arc;

use super::displaced::booking::Booking;
use super::displaced::stretches::first_remaining_leg;
use super::displaced::{rewrite, ride};
use super::parts::pins;
use super::{exchange, waitlist};
use crate::seat_map::model::{
    Cancellation, Cause, ChangeKind, Correction, HoldState, PartForm, Receipt, Record, Refusal,
    TripGuard, gate, stored_wording,
};
use crate::seat_map::state::{ApplyContext, SeatMap};

/// Refuses a trip that has changed, or was deleted and opened again.
fn check_guard(map: &SeatMap, guard: TripGuard) -> Result<(), Refusal> {
    if guard.incarnation.is_some_and(|incarnation| incarnation != map.opened_at.packed()) {
        return Err(stored_wording::trip_reopened());
    }
    guard.version.map_or(Ok(()), |version| check_version(map, version))
}

pub(super) fn check_version(map: &SeatMap, expected: u64) -> Result<(), Refusal> {
    if expected == map.version {
        return Ok(());
    }
    Err(stored_wording::version_differs(map.version, expected))
}

/// Closes the sale and ends every hold, block and waitlist entry. Bookings and payments end too,
/// unless they are displaced.
pub(super) fn cancel(
    map: &mut SeatMap,
    ctx: ApplyContext,
    how: Cancellation,
) -> Result<Receipt, Refusal> {
    check_guard(map, how.guard)?;
    if how.ran.is_none() && may_have_run(map, ctx) {
        return Err(Cause::MayHaveRun(()).into());
    }
    // A pinned part that is displaced can still be confirmed.
    if !how.displace {
        check_unpinned(map)?;
    }
    exchange::check_none_pinned(map)?;
    // Feed readers learn that the trip never left before any booking ends.
    if how.ran == Some(false) && map.trip_details.correction != Some(Correction::NEVER_DEPARTED) {
        Arc::make_mut(&mut map.trip_details).correction = Some(Correction::NEVER_DEPARTED);
        map.refresh_route();
        map.record_update(ctx, None, Vec::new());
    }
    if !map.cancelled {
        // An earlier cancellation was undone by a restore.
        map.stranded_after = None;
    }
    let rides_over = count_rides_over(map, ctx);
    if !std::mem::replace(&mut map.closed, true) {
        map.record_trip_change(ctx.at, ctx.pos, ChangeKind::SalesClosed);
    }
    if !std::mem::replace(&mut map.cancelled, true) {
        map.record_trip_change(ctx.at, ctx.pos, ChangeKind::TripCancelled);
    }
    // An exchange that is being paid is not displaced, because its buyer still has a booking.
    let exchanges = exchange::release_all(map, ctx);
    let receipt = if how.displace { displace_all(map, ctx) } else { end_all(map, ctx, false) };
    Ok(Receipt { rides_over, ended: receipt.ended + exchanges, ..receipt })
}

/// Whether only the timetable says that the trip's bookings were used. A shop would keep their
/// money on that guess.
fn may_have_run(map: &SeatMap, ctx: ApplyContext) -> bool {
    if !map.has(gate::CANCEL_AFTER_ARRIVAL) || map.cancelled {
        return false;
    }
    let has_arrived = usize::from(map.departed_stops(ctx.at)) == map.open.stops.len();
    let was_seen_to_leave = map.trip_details.correction.is_some_and(|it| it.departed_stops > 0);
    let has_bookings = || map.registry.records().any(|(_, record)| record.state == HoldState::Sold);
    has_arrived && !was_seen_to_leave && has_bookings()
}

/// The bookings whose ride is over. A split booking counts once, by its last segment.
fn count_rides_over(map: &SeatMap, ctx: ApplyContext) -> u32 {
    let Some(progress) = map.progress(ctx.at) else { return 0 };
    let is_over = |record: &Record| {
        let ends_ride = record.split().is_none_or(|split| split.index + 1 == split.count);
        let is_over = match record.sold_ride() {
            Some(ride) => ride.is_over_after(map.unless_stranded(progress.departed_stops)),
            None => progress.is_over(map.legs_of(record)),
        };
        record.state == HoldState::Sold && ends_ride && is_over
    };
    map.registry.records().filter(|(_, record)| is_over(record)).count() as u32
}

/// Takes the places on the remaining legs from all bookings and payments, and ends the rest.
fn displace_all(map: &mut SeatMap, ctx: ApplyContext) -> Receipt {
    let departed_stops = map.departed_stops(ctx.at);
    map.stranded_after = Some(departed_stops);
    let mut receipt = Receipt::default();
    let is_paid = |slot: &u32| {
        matches!(map.registry.record(*slot).state, HoldState::Sold | HoldState::Paying)
    };
    let (mut paid, others): (Vec<_>, Vec<_>) = map.live_slots().into_iter().partition(is_paid);
    paid.retain(|&slot| !map.registry.record(slot).is_continuation());
    for slot in others {
        map.revoke(ctx, slot);
        receipt.ended += 1;
    }
    for slot in paid {
        let mut booking = Booking::of(map, slot);
        let old_ride = booking.ride.clone();
        // The cancellation can say that the trip never left, so that no ride is over. While a ride
        // was over, it did not follow the stops that were opened again.
        let may_have_missed_stops = departed_stops == 0 && old_ride.is_shortened();
        if old_ride.was_over || may_have_missed_stops {
            booking.ride = ride::reopened(&map.open, &old_ride, departed_stops);
        }
        if booking.remaining_legs(departed_stops).is_none() && booking.ride == old_ride {
            continue;
        }
        let lost = booking.places.split_off(first_remaining_leg(departed_stops));
        let settled = booking.settle(map, map.layout(), departed_stops);
        let is_unchanged = lost.0.is_empty() && settled.ride == Some(old_ride);
        if !is_unchanged {
            rewrite::replace(map, ctx, slot, settled);
            receipt.moved += 1;
        }
    }
    waitlist::clear(map, ctx);
    Receipt { displaced: map.displaced_totals(ctx.at).bookings, ..receipt }
}

/// Reports what is left and marks the trip for removal by its shard.
pub(super) fn delete(
    map: &mut SeatMap,
    ctx: ApplyContext,
    archive: bool,
    force: bool,
) -> Result<Receipt, Refusal> {
    let has_buyer = |record: &Record| !record.state.is_block() && record.form() != PartForm::Ending;
    let standing = map.registry.records().filter(|(_, record)| has_buyer(record)).count();
    if standing > 0 && !force {
        return Err(stored_wording::trip_in_use(standing));
    }
    check_unpinned(map)?;
    let receipt = end_all(map, ctx, archive);
    map.record_trip_change(
        ctx.at,
        ctx.pos,
        if archive { ChangeKind::Archived } else { ChangeKind::Deleted },
    );
    map.removed = true;
    Ok(receipt)
}

/// The trip may have been postponed or reopened since the leader proposed this.
pub(super) fn archive_if_due(map: &mut SeatMap, ctx: ApplyContext) -> Result<Receipt, Refusal> {
    if map.archive_at().is_some_and(|due| due <= ctx.at) {
        delete(map, ctx, true, true)
    } else {
        Ok(Receipt::default())
    }
}

fn check_unpinned(map: &SeatMap) -> Result<(), Refusal> {
    pins::check_all_unpinned(map.registry.records().map(|(_, record)| record))
}

fn end_all(map: &mut SeatMap, ctx: ApplyContext, archive: bool) -> Receipt {
    let mut receipt = Receipt::default();
    for slot in map.live_slots() {
        let record = map.registry.record(slot);
        if archive && record.state == HoldState::Sold {
            map.record_change(ctx.at, ctx.pos, ChangeKind::Archived, slot, record.places.clone());
        } else {
            map.revoke(ctx, slot);
        }
        receipt.ended += 1;
    }
    waitlist::clear(map, ctx);
    receipt
}
