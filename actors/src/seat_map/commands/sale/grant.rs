//! Checks and grant logic shared by the three hold commands.

use mutants::{Mutant, planted};
use proto::ids::{BuyerRef, HoldId, Legs, Timestamp};

use crate::seat_map::commands::fares::class_limits::Fares;
use crate::seat_map::commands::selection::entitlement::Party;
use crate::seat_map::model::limits::{MAX_RECORDS, MAX_SEATS_PER_HOLD};
use crate::seat_map::model::{
    Cause, ChangeKind, Extra, Grant, HoldState, KeptOptions, OptionsRef, Outcome, Places, Refusal,
    Reply, gate, stored_wording,
};
use crate::seat_map::state::mutations::NewRecord;
use crate::seat_map::state::{ApplyContext, SeatMap};

/// Parameters common to all hold commands.
pub(crate) struct GrantRequest<'a> {
    /// The buyer.
    pub(crate) buyer: BuyerRef<'a>,
    /// Number of places.
    pub(crate) quantity: u32,
    /// The legs covered.
    pub(crate) legs: Legs,
    /// TTL in milliseconds.
    pub(crate) ttl_ms: u64,
    /// Reference, channel and entitlements.
    pub(crate) options: &'a OptionsRef<'a>,
}

impl<'a> From<&GrantRequest<'a>> for Party<'a> {
    fn from(request: &GrantRequest<'a>) -> Self {
        Self {
            buyer: request.buyer,
            entitlements: request.options.entitlements,
            legs: request.legs,
            hold: None,
        }
    }
}

/// Refuses a quantity that is out of range.
#[inline]
pub(crate) fn check_quantity(quantity: u32, max: u32) -> Result<(), Refusal> {
    let max = max.min(MAX_SEATS_PER_HOLD);
    if quantity == 0 || quantity > max {
        return Err(Refusal::InvalidQuantity { quantity, min: 1, max });
    }
    Ok(())
}

/// Checks the legs, TTL, sale status and limits.
#[inline]
pub(crate) fn check(
    map: &SeatMap,
    at: Timestamp,
    request: &GrantRequest<'_>,
) -> Result<(), Refusal> {
    check_legs(map, request.legs)?;
    if !map.terms.serves_all_stops {
        check_stops(map, request.legs)?;
    }
    check_ttl(map, request.ttl_ms)?;
    let terms = &map.terms;
    if is_closed(map, at, request.legs, request.options) {
        return Err(Refusal::SaleClosed);
    }
    if terms.sale_opens_at > at {
        return Err(Refusal::SaleNotOpen { opens_at: terms.sale_opens_at });
    }
    if map.frozen {
        return Err(Refusal::TripFrozen);
    }
    check_unsuspended(map, request.legs)?;
    map.check_unpaused(at)?;
    if request.quantity > terms.max_seats_per_hold {
        let max = terms.max_seats_per_hold;
        return Err(Refusal::MaxPerHoldExceeded { requested: request.quantity, max });
    }
    match check_buyer(map, request.buyer, request.quantity) {
        Err(Refusal::MaxPerBuyerExceeded { .. }) if request.options.override_buyer_limit => {}
        checked => checked?,
    }
    check_records(map)
}

/// Refuses a ride that is suspended. No option overrides this, because the ride may not exist.
#[inline]
pub(crate) fn check_unsuspended(map: &SeatMap, legs: Legs) -> Result<(), Refusal> {
    if map.has_suspensions
        && let Some(suspension) = map.trip_details.suspension_of(legs)
    {
        return Err(Cause::Suspended(suspension.reason.clone()).into());
    }
    Ok(())
}

/// Whether the sale of a ride has ended.
#[inline]
pub(crate) fn is_closed(
    map: &SeatMap,
    at: Timestamp,
    legs: Legs,
    options: &OptionsRef<'_>,
) -> bool {
    is_closed_by_seller(map, at, legs, options) || is_over(map, at, legs, options)
}

/// Whether the trip has left the stop at which the ride ends, and the hold is not exempt from that.
#[inline]
pub(crate) fn is_over(map: &SeatMap, at: Timestamp, legs: Legs, options: &OptionsRef<'_>) -> bool {
    if at < map.first_ride_ends_at || !map.has(gate::RIDES_OVER) {
        return false;
    }
    // Staff may know that the trip is late, and a lost booking was sold in time.
    let is_exempt = options.after_departure || options.after_close;
    !is_exempt && map.route().has_left(usize::from(legs.to()), |left_at| left_at <= at)
}

/// Whether a command or a sale rule has ended the sale of a ride.
#[inline]
pub(crate) fn is_closed_by_seller(
    map: &SeatMap,
    at: Timestamp,
    legs: Legs,
    options: &OptionsRef<'_>,
) -> bool {
    map.closed && (map.cancelled || !options.after_close)
        || map.terms.sale_closes_at <= at
        || map.policy.close_at_departure && !options.after_departure && has_departed(map, at, legs)
}

/// Refuses another hold, booking or block on a trip that has [`MAX_RECORDS`].
#[inline]
pub(crate) fn check_records(map: &SeatMap) -> Result<(), Refusal> {
    if map.registry.record_count() < MAX_RECORDS || !map.has(gate::BOUNDED_APPLY) {
        return Ok(());
    }
    Err(stored_wording::too_many_records())
}

/// Whether the boarding stop has closed, if the trip closes at departure.
fn has_departed(map: &SeatMap, at: Timestamp, legs: Legs) -> bool {
    let stop = usize::from(legs.from());
    let has_passed = |left_at| closing_time(map, left_at) <= at;
    if !map.has(gate::TRIP_PROGRESS) {
        // A late departure from an earlier stop did not hold this one back.
        return map.route().next_leaving_time(stop).is_some_and(has_passed);
    }
    map.route().has_left(stop, has_passed)
}

/// The times at which stops can close, if the trip closes at departure.
pub(crate) fn closing_times(map: &SeatMap) -> impl Iterator<Item = Timestamp> {
    let closing_stops = if map.policy.close_at_departure { map.open.stops.len() } else { 0 };
    let leaving_times = (0..closing_stops).filter_map(|stop| map.route().leaving_time(stop));
    leaving_times.map(|time| closing_time(map, time))
}

fn closing_time(map: &SeatMap, left_at: Timestamp) -> Timestamp {
    Timestamp::from_unix_ms(left_at.as_unix_ms().saturating_add_signed(map.policy.close_offset_ms))
}

/// Refuses to board or alight where that is not possible.
pub(crate) fn check_stops(map: &SeatMap, legs: Legs) -> Result<(), Refusal> {
    check_boarding(map, legs.from())?;
    check_alighting(map, legs.to())
}

#[inline]
pub(crate) fn check_boarding(map: &SeatMap, stop: u16) -> Result<(), Refusal> {
    let may_board = map.open.stops[usize::from(stop)].boarding;
    if may_board { Ok(()) } else { Err(Refusal::NoBoarding { stop }) }
}

#[inline]
pub(crate) fn check_alighting(map: &SeatMap, stop: u16) -> Result<(), Refusal> {
    let may_alight = map.open.stops[usize::from(stop)].alighting;
    if may_alight { Ok(()) } else { Err(Refusal::NoAlighting { stop }) }
}

/// Refuses legs beyond the last stop.
#[inline]
pub(crate) fn check_legs(map: &SeatMap, legs: Legs) -> Result<(), Refusal> {
    let last = map.terms.leg_count;
    if legs.to() > last { Err(Refusal::InvalidLegs { legs, last }) } else { Ok(()) }
}

/// Refuses a time to live that the trip does not allow.
#[inline]
pub(crate) fn check_ttl(map: &SeatMap, ttl_ms: u64) -> Result<(), Refusal> {
    let min_ms = map.terms.ttl_min_ms;
    let max_ms = map.terms.ttl_max_ms;
    if (min_ms..=max_ms).contains(&ttl_ms) {
        return Ok(());
    }
    Err(Refusal::InvalidTtl { ttl_ms, min_ms, max_ms })
}

/// Refuses more places than one buyer may have.
#[inline]
pub(crate) fn check_buyer(map: &SeatMap, buyer: BuyerRef<'_>, more: u32) -> Result<(), Refusal> {
    match map.terms.max_seats_per_buyer {
        0 => Ok(()),
        max => check_buyer_limit(map, buyer, more, max),
    }
}

/// Not inlined, because the compiler would load the counts for trips without a limit too. They are
/// outside the prefetched part of the state, so that was a cache miss for every hold.
#[inline(never)]
fn check_buyer_limit(
    map: &SeatMap,
    buyer: BuyerRef<'_>,
    more: u32,
    max: u32,
) -> Result<(), Refusal> {
    if buyer.is_anonymous() {
        return Err(Refusal::BuyerRequired);
    }
    let has = map.buyers.count(&buyer.to_id());
    if has.saturating_add(more) > max && !planted(Mutant::IgnoresTheBuyerLimit) {
        return Err(Refusal::MaxPerBuyerExceeded { has, requested: more, max });
    }
    Ok(())
}

/// Places that have passed every check.
pub(crate) struct CheckedPlaces {
    pub(crate) places: Places,
    /// The class that the check has chosen for a request for the cheapest.
    pub(crate) class: Option<String>,
}

/// Holds the places.
pub(crate) fn hold(
    map: &mut SeatMap,
    ctx: ApplyContext,
    id: HoldId,
    request: &GrantRequest<'_>,
    CheckedPlaces { places, class }: CheckedPlaces,
) -> Outcome {
    let ttl_ms = u32::try_from(request.ttl_ms).expect("a TTL is at most one day");
    let buyer = request.buyer;
    let legs = request.legs;
    let state = HoldState::Held;
    let extra = (!request.options.is_empty()).then(|| {
        let options = Some(kept_options(request, class).into());
        Box::new(Extra { options, ..Extra::default() })
    });
    let new = NewRecord { id, buyer, places: &places, legs, state, ttl_ms, extra };
    map.admit(ctx, new, ChangeKind::Held);
    let expires_at = ctx.at.plus_ms(request.ttl_ms);
    Ok(Reply::Held(Grant { hold: id, fence: ctx.pos.into(), expires_at, legs, places }))
}

/// If the request is for the cheapest class, the class of places that a search has found.
pub(crate) fn cheapest_class(
    map: &SeatMap,
    at: Timestamp,
    request: &GrantRequest<'_>,
    places: &Places,
) -> Option<String> {
    if !request.options.cheapest_class {
        return None;
    }
    let class = Fares::new(map, Some(at), None, request.legs).choose(places);
    class.expect("the places have passed every check")
}

/// The options that a hold keeps: its class, and not how it was chosen.
#[inline]
pub(crate) fn kept_options(request: &GrantRequest<'_>, class: Option<String>) -> KeptOptions {
    let mut options: KeptOptions = request.options.convert();
    if let Some(class) = class {
        options.fare_class = class.into();
    }
    options.cheapest_class = false;
    options.override_rules = false;
    options.split_seats = false;
    options.after_close = false;
    options.override_buyer_limit = false;
    options
}
