//! Relates the stops of a departure to those of its trip on sale.
//!
//! A booking follows its stops, so a wrong pair would move it to another place.
//!
//! 1. A stop whose name is gone takes the name that its code or coordinates have in the feed.
//! 2. If the names are then the same and in the same order, the stops pair by position.
//! 3. Otherwise they pair in order by name or id. Once one id has passed to another place, only
//!    names count.
//! 4. A stop that is left over is removed or added. With `--rename-stops`, an added stop that may
//!    be the new name of a removed one pairs with it.
//!
//! For example, a trip calls at Cologne, Aachen and Liège, and seat 1A is booked to Aachen. The
//! feed now calls that stop Aachen Hbf. With the same id, the stops pair and 1A stays booked. With
//! another id and no code or coordinates, they pair only with `--rename-stops`.

use std::collections::HashMap;

use client_sdk::pb;

use super::stop_names::{StopNames, are_related};
use crate::TripInstance;
use crate::names::stop_key;

pub(super) fn to_wire(instance: &TripInstance) -> Vec<pb::Stop> {
    let ms = |time: Option<i64>| time.and_then(|ms| u64::try_from(ms).ok()).unwrap_or(0);
    let stops = instance.stops.iter().map(|call| pb::Stop {
        name: call.name.to_string(),
        id: stop_key(&call.stop_id),
        station: stop_key(&call.station),
        platform: call.platform.to_string(),
        arrival_ms: ms(call.arrival_ms),
        departure_ms: ms(call.departure_ms),
        no_boarding: !call.boarding,
        no_alighting: !call.alighting,
        ..Default::default()
    });
    stops.collect()
}

/// Removes ids, stations and platforms.
pub(super) fn clear_ids(stops: &mut [pb::Stop]) {
    for stop in stops {
        stop.id.clear();
        stop.station.clear();
        stop.platform.clear();
    }
}

pub(super) fn is_served(stop: &pb::Stop) -> bool {
    !(stop.no_boarding && stop.no_alighting)
}

/// Forbids boarding and alighting at the stops with these indexes.
pub(super) fn close(stops: &mut [pb::Stop], indexes: &[usize]) {
    for (at, stop) in stops.iter_mut().enumerate() {
        if indexes.contains(&at) {
            stop.no_boarding = true;
            stop.no_alighting = true;
        }
    }
}

fn share_id(a: &pb::Stop, b: &pb::Stop) -> bool {
    [&a.id, &a.station].iter().any(|id| !id.is_empty() && [&b.id, &b.station].contains(id))
}

pub(super) fn share_time(a: &pb::Stop, b: &pb::Stop) -> bool {
    let times = [(a.arrival_ms, b.arrival_ms), (a.departure_ms, b.departure_ms)];
    times.iter().any(|&(a, b)| a != 0 && a == b)
}

/// The index of the stop with the id of `visit` and one of its times.
pub(super) fn find_visit(stops: &[pb::Stop], visit: &pb::Stop) -> Option<usize> {
    stops.iter().position(|it| it.id == visit.id && share_time(it, visit))
}

fn has_name(stops: &[pb::Stop], stop: &pb::Stop) -> bool {
    stops.iter().any(|it| it.name == stop.name)
}

/// Which stop of the trip each stop of its departure is.
#[derive(Default)]
pub(super) struct StopMatch {
    /// The old index of each new stop, for those that keep their order.
    pub(super) indexes: Vec<Option<usize>>,
    /// The old and new indexes that only `rename_stops` would pair.
    pub(super) possible_renames: Vec<(usize, usize)>,
    /// The node is to match the stops by position.
    pub(super) by_position: bool,
    /// The feed's ids would make the node pair other stops.
    needs_old_ids: bool,
}

impl StopMatch {
    /// `recognized` has the `old` stops as the feed would name them.
    pub(super) fn new(
        old: &[pb::Stop],
        recognized: &[pb::Stop],
        new: &[pb::Stop],
        names: &StopNames,
        rename: bool,
    ) -> Self {
        let known = |needs_id: bool| {
            Vec::from_iter(old.iter().zip(recognized).map(|(was, is)| {
                let keeps_name = has_name(new, was);
                let lacks_needed_id = needs_id && was.id.is_empty();
                if keeps_name || lacks_needed_id { was.clone() } else { is.clone() }
            }))
        };
        if known(false) == old {
            return Self::by_ids_and_names(old, new, names, rename);
        }
        let matched = Self::by_ids_and_names(&known(false), new, names, rename);
        // The node knows no codes or coordinates, so it must be told how to pair the stops.
        let keeps_all_positions = matched.indexes.iter().copied().eq((0..old.len()).map(Some));
        if keeps_all_positions {
            return Self { by_position: true, needs_old_ids: false, ..matched };
        }
        // Without positions, only an old id can tell the node of a new name.
        Self { needs_old_ids: true, ..Self::by_ids_and_names(&known(true), new, names, rename) }
    }

    fn by_ids_and_names(
        old: &[pb::Stop],
        new: &[pb::Stop],
        names: &StopNames,
        rename: bool,
    ) -> Self {
        let in_order = || (0..new.len()).map(Some).collect();
        let has_same_names =
            old.iter().map(|stop| &stop.name).eq(new.iter().map(|stop| &stop.name));
        if has_same_names {
            return Self { indexes: in_order(), ..Self::default() };
        }
        let lists = StopLists { old, new, names };
        // After one reused id, the others prove nothing either.
        let reused = old.iter().any(|was| new.iter().any(|is| lists.is_reassigned(was, is)));
        let same =
            |was: &pb::Stop, is: &pb::Stop| was.name == is.name || (!reused && share_id(was, is));
        let indexes = align(old, new, same);
        // A position identifies a stop only if every known stop has kept its own.
        let by_position = old.len() == new.len()
            && indexes.iter().enumerate().all(|(at, found)| match found {
                Some(found) => *found == at,
                None => lists.may_be_renamed(&old[at], &new[at]),
            });
        // Otherwise the time and the name must show it, and the node needs an old id to pair by.
        let is_renamed = |was: &pb::Stop, is: &pb::Stop| {
            !was.id.is_empty()
                && share_time(was, is)
                && are_related(&was.name, &is.name)
                && lists.may_be_renamed(was, is)
        };
        let renamed = if by_position {
            in_order()
        } else {
            align(old, new, |was, is| same(was, is) || is_renamed(was, is))
        };
        let added = (0..new.len()).filter(|at| indexes[*at].is_none());
        let possible_renames = Vec::from_iter(added.filter_map(|at| Some((renamed[at]?, at))));
        if rename && !possible_renames.is_empty() {
            return Self {
                indexes: renamed,
                by_position,
                needs_old_ids: !by_position,
                ..Self::default()
            };
        }
        Self { indexes, possible_renames, by_position: false, needs_old_ids: reused }
    }

    /// The new stops, with ids that make the node pair them in the same way.
    pub(super) fn for_update(&self, old: &[pb::Stop], new: &[pb::Stop]) -> Vec<pb::Stop> {
        let mut stops = new.to_vec();
        if self.needs_old_ids {
            for (stop, at) in stops.iter_mut().zip(&self.indexes) {
                let was = at.map(|at| &old[at]);
                stop.id = was.map(|was| was.id.clone()).unwrap_or_default();
                stop.station = was.map(|was| was.station.clone()).unwrap_or_default();
            }
        }
        stops
    }

    /// The new name of each renamed stop, by its old index.
    pub(super) fn new_names<'a>(
        &self,
        old: &[pb::Stop],
        new: &'a [pb::Stop],
    ) -> HashMap<usize, &'a str> {
        let pairs = self.indexes.iter().zip(new).filter_map(|(at, is)| Some(((*at)?, &*is.name)));
        pairs.filter(|(at, name)| old[*at].name != *name).collect()
    }

    /// The old and the new index of each stop that both lists have.
    pub(super) fn pairs(&self) -> impl Iterator<Item = (usize, usize)> {
        self.indexes.iter().enumerate().filter_map(|(new, old)| Some(((*old)?, new)))
    }

    /// The indexes of the served stops before the first and after the last one that the trip
    /// already serves.
    pub(super) fn new_ends(&self, old: &[pb::Stop], new: &[pb::Stop]) -> Vec<usize> {
        let is_kept = |at: &Option<usize>| at.is_some_and(|at| is_served(&old[at]));
        let kept =
            self.indexes.iter().position(is_kept).zip(self.indexes.iter().rposition(is_kept));
        let is_on_new_end = |at: usize| kept.is_none_or(|(first, last)| at < first || at > last);
        (0..new.len()).filter(|&at| is_on_new_end(at) && is_served(&new[at])).collect()
    }

    /// Copies the expected times whose planned time stays.
    pub(super) fn keep_expected_times(&self, old: &[pb::Stop], new: &mut [pb::Stop]) {
        for (at, stop) in self.indexes.iter().zip(new) {
            let Some(was) = at.map(|at| &old[at]) else { continue };
            if was.arrival_ms == stop.arrival_ms {
                stop.expected_arrival_ms = was.expected_arrival_ms;
            }
            if was.departure_ms == stop.departure_ms {
                stop.expected_departure_ms = was.expected_departure_ms;
            }
        }
    }
}

struct StopLists<'a> {
    old: &'a [pb::Stop],
    new: &'a [pb::Stop],
    names: &'a StopNames,
}

impl StopLists<'_> {
    /// Whether the publisher has given the id of `was` to another place, `is`.
    fn is_reassigned(&self, was: &pb::Stop, is: &pb::Stop) -> bool {
        if was.name == is.name || !share_id(was, is) {
            return false;
        }
        let has_other_id = |stop: &pb::Stop, own: &[pb::Stop], others: &[pb::Stop]| {
            let mut named = others.iter().filter(|other| other.name == stop.name);
            named.any(|other| !own.iter().any(|it| it.name == other.name && share_id(it, other)))
        };
        // One of the names is in both lists under different ids, so the ids have moved.
        if has_other_id(was, self.old, self.new) || has_other_id(is, self.new, self.old) {
            return true;
        }
        // A longer or shorter form of the name, under the same id, is the same place.
        if are_related(&was.name, &is.name) {
            return false;
        }
        self.names.are_distinct(&was.name, &is.name) || self.has_better_match(was, is)
    }

    /// Whether no known name or time contradicts that `is` is `was` under a new name.
    fn may_be_renamed(&self, was: &pb::Stop, is: &pb::Stop) -> bool {
        if has_name(self.new, was) || has_name(self.old, is) {
            return false;
        }
        if are_related(&was.name, &is.name) {
            return true;
        }
        // Several places can have one name, so the operator may confirm an id.
        let is_elsewhere = self.names.are_distinct(&was.name, &is.name) && !share_id(was, is);
        !is_elsewhere && !self.has_better_match(was, is)
    }

    /// Whether the two differ in time, and another new name has the time or the words of `was`.
    fn has_better_match(&self, was: &pb::Stop, is: &pb::Stop) -> bool {
        let resembles = |it: &pb::Stop| share_time(was, it) || are_related(&was.name, &it.name);
        !share_time(was, is) && self.new.iter().any(|it| resembles(it) && !has_name(self.old, it))
    }
}

/// The old index of each new stop. Times decide between visits of one stop.
fn align(
    old: &[pb::Stop],
    new: &[pb::Stop],
    same: impl Fn(&pb::Stop, &pb::Stop) -> bool,
) -> Vec<Option<usize>> {
    let weight = |was: &pb::Stop, is: &pb::Stop| {
        if same(was, is) { 1 + u16::from(share_time(was, is)) } else { 0 }
    };
    align_by_weight(old, new, weight)
}

/// The old index of each new item, in the heaviest pairing that keeps their order. Items with the
/// weight 0 do not pair.
pub(super) fn align_by_weight<Old, New>(
    old: &[Old],
    new: &[New],
    weight: impl Fn(&Old, &New) -> u16,
) -> Vec<Option<usize>> {
    // `best[i][j]` is the weight of the heaviest common subsequence of `old[i..]` and `new[j..]`.
    let mut best = vec![vec![0_u16; new.len() + 1]; old.len() + 1];
    for (i, was) in old.iter().enumerate().rev() {
        for (j, is) in new.iter().enumerate().rev() {
            let paired = weight(was, is) + best[i + 1][j + 1];
            best[i][j] = paired.max(best[i + 1][j]).max(best[i][j + 1]);
        }
    }
    let mut indexes = vec![None; new.len()];
    let mut i = 0;
    let mut j = 0;
    while best[i][j] > 0 {
        if best[i][j] == best[i + 1][j] {
            i += 1;
        } else if best[i][j] == best[i][j + 1] {
            j += 1;
        } else {
            indexes[j] = Some(i);
            i += 1;
            j += 1;
        }
    }
    indexes
}
