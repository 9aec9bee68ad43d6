//! The intents of a part: commands for its bundle that have begun and must be completed.
//!
//! An intent protects nothing. It ends with its part, because every other part has its own.

use proto::ids::{CommandId, HoldId, Timestamp};

use super::pins::mark_mut;
use crate::seat_map::model::limits::{MAX_INTENTS, PIN_CHECK_MS};
use crate::seat_map::model::{BundleIntent, HoldState, IntentKind};
use crate::seat_map::state::SeatMap;

/// Stores an intent on a live record, unless its command cannot apply to that.
pub(crate) fn begin(map: &mut SeatMap, at: Timestamp, slot: u32, intent: &BundleIntent) {
    let record = map.registry.record(slot);
    let applies = match intent.kind() {
        IntentKind::Cancel | IntentKind::Join => record.state == HoldState::Sold,
        _ => record.state.can_expire() && !record.is_pinned(),
    };
    if !applies || record.intents().contains(intent) {
        return;
    }
    let mark = mark_mut(map, slot);
    if mark.intents.is_empty() {
        mark.check_at_ms = at.plus_ms(PIN_CHECK_MS).as_unix_ms();
    } else if mark.intents.len() == MAX_INTENTS {
        // A refusal could leave commands waiting for each other. The oldest extension gives way.
        mark.intents.remove(usize::from(mark.intents[0].kind() == IntentKind::Release));
    }
    mark.intents.push(intent.clone());
    map.reschedule(slot);
}

/// Removes the matching intents of a live record.
pub(crate) fn end(map: &mut SeatMap, slot: u32, is_done: impl Fn(&BundleIntent) -> bool) {
    if !map.registry.record(slot).intents().is_empty() {
        map.registry.record_mut(slot).remove_intents(is_done);
        map.reschedule(slot);
    }
}

/// Whether every part has accepted this extension or payment. A later freeze or change of the
/// rules must then not refuse it.
pub(crate) fn is_accepted(map: &SeatMap, hold: HoldId, id: CommandId, duration_ms: u64) -> bool {
    map.registry.live_slot(hold).is_some_and(|slot| {
        map.registry.record(slot).intents().iter().any(|it| it.announces(id, duration_ms))
    })
}
