//! Delays, and the checks on a trip's new times.

use base::error::{Error, Result};
use base::time::Time;
use client_sdk::pb;
use gateway::inventory::progress;

use super::overrides::Aspect;
use crate::catalog::shows;

pub struct Delay {
    /// The index of the first stop that is late.
    pub stop: usize,
    /// Whether the arrival there is late too.
    pub from_arrival: bool,
    /// Whether departures move although their time has passed.
    pub not_departed: bool,
    /// Whether the planned times move, as those of an event's show do.
    pub reschedules: bool,
    pub by_ms: i64,
}

impl Delay {
    /// The cluster keeps the departures from the stops that were left, unless `not_departed`
    /// corrects its progress.
    pub fn to_update(&self, trip: &pb::GetTripResponse) -> Result<pb::TripUpdate> {
        let present = Vec::from_iter(trip.stops.iter().map(shows::as_expected));
        let mut late = present.clone();
        shift(&mut late, self.kept_times(trip), self.by_ms);
        check("minutes", trip, &late)?;
        let departed_stops = self.first_reopened_stop(trip, &late);
        // A journey gets expected times. A sync, or stops that were read earlier, would undo a
        // change to its planned ones.
        let has_own_times = self.reschedules && present == trip.stops;
        Ok(pb::TripUpdate {
            stops: if has_own_times { late } else { with_expected_times(&trip.stops, late) },
            keep_past_departures: !self.not_departed,
            departed_stops: departed_stops.map(|stops| stops as u32),
            ..Default::default()
        })
    }

    /// How many of the first times the update leaves out, at two per stop.
    fn kept_times(&self, trip: &pb::GetTripResponse) -> usize {
        let last = trip.stops.len() - 1;
        let keeps_arrival = !self.from_arrival && (1..last).contains(&self.stop);
        let before_delay = 2 * self.stop + usize::from(keeps_arrival);
        if self.not_departed {
            return before_delay;
        }
        // Making up time does not change a departure that has taken place.
        let fixed_stops = if self.by_ms < 0 { progress::departed_stops(trip).min(last) } else { 0 };
        before_delay.max(2 * fixed_stops)
    }

    /// The first stop that was left, and that `not_departed` gives a departure in the future. A new
    /// departure that has passed too reopens nothing.
    fn first_reopened_stop(&self, trip: &pb::GetTripResponse, late: &[pb::Stop]) -> Option<usize> {
        if !self.not_departed {
            return None;
        }
        let is_ahead = |&stop: &usize| {
            let departure = late[stop..].iter().find_map(|it| Time::from_wire(known_times(it)[1]));
            departure.is_some_and(|at| !at.has_passed())
        };
        (self.stop..progress::departed_stops(trip)).find(is_ahead)
    }
}

/// The planned stops, with the times of `late` as expected ones where they differ.
pub fn with_expected_times(planned: &[pb::Stop], late: Vec<pb::Stop>) -> Vec<pb::Stop> {
    let expected = |time, planned| if time == planned { 0 } else { time };
    let stops = planned.iter().zip(late).map(|(stop, late)| pb::Stop {
        expected_arrival_ms: expected(late.arrival_ms, stop.arrival_ms),
        expected_departure_ms: expected(late.departure_ms, stop.departure_ms),
        ..stop.clone()
    });
    stops.collect()
}

/// The shop shows a stop's expected times as its times, so stops that are sent back have the
/// planned ones if they were read before a delay, and the expected ones otherwise. Neither is an
/// edit, so they get the trip's present times.
pub(super) fn keeping_delay(trip: &pb::GetTripResponse, given: Vec<pb::Stop>) -> Vec<pb::Stop> {
    let times = |it: &pb::Stop| {
        [it.arrival_ms, it.departure_ms, it.expected_arrival_ms, it.expected_departure_ms]
    };
    // A stop that becomes the first or the last can lose a time.
    let is_copy = |new: &pb::Stop, old: &pb::Stop| {
        times(new).into_iter().zip(times(old)).all(|(new, old)| new == 0 || new == old)
    };
    let pairs = pairs(&trip.stops, &given);
    let is_unedited = pairs.iter().all(|(old, new)| is_copy(new, old))
        || pairs.iter().all(|(old, new)| is_copy(new, &shows::as_expected(old)));
    if !is_unedited {
        return given;
    }
    let mut stops = given.clone();
    for (stop, given) in stops.iter_mut().zip(&given) {
        let Some((old, _)) = pairs.iter().find(|(_, new)| std::ptr::eq(*new, given)) else {
            continue;
        };
        if stop.arrival_ms != 0 {
            stop.arrival_ms = old.arrival_ms;
            stop.expected_arrival_ms = old.expected_arrival_ms;
        }
        if stop.departure_ms != 0 {
            stop.departure_ms = old.departure_ms;
            stop.expected_departure_ms = old.expected_departure_ms;
        }
    }
    // An added stop can have a time that fits only between the delayed ones.
    if first_out_of_order(&stops).is_some() { given } else { stops }
}

fn first_out_of_order(stops: &[pb::Stop]) -> Option<&pb::Stop> {
    let mut latest = 0;
    stops.iter().find(|stop| {
        let mut times = [stop.arrival_ms, stop.departure_ms].into_iter().filter(|time| *time != 0);
        times.any(|time| time < std::mem::replace(&mut latest, time))
    })
}

/// Moves all but the first `kept` times.
pub(super) fn shift(stops: &mut [pb::Stop], kept: usize, by_ms: i64) {
    let times = stops.iter_mut().flat_map(|stop| [&mut stop.arrival_ms, &mut stop.departure_ms]);
    for time in times.skip(kept).filter(|time| **time != 0) {
        *time = time.saturating_add_signed(by_ms).max(1);
    }
}

/// Fails if the new times run backwards, or move a trip with bookings into the past.
pub fn check(field: &str, trip: &pb::GetTripResponse, stops: &[pb::Stop]) -> Result<()> {
    if stops.len() < 2 {
        return Err(Error::invalid(field, "a trip has at least two stops"));
    }
    if let Some(stop) = first_out_of_order(stops) {
        let reason = format!("a time at {:?} is before the previous one", stop.name);
        return Err(Error::invalid(field, reason));
    }
    let totals = trip.totals.unwrap_or_default();
    if totals.free == totals.capacity {
        return Ok(());
    }
    for (old, new) in pairs(&trip.stops, stops) {
        let mut times = known_times(old).into_iter().zip(known_times(new));
        if times.any(|(old, new)| has_passed(new) && !has_passed(old)) {
            let name = &new.name;
            let reason = format!("places are taken, so the time at {name:?} cannot be in the past");
            return Err(Error::invalid(field, reason));
        }
    }
    Ok(())
}

/// Which of [`Aspect::Stops`] and [`Aspect::Times`] differ.
pub fn differences(old: &[pb::Stop], new: &[pb::Stop]) -> Vec<Aspect> {
    let service = |stop: &pb::Stop| (stop.name.clone(), stop.no_boarding, stop.no_alighting);
    let is_retimed = |(old, new): (&pb::Stop, &pb::Stop)| {
        let [old, new] = [old, new].map(shows::as_expected);
        let times = [(old.arrival_ms, new.arrival_ms), (old.departure_ms, new.departure_ms)];
        times.into_iter().any(|(old, new)| old != new && old != 0 && new != 0)
    };
    Aspect::select([
        (Aspect::Stops, old.iter().map(service).ne(new.iter().map(service))),
        (Aspect::Times, pairs(old, new).into_iter().any(is_retimed)),
    ])
}

/// The stops that both lists have. Repeated visits are paired in order.
fn pairs<'a>(old: &'a [pb::Stop], new: &'a [pb::Stop]) -> Vec<(&'a pb::Stop, &'a pb::Stop)> {
    let mut unpaired = Vec::from_iter(old);
    let pair = |new: &'a pb::Stop| {
        let is_own = |id: &String| !id.is_empty() && (*id == new.id || *id == new.station);
        let by_id = unpaired.iter().position(|old| is_own(&old.id) || is_own(&old.station));
        let index = by_id.or_else(|| unpaired.iter().position(|old| old.name == new.name))?;
        Some((unpaired.remove(index), new))
    };
    new.iter().filter_map(pair).collect()
}

/// The expected arrival and departure. If one is unknown, the other takes its place.
fn known_times(stop: &pb::Stop) -> [u64; 2] {
    let stop = shows::as_expected(stop);
    match [stop.arrival_ms, stop.departure_ms] {
        [0, time] | [time, 0] => [time; 2],
        both => both,
    }
}

fn has_passed(unix_ms: u64) -> bool {
    Time::from_wire(unix_ms).is_some_and(Time::has_passed)
}
