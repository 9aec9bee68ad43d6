//! Hold: atomically holds the specified seats.

use proto::ids::{HoldId, SeatNo, Timestamp};

use super::grant::GrantRequest;
use super::{conflicts, grant};
use crate::seat_map::model::limits::MAX_SEATS_PER_HOLD;
use crate::seat_map::model::{Hold, Outcome, Places, Refusal};
use crate::seat_map::state::{ApplyContext, SeatMap};

/// Checks the seats, quantity, common hold rules and availability.
#[inline]
pub(super) fn check(
    map: &SeatMap,
    at: Timestamp,
    seats: &[SeatNo],
    ask: &GrantRequest<'_>,
) -> Result<(), Refusal> {
    conflicts::check_known(map, seats)?;
    grant::check_quantity(ask.quantity, MAX_SEATS_PER_HOLD)?;
    grant::check(map, at, ask)?;
    conflicts::check_free(map, at, seats, ask.legs)
}

/// Holds the seats.
pub(super) fn apply(map: &mut SeatMap, turn: ApplyContext, id: HoldId, hold: &Hold) -> Outcome {
    let ask = ask(hold);
    check(map, turn.at, hold.seats.numbers(), &ask)?;
    let places = Places::Seats(hold.seats.numbers().clone());
    grant::hold(map, turn, id, &ask, places)
}

#[inline]
pub(super) fn ask(hold: &Hold) -> GrantRequest<'_> {
    let quantity = u32::try_from(hold.seats.numbers().len()).unwrap_or(u32::MAX);
    GrantRequest { buyer: &hold.buyer, quantity, legs: hold.legs.legs(), ttl_ms: hold.ttl_ms }
}
