//! The places of one booking, which can differ from leg to leg.

use std::collections::BTreeMap;

use proto::ids::{Legs, SeatNo, ZoneNo};
use smallvec::SmallVec;

use crate::seat_map::model::{Places, Seating};

/// Places on legs, in any order. Several can cover one leg.
#[derive(Clone, Debug, Default)]
pub(crate) struct Stretches(pub(crate) Vec<Seating>);

/// The legs from one stop to another, if that is a later one.
pub(crate) fn between(from: u16, to: u16) -> Option<Legs> {
    Legs::new(from, to).ok()
}

/// The leg that begins at a stop.
pub(crate) fn one_leg(from: u16) -> Legs {
    between(from, from + 1).expect("the next stop is a later one")
}

/// The first leg that is not past, once the trip has left this many stops.
pub(crate) fn first_remaining_leg(departed_stops: u16) -> u16 {
    departed_stops.saturating_sub(1)
}

impl Stretches {
    pub(crate) fn add(&mut self, places: Places, legs: Legs) {
        self.0.push(Seating { places, legs });
    }

    pub(crate) fn on_leg(&self, leg: u16) -> impl Iterator<Item = &Places> {
        let covers = move |one: &&Seating| one.legs.from() <= leg && leg < one.legs.to();
        self.0.iter().filter(covers).map(|one| &one.places)
    }

    pub(crate) fn count_on(&self, leg: u16) -> u32 {
        self.on_leg(leg).map(Places::count).sum()
    }

    /// Removes and returns the places from a stop on.
    pub(crate) fn split_off(&mut self, stop: u16) -> Self {
        let mut later = Self::default();
        for Seating { places, legs } in std::mem::take(&mut self.0) {
            if let Some(before) = between(legs.from(), legs.to().min(stop)) {
                self.add(places.clone(), before);
            }
            if let Some(after) = between(legs.from().max(stop), legs.to()) {
                later.add(places, after);
            }
        }
        later
    }

    /// The parts of `legs` within which the places do not change.
    pub(crate) fn intervals(&self, legs: Legs) -> SmallVec<Legs, 8> {
        let ends = self.0.iter().flat_map(|one| [one.legs.from(), one.legs.to()]);
        let inner = ends.filter(|&stop| legs.from() < stop && stop < legs.to());
        let mut stops = SmallVec::<u16, 8>::from_iter(inner.chain([legs.from(), legs.to()]));
        stops.sort_unstable();
        stops.array_windows().filter_map(|&[from, to]| between(from, to)).collect()
    }

    /// The fewest segments that have these places, by their first stop. A segment has either seats
    /// or one general-admission zone, so those of a party that has both overlap.
    pub(crate) fn segments(&self) -> Vec<Seating> {
        let from = self.0.iter().map(|one| one.legs.from()).min().unwrap_or(0);
        let to = self.0.iter().map(|one| one.legs.to()).max().unwrap_or(0);
        let Some(all) = between(from, to) else { return Vec::new() };
        let mut segments = Vec::<Seating>::new();
        for legs in self.intervals(all) {
            for places in self.joined_on(legs.from()) {
                let continues =
                    |one: &&mut Seating| one.legs.to() == legs.from() && one.places == places;
                match segments.iter_mut().rev().find(continues) {
                    Some(one) => one.legs = between(one.legs.from(), legs.to()).expect("it grows"),
                    None => segments.push(Seating { places, legs }),
                }
            }
        }
        segments
    }

    /// All seats on a leg, and then the places in each general-admission zone.
    fn joined_on(&self, leg: u16) -> impl Iterator<Item = Places> + use<> {
        let mut seats = Vec::<SeatNo>::new();
        let mut standing = BTreeMap::<ZoneNo, u32>::new();
        for places in self.on_leg(leg) {
            match places {
                Places::Seats(more) => seats.extend(more),
                Places::Quantity { zone, count } => *standing.entry(*zone).or_default() += count,
            }
        }
        seats.sort_unstable();
        let seats = if seats.is_empty() { None } else { Some(Places::Seats(seats.into())) };
        let standing = standing.into_iter().map(|(zone, count)| Places::Quantity { zone, count });
        seats.into_iter().chain(standing)
    }
}
