//! Decides what an update does to the unconfirmed exchanges that are not plain holds.
//!
//! A part that only ends bookings has no places, so it stays. A part that shares places with an old
//! booking cannot be reseated apart from that. It stays while the trip keeps its layout and stops,
//! and otherwise ends like a hold that does not fit. Its buyer keeps the old booking.

use super::redefinition::Redefinition;
use crate::seat_map::commands::reseat::placement::Placed;
use crate::seat_map::model::{PartForm, Seating, Stop};
use crate::seat_map::state::SeatMap;

const CANNOT_MOVE: &str = "it is an exchange in progress that shares places with its old booking";

#[derive(Default)]
pub(super) struct OpenExchanges {
    /// The places that the remaining ones hold.
    pub(super) held: Vec<Seating>,
    pub(super) ended: Vec<Placed>,
}

pub(super) fn plan(map: &SeatMap, new: &Redefinition, makes_block: bool) -> OpenExchanges {
    let slots = sharing_slots(map);
    if slots.is_empty() {
        return OpenExchanges::default();
    }
    if makes_block || !keeps_layout_and_stops(map, new) {
        let ended = slots.into_iter().map(|slot| (slot, Err(CANNOT_MOVE))).collect();
        return OpenExchanges { ended, ..OpenExchanges::default() };
    }
    let records = slots.into_iter().map(|slot| map.registry.record(slot));
    let held = records.filter(|record| !record.is_unseated()).map(Seating::of).collect();
    OpenExchanges { held, ..OpenExchanges::default() }
}

fn keeps_layout_and_stops(map: &SeatMap, new: &Redefinition) -> bool {
    let keeps_layout = new.layouts().is_unchanged();
    let keeps_indexes = (0..).zip(&new.replaced.stops).all(|(old, new)| *new == Some(old));
    let service = |stop: &Stop| (stop.boarding, stop.alighting);
    let keeps_service = map.open.stops.iter().map(service).eq(new.open.stops.iter().map(service));
    keeps_layout && keeps_indexes && keeps_service
}

/// The records that stay, given the placements of an update. Either all do or none.
pub(super) fn remaining(map: &SeatMap, placements: &[Placed]) -> Vec<u32> {
    let has_ended = placements.iter().any(|(slot, _)| map.registry.record(*slot).is_detached());
    if has_ended { Vec::new() } else { sharing_slots(map) }
}

fn sharing_slots(map: &SeatMap) -> Vec<u32> {
    let mut sharing = Vec::new();
    for (slot, record) in map.registry.records() {
        if record.form() == PartForm::Sharing {
            sharing.push((record.fence, record.id, slot));
        }
    }
    // Slots differ between replicas, so they cannot give the order.
    sharing.sort_unstable();
    sharing.into_iter().map(|(.., slot)| slot).collect()
}

/// Makes those that remain refer to the new definition, in which their numbers are the same.
pub(super) fn renumber(map: &mut SeatMap, revision: u32) {
    let detached = map.registry.records().filter(|(_, record)| record.is_detached());
    for slot in Vec::from_iter(detached.map(|(slot, _)| slot)) {
        map.registry.record_mut(slot).revision = revision;
    }
}
