//! Decides which parties an update lists because of tables and compartments, called units.
//!
//! 1. If units were sold whole, a party that gets fewer seats in units of its own has a loss.
//! 2. If units will be sold whole, a party that keeps more free seats from sale is listed too. That
//!    is no loss.
//!
//! # Example
//! A family had the table K1 to K4, which was sold whole. If it gets L1 to L4 at a table for six,
//! the plan lists L5 and L6 as unsellable. If it gets the open seats A1 to A4, it needs `force`.

use proto::ids::SeatNo;

use super::effects::UnitChange;
use crate::seat_map::commands::reseat::carried::Reseated;
use crate::seat_map::commands::reseat::journey::Journey;
use crate::seat_map::commands::reseat::occupants::{Occupants, Share, seat_count};
use crate::seat_map::commands::reseat::placement::Placed;
use crate::seat_map::model::TripPolicy;
use crate::seat_map::state::SeatMap;

/// The parties that lose a unit that was sold whole, or keep more seats of such units from sale.
pub(super) fn find(
    map: &SeatMap,
    mut new: Occupants<'_>,
    policy: TripPolicy,
    journey: Journey<'_>,
    placed: &[Placed],
    bookings: &[Reseated],
) -> Vec<UnitChange> {
    let was_whole = map.policy.whole_units && map.layout().has_units();
    let is_whole = policy.whole_units && new.layout.has_units();
    let concerns_units = was_whole || is_whole;
    if (placed.is_empty() && bookings.is_empty()) || !concerns_units {
        return Vec::new();
    }
    let old = Occupants::of(map);
    let placed = placed
        .iter()
        .filter_map(|(slot, to)| Some((map.registry.record(*slot), to.as_ref().ok()?)));
    for (record, to) in placed.clone() {
        new.add(record, to.places.seats(), to.legs);
    }

    let mut parties = Vec::from_iter(placed.filter_map(|(record, to)| {
        let is_party = !record.state.is_block() && !to.is_joined();
        (is_party && !journey.is_past(record)).then_some((record, to.places.seats(), to.legs))
    }));
    for Reseated { slot, new: settled, is_changed, .. } in bookings {
        let record = map.registry.record(*slot);
        settled.segments.iter().for_each(|to| new.add(record, to.places.seats(), to.legs));
        // Other segments are not comparable, so the last one then stands for the whole booking.
        let compared = if *is_changed { 1 } else { usize::MAX };
        let records = map.segment_slots(*slot).into_iter().rev().take(compared);
        for (slot, to) in records.zip(settled.segments.iter().rev()) {
            if !journey.progress.is_over(to.legs) {
                parties.push((map.registry.record(slot), to.places.seats(), to.legs));
            }
        }
    }

    let mut changes = Vec::new();
    // An unseated record has no unit to lose in the present layout.
    for (record, seats, legs) in parties.into_iter().filter(|(record, ..)| !record.is_unseated()) {
        let mut change = UnitChange { hold: record.id, needs_force: false, unsellable: Vec::new() };
        let mut unsellable_before = 0;
        if was_whole {
            // The party has paid for a unit without strangers.
            let private_before = seat_count(&old.private_units(record));
            change.needs_force = new.private_seats(seats, legs) < private_before;
            unsellable_before = free_seats(old.shares(record.places.seats(), record.legs)).len();
        }
        if is_whole {
            change.unsellable = free_seats(new.shares(seats, legs));
        }
        if change.needs_force || change.unsellable.len() > unsellable_before {
            changes.push(change);
        }
    }
    changes
}

fn free_seats(shares: Vec<Share>) -> Vec<SeatNo> {
    shares.into_iter().flat_map(|share| share.free).collect()
}
