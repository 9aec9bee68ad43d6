//! Hold: atomically holds the specified seats.

use proto::ids::{HoldId, Timestamp};

use super::grant;
use super::grant::{CheckedPlaces, GrantRequest};
use crate::seat_map::commands::fares::channel::Access;
use crate::seat_map::commands::fares::class_limits::Fares;
use crate::seat_map::commands::selection::{Selection, conflicts, entitlement};
use crate::seat_map::model::limits::MAX_SEATS_PER_HOLD;
use crate::seat_map::model::{HoldRef, OptionsRef, Outcome, Places, Refusal, SeatList};
use crate::seat_map::state::{ApplyContext, SeatMap};

/// Checks the seats, quantity, common hold rules, availability, selection rules and fare class.
/// Returns the class, if the request is for the cheapest.
#[inline]
pub(crate) fn check(
    map: &SeatMap,
    at: Timestamp,
    seats: &SeatList,
    request: &GrantRequest<'_>,
) -> Result<Option<String>, Refusal> {
    conflicts::check_known(map, seats)?;
    grant::check_quantity(request.quantity, MAX_SEATS_PER_HOLD)?;
    grant::check(map, at, request)?;
    let access = Access::new(map, at, request.options.channel)?;
    let fares = Fares::of(map, at, request.options, request.legs)?;
    entitlement::check(map, request.into(), seats)?;
    conflicts::check_free(map, access, seats, request.legs)?;
    access.check_seats(seats, &[], request.legs)?;
    if map.policy.has_selection_rules() {
        Selection::new(map, access, request.options, request.legs).check(seats)?;
    }
    fares.as_ref().map_or(Ok(None), |fares| fares.choose(&Places::Seats(seats.clone())))
}

/// Holds the seats.
pub(crate) fn apply(
    map: &mut SeatMap,
    ctx: ApplyContext,
    id: HoldId,
    hold: &HoldRef<'_>,
    options: &OptionsRef<'_>,
) -> Outcome {
    let request = request(hold, options);
    let class = check(map, ctx.at, hold.seats.numbers(), &request)?;
    let places = Places::Seats(hold.seats.numbers().clone());
    grant::hold(map, ctx, id, &request, CheckedPlaces { places, class })
}

#[inline]
pub(crate) fn request<'a>(hold: &'a HoldRef<'a>, options: &'a OptionsRef<'a>) -> GrantRequest<'a> {
    let quantity = u32::try_from(hold.seats.numbers().len()).unwrap_or(u32::MAX);
    GrantRequest {
        buyer: hold.buyer,
        quantity,
        legs: hold.legs.legs(),
        ttl_ms: hold.ttl_ms,
        options,
    }
}
