//! Counts imported, skipped and corrected rows, so that nothing is dropped silently.

use std::collections::BTreeMap;
use std::fmt;

use super::doubts::{Doubt, Guess};
use super::limits::{
    MAX_DEPARTURES_PER_DAY, MAX_EXAMPLES_PER_REASON, MAX_HOURS, MAX_STOPS_PER_TRIP,
};

// `Reason::text` spells out these limits.
const _: () = assert!(MAX_STOPS_PER_TRIP == 1_025 && MAX_DEPARTURES_PER_DAY == 1_440);
const _: () = assert!(MAX_HOURS == 999);

/// Statistics of one import.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Report {
    /// Rows of each file that was read, headers not counted.
    pub files: Vec<FileCount>,
    /// Trips that can be sold.
    pub trips: u64,
    /// Trip instances over all days of the feed.
    pub instances: u64,
    /// Rows and trips that were skipped.
    pub skipped: Tally,
    /// Rows and trips that were imported with a correction.
    pub notes: Tally,
    /// The headings of the columns that have values but are not read, by file.
    pub unused_columns: BTreeMap<&'static str, Vec<String>>,
    /// A row of `trips.txt`, `frequencies.txt` or a calendar has no reliable id, so it could concern
    /// any trip.
    pub lost_ids: bool,
    /// Files that exist, but have no rows.
    pub(super) empty: Vec<&'static str>,
    /// Files that end in the middle of a row.
    pub(super) cut_off: Vec<&'static str>,
    /// The first sign of lost rows in each file.
    pub(super) losses: BTreeMap<&'static str, Doubt>,
}

/// Row count of one file.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct FileCount {
    /// File name, such as `trips.txt`.
    pub file: &'static str,
    /// Rows, without the header.
    pub rows: u64,
}

/// Counts and examples by reason.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Tally {
    /// How often each reason applied.
    pub totals: BTreeMap<Reason, u64>,
    /// The first [`MAX_EXAMPLES_PER_REASON`] of each reason.
    pub examples: Vec<Skip>,
}

/// A skipped or corrected row.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Skip {
    /// The file, such as `stop_times.txt`.
    pub file: &'static str,
    /// Line number, starting at 1.
    pub line: u64,
    /// The offending value.
    pub what: String,
    /// Why it was skipped or corrected.
    pub reason: Reason,
}

/// Why a row was skipped or changed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Reason {
    /// Skipped: a required field is empty.
    MissingField,
    /// The row has values beyond the header. Skipped, unless it only supplies a name.
    ExtraValues,
    /// Skipped: a line precedes the header.
    AboveHeader,
    /// Skipped: an exception for a service that no other file mentions.
    UnusedService,
    /// Skipped: the trip's agency is unknown, and agencies differ in their time zones.
    UnknownAgency,
    /// Skipped: an earlier row has the same id.
    DuplicateId,
    /// Skipped: invalid date.
    BadDate,
    /// Skipped: invalid or out-of-range number.
    BadNumber,
    /// Skipped: it belongs to a trip that does not exist.
    UnknownTrip,
    /// Skipped: one of the trip's stop times, frequencies or calendar rows is unreadable.
    DamagedTrip,
    /// Skipped: the row's trip was skipped.
    TripLeftOut,
    /// Skipped: the trip's service runs on no day.
    UnknownService,
    /// Skipped: the trip has no stop times.
    NoStopTimes,
    /// Skipped: the trip has one stop.
    OneStop,
    /// Skipped: the trip has too many stops.
    TooManyStops,
    /// Skipped: duplicate `stop_sequence` within a trip.
    DuplicateSequence,
    /// Skipped: the trip's first or last stop has no time.
    NoTimeAtEnd,
    /// Skipped: the trip's times run backwards and cannot be corrected.
    TimeRunsBack,
    /// Skipped: invalid time window or headway.
    BadFrequency,
    /// Skipped: the frequency yields too many departures.
    TooManyDepartures,
    /// Skipped: an on-demand stop, which has no time to sell, or a trip that consists of them.
    OnDemand,
    /// Changed: unreadable characters were replaced.
    NotUtf8,
    /// Changed: the time zone is missing or unknown, so UTC is used.
    NoTimeZone,
    /// Changed: the time zone of a stop is unknown, so that of the agency is used.
    UnknownStopTimeZone,
    /// Changed: an opening quote without a closing one was dropped.
    UnclosedQuote,
    /// Changed: quotes that are not doubled were kept.
    UnescapedQuote,
    /// Changed: a quoted field continues on the next line.
    LineBreak,
    /// Changed: the row is shorter than the header, or has blank fields beyond it.
    FieldCount,
    /// Changed: a stop name was truncated.
    NameTruncated,
    /// Changed: the stop has no name, so its id is used.
    UnnamedStop,
    /// Changed: a time that wrapped at midnight was moved to the next day.
    NextDay,
    /// Changed: the stop is not listed, so its id is its name.
    UnknownStop,
    /// Changed: the route is not listed, so the title has no route.
    UnknownRoute,
    /// Changed: the time cannot be read and counts as blank.
    BadTime,
    /// Changed: a blank time was interpolated.
    Interpolated,
    /// Changed: the time was earlier than the previous one and was raised to match.
    TimeRaised,
    /// Changed: two frequencies have the same departure, which runs once.
    DuplicateDeparture,
}

impl Reason {
    /// Describes the reason. These strings are JSON keys in `trip import` and must not change.
    pub fn text(self) -> &'static str {
        match self {
            Self::MissingField => "a field that is needed is empty",
            Self::ExtraValues => "more values than columns: quote fields that contain a separator",
            Self::AboveHeader => "a line above the header",
            Self::UnusedService => "the service is in neither calendar.txt nor trips.txt",
            Self::UnknownAgency => "the time zone is unknown: the route has no known agency_id",
            Self::DamagedTrip => "the trip depends on a row that cannot be read",
            Self::DuplicateId => "an earlier row has the same id",
            Self::BadDate => "not a date: YYYYMMDD is allowed",
            Self::BadNumber => "not a number that is allowed there",
            Self::UnknownTrip => "the trip is not in trips.txt",
            Self::TripLeftOut => "the trip was left out",
            Self::UnknownService => "the service runs on no day",
            Self::NoStopTimes => "the trip has no stop times",
            Self::OneStop => "the trip has one stop only",
            Self::TooManyStops => "the trip has more than 1,025 stops",
            Self::DuplicateSequence => "an earlier row has the same stop_sequence",
            Self::NoTimeAtEnd => "the first or last stop has no time",
            Self::TimeRunsBack => {
                "the times run backwards: write 25:00:00 for 01:00 of the next day"
            }
            Self::BadFrequency => "not a window of time with a headway",
            Self::TooManyDepartures => "more than 1,440 departures a day",
            Self::OnDemand => "an on-demand service without fixed times",
            Self::NotUtf8 => "not UTF-8: unreadable characters were replaced",
            Self::NoTimeZone => "no known time zone: UTC is used",
            Self::UnknownStopTimeZone => "an unknown stop_timezone: that of the agency is used",
            Self::UnclosedQuote => "a quote is not closed: the field ends at the next separator",
            Self::UnescapedQuote => "quotes inside a field are not doubled: kept as text",
            Self::LineBreak => "a quoted field continues on the next line",
            Self::FieldCount => "not as many fields as columns: missing ones are blank",
            Self::UnnamedStop => "the stop has no stop_name: its id is its name",
            Self::NameTruncated => "the stop name is too long: truncated",
            Self::NextDay => "a time hours before the previous one: taken as the next day",
            Self::UnknownStop => "the stop is not in stops.txt: its id is its name",
            Self::UnknownRoute => "the route is not in routes.txt: the title is without it",
            Self::BadTime => "not a time (H:MM:SS, up to 999 hours): taken as blank",
            Self::Interpolated => "a blank time: put evenly between its neighbours",
            Self::TimeRaised => "a time before the one ahead of it: raised to that one",
            Self::DuplicateDeparture => "the same departure twice: it runs once",
        }
    }
}

impl fmt::Display for Reason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.text())
    }
}

impl Tally {
    /// Total count across all reasons.
    pub fn total(&self) -> u64 {
        self.totals.values().sum()
    }

    fn add(&mut self, file: &'static str, line: u64, what: &str, reason: Reason) {
        let total = self.totals.entry(reason).or_default();
        *total += 1;
        if *total <= MAX_EXAMPLES_PER_REASON as u64 {
            let what = what.chars().take(120).collect();
            self.examples.push(Skip { file, line, what, reason });
        }
    }
}

impl Report {
    /// Records a skipped row.
    pub(super) fn skip(&mut self, file: &'static str, line: u64, what: &str, reason: Reason) {
        self.skipped.add(file, line, what, reason);
    }

    /// Records that `file` has lost a row, or a part of one.
    pub(super) fn lose(&mut self, file: &'static str, line: u64, what: &str) {
        self.losses.entry(file).or_insert_with(|| Doubt::new(Guess::LostRows, file, line, what));
    }

    /// Records a corrected row.
    pub(super) fn note(&mut self, file: &'static str, line: u64, what: &str, reason: Reason) {
        self.notes.add(file, line, what, reason);
    }
}

/// Lists files, totals and the first few examples of each reason.
impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for FileCount { file, rows } in &self.files {
            writeln!(f, "{file:<20} {rows:>9} rows")?;
        }
        writeln!(f, "{:<20} {:>9}", "trips", self.trips)?;
        writeln!(f, "{:<20} {:>9}", "trip instances", self.instances)?;
        for (file, columns) in &self.unused_columns {
            writeln!(f, "{file:<20} not used: {}", columns.join(", "))?;
        }
        for (heading, tally) in [("skipped", &self.skipped), ("changed", &self.notes)] {
            writeln!(f, "{heading:<20} {:>9}", tally.total())?;
            for (reason, total) in &tally.totals {
                writeln!(f, "  {total}: {reason}")?;
                let mut examples = tally.examples.iter().filter(|skip| skip.reason == *reason);
                for Skip { file, line, what, .. } in examples.by_ref().take(3) {
                    writeln!(f, "    {file}:{line}: {what}")?;
                }
            }
        }
        Ok(())
    }
}
