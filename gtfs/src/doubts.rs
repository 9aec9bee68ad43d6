//! The guesses on which a trip rests.
//!
//! Where a feed is incomplete or contradicts itself, the reader still builds the trip, so that it
//! keeps its key and can be listed. Each guess that could make a ticket wrong becomes a [`Doubt`]
//! of that trip. What depends on a doubt must not be put on sale.
//!
//! For example, the times 18:00, 09:00 and 20:00 are read as a ride of 26 hours, with a doubt about
//! the whole trip. A blank time at the second of three stops is a doubt about that stop only.

use std::fmt;
use std::sync::Arc;

use super::names::display_name;

const MAX_WHAT_BYTES: usize = 200;

/// One guess, and the row that caused it.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Doubt {
    /// What the reader had to guess.
    pub guess: Guess,
    /// The file to correct, such as `stop_times.txt`.
    pub file: &'static str,
    /// Line number, starting at 1.
    pub line: u64,
    /// The value or the id concerned.
    pub what: Arc<str>,
    /// The index of a stop of the trip, if only rides that start or end there rest on the guess.
    pub stop: Option<usize>,
}

impl Doubt {
    /// A doubt about a whole trip.
    pub(crate) fn new(guess: Guess, file: &'static str, line: u64, what: &str) -> Self {
        Self { guess, file, line, what: display_name(what, MAX_WHAT_BYTES).into(), stop: None }
    }

    /// Adds the doubt to those of a trip, unless they have the same guess for the same stop.
    pub(crate) fn add_to(self, doubts: &mut Vec<Self>) {
        if !doubts.iter().any(|known| known.guess == self.guess && known.stop == self.stop) {
            doubts.push(self);
        }
    }
}

impl fmt::Display for Doubt {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}, line {}: {} ({})", self.file, self.line, self.guess.text(), self.what)
    }
}

/// What a feed leaves open.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[non_exhaustive]
pub enum Guess {
    /// The agency has no time zone. [`crate::Options::time_zone`] supplies one.
    NoTimeZone,
    /// A stop's time zone is not in the IANA database.
    UnknownStopTimeZone,
    /// A time is earlier than the one before it.
    TimeRunsBack,
    /// A stop has no time, so one was interpolated.
    BlankTime,
    /// A time cannot be read.
    UnreadableTime,
    /// A column that is not read resembles one that is missing.
    MisspeltColumn,
    /// A row for an unknown service or trip may be meant for this one.
    MisspeltId,
    /// Two rows have the same id, and differ.
    ConflictingRows,
    /// A row has more values than its header, so they may be in the wrong columns.
    ExtraValues,
    /// A file has lost rows, or a part of one.
    LostRows,
    /// A stop is not in `stops.txt`.
    UnknownStop,
    /// The route is not in `routes.txt`, so fleet rules cannot match it.
    UnknownRoute,
}

impl Guess {
    /// A name for programs, which does not change.
    pub fn code(self) -> &'static str {
        match self {
            Self::NoTimeZone => "no_time_zone",
            Self::UnknownStopTimeZone => "unknown_stop_time_zone",
            Self::TimeRunsBack => "time_runs_back",
            Self::BlankTime => "blank_time",
            Self::UnreadableTime => "unreadable_time",
            Self::MisspeltColumn => "misspelt_column",
            Self::MisspeltId => "misspelt_id",
            Self::ConflictingRows => "conflicting_rows",
            Self::ExtraValues => "extra_values",
            Self::LostRows => "lost_rows",
            Self::UnknownStop => "unknown_stop",
            Self::UnknownRoute => "unknown_route",
        }
    }

    /// What is wrong with the feed.
    pub fn text(self) -> &'static str {
        match self {
            Self::NoTimeZone => "the agency has no time zone",
            Self::UnknownStopTimeZone => "the stop's time zone is unknown",
            Self::TimeRunsBack => "a time is earlier than the one before it",
            Self::BlankTime => "the stop has no time",
            Self::UnreadableTime => "a time cannot be read",
            Self::MisspeltColumn => "a heading seems to be misspelt",
            Self::MisspeltId => "an id seems to be misspelt",
            Self::ConflictingRows => "an earlier row has the same id and other values",
            Self::ExtraValues => "the row has more values than columns",
            Self::LostRows => "rows are lost or incomplete",
            Self::UnknownStop => "the stop is not in stops.txt",
            Self::UnknownRoute => "the route is not in routes.txt",
        }
    }

    /// What to correct in the feed.
    pub fn remedy(self) -> &'static str {
        match self {
            Self::NoTimeZone => "set agency_timezone to a name such as Europe/Berlin",
            Self::UnknownStopTimeZone => "set stop_timezone to a name such as Europe/Berlin",
            Self::TimeRunsBack => {
                "write all times in the agency's time zone, and 25:00:00 for 01:00 of the next day"
            }
            Self::BlankTime => "fill in arrival_time and departure_time",
            Self::UnreadableTime => "write the time as HH:MM:SS",
            Self::MisspeltColumn => "correct the heading, or remove the column",
            Self::MisspeltId => "correct the id, or remove the row",
            Self::ConflictingRows => "remove one of the rows",
            Self::ExtraValues => "quote the fields that contain a separator",
            Self::LostRows => "export the whole file again",
            Self::UnknownStop => "add the stop to stops.txt, or correct the stop_id",
            Self::UnknownRoute => "add the route to routes.txt, or correct the route_id",
        }
    }
}
