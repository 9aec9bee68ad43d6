//! What an update does to the parties in tables and compartments.

use super::effects::UnitChange;
use crate::seat_map::commands::reseat::occupants::{Occupants, Share, seat_count};
use crate::seat_map::commands::reseat::placement::Placed;
use crate::seat_map::model::TripPolicy;
use crate::seat_map::state::SeatMap;

/// The parties that lose a unit that was sold whole, or keep more seats of such units from sale.
pub(super) fn find(
    map: &SeatMap,
    mut new: Occupants<'_>,
    policy: TripPolicy,
    placed: &[Placed],
) -> Vec<UnitChange> {
    let was_whole = map.policy.whole_units && map.layout().has_units();
    let is_whole = policy.whole_units && new.layout.has_units();
    if placed.is_empty() || !was_whole && !is_whole {
        return Vec::new();
    }
    let old = Occupants::of(map);
    let placed = placed
        .iter()
        .filter_map(|(slot, to)| Some((map.registry.record(*slot), to.as_ref().ok()?)));
    placed.clone().for_each(|(record, to)| new.add(record, to.places.seats(), to.legs));
    let unsellable = |shares: Vec<Share>, is_whole: bool| {
        Vec::from_iter(shares.into_iter().filter(|_| is_whole).flat_map(|share| share.free))
    };
    let parties = placed.filter(|(record, to)| !record.state.is_block() && !to.is_joined());
    let changes = parties.filter_map(|(record, to)| {
        let shares = new.shares(to.places.seats(), to.legs);
        let private = new.private_seats(to.places.seats(), to.legs);
        let needs_force = was_whole && private < seat_count(&old.private_units(record));
        let before = unsellable(old.shares(record.places.seats(), record.legs), was_whole);
        let unsellable = unsellable(shares, is_whole);
        (needs_force || unsellable.len() > before.len()).then_some(UnitChange {
            hold: record.id,
            needs_force,
            unsellable,
        })
    });
    changes.collect()
}
