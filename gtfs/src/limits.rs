//! Limits of the GTFS importer.

/// Maximum uncompressed size of one file. Guards against zip bombs.
pub const MAX_FILE_BYTES: u64 = 512 * 1024 * 1024;

/// Whether a file's rows are kept as a few numbers each. Other files keep text, and so have lower
/// limits.
fn is_compact(file: &str) -> bool {
    matches!(file, "stop_times.txt" | "calendar_dates.txt")
}

/// Maximum uncompressed size of `file`.
pub(crate) fn max_bytes(file: &str) -> u64 {
    if is_compact(file) { MAX_FILE_BYTES } else { MAX_FILE_BYTES / 4 }
}

/// Maximum lines of `file`, sized for national feeds.
pub(crate) fn max_lines(file: &str) -> u64 {
    if is_compact(file) { 10_000_000 } else { 1_000_000 }
}

/// Maximum directory or archive entries searched for the feed.
pub const MAX_ENTRIES: usize = 10_000;

/// Maximum directory depth searched for the feed.
pub const MAX_DEPTH: usize = 3;

/// Maximum lines searched for the header, since a spreadsheet may have a title above it.
pub const MAX_HEADER_SEARCH_LINES: usize = 10;

/// Maximum stops per trip: one more than the limit of 1,024 legs.
pub const MAX_STOPS_PER_TRIP: usize = 1_025;

/// Maximum daily departures of a frequency-based trip: one per minute.
pub const MAX_DEPARTURES_PER_DAY: usize = 1_440;

/// Maximum hour in a time value. Week-long journeys exceed 160:00.
pub const MAX_HOURS: i32 = 999;

/// Maximum daily departures of all frequency-based trips together.
pub const MAX_DEPARTURES: usize = 10_000_000;

/// Largest backward step in stop times that is attributed to crossing time zones. A larger one
/// means that the clock wrapped at midnight.
pub const MAX_BACKSTEP_S: i32 = 3 * 3600;

/// Largest backward step in stop times that is attributed to rounding.
pub const MAX_ROUNDING_S: i32 = 5 * 60;

/// A clock that wraps at midnight has only one reading if the next stop is at most this far away.
/// After a longer gap, the time may as well be mistyped or from a 12-hour clock.
pub const MAX_WRAPPED_GAP_S: i32 = 6 * 3600;

/// Maximum length of a trip key.
pub const MAX_TRIP_KEY_BYTES: usize = 128;

/// Titles are truncated to this length, the most that a node accepts.
pub const MAX_TITLE_BYTES: usize = 256;

/// Stop names are truncated to this length, the most that a node accepts.
pub const MAX_STOP_NAME_BYTES: usize = 128;

/// Example rows kept per reason. All rows are counted.
pub const MAX_EXAMPLES_PER_REASON: usize = 10;
