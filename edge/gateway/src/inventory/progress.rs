//! How far a trip has come. The cluster decides that.

use base::time::Time;
use client_sdk::pb;
use serde::Serialize;
use utoipa::ToSchema;

/// How far a trip has come.
#[derive(Serialize, ToSchema)]
pub(super) struct TripProgress {
    /// How many stops the trip has left. The last stop counts as left on arrival.
    departed_stops: u32,
    /// The index of the last stop left. Null before the departure.
    last_stop_left: Option<u32>,
    /// When each stop counts as left. The last stops are missing if no time tells. Only a change of
    /// the trip alters these times.
    left_at: Vec<Time>,
    /// Whether a caller has corrected the progress.
    corrected: bool,
}

impl From<&pb::TripProgress> for TripProgress {
    fn from(progress: &pb::TripProgress) -> Self {
        Self {
            departed_stops: progress.departed_stops,
            last_stop_left: progress.last_stop_left(),
            left_at: times(progress),
            corrected: progress.corrected,
        }
    }
}

/// When each of the first stops counts as left.
pub fn times(progress: &pb::TripProgress) -> Vec<Time> {
    progress.left_at_ms.iter().map(|&unix_ms| Time(0).plus_ms(unix_ms)).collect()
}

/// When the trip leaves this stop.
pub fn left_at(trip: &pb::GetTripResponse, stop: usize) -> Option<Time> {
    trip.progress.as_ref()?.left_at_ms.get(stop).map(|&unix_ms| Time(0).plus_ms(unix_ms))
}

/// How many stops the trip has left by now.
pub fn departed_stops(trip: &pb::GetTripResponse) -> usize {
    let has_left = |&stop: &usize| left_at(trip, stop).is_some_and(Time::has_passed);
    (0..trip.stops.len()).take_while(has_left).count()
}
