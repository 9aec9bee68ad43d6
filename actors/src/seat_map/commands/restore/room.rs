//! Checks and takes the places that the steps of a restore assign.

use crate::seat_map::model::{Cause, Class, Places, Refusal, Seating};
use crate::seat_map::state::SeatMap;
use crate::seat_map::state::channels::by_zone;

pub(super) fn outdated() -> Refusal {
    Cause::RestoreOutdated(()).into()
}

/// Whether the trip has these places and legs, and no record has taken them.
pub(super) fn is_free(map: &SeatMap, Seating { places, legs }: &Seating) -> bool {
    let layout = map.layout();
    legs.to() <= map.terms.leg_count
        && match places {
            Places::Seats(seats) => seats
                .iter()
                .all(|&seat| layout.seat(seat).is_some() && map.occupancy.is_free(seat, *legs)),
            &Places::Quantity { zone, count } => {
                layout.zone(zone).is_some()
                    && !layout.is_numbered(zone)
                    && map.counters.most_taken(zone, *legs) + count <= layout.capacity(zone)
            }
        }
}

/// Takes free places in a trip that has no records, and only serves to find or check room.
pub(super) fn occupy(room: &mut SeatMap, Seating { places, legs }: &Seating) {
    places.seats().iter().for_each(|&seat| room.occupancy.mark_taken(seat, *legs));
    by_zone(&room.open.layout, places)
        .for_each(|(zone, count)| room.counters.add(zone, *legs, Class::Sold, count));
}
