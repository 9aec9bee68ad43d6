//! Matches trips whose stops or times have changed. A pair must be clearly better than every other
//! pair of its trip or its departure; otherwise both are ambiguous.
//!
//! 1. A trip and a departure form a pair if they share most stops at nearby times. With the same
//!    id, two stops at any time are enough, or one on the same route if an end stays.
//! 2. A pair is *certain* if its retiming is within the limit for its id and route.
//! 3. A certain pair that beats all its open rivals is matched, which closes them.
//! 4. A pair that is left makes its live trip ambiguous, if it is certain or the trip needs the
//!    operator's confirmation.
//!
//! For example, a trip with seat 1A booked leaves at 10:00, and the publisher renumbers its route.
//! With departures at 10:02 and 10:10, it matches the first, which is five times as close. With
//! departures at 10:02 and 10:04, it is ambiguous.

use std::collections::{HashMap, HashSet};

use jiff::civil::Date;

use super::neighbours::Neighbours;
use super::{Filter, Indexed, Match, Matcher};
use crate::names::split_key;
use crate::sync::departure::Departure;
use crate::sync::survey::OnSale;

/// A departure with another id is compared with a trip within this time.
pub(super) const WINDOW_S: i64 = 30 * 60;

/// The largest retiming that needs no confirmation: with another id, with another start in
/// `frequencies.txt`, and with the same id and route.
pub(in crate::sync) const MAX_SHIFT_S: i64 = 15 * 60;
const MAX_FREQUENCY_SHIFT_S: i64 = 10 * 60;
const MAX_SAME_ID_SHIFT_S: i64 = 3 * 3600;

/// The largest delay by the operator that is considered for a trip without the feed's times.
const MAX_DELAY_S: i64 = 3 * 3600;

/// An added or removed stop weighs as much as this retiming.
const CHANGED_STOP_S: i64 = 5 * 60;

/// A pair is clearly better than one with this multiple of its distance.
pub(in crate::sync) const CLEAR_FACTOR: i64 = 3;

/// Only a pair within this distance overrides an id that looks stable.
const MAX_OVERRIDE_S: i64 = 5 * 60;

/// A trip and a departure that may be the same.
struct Pair {
    trip: usize,
    departure: usize,
    /// The mean retiming plus the weight of changed stops, in seconds.
    distance: i64,
    /// Similar enough to be matched if nothing competes.
    certain: bool,
    same_route: bool,
    same_title: bool,
    same_id: bool,
    /// The id is the same, and its [`Series`] has kept all its ids in their order.
    stable_id: bool,
}

impl Pair {
    fn beats(&self, other: &Self) -> bool {
        // A departure with another route and another id only resembles the trip.
        let is_other_unrelated = !other.same_route && !other.same_id;
        if is_other_unrelated {
            return true;
        }
        // Publishers reuse ids, so even one that looks stable yields to nearly the same times.
        let may_override = !other.stable_id || self.distance <= MAX_OVERRIDE_S;
        if may_override && self.is_clearly_closer(other) {
            return true;
        }
        if self.stable_id {
            return !other.is_clearly_closer(self);
        }
        // The id counts before the title, and neither outweighs a greater distance.
        let has_more_evidence = (self.same_id, self.same_title) > (other.same_id, other.same_title);
        has_more_evidence && self.distance <= other.distance
    }

    fn is_clearly_closer(&self, other: &Self) -> bool {
        self.distance < other.distance && self.distance * CLEAR_FACTOR <= other.distance
    }
}

/// How reliable the publisher's trip ids are.
#[derive(Default)]
struct IdHistory<'a> {
    /// The keys of each [`Series`] that has kept all of them in their order.
    stable: HashSet<&'a str>,
    /// The routes with a trip that has another id than at the last sync, and than at its import.
    renumbered_now: HashSet<u64>,
    renumbered_ever: HashSet<u64>,
}

impl IdHistory<'_> {
    /// Whether the trip's id dates from before a renumbering of its route.
    fn may_be_reused(&self, trip: &OnSale) -> bool {
        let Departure { key, route, .. } = &trip.departure;
        let has_id_of_its_import = trip.id.as_str() == key;
        self.renumbered_now.contains(route)
            || (has_id_of_its_import && self.renumbered_ever.contains(route))
    }
}

impl Matcher<'_> {
    pub(super) fn pair_similar(&mut self, filter: Filter) {
        let Some((trips, departures)) = self.remaining(filter) else { return };
        let pairs = self.find_pairs(&trips, &departures);
        let mut of_trips = vec![Vec::new(); self.trips.len()];
        let mut of_departures = vec![Vec::new(); self.departures.len()];
        for (at, pair) in pairs.iter().enumerate() {
            of_trips[pair.trip].push(at);
            of_departures[pair.departure].push(at);
        }
        let rivals = |at: usize| {
            let all = of_trips[pairs[at].trip].iter().chain(&of_departures[pairs[at].departure]);
            all.copied().filter(move |other| *other != at)
        };
        let mut open = vec![true; pairs.len()];
        let mut pending = Vec::from_iter(0..pairs.len());
        while let Some(at) = pending.pop() {
            let pair = &pairs[at];
            if !open[at] || !pair.certain {
                continue;
            }
            let beats_open_rivals = rivals(at).all(|it| !open[it] || pair.beats(&pairs[it]));
            if !beats_open_rivals {
                continue;
            }
            self.pair(pair.trip, pair.departure);
            open[at] = false;
            for beaten in rivals(at) {
                if open[beaten] {
                    open[beaten] = false;
                    // Its other rivals may be the best now.
                    pending.extend(rivals(beaten));
                }
            }
        }
        for (pair, _) in pairs.iter().zip(open).filter(|(_, open)| *open) {
            let trip = &self.trips[pair.trip];
            // An open trip without sales can be replaced by a departure that only resembles it.
            if !trip.cancelled && (pair.certain || trip.needs_confirmation()) {
                self.matches.of_trips[pair.trip].add_candidate(pair.departure);
                self.matches.of_departures[pair.departure].add_candidate(pair.trip);
            }
        }
    }

    fn find_pairs(&self, trips: &Indexed<'_>, departures: &Indexed<'_>) -> Vec<Pair> {
        let by_key: HashMap<_, _> = departures.iter().map(|(at, it)| (&it.key, *at)).collect();
        let mut found = Vec::new();
        // Lookups are bounded, so only both directions reach every member of a large group.
        let index = Neighbours::new(departures);
        for &(trip, old) in trips {
            let window_s =
                if self.trips[trip].published.is_some() { WINDOW_S } else { MAX_DELAY_S };
            let near = index.near(old, window_s).into_iter().chain(by_key.get(&old.key).copied());
            found.extend(near.map(|departure| (trip, departure)));
        }
        drop(index);
        let index = Neighbours::new(trips);
        for &(departure, new) in departures {
            found.extend(index.near(new, WINDOW_S).into_iter().map(|trip| (trip, departure)));
        }
        found.sort_unstable();
        found.dedup();
        let before = ids_by_series(trips);
        let after = ids_by_series(departures);
        let stable = before.into_iter().filter(|(series, ids)| after.get(series) == Some(ids));
        let stable = stable.flat_map(|(_, ids)| ids).collect();
        let mut ids = IdHistory { stable, ..IdHistory::default() };
        for (trip, found) in self.trips.iter().zip(&self.matches.of_trips) {
            if let Match::One(at) = found {
                let Departure { key, route, .. } = &self.departures[*at];
                if trip.departure.key != *key {
                    ids.renumbered_now.insert(*route);
                }
                if trip.id.as_str() != key {
                    ids.renumbered_ever.insert(*route);
                }
            }
        }
        found
            .into_iter()
            .filter_map(|(trip, departure)| self.compare(trip, departure, &ids))
            .collect()
    }

    /// `None` if the two are different departures.
    fn compare(&self, trip: usize, departure: usize, ids: &IdHistory<'_>) -> Option<Pair> {
        let on_sale = &self.trips[trip];
        let old = &on_sale.departure;
        let new = &self.departures[departure];
        let same_id = old.key == new.key;
        let same_route = old.route == new.route;
        let lengths = [old, new].map(|it| it.pattern.visits.len());
        // A trip without the feed's times is compared by its own, which the operator may have
        // delayed.
        let may_be_delayed = on_sale.published.is_none()
            && same_route
            && old.times == new.times
            && new.start < old.start;
        let common_stops = |window_s| old.section().common_stops(new.section(), window_s);
        let mut shifts = common_stops(if may_be_delayed { MAX_DELAY_S } else { WINDOW_S });
        let is_similar = if same_id {
            let at_any_time = common_stops(i64::MAX);
            let keeps_an_end = same_route && !shifts.is_empty() && share_an_end(old, new);
            if at_any_time.len() > shifts.len() {
                shifts = at_any_time;
            }
            shifts.len() >= 2 || keeps_an_end
        } else {
            2 * shifts.len() > lengths[0].min(lengths[1])
        };
        if !is_similar {
            return None;
        }
        let total = shifts.iter().map(|it| it.shift_s).fold(0, i64::saturating_add);
        let shift = total / shifts.len() as i64;
        let has_no_booking_to_move = !on_sale.has_sales && !on_sale.cancelled;
        // An id that survives a renumbering of its route does not prove a delay.
        let is_id_reliable = same_id && same_route && !ids.may_be_reused(on_sale);
        let certain = if same_id && has_no_booking_to_move {
            true
        } else if is_id_reliable {
            shift <= MAX_SAME_ID_SHIFT_S
        } else if !same_id && same_route && old.has_frequency() {
            shift <= MAX_FREQUENCY_SHIFT_S
        } else if same_id || same_route {
            shift <= MAX_SHIFT_S
        } else {
            // Trains of other routes often follow each other over the same stops. Only the same
            // times, or a route that the publisher has renamed, leave a doubt.
            let may_be_same = shift == 0 || old.route == 0;
            if !may_be_same {
                return None;
            }
            false
        };
        let stable_id =
            same_id && certain && shift <= MAX_SAME_ID_SHIFT_S && ids.stable.contains(&*old.key);
        let changed_stops = (lengths[0] + lengths[1] - 2 * shifts.len()) as i64;
        Some(Pair {
            trip,
            departure,
            distance: shift + changed_stops * CHANGED_STOP_S,
            certain,
            same_route,
            same_title: old.title == new.title,
            same_id,
            stable_id,
        })
    }
}

fn share_an_end(old: &Departure, new: &Departure) -> bool {
    let old = &old.pattern.visits;
    let new = &new.pattern.visits;
    old[0].same_stop(&new[0]) || old[old.len() - 1].same_stop(&new[new.len() - 1])
}

/// The departures of one route from one stop on one day.
type Series = (u64, u64, Option<Date>);

/// The keys of each series, in the order of departure.
fn ids_by_series<'a>(departures: &Indexed<'a>) -> HashMap<Series, Vec<&'a str>> {
    let mut sorted = Vec::from_iter(departures.iter().map(|(_, departure)| *departure));
    sorted.sort_unstable_by_key(|it| (it.start, &it.key));
    let mut series = HashMap::<_, Vec<_>>::new();
    for it in sorted {
        let day = split_key(&it.key).map(|(_, day)| day);
        series.entry((it.route, it.pattern.visits[0].labels[0], day)).or_default().push(&*it.key);
    }
    series
}
