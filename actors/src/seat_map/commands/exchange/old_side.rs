//! The bookings and blocks that a part ends. They end by the rules of a cancel or an unblock.

use std::collections::BTreeMap;

use proto::ids::{HoldId, Legs, SeatNo, Timestamp};

use crate::seat_map::commands::displaced::reduce;
use crate::seat_map::commands::parts::pins;
use crate::seat_map::commands::sale::cancel;
use crate::seat_map::model::{
    BodyRef, Cancel, Cause, Conditions, OpRef, Part, Refusal, Replacement, Seating, Seats, Unblock,
};
use crate::seat_map::state::{ApplyContext, SeatMap};

/// A replacement that can be applied to the trip as it is.
pub(super) struct Checked {
    /// The first segment of the booking.
    pub(super) slot: u32,
    /// The canonical cancel or unblock.
    pub(super) command: BodyRef<'static>,
}

/// Checks that the places can end, and that their owner has the fence and the revision.
pub(super) fn check(map: &SeatMap, at: Timestamp, end: &Replacement) -> Result<Checked, Refusal> {
    let owner = map.registry.live_slot(end.id()).map(|slot| map.registry.record(slot));
    // This refusal is final. If it asked for a retry, two exchanges could wait for each other.
    if owner.is_some_and(|owner| pins::check_not_being_replaced(map, owner).is_err()) {
        return Err(Cause::BeingExchanged(()).into());
    }
    let is_displaced = owner.and_then(|it| it.sold_ride()).is_some_and(|ride| ride.is_displaced);
    if is_displaced && !end.seats.is_empty() {
        return Err(Cause::SeatsOfDisplaced(()).into());
    }
    if let Some(owner) = owner {
        let revision = map.booking_revision(owner);
        if end.revision != 0 && end.revision != revision {
            return Err(Cause::RevisionDiffers(revision).into());
        }
    }
    let command = map.to_canonical(&command(end), &mut None)?.clone();
    map.refuse(at, end.id().into(), &command)?;
    let slot = map.registry.live_slot(end.id()).expect("only a live record can end");
    Ok(Checked { slot, command })
}

/// Ends the places of the record in `slot`, which has been pinned since its [`check`].
pub(super) fn end(map: &mut SeatMap, ctx: ApplyContext, slot: u32, end: &Replacement) {
    // A displaced party can have been seated since. A cancel would then need the names of seats.
    let record = map.registry.record(slot);
    let has_seats = record.split().is_some() || !record.places.seats().is_empty();
    if end.quantity != 0 && has_seats {
        let part = Part::Quantity(end.quantity);
        let rest = reduce::without(map, slot, &part, map.departed_stops(ctx.at));
        cancel::reduce_to(map, ctx, &rest.expect("the party has kept its size"));
        return;
    }
    // That seating has also raised its revision.
    let end = Replacement { revision: 0, ..end.clone() };
    let checked = check(map, ctx.at, &end).expect("the pin has protected the booking");
    map.decide(ctx, end.id(), &checked.command).expect("the command was checked");
}

fn command(end: &Replacement) -> BodyRef<'static> {
    let part = match end.quantity {
        0 if end.seats.is_empty() => Part::All,
        0 => Part::Seats(Seats::Names(end.seats.iter().map(|name| name.as_str().into()).collect())),
        count => Part::Quantity(count),
    };
    if end.is_block {
        return OpRef::Unblock(Unblock { block: end.id(), part }).into();
    }
    let mut body = BodyRef::from(OpRef::Cancel(Cancel { hold: end.id(), part }));
    if end.fence != 0 {
        body.conditions =
            Some(Conditions { fence: Some(end.fence), ..Conditions::default() }.into());
    }
    body
}

impl Checked {
    /// The places that are certain to become free, each with the slot of its record.
    pub(super) fn freed(&self, map: &SeatMap) -> Vec<(u32, Seating)> {
        let part = match &self.command.op {
            OpRef::Cancel(cancel) => &cancel.part,
            OpRef::Unblock(unblock) => &unblock.part,
            _ => unreachable!("a replacement is a cancel or an unblock"),
        };
        // Which places the rest of such a party keeps is decided only when it is reduced.
        if cancel::reduces_party(map.registry.record(self.slot), part) {
            return Vec::new();
        }
        let segments = map.segment_slots(self.slot).into_iter();
        let seated = segments.filter(|&slot| !map.registry.record(slot).is_unseated());
        let freed = |slot| {
            let record = map.registry.record(slot);
            let places = cancel::part_of(record, part).expect("the command was checked");
            (slot, Seating { places, legs: record.legs })
        };
        seated.map(freed).collect()
    }
}

/// A replacement for each block that has any of the seats on the legs.
pub(super) fn blocks_on(map: &SeatMap, seats: &[SeatNo], legs: Legs) -> Vec<Replacement> {
    let mut blocks = BTreeMap::<_, Vec<String>>::new();
    for &seat in seats {
        for claim in map.occupancy.claims_on(seat).filter(|claim| claim.legs.overlaps(legs)) {
            let owner = map.registry.record(claim.owner);
            if owner.state.is_block() {
                let name = map.layout().seats()[seat.index()].name.to_string();
                blocks.entry(owner.id).or_default().push(name);
            }
        }
    }
    let replacement = |(id, seats): (HoldId, _)| Replacement {
        hold: id.as_bytes().to_vec(),
        seats,
        is_block: true,
        ..Replacement::default()
    };
    blocks.into_iter().map(replacement).collect()
}
