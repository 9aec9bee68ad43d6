//! Converts the rides and segments of bookings.

use actors::ids::Timestamp;
use actors::seat_map::{DisplacedTotals, Layout, Places, Ride, SeatMap, SeatSegment};
use proto::pb;

use super::holds::seat_names;
use super::problem::legs_out;
use super::view::{id, quantity};

/// A ride as it was at its booking's last change.
pub(super) fn stored(ride: &Ride) -> Box<pb::Ride> {
    let groups = ride.groups.iter().map(|group| pb::RideGroup {
        zone: group.zone.clone(),
        quantity: group.count,
        needs: group.needs,
    });
    let missing = ride
        .missing
        .iter()
        .map(|gap| pb::MissingPlaces { legs: Some(legs_out(gap.legs())), quantity: gap.count });
    Box::new(pb::Ride {
        from_stop: ride.from_stop().to_owned(),
        to_stop: ride.to_stop().to_owned(),
        legs: ride.legs().map(legs_out),
        shortened: ride.is_shortened(),
        quantity: ride.quantity(),
        groups: groups.collect(),
        missing: missing.collect(),
        displaced: ride.is_displaced,
        other_zones: ride.other_zones.clone(),
    })
}

/// The ride of a live booking. Its gaps pass with the trip's progress, which needs no command.
pub(super) fn live(ride: &Ride, map: &SeatMap, now: Timestamp) -> Box<pb::Ride> {
    let mut wire = stored(ride);
    wire.displaced = ride.is_displaced_after(map.departed_stops(now));
    wire
}

/// `None` if no booking is displaced.
pub(super) fn totals(map: &SeatMap, now: Timestamp) -> Option<pb::DisplacedTotals> {
    let DisplacedTotals { bookings, passengers, .. } = map.displaced_totals(now.max(map.clock()));
    (bookings > 0).then_some(pb::DisplacedTotals { bookings, passengers })
}

pub(super) fn segments(all: &[SeatSegment], layout: &Layout) -> Vec<pb::SeatSegment> {
    let convert = |segment: &SeatSegment| {
        let layout = segment.other_layout.as_deref().unwrap_or(layout);
        let places = places_of(segment);
        let (zone, quantity) = quantity(&places, layout);
        pb::SeatSegment {
            hold_id: id(segment.hold),
            seats: seat_names(&places, layout),
            legs: Some(legs_out(segment.legs)),
            zone,
            quantity,
        }
    };
    all.iter().map(convert).collect()
}

pub(super) fn places_of(segment: &SeatSegment) -> Places {
    match segment.standing {
        Some((zone, count)) => Places::Quantity { zone, count },
        None => Places::Seats(segment.seats.clone()),
    }
}
