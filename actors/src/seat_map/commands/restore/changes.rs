//! The part of the change feed from which a restore is planned.

use proto::ids::{HoldId, Timestamp};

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
        let end = |map: &SeatMap| self.0.partition_point(|one| one.change.pos <= map.position);
        let changes = self.0.get(end(backup)..present.map_or(self.0.len(), end));
        let changes = changes.ok_or(PlanError::ChangesMissing)?;
        // The incarnation and its version, while the trip exists.
        let mut state = Some((backup.opened_at, backup.version));
        for TripChange { change, definition, .. } in changes {
            let Change { version, pos, kind, hold, .. } = change;
            let (incarnation, last) = match state {
                None if *kind == ChangeKind::Opened => (*pos, 0),
                _ => state.ok_or(PlanError::ChangesMissing)?,
            };
            let redefines = matches!(kind, ChangeKind::Opened | ChangeKind::Updated);
            if *version != last + 1 || redefines && definition.is_none() {
                return Err(PlanError::ChangesMissing);
            }
            let removes = matches!(kind, ChangeKind::Deleted | ChangeKind::Archived);
            state = (!removes || hold.is_some()).then_some((incarnation, *version));
        }
        match state == present.map(|map| (map.opened_at, map.version)) {
            true => Ok(changes),
            false => Err(PlanError::Outdated),
        }
    }
}
