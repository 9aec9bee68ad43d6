//! Decides whether the ride and places that a step of a restore gives a booking are sound.
//!
//! The seat map trusts no plan. The stops must exist, the places must lie on the ride, and no leg
//! may have more places than the party. Where places are missing is always worked out anew.
//!
//! # Example
//! A step gives a pair 1A from Ash to Cedar, and 1B as far as Birch. Their ride then says that one
//! of them lacks a place from Birch to Cedar, whatever the step says about that.

use super::itinerary::Itinerary;
use super::room::unmoved;
use crate::seat_map::commands::displaced::booking::{Booking, Settled};
use crate::seat_map::commands::displaced::ride::RouteChange;
use crate::seat_map::commands::displaced::stretches::Stretches;
use crate::seat_map::commands::update::redefinition::Redefinition;
use crate::seat_map::model::{HoldState, Open, Ride, Seating};
use crate::seat_map::state::SeatMap;
use crate::seat_map::state::revisions::map_legs;

/// A ride in the numbering of the backup, once the restored trip has left this many stops.
pub(super) fn follow(new: &Redefinition, ride: &Ride, departed_stops: u16) -> Ride {
    let mapping = &new.replaced.stops;
    let last_left = mapping.iter().rposition(|stop| stop.is_some_and(|it| it < departed_stops));
    let departed = [last_left.map_or(0, |stop| stop as u16 + 1), departed_stops];
    let stops = [&*new.replaced.open.stops, &*new.open.stops];
    let followed = RouteChange::new(stops, mapping, new.layouts(), departed).follow(ride).ride;
    let keeps_indexes = (0..).zip(mapping).all(|(index, stop)| *stop == Some(index));
    if !keeps_indexes || stops[0] != stops[1] {
        return followed;
    }
    // On the same route, the part that is served is not decided again.
    let mut same = ride.clone();
    same.groups = followed.groups;
    same
}

/// What a live booking has in the new numbering, if it can keep its ride and all its places.
pub(super) fn unchanged(
    map: &SeatMap,
    slot: u32,
    new: &Redefinition,
    departed_stops: u16,
) -> Option<Settled> {
    let first = map.registry.record(slot);
    let records = map.segment_slots(slot).into_iter().map(|slot| map.registry.record(slot));
    let seated = records.filter(|record| !record.is_unseated());
    let segments = seated.map(|record| unmoved(new, record)).collect::<Option<_>>()?;
    let kept = Itinerary { ride: follow(new, &map.ride_of(first), departed_stops), segments };
    let settled = settle(map, slot, &kept, &new.open, departed_stops)?;
    let has_same_ride = match (first.sold_ride(), &settled.ride) {
        (Some(was), Some(is)) => is_same_ride(was, is, &new.replaced.stops),
        (was, is) => was.is_none() && is.is_none() && !first.differs_from_sale(),
    };
    (has_same_ride && settled.segments == kept.segments).then_some(settled)
}

/// Whether a reader of the feed can work out the new ride from the mapping of the stops.
fn is_same_ride(was: &Ride, is: &Ride, stops: &[Option<u16>]) -> bool {
    let old_gaps = was.missing.iter().map(|gap| (map_legs(stops, gap.legs()), gap.count));
    let new_gaps = is.missing.iter().map(|gap| (Some(gap.legs()), gap.count));
    was.legs().map(|legs| map_legs(stops, legs)) == is.legs().map(Some)
        && old_gaps.eq(new_gaps)
        && was.is_shortened() == is.is_shortened()
        && (&was.groups, &was.other_zones) == (&is.groups, &is.other_zones)
}

/// What to store for the booking in `slot`, in a trip with this definition. `None` if the
/// itinerary is unsound, or would displace an unpaid hold. Its places must exist.
pub(super) fn settle(
    map: &SeatMap,
    slot: u32,
    Itinerary { ride, segments }: &Itinerary,
    open: &Open,
    departed_stops: u16,
) -> Option<Settled> {
    if !has_stops(open, ride) || !lie_on_ride(ride, segments) {
        return None;
    }
    let mut booking = Booking::of(map, slot);
    booking.ride = ride.clone();
    booking.places = Stretches(segments.clone());
    let settled = booking.settle(map, &open.layout, departed_stops);
    let is_unpaid = map.registry.record(slot).state == HoldState::Held;
    let is_displaced = settled.ride.as_ref().is_some_and(|ride| ride.is_displaced);
    if is_unpaid && is_displaced { None } else { Some(settled) }
}

/// Whether the places are for this party on this ride. Segments on one leg must be of different
/// kinds, so that each can be checked for room on its own.
pub(super) fn lie_on_ride(ride: &Ride, segments: &[Seating]) -> bool {
    let Some(legs) = ride.legs() else { return segments.is_empty() };
    let zone = |one: &Seating| one.places.standing().map(|(zone, _)| zone);
    let places = Stretches(segments.to_vec());
    segments.iter().enumerate().all(|(index, one)| {
        let competes = |other: &Seating| other.legs.overlaps(one.legs) && zone(other) == zone(one);
        legs.from() <= one.legs.from()
            && one.legs.to() <= legs.to()
            && one.places.count() > 0
            && places.count_on(one.legs.from()) <= ride.quantity()
            && !segments[..index].iter().any(competes)
    })
}

fn has_stops(open: &Open, ride: &Ride) -> bool {
    let mut indexes = ride.stops.iter().filter_map(|stop| stop.index);
    indexes.all(|index| (index as usize) < open.stops.len())
        && ride.legs().is_none_or(|legs| legs.to() <= open.leg_count())
}
