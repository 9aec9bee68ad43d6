//! What the dates of a season must have in common.

use client_sdk::pb;
use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::Xxh3;

/// A hash of the zones and the seats, in their order. Like the cluster's comparison of a season's
/// trips, it ignores capacities, attributes and geometry.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct SeatingHash(u64);

impl SeatingHash {
    /// The trip must have been read with its seats.
    pub(super) fn of_trip(trip: &pb::GetTripResponse) -> Self {
        let zones = trip.zones.iter().map(|it| (it.zone.as_str(), it.general_admission));
        Self::new(zones, trip.seats.iter().map(|it| (it.name.as_str(), it.zone.as_str())))
    }

    pub(crate) fn of_layout(layout: &pb::Layout) -> Self {
        let zones = layout.zones.iter();
        let zones = zones.map(|it| (it.name.as_str(), it.general_admission_capacity.is_some()));
        let zone =
            |number: u32| layout.zones.get(number as usize).map_or("", |it| it.name.as_str());
        let seats = layout.rows.iter().flat_map(|row| &row.places).filter(|it| !it.seat.is_empty());
        Self::new(zones, seats.map(|it| (it.seat.as_str(), zone(it.zone))))
    }

    /// Takes each zone with whether it is general admission, and each seat with its zone.
    fn new<'a>(
        zones: impl Iterator<Item = (&'a str, bool)>,
        seats: impl Iterator<Item = (&'a str, &'a str)>,
    ) -> Self {
        let mut hasher = Xxh3::new();
        let mut add = |text: &str, tag: u8| {
            hasher.update(text.as_bytes());
            hasher.update(&[tag]);
        };
        for (zone, is_general_admission) in zones {
            add(zone, 1 + u8::from(is_general_admission));
        }
        for (seat, zone) in seats {
            add(seat, 0);
            add(zone, 0);
        }
        Self(hasher.digest())
    }
}
