//! WAL statistics and the recovery report.

use super::op::GroupId;
use std::time::Duration;

/// Buckets in the flush latency histogram. Bucket `n` has the exclusive upper bound `2^n`
/// microseconds, except that the last is unbounded.
pub const FLUSH_TIME_STEPS: usize = 24;

/// Counters since the log was opened.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct WalStats {
    /// Bytes written, with headers and padding.
    pub bytes_appended: u64,
    /// The end of the log in bytes since its creation. Unlike the counters, it survives a restart.
    pub position: u64,
    /// Records written.
    pub records: u64,
    /// Flush count. `records / flushes` is the mean group commit size.
    pub flushes: u64,
    /// Maximum records in one flush.
    pub records_per_flush_max: u64,
    /// Total time spent writing and syncing.
    pub flush_time_sum: Duration,
    /// Maximum latency of a write and its sync.
    pub flush_time_max: Duration,
    /// Latency histogram; see [`FLUSH_TIME_STEPS`].
    pub flush_time_steps: [u64; FLUSH_TIME_STEPS],
    /// Segments that hold records.
    pub segments: usize,
    /// Segments released for reuse.
    pub segments_recycled: u64,
    /// Bytes of the payloads in memory.
    pub cached_bytes: usize,
    /// Bytes queued for writing.
    pub queued_bytes: usize,
    /// Entries that had to be read back from disk.
    pub entries_read_back: u64,
}

impl WalStats {
    /// Counts one write with its flush.
    pub(super) fn flushed(&mut self, bytes: u64, records: u64, took: Duration) {
        self.bytes_appended += bytes;
        self.records += records;
        self.flushes += 1;
        self.records_per_flush_max = self.records_per_flush_max.max(records);
        self.flush_time_sum += took;
        self.flush_time_max = self.flush_time_max.max(took);
        let micros = u64::try_from(took.as_micros()).unwrap_or(u64::MAX);
        let step = (u64::BITS - micros.leading_zeros()) as usize;
        self.flush_time_steps[step.min(FLUSH_TIME_STEPS - 1)] += 1;
    }
}

/// The report from opening a log.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Recovery {
    /// Whether the log was created.
    pub created: bool,
    /// Segments that hold records.
    pub segments: usize,
    /// Records replayed, checkpoints included.
    pub records: u64,
    /// Bytes truncated from a torn, unacknowledged batch.
    pub torn_bytes: u64,
    /// Why this open quarantined the log; see [`Options::put_damage_aside`](super::Options).
    pub damage: Option<String>,
    /// Whether a log was ever quarantined here, so that data may have been lost.
    pub has_past: bool,
    /// Time taken to open the log.
    pub duration: Duration,
}

/// The entry that keeps the oldest segment in use.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Pinned {
    /// Its group.
    pub group: GroupId,
    /// Its index.
    pub index: u64,
    /// Segments in use, starting with the one that holds this entry.
    pub segments: usize,
}
