//! Block and Unblock: take free places out of sale and put them back.

use proto::ids::{BuyerRef, HoldId, Timestamp};

use super::{cancel, grant, hold_quantity};
use crate::seat_map::commands::fares::channel::Access;
use crate::seat_map::commands::parts::pins;
use crate::seat_map::commands::selection::conflicts;
use crate::seat_map::model::limits::{MAX_HISTORY_BYTES, MAX_SEATS_PER_COMMAND, MAX_ZONE_CAPACITY};
use crate::seat_map::model::{
    Block, ChangeKind, Extra, HoldState, Outcome, Places, Refusal, Reply, Stock, Unblock,
    stored_wording,
};
use crate::seat_map::state::mutations::{Ending, NewRecord};
use crate::seat_map::state::{ApplyContext, SeatMap};

/// Checks the places, quantity, legs and availability. The sale window and freezes do not apply.
pub(crate) fn check(map: &SeatMap, at: Timestamp, block: &Block) -> Result<(), Refusal> {
    let legs = block.legs.legs();
    let access = Access::new(map, at, "")?;
    grant::check_records(map)?;
    match &block.stock {
        Stock::Seats(seats) => {
            let seats = seats.numbers();
            conflicts::check_known(map, seats)?;
            check_quantity(seats.len(), MAX_SEATS_PER_COMMAND)?;
            grant::check_legs(map, legs)?;
            conflicts::check_free(map, access, seats, legs)?;
            access.check_seats(seats, &[], legs)
        }
        Stock::Quantity { zone, count } => {
            hold_quantity::check_kind(map, zone.number())?;
            check_quantity(*count as usize, MAX_ZONE_CAPACITY as usize)?;
            grant::check_legs(map, legs)?;
            access.check_quantity(zone.number(), legs, *count)
        }
    }
}

/// Takes the places out of sale.
pub(crate) fn apply(map: &mut SeatMap, ctx: ApplyContext, id: HoldId, block: &Block) -> Outcome {
    check(map, ctx.at, block)?;
    let places = match &block.stock {
        Stock::Seats(seats) => Places::Seats(seats.numbers().clone()),
        Stock::Quantity { zone, count } => Places::Quantity { zone: zone.number(), count: *count },
    };
    let count = places.count();
    let new = NewRecord {
        id,
        buyer: BuyerRef::default(),
        places: &places,
        legs: block.legs.legs(),
        state: HoldState::Blocked,
        ttl_ms: 0,
        extra: Some(Box::new(Extra { note: block.note.clone(), ..Extra::default() })),
    };
    map.admit(ctx, new, ChangeKind::Blocked);
    if map.policy.whole_units {
        // A smaller unit may now fit a waiting party.
        map.schedule_waitlist_scan();
    }
    Ok(Reply::Blocked { block: id, count })
}

/// Checks that the block contains the places. Returns its slot and the places to free.
pub(crate) fn check_unblock(
    map: &SeatMap,
    at: Timestamp,
    unblock: &Unblock,
) -> Result<(u32, Places), Refusal> {
    let found = map.registry.find_hold(unblock.block, at).ok_or(Refusal::UnknownBlock)?;
    if found.record.state != HoldState::Blocked {
        return Err(Refusal::UnknownBlock);
    }
    pins::check_not_being_replaced(map, &found.record)?;
    let freed = cancel::part_of(&found.record, &unblock.part)?;
    if freed != found.record.places && found.record.history().len() >= MAX_HISTORY_BYTES {
        return Err(stored_wording::too_many_unblocks());
    }
    Ok((found.slot, freed))
}

/// Puts the places back on sale; the rest stays blocked.
pub(crate) fn apply_unblock(map: &mut SeatMap, ctx: ApplyContext, unblock: &Unblock) -> Outcome {
    let (slot, freed) = check_unblock(map, ctx.at, unblock)?;
    let left = cancel::shrink(map, ctx, slot, freed, Ending::UNBLOCKED);
    Ok(Reply::Unblocked { block: unblock.block, left })
}

fn check_quantity(count: usize, max: usize) -> Result<(), Refusal> {
    if (1..=max).contains(&count) {
        return Ok(());
    }
    let number = |n| u32::try_from(n).unwrap_or(u32::MAX);
    Err(Refusal::InvalidQuantity { quantity: number(count), min: 1, max: number(max) })
}
