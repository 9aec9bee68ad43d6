//! The results that a search has read, and that its filters do not accept.

use std::collections::HashSet;
use std::sync::Arc;

use super::timetable::Ride;

#[derive(Default)]
pub(super) struct Rejected {
    /// The trips that lack the wanted zone.
    pub(super) shows: HashSet<Arc<str>>,
    /// The rides that no journey can use.
    pub(super) rides: HashSet<Ride>,
    /// The journeys whose rides are acceptable alone, but not together.
    pub(super) journeys: HashSet<Vec<Ride>>,
}

impl Rejected {
    pub(super) fn has_ride(&self, ride: &Ride) -> bool {
        self.shows.contains(&ride.show_id) || self.rides.contains(ride)
    }

    pub(super) fn has_connection(&self, first: &Ride, second: &Ride) -> bool {
        self.has_ride(first)
            || self.has_ride(second)
            || self.journeys.contains([first.clone(), second.clone()].as_slice())
    }
}
