//! HoldQuantity: places of a general-admission zone, all or none.

use proto::ids::{HoldId, Legs, Timestamp, ZoneNo};

use super::grant;
use super::grant::GrantRequest;
use crate::seat_map::model::limits::MAX_SEATS_PER_HOLD;
use crate::seat_map::model::{HoldQuantity, Outcome, Places, Refusal, ZoneKind};
use crate::seat_map::state::{ApplyContext, SeatMap};

/// Checks the zone, quantity, common hold rules and availability.
pub(super) fn check(map: &SeatMap, at: Timestamp, hold: &HoldQuantity) -> Result<Places, Refusal> {
    let zone = hold.zone.number();
    let request = request(hold);
    check_kind(map, zone)?;
    grant::check_quantity(request.quantity, MAX_SEATS_PER_HOLD)?;
    grant::check(map, at, &request)?;
    check_stock(map, zone, request.legs, request.quantity)?;
    Ok(Places::Quantity { zone, count: hold.quantity })
}

/// Holds the places.
pub(super) fn apply(
    map: &mut SeatMap,
    ctx: ApplyContext,
    id: HoldId,
    hold: &HoldQuantity,
) -> Outcome {
    let places = check(map, ctx.at, hold)?;
    grant::hold(map, ctx, id, &request(hold), places)
}

/// Refuses a zone that does not exist or is sold by seat.
pub(super) fn check_kind(map: &SeatMap, zone: ZoneNo) -> Result<(), Refusal> {
    map.check_zone(zone)?;
    match map.terms.layout.zones()[zone.index()].kind {
        ZoneKind::GeneralAdmission { .. } => Ok(()),
        ZoneKind::Numbered => Err(Refusal::WrongZone { zone, general_admission: false }),
    }
}

/// Refuses more places than are free on every one of the legs.
pub(super) fn check_stock(
    map: &SeatMap,
    zone: ZoneNo,
    legs: Legs,
    requested: u32,
) -> Result<(), Refusal> {
    let available = map.terms.layout.capacity(zone) - map.counters.most_taken(zone, legs);
    if requested > available {
        return Err(Refusal::InsufficientStock { zone: Some(zone), requested, available });
    }
    Ok(())
}

fn request(hold: &HoldQuantity) -> GrantRequest<'_> {
    GrantRequest {
        buyer: &hold.buyer,
        quantity: hold.quantity,
        legs: hold.legs.legs(),
        ttl_ms: hold.ttl_ms,
    }
}
