//! CancelTrip, Delete and ArchiveIfDue: the end of a trip.

use super::waitlist;
use crate::seat_map::model::{ChangeKind, HoldState, Receipt, Refusal, RejectionCode};
use crate::seat_map::state::{ApplyContext, SeatMap};

/// Closes the sale and ends every hold, booking, block and waitlist entry.
pub(super) fn cancel(map: &mut SeatMap, ctx: ApplyContext) -> Receipt {
    if !std::mem::replace(&mut map.closed, true) {
        map.record_trip_change(ctx.at, ctx.pos, ChangeKind::SalesClosed);
    }
    if !std::mem::replace(&mut map.cancelled, true) {
        map.record_trip_change(ctx.at, ctx.pos, ChangeKind::TripCancelled);
    }
    end_all(map, ctx, false)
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
        return Err(RejectionCode::BookingsAffected
            .because(format!("the trip still has holds or bookings ({standing})")));
    }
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
