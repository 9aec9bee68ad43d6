//! Finds departures that take over all or part of another trip on sale, as after a split, a merge
//! or a replacement. Such a departure must wait until that trip has given the part up.
//!
//! 1. A trip without a match loses its whole run, and a matched one the ends that its departure
//!    lacks. A departure gains sections in the same way.
//! 2. A lost and a gained section overlap if they are the same service, or share a leg whose stops
//!    may have been renamed.
//! 3. A copy that the operator's match has replaced, and a delayed trip whose times the feed may
//!    have adopted, overlap too.
//! 4. A trip with sales or a stopped sale becomes ambiguous, unless the operator has matched it or
//!    the departure.
//!
//! For example, a trip from Central over Riverside to Coast now ends at Riverside. A new departure
//! of its route leaves Riverside for Coast at the same time. That opens only after the trip has
//! been shortened. If seat 1A is booked on the trip, the operator must first `--match` it.

use std::collections::{BTreeSet, HashMap, HashSet};

use super::neighbours::Neighbours;
use super::similar::{MAX_SHIFT_S, WINDOW_S};
use super::{Match, Matcher};
use crate::names::split_key;
use crate::sync::departure::{Departure, Section, Visit};
use crate::sync::hash;
use crate::sync::ownership::Owner;

/// The largest retiming of a section that moves to another route or service day.
const MAX_MOVED_SHIFT_S: i64 = 5 * 60;

/// Sections with the index of their trip or departure.
type Sections<'a> = Vec<(usize, Section<'a>)>;

/// A section that a trip loses, and a nearby one that a departure gains.
#[derive(Clone, Copy)]
struct Handover<'a> {
    trip: usize,
    lost: Section<'a>,
    departure: usize,
    gained: Section<'a>,
}

impl<'a> Matcher<'a> {
    /// Records the predecessors of each departure. One with sales or a stopped sale becomes
    /// ambiguous, unless the operator has matched it or the departure.
    pub(super) fn find_overlaps(&mut self, given: &[(usize, usize)]) {
        let (given_trips, given_departures): (HashSet<_>, HashSet<_>) =
            given.iter().copied().unzip();
        let mut overlaps = self.overlaps();
        overlaps.extend(self.copies(&given_departures));
        overlaps.extend(self.possibly_adopted_delays());
        for (trip, departure) in overlaps {
            self.matches.predecessors.entry(departure).or_default().push(trip);
            let is_given = given_trips.contains(&trip) || given_departures.contains(&departure);
            if self.trips[trip].needs_confirmation() && !is_given {
                if let Match::One(own) = self.matches.of_trips[trip] {
                    self.matches.of_departures[own].add_candidate(trip);
                    self.matches.of_trips[trip].add_candidate(own);
                }
                self.matches.of_trips[trip].add_candidate(departure);
            }
        }
    }

    /// The trips that were opened for departures which the operator has now given to other trips.
    fn copies(&self, given: &HashSet<usize>) -> Vec<(usize, usize)> {
        let identity = |it: &'a Departure| (&it.key, it.start);
        let given: HashMap<_, _> =
            given.iter().map(|&at| (identity(&self.departures[at]), at)).collect();
        let left = self.trips.iter().enumerate().filter(|(at, trip)| {
            self.matches.of_trips[*at] == Match::None && !trip.cancelled && !trip.owner.is_foreign()
        });
        left.filter_map(|(at, trip)| Some((at, *given.get(&identity(&trip.departure))?))).collect()
    }

    /// Pairs of a delayed trip and the departure with its id and present start, if either has no
    /// match.
    fn possibly_adopted_delays(&self) -> Vec<(usize, usize)> {
        let trips = self.trips.iter().enumerate();
        let delayed: HashMap<_, _> = trips
            .filter(|(_, it)| it.delay_s != 0 && !it.cancelled && !it.owner.is_foreign())
            .map(|(at, it)| ((&it.departure.key, it.departure.start + it.delay_s), at))
            .collect();
        let pairs = self.departures.iter().enumerate().filter_map(|(at, it)| {
            let trip = *delayed.get(&(&it.key, it.start))?;
            let found = [&self.matches.of_trips[trip], &self.matches.of_departures[at]];
            let lacks_match = found.contains(&&Match::None);
            if lacks_match { Some((trip, at)) } else { None }
        });
        pairs.collect()
    }

    /// Pairs of a trip that loses a section and a departure that gains it.
    fn overlaps(&self) -> BTreeSet<(usize, usize)> {
        let lost = self.lost_sections();
        let mut found = BTreeSet::new();
        if lost.is_empty() {
            return found;
        }
        let entries = lost.iter().enumerate().flat_map(|(at, &(trip, section))| {
            keys(self.trips[trip].departure.route, section).map(move |(key, time)| (key, time, at))
        });
        let index = Neighbours::from_entries(entries.collect());
        for (departure, gained) in self.gained_sections() {
            let keys = keys(self.departures[departure].route, gained);
            for (trip, section) in index.lookup(keys, WINDOW_S).into_iter().map(|at| lost[at]) {
                let handover = Handover { trip, lost: section, departure, gained };
                // One update changes both ends of a trip, so it need not wait for itself.
                let is_own_departure = self.matches.of_trips[trip] == Match::One(departure);
                if is_own_departure {
                    continue;
                }
                if self.is_same_service(handover) || self.takes_renamed_leg(handover) {
                    found.insert((trip, departure));
                }
            }
        }
        found
    }

    fn lost_sections(&self) -> Sections<'a> {
        let mut lost = Vec::new();
        for (at, trip) in self.trips.iter().enumerate().filter(|(_, trip)| !trip.cancelled) {
            // A trip with another tag still counts, because `--feed-id` may be misspelled.
            let is_unrelated = trip.owner.is_foreign() && !trip.tagged;
            if is_unrelated {
                continue;
            }
            let sections = match self.matches.of_trips[at] {
                Match::One(own) => ends_beyond(&trip.departure, &self.departures[own]),
                _ => vec![trip.departure.section()],
            };
            for section in sections {
                lost.push((at, section));
                // The feed may have adopted the operator's delay.
                if trip.delay_s != 0 {
                    lost.push((at, Section { start: section.start + trip.delay_s, ..section }));
                }
            }
        }
        lost
    }

    fn gained_sections(&self) -> Sections<'a> {
        let mut gained = Vec::new();
        for (at, departure) in self.departures.iter().enumerate() {
            let sections = match self.matches.of_departures[at] {
                Match::One(own) if !self.trips[own].cancelled => {
                    ends_beyond(departure, &self.trips[own].departure)
                }
                Match::One(own) if self.trips[own].withdrawn => vec![departure.section()],
                Match::None => vec![departure.section()],
                _ => continue,
            };
            gained.extend(sections.into_iter().map(|section| (at, section)));
        }
        gained
    }

    fn is_same_service(&self, Handover { trip, lost, departure, gained }: Handover<'_>) -> bool {
        let trip = &self.trips[trip];
        let new = &self.departures[departure];
        let old = &trip.departure;
        // The route of a trip is unknown after the publisher has renamed it.
        let is_route_renamed = old.route == 0 && trip.owner == Owner::ThisFeed;
        let same_route = old.route == new.route || is_route_renamed;
        let same_day = split_key(&new.key).is_some_and(|(_, day)| day == trip.day);
        let are_whole = lost.visits.len() == old.pattern.visits.len()
            && gained.visits.len() == new.pattern.visits.len();
        let common = |window_s| lost.common_stops_by(gained, window_s, Visit::similar_stop).len();
        if same_route && same_day {
            // A trip that replaces the whole of another may differ more in time than a section.
            let window_s = if are_whole { WINDOW_S } else { MAX_SHIFT_S };
            let shares_a_ride = common(window_s) >= 2;
            return shares_a_ride || (are_whole && may_be_renamed(lost, gained));
        }
        // Trains of other routes often follow each other over a few stops. Two stops therefore
        // count only at exactly the same times, and a retimed section needs most of its stops.
        let may_be_related = same_route || !trip.owner.is_foreign();
        if may_be_related && common(0) >= 2 {
            return true;
        }
        let most = lost.visits.len().min(gained.visits.len()) / 2 + 1;
        trip.owner == Owner::ThisFeed && common(MAX_MOVED_SHIFT_S) >= most
    }

    /// Whether a leg passes from the trip to the departure, with another name at one or both ends.
    fn takes_renamed_leg(&self, Handover { trip, lost, departure, gained }: Handover<'_>) -> bool {
        let route = self.trips[trip].departure.route;
        let same_route = route == 0 || route == self.departures[departure].route;
        // A trip with a renamed terminus loses no leg to its neighbours, and gains none from them.
        let is_kept = |was: &Section<'_>| {
            let Match::One(own) = self.matches.of_trips[trip] else { return false };
            self.departures[own].section().served().legs().any(|is| is_same_leg(*was, is, true))
        };
        let is_own = |is: Section<'_>| {
            let Match::One(own) = self.matches.of_departures[departure] else { return false };
            let own = &self.trips[own];
            !own.cancelled
                && own.departure.section().served().legs().any(|was| is_same_leg(was, is, true))
        };
        // Another stop of the trip is not a new name, as in the opposite direction.
        let may_be_renamed = |was: Section<'_>, is: Section<'_>| {
            let old = &self.trips[trip].departure.pattern.visits;
            let mut ends = was.visits.iter().zip(is.visits);
            ends.all(|(was, is)| {
                was.similar_stop(is) || old.iter().all(|it| it.labels[0] != is.labels[0])
            })
        };
        !self.trips[trip].owner.is_foreign()
            && lost.legs().filter(|was| !is_kept(was)).any(|was| {
                gained.legs().any(|is| {
                    is_same_leg(was, is, same_route) && may_be_renamed(was, is) && !is_own(is)
                })
            })
    }
}

/// The less the stops of two legs agree, the more their route and times must.
fn is_same_leg(was: Section<'_>, is: Section<'_>, same_route: bool) -> bool {
    let [old, new] = [was, is]
        .map(|leg| [leg.visits[0].times[1], leg.visits[1].times[0]].map(|it| leg.start + it));
    let shift_s = (old[0] - new[0]).abs().max((old[1] - new[1]).abs());
    let known = [0, 1].map(|at| was.visits[at].similar_stop(&is.visits[at]));
    let names_are_gone = (0..2).all(|at| known[at] || was.visits[at].name_unused);
    let has_known_stop = known.contains(&true);
    let agreements = [same_route, has_known_stop, names_are_gone].iter().filter(|it| **it).count();
    match agreements {
        3 => shift_s <= MAX_SHIFT_S,
        2 => shift_s == 0,
        _ => false,
    }
}

/// Whether two sections differ only slightly in time, and in names that the feed no longer uses.
fn may_be_renamed(old: Section<'_>, new: Section<'_>) -> bool {
    let same = |was: &Visit, is: &Visit| was.name_unused || was.same_stop(is);
    old.visits.len() == new.visits.len()
        && old.common_stops_by(new, MAX_SHIFT_S, same).len() == old.visits.len()
}

/// The sections of `own` before the first and after the last stop that it shares with `other`.
fn ends_beyond<'a>(own: &'a Departure, other: &Departure) -> Vec<Section<'a>> {
    let whole = own.section().served();
    let others = other.section().served();
    let serves_same_stops =
        own.pattern.names == other.pattern.names && whole.visits.len() == others.visits.len();
    if serves_same_stops {
        return Vec::new();
    }
    let [near, all] =
        [WINDOW_S, i64::MAX].map(|it| whole.common_stops_by(others, it, Visit::similar_stop));
    let common = if all.len() > near.len() { all } else { near };
    let Some((first, last)) = common.first().zip(common.last()) else { return Vec::new() };
    let ends = [&whole.visits[..=first.index], &whole.visits[last.index..]].into_iter();
    ends.filter(|visits| visits.len() >= 2).map(|visits| Section { visits, ..whole }).collect()
}

/// Each leg by its first stop and route, and by both its stops for other routes. For renamed stops,
/// also each word of a name, each leg by its last stop and by its duration, and the route with the
/// number of stops.
fn keys(route: u64, section: Section<'_>) -> impl Iterator<Item = (u64, i64)> {
    let legs = section.visits.windows(2).flat_map(move |leg| {
        let time = section.start + leg[0].times[1];
        let labels = leg[0].labels.into_iter().zip(leg[1].labels).filter(|(from, _)| *from != 0);
        labels.flat_map(move |(from, to)| [route, to].map(|it| (from ^ it.rotate_left(1), time)))
    });
    let words = section.visits.iter().flat_map(move |visit| {
        visit.words.0.iter().map(move |word| (*word, section.start + visit.times[1]))
    });
    let arrivals = section.visits.windows(2).flat_map(move |leg| {
        let [departure, arrival] = [leg[0].times[1], leg[1].times[0]];
        let keys = [hash(&(route, leg[1].labels[0])), hash(&(arrival - departure))];
        keys.map(|key| (key, section.start + arrival))
    });
    legs.chain(words).chain(arrivals).chain([(hash(&(route, section.visits.len())), section.start)])
}
