//! Books the places of a season ticket on a date that was added to its season.
//!
//! The places were sold with the ticket. So the sale need not be open yet, and class limits, buyer
//! limits and selection rules do not apply.

use proto::ids::HoldId;

use crate::seat_map::commands::fares::channel::Access;
use crate::seat_map::commands::parts::intents;
use crate::seat_map::commands::sale::confirm::Confirmable;
use crate::seat_map::commands::sale::grant::{CheckedPlaces, GrantRequest};
use crate::seat_map::commands::sale::{confirm, grant, hold, hold_quantity};
use crate::seat_map::commands::selection::{conflicts, entitlement};
use crate::seat_map::model::limits::MAX_SEATS_PER_HOLD;
use crate::seat_map::model::{Command, IntentKind, JoiningPart, OpRef, Places, Refusal};
use crate::seat_map::state::{ApplyContext, SeatMap};

pub(super) fn apply(
    map: &mut SeatMap,
    ctx: ApplyContext,
    id: HoldId,
    part: &JoiningPart,
) -> Result<(), Refusal> {
    let body = part.hold().if_names(part.if_names).expect("a hold can have a names id");
    let command = Command { id: id.into(), body };
    let command = command.borrowed();
    let options = part.options.borrowed();
    if map.known(ctx.at, &command).is_some() {
        return Err(Refusal::IdReused);
    }
    let mut copy = None;
    let (request, places) = match &map.to_canonical(&command.body, &mut copy)?.op {
        OpRef::Hold(hold) => {
            (hold::request(hold, &options), Places::Seats(hold.seats.numbers().clone()))
        }
        OpRef::HoldQuantity(hold) => {
            let places = Places::Quantity { zone: hold.zone.number(), count: hold.quantity };
            (hold_quantity::request(hold, &options), places)
        }
        _ => unreachable!("a joining part has seats or a quantity"),
    };
    check(map, ctx, &request, &places)?;
    grant::hold(map, ctx, id, &request, CheckedPlaces { places, class: None })?;
    let slot = map.registry.live_slot(id).expect("the hold was just granted");
    confirm::book(map, ctx, id, Confirmable::in_time(slot));
    intents::begin(map, ctx.at, slot, &IntentKind::Join.into());
    Ok(())
}

fn check(
    map: &SeatMap,
    ctx: ApplyContext,
    request: &GrantRequest<'_>,
    places: &Places,
) -> Result<(), Refusal> {
    grant::check_quantity(request.quantity, MAX_SEATS_PER_HOLD)?;
    if grant::is_closed(map, ctx.at, request.legs, request.options) {
        return Err(Refusal::SaleClosed);
    }
    grant::check_stops(map, request.legs)?;
    grant::check_records(map)?;
    let access = Access::or_general(map, ctx.at, request.options.channel);
    match places {
        Places::Seats(seats) => {
            entitlement::check(map, request.into(), seats)?;
            conflicts::check_free(map, access, seats, request.legs)?;
        }
        Places::Quantity { zone, .. } => hold_quantity::check_kind(map, *zone)?,
    }
    access.check(places, request.legs)
}
