//! Decides which store has the newer state of a trip. Log positions only grow, also over a restore.
//!
//! 1. If the feed shows that the trip was removed, and the cluster does not have it, it is gone.
//! 2. A trip that the database knows as removed stays so, unless a paid ride needs the one in the
//!    cluster. If it is back before its departure, it is deleted again.
//! 3. An earlier trip with the same id that the restore has brought back counts as no trip.
//! 4. If both stores have the trip, the database's definition applies, with the changes that only
//!    the cluster has seen. A trip that was opened in place of a lost one keeps its own definition.
//! 5. A missing trip that is not over is opened again, if a paid ride needs it or its definition is
//!    from another history.
//!
//! For example, a coach with 50 seats is swapped for one with 40 at position 900. The cluster is
//! then restored to position 800, where it has 50 seats. The target has the database's 40 seats. If
//! the feed shows a swap to 60 seats since the restore, the target has those instead.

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
        let show = self.show;
        let known = show.terms.incarnation;
        let found = self.present.as_ref().map(|it| it.trip.incarnation);
        let is_same = self.has_same_trip();

        // A removal from before the show's incarnation was that of an earlier trip with this id.
        if let Some((position, at)) = self.unseen.removed
            && Some(position) > known
            && !is_same
        {
            return Decision::Gone(Some(at));
        }

        let is_removed = show.trip_state == TripState::Removed;
        let is_needed_by_buyer = self.is_booked && found.is_some();
        if is_removed && !is_needed_by_buyer {
            // A later incarnation is another trip, whose deletion nobody has asked for.
            let is_back = found.is_some() && found <= known;
            if is_back && !show.has_departed(0) {
                return Decision::Delete;
            }
            return Decision::Gone(None);
        }

        let was_restored = self.stored.as_ref().is_some_and(|it| it.history < self.history);
        let is_earlier_trip = was_restored && !is_same && found < known;
        let predecessor = if is_earlier_trip { found } else { None };
        let present = if predecessor.is_some() { None } else { self.present.as_ref() };

        let mut definition = match (present, &self.stored) {
            (Some(present), Some(stored)) if is_same => self.newer(stored, present),
            (Some(present), None) if is_same => present.clone(),
            (Some(present), _) if self.is_replacement(present, was_restored) => present.clone(),
            // An unrelated trip has the id.
            (Some(_), _) => return Decision::Gone(None),
            // A lost trip that has arrived is not opened again. Its bookings stay paid.
            (None, _) if self.is_over => return Decision::Gone(None),
            (None, Some(stored)) => {
                // Within one history, a missing trip may have been deleted on purpose.
                let is_lost_in_restore = stored.history != self.history;
                if !self.is_booked && !is_lost_in_restore {
                    return Decision::Gone(None);
                }
                stored.clone()
            }
            (None, None) if self.is_booked => return Decision::Unknown,
            (None, None) => return Decision::Gone(None),
        };
        // The repair repeats a cancellation that the cluster has lost.
        definition.trip.cancelled |= show.trip_state == TripState::Cancelled;
        let position = present.map_or(0, Definition::position);
        Decision::Restore(Box::new(Target {
            definition,
            incarnation: known,
            predecessor,
            position,
        }))
    }

    /// Whether the cluster has the show's trip.
    fn has_same_trip(&self) -> bool {
        let Some(present) = &self.present else { return false };
        if self.show.terms.describe(&present.trip) {
            return true;
        }
        // A second restore can bring back the trip that the first had lost and the shop reopened.
        let earlier_incarnations = self.first..self.show.terms.incarnation;
        self.first.is_some() && earlier_incarnations.contains(&Some(present.trip.incarnation))
    }

    /// Whether another client has opened the lost trip again.
    fn is_replacement(&self, present: &Definition, was_restored: bool) -> bool {
        let is_needed = self.is_booked
            && self.show.trip_state != TripState::Removed
            && (was_restored || self.stored.is_none());
        let has_same_stops = self.show.terms.stops == shows::stops_of(&present.trip);
        is_needed || has_same_stops
    }

    fn newer(&self, stored: &Definition, present: &Definition) -> Definition {
        // Versions can be compared only within one history.
        let has_lost_nothing =
            stored.history == self.history && stored.trip.version <= present.trip.version;
        if has_lost_nothing {
            return present.clone();
        }
        // The cluster wins where the feed shows a change that the database has not seen.
        let by = |changed: u64| if changed > stored.position() { present } else { stored };
        let mut newer = by(self.unseen.updated).clone();
        newer.trip.frozen = by(self.unseen.frozen_or_thawed).trip.frozen;
        // Neither a close nor a cancellation can be undone, so either store proves it.
        newer.trip.closed = stored.trip.closed || present.trip.closed;
        newer.trip.cancelled = stored.trip.cancelled || present.trip.cancelled;
        newer
    }
}
