//! Decides what an update does to the stops that a trip has left, from cluster version 7 on.
//!
//! 1. A correction of the progress comes first. Without a new one, the last one follows its stops.
//! 2. A delay does not move the departure from a stop that was left into the future, which would
//!    reopen its sale. That stop and the earlier ones keep their times. Later ones get the delay.
//! 3. New expected times are always a delay. New planned times are one if the caller says so, and
//!    from cluster version 8 on while the trip is under way. Otherwise they can move it to another
//!    day.
//! 4. From version 8 on, a time in the future that is reported for one stop says that the trip has
//!    not left it. `delays.rs` decides which times are reported, and what follows from them.
//!
//! # Example
//! A coach calls at Ash 8:00, Birch 9:00 and Cedar 10:00. At 8:10 all its stops are expected 90
//! minutes later. Ash keeps 8:00, and Birch is expected at 10:30. With a correction to 0 departed
//! stops, Ash is expected at 9:30 and is on sale again.

use std::sync::Arc;

use proto::ids::Timestamp;

use super::delays::Reports;
use super::redefinition::Redefinition;
use crate::seat_map::model::{Cause, Correction, Refusal, StopDetails, TripDetails, Update, gate};
use crate::seat_map::progress::Progress;
use crate::seat_map::state::SeatMap;

/// The effect of an update on the progress of its trip. Stops are in the new numbering.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Departures {
    /// The progress after the update.
    pub progress: Progress,
    /// How many of the first stops keep their times, although the update has others for them.
    pub kept: u16,
    /// The stops that the trip has left, and will not have left afterwards.
    pub reopened: Vec<u16>,
}

/// Applies the rules to the new definition.
pub(super) fn settle(
    map: &SeatMap,
    at: Timestamp,
    update: &Update,
    new: &mut Redefinition,
) -> Result<Departures, Refusal> {
    let Some(before) = map.progress(at) else { return Ok(Departures::default()) };
    if let Some(departed_stops) = update.departed_stops {
        let stop_count = new.open.stops.len() as u32;
        if departed_stops > stop_count {
            return Err(Cause::TooManyDepartedStops(stop_count).into());
        }
        let correction = Correction { departed_stops, at_ms: at.as_unix_ms() };
        Arc::make_mut(&mut new.details).correction = Some(correction);
    }

    let old_stops = new.replaced.stops.iter().take(before.departed_stops.into()).enumerate();
    let left = old_stops.filter_map(|(old, new)| Some(Pair { old, new: usize::from((*new)?) }));
    let left = Vec::from_iter(left);
    let kept = if map.has(gate::STOP_PATCHES) {
        settle_times(map, at, update, new, &left)?
    } else {
        let delay = Delay {
            at,
            departed_stops: update.departed_stops,
            is_certain: update.keep_past_departures,
        };
        let to_keep = stops_to_keep(map, delay, new, &left);
        keep_times(map, new, to_keep)
    };

    let progress = new.route().progress(at);
    let reopened = left.iter().map(|stop| stop.new as u16).filter(|&it| !progress.has_left(it));
    Ok(Departures { kept, reopened: reopened.collect(), progress })
}

/// The old and the new index of a stop.
#[derive(Clone, Copy)]
struct Pair {
    old: usize,
    new: usize,
}

/// What decides whether a stop that was left keeps its times.
#[derive(Clone, Copy)]
struct Delay {
    at: Timestamp,
    /// How many stops the trip has left at most, if the update says so.
    departed_stops: Option<u32>,
    /// Whether new planned times are a delay too.
    is_certain: bool,
}

/// The rules of cluster version 8. Returns [`Departures::kept`].
fn settle_times(
    map: &SeatMap,
    at: Timestamp,
    update: &Update,
    new: &mut Redefinition,
    left: &[Pair],
) -> Result<u16, Refusal> {
    let reports = Reports::of(map.route(), update, new);
    let ahead = reports.first_ahead(new.route(), at).map(|stop| stop as u32);
    let departed_stops = update.departed_stops.or(ahead);
    if let Some(count) = departed_stops
        && let Some(correction) = &mut Arc::make_mut(&mut new.details).correction
    {
        correction.departed_stops = correction.departed_stops.min(count);
    }

    let left_before = left.iter().map(|stop| stop.new + 1).max().unwrap_or(0);
    let still_left = departed_stops.map_or(left_before, |count| left_before.min(count as usize));
    // A trip that should have arrived can still be late.
    reports.carry_on(new, still_left.min(new.open.leg_count().into()), at);
    let is_certain = update.keep_past_departures || is_under_way(map, at);
    // A raised departure can reopen a stop too. But a time that is then undone must raise no other.
    let unordered = Arc::clone(&new.details);
    reports.put_in_order(new);
    let to_keep = stops_to_keep(map, Delay { at, departed_stops, is_certain }, new, left);
    new.details = unordered;
    let kept = keep_times(map, new, to_keep);

    reports.put_in_order(new);
    reports.check_order(new.route())?;
    Ok(kept)
}

/// Whether the trip has left a stop, but not its last. An event without a known end would be under
/// way for ever, and could never be moved to another day.
fn is_under_way(map: &SeatMap, at: Timestamp) -> bool {
    let route = map.route();
    let last = usize::from(map.open.leg_count());
    let has_left = |stop: usize| route.has_left(stop, |left_at| left_at <= at);
    let is_open_ended_event = last == 1 && route.arrival(last).is_none();
    has_left(0) && !has_left(last) && !is_open_ended_event
}

/// The stops that were left, up to the last one that must keep its times.
fn stops_to_keep<'a>(
    map: &SeatMap,
    delay: Delay,
    new: &Redefinition,
    left: &'a [Pair],
) -> &'a [Pair] {
    let last = left.iter().rposition(|stop| must_keep_times(map, delay, new, *stop));
    last.map_or(&[], |last| &left[..=last])
}

/// Whether a delay would move the departure from a stop that was left into the future.
fn must_keep_times(map: &SeatMap, delay: Delay, new: &Redefinition, stop: Pair) -> bool {
    // No ride starts at the last stop, and a trip that should have arrived can still be late.
    let is_last = stop.new == usize::from(new.open.leg_count());
    // The caller knows better than the times.
    let is_denied = delay.departed_stops.is_some_and(|count| stop.new >= count as usize);
    if is_last || is_denied {
        return false;
    }
    let was = &map.open.stops[stop.old];
    let is = &new.open.stops[stop.new];
    let keeps_timetable = was.departs_at.or(was.arrives_at) == is.departs_at.or(is.arrives_at);
    let is_delay = keeps_timetable || delay.is_certain;
    let departure = new.route().departure(stop.new);
    let is_moved = departure != map.route().departure(stop.old);
    is_delay && is_moved && departure.is_some_and(|time| time > delay.at)
}

/// Gives the stops their old planned and expected times. Returns [`Departures::kept`].
fn keep_times(map: &SeatMap, new: &mut Redefinition, stops: &[Pair]) -> u16 {
    let Some(last) = stops.last() else { return 0 };
    let open = Arc::make_mut(&mut new.open);
    let mut details = new.details.stops.clone();
    details.resize(open.stops.len(), StopDetails::default());
    for stop in stops {
        let planned = &map.open.stops[stop.old];
        open.stops[stop.new].arrives_at = planned.arrives_at;
        open.stops[stop.new].departs_at = planned.departs_at;
        let expected = map.trip_details.stop(stop.old);
        details[stop.new].expected_arrival_ms = expected.expected_arrival_ms;
        details[stop.new].expected_departure_ms = expected.expected_departure_ms;
    }
    new.details = Arc::new(TripDetails {
        correction: new.details.correction,
        suspensions: new.details.suspensions.clone(),
        ..TripDetails::new(details, new.details.source_key.clone())
    });
    last.new as u16 + 1
}
