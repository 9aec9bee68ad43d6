//! Merges the stops of a schedule into those of one of its trips.

use std::collections::HashSet;

use client_sdk::pb;
use sales::catalog::edit::overrides::Aspect;
use sales::catalog::edit::times::with_expected_times;
use sales::catalog::shows::as_expected;

use super::stop_ids::{self, Identity};

pub(super) struct Merged {
    pub(super) stops: Vec<pb::Stop>,
    /// The same, except that stops without an id in the cluster have their present names, by which
    /// the cluster matches them.
    pub(super) before_renaming: Vec<pb::Stop>,
}

/// Takes the list of stops and their times from the schedule, unless the trip has its `own`.
pub(super) fn merge(
    route: &str,
    present: &[pb::Stop],
    scheduled: Vec<pb::Stop>,
    own: &[Aspect],
) -> Merged {
    let found = find(route, present, &scheduled);
    if own.contains(&Aspect::Stops) {
        let mut stops = present.to_vec();
        if !own.contains(&Aspect::Times) {
            let source = |at| Some(&scheduled[found.iter().position(|it| *it == Some(at))?]);
            copy_times(&mut stops, (0..present.len()).map(source));
        }
        return Merged { before_renaming: stops.clone(), stops };
    }
    let sources = || found.iter().map(|at| at.map(|at| &present[at]));
    let mut stops = scheduled;
    if own.contains(&Aspect::Times) {
        copy_times(&mut stops, sources());
        // A new stop gets the delay of the one before it.
        let delayed = Vec::from_iter(sources().map(|old| old.map(as_expected)));
        let mut late = stops.clone();
        copy_times(&mut late, delayed.iter().map(Option::as_ref));
        stops = with_expected_times(&stops, late);
    }
    let mut before_renaming = Vec::new();
    for (stop, old) in stops.iter_mut().zip(sources()) {
        if let Some(old) = old {
            copy_details(stop, old);
        }
        let name = old.filter(|old| old.id.is_empty()).map_or(&stop.name, |old| &old.name);
        before_renaming.push(pb::Stop { name: name.clone(), ..stop.clone() });
    }
    Merged { stops, before_renaming }
}

/// The present index of each scheduled stop.
fn find(route: &str, present: &[pb::Stop], scheduled: &[pb::Stop]) -> Vec<Option<usize>> {
    let mut named = present.to_vec();
    let mut taken = HashSet::new();
    for stop in named.iter_mut().filter(|stop| stop.id.is_empty()) {
        stop.id = stop_ids::assign(route, &stop.name, &mut taken);
    }
    stop_ids::find(&identities(&named), &identities(scheduled))
}

fn identities(stops: &[pb::Stop]) -> Vec<Identity<'_>> {
    let all = stops.iter().map(|stop| Identity {
        id: &stop.id,
        name: &stop.name,
        minutes: stop.arrival_ms.saturating_sub(stops[0].departure_ms) / 60_000,
    });
    all.collect()
}

/// Gives each stop the times of its source. A time without a source moves with the previous one.
fn copy_times<'a>(stops: &mut [pb::Stop], sources: impl Iterator<Item = Option<&'a pb::Stop>>) {
    let times = stops.iter_mut().flat_map(|stop| [&mut stop.arrival_ms, &mut stop.departure_ms]);
    let sources = sources.flat_map(|it| it.map_or([0; 2], |it| [it.arrival_ms, it.departure_ms]));
    let pairs = Vec::from_iter(times.zip(sources).filter(|(time, _)| **time != 0));
    let offset = |time: u64, to: u64| (to != 0).then(|| to.cast_signed() - time.cast_signed());
    let mut by_ms = pairs.iter().find_map(|(time, source)| offset(**time, *source)).unwrap_or(0);
    for (time, source) in pairs {
        by_ms = offset(*time, source).unwrap_or(by_ms);
        *time = time.saturating_add_signed(by_ms);
    }
}

/// A route has no platforms or expected times, and need not have stations.
fn copy_details(stop: &mut pb::Stop, old: &pb::Stop) {
    if stop.station.is_empty() {
        stop.station.clone_from(&old.station);
    }
    stop.platform.clone_from(&old.platform);
    if stop.arrival_ms == old.arrival_ms {
        stop.expected_arrival_ms = old.expected_arrival_ms;
    }
    if stop.departure_ms == old.departure_ms {
        stop.expected_departure_ms = old.expected_departure_ms;
    }
}
