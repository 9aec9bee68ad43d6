//! Decides which part of a ride a trip serves after an update.
//!
//! 1. Each stop that was sold follows the update's mapping. One that was removed earlier is found
//!    again by its name among the stops that the update adds.
//! 2. The ride is served from the first of its stops at which one can board, to the last at which
//!    one can alight.
//! 3. A passenger on board who has passed that stop rides on to the next one at which they can.
//! 4. A ride that is over is a record. Closing its stops changes nothing.
//!
//! # Example
//! Ann rides from Ash to Cedar, and the coach is diverted from Birch to Dale. Her ride ends at
//! Birch, or at Dale if the coach has left Birch. If Cedar returns, her ride is whole again.

use std::collections::BTreeMap;

use proto::ids::Legs;
use unicode_normalization::UnicodeNormalization as _;

use super::stretches::between;
use crate::seat_map::matching::{LayoutMatch, SeatMatch};
use crate::seat_map::model::limits::MAX_RIDE_STOPS;
use crate::seat_map::model::{MissingPlaces, Open, Ride, RideGroup, RideStop, Stop, ZoneMapping};

/// How the stops and zones of a trip change with an update.
pub(crate) struct RouteChange<'a> {
    old: &'a [Stop],
    new: &'a [Stop],
    /// The new index of each old stop.
    mapping: &'a [Option<u16>],
    layouts: LayoutMatch<'a>,
    /// The stops that the update adds, by their name in normal form.
    added: BTreeMap<String, Vec<u16>>,
    /// How many of the old and of the new stops the trip has left.
    pub(crate) old_departed: u16,
    pub(crate) new_departed: u16,
}

/// A ride after an update.
pub(crate) struct Followed {
    pub(crate) ride: Ride,
    /// Whether it loses a stop that was served.
    pub(crate) is_shorter: bool,
    /// The part of its new legs that it had before.
    pub(crate) kept_legs: Option<Legs>,
}

impl<'a> RouteChange<'a> {
    pub(crate) fn new(
        [old, new]: [&'a [Stop]; 2],
        mapping: &'a [Option<u16>],
        layouts: LayoutMatch<'a>,
        [old_departed, new_departed]: [u16; 2],
    ) -> Self {
        let mut is_added = vec![true; new.len()];
        mapping.iter().flatten().for_each(|&index| is_added[usize::from(index)] = false);
        let mut added = BTreeMap::<_, Vec<_>>::new();
        for (index, stop) in (0..).zip(new).filter(|&(index, _)| is_added[usize::from(index)]) {
            added.entry(stop.name.nfc().collect()).or_default().push(index);
        }
        Self { old, new, mapping, layouts, added, old_departed, new_departed }
    }

    /// The ride under the new definition. Its `missing` are the old ones, on the new legs.
    pub(crate) fn follow(&self, old: &Ride) -> Followed {
        let mut ride = Ride::default();
        ride.other_zones.clone_from(&old.other_zones);
        old.groups.iter().for_each(|group| ride.add_members(self.renamed(group)));
        let stops = Vec::from_iter(self.all_stops(old).map(|stop| self.follow_stop(stop)));
        let past_legs =
            old.legs().and_then(|legs| between(self.mapped(legs.from())?, self.mapped(legs.to())?));
        // A ride that loses its stops when it is over is not over if the trip has yet to begin it.
        let origin = stops.first().and_then(SoldStop::index);
        let is_ahead = past_legs.is_none() && origin.is_some_and(|stop| stop >= self.new_departed);
        let is_over = old.is_over_after(self.old_departed) && !is_ahead;
        let legs = if is_over {
            past_legs
        } else {
            let is_on_board = old.legs().is_some_and(|legs| legs.from() < self.old_departed);
            self.served(&stops, is_on_board)
        };
        ride.set_legs(legs);
        ride.was_over = is_over && legs.is_none();
        ride.stops = without_implied(stops, self.new);
        let kept_legs = old.legs().and_then(|all| self.stretch(old, legs?, all));
        for gap in &old.missing {
            let own = legs.and_then(|legs| self.stretch(old, legs, gap.legs()));
            // Stops can change their order, and the gaps must not.
            let from = ride.missing.last().map_or(0, |last| last.legs().to());
            let own = own.and_then(|own| between(own.from().max(from), own.to()));
            ride.missing.extend(own.map(|own| MissingPlaces::new(own, gap.count)));
        }
        let is_shorter = !is_over && self.is_shorter(old, &ride);
        Followed { ride, is_shorter, kept_legs }
    }

    /// The new legs that replace some old legs of a ride, within those that are `served`. A change
    /// of seats at a stop that is removed moves to the next stop.
    pub(crate) fn stretch(&self, old: &Ride, served: Legs, legs: Legs) -> Option<Legs> {
        let all = old.legs()?;
        let boundary = |stop: u16| {
            let later = (stop..=all.to()).find_map(|stop| self.mapped(stop));
            let found =
                later.or_else(|| (all.from()..stop).rev().find_map(|stop| self.mapped(stop)))?;
            Some(found.clamp(served.from(), served.to()))
        };
        between(boundary(legs.from())?, boundary(legs.to())?)
    }

    pub(crate) fn mapped(&self, old_stop: u16) -> Option<u16> {
        *self.mapping.get(usize::from(old_stop))?
    }

    fn renamed(&self, group: &RideGroup) -> RideGroup {
        let rename = |name: &String| self.layouts.zones.get(name).unwrap_or(name).clone();
        RideGroup {
            zone: rename(&group.zone),
            allowed_zones: group.allowed_zones.iter().map(rename).collect(),
            ..group.clone()
        }
    }

    /// The stops of a ride in the old numbering, with those that its list only implies.
    fn all_stops(&self, ride: &Ride) -> impl Iterator<Item = SoldStop> {
        let mut previous = None;
        ride.stops.iter().flat_map(move |stop| {
            let index = stop.index.map(|index| index as u16);
            let implied = std::mem::replace(&mut previous, index).zip(index);
            let implied = implied.map_or(0..0, |(previous, index)| previous + 1..index);
            let own = index.map_or_else(|| SoldStop::Removed(stop.clone()), SoldStop::At);
            implied.map(SoldStop::At).chain([own])
        })
    }

    /// The same stop in the new numbering.
    fn follow_stop(&self, stop: SoldStop) -> SoldStop {
        match stop {
            SoldStop::At(old) => match self.mapped(old) {
                Some(new) => SoldStop::At(new),
                None => SoldStop::Removed(RideStop { index: None, ..RideStop::of(self.old, old) }),
            },
            SoldStop::Removed(stop) => {
                self.added_again(&stop).map_or(SoldStop::Removed(stop), SoldStop::At)
            }
        }
    }

    fn added_again(&self, stop: &RideStop) -> Option<u16> {
        let added = self.added.get(&stop.name.nfc().collect::<String>())?;
        let name = &self.new[usize::from(added[0])].name;
        // If the trip calls there twice, a booking must not pass to another round.
        if self.new.iter().filter(|other| other.name == *name).count() == 1 {
            return Some(added[0]);
        }
        let is_same_visit =
            |&index: &u16| RideStop::of(self.new, index).planned_ms == stop.planned_ms;
        added.iter().copied().find(is_same_visit)
    }

    fn served(&self, stops: &[SoldStop], is_on_board: bool) -> Option<Legs> {
        let indexes = Vec::from_iter(stops.iter().filter_map(SoldStop::index));
        // Those who boarded at a stop that the trip has left are not affected by its closure.
        let can_board = |stop: u16| {
            self.new[usize::from(stop)].boarding || (is_on_board && stop < self.new_departed)
        };
        let can_alight = |stop: u16| self.new[usize::from(stop)].alighting;
        let ride_from = |(place, &from): (usize, &u16)| {
            let to = indexes[place..].iter().rfind(|&&to| to > from && can_alight(to))?;
            between(from, *to)
        };
        let served =
            indexes.iter().enumerate().filter(|&(_, &stop)| can_board(stop)).find_map(ride_from);
        let has_passed_end = served.is_none_or(|legs| legs.to() < self.new_departed);
        let destination = stops.last().and_then(SoldStop::index);
        let has_arrived = served.is_some() && served.map(Legs::to) == destination;
        if !is_on_board || !has_passed_end || has_arrived {
            return served;
        }
        let from = served
            .map(Legs::from)
            .or(indexes.first().copied().filter(|&it| it < self.new_departed));
        let next = (self.new_departed..self.new.len() as u16).find(|&stop| can_alight(stop));
        from.zip(next).and_then(|(from, to)| between(from, to)).or(served)
    }

    fn is_shorter(&self, old: &Ride, new: &Ride) -> bool {
        let Some(was) = old.legs() else { return false };
        let Some(is) = new.legs() else { return true };
        let begins_later = self.mapped(was.from()).is_none_or(|from| from < is.from());
        let ends_earlier = self.mapped(was.to()).is_none_or(|to| to > is.to());
        let ends_further =
            self.mapped(was.to()).is_some_and(|to| to < is.to()) && !old.ends_elsewhere();
        new.is_shortened() && (begins_later || ends_earlier || ends_further)
    }
}

/// A ride that may have counted as over, once the trip is back at `departed_stops`.
pub(crate) fn reopened(open: &Open, ride: &Ride, departed_stops: u16) -> Ride {
    let same_stops = Vec::from_iter((0..open.stops.len() as u16).map(Some));
    let zones = &ZoneMapping::default();
    let layouts =
        LayoutMatch { old: &open.layout, new: &open.layout, zones, seats: SeatMatch::BY_NAME };
    RouteChange::new([&open.stops; 2], &same_stops, layouts, [departed_stops; 2]).follow(ride).ride
}

/// A stop of a ride.
enum SoldStop {
    At(u16),
    Removed(RideStop),
}

impl SoldStop {
    fn index(&self) -> Option<u16> {
        if let Self::At(index) = self { Some(*index) } else { None }
    }
}

/// The list to store. It leaves out each stop that lies between its two neighbours.
fn without_implied(all: Vec<SoldStop>, route: &[Stop]) -> Vec<RideStop> {
    let indexes = Vec::from_iter(all.iter().map(SoldStop::index));
    let is_implied = |place: usize| {
        let neighbours = place.checked_sub(1).and_then(|before| indexes.get(before..before + 3));
        matches!(neighbours, Some(&[Some(before), Some(own), Some(after)]) if before < own && own < after)
    };
    let kept = all.into_iter().enumerate().filter(|&(place, _)| !is_implied(place));
    let mut stops = Vec::from_iter(kept.map(|(_, stop)| match stop {
        SoldStop::At(index) => RideStop::of(route, index),
        SoldStop::Removed(stop) => stop,
    }));
    // A removed stop is forgotten first, because the others decide what is served now.
    while stops.len() > MAX_RIDE_STOPS {
        let inner = &stops[1..stops.len() - 1];
        let removed = inner.iter().rposition(|stop| stop.index.is_none());
        stops.remove(1 + removed.unwrap_or(inner.len() / 2));
    }
    stops
}
