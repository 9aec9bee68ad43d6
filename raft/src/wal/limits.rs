//! WAL limits and options.

use std::time::Duration;

use crate::disk::SECTOR_BYTES;

/// Version of the WAL files and the Raft records in them. Other versions are refused.
pub const FORMAT_VERSION: u32 = 1;

/// Default segment size: large enough to roll rarely, small enough to read at startup.
pub const DEFAULT_SEGMENT_BYTES: u32 = 64 << 20;

/// Smallest segment: room for a checkpoint and a record beside it. For tests.
pub const MIN_SEGMENT_BYTES: u32 = 4096;

/// Largest segment: it is read into memory as a whole when the log is opened.
pub const MAX_SEGMENT_BYTES: u32 = 1 << 30;

/// Maximum payload size. A record must also fit in half a segment.
pub const MAX_RECORD_BYTES: usize = 16 << 20;

/// Maximum batch size, unless a single record is larger. Bounds memory use and latency.
pub const MAX_BATCH_BYTES: usize = 8 << 20;

/// Default queue limit, beyond which submits fail as `Busy`. Admission control acts far earlier.
pub const MAX_QUEUED_BYTES: usize = 256 << 20;

/// Queue overhead counted per op, so that empty ops are bounded too.
pub const QUEUED_OP_BYTES: usize = 64;

/// Default payload cache size, enough to serve a slightly lagging follower.
pub const DEFAULT_CACHE_BYTES: usize = 64 << 20;

/// The part of that cache for entries that no replica needs any more. It serves the archiver, which
/// reads the end of the log, and a follower that lags slightly when the leader changes.
pub(super) const RECENT_CACHE_BYTES: usize = 4 << 20;

/// Default number of spare segments.
pub const DEFAULT_SPARE_SEGMENTS: usize = 2;

/// Largest entry index. Incrementing it cannot overflow.
pub const MAX_INDEX: u64 = u64::MAX >> 1;

/// Idle time before a mark is written. Under load, each batch proves that the previous one was
/// synced.
pub(super) const MARK_AFTER: Duration = Duration::from_millis(5);

/// A host's flush is slow above this duration, which is far above a thread wake-up and far below
/// the heartbeat interval.
pub(super) const SLOW_FLUSH_THRESHOLD: Duration = Duration::from_millis(1);

/// Consecutive slow flushes after which the WAL thread takes over.
pub(super) const MAX_SLOW_FLUSHES: u32 = 16;

/// Checks without progress, [`MARK_AFTER`] apart, before the WAL thread drives the host's runtime.
pub(super) const MAX_STALLED_CHECKS: u32 = 2;

/// How long the WAL thread keeps flushing before it hands back to the host.
pub(super) const TAKEOVER_PERIOD: Duration = Duration::from_secs(1);

/// Bytes of a segment's header: a sector of its own, so that no later write can tear it.
pub(super) const SEGMENT_HEADER_BYTES: usize = SECTOR_BYTES;

/// Bytes of a batch's header.
pub(super) const BATCH_HEADER_BYTES: usize = 48;

/// Bytes of a record's header.
pub(super) const RECORD_HEADER_BYTES: usize = 24;

const _: () = assert!(BATCH_HEADER_BYTES <= SECTOR_BYTES && BATCH_HEADER_BYTES.is_multiple_of(8));
const _: () = assert!(RECORD_HEADER_BYTES.is_multiple_of(8));
const _: () = assert!(MIN_SEGMENT_BYTES as usize >= 8 * SECTOR_BYTES);
const _: () = assert!(MAX_RECORD_BYTES < MAX_QUEUED_BYTES);

/// A payload's length on disk: records begin at multiples of eight.
pub(super) const fn padded(bytes: usize) -> usize {
    bytes.next_multiple_of(8)
}

/// A batch's length on disk: batches begin on a sector of their own, so that writing one never
/// rewrites a sector that holds flushed bytes.
pub(super) const fn whole_sectors(bytes: usize) -> usize {
    bytes.next_multiple_of(SECTOR_BYTES)
}

/// Which thread writes and flushes the log.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Drive {
    /// The `wal` thread or a [host](super::Wal::host) flushes, and another thread prepares
    /// segments.
    #[default]
    Threads,
    /// The caller flushes with `Wal::step`, for deterministic simulation. Dropping the log
    /// simulates a process kill: nothing more is written.
    ByHand,
}

/// How to open a log.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Options {
    /// The node's id. Another node's log is refused, which detects swapped disks.
    pub owner: u64,
    /// Segment size, a multiple of the sector size. An existing log keeps its original size.
    pub segment_bytes: u32,
    /// Payload cache size. Unflushed entries are never evicted, and every entry uses about 60 more
    /// bytes in the index.
    pub cache_bytes: usize,
    /// Maximum segments kept for reuse. The excess is deleted.
    pub spare_segments: usize,
    /// Queued bytes beyond which submits are rejected.
    pub max_queued_bytes: usize,
    /// Which thread writes and flushes the log.
    pub drive: Drive,
    /// Whether to quarantine a damaged log and start empty instead of failing. Safe only if the
    /// data can be recovered from peers.
    pub put_damage_aside: bool,
}

impl Default for Options {
    fn default() -> Self {
        Self {
            owner: 0,
            segment_bytes: DEFAULT_SEGMENT_BYTES,
            cache_bytes: DEFAULT_CACHE_BYTES,
            spare_segments: DEFAULT_SPARE_SEGMENTS,
            max_queued_bytes: MAX_QUEUED_BYTES,
            drive: Drive::Threads,
            put_damage_aside: false,
        }
    }
}

/// Size limits derived from the segment size.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct SegmentLayout {
    pub(super) segment_bytes: u32,
}

impl SegmentLayout {
    /// Whether a segment of this size can be used.
    pub(super) fn is_valid(self) -> bool {
        (MIN_SEGMENT_BYTES..=MAX_SEGMENT_BYTES).contains(&self.segment_bytes)
            && (self.segment_bytes as usize).is_multiple_of(SECTOR_BYTES)
    }

    /// The offset limit for batches. The last sector is reserved for a mark.
    pub(super) fn end(self) -> usize {
        self.segment_bytes as usize - SECTOR_BYTES
    }

    /// Half of a segment's capacity. A checkpoint and any one record must fit together.
    fn half(self) -> usize {
        (self.end() - SEGMENT_HEADER_BYTES - BATCH_HEADER_BYTES) / 2
    }

    /// Largest payload of a record.
    pub(super) fn record_limit(self) -> usize {
        (self.half() / 8 * 8 - RECORD_HEADER_BYTES).min(MAX_RECORD_BYTES)
    }

    /// Largest checkpoint: the bounds and values of all groups together.
    pub(super) fn checkpoint_limit(self) -> usize {
        self.half()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_largest_record_fits_beside_the_largest_checkpoint_at_every_setting() {
        for mib in 1..=1_024 {
            let layout = SegmentLayout { segment_bytes: mib << 20 };
            let record = RECORD_HEADER_BYTES + padded(layout.record_limit());
            let batch = whole_sectors(BATCH_HEADER_BYTES + layout.checkpoint_limit() + record);
            assert!(layout.is_valid() && SEGMENT_HEADER_BYTES + batch <= layout.end(), "{mib}");
            assert!((511 << 10..=MAX_RECORD_BYTES).contains(&layout.record_limit()), "{mib}");
        }
    }
}
