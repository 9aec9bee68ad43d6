//! The faulty bodies of the coordinator's planted bugs.

use actors::ids::TripId;
use actors::seat_map::Conditions;
use mutants::InventoryMutant;

use super::confirm;
use super::machine::{Machine, Step};

/// `CommitsWithoutAllPins`: commits although a part may have refused its pin.
pub(super) fn commit_without_all_pins(m: &mut Machine) -> Option<Step> {
    InventoryMutant::CommitsWithoutAllPins.is_planted().then(|| confirm::commit(m))
}

/// `KeepsReplacedBookings`: leaves out the trips on which an exchange only ends bookings.
pub(super) fn without_ending_parts(m: &Machine, mut trips: Vec<TripId>) -> Vec<TripId> {
    if InventoryMutant::KeepsReplacedBookings.is_planted() {
        trips.retain(|trip| !m.view.is_ending(trip.as_str()));
    }
    trips
}

/// `IgnoresOtherDates`: chooses the seats of a season from its lead trip alone.
pub(super) fn ignore_other_dates(mut conditions: Conditions) -> Conditions {
    if InventoryMutant::IgnoresOtherDates.is_planted() {
        conditions.unavailable.clear();
    }
    conditions
}
