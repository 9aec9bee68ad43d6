//! Limits of the GTFS importer.

/// Maximum uncompressed size of one file. Guards against zip bombs.
pub(crate) const MAX_FILE_BYTES: u64 = 512 * 1024 * 1024;

/// Maximum rows per file, sized for the largest national feeds.
pub(crate) const MAX_ROWS: u64 = 10_000_000;

/// Maximum directory or archive entries searched for the feed.
pub(crate) const MAX_ENTRIES: usize = 10_000;

/// Maximum directory depth searched for the feed.
pub(crate) const MAX_DEPTH: usize = 3;

/// Maximum field length. A longer field usually means an unclosed quote.
pub(crate) const MAX_FIELD_BYTES: usize = 16 * 1024;

/// Maximum stops per trip: one more than the limit of 1,024 legs.
pub(crate) const MAX_STOPS_PER_TRIP: usize = 1_025;

/// Maximum daily departures of a frequency-based trip: one per minute.
pub(crate) const MAX_DEPARTURES_PER_DAY: usize = 1_440;

/// Maximum hour in a time value. Week-long journeys exceed 160:00.
pub(crate) const MAX_HOURS: i32 = 999;

/// Largest backward step in stop times that is corrected. Crossing time zones causes an hour or
/// two; a missed midnight rollover causes most of a day.
pub(crate) const MAX_BACKSTEP_S: i32 = 12 * 3600;

/// Maximum length of a trip key.
pub(crate) const MAX_TRIP_KEY_BYTES: usize = 128;

/// Titles and stop names are truncated to this length.
pub(crate) const MAX_NAME_BYTES: usize = 256;

/// Example rows kept per reason. All rows are counted.
pub(crate) const MAX_EXAMPLES_PER_REASON: usize = 10;
