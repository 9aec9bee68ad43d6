//! Reads selected pages. This does disk I/O, so it runs off the shard actor.

use std::collections::BTreeSet;
use std::ops::{Range, RangeInclusive};

use raft::snapshot::ShardSnapshots;

use super::gaps::{Gap, Gaps};
use super::record::{FeedChange, PageHeader, decode_page};
use crate::ids::{LogPosition, SeatNo, Timestamp, TripId};
use crate::request::ReadFailure;
use crate::seat_map::codec::{Resolver, StoredChange};
use crate::seat_map::limits::MAX_SEATS;
use crate::seat_map::{Change, Rewind, SeatMap};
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
    /// The changes were damaged, and no replica has an intact copy.
    Lost {
        /// The first change after them.
        next_offset: u64,
    },
    /// The changes are damaged on this replica, and another may have them.
    Repairing,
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

/// What a search of the feed has found about one seat.
#[derive(Clone, Debug, Default)]
pub struct SeatChanges {
    /// Tells the trip that was searched from a later one with its id.
    pub opened_at: LogPosition,
    /// The versions of the trip that were searched; `None` if the feed has none.
    pub versions: Option<RangeInclusive<u64>>,
    /// The changes that may concern the seat, oldest first.
    pub changes: Vec<Change>,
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
    pub(super) first_offset: u64,
    pub(super) end_offset: u64,
    pub(super) gaps: Gaps,
    /// The changes that no replica has. Empty unless a selected page has some of them.
    pub(super) lost: Gaps,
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
            Cursor::Time(at) => (self.first_offset, at),
            Cursor::Start | Cursor::End => (self.first_offset, Timestamp::default()),
        };
        let mut changes = Vec::new();
        for page in self.pages {
            let (header, loaded) = load(snapshots, page, from, None, FeedChange::decode)?;
            // A hole has no times, but all that precedes an early change is early too.
            let early = loaded.iter().rfind(|one| one.change.at < since);
            let start = early.map_or(from, |one| one.offset);
            let hole = header.missing.iter().find(|hole| hole.end > start);
            let end = hole.map_or(u64::MAX, |hole| hole.start);
            let is_wanted = |one: &FeedChange| one.change.at >= since && one.offset < end;
            changes.extend(loaded.into_iter().filter(is_wanted));
            // A batch ends before a hole, so that the next read reports it.
            if changes.is_empty()
                && let Some(hole) = hole
            {
                return Err(hole_error(&header, hole, &self.lost, &self.gaps));
            }
            if hole.is_some() || changes.len() >= max {
                break;
            }
        }
        let first = changes.first().map_or(self.end_offset.max(from), |first| first.offset);
        changes.truncate(max);
        load_definitions(&mut changes, layouts)
            .ok_or_else(|| ReadFailure::Damaged("a definition in the feed is malformed".into()))?;
        Ok(FeedBatch {
            next_offset: changes.last().map_or(first, |last| self.gaps.pass(last.offset + 1)),
            changes,
            end_offset: self.end_offset,
        })
    }

    /// Passes the changes that led to a state to `visit`, newest first, until it returns false.
    /// Fails at the first hole.
    pub(crate) fn visit(
        self,
        snapshots: &ShardSnapshots,
        trip: &TripState,
        visit: impl FnMut(FeedChange) -> bool,
    ) -> Result<(), FeedError> {
        let decode = |offset, bytes: &[u8]| {
            FeedChange::decode(offset, bytes).map(|one| (one.change.pos, one))
        };
        self.visit_as(snapshots, trip, decode, visit)
    }

    /// The changes that led to a state and list one of these seat numbers. The others are only
    /// skimmed, because a large trip has a thousand of them for each one that is wanted.
    pub(crate) fn seat_changes(
        self,
        snapshots: &ShardSnapshots,
        trip: &TripState,
        seats: &[SeatNo],
    ) -> Result<SeatChanges, FeedError> {
        let mut numbers = Vec::new();
        let decode = |offset, bytes: &[u8]| {
            let (version, position, has_seat) =
                StoredChange::skim(bytes, seats, &mut numbers).ok()?;
            let change =
                if has_seat { Some(FeedChange::decode(offset, bytes)?.change) } else { None };
            Some((position, (version, change)))
        };
        let mut found = SeatChanges { opened_at: trip.opened_at, ..SeatChanges::default() };
        let visited = self.visit_as(snapshots, trip, decode, |(version, change)| {
            let newest = found.versions.as_ref().map_or(version, |known| *known.end());
            found.versions = Some(version..=newest);
            found.changes.extend(change);
            true
        });
        match visited {
            // The search ends at lost changes, as it does at the start of the feed.
            Ok(()) | Err(FeedError::Lost { .. }) => {}
            Err(error) => return Err(error),
        }
        found.changes.reverse();
        Ok(found)
    }

    /// Like [`Selection::visit`], for what `decode` makes of a change besides its position.
    fn visit_as<T>(
        self,
        snapshots: &ShardSnapshots,
        trip: &TripState,
        mut decode: impl FnMut(u64, &[u8]) -> Option<(LogPosition, T)>,
        mut visit: impl FnMut(T) -> bool,
    ) -> Result<(), FeedError> {
        for page in self.pages {
            let with_offset = |offset: u64, bytes: &[u8]| Some((offset, decode(offset, bytes)?));
            let (header, loaded) = load(snapshots, page, 0, Some(&trip.id), with_offset)?;
            let hole = header.missing.last();
            let start = hole.map_or(0, |hole| hole.end);
            for (_, (position, one)) in loaded.into_iter().rev().take_while(|it| it.0 >= start) {
                if position < trip.opened_at || position <= trip.position && !visit(one) {
                    return Ok(());
                }
            }
            if let Some(hole) = hole {
                return Err(hole_error(&header, hole, &self.lost, &self.gaps));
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

/// Ends the batch once its layouts together have [`MAX_SEATS`]. Those of deleted trips are not in
/// memory, so each is loaded for the batch.
fn load_definitions(changes: &mut Vec<FeedChange>, layouts: Resolver<'_>) -> Option<()> {
    let mut digests = BTreeSet::new();
    let mut seats = 0;
    for index in 0..changes.len() {
        changes[index].load_definition(layouts)?;
        if let Some(definition) = &changes[index].definition
            && digests.insert(definition.open.layout.digest())
        {
            seats += definition.open.layout.seats().len();
        }
        if seats > MAX_SEATS {
            changes.truncate(index + 1);
            break;
        }
    }
    Some(())
}

/// What a reader gets at a hole in `page`.
fn hole_error(page: &PageHeader, hole: &Gap, lost: &Gaps, skipped: &Gaps) -> FeedError {
    if !page.is_lost {
        return FeedError::Repairing;
    }
    FeedError::Lost { next_offset: skipped.pass(lost.pass(hole.end)) }
}

fn load<T>(
    snapshots: &ShardSnapshots,
    SelectedPage { offsets, page }: SelectedPage,
    from: u64,
    trip: Option<&TripId>,
    decode: impl FnMut(u64, &[u8]) -> Option<T>,
) -> Result<(PageHeader, Vec<T>), FeedError> {
    let page = match page.read(snapshots) {
        // A snapshot can remove or replace a page after it was selected. The caller then retries.
        Ok(page) => page.ok_or(ReadFailure::Overloaded)?,
        Err(_) if snapshots.is_damaged() => return Err(FeedError::Repairing),
        Err(why) => return Err(ReadFailure::Damaged(why).into()),
    };
    match decode_page(&page, from, trip, decode) {
        Some((header, changes)) if header.offsets() == offsets => Ok((header, changes)),
        Some(_) => Err(ReadFailure::Overloaded.into()),
        None => Err(ReadFailure::Damaged("a feed page is malformed".into()).into()),
    }
}
