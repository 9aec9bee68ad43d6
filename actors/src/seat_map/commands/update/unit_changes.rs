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
) -> Vec<UnitChange> {
    let was_whole = map.policy.whole_units && map.layout().has_units();
    let is_whole = policy.whole_units && new.layout.has_units();
    let concerns_units = was_whole || is_whole;
    if placed.is_empty() || !concerns_units {
        return Vec::new();
    }
    let old = Occupants::of(map);
    let placed = placed
        .iter()
        .filter_map(|(slot, to)| Some((map.registry.record(*slot), to.as_ref().ok()?)));
    for (record, to) in placed.clone() {
        new.add(record, to.places.seats(), to.legs);
    }

    let mut changes = Vec::new();
    for (record, to) in placed {
        let is_party = !record.state.is_block() && !to.is_joined();
        // Neither has a unit to lose in the present layout.
        let is_past_or_unseated = journey.is_past(record) || record.is_unseated();
        if !is_party || is_past_or_unseated {
            continue;
        }
        let mut change = UnitChange { hold: record.id, needs_force: false, unsellable: Vec::new() };
        let mut unsellable_before = 0;
        if was_whole {
            // The party has paid for a unit without strangers.
            let private_before = seat_count(&old.private_units(record));
            change.needs_force = new.private_seats(to.places.seats(), to.legs) < private_before;
            unsellable_before = free_seats(old.shares(record.places.seats(), record.legs)).len();
        }
        if is_whole {
            change.unsellable = free_seats(new.shares(to.places.seats(), to.legs));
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
