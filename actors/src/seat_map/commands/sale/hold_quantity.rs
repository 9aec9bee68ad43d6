//! HoldQuantity: places of a general-admission zone, all or none.

use proto::ids::{HoldId, Timestamp, ZoneNo};

use super::grant;
use super::grant::{CheckedPlaces, GrantRequest};
use crate::seat_map::commands::fares::channel::Access;
use crate::seat_map::commands::fares::class_limits::Fares;
use crate::seat_map::model::limits::MAX_SEATS_PER_HOLD;
use crate::seat_map::model::{HoldQuantity, OptionsRef, Outcome, Places, Refusal, ZoneKind};
use crate::seat_map::state::{ApplyContext, SeatMap};

/// Checks the zone, quantity, common hold rules and availability.
pub(crate) fn check(
    map: &SeatMap,
    at: Timestamp,
    hold: &HoldQuantity,
    options: &OptionsRef<'_>,
) -> Result<CheckedPlaces, Refusal> {
    let zone = hold.zone.number();
    let request = request(hold, options);
    check_kind(map, zone)?;
    grant::check_quantity(request.quantity, MAX_SEATS_PER_HOLD)?;
    grant::check(map, at, &request)?;
    check_stock(map, at, hold, options)
}

/// Checks the availability, whatever the state of the sale and the limits on the buyer.
#[inline]
pub(crate) fn check_stock(
    map: &SeatMap,
    at: Timestamp,
    hold: &HoldQuantity,
    options: &OptionsRef<'_>,
) -> Result<CheckedPlaces, Refusal> {
    let zone = hold.zone.number();
    let request = request(hold, options);
    let access = Access::new(map, at, options.channel)?;
    let fares = Fares::of(map, at, options, request.legs)?;
    access.check_quantity(zone, request.legs, request.quantity)?;
    let places = Places::Quantity { zone, count: hold.quantity };
    let class = fares.as_ref().map_or(Ok(None), |fares| fares.choose(&places))?;
    Ok(CheckedPlaces { places, class })
}

/// Holds the places.
pub(crate) fn apply(
    map: &mut SeatMap,
    ctx: ApplyContext,
    id: HoldId,
    hold: &HoldQuantity,
    options: &OptionsRef<'_>,
) -> Outcome {
    let checked = check(map, ctx.at, hold, options)?;
    grant::hold(map, ctx, id, &request(hold, options), checked)
}

/// Refuses a zone that does not exist or is sold by seat.
pub(crate) fn check_kind(map: &SeatMap, zone: ZoneNo) -> Result<(), Refusal> {
    map.check_zone(zone)?;
    match map.terms.layout.zones()[zone.index()].kind {
        ZoneKind::GeneralAdmission { .. } => Ok(()),
        ZoneKind::Numbered => Err(Refusal::WrongZone { zone, general_admission: false }),
    }
}

pub(crate) fn request<'a>(hold: &'a HoldQuantity, options: &'a OptionsRef<'a>) -> GrantRequest<'a> {
    GrantRequest {
        buyer: hold.buyer.borrowed(),
        quantity: hold.quantity,
        legs: hold.legs.legs(),
        ttl_ms: hold.ttl_ms,
        options,
    }
}
