//! Transfer: gives a booking to another buyer. It is not a sale, so the sale may be closed.

use proto::ids::Timestamp;

use super::{confirm, grant, lookup};
use crate::seat_map::commands::parts::pins;
use crate::seat_map::commands::selection::entitlement;
use crate::seat_map::commands::selection::entitlement::Party;
use crate::seat_map::encoding::history;
use crate::seat_map::model::limits::MAX_HISTORY_BYTES;
use crate::seat_map::model::{
    ChangeKind, HoldState, Receipt, Record, Refusal, Transfer, stored_wording,
};
use crate::seat_map::state::registry::Found;
use crate::seat_map::state::{ApplyContext, SeatMap};

pub(crate) fn apply(
    map: &mut SeatMap,
    ctx: ApplyContext,
    transfer: &Transfer,
) -> Result<Receipt, Refusal> {
    let slot = check(map, ctx.at, transfer)?;
    let places = map.registry.record(slot).places.clone();
    map.free_places(slot, &places);
    let record = map.registry.record_mut(slot);
    record.keep_first_grant();
    let previous = std::mem::replace(&mut record.buyer, transfer.buyer.clone());
    history::put_replaced_buyer(&mut record.extra_mut().history, &previous);
    record.fence = ctx.pos.into();
    record.options_mut().entitlements = transfer.entitlements.bits();
    map.note_new_buyer(slot);
    map.take_places(slot, &places);
    map.record_change(ctx.at, ctx.pos, ChangeKind::Transferred, slot, places);
    Ok(Receipt::default())
}

pub(crate) fn check(map: &SeatMap, at: Timestamp, transfer: &Transfer) -> Result<u32, Refusal> {
    let (Found { slot, record }, state) = lookup::find(map, at, transfer.hold)?;
    match state {
        HoldState::Sold => {}
        HoldState::Expired => return Err(lookup::expired(map, at, &record)),
        _ => return pins::check_unpinned(&record).and(Err(Refusal::HoldNotConfirmed)),
    }
    confirm::check_fence(&record, transfer.fence)?;
    pins::check_not_being_replaced(map, &record)?;
    check_history(&record)?;
    if transfer.buyer != record.buyer && !record.is_continuation() {
        grant::check_buyer(map, transfer.buyer.borrowed(), record.places.count())?;
    }
    // Its seats are not in the present layout.
    if record.is_unseated() {
        return Ok(slot);
    }
    let party = Party {
        buyer: transfer.buyer.borrowed(),
        entitlements: transfer.entitlements.bits(),
        legs: record.legs,
        hold: Some(record.id),
    };
    entitlement::check(map, party, record.places.seats())?;
    Ok(slot)
}

/// A record keeps the outcome of each swap and transfer, so their number must be bounded.
pub(crate) fn check_history(record: &Record) -> Result<(), Refusal> {
    if record.history().len() < MAX_HISTORY_BYTES {
        return Ok(());
    }
    Err(stored_wording::too_many_swaps())
}
