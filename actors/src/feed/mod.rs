//! The change feed of a shard: every change of its trips, numbered from 0 in log order.
//!
//! Offsets and consumer groups are replicated. Retention is local to each replica. The shard actor
//! only appends and selects pages; readers load and decode them on other threads.

mod definition;
mod export;
mod gaps;
mod groups;
mod reader;
mod record;
pub(crate) mod repair;
mod stand_ins;
mod writer;

pub use definition::Definition;
#[doc(hidden)]
pub use export::export_changes;
pub(crate) use gaps::Gap;
pub(crate) use groups::Groups;
pub use groups::{Group, GroupAction, GroupCommand, GroupError, MAX_GROUPS, MAX_LEASE_MS};
pub(crate) use reader::RewindStart;
pub use reader::{Cursor, FeedBatch, FeedError, SeatChanges, TripState};
pub use record::FeedChange;
#[cfg(feature = "fuzzing")]
pub(crate) use record::decode_page;
pub(crate) use writer::Feed;

use crate::ids::TripId;
use crate::seat_map::{Change, Journal, SeatMap};

/// Runs `work` on a seat map outside a shard, and returns the changes that a feed would get. Unlike
/// [`SeatMap::changes_since`], which must not be used afterwards, this includes updates.
pub fn record_changes<T>(
    map: &mut SeatMap,
    work: impl FnOnce(&mut SeatMap) -> T,
) -> (T, Vec<Change>) {
    let mut journal = Journal::new(usize::MAX);
    map.hand_over_changes(&mut journal);
    let result = map.with_journal(&mut journal, work);
    (result, journal.changes().cloned().collect())
}

/// Like [`record_changes`] for one command, but returns the changes as a feed stores and delivers
/// them. Their offsets are 0.
pub fn record_feed<T>(
    trip: &TripId,
    map: &mut SeatMap,
    work: impl FnOnce(&mut SeatMap) -> T,
) -> (T, Vec<FeedChange>) {
    let mut journal = Journal::with_feed(1);
    let old_layout = map.trip().layout.clone();
    map.hand_over_changes(journal.for_trip(trip.as_str()));
    let result = map.with_journal(&mut journal, work);
    let layouts = [old_layout, map.trip().layout.clone()];
    let find = |digest| layouts.iter().find(|layout| layout.digest() == digest).cloned();
    let deliver = |number| {
        let mut delivered = FeedChange::new(0, journal.pinned(number).stored())?;
        delivered.load_definition(&find).map(|()| delivered)
    };
    let changes: Option<_> = (0..journal.next_number()).map(deliver).collect();
    (result, changes.expect("the changes were just stored"))
}

/// The retained part of a shard's feed, and its consumer groups.
#[derive(Clone, Debug, Default, PartialEq)]
#[non_exhaustive]
pub struct FeedInfo {
    /// The oldest retained change.
    pub first_offset: u64,
    /// The offset of the next change.
    pub end_offset: u64,
    /// Size of the retained changes.
    pub bytes: usize,
    /// Ordered by name.
    pub groups: Vec<Group>,
    pub(crate) gaps: gaps::Gaps,
}

impl FeedInfo {
    /// The number of offsets from `offset` on that restores and unsafe recoveries have skipped.
    #[must_use]
    pub fn skipped_after(&self, offset: u64) -> u64 {
        self.gaps.after(offset)
    }
}
