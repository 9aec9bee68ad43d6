//! The route, stops and times of a departure, as hashes. An import keeps one for every trip.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use client_sdk::{pb, source_tag};
use serde::{Deserialize, Serialize};

use super::difference::normalized;
use super::hash;
use super::source_key::SourceKey;
use super::stop_names::Words;
use super::stops::is_served;
use crate::Feed;
use crate::names::stop_key;

pub(super) struct Departure {
    /// Its key in the feed.
    pub(super) key: String,
    pub(super) title: u64,
    /// The present name of its route, or 0. Publishers change route ids more often than names.
    pub(super) route: u64,
    pub(super) route_id: u64,
    /// Unix seconds.
    pub(super) start: i64,
    /// See [`Schedule::times`].
    pub(super) times: u64,
    pub(super) pattern: Arc<Pattern>,
}

/// The planned times of a departure.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(super) struct Schedule {
    /// Unix seconds.
    pub(super) start: i64,
    /// The hash of all times, counted from the start. It is stored, so it must not change.
    pub(super) times: u64,
}

impl Schedule {
    pub(super) fn of(stops: &[pb::Stop]) -> Self {
        let start = seconds(&stops[0])[1];
        let times = stops.iter().flat_map(seconds).map(|time| (time - start).to_le_bytes());
        Self { start, times: xxhash_rust::xxh3::xxh3_64(Vec::from_iter(times).as_flattened()) }
    }
}

/// Consecutive visits of a departure.
#[derive(Clone, Copy)]
pub(super) struct Section<'a> {
    /// The start of the whole departure.
    pub(super) start: i64,
    pub(super) visits: &'a [Visit],
}

/// A visit that another section also has.
pub(super) struct CommonStop {
    pub(super) index: usize,
    pub(super) shift_s: i64,
}

impl Section<'_> {
    /// Each pair of consecutive visits.
    pub(super) fn legs(self) -> impl Iterator<Item = Self> {
        self.visits.windows(2).map(move |visits| Self { visits, ..self })
    }

    /// The stops that both visit in the same order, at most `window_s` apart.
    pub(super) fn common_stops(self, other: Section<'_>, window_s: i64) -> Vec<CommonStop> {
        self.common_stops_by(other, window_s, Visit::same_stop)
    }

    /// The section from the first to the last stop that passengers can use.
    pub(super) fn served(self) -> Self {
        let first = self.visits.iter().position(|it| it.served).unwrap_or(0);
        let end = self.visits.iter().rposition(|it| it.served).map_or(0, |last| last + 1);
        Self { visits: &self.visits[first..end], ..self }
    }

    pub(super) fn common_stops_by(
        self,
        other: Section<'_>,
        window_s: i64,
        same: impl Fn(&Visit, &Visit) -> bool,
    ) -> Vec<CommonStop> {
        let shift = |was: &Visit, is: &Visit| {
            let of = |at: usize| (other.start + is.times[at] - self.start - was.times[at]).abs();
            of(0).min(of(1))
        };
        let mut rest = other.visits;
        let mut common = Vec::new();
        for (index, was) in self.visits.iter().enumerate() {
            let is_near = |is: &Visit| same(was, is) && shift(was, is) <= window_s;
            if let Some(at) = rest.iter().position(is_near) {
                common.push(CommonStop { index, shift_s: shift(was, &rest[at]) });
                rest = &rest[at + 1..];
            }
        }
        common
    }
}

/// Stops and travel times, shared by all departures that have them.
pub(super) struct Pattern {
    /// At least two.
    pub(super) visits: Vec<Visit>,
    /// Hashes over all visits.
    pub(super) names: u64,
    pub(super) ids: u64,
}

pub(super) struct Visit {
    /// The stop's name, id and station; 0 if absent.
    pub(super) labels: [u64; 3],
    /// The feed has none of these labels, so the stop may have been renamed.
    pub(super) unknown: bool,
    /// No trip of the feed calls at a stop of this name.
    pub(super) name_unused: bool,
    pub(super) words: Words,
    /// Passengers can board or alight.
    pub(super) served: bool,
    /// Arrival and departure, in seconds from the start.
    pub(super) times: [i64; 2],
}

impl Visit {
    pub(super) fn same_stop(&self, other: &Self) -> bool {
        self.labels.iter().zip(other.labels).any(|(own, other)| *own != 0 && *own == other)
    }

    /// Also accepts a longer or shorter form of a name that the feed no longer uses.
    pub(super) fn similar_stop(&self, other: &Self) -> bool {
        self.same_stop(other)
            || (self.name_unused || other.name_unused) && self.words.are_related(&other.words)
    }
}

impl Departure {
    pub(super) fn section(&self) -> Section<'_> {
        Section { start: self.start, visits: &self.pattern.visits }
    }

    /// Whether the key ends in a time of day.
    pub(super) fn has_frequency(&self) -> bool {
        self.key.rsplit_once('@').is_some_and(|(_, day)| day.contains('T'))
    }
}

/// The hash of a name or id, or 0 if it is empty.
pub(super) fn label(text: &str) -> u64 {
    if text.is_empty() { 0 } else { source_tag(&normalized(text)) }
}

/// Builds departures with the routes and stops of one feed.
pub(super) struct Departures {
    routes: HashSet<u64>,
    routes_by_id: HashMap<u64, u64>,
    stop_labels: HashSet<u64>,
    used_names: HashSet<u64>,
    patterns: HashMap<u64, Arc<Pattern>>,
}

impl Departures {
    pub(super) fn new(feed: &Feed) -> Self {
        let routes = feed.trips.iter().map(|trip| (source_tag(&trip.route_id), label(&trip.route)));
        let routes_by_id: HashMap<_, _> = routes.collect();
        let skipped = feed.skipped.values().map(|trip| label(&trip.route));
        let labels =
            feed.stops.iter().flat_map(|stop| [label(&stop.name), label(&stop_key(&stop.id))]);
        let used: HashSet<_> = feed.calls.iter().map(|call| call.stop as usize).collect();
        Self {
            routes: routes_by_id.values().copied().chain(skipped).collect(),
            routes_by_id,
            stop_labels: labels.collect(),
            used_names: used.into_iter().map(|at| label(&feed.stops[at].name)).collect(),
            patterns: HashMap::new(),
        }
    }

    pub(super) fn build(&mut self, key: SourceKey, title: &str, stops: &[pb::Stop]) -> Departure {
        // A title starts with the name of the route, also in trips that have no source key.
        let starts = title.rmatch_indices(' ').map(|(end, _)| &title[..end]);
        let named =
            [title].into_iter().chain(starts).map(label).find(|it| self.routes.contains(it));
        let route = named.or_else(|| self.routes_by_id.get(&key.route).copied()).unwrap_or(0);
        let Schedule { start, times } = Schedule::of(stops);
        let pattern = self.pattern(start, stops);
        Departure {
            key: key.trip,
            title: label(title),
            route,
            route_id: key.route,
            start,
            times,
            pattern,
        }
    }

    fn pattern(&mut self, start: i64, stops: &[pb::Stop]) -> Arc<Pattern> {
        let times = |stop: &pb::Stop| seconds(stop).map(|time| time - start);
        let all = Vec::from_iter(
            stops.iter().map(|it| ([&it.name, &it.id, &it.station], times(it), is_served(it))),
        );
        let pattern = self.patterns.entry(hash(&all)).or_insert_with(|| {
            let visits = Vec::from_iter(all.iter().map(|&(texts, times, served)| {
                let labels = texts.map(|text| label(text));
                let unknown = !labels.iter().any(|label| self.stop_labels.contains(label));
                let name_unused = !self.used_names.contains(&labels[0]);
                Visit { labels, unknown, name_unused, words: Words::of(texts[0]), served, times }
            }));
            let [names, ids] =
                [0, 1].map(|at| hash(&Vec::from_iter(visits.iter().map(|it| it.labels[at]))));
            Arc::new(Pattern { visits, names, ids })
        });
        pattern.clone()
    }
}

/// The planned arrival and departure. Either stands in for the other.
fn seconds(stop: &pb::Stop) -> [i64; 2] {
    let known = stop.arrival_ms.max(stop.departure_ms);
    let times = [stop.arrival_ms, stop.departure_ms].map(|ms| if ms == 0 { known } else { ms });
    times.map(|ms| (ms / 1000).cast_signed())
}
