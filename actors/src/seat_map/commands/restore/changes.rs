//! Decides whether the change feed leads from a trip's backup to exactly its present state.
//!
//! 1. Each change has the next version of its incarnation. After a deletion, only an opening can
//!    follow, with version 1. The discard of a damaged trip can follow any version.
//! 2. Each opening and update has its definition.
//! 3. The last change leaves the incarnation and version that the trip has, or deletes a trip that
//!    is missing.
//!
//! # Example
//! The backup has version 7. Ann's cancel of 1A is version 8, and Bob's hold of 1A version 9.
//! Without version 8 changes are missing, and the restore would bring Ann's booking back.

use proto::ids::{HoldId, LogPosition, Timestamp};

use super::report::PlanError;
use crate::seat_map::encoding::error::DecodeError;
use crate::seat_map::encoding::restore::{get_change, put_change};
use crate::seat_map::encoding::wire::Reader;
use crate::seat_map::model::{Change, ChangeKind, TripChange};
use crate::seat_map::state::SeatMap;

/// The changes of a trip id since its backup, oldest first. They can span several incarnations.
#[derive(Clone, Debug, Default)]
pub struct TripChanges(Vec<TripChange>);

impl TripChanges {
    pub(crate) fn encode(changes: impl Iterator<Item = TripChange>) -> Vec<u8> {
        let mut out = Vec::new();
        changes.for_each(|change| put_change(&mut out, &change));
        out
    }

    /// Appends the result of [`export_changes`](crate::feed::export_changes).
    pub fn add(&mut self, bytes: &[u8]) -> Result<(), DecodeError> {
        let reader = &mut Reader::new(bytes);
        while !reader.is_at_end() {
            self.0.push(get_change(reader)?);
        }
        Ok(())
    }

    /// Appends the discard with which the restore of a damaged trip begins. `lacks_changes` says
    /// whether some of the trip's last changes are unknown.
    pub fn add_discard(&mut self, backup: &SeatMap, at: Timestamp, lacks_changes: bool) {
        let last = self.0.last().map_or(backup.position, |one| one.change.pos.max(backup.position));
        let pos = LogPosition::from_packed(last.packed() + 1);
        self.0.push(TripChange {
            change: Change::of_discard(pos, at, lacks_changes),
            definition: None,
            names: Vec::new(),
            note: Default::default(),
            options: Default::default(),
            history: Default::default(),
        });
    }

    /// Whether a damaged trip was discarded. The versions do not show a gap just before that.
    pub fn has_discard(&self) -> bool {
        self.0.iter().any(|one| one.change.is_discard())
    }

    /// The bundles whose cancellation has reached their part on this trip, and when.
    pub fn cancelled_bundles(&self) -> impl Iterator<Item = (HoldId, Timestamp)> {
        let ends = self.0.iter().filter(|one| one.history.is_bundle_cancelled);
        ends.filter_map(|one| Some((one.change.hold?, one.change.at)))
    }

    /// The changes that lead from `backup` to exactly `present`.
    pub(super) fn between(
        &self,
        backup: &SeatMap,
        present: Option<&SeatMap>,
    ) -> Result<&[TripChange], PlanError> {
        let changes = self.range(backup, present).ok_or(PlanError::ChangesMissing)?;
        let mut reached = Some(Progress::of(backup));
        for change in changes {
            reached = advance(reached, change)?;
        }
        if reached != present.map(Progress::of) {
            return Err(PlanError::Outdated);
        }
        Ok(changes)
    }

    /// The changes up to `present`, and how many of them have the versions that follow `backup`.
    pub(super) fn around_gap(
        &self,
        backup: &SeatMap,
        present: Option<&SeatMap>,
    ) -> (&[TripChange], usize) {
        let changes = self.range(backup, present).unwrap_or_default();
        let mut reached = Some(Progress::of(backup));
        for (index, change) in changes.iter().enumerate() {
            match advance(reached, change) {
                Ok(next) => reached = next,
                Err(_) => return (changes, index),
            }
        }
        (changes, changes.len())
    }

    /// `None` if the present trip is older than the backup.
    fn range(&self, backup: &SeatMap, present: Option<&SeatMap>) -> Option<&[TripChange]> {
        let end = |map: &SeatMap| self.0.partition_point(|one| one.change.pos <= map.position);
        self.0.get(end(backup)..present.map_or(self.0.len(), end))
    }
}

/// How far a trip that exists has come.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Progress {
    incarnation: LogPosition,
    version: u64,
}

impl Progress {
    fn of(map: &SeatMap) -> Self {
        Self { incarnation: map.opened_at, version: map.version }
    }
}

/// The progress after one more change. It is `None` while the trip is deleted.
fn advance(before: Option<Progress>, next: &TripChange) -> Result<Option<Progress>, PlanError> {
    let Change { version, pos, kind, .. } = next.change;
    let before = match before {
        Some(before) => before,
        None if kind == ChangeKind::Opened => Progress { incarnation: pos, version: 0 },
        None => return Err(PlanError::ChangesMissing),
    };
    if next.change.is_discard() {
        return Ok(None);
    }
    if version != before.version + 1 {
        return Err(PlanError::ChangesMissing);
    }
    // Changes from before cluster version 4 have no definition.
    let redefines = matches!(kind, ChangeKind::Opened | ChangeKind::Updated);
    if redefines && next.definition.is_none() {
        return Err(PlanError::ChangesMissing);
    }
    if removes_trip(next) {
        return Ok(None);
    }
    Ok(Some(Progress { version, ..before }))
}

pub(super) fn removes_trip(one: &TripChange) -> bool {
    // Archiving also has a change for each booking.
    let is_of_trip = one.change.hold.is_none();
    is_of_trip && matches!(one.change.kind, ChangeKind::Deleted | ChangeKind::Archived)
}
