//! Checks that a command reports every buyer and reference that it brings to its trip.

use proto::ids::{LogPosition, Timestamp};
use seatgrid_actors::seat_map::*;

/// Like [`SeatMap::apply`].
pub(crate) fn apply(
    map: &mut SeatMap,
    at: Timestamp,
    position: LogPosition,
    command: &Command,
) -> Outcome {
    let mut indexed = map.search_keys().keys;
    map.collect_new_keys();
    let outcome = map.apply(at, position, command);
    // Without new keys, the shard reads them all again.
    let Some(new) = map.take_new_keys() else { return outcome };
    indexed.extend_from_slice(&new);
    indexed.sort_unstable();
    let is_indexed = |key: SearchKey| indexed.binary_search(&key).is_ok();
    for hold in map.list_holds(&HoldFilter::default(), usize::MAX) {
        let mut keys = SearchKey::of(hold.hold.buyer.as_str(), &hold.options.reference);
        assert!(keys.all(is_indexed), "a search misses {:?} after {command:?}", hold.hold);
    }
    outcome
}
