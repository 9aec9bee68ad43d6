//! Decides which stop of a new route each old stop is. Bookings follow their stops.
//!
//! 1. If ids have moved from one stop to another, all ids are ignored.
//! 2. Two stops can match if they share an id, a station or a name. A visit that both routes have
//!    at the same planned time matches no other.
//! 3. If the sequence of stops is unchanged, each keeps its index.
//! 4. Otherwise the pairs with the highest total [weight](Visit::weight) that keep their order win.
//! 5. A remaining stop that each route has exactly once matches out of order.
//!
//! The result is replicated state, so it must not depend on how a diff library breaks ties.
//!
//! # Example
//! A shuttle calls at Airport 8:00, Centre 8:30, Airport 9:00 and Centre 9:30, and its first round
//! is removed. By their times, the last two stops become 0 and 1. Ann keeps 1A from 9:00. Bob had
//! 1A from 8:00, and his booking does not fit.

use std::collections::BTreeMap;

use proto::ids::Timestamp;
use unicode_normalization::UnicodeNormalization as _;

use crate::seat_map::model::{Route, Stop};

/// Larger differences between planned times count as equal: about half a year.
const MAX_DISTANCE_S: u64 = 1 << 24;

/// The weight of a match by name. It exceeds the distances of all stops together.
const MATCH_WEIGHT: u64 = 1 << 40;

/// A stop with its texts numbered, so that all pairs can be compared cheaply.
struct Visit {
    id: Option<usize>,
    station: Option<usize>,
    name: usize,
    arrival: Option<Timestamp>,
    departure: Option<Timestamp>,
}

impl Visit {
    /// Timetables switch between naming a station and naming its platforms.
    fn shares_id(&self, other: &Self) -> bool {
        let is_shared = |id: Option<usize>| id.is_some() && (id == other.id || id == other.station);
        is_shared(self.id) || is_shared(self.station)
    }

    fn is_same_stop(&self, other: &Self) -> bool {
        self.name == other.name || self.shares_id(other)
    }

    /// Whether it is the same stop at the same planned time.
    fn is_same_visit(&self, other: &Self) -> bool {
        let same_arrival = self.arrival.is_some() && self.arrival == other.arrival;
        let same_departure = self.departure.is_some() && self.departure == other.departure;
        (same_arrival || same_departure) && self.is_same_stop(other)
    }

    /// Ids outweigh names, then the nearer time wins, then the same platform.
    fn weight(&self, other: &Self) -> u64 {
        let identity = if self.shares_id(other) { 2 * MATCH_WEIGHT } else { MATCH_WEIGHT };
        let distance_s = match (self.time(), other.time()) {
            (Some(own), Some(other)) => own.as_unix_ms().abs_diff(other.as_unix_ms()) / 1000,
            _ => 0,
        };
        let same_platform = u64::from(self.id == other.id);
        // The distance is doubled, so that one second outweighs the platform.
        identity - 2 * distance_s.min(MAX_DISTANCE_S) + same_platform
    }

    fn time(&self) -> Option<Timestamp> {
        self.departure.or(self.arrival)
    }
}

/// The new index of each old stop.
pub(crate) fn by_identity(old: Route<'_>, new: Route<'_>) -> Vec<Option<u16>> {
    let mut numbers = BTreeMap::new();
    let mut old = visits(old, &mut numbers);
    let new = visits(new, &mut numbers);
    if has_reassigned_ids(&old, &new) || has_reassigned_ids(&new, &old) {
        for visit in &mut old {
            visit.id = None;
            visit.station = None;
        }
    }

    let is_in_new = has_same_visit(&old, &new);
    let is_in_old = has_same_visit(&new, &old);
    let may_match = |i: usize, j: usize| {
        // If the trip calls at a stop twice, a booking must not pass to the other visit.
        if is_in_new[i] || is_in_old[j] {
            old[i].is_same_visit(&new[j])
        } else {
            old[i].is_same_stop(&new[j])
        }
    };

    // The exception is an unchanged sequence: a shuttle can be late by exactly one round.
    let keeps_index = |i: usize| old[i].name == new[i].name || may_match(i, i);
    let is_unchanged = old.len() == new.len() && (0..old.len()).all(keeps_index);
    if is_unchanged {
        return (0..old.len() as u16).map(Some).collect();
    }

    let weight = |i, j| if may_match(i, j) { Some(old[i].weight(&new[j])) } else { None };
    let mut matched = align(old.len(), new.len(), weight);
    // A stop that each list has once cannot be confused, so it can also change its place.
    for (i, found) in matched.iter_mut().enumerate() {
        if found.is_none()
            && let Some(j) = only_visit(&new, &old[i])
            && only_visit(&old, &new[j]) == Some(i)
        {
            *found = Some(j as u16);
        }
    }
    matched
}

/// For each of `these`, whether `those` have the same stop at the same time.
fn has_same_visit(these: &[Visit], those: &[Visit]) -> Vec<bool> {
    these.iter().map(|one| those.iter().any(|other| one.is_same_visit(other))).collect()
}

/// Whether a stop has another id in `those`, and its own id belongs to another stop there. The ids
/// then say nothing about the remaining stops either.
fn has_reassigned_ids(these: &[Visit], those: &[Visit]) -> bool {
    these.iter().any(|one| {
        let id_has_another_name =
            those.iter().any(|other| other.name != one.name && other.shares_id(one));
        if !id_has_another_name {
            return false;
        }
        // If its name is gone, the stop was only renamed.
        let Some(namesake) = those.iter().find(|other| other.name == one.name) else {
            return false;
        };
        // Several stops can have one name, and the id of any of them will do.
        let name_keeps_its_id =
            these.iter().any(|own| own.name == namesake.name && own.shares_id(namesake));
        !name_keeps_its_id
    })
}

/// The index of a stop that the list has exactly once.
fn only_visit(visits: &[Visit], stop: &Visit) -> Option<usize> {
    let mut found = (0..visits.len()).filter(|&index| visits[index].is_same_stop(stop));
    let first = found.next()?;
    let second = found.next();
    if second.is_none() { Some(first) } else { None }
}

/// The rule before cluster version 4: the longest common subsequence of the names.
pub(super) fn by_name(old: &[Stop], new: &[Stop]) -> Vec<Option<u16>> {
    align(old.len(), new.len(), |i, j| if old[i].name == new[j].name { Some(1) } else { None })
}

fn visits(route: Route<'_>, numbers: &mut BTreeMap<String, usize>) -> Vec<Visit> {
    let mut number = |text: &str| {
        let next = numbers.len();
        *numbers.entry(text.nfc().collect()).or_insert(next)
    };
    let visit = |(index, stop): (usize, &Stop)| {
        let details = route.details.stop(index);
        let id = if details.id.is_empty() { None } else { Some(number(&details.id)) };
        let station =
            if details.station.is_empty() { None } else { Some(number(&details.station)) };
        let name = number(&stop.name);
        Visit { id, station, name, arrival: stop.arrives_at, departure: stop.departs_at }
    };
    route.stops.iter().enumerate().map(visit).collect()
}

/// The order-preserving pairs with the highest total weight. Earlier pairs win ties.
fn align(old: usize, new: usize, weight: impl Fn(usize, usize) -> Option<u64>) -> Vec<Option<u16>> {
    // `best[i][j]` is the total for the old stops from `i` and the new ones from `j`.
    let mut best = vec![vec![0; new + 1]; old + 1];
    for i in (0..old).rev() {
        for j in (0..new).rev() {
            let paired = weight(i, j).map_or(0, |weight| weight + best[i + 1][j + 1]);
            best[i][j] = paired.max(best[i + 1][j]).max(best[i][j + 1]);
        }
    }
    let mut matched = vec![None; old];
    let mut i = 0;
    let mut j = 0;
    while i < old && j < new {
        let is_best_pair = weight(i, j).is_some_and(|it| it + best[i + 1][j + 1] == best[i][j]);
        if is_best_pair {
            matched[i] = Some(j as u16);
            i += 1;
            j += 1;
        } else if best[i + 1][j] >= best[i][j + 1] {
            i += 1;
        } else {
            j += 1;
        }
    }
    matched
}
