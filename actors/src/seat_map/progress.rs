//! Decides how far a trip has come. Every rule that asks whether it has departed uses this file.
//!
//! 1. A stop is left at its expected or else planned departure. The last one is left on arrival.
//! 2. A stop without a time is left with the next one that has a time.
//! 3. Stops are left in order, so a late departure also holds back the stops after it.
//! 4. A caller's [`Correction`] comes before the times. The stops that it counts are left by then.
//!    Any other stop whose time had passed by then counts as one without a time.
//!
//! # Example
//! A coach calls at Ash 8:00, Birch 9:00 and Cedar 10:00. At 8:10 it has left Ash. If staff then
//! say that it has not, it leaves Ash at a new time that they give it, or else with Birch at 9:00.

use proto::ids::{Legs, Timestamp};

use super::model::{Correction, Open, Route, TripDetails};

/// How far a trip has come at one time.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Progress {
    /// How many stops it has left.
    pub departed_stops: u16,
    /// When each stop counts as left, ascending. The last stops are missing if no time tells.
    pub left_at: Vec<Timestamp>,
    /// Whether a caller has corrected it.
    pub is_corrected: bool,
}

impl Progress {
    /// The progress of a trip with this definition.
    pub fn of(open: &Open, details: &TripDetails, at: Timestamp) -> Self {
        Route { stops: &open.stops, details }.progress(at)
    }

    /// Whether the trip has left the stop with this index.
    pub fn has_left(&self, stop: u16) -> bool {
        stop < self.departed_stops
    }

    /// Whether the trip has left the stop at which a ride ends.
    pub fn is_over(&self, legs: Legs) -> bool {
        self.has_left(legs.to())
    }
}

impl Route<'_> {
    pub(crate) fn progress(self, at: Timestamp) -> Progress {
        let mut left_at = Vec::new();
        let mut latest = Timestamp::default();
        for stop in 0..self.stops.len() {
            if let Some(time) = self.leaving_time(stop) {
                latest = latest.max(time);
                // This includes the stops without a time since the last one that had one.
                left_at.resize(stop + 1, latest);
            }
        }
        Progress {
            departed_stops: left_at.partition_point(|&time| time <= at) as u16,
            left_at,
            is_corrected: self.details.correction.is_some(),
        }
    }

    /// Whether the time of [`Progress::left_at`] for one stop has passed. It does not allocate, and
    /// looks at the earlier stops only if the stop's own time has passed.
    pub(crate) fn has_left(self, stop: usize, has_passed: impl Fn(Timestamp) -> bool) -> bool {
        if !self.next_leaving_time(stop).is_some_and(&has_passed) {
            return false;
        }
        (0..stop).filter_map(|earlier| self.leaving_time(earlier)).all(has_passed)
    }

    /// The earliest time at which a ride can be over; [`Timestamp::MAX`] if no time tells.
    pub(crate) fn first_ride_end(self) -> Timestamp {
        let times = (1..self.stops.len()).filter_map(|stop| self.leaving_time(stop));
        times.min().unwrap_or(Timestamp::MAX)
    }

    /// When the trip is over: at the latest time of any stop, unless a correction says otherwise.
    /// `None` if no time tells.
    pub(crate) fn end(self) -> Option<Timestamp> {
        let last_time = self.last_time_from(0);
        let correction = match self.details.correction {
            // A trip that was cancelled as never departed will get no other times.
            None | Some(Correction::NEVER_DEPARTED) => return last_time,
            Some(correction) => correction,
        };
        let corrected_at = Timestamp::from_unix_ms(correction.at_ms);
        let departed_stops = correction.departed_stops as usize;
        let has_arrived = departed_stops >= self.stops.len();
        if has_arrived {
            return Some(corrected_at);
        }
        match self.last_time_from(departed_stops) {
            // A time that had passed is known to be wrong.
            Some(time) => (time > corrected_at).then_some(time),
            // The remaining stops have no times, like the end of many events.
            None => Some(last_time?.max(corrected_at)),
        }
    }

    /// When a rule with this period archives the trip; `None` for a period of 0.
    pub(crate) fn archive_at(self, after_ms: u64) -> Option<Timestamp> {
        if after_ms == 0 {
            return None;
        }
        // Archiving removes the bookings, so a mistaken correction must not bring it forward.
        let end = self.end()?.max(self.last_time_from(0)?);
        Some(end.plus_ms(after_ms))
    }

    /// Whether the trip has times, and is not over at `at`.
    pub(crate) fn is_upcoming(self, at: Timestamp) -> bool {
        self.last_time_from(0).is_some() && self.end().is_none_or(|end| end > at)
    }

    /// The time of this stop, or else of the next one that has one.
    pub(crate) fn next_leaving_time(self, stop: usize) -> Option<Timestamp> {
        (stop..self.stops.len()).find_map(|stop| self.leaving_time(stop))
    }

    /// The arrival at a stop, unless a correction has shown that its times are wrong.
    pub(crate) fn reaching_time(self, stop: usize) -> Option<Timestamp> {
        self.leaving_time(stop).and(self.arrival(stop))
    }

    /// The time of one stop after the correction, without regard to the other stops.
    pub(crate) fn leaving_time(self, stop: usize) -> Option<Timestamp> {
        let departure = self.departure(stop);
        let Some(correction) = self.details.correction else { return departure };
        let corrected_at = Timestamp::from_unix_ms(correction.at_ms);
        let was_left = stop < correction.departed_stops as usize;
        if was_left {
            return Some(departure.map_or(corrected_at, |time| time.min(corrected_at)));
        }
        // A time that had passed is known to be wrong.
        departure.filter(|&time| time > corrected_at)
    }
}
