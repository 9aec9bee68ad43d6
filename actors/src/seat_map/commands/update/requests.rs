//! Checks what an update asks for besides its definition: a block, blocks to lift and other zones.

use std::collections::BTreeSet;

use proto::ids::{HoldId, Legs};

use crate::seat_map::commands::displaced::stretches::{between, first_remaining_leg};
use crate::seat_map::commands::sale::grant;
use crate::seat_map::hashes::derived_id;
use crate::seat_map::model::{
    Cause, HoldState, Layout, NewBlock, Note, Open, OtherZone, Places, Refusal, Seating,
};
use crate::seat_map::prepare::bounds::{unknown_seat, unknown_zone};
use crate::seat_map::state::SeatMap;

/// The block that an update makes, in the new numbering.
pub(crate) struct PlannedBlock {
    /// A dry run has no command id to derive this from, so the plan's id does not cover it.
    pub(super) id: HoldId,
    pub(super) seating: Seating,
    pub(super) note: Note,
}

pub(super) fn block(
    map: &SeatMap,
    new: &Open,
    departed_stops: u16,
    block: &NewBlock,
) -> Result<PlannedBlock, Refusal> {
    grant::check_records(map)?;
    let places = places(&new.layout, block)?;
    let stop = |index: u32| u16::try_from(index).unwrap_or(u16::MAX);
    let legs = match block.to {
        0 => new.whole(),
        to => Legs::new(stop(block.from), stop(to)).map_err(|_| Cause::InvalidBlock(()))?,
    };
    if legs.to() > new.leg_count() {
        return Err(Refusal::InvalidLegs { legs, last: new.leg_count() });
    }
    // Past legs are a record, so their owners keep them.
    let from = legs.from().max(first_remaining_leg(departed_stops));
    let legs = between(from, legs.to()).ok_or(Cause::InvalidBlock(()))?;
    let id = derived_id::of_block(map.opened_by);
    Ok(PlannedBlock { id, seating: Seating { places, legs }, note: Note::new(&block.note) })
}

fn places(layout: &Layout, block: &NewBlock) -> Result<Places, Refusal> {
    let NewBlock { seats, zone, quantity, .. } = block;
    let is_by_seats = !seats.is_empty() && zone.is_empty() && *quantity == 0;
    let is_by_quantity = seats.is_empty() && *quantity > 0;
    if is_by_seats {
        let seats =
            seats.iter().map(|name| layout.find_seat(name).ok_or_else(|| unknown_seat(name)));
        let mut seats = seats.collect::<Result<Vec<_>, _>>()?;
        seats.sort_unstable();
        return match seats.array_windows().find(|[a, b]| a == b) {
            Some(&[seat, _]) => Err(Refusal::DuplicateSeat { seat }),
            None => Ok(Places::Seats(seats.into())),
        };
    }
    if !is_by_quantity {
        return Err(Cause::InvalidBlock(()).into());
    }
    let zone = layout.find_zone(zone).ok_or_else(|| unknown_zone(zone))?;
    if layout.is_numbered(zone) {
        return Err(Refusal::WrongZone { zone, general_admission: false });
    }
    let available = layout.capacity(zone);
    if *quantity > available {
        return Err(Refusal::InsufficientStock {
            zone: Some(zone),
            requested: *quantity,
            available,
        });
    }
    Ok(Places::Quantity { zone, count: *quantity })
}

/// The slots of the blocks to lift, each once and ordered by id.
pub(super) fn lifted(map: &SeatMap, blocks: &[HoldId]) -> Result<Vec<u32>, Refusal> {
    let is_block = |&slot: &u32| map.registry.record(slot).state == HoldState::Blocked;
    let slot =
        |&id: &HoldId| map.registry.live_slot(id).filter(is_block).ok_or(Refusal::UnknownBlock);
    BTreeSet::from_iter(blocks).into_iter().map(slot).collect()
}

/// Refuses a zone that would match nobody. The zone that was sold can be one of an earlier vehicle.
pub(super) fn check_other_zones(
    map: &SeatMap,
    new: &Layout,
    other_zones: &[OtherZone],
) -> Result<(), Refusal> {
    let earlier = map.revisions.iter().map(|old| &*old.definition.open.layout);
    let layouts = earlier.chain([map.layout(), new]);
    for OtherZone { sold, allowed } in other_zones {
        if !sold.is_empty() && !layouts.clone().any(|layout| layout.zone_named(sold).is_some()) {
            return Err(unknown_zone(sold));
        }
        new.find_zone(allowed).ok_or_else(|| unknown_zone(allowed))?;
    }
    Ok(())
}
