//! Journeys with one change.

use std::cmp::Reverse;
use std::collections::HashMap;

use base::time::Time;

use super::rejected::Rejected;
use super::timetable::{CallId, Ride, StationId, Timetable, Trip, Wanted};

/// The longest wait at the station of the change.
pub(super) const MAX_TRANSFER_MINUTES: u32 = 6 * 60;
/// The longest journey with a change.
const MAX_JOURNEY_S: u32 = 48 * 3600;

/// A ride to the destination.
struct Onward<'a> {
    number: u64,
    trip: &'a Trip,
    ride: Ride,
}

/// The connections for which no other, and no `direct` ride, leaves as late and arrives as early.
/// What is `rejected` is left out first, so it hides nothing.
pub(super) fn find(
    timetable: &Timetable,
    wanted: &Wanted<'_>,
    min_transfer_minutes: u32,
    direct: &[Ride],
    rejected: &Rejected,
) -> Vec<[Ride; 2]> {
    let departures = timetable.departures(wanted);
    let times =
        || departures.iter().filter_map(|((_, at), trip)| Some(trip.calls[*at].departure?.0));
    let (Some(first), Some(last)) = (times().min(), times().max()) else { return Vec::new() };
    let onward = onward_rides(timetable, wanted, first, last.plus_s(MAX_JOURNEY_S));
    let mut found = Vec::new();
    for (call, trip) in departures {
        found.extend(fastest(call, trip, wanted, &onward, min_transfer_minutes, rejected));
    }
    // The ids make the choice between equals the same in every process.
    found.sort_by_cached_key(|[first, second]| {
        (Reverse(first.departure), second.arrival, first.show_id.clone())
    });
    let mut earliest_arrival = Time(i64::MAX);
    found.retain(|[first, second]| {
        let is_better = second.arrival < earliest_arrival;
        earliest_arrival = earliest_arrival.min(second.arrival);
        let as_good =
            |ride: &Ride| ride.departure >= first.departure && ride.arrival <= second.arrival;
        is_better && !direct.iter().any(as_good)
    });
    found
}

/// The rides that reach the destination within these times, by their station and departure.
fn onward_rides<'a>(
    timetable: &'a Timetable,
    wanted: &Wanted<'_>,
    from: Time,
    until: Time,
) -> HashMap<StationId, Vec<Onward<'a>>> {
    let mut by_station: HashMap<_, Vec<_>> = HashMap::new();
    let arrivals = timetable.stations[wanted.to].arrivals.range((from, (0, 0))..);
    for &(_, (number, to)) in arrivals.take_while(|(time, _)| *time <= until) {
        let trip = &timetable.trips[&number];
        if !trip.is_run_by(wanted.operator) {
            continue;
        }
        for (index, call) in trip.calls[..to].iter().enumerate().rev() {
            // A trip that can be boarded at the origin needs no change.
            if call.station == wanted.from && call.departure.is_some() {
                break;
            }
            let onward = trip.ride(index, to).map(|ride| Onward { number, trip, ride });
            by_station.entry(call.station).or_default().extend(onward);
        }
    }
    for rides in by_station.values_mut() {
        rides.sort_by_key(|onward| onward.ride.departure);
    }
    by_station
}

/// The earliest arrival after boarding this trip. Of equals, the one with most time to change.
fn fastest(
    (number, from): CallId,
    trip: &Trip,
    wanted: &Wanted<'_>,
    onward: &HashMap<StationId, Vec<Onward<'_>>>,
    min_transfer_minutes: u32,
    rejected: &Rejected,
) -> Option<[Ride; 2]> {
    let mut options = Vec::new();
    for (index, call) in trip.calls.iter().enumerate().skip(from + 1) {
        let (Some(arrival), rides) = (call.arrival, onward.get(&call.station)) else { continue };
        if call.station == wanted.to {
            break;
        }
        let Some(rides) = rides else { continue };
        let Some(first) = trip.ride(from, index) else { continue };
        let ready = arrival.plus_s(min_transfer_minutes * 60);
        let reachable = rides[rides.partition_point(|next| next.ride.departure < ready)..]
            .iter()
            .take_while(|next| next.ride.departure <= arrival.plus_s(MAX_TRANSFER_MINUTES * 60))
            .filter(|next| next.number != number && next.trip.currency == trip.currency)
            .filter(|next| trip.meets(index, arrival, next.trip, next.ride.from_stop.into()))
            .filter(|next| !rejected.has_connection(&first, &next.ride));
        options.extend(reachable.map(|next| (index, arrival, &next.ride)));
    }
    let (to, _, second) = options.into_iter().min_by_key(|&(index, arrival, ride)| {
        (ride.arrival, Reverse(ride.departure.0 - arrival.0), index, &ride.show_id)
    })?;
    let first = trip.ride(from, to)?;
    (second.arrival <= first.departure.plus_s(MAX_JOURNEY_S)).then(|| [first, second.clone()])
}
