//! An index that proposes a bounded number of departures to compare another one with.

use crate::sync::departure::{Departure, Visit};

/// Entries that one lookup returns on either side of a time.
const NEAREST: usize = 3;

/// Sorted entries: a key, a time in Unix seconds and the index of a departure.
pub(in crate::sync) struct Neighbours(Vec<(u64, i64, usize)>);

impl Neighbours {
    pub(in crate::sync) fn new(departures: &[(usize, &Departure)]) -> Self {
        let mut entries = Vec::new();
        for &(index, departure) in departures {
            let keys = keys(departure, &departure.pattern.visits);
            entries.extend(keys.map(|(key, time)| (key, time, index)));
        }
        Self::from_entries(entries)
    }

    pub(super) fn from_entries(mut entries: Vec<(u64, i64, usize)>) -> Self {
        entries.sort_unstable();
        Self(entries)
    }

    /// The departures closest in time that share the route and a stop with `departure`, or all its
    /// stops.
    pub(in crate::sync) fn near(&self, departure: &Departure, window_s: i64) -> Vec<usize> {
        let visits = &departure.pattern.visits;
        let probes = [0, visits.len() / 2, visits.len() - 1].map(|at| &visits[at]);
        self.lookup(keys(departure, probes), window_s)
    }

    /// The indexes of the entries that are closest to each key and time.
    pub(super) fn lookup(
        &self,
        keys: impl Iterator<Item = (u64, i64)>,
        window_s: i64,
    ) -> Vec<usize> {
        let mut found = Vec::new();
        for (key, time) in keys {
            let at = self.0.partition_point(|entry| (entry.0, entry.1) < (key, time));
            let around = &self.0[at.saturating_sub(NEAREST)..self.0.len().min(at + NEAREST)];
            let near = around.iter().filter(|it| it.0 == key && (it.1 - time).abs() <= window_s);
            found.extend(near.map(|entry| entry.2));
        }
        found.sort_unstable();
        found.dedup();
        found
    }
}

fn keys<'a>(
    departure: &Departure,
    visits: impl IntoIterator<Item = &'a Visit>,
) -> impl Iterator<Item = (u64, i64)> {
    // The rotation keeps a route and a stop of the same name from cancelling out.
    let route = departure.route.rotate_left(1);
    let start = departure.start;
    let at_stops = visits.into_iter().flat_map(move |visit| {
        let labels = visit.labels.iter().filter(|label| **label != 0);
        labels.map(move |label| (label ^ route, start + visit.times[1]))
    });
    at_stops.chain([(departure.pattern.names, start)])
}
