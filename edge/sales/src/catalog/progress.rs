//! Decides for the whole shop whether a trip has left a stop.
//!
//! A show keeps a copy of the cluster's times at which each stop counts as left. If its stored
//! terms have none yet, the stops' own times decide.
//!
//! For example, a coach is due to leave Ash at 08:00 and Birch at 09:00. At 08:10 staff report that
//! it is still at Ash. The times stay, but Ash now counts as left at 09:00.

use base::time::Time;
use client_sdk::pb;
use gateway::inventory::progress;
use serde::{Deserialize, Serialize};

use super::shows::{Show, Terms};

#[derive(Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct Progress {
    /// The last stops are missing if no time tells.
    left_at: Vec<Time>,
    corrected: bool,
}

impl From<&pb::TripProgress> for Progress {
    fn from(wire: &pb::TripProgress) -> Self {
        Self { left_at: progress::times(wire), corrected: wire.corrected }
    }
}

impl Progress {
    /// Whether staff have said that the trip has not departed, and no later time says otherwise.
    pub(crate) fn never_departs(&self) -> bool {
        self.corrected && self.left_at.is_empty()
    }
}

impl Terms {
    /// When the trip leaves this stop, or arrives at its last one.
    pub fn left_at(&self, stop: u16) -> Option<Time> {
        match &self.progress {
            Some(progress) => progress.left_at.get(usize::from(stop)).copied(),
            None => self.boarding_ends(stop),
        }
    }

    /// Whether a correction or a late departure before it has put the stop off beyond its times.
    pub(crate) fn is_overdue_at(&self, stop: u16) -> bool {
        let Some(due) = self.boarding_ends(stop) else { return false };
        self.left_at(stop).is_none_or(|left| left > due)
    }

    /// The progress if it has been corrected. Any other follows from the stops' times.
    pub(crate) fn correction(&self) -> Option<&Progress> {
        self.progress.as_ref().filter(|progress| progress.corrected)
    }

    pub(crate) fn has_correction_of(&self, trip: &pb::GetTripResponse) -> bool {
        self.correction() == correction_of(trip).as_ref()
    }
}

/// See [`Terms::correction`].
pub(crate) fn correction_of(trip: &pb::GetTripResponse) -> Option<Progress> {
    trip.progress.as_ref().filter(|progress| progress.corrected).map(Progress::from)
}

impl Show {
    pub fn has_departed(&self, stop: u16) -> bool {
        self.terms.left_at(stop).is_some_and(Time::has_passed)
    }

    /// How many stops the trip has left. The last one counts on arrival.
    pub fn departed_stops(&self) -> usize {
        (0..=self.terms.leg_count()).take_while(|&stop| self.has_departed(stop)).count()
    }
}
