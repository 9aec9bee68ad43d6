//! The protection of pinned parts. Only a step of its bundle's coordinator ends one.

use mutants::InventoryMutant;
use proto::ids::Timestamp;

use crate::seat_map::model::limits::PIN_CHECK_MS;
use crate::seat_map::model::{BundleMark, Record, Refusal, stored_wording};
use crate::seat_map::state::SeatMap;

pub(crate) fn mark_mut(map: &mut SeatMap, slot: u32) -> &mut BundleMark {
    map.registry.record_mut(slot).bundle_mut().expect("the record is a part")
}

/// Refuses to change or end a pinned part.
#[inline]
pub(crate) fn check_unpinned(record: &Record) -> Result<(), Refusal> {
    if !record.is_pinned() {
        return Ok(());
    }
    Err(stored_wording::pinned(record.booking()))
}

/// Refuses to change a booking or block while an exchange that ends it is being confirmed.
#[inline]
pub(crate) fn check_not_being_replaced(map: &SeatMap, record: &Record) -> Result<(), Refusal> {
    let part = record.pinned_by().and_then(|part| map.registry.live_slot(part));
    part.map_or(Ok(()), |slot| check_unpinned(map.registry.record(slot)))
}

/// Refuses to end these records if one is pinned. The refusal names the same one on every replica.
pub(crate) fn check_all_unpinned<'a>(
    records: impl Iterator<Item = &'a Record>,
) -> Result<(), Refusal> {
    let first = records.filter(|record| record.is_pinned()).min_by_key(|record| record.id);
    first.map_or(Ok(()), check_unpinned)
}

/// Reports a part that is pinned or has intents, and restarts its timer, which is due. False for a
/// record that expires instead.
pub(crate) fn postpone_if_unfinished(map: &mut SeatMap, at: Timestamp, slot: u32) -> bool {
    let record = map.registry.record_mut(slot);
    let id = record.id;
    let is_segment = record.is_continuation();
    let next = at.plus_ms(PIN_CHECK_MS);
    if record.is_pinned() && !InventoryMutant::ExpiresPinnedParts.is_planted() {
        record.deadline = next;
    } else if record.intents().is_empty() || record.is_due(at) {
        return false;
    } else {
        mark_mut(map, slot).check_at_ms = next.as_unix_ms();
    }
    map.reschedule(slot);
    // Its part is due at the same time, and is reported instead.
    if is_segment {
        return true;
    }
    if !std::mem::replace(&mut map.has_stalled, true) {
        map.report.stalled_mut().clear();
    }
    map.report.stalled_mut().push(id);
    true
}
