//! Decides whether the places that a step of a restore assigns are available.
//!
//! The seat map trusts no plan, so the legs, seats and zone must exist before they are looked up.
//! No sale rule applies.
//!
//! # Example
//! Bob has 1A from stop 0 to 1. Ann can return to 1A from stop 1 to 2, but not from 0 to 2.

use crate::seat_map::commands::update::redefinition::Redefinition;
use crate::seat_map::matching::{LayoutMatch, SeatMatch};
use crate::seat_map::model::{Cause, Class, Places, Record, Refusal, Seating};
use crate::seat_map::state::SeatMap;
use crate::seat_map::state::channels::by_zone;
use crate::seat_map::state::revisions::map_legs;

pub(super) fn outdated() -> Refusal {
    Cause::RestoreOutdated(()).into()
}

/// Whether the trip has these places and legs, and no record has taken them.
pub(super) fn is_free(map: &SeatMap, Seating { places, legs }: &Seating) -> bool {
    if legs.to() > map.terms.leg_count {
        return false;
    }
    let layout = map.layout();
    match *places {
        Places::Seats(ref seats) => seats.iter().all(|&seat| {
            let exists = layout.seat(seat).is_some();
            exists && map.occupancy.is_free(seat, *legs)
        }),
        Places::Quantity { zone, count } => {
            let is_general_admission = layout.zone(zone).is_some() && !layout.is_numbered(zone);
            is_general_admission
                && map.counters.most_taken(zone, *legs) + count <= layout.capacity(zone)
        }
    }
}

/// Whether an unseated record can return with this seating, which names no seats and needs no room.
pub(super) fn has_zone_and_legs(map: &SeatMap, Seating { places, legs }: &Seating) -> bool {
    let Places::Quantity { zone, .. } = *places else { return false };
    map.layout().zone(zone).is_some() && legs.to() <= map.terms.leg_count
}

/// Takes free places in a trip that has no records, and only serves to find or check room.
pub(super) fn occupy(room: &mut SeatMap, Seating { places, legs }: &Seating) {
    places.seats().iter().for_each(|&seat| room.occupancy.mark_taken(seat, *legs));
    by_zone(&room.open.layout, places)
        .for_each(|(zone, count)| room.counters.add(zone, *legs, Class::Sold, count));
}

/// Where a record is in the new numbering if nothing moves it. Feed readers follow its names.
pub(super) fn unmoved(new: &Redefinition, record: &Record) -> Option<Seating> {
    if record.is_unseated() {
        return None;
    }
    let layouts = new.layouts();
    let places = LayoutMatch { seats: SeatMatch::BY_NAME, ..layouts }.places(&record.places)?;
    let legs = map_legs(&new.replaced.stops, record.legs)?;
    if !layouts.is_traceable(&record.places, &places) {
        return None;
    }
    Some(Seating { places, legs })
}
