//! Finds a trip's stops in a new list of stops.
//!
//! The result is replicated state, so it must not depend on how a diff library breaks ties.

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
        let is_simultaneous = self.arrival.is_some() && self.arrival == other.arrival
            || self.departure.is_some() && self.departure == other.departure;
        is_simultaneous && self.is_same_stop(other)
    }

    /// Ids outweigh names, then the nearer time wins, then the same platform.
    fn weight(&self, other: &Self) -> u64 {
        let times = self.departure.or(self.arrival).zip(other.departure.or(other.arrival));
        let distance_s = times.map_or(0, |(a, b)| a.as_unix_ms().abs_diff(b.as_unix_ms()) / 1000);
        (MATCH_WEIGHT << u32::from(self.shares_id(other))) - 2 * distance_s.min(MAX_DISTANCE_S)
            + u64::from(self.id == other.id)
    }
}

/// The new index of each old stop.
pub(super) fn by_identity(old: Route<'_>, new: Route<'_>) -> Vec<Option<u16>> {
    let mut numbers = BTreeMap::new();
    let [mut old, new] = [old, new].map(|route| visits(route, &mut numbers));
    if has_reassigned_ids(&old, &new) || has_reassigned_ids(&new, &old) {
        old.iter_mut().for_each(|visit| (visit.id, visit.station) = (None, None));
    }
    // A visit that both lists have at the same time matches no other.
    let [in_new, in_old] = [(&old, &new), (&new, &old)].map(|(these, those)| {
        Vec::from_iter(these.iter().map(|one| those.iter().any(|other| one.is_same_visit(other))))
    });
    let may_match = |i: usize, j: usize| match in_new[i] || in_old[j] {
        true => old[i].is_same_visit(&new[j]),
        false => old[i].is_same_stop(&new[j]),
    };
    // The exception is an unchanged sequence: a shuttle can be late by exactly one round.
    let is_unchanged = |i: usize| old[i].name == new[i].name || may_match(i, i);
    if old.len() == new.len() && (0..old.len()).all(is_unchanged) {
        return (0..old.len() as u16).map(Some).collect();
    }
    let mut matched =
        align(old.len(), new.len(), |i, j| may_match(i, j).then(|| old[i].weight(&new[j])));
    // A stop that each list has once can also change its place in the order.
    for (i, found) in matched.iter_mut().enumerate().filter(|(_, found)| found.is_none()) {
        let moved = only_visit(&new, &old[i]).filter(|&j| only_visit(&old, &new[j]) == Some(i));
        *found = moved.map(|j| j as u16);
    }
    matched
}

/// Whether a stop has another id in `those`, and its own id belongs to another stop there. The ids
/// then say nothing about the remaining stops either.
fn has_reassigned_ids(these: &[Visit], those: &[Visit]) -> bool {
    these.iter().any(|one| {
        let is_renumbered =
            |other: &Visit| !these.iter().any(|own| own.name == other.name && own.shares_id(other));
        those.iter().any(|other| other.name != one.name && other.shares_id(one))
            && those.iter().find(|other| other.name == one.name).is_some_and(is_renumbered)
    })
}

/// The index of a stop that the list has exactly once.
fn only_visit(visits: &[Visit], stop: &Visit) -> Option<usize> {
    let mut found = (0..visits.len()).filter(|&index| visits[index].is_same_stop(stop));
    found.next().filter(|_| found.next().is_none())
}

/// The rule before cluster version 4: the longest common subsequence of the names.
pub(super) fn by_name(old: &[Stop], new: &[Stop]) -> Vec<Option<u16>> {
    align(old.len(), new.len(), |i, j| (old[i].name == new[j].name).then_some(1))
}

fn visits(route: Route<'_>, numbers: &mut BTreeMap<String, usize>) -> Vec<Visit> {
    let mut number = |text: &str| {
        let next = numbers.len();
        *numbers.entry(text.nfc().collect()).or_insert(next)
    };
    let visit = |(index, stop): (usize, &Stop)| {
        let details = route.details.stop(index);
        let [id, station] =
            [&details.id, &details.station].map(|id| (!id.is_empty()).then(|| number(id)));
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
    let (mut matched, mut i, mut j) = (vec![None; old], 0, 0);
    while i < old && j < new {
        if weight(i, j).is_some_and(|weight| weight + best[i + 1][j + 1] == best[i][j]) {
            matched[i] = Some(j as u16);
            (i, j) = (i + 1, j + 1);
        } else if best[i + 1][j] >= best[i][j + 1] {
            i += 1;
        } else {
            j += 1;
        }
    }
    matched
}
