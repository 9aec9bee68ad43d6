//! Decides whether an update has to place the trip's records again.
//!
//! # Example
//! Ann rides from Ash to Cedar. A delay keeps her record, and so does closing Birch. Closing Cedar
//! or blocking a seat places all records.

use proto::ids::ZoneNo;

use super::departures::Departures;
use super::redefinition::Redefinition;
use crate::seat_map::model::{HoldState, Open, Record, Stop, TripPolicy, Update, gate};
use crate::seat_map::state::SeatMap;

/// What an update does with all of the trip's records.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Scope {
    /// The trip would be archived at once. Listing its records as unfit makes that need consent.
    Ends,
    /// None has to be placed. Delays and raised capacities are frequent updates of this kind.
    Keeps,
    /// Each has to be placed.
    Places,
}

impl Scope {
    pub(super) fn of(
        map: &SeatMap,
        update: &Update,
        new: &Redefinition,
        departures: &Departures,
    ) -> Self {
        // A ride that was over may need places again. Other updates do not visit the records.
        let may_seat_again = !departures.reopened.is_empty()
            && map.registry.records().any(|(_, record)| record.is_unseated());
        if map.has(gate::UPDATE_PLANS) && archives_early(map, new) {
            Self::Ends
        } else if update.changes_occupants() || may_change_rides(map, new, departures) {
            Self::Places
        } else if !new.is_revision && !may_seat_again && keeps_records(map, &new.open) {
            Self::Keeps
        } else {
            Self::Places
        }
    }
}

/// Whether an update that moves nobody else can lengthen a ride, or give a booking a place.
fn may_change_rides(map: &SeatMap, new: &Redefinition, departures: &Departures) -> bool {
    if !map.has(gate::DISPLACEMENT) {
        return false;
    }
    let seat_rules = |policy: TripPolicy| (policy.entitlements, policy.companion_needs_accessible);
    let may_free_places =
        map.open.layout != new.open.layout || seat_rules(map.policy) != seat_rules(new.policy);
    if map.displaced.is_some() && may_free_places {
        return true;
    }
    let opens = |(was, is): (&Stop, &Stop)| {
        (!was.boarding && is.boarding) || (!was.alighting && is.alighting)
    };
    let adds_legs =
        map.open.stops.iter().zip(&new.open.stops).any(opens) || !departures.reopened.is_empty();
    adds_legs && map.registry.records().any(|(_, record)| record.differs_from_sale())
}

/// For a definition with the same seats, zones and stops: whether every record is certain to fit,
/// and to be counted as before.
fn keeps_records(map: &SeatMap, new: &Open) -> bool {
    let old = &map.open;
    if may_close_stop_of_record(map, new) {
        return false;
    }
    // Places are counted by buyer only while there is a limit.
    let counted_buyers = old.rules.max_seats_per_buyer != 0;
    let counts_buyers = new.rules.max_seats_per_buyer != 0;
    if counted_buyers != counts_buyers {
        return false;
    }
    if old.layout == new.layout {
        return true;
    }
    // Channels are carried over to another layout by the placements of the records.
    if !map.channels.is_empty() {
        return false;
    }
    // Other rows can separate a party, and other units can take its table away.
    let keeps_rows = old.layout.rows() == new.layout.rows();
    let keeps_units = !map.has(gate::RESEAT_UNITS) || old.layout.units() == new.layout.units();
    let mut zones = (0..).map(ZoneNo::new).take(old.layout.zones().len());
    let no_zone_shrinks = zones.all(|zone| old.layout.capacity(zone) <= new.layout.capacity(zone));
    keeps_rows && keeps_units && no_zone_shrinks
}

/// Whether the update closes a stop that a record may need.
fn may_close_stop_of_record(map: &SeatMap, new: &Open) -> bool {
    let closes = |(was, is): (&Stop, &Stop)| {
        let ends_boarding = was.boarding && !is.boarding;
        let ends_alighting = was.alighting && !is.alighting;
        ends_boarding || ends_alighting
    };
    if !map.open.stops.iter().zip(&new.stops).any(closes) {
        return false;
    }
    // Earlier cluster versions place the records after every closure, and their entries must replay.
    if !map.has(gate::DISPLACEMENT) {
        return true;
    }
    let stop = |index: u16| &new.stops[usize::from(index)];
    map.registry.records().any(|(_, record)| {
        let legs_are_its_ride =
            !record.differs_from_sale() && !record.is_unseated() && !record.is_detached();
        !legs_are_its_ride
            || !stop(record.legs.from()).boarding
            || !stop(record.legs.to()).alighting
    })
}

/// Whether a trip with bookings or payments would be archived although it has not run yet.
fn archives_early(map: &SeatMap, new: &Redefinition) -> bool {
    let archive_at = new.route().archive_at(new.policy.archive_after_ms);
    let would_be_due = archive_at.is_some_and(|due| due <= map.clock);
    let is_upcoming = map.route().is_upcoming(map.clock);
    let is_paid = |record: &Record| matches!(record.state, HoldState::Sold | HoldState::Paying);
    would_be_due && is_upcoming && map.registry.records().any(|(_, record)| is_paid(record))
}
