//! Decides what an update does to the stops that a trip has left, from cluster version 7 on.
//!
//! 1. A correction of the progress comes first. Without a new one, the last one follows its stops.
//! 2. A delay does not move the departure from a stop that was left into the future, which would
//!    reopen its sale. That stop and the earlier ones keep their times. Later ones get the delay.
//! 3. New expected times are always a delay. New planned times are one only if the caller says so,
//!    because an event or a trip can also be moved to another day.
//!
//! # Example
//! A coach calls at Ash 8:00, Birch 9:00 and Cedar 10:00. At 8:10 all its stops are expected 90
//! minutes later. Ash keeps 8:00, and Birch is expected at 10:30. With a correction to 0 departed
//! stops, Ash is expected at 9:30 and is on sale again.

use std::sync::Arc;

use proto::ids::Timestamp;

use super::redefinition::Redefinition;
use crate::seat_map::model::{Cause, Correction, Refusal, StopDetails, TripDetails, Update};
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
    let mut kept = 0;
    if let Some(last) = left.iter().rposition(|stop| must_keep_times(map, at, update, new, *stop)) {
        keep_times(map, new, &left[..=last]);
        kept = left[last].new as u16 + 1;
    }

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

/// Whether a delay would move the departure from a stop that was left into the future.
fn must_keep_times(
    map: &SeatMap,
    at: Timestamp,
    update: &Update,
    new: &Redefinition,
    stop: Pair,
) -> bool {
    // No ride starts at the last stop, and a trip that should have arrived can still be late.
    let is_last = stop.new == usize::from(new.open.leg_count());
    // The caller knows better than the times.
    let is_denied = update.departed_stops.is_some_and(|count| stop.new >= count as usize);
    if is_last || is_denied {
        return false;
    }
    let was = &map.open.stops[stop.old];
    let is = &new.open.stops[stop.new];
    let keeps_timetable = was.departs_at.or(was.arrives_at) == is.departs_at.or(is.arrives_at);
    let is_delay = keeps_timetable || update.keep_past_departures;
    let departure = new.route().departure(stop.new);
    let is_moved = departure != map.route().departure(stop.old);
    is_delay && is_moved && departure.is_some_and(|time| time > at)
}

/// Gives the stops their old planned and expected times.
fn keep_times(map: &SeatMap, new: &mut Redefinition, stops: &[Pair]) {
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
        ..TripDetails::new(details, new.details.source_key.clone())
    });
}
