//! Finds the departure of the feed that each trip on sale is.
//!
//! Publishers renumber, exchange and reuse trip ids, so equal stops and times come first, and ids
//! only decide between equals. The remaining trips are matched to similar departures.

mod neighbours;
mod overlap;
mod similar;

use std::collections::HashMap;

pub(super) use self::neighbours::Neighbours;
pub(super) use self::similar::{CLEAR_FACTOR, MAX_SHIFT_S};
use super::departure::{Departure, Pattern};
use super::hash;
use super::ownership::Owner;
use super::survey::OnSale;

/// Ways to compare stops. The last one is for stops that have lost both name and id.
const STOPS: [fn(&Pattern) -> u64; 3] = [|stops| stops.names, |stops| stops.ids, |_| 0];

/// What must be equal besides stops and times, from the strongest evidence to the weakest.
const EVIDENCE: [fn(&Departure) -> u64; 6] = [
    |it| hash(&(it.title, &it.key)),
    |it| hash(&(it.title, it.route, it.route_id)),
    |it| hash(&(it.title, it.route)),
    |it| hash(&(it.route, &it.key)),
    |it| it.route,
    |it| hash(&it.key),
];

/// What a trip or departure corresponds to, as indexes into the other list.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Match {
    None,
    One(usize),
    Ambiguous(Vec<usize>),
}

impl Match {
    fn add_candidate(&mut self, candidate: usize) {
        match self {
            Self::Ambiguous(candidates) => candidates.push(candidate),
            _ => *self = Self::Ambiguous(vec![candidate]),
        }
    }
}

#[derive(Default)]
pub(super) struct Matches {
    pub(super) of_trips: Vec<Match>,
    pub(super) of_departures: Vec<Match>,
    /// For a departure, the other trips that sell all or part of it.
    pub(super) predecessors: HashMap<usize, Vec<usize>>,
}

/// `given` are pairs of a trip and a departure that the operator has chosen.
pub(super) fn find(
    trips: &[OnSale],
    departures: &[Departure],
    given: &[(usize, usize)],
) -> Matches {
    let matches = Matches {
        of_trips: vec![Match::None; trips.len()],
        of_departures: vec![Match::None; departures.len()],
        predecessors: HashMap::new(),
    };
    let mut matcher = Matcher { trips, departures, matches };
    for &(trip, departure) in given {
        matcher.pair(trip, departure);
    }
    // A cancelled or foreign trip must not take the departure of one that can have bookings.
    let live: Filter = |trip| trip.owner != Owner::Unlikely && !trip.cancelled;
    let cancelled: Filter = |trip| trip.owner != Owner::Unlikely && trip.cancelled;
    let foreign: Filter = |trip| trip.owner == Owner::Unlikely && !trip.cancelled;
    // An untagged copy must not take the departure of the feed's own trip.
    matcher.pair_equal(|trip| trip.tagged && trip.owner == Owner::ThisFeed && !trip.cancelled);
    matcher.pair_equal(live);
    matcher.pair_equal(cancelled);
    matcher.pair_similar(live);
    matcher.pair_similar(cancelled);
    matcher.pair_equal(foreign);
    matcher.pair_similar(foreign);
    matcher.find_overlaps(given);
    matcher.matches
}

type Filter = fn(&OnSale) -> bool;

/// Departures with their indexes.
type Indexed<'a> = Vec<(usize, &'a Departure)>;

struct Matcher<'a> {
    trips: &'a [OnSale],
    departures: &'a [Departure],
    matches: Matches,
}

impl<'a> Matcher<'a> {
    fn pair(&mut self, trip: usize, departure: usize) {
        self.matches.of_trips[trip] = Match::One(departure);
        self.matches.of_departures[departure] = Match::One(trip);
    }

    /// The unmatched trips that pass the filter, if there are any, and the unmatched departures.
    fn remaining(&self, filter: Filter) -> Option<(Indexed<'a>, Indexed<'a>)> {
        let Matches { of_trips, of_departures, .. } = &self.matches;
        let trips = self.trips.iter().enumerate();
        let trips = trips.filter(|(at, trip)| of_trips[*at] == Match::None && filter(trip));
        let trips = Vec::from_iter(trips.map(|(at, trip)| (at, &trip.departure)));
        let departures = self.departures.iter().enumerate();
        let departures = departures.filter(|(at, _)| of_departures[*at] == Match::None);
        (!trips.is_empty()).then(|| (trips, departures.collect()))
    }

    /// Pairs a trip and a departure if they alone have the same stops, times and evidence.
    fn pair_equal(&mut self, filter: Filter) {
        for (stops, evidence) in STOPS.iter().flat_map(|stops| EVIDENCE.map(|it| (stops, it))) {
            let Some((trips, departures)) = self.remaining(filter) else { return };
            let [trips, departures] = [trips, departures].map(|side| {
                let mut unique = HashMap::with_capacity(side.len());
                for (at, it) in side {
                    let key = (it.start, it.times, stops(&it.pattern), evidence(it));
                    unique.entry(key).and_modify(|only| *only = None).or_insert(Some((at, it)));
                }
                unique
            });
            for (key, trip) in trips {
                if let (Some((trip, old)), Some(&Some((departure, new)))) =
                    (trip, departures.get(&key))
                    && may_have_same_stops(old, new)
                {
                    self.pair(trip, departure);
                }
            }
        }
    }
}

fn may_have_same_stops(old: &Departure, new: &Departure) -> bool {
    let mut visits = old.pattern.visits.iter().zip(&new.pattern.visits);
    if visits.all(|(was, is)| was.unknown || was.same_stop(is)) {
        return true;
    }
    // The feed's times are as they were, so the operator has removed the missing stops.
    old.section().common_stops(new.section(), i64::MAX).len() == old.pattern.visits.len()
}
