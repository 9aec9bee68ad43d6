//! Carries one booking over to a new definition, with its ride and whatever places remain.
//!
//! 1. Its ride follows the stops and zones.
//! 2. It keeps each of its places on the legs on which that still exists and is free.
//! 3. If its ride gets longer, it stays on its seats as far as they are free.
//! 4. Once the seater has given it the rest, its [`Loss`] says which consent the update needs.
//!
//! # Example
//! A pair has 1A and 1B from Ash to Cedar, and 1B is blocked from Birch. It keeps both seats as far
//! as Birch, and 1A from there. If no other seat is free, it loses a place.

use std::collections::BTreeSet;

use proto::ids::{Legs, SeatNo};

use crate::seat_map::commands::displaced::booking::{self, Booking, Settled};
use crate::seat_map::commands::displaced::party;
use crate::seat_map::commands::displaced::ride::{Followed, RouteChange};
use crate::seat_map::commands::displaced::stretches::{Stretches, between, one_leg};
use crate::seat_map::matching::{LayoutMatch, SeatMatch};
use crate::seat_map::model::stored_wording::{NO_ROOM, NO_STOP};
use crate::seat_map::model::{OtherZone, Places, Ride, RideGroup, Seating};
use crate::seat_map::state::SeatMap;

/// Refusals store these texts, so they must not change.
const CHANGES_SEATS: &str = "no seats are free for its whole ride";
const SHORTER_RIDE: &str = "it can no longer board or alight at its stop, so its ride is shortened";

/// What an update takes from a booking.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Loss {
    /// Only a stop of its ride.
    Stop,
    /// A place, its whole ride, or its seats for the whole ride; with the reason.
    Places(&'static str),
}

impl Loss {
    pub(crate) fn reason(self) -> &'static str {
        match self {
            Self::Stop => SHORTER_RIDE,
            Self::Places(reason) => reason,
        }
    }
}

/// A whole booking after an update.
#[derive(Clone)]
pub(crate) struct Reseated {
    /// The slot of its first segment.
    pub(crate) slot: u32,
    pub(crate) new: Settled,
    /// False if at most the numbers of its seats, zones and stops change.
    pub(crate) is_changed: bool,
    pub(crate) loss: Option<Loss>,
    /// The places times remaining legs that it loses.
    pub(super) lost_legs: u64,
    /// Whether it loses a stop, and keeps a part of its ride.
    pub(crate) is_shortened: bool,
    /// Whether it loses its last place, and its party is not on board.
    pub(crate) ends_if_forced: bool,
    /// Whether it was displaced, and no longer is.
    pub(crate) is_seated_again: bool,
    /// Whether it gets no seat that it did not have, and loses no place.
    pub(crate) has_same_seats: bool,
}

impl Reseated {
    /// A booking whose ride and places a restore has decided, and whose losses its plan has listed.
    pub(crate) fn restored(slot: u32, new: Settled, is_changed: bool) -> Self {
        Self {
            slot,
            new,
            is_changed,
            loss: None,
            lost_legs: 0,
            is_shortened: false,
            ends_if_forced: false,
            is_seated_again: false,
            has_same_seats: false,
        }
    }
}

/// What all bookings of an update are carried over.
#[derive(Clone, Copy)]
pub(super) struct Passage<'a> {
    pub(super) old: &'a SeatMap,
    pub(super) route: &'a RouteChange<'a>,
    pub(super) layouts: LayoutMatch<'a>,
    pub(super) other_zones: &'a [OtherZone],
}

/// A booking on its way to the new definition.
pub(super) struct Carried {
    pub(super) booking: Booking,
    old_ride: Ride,
    old_places: Stretches,
    is_shorter: bool,
    /// The new legs that replace those of its old ride.
    kept_legs: Option<Legs>,
    /// Why it could not be placed as a whole.
    pub(super) reason: &'static str,
}

impl Carried {
    /// The booking has no places yet.
    pub(super) fn new(passage: Passage<'_>, slot: u32, reason: &'static str) -> Self {
        let Passage { old, route, layouts, other_zones } = passage;
        let mut booking = Booking::of(old, slot);
        let old_places = std::mem::take(&mut booking.places);
        let mut old_ride = std::mem::take(&mut booking.ride);
        if let [only] = &old_places.0[..] {
            follow_seats_across_zones(layouts, &mut old_ride, only.places.seats());
        }
        let Followed { ride, is_shorter, kept_legs } = route.follow(&old_ride);
        booking.ride = ride;
        booking.former_seats = booking::former_seats(old, old.registry.record(slot), layouts.new);
        for group in &mut booking.ride.groups {
            allow_zones(group, other_zones);
        }
        Self { booking, old_ride, old_places, is_shorter, kept_legs, reason }
    }

    pub(super) fn was_displaced(&self, route: &RouteChange<'_>) -> bool {
        self.old_ride.is_displaced_after(route.old_departed)
    }

    /// Takes its own places on those of `range` that it rides. Returns whether it got them all.
    pub(super) fn keep(
        &mut self,
        passage: Passage<'_>,
        new: &mut SeatMap,
        range: Option<Legs>,
    ) -> bool {
        let (Some(served), Some(range)) = (self.booking.ride.legs(), range) else { return true };
        let mut has_all = true;
        for Seating { places, legs } in &self.old_places.0 {
            let legs = passage.route.stretch(&self.old_ride, served, *legs);
            let legs =
                legs.and_then(|it| between(it.from().max(range.from()), it.to().min(range.to())));
            let Some(legs) = legs else { continue };
            let wanted = match places {
                Places::Seats(seats) => {
                    let same = seats.iter().filter_map(|&seat| passage.layouts.seat(seat));
                    Some(Places::Seats(same.collect()))
                }
                Places::Quantity { .. } => passage.layouts.places(places),
            };
            let kept = wanted.map_or(0, |wanted| take_free(new, &mut self.booking, &wanted, legs));
            has_all &= kept == u64::from(places.count()) * u64::from(legs.count());
        }
        has_all
    }

    /// Keeps it on its first and last places on the legs by which its ride gets longer.
    pub(super) fn extend(&mut self, new: &mut SeatMap, departed_stops: u16) {
        let remaining = self.booking.remaining_legs(departed_stops);
        let (Some(kept), Some(remaining)) = (self.kept_legs, remaining) else { return };
        let before = (kept.from(), between(remaining.from(), kept.from()));
        let after = (kept.to() - 1, between(kept.to().max(remaining.from()), remaining.to()));
        for (own_leg, added) in [before, after] {
            let Some(added) = added else { continue };
            for places in Vec::from_iter(self.booking.places.on_leg(own_leg).cloned()) {
                take_free(new, &mut self.booking, &places, added);
            }
        }
    }

    /// How many seat changes it has on the legs that it had before.
    fn count_changes(places: &Stretches, legs: Option<Legs>) -> usize {
        let segments = Stretches(places.segments());
        legs.map_or(0, |legs| segments.intervals(legs).len() - 1)
    }

    /// Whether it is whole on its remaining legs, with no more seat changes than it had.
    pub(super) fn is_whole(&self, departed_stops: u16) -> bool {
        let Some(legs) = self.booking.remaining_legs(departed_stops) else {
            return self.booking.ride.is_over_after(departed_stops);
        };
        self.booking.is_seated_on(legs)
            && Self::count_changes(&self.booking.places, Some(legs))
                <= Self::count_changes(&self.old_places, self.old_ride.legs())
    }

    pub(super) fn finish(self, passage: Passage<'_>) -> Reseated {
        let Passage { old, route, layouts, .. } = passage;
        let mut new = self.booking.settle(old, layouts.new, route.new_departed);
        // Staff have allowed other zones only to those who needed them.
        if let Some(ride) =
            new.ride.as_mut().filter(|it| !it.is_displaced && it.other_zones.is_empty())
        {
            ride.groups.iter_mut().for_each(|group| group.allowed_zones.clear());
        }
        let remaining = self.booking.remaining_legs(route.new_departed);
        let lost_legs = self.lost_legs(new.ride.as_ref(), remaining, route);
        let loss = self.loss(passage, lost_legs);
        let has_place =
            remaining.is_some_and(|legs| new.segments.iter().any(|it| it.legs.overlaps(legs)));
        let is_on_board = self.old_ride.legs().is_some_and(|legs| legs.from() < route.old_departed);
        let is_displaced = new.ride.as_ref().is_some_and(|ride| ride.is_displaced);
        let old_seats = self.old_places.0.iter().flat_map(|one| one.places.seats());
        let old_seats = Vec::from_iter(old_seats.filter_map(|&seat| layouts.find_seat(seat)));
        let mut new_seats = new.segments.iter().flat_map(|one| one.places.seats()).peekable();
        Reseated {
            slot: self.booking.slot,
            is_changed: !self.has_same_segments(passage, &new)
                || !self.has_same_ride(passage, &new),
            loss,
            lost_legs,
            is_shortened: self.is_shorter && self.booking.ride.legs().is_some(),
            ends_if_forced: matches!(loss, Some(Loss::Places(_))) && !has_place && !is_on_board,
            is_seated_again: self.was_displaced(route) && !is_displaced,
            has_same_seats: lost_legs == 0
                && new_seats.peek().is_some()
                && new_seats.all(|seat| old_seats.contains(seat)),
            new,
        }
    }

    /// Counts the places that are missing now and were not before, on each leg that it had.
    fn lost_legs(
        &self,
        new: Option<&Ride>,
        remaining: Option<Legs>,
        route: &RouteChange<'_>,
    ) -> u64 {
        let Some(new) = new else { return 0 };
        if new.legs().is_none() {
            if self.old_ride.is_over_after(route.old_departed) {
                return 0;
            }
            let served_legs = self.old_ride.legs().map_or(0, |legs| legs.count());
            return u64::from(served_legs) * u64::from(new.quantity());
        }
        let Some(remaining) = remaining else { return 0 };
        // A passenger who cannot get off at their stop rides on, and needs the place for that too.
        let rides_on = self.is_shorter && remaining.from() < route.new_departed;
        let Some(kept) = (if rides_on { Some(remaining) } else { self.kept_legs }) else {
            return 0;
        };
        let missing = |ride: &Ride, leg| {
            ride.missing
                .iter()
                .find(|gap| gap.legs().overlaps(one_leg(leg)))
                .map_or(0, |gap| gap.count)
        };
        let legs = kept.from().max(remaining.from())..kept.to();
        legs.map(|leg| {
            u64::from(missing(new, leg).saturating_sub(missing(&self.booking.ride, leg)))
        })
        .sum()
    }

    fn loss(&self, Passage { old, route, .. }: Passage<'_>, lost_legs: u64) -> Option<Loss> {
        let is_served = self.booking.ride.legs().is_some();
        if lost_legs > 0 {
            let lacks_room = is_served && self.reason == NO_STOP;
            let reason = if !is_served {
                NO_STOP
            } else if lacks_room {
                NO_ROOM
            } else {
                self.reason
            };
            return Some(Loss::Places(reason));
        }
        // One that was displaced is better off with any place, however often it changes seats.
        let had_own_seats = old
            .registry
            .record(self.booking.slot)
            .sold_ride()
            .is_none_or(|it| it.missing.is_empty());
        let remaining = self.booking.remaining_legs(route.new_departed);
        let legs = remaining
            .zip(self.kept_legs)
            .and_then(|(a, b)| between(a.from().max(b.from()), b.to()));
        let changes_more = Self::count_changes(&self.booking.places, legs)
            > Self::count_changes(&self.old_places, self.old_ride.legs());
        if had_own_seats && changes_more {
            return Some(Loss::Places(CHANGES_SEATS));
        }
        self.is_shorter.then_some(Loss::Stop)
    }

    /// Whether a feed reader that follows names gets from its old segments to the new ones.
    fn has_same_segments(&self, passage: Passage<'_>, new: &Settled) -> bool {
        let Passage { old, route, layouts, .. } = passage;
        let by_name = LayoutMatch { seats: SeatMatch::BY_NAME, ..layouts };
        let is_same = |(was, is): (&Seating, &Seating)| {
            route.mapped(was.legs.from()) == Some(is.legs.from())
                && route.mapped(was.legs.to()) == Some(is.legs.to())
                && by_name.places(&was.places).as_ref() == Some(&is.places)
                && layouts.is_traceable(&was.places, &is.places)
        };
        old.segment_slots(self.booking.slot).len() == new.segments.len().max(1)
            && self.old_places.0.len() == new.segments.len()
            && self.old_places.0.iter().zip(&new.segments).all(is_same)
    }

    fn has_same_ride(&self, Passage { old, route, .. }: Passage<'_>, new: &Settled) -> bool {
        let had_ride = old.registry.record(self.booking.slot).differs_from_sale();
        let Some(is) = &new.ride else { return !had_ride };
        let was = &self.old_ride;
        let ends = |legs: Legs| (route.mapped(legs.from()), route.mapped(legs.to()));
        had_ride
            && was.legs().map(ends) == is.legs().map(|legs| (Some(legs.from()), Some(legs.to())))
            && was.is_shortened() == is.is_shortened()
            && was.other_zones == is.other_zones
            && self.booking.ride.missing == is.missing
            && (was.is_displaced || !is.is_displaced)
    }
}

/// In an edited hall, an owner who stays on a seat belongs to the zone that it passes to.
fn follow_seats_across_zones(layouts: LayoutMatch<'_>, ride: &mut Ride, seats: &[SeatNo]) {
    if !layouts.seats.across_zones {
        return;
    }
    for &seat in seats {
        if let Some(same) = layouts.seat(seat)
            && let zone = layouts.new.zone_of(same)
            && layouts.zone(layouts.old.zone_of(seat)) != Some(zone)
        {
            let member = RideGroup::new(layouts.new, zone, layouts.old.restrictions(seat), 1);
            party::replace_member(layouts.old, ride, seat, member);
        }
    }
}

/// Replaces the zones that a group may use, if the update names any for it.
fn allow_zones(group: &mut RideGroup, other_zones: &[OtherZone]) {
    let own = other_zones.iter().filter(|it| it.sold.is_empty() || it.sold == group.zone);
    let allowed = Vec::from_iter(own.map(|it| it.allowed.clone()));
    if !allowed.is_empty() {
        group.allowed_zones = allowed;
    }
}

/// Gives the booking these places on each leg on which they are free and it lacks one. Returns the
/// number of places times legs.
fn take_free(map: &mut SeatMap, booking: &mut Booking, wanted: &Places, legs: Legs) -> u64 {
    if wanted.count() == 0 {
        return 0;
    }
    let mut taken = Stretches::default();
    let mut total = 0;
    for leg in legs.from()..legs.to() {
        let lacking = booking.ride.quantity().saturating_sub(booking.places.count_on(leg));
        let places = match *wanted {
            Places::Seats(ref seats) => {
                let free =
                    seats.iter().copied().filter(|&it| map.occupancy.is_free(it, one_leg(leg)));
                // Two names in different Unicode forms can lead to one seat.
                let free = BTreeSet::from_iter(free);
                Places::Seats(free.into_iter().take(lacking as usize).collect())
            }
            Places::Quantity { zone, count } => {
                let room =
                    map.layout().capacity(zone) - map.counters.most_taken(zone, one_leg(leg));
                Places::Quantity { zone, count: count.min(room).min(lacking) }
            }
        };
        total += u64::from(places.count());
        match taken.0.last_mut() {
            _ if places.count() == 0 => {}
            Some(last) if last.places == places && last.legs.to() == leg => {
                last.legs = between(last.legs.from(), leg + 1).expect("it grows");
            }
            _ => taken.add(places, one_leg(leg)),
        }
    }
    for Seating { places, legs } in taken.0 {
        map.reserve(&booking.channel, &places, legs);
        booking.places.add(places, legs);
    }
    total
}
