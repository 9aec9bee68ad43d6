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
    request: &GrantRequest<'_>,
) -> Result<(), Refusal> {
    conflicts::check_known(map, seats)?;
    grant::check_quantity(request.quantity, MAX_SEATS_PER_HOLD)?;
    grant::check(map, at, request)?;
    conflicts::check_free(map, at, seats, request.legs)
}

/// Holds the seats.
pub(super) fn apply(map: &mut SeatMap, ctx: ApplyContext, id: HoldId, hold: &Hold) -> Outcome {
    let request = request(hold);
    check(map, ctx.at, hold.seats.numbers(), &request)?;
    let places = Places::Seats(hold.seats.numbers().clone());
    grant::hold(map, ctx, id, &request, places)
}

#[inline]
pub(super) fn request(hold: &Hold) -> GrantRequest<'_> {
    let quantity = u32::try_from(hold.seats.numbers().len()).unwrap_or(u32::MAX);
    GrantRequest { buyer: &hold.buyer, quantity, legs: hold.legs.legs(), ttl_ms: hold.ttl_ms }
}
