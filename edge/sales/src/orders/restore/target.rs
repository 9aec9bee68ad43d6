//! Decides which store has the newer state of a trip. Log positions only grow, also over a restore.

use base::time::Time;
use serde::{Deserialize, Serialize};

use super::unseen::Changes;
use crate::catalog::definitions::Definition;
use crate::catalog::shows::{self, Show, TripState};

/// The state to leave a trip in.
#[derive(Serialize, Deserialize)]
pub(super) struct Target {
    pub(super) definition: Definition,
    /// The show's incarnation before the repair.
    pub(super) incarnation: Option<u64>,
    /// The incarnation of an earlier trip with the same id, which the restore has brought back.
    pub(super) predecessor: Option<u64>,
    /// The trip's log position before the repair. Greater fences come from the repair itself.
    pub(super) position: u64,
}

pub(super) enum Decision {
    Restore(Box<Target>),
    /// The cluster has lost the trip's deletion.
    Delete,
    /// The trip is gone, since the given time if the feed tells it.
    Gone(Option<Time>),
    /// The trip is needed, and neither store has its definition.
    Unknown,
}

pub(super) struct Evidence<'a> {
    pub(super) history: u64,
    pub(super) show: &'a Show,
    /// The incarnations from this one to the show's all stand for the same trip.
    pub(super) first: Option<u64>,
    pub(super) stored: Option<Definition>,
    pub(super) present: Option<Definition>,
    pub(super) unseen: &'a Changes,
    /// Whether the trip has arrived at its last stop.
    pub(super) is_over: bool,
    /// Whether a paid ride is yet to begin.
    pub(super) is_booked: bool,
}

impl Evidence<'_> {
    pub(super) fn decide(&self) -> Decision {
        let (show, known) = (self.show, self.show.terms.incarnation);
        let found = self.present.as_ref().map(|it| it.trip.incarnation);
        let is_same = self.present.as_ref().is_some_and(|it| show.terms.describe(&it.trip))
            || self.first.is_some() && (self.first..known).contains(&found);
        let removed = self.unseen.removed.filter(|(position, _)| Some(*position) > known);
        if let Some((_, at)) = removed.filter(|_| !is_same) {
            return Decision::Gone(Some(at));
        }
        let is_removed = show.trip_state == TripState::Removed;
        if is_removed && !(self.is_booked && found.is_some()) {
            let is_back = found.is_some() && found <= known && !show.has_departed(0);
            return if is_back { Decision::Delete } else { Decision::Gone(None) };
        }
        let was_restored = self.stored.as_ref().is_some_and(|it| it.history < self.history);
        let predecessor = found.filter(|_| was_restored && !is_same && found < known);
        let present = self.present.as_ref().filter(|_| predecessor.is_none());
        let mut definition = match (present, &self.stored) {
            (Some(present), Some(stored)) if is_same => self.newer(stored, present),
            (Some(present), _) if is_same || self.is_replacement(present, was_restored) => {
                present.clone()
            }
            (None, _) if self.is_over => return Decision::Gone(None),
            (None, Some(stored)) if self.is_booked || stored.history != self.history => {
                stored.clone()
            }
            (None, None) if self.is_booked => return Decision::Unknown,
            _ => return Decision::Gone(None),
        };
        definition.trip.cancelled |= show.trip_state == TripState::Cancelled;
        let position = present.map_or(0, Definition::position);
        Decision::Restore(Box::new(Target {
            definition,
            incarnation: known,
            predecessor,
            position,
        }))
    }

    /// Whether another client has opened the lost trip again.
    fn is_replacement(&self, present: &Definition, was_restored: bool) -> bool {
        let is_needed = self.is_booked
            && self.show.trip_state != TripState::Removed
            && (was_restored || self.stored.is_none());
        is_needed || self.show.terms.stops == shows::stops_of(&present.trip)
    }

    fn newer(&self, stored: &Definition, present: &Definition) -> Definition {
        if stored.history == self.history && stored.trip.version <= present.trip.version {
            return present.clone();
        }
        let by = |changed: u64| if changed > stored.position() { present } else { stored };
        let mut newer = by(self.unseen.updated).clone();
        newer.trip.frozen = by(self.unseen.frozen_or_thawed).trip.frozen;
        newer.trip.closed = stored.trip.closed || present.trip.closed;
        newer.trip.cancelled = stored.trip.cancelled || present.trip.cancelled;
        newer
    }
}
