//! Reads selected pages. This does disk I/O, so it runs off the shard actor.

use std::ops::Range;

use raft::snapshot::ShardSnapshots;

use super::gaps::Gaps;
use super::record::{FeedChange, decode_page};
use crate::ids::{LogPosition, Timestamp, TripId};
use crate::request::ReadFailure;
use crate::seat_map::codec::Resolver;
use crate::seat_map::{Rewind, SeatMap};
use crate::storage::page_log::PageRef;

/// A place in a shard's feed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Cursor {
    /// The oldest retained change.
    Start,
    /// The change with this offset.
    Offset(u64),
    /// The first retained change at or after this log time.
    Time(Timestamp),
    /// After the newest change.
    End,
}

/// Consecutive changes.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct FeedBatch {
    /// The changes.
    pub changes: Vec<FeedChange>,
    /// The offset to read next.
    pub next_offset: u64,
    /// The end of the replica's feed.
    pub end_offset: u64,
}

/// Why the feed cannot be read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FeedError {
    /// The changes are no longer retained.
    Expired {
        /// The oldest one that is.
        first_offset: u64,
    },
    /// The cursor follows a change that a restore or unsafe recovery has lost.
    LostHistory {
        /// The first change of the history that replaced it.
        next_offset: u64,
    },
    /// The shard could not serve the read.
    Read(ReadFailure),
}

impl From<ReadFailure> for FeedError {
    fn from(failure: ReadFailure) -> Self {
        Self::Read(failure)
    }
}

/// Identifies a state of a trip. The feed also has later changes, and earlier trips of that id.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct TripState {
    pub(crate) id: TripId,
    opened_at: LogPosition,
    position: LogPosition,
}

impl TripState {
    /// The state that `map` has now.
    pub fn of(id: TripId, map: &SeatMap) -> Self {
        Self { id, opened_at: map.opened_at(), position: map.position() }
    }
}

/// A trip's present state, from which its changes are undone.
pub(crate) struct RewindStart {
    trip: TripState,
    state: Rewind,
}

impl RewindStart {
    pub(crate) fn of(id: TripId, map: &SeatMap) -> Self {
        Self { trip: TripState::of(id, map), state: Rewind::new(map) }
    }
}

/// A page, and the offsets that it had when it was selected.
pub(super) struct SelectedPage {
    pub(super) offsets: Range<u64>,
    pub(super) page: PageRef,
}

/// The pages for one read.
pub(crate) struct Selection {
    pub(super) pages: Vec<SelectedPage>,
    pub(super) end_offset: u64,
    pub(super) gaps: Gaps,
}

impl Selection {
    pub(crate) fn batch(
        self,
        snapshots: &ShardSnapshots,
        layouts: Resolver<'_>,
        cursor: Cursor,
        max: usize,
    ) -> Result<FeedBatch, FeedError> {
        let (from, since) = match cursor {
            Cursor::Offset(offset) => (offset, Timestamp::default()),
            Cursor::Time(at) => (0, at),
            Cursor::Start | Cursor::End => (0, Timestamp::default()),
        };
        let mut changes = Vec::new();
        for page in self.pages {
            changes.extend(
                load(snapshots, page, from, None)?.into_iter().filter(|one| one.change.at >= since),
            );
            if changes.len() >= max {
                break;
            }
        }
        let first = changes.first().map_or(self.end_offset.max(from), |first| first.offset);
        changes.truncate(max);
        changes
            .iter_mut()
            .try_for_each(|one| one.load_definition(layouts))
            .ok_or_else(|| ReadFailure::Damaged("a definition in the feed is malformed".into()))?;
        Ok(FeedBatch {
            next_offset: changes.last().map_or(first, |last| self.gaps.pass(last.offset + 1)),
            changes,
            end_offset: self.end_offset,
        })
    }

    /// Passes the changes that led to a state to `visit`, newest first, until it returns false.
    pub(crate) fn visit(
        self,
        snapshots: &ShardSnapshots,
        trip: &TripState,
        mut visit: impl FnMut(FeedChange) -> bool,
    ) -> Result<(), FeedError> {
        for page in self.pages {
            for one in load(snapshots, page, 0, Some(&trip.id))?.into_iter().rev() {
                if one.change.pos < trip.opened_at || one.change.pos <= trip.position && !visit(one)
                {
                    return Ok(());
                }
            }
        }
        Ok(())
    }

    /// Undoes the trip's changes after `at`.
    pub(crate) fn rewind(
        self,
        snapshots: &ShardSnapshots,
        layouts: Resolver<'_>,
        RewindStart { trip, mut state }: RewindStart,
        at: Timestamp,
    ) -> Result<SeatMap, FeedError> {
        let mut is_consistent = true;
        self.visit(snapshots, &trip, |one| {
            if one.change.at <= at {
                return false;
            }
            is_consistent =
                one.detail(layouts).and_then(|detail| state.undo(&one.change, &detail)).is_some();
            is_consistent
        })?;
        if !is_consistent {
            return Err(ReadFailure::Damaged("the feed does not match the trip".into()).into());
        }
        Some(state.finish()).filter(|map| map.version() > 0).ok_or(ReadFailure::NotFound.into())
    }
}

fn load(
    snapshots: &ShardSnapshots,
    SelectedPage { offsets, page }: SelectedPage,
    from: u64,
    trip: Option<&TripId>,
) -> Result<Vec<FeedChange>, ReadFailure> {
    // A snapshot can remove or replace a page after it was selected. The caller then retries.
    let page =
        page.read(snapshots).map_err(ReadFailure::Damaged)?.ok_or(ReadFailure::Overloaded)?;
    match decode_page(&page, from, trip) {
        Some((found, changes)) if found == offsets => Ok(changes),
        Some(_) => Err(ReadFailure::Overloaded),
        None => Err(ReadFailure::Damaged("a feed page is malformed".into())),
    }
}
