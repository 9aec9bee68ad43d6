//! The parts of a trip's definition that came with cluster version 4.

use proto::ids::{Legs, Timestamp};

use super::open::Stop;
use super::suspension::Suspension;

/// The identity and the expected times of a [`Stop`]. All fields are optional.
#[derive(Clone, PartialEq, Eq, prost::Message)]
#[non_exhaustive]
pub struct StopDetails {
    /// A stable id. A trip may visit it more than once.
    #[prost(string, tag = "1")]
    pub id: String,
    /// The id of the station that the stop is part of.
    #[prost(string, tag = "2")]
    pub station: String,
    /// Display text.
    #[prost(string, tag = "3")]
    pub platform: String,
    /// Unix milliseconds; 0 for as planned.
    #[prost(uint64, tag = "4")]
    pub expected_arrival_ms: u64,
    /// Unix milliseconds; 0 for as planned.
    #[prost(uint64, tag = "5")]
    pub expected_departure_ms: u64,
}

impl StopDetails {
    pub(crate) const NONE: &Self = &Self {
        id: String::new(),
        station: String::new(),
        platform: String::new(),
        expected_arrival_ms: 0,
        expected_departure_ms: 0,
    };
}

/// What a trip's definition has in addition to [`super::Open`] and [`super::TripPolicy`].
#[derive(Clone, PartialEq, Eq, prost::Message)]
#[non_exhaustive]
pub struct TripDetails {
    /// By stop index, without the empty ones at the end.
    #[prost(message, repeated, tag = "1")]
    pub(crate) stops: Vec<StopDetails>,
    /// Identifies the trip within its source. Opaque.
    #[prost(string, tag = "2")]
    pub source_key: String,
    /// When an update last changed the planned times of each stop, in Unix milliseconds, or 0.
    #[prost(uint64, repeated, tag = "3")]
    pub(crate) retimed_at_ms: Vec<u64>,
    /// The latest correction of the trip's progress.
    #[prost(message, optional, tag = "4")]
    pub(crate) correction: Option<Correction>,
    /// What is off sale, ordered by owner. Empty before cluster version 8.
    #[prost(message, repeated, tag = "5")]
    pub suspensions: Vec<Suspension>,
}

impl TripDetails {
    /// `stops` is indexed like the trip's stops, and may be shorter.
    pub fn new(mut stops: Vec<StopDetails>, source_key: String) -> Self {
        while stops.pop_if(|last| last == StopDetails::NONE).is_some() {}
        Self { stops, source_key, ..Self::default() }
    }

    /// Whether no field is set.
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// The details of the stop with this index.
    pub fn stop(&self, index: usize) -> &StopDetails {
        self.stops.get(index).unwrap_or(StopDetails::NONE)
    }

    /// The first suspension that keeps the ride off sale.
    pub(crate) fn suspension_of(&self, legs: Legs) -> Option<&Suspension> {
        self.suspensions.iter().find(|suspension| suspension.covers(legs))
    }

    /// Whether a planned time at either end of the ride has changed at or after `since`.
    pub(crate) fn is_retimed(&self, legs: Legs, since: Timestamp) -> bool {
        let ends = [legs.from(), legs.to()].map(|stop| self.retimed_at_ms.get(usize::from(stop)));
        ends.into_iter().flatten().any(|&at_ms| at_ms >= since.as_unix_ms())
    }
}

/// What a caller has said about the progress of a trip.
#[derive(Clone, Copy, PartialEq, Eq, prost::Message)]
pub(crate) struct Correction {
    /// How many stops the trip had left.
    #[prost(uint32, tag = "1")]
    pub(crate) departed_stops: u32,
    /// The log time of the correction, in Unix milliseconds.
    #[prost(uint64, tag = "2")]
    pub(crate) at_ms: u64,
}

impl Correction {
    /// No time is later than this correction, so the trip never leaves a stop.
    pub(crate) const NEVER_DEPARTED: Self = Self { departed_stops: 0, at_ms: u64::MAX };
}

/// A trip's stops with their details.
#[derive(Clone, Copy)]
pub(crate) struct Route<'a> {
    pub(crate) stops: &'a [Stop],
    pub(crate) details: &'a TripDetails,
}

impl Route<'_> {
    /// The expected departure, else the planned one, else the arrival.
    pub(crate) fn departure(self, index: usize) -> Option<Timestamp> {
        let (arrival, departure) = self.times(index);
        departure.or(arrival)
    }

    /// The expected arrival, else the planned one, else the departure.
    pub(crate) fn arrival(self, index: usize) -> Option<Timestamp> {
        let (arrival, departure) = self.times(index);
        arrival.or(departure)
    }

    /// The latest time of this stop or a later one.
    pub(crate) fn last_time_from(self, first: usize) -> Option<Timestamp> {
        (first..self.stops.len()).flat_map(|index| <[_; 2]>::from(self.times(index))).max()?
    }

    fn times(self, index: usize) -> (Option<Timestamp>, Option<Timestamp>) {
        let stop = &self.stops[index];
        let details = self.details.stop(index);
        let expected = |ms| (ms > 0).then(|| Timestamp::from_unix_ms(ms));
        (
            expected(details.expected_arrival_ms).or(stop.arrives_at),
            expected(details.expected_departure_ms).or(stop.departs_at),
        )
    }
}
