//! Finds the rides on the targets that serve a journey, best first.
//!
//! 1. Stops match by id, else by station, else by name.
//! 2. The target must not have left the boarding stop. For a party on board, it must not leave
//!    before the party arrives there. The ride must not be suspended.
//! 3. A ride that leaves before the one that was booked comes last, because its passengers may not
//!    be there yet. Otherwise the first arrival wins, and then the order of the targets.

use proto::ids::{Legs, Timestamp};

use super::parties::{Journey, StopKey};
use super::target::Target;
use crate::seat_map::commands::resolve::ride::visits;
use crate::seat_map::model::Route;

/// A ride on one target.
#[derive(Clone, Copy)]
pub(super) struct Alternative {
    /// The index of the target.
    pub(super) target: usize,
    pub(super) legs: Legs,
    pub(super) departure: Option<Timestamp>,
    pub(super) arrival: Option<Timestamp>,
}

/// At most one ride on each target.
pub(super) fn alternatives(journey: &Journey, targets: &[Target]) -> Vec<Alternative> {
    if journey.cannot_change {
        return Vec::new();
    }
    // Lower is better.
    let rank = |ride: &Alternative| {
        (leaves_too_early(journey, ride), ride.arrival.unwrap_or(Timestamp::MAX))
    };
    let mut found = Vec::new();
    for (index, target) in targets.iter().enumerate().filter(|(_, it)| !it.is_cancelled()) {
        found.extend(rides(journey, index, target).into_iter().min_by_key(rank));
    }
    found.sort_by_key(rank);
    found
}

/// From each call at the boarding stop, the latest first, to the next call at the other stop.
fn rides(journey: &Journey, index: usize, target: &Target) -> Vec<Alternative> {
    let route = target.map.route();
    let stop = |index: u16| &route.stops[usize::from(index)];
    let mut ends = calls_at(route, &journey.to);
    ends.retain(|&end| stop(end).alighting);
    let mut starts = calls_at(route, &journey.from);
    starts.retain(|&start| stop(start).boarding && start >= target.departed_stops);
    let ride_from = |start: u16| {
        let end = *ends.get(ends.partition_point(|&end| end <= start))?;
        Some(Alternative {
            target: index,
            legs: Legs::new(start, end).ok()?,
            departure: route.departure(start.into()),
            arrival: route.arrival(end.into()),
        })
    };
    let can_reach = |ride: &Alternative| !journey.is_on_board || !leaves_too_early(journey, ride);
    let is_unsuspended = |ride: &Alternative| route.details.suspension_of(ride.legs).is_none();
    starts
        .into_iter()
        .rev()
        .filter_map(ride_from)
        .filter(can_reach)
        .filter(is_unsuspended)
        .collect()
}

fn leaves_too_early(journey: &Journey, ride: &Alternative) -> bool {
    ride.departure.is_some_and(|time| time.as_unix_ms() < journey.ready_ms)
}

fn calls_at(route: Route<'_>, stop: &StopKey) -> Vec<u16> {
    let keys = [&stop.id, &stop.station, &stop.name].into_iter().filter(|key| !key.is_empty());
    let mut calls = keys.map(|key| visits(route, key));
    calls.find(|calls| !calls.is_empty()).unwrap_or_default().to_vec()
}
