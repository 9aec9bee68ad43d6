//! The times of a ride that decide when its tickets are admitted.

use base::time::Time;
use jiff::civil::DateTime;
use jiff::tz::Offset;
use serde::{Deserialize, Serialize};

use super::ride::Ride;

/// A short ride lasts this long, because its vehicle may be late without a report.
const UNREPORTED_DELAY_S: u32 = 3600;
const DAY_S: i64 = 86_400;

/// When a ride takes place, in whole seconds. A trip without times has none of them.
#[derive(Clone, Copy, PartialEq, Serialize, Deserialize)]
pub(crate) struct Period {
    pub starts_at: Option<Time>,
    /// Also `None` while the trip is reported to be overdue.
    pub ends_at: Option<Time>,
    pub expires_at: Option<Time>,
    /// Of the origin, at the start. `None` for a code that does not state it.
    pub utc_offset_s: Option<i32>,
}

impl Period {
    pub(crate) fn of(ride: &Ride, grace_s: u32) -> Self {
        let whole = |at: Time| Time::from_unix_s(at.unix_s());
        // A trip that is reported to be early has started before its time.
        let starts_at = ride.starts_at.into_iter().chain(ride.begins_at()).min().map(whole);
        let offset = |at: Time| ride.origin.zone().to_offset(at.timestamp()).seconds();
        let period = Self {
            starts_at,
            ends_at: ride.over_at().map(whole),
            expires_at: ride.ends_at.or(ride.origin.time).map(|at| whole(at.plus_s(grace_s))),
            utc_offset_s: starts_at.map(offset),
        };
        // Staff have reported where the trip is, so its end needs no allowance.
        if ride.corrected.is_some() {
            return period;
        }
        period.with_allowance(ride.ends_at > ride.starts_at)
    }

    /// Extends an end that only the timetable states. Without `has_arrival`, the end is a guess.
    pub(crate) fn with_allowance(self, has_arrival: bool) -> Self {
        let Some(start) = self.starts_at else { return self };
        let earliest_end = if has_arrival {
            start.plus_s(UNREPORTED_DELAY_S)
        } else {
            // Visitors of a show without an end time can come until the local midnight.
            let local_s = start.unix_s() + i64::from(self.utc_offset_s.unwrap_or(0));
            Time::from_unix_s(start.unix_s() + DAY_S - local_s.rem_euclid(DAY_S))
        };
        Self { ends_at: self.ends_at.max(Some(earliest_end)), ..self }
    }

    pub(crate) fn local(&self, at: Time) -> DateTime {
        let offset = self.utc_offset_s.and_then(|seconds| Offset::from_seconds(seconds).ok());
        offset.unwrap_or(Offset::UTC).to_datetime(at.timestamp())
    }

    pub(crate) fn text(&self, at: Time) -> String {
        let zone = if self.utc_offset_s.is_some() { "" } else { " UTC" };
        format!("{}{zone}", self.local(at).strftime("%a %-d %b %Y, %H:%M"))
    }
}
