//! Gives displaced bookings the places that are free. Updates and all other commands use this.
//!
//! 1. Bookings come in the order of their priority: needs, those on board, then age.
//! 2. Each [`Round`] serves all bookings before the next begins.
//! 3. A booking takes every place that it can use on its remaining legs. A party that cannot sit
//!    together sits apart, and one that cannot keep a seat changes seats.
//! 4. Blocks, entitlements and other sellers' channels are respected. Fare classes, buyer limits
//!    and selection rules are not, because the booking was sold already.
//!
//! # Example
//! Ann and then Bob have booked Ash to Cedar, and have no seats. 1A is free as far as Birch, and 2A
//! from there. Ann gets both, and Bob waits.

use proto::ids::{Legs, SeatNo, Timestamp, ZoneNo};

use super::booking::{self, Booking};
use super::party;
use super::search::{Finder, Kind, Pool, Request};
use super::stretches::{Stretches, between, one_leg};
use crate::seat_map::model::{Attributes, Places, RideGroup, Seating};
use crate::seat_map::state::SeatMap;

/// Which places a booking may take.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Round {
    /// Those of the zone and kind that it was sold.
    AsSold,
    /// Also the unused accessible and companion seats of that zone.
    SpareSeats,
    /// Those of the other zones that staff have allowed.
    OtherZones,
}

/// One run of seating. It reserves the places that it gives, and changes no record.
pub(crate) struct Seater {
    at: Timestamp,
    departed_stops: u16,
    finder: Finder,
}

impl Seater {
    pub(crate) fn new(at: Timestamp, departed_stops: u16) -> Self {
        Self { at, departed_stops, finder: Finder::default() }
    }

    /// Adds places of the kind that was sold to the bookings, whose present places must be taken in
    /// `map`. Those that `may_move` first try to exchange these for one set of seats.
    pub(crate) fn seat_as_sold(
        &mut self,
        map: &mut SeatMap,
        bookings: &mut [&mut Booking],
        may_move: impl Fn(&Booking) -> bool,
    ) {
        self.finder.forget();
        bookings.sort_by_key(|booking| booking.priority(&map.policy, self.departed_stops));
        let mut has_moved = false;
        for booking in bookings.iter_mut() {
            has_moved |= may_move(booking) && self.seat_afresh(map, booking);
            self.fill(map, booking, Round::AsSold);
        }
        // The places that a booking has left can be of use to an earlier one.
        if has_moved {
            bookings.iter_mut().for_each(|booking| self.fill(map, booking, Round::AsSold));
        }
    }

    /// Adds spare restricted seats and places in other zones. Call it once all bookings have had
    /// the places of the kind that they were sold.
    pub(crate) fn seat_elsewhere(&mut self, map: &mut SeatMap, bookings: &mut [&mut Booking]) {
        bookings.sort_by_key(|booking| booking.priority(&map.policy, self.departed_stops));
        for round in [Round::SpareSeats, Round::OtherZones] {
            for booking in bookings.iter_mut() {
                self.fill(map, booking, round);
            }
        }
    }

    /// Gives a party without places some that one record can have for all the legs, or else none.
    /// It may take those of every round up to the last.
    pub(crate) fn seat_whole(
        &mut self,
        map: &mut SeatMap,
        booking: &mut Booking,
        legs: Legs,
        last: Round,
    ) -> Option<Places> {
        let rounds = [Round::AsSold, Round::SpareSeats, Round::OtherZones];
        for round in rounds.into_iter().filter(|&round| round <= last) {
            self.take_places(map, booking, legs, round, false);
        }
        if let [only] = &booking.places.segments()[..]
            && booking.is_seated_on(legs)
        {
            return Some(only.places.clone());
        }
        let taken = std::mem::take(&mut booking.places.0);
        release(map, booking, &taken);
        self.finder.forget();
        None
    }

    /// Whether any free place is of use to the booking.
    pub(crate) fn has_place_for(&mut self, map: &SeatMap, booking: &Booking) -> bool {
        let Some(legs) = booking.remaining_legs(self.departed_stops) else { return false };
        for (group, lacking) in booking.ride.groups.iter().zip(lacking(map, booking, legs)) {
            let rounds = [Round::AsSold, Round::SpareSeats, Round::OtherZones];
            for kind in
                rounds.into_iter().flat_map(|round| kinds(map, self.at, booking, group, round))
            {
                let mut gaps = (legs.from()..).zip(&lacking).filter(|&(_, &count)| count > 0);
                if gaps.any(|(leg, _)| self.finder.has_any(map, self.at, kind, one_leg(leg))) {
                    return true;
                }
            }
        }
        false
    }

    /// Replaces the places on the remaining legs, if the whole party finds some without a change.
    fn seat_afresh(&mut self, map: &mut SeatMap, booking: &mut Booking) -> bool {
        let Some(legs) = booking.remaining_legs(self.departed_stops) else { return false };
        let old = booking.places.split_off(legs.from());
        let is_settled = old.segments().len() == 1 && booking.ride.other_zones.is_empty();
        let is_complete =
            old.intervals(legs).iter().all(|it| old.count_on(it.from()) >= booking.ride.quantity());
        if old.0.is_empty() || (is_settled && is_complete) {
            booking.places.0.extend(old.0);
            return false;
        }
        booking.former_seats.extend(old.0.iter().flat_map(|one| one.places.seats()));
        release(map, booking, &old.0);
        self.finder.forget();
        let kept = booking.places.0.len();
        self.take_places(map, booking, legs, Round::AsSold, false);
        if booking.is_seated_on(legs) {
            return true;
        }
        let taken = booking.places.0.split_off(kept);
        release(map, booking, &taken);
        self.finder.forget();
        for Seating { places, legs } in old.0 {
            map.reserve(&booking.channel, &places, legs);
            booking.places.add(places, legs);
        }
        false
    }

    /// Takes the places of one round, as far as the booking can have segments for them.
    fn fill(&mut self, map: &mut SeatMap, booking: &mut Booking, round: Round) {
        let Some(legs) = booking.remaining_legs(self.departed_stops) else { return };
        let kept = booking.places.0.len();
        self.take_places(map, booking, legs, round, true);
        // Each stretch can add two segments at most.
        let may_exceed = |booking: &Booking| 2 * booking.places.0.len() > booking.max_segments;
        while booking.places.0.len() > kept
            && may_exceed(booking)
            && booking.places.segments().len() > booking.max_segments
        {
            // Halving keeps this short for a large party, which can have many stretches.
            let excess = booking.places.0.split_off(kept.midpoint(booking.places.0.len()));
            release(map, booking, &excess);
            self.finder.forget();
        }
    }

    fn take_places(
        &mut self,
        map: &mut SeatMap,
        booking: &mut Booking,
        legs: Legs,
        round: Round,
        allows_part: bool,
    ) {
        if booking.is_seated_on(legs) {
            return;
        }
        let wanted =
            booking.ride.groups.iter().map(|group| kinds(map, self.at, booking, group, round));
        let mut wanted = Vec::from_iter(wanted);
        // On a full train this rules out most bookings, before their places are examined.
        for kinds in &mut wanted {
            kinds.retain(|&kind| self.finder.has_any(map, self.at, kind, legs));
        }
        if wanted.iter().all(Vec::is_empty) {
            return;
        }
        for (kinds, mut lacking) in wanted.into_iter().zip(lacking(map, booking, legs)) {
            for kind in kinds {
                let mut next = 0;
                while let Some((first, end, count)) = next_gap(&lacking, next) {
                    let from = legs.from() + first as u16;
                    let request = Request {
                        kind,
                        legs: between(from, legs.from() + end as u16).expect("a gap has a leg"),
                        count,
                        own_seats: &own_seats(booking),
                        near: booking
                            .places
                            .on_leg(from)
                            .find_map(|it| it.seats().first().copied()),
                        allows_part,
                    };
                    let Some(Seating { places, legs }) = self.finder.find(map, self.at, &request)
                    else {
                        next = if allows_part { first + 1 } else { end };
                        continue;
                    };
                    let served = &mut lacking[first..][..legs.count().into()];
                    served.iter_mut().for_each(|count| *count -= places.count());
                    map.reserve(&booking.channel, &places, legs);
                    booking.places.add(places, legs);
                }
            }
        }
    }
}

/// Makes reserved places of the booking free again.
pub(crate) fn release(map: &mut SeatMap, booking: &Booking, stretches: &[Seating]) {
    for Seating { places, legs } in stretches {
        map.unreserve(&booking.channel, places, *legs);
    }
}

/// For each group of the party and each of the legs, how many have no place.
pub(crate) fn lacking(map: &SeatMap, booking: &Booking, legs: Legs) -> Vec<Vec<u32>> {
    let Booking { ride, places, .. } = booking;
    let mut all = vec![Vec::with_capacity(legs.count().into()); ride.groups.len()];
    for part in places.intervals(legs) {
        let held = party::held(map.layout(), places.on_leg(part.from()));
        let assignment = party::assign(map.layout(), &ride.groups, held);
        for (on_legs, count) in all.iter_mut().zip(assignment.lacking) {
            on_legs.extend(std::iter::repeat_n(count, part.count().into()));
        }
    }
    all
}

/// The next consecutive legs on which anybody lacks a place, and how many do on all of them.
fn next_gap(lacking: &[u32], start: usize) -> Option<(usize, usize, u32)> {
    let first = start + lacking[start..].iter().position(|&count| count > 0)?;
    let counts = lacking[first..].iter().copied().take_while(|&count| count > 0);
    Some((first, first + counts.clone().count(), counts.min()?))
}

/// Its most recent seats first.
fn own_seats(booking: &Booking) -> Vec<SeatNo> {
    let Stretches(stretches) = &booking.places;
    let present = stretches.iter().rev().flat_map(|one| one.places.seats());
    present.chain(&booking.former_seats).copied().collect()
}

/// The kinds of place that a group may take in a round, best first.
fn kinds(
    map: &SeatMap,
    at: Timestamp,
    booking: &Booking,
    group: &RideGroup,
    round: Round,
) -> Vec<Kind> {
    let layout = map.layout();
    let needs = group.attributes();
    let required = booking::required(&map.policy, needs);
    let as_sold = [(needs, needs), (required, needs)];
    let spare = [(required, needs | spare_kinds(map, booking))];
    let (zones, seats): (Vec<ZoneNo>, Vec<_>) = match round {
        Round::AsSold => (group.zone_in(layout).into_iter().collect(), as_sold.into()),
        Round::SpareSeats => (group.zone_in(layout).into_iter().collect(), spare.into()),
        Round::OtherZones => (
            group.allowed_zones.iter().filter_map(|name| layout.find_zone(name)).collect(),
            as_sold.into_iter().chain(spare).collect(),
        ),
    };
    let own_channel =
        map.channels.index_of(&booking.channel).filter(|&it| map.channels[it].is_active(at));
    let may_take_others = booking.may_take_allocations && !map.channels.is_empty();
    let pools =
        [own_channel.map(Pool::Channel), Some(Pool::General), may_take_others.then_some(Pool::All)];
    let mut kinds = Vec::new();
    for zone in zones {
        for &(required, tolerated) in &seats {
            // General admission has no accessible places.
            if !layout.is_numbered(zone) && !required.is_empty() {
                continue;
            }
            for pool in pools.into_iter().flatten() {
                let kind = Kind { zone, required, tolerated, pool };
                if !kinds.contains(&kind) {
                    kinds.push(kind);
                }
            }
        }
    }
    kinds
}

/// The restricted kinds of seat that the rules would sell to the booking, although it had none.
fn spare_kinds(map: &SeatMap, booking: &Booking) -> Attributes {
    let kinds = if map.policy.companion_needs_accessible {
        Attributes::ACCESSIBLE
    } else {
        Attributes::ACCESSIBLE | Attributes::COMPANION
    };
    kinds.without(Attributes::from_bits(map.policy.entitlements).without(booking.entitlements))
}
