//! How far a trip has come: the options that correct it, and its output form.

use client_sdk::pb;
use serde::Serialize;

use crate::base::failure::Failure;
use crate::base::output::Show;
use crate::seller::options::stops;

/// Corrects the last stop that a trip has left.
#[derive(Debug, clap::Args)]
pub(super) struct Correction {
    /// The last stop that the trip has left, whatever its times say. By name, else number, else id.
    #[arg(long, value_name = "STOP")]
    last_stop_left: Option<String>,
    /// The trip has not left its first stop, whatever its times say.
    #[arg(long, conflicts_with = "last_stop_left")]
    not_departed: bool,
}

impl Correction {
    /// How many of these stops the trip has left, if the options say so.
    pub(super) fn departed_stops(&self, stops: &[pb::Stop]) -> Result<Option<u32>, Failure> {
        match &self.last_stop_left {
            Some(stop) => Ok(Some(stops::find(stops, stop)? as u32 + 1)),
            None => Ok(self.not_departed.then_some(0)),
        }
    }
}

/// Whether the trip has departed, and is still to arrive at a known time.
pub(super) fn is_under_way(trip: &pb::GetTripResponse) -> bool {
    let Some(progress) = &trip.progress else { return false };
    let last = trip.stops.len().saturating_sub(1) as u32;
    progress.has_left(0) && !progress.has_left(last) && progress.left_at(last).is_some()
}

/// How many of the new `stops` the trip has left, if they take back an awaited departure.
///
/// A future expected departure from a stop that was left corrects the progress. If that departure
/// is removed or moved into the past, the times must apply again. The correction would otherwise
/// keep the stop on sale, because it overrides past times.
pub(super) fn withdrawn_correction(
    trip: &pb::GetTripResponse,
    stops: &[pb::Stop],
    now_ms: u64,
) -> Option<u32> {
    let progress = trip.progress.as_ref().filter(|it| it.corrected)?;
    let ahead = trip.stops.get(progress.departed_stops as usize..)?;
    let has_passed = |stop: &pb::Stop| leaving_ms(stop).is_some_and(|time| time <= now_ms);
    let is_to_come = |stop: &pb::Stop| leaving_ms(stop).is_some_and(|time| time > now_ms);
    let was_awaited = |stop| {
        ahead.iter().any(|old| is_same_stop(old, stop) && old.expected_departure_ms > now_ms)
    };
    let behind = &stops[..stops.iter().position(is_to_come).unwrap_or(stops.len())];
    let is_taken_back = behind.iter().any(was_awaited);
    let last_left = behind.iter().rposition(has_passed)?;
    is_taken_back.then_some(last_left as u32 + 1)
}

fn is_same_stop(old: &pb::Stop, new: &pb::Stop) -> bool {
    old.name == new.name && old.departure_ms == new.departure_ms
}

fn leaving_ms(stop: &pb::Stop) -> Option<u64> {
    [stop.expected_departure_ms, stop.departure_ms, stop.expected_arrival_ms, stop.arrival_ms]
        .into_iter()
        .find(|&time| time != 0)
}

#[derive(Debug, Serialize)]
pub(crate) struct ProgressView {
    departed_stops: u32,
    last_stop_left: Option<String>,
    arrived: bool,
    corrected: bool,
}

impl ProgressView {
    pub(crate) fn new(progress: &pb::TripProgress, stops: &[pb::Stop]) -> Self {
        let last = progress.last_stop_left().and_then(|index| stops.get(index as usize));
        Self {
            departed_stops: progress.departed_stops,
            last_stop_left: last.map(|stop| stop.name.clone()),
            arrived: progress.departed_stops as usize == stops.len(),
            corrected: progress.corrected,
        }
    }
}

impl Show for ProgressView {
    /// Empty for a trip that is simply still to depart.
    fn text(&self) -> String {
        let text = match &self.last_stop_left {
            Some(stop) if self.arrived => format!("has arrived at {stop}"),
            Some(stop) => format!("has left {stop}"),
            None if self.corrected => "has not left its first stop".to_owned(),
            None => String::new(),
        };
        if self.corrected { format!("{text} (corrected)") } else { text }
    }
}
