//! Seats the displaced bookings of a trip whenever places may have appeared.
//!
//! This runs after holds have expired and again after each command, before the waitlist is scanned.
//! No sale can therefore take a place that a displaced booking could use. A trip without displaced
//! bookings only tests one field.

use proto::ids::Timestamp;

use super::booking::Booking;
use super::rewrite;
use super::seater::{self, Seater};
use super::stretches::{first_remaining_leg, one_leg};
use crate::seat_map::model::{Ride, RideGroup};
use crate::seat_map::state::steps::step;
use crate::seat_map::state::{ApplyContext, SeatMap};

/// Schedules a seating if a channel is released between the trip's clock and `at`.
#[inline]
pub(crate) fn note_time(map: &mut SeatMap, at: Timestamp) {
    if map.displaced.is_some() && map.next_seating().is_some_and(|time| time <= at) {
        map.schedule_seating();
    }
}

/// Whether displaced bookings can be given places at present.
pub(crate) fn may_seat(map: &SeatMap) -> bool {
    // While the cluster is closed, a place that looks free may belong to a booking that was lost.
    !map.cancelled && !map.removed && !map.settings.is_closed && !map.is_restoring()
}

#[inline]
pub(crate) fn seat_if_due(map: &mut SeatMap, ctx: ApplyContext) {
    if is_due(map) {
        seat(map, ctx);
    }
}

/// Whether a displaced booking would get a place if the trip were seated now.
pub(crate) fn has_place_to_give(map: &SeatMap, at: Timestamp) -> bool {
    if !is_due(map) || !may_seat(map) {
        return false;
    }
    let departed_stops = map.departed_stops(at);
    let mut seater = Seater::new(at, departed_stops);
    candidates(map, departed_stops).any(|slot| seater.has_place_for(map, &Booking::of(map, slot)))
}

#[inline]
fn is_due(map: &SeatMap) -> bool {
    map.displaced.as_ref().is_some_and(|displaced| displaced.is_due)
}

#[inline(never)]
fn seat(map: &mut SeatMap, ctx: ApplyContext) {
    if may_seat(map) {
        give_places(map, ctx);
    } else if !map.cancelled {
        // It stays due.
        return;
    }
    if let Some(displaced) = &mut map.displaced {
        displaced.is_due = false;
    }
}

fn give_places(map: &mut SeatMap, ctx: ApplyContext) {
    let departed_stops = map.departed_stops(ctx.at);
    let mut bookings = Vec::from_iter(candidates(map, departed_stops).map(|slot| {
        let booking = Booking::of(map, slot);
        (booking.places.0.len(), booking)
    }));
    let mut waiting = Vec::from_iter(bookings.iter_mut().map(|(_, booking)| booking));
    let mut seater = Seater::new(ctx.at, departed_stops);
    seater.seat_as_sold(map, &mut waiting, |_| false);
    seater.seat_elsewhere(map, &mut waiting);
    bookings.retain(|(had, booking)| booking.places.0.len() > *had);
    bookings.sort_by_key(|(_, booking)| booking.priority(&map.policy, departed_stops));
    for (had, booking) in bookings {
        seater::release(map, &booking, &booking.places.0[had..]);
        let settled = booking.settle(map, map.layout(), departed_stops);
        // If it cannot have all its segments, it might lose a place that it had.
        let is_complete = settled.segments.len() == booking.places.segments().len();
        if is_complete {
            rewrite::replace(map, ctx, booking.slot, settled);
        }
    }
}

/// The displaced bookings that lack a place on a leg on which one of their zones is not full.
fn candidates(map: &SeatMap, departed_stops: u16) -> impl Iterator<Item = u32> {
    let layout = map.layout();
    let first_leg = first_remaining_leg(departed_stops);
    let has_room = move |ride: &Ride, group: &RideGroup| {
        let others = group.allowed_zones.iter().filter_map(|name| layout.find_zone(name));
        group.zone_in(layout).into_iter().chain(others).any(|zone| {
            let gaps = ride.missing.iter().map(|gap| gap.legs());
            let mut legs = gaps.flat_map(|legs| legs.from().max(first_leg)..legs.to());
            legs.any(|leg| map.counters.most_taken(zone, one_leg(leg)) < layout.capacity(zone))
        })
    };
    map.displaced_slots().filter(move |&slot| {
        step();
        let ride = map.registry.record(slot).sold_ride();
        ride.is_some_and(|ride| ride.groups.iter().any(|group| has_room(ride, group)))
    })
}
