//! CancelTrip, Delete and ArchiveIfDue: the end of a trip.

use std::sync::Arc;

use super::parts::pins;
use super::waitlist;
use crate::seat_map::model::{
    ChangeKind, Correction, HoldState, Receipt, Record, Refusal, TripGuard, stored_wording,
};
use crate::seat_map::state::{ApplyContext, SeatMap};

/// Refuses a trip that has changed, or was deleted and opened again.
pub(super) fn check_guard(map: &SeatMap, guard: TripGuard) -> Result<(), Refusal> {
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

/// Closes the sale and ends every hold, booking, block and waitlist entry.
pub(super) fn cancel(map: &mut SeatMap, ctx: ApplyContext) -> Result<Receipt, Refusal> {
    check_unpinned(map)?;
    let rides_over = count_rides_over(map, ctx);
    if !std::mem::replace(&mut map.closed, true) {
        map.record_trip_change(ctx.at, ctx.pos, ChangeKind::SalesClosed);
    }
    if !std::mem::replace(&mut map.cancelled, true) {
        map.record_trip_change(ctx.at, ctx.pos, ChangeKind::TripCancelled);
    }
    Ok(Receipt { rides_over, ..end_all(map, ctx, false) })
}

/// Cancels a trip that never left. Feed readers learn that before any booking ends.
pub(super) fn cancel_not_departed(
    map: &mut SeatMap,
    ctx: ApplyContext,
) -> Result<Receipt, Refusal> {
    check_unpinned(map)?;
    if map.trip_details.correction != Some(Correction::NEVER_DEPARTED) {
        Arc::make_mut(&mut map.trip_details).correction = Some(Correction::NEVER_DEPARTED);
        map.refresh_route();
        map.record_update(ctx, None, Vec::new());
    }
    cancel(map, ctx)
}

/// The bookings whose ride is over. A split booking counts once, by its last segment.
fn count_rides_over(map: &SeatMap, ctx: ApplyContext) -> u32 {
    let Some(progress) = map.progress(ctx.at) else { return 0 };
    let is_over = |record: &Record| {
        let ends_ride = record.split().is_none_or(|split| split.index + 1 == split.count);
        record.state == HoldState::Sold && ends_ride && progress.is_over(map.legs_of(record))
    };
    map.registry.records().filter(|(_, record)| is_over(record)).count() as u32
}

/// Reports what is left and marks the trip for removal by its shard.
pub(super) fn delete(
    map: &mut SeatMap,
    ctx: ApplyContext,
    archive: bool,
    force: bool,
) -> Result<Receipt, Refusal> {
    let standing = map.registry.records().filter(|(_, record)| !record.state.is_block()).count();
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
