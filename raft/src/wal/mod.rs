//! The write-ahead log (WAL). All Raft groups of a node share it, so one fsync serves them all.
//!
//! Entries are opaque. Per group, the WAL tracks the entry range ([`Op::Entry`],
//! [`Op::TruncateFrom`], [`Op::PurgeTo`]) and a few metadata values ([`Op::Meta`]: vote, commit
//! index, last purged id).
//!
//! # Write path
//!
//! A submit validates its ops, applies them to the in-memory index and queues them, under a short
//! lock and without I/O. The WAL thread writes the whole queue as one batch, syncs once and runs
//! the callbacks in submit order, while the next batch accumulates. On a fast disk the submitting
//! thread can flush instead, which saves two wake-ups ([`Wal::host`]).
//!
//! Segments have a fixed size and are zero-filled before first use, so an append changes neither
//! file length nor extents. A second thread prepares the next segment and recycles old ones, oldest
//! first. Each segment begins with a checkpoint of every group's bounds and metadata, so only live
//! entries keep a segment in use; see [`Wal::pinned`].
//!
//! A failed write or fsync stops the log permanently, because the disk contents are then unknown
//! even if a retry succeeds. Every later submit gets the same error.
//!
//! # Files
//!
//! | name | contents |
//! |---|---|
//! | `FORMAT` | version, owner and segment size as checksummed text; written after segment 1 |
//! | `LOCK` | locked while a process has the log open |
//! | `seg-<sequence>.wal` | a segment (16 hex digits); gets this name once its header is synced |
//! | `spare-<number>.wal` | a segment-sized file awaiting reuse; its contents are ignored |
//! | `damaged-<n>-<name>` | a quarantined file; never read |
//!
//! # Segment layout
//!
//! Integers are little-endian. Batch and record checksums start from `seed`, the CRC-32 of owner
//! and sequence, so data from another log or an earlier use of the file never validates.
//!
//! The header is zero-padded to one sector (512 bytes), all covered by the checksum:
//!
//! | offset | bytes | field |
//! |---|---|---|
//! | 0 | 8 | `SEATGWAL` |
//! | 8 | 4 | format version |
//! | 12 | 4 | CRC-32 of the sector without this field |
//! | 16 | 8 | sequence: the segment's place in the log and the generation of its bytes |
//! | 24 | 8 | owner |
//! | 32 | 4 | segment size |
//!
//! Batches follow. Each is sector-aligned, so a write never touches a sector with synced data. The
//! last sector is reserved for a mark.
//!
//! | offset | bytes | field of a batch's header |
//! |---|---|---|
//! | 0 | 4 | `SGBT` |
//! | 4 | 4 | CRC-32 of bytes 8..48, from `seed` |
//! | 8 | 8 | sequence of the segment |
//! | 16 | 8 | number: batches are numbered without a gap, across segments |
//! | 24 | 4 | offset of the batch in the segment |
//! | 28 | 4 | bytes of the body |
//! | 32 | 4 | records |
//! | 36 | 4 | CRC-32 of the body, from `seed` |
//! | 40 | 1 | 1 records, 2 mark |
//! | 41 | 7 | zero |
//!
//! The body consists of records, each zero-padded to a multiple of eight bytes:
//!
//! | offset | bytes | field of a record |
//! |---|---|---|
//! | 0 | 4 | CRC-32 of the rest of the header and of the payload, from `seed` |
//! | 4 | 4 | bytes of the payload |
//! | 8 | 1 | kind: 1 entry, 2 truncate, 3 purge, 4 meta, 5 remove, 6 bounds, 7 checkpoint end |
//! | 9 | 1 | slot of a value |
//! | 10 | 2 | zero |
//! | 12 | 4 | group |
//! | 16 | 8 | index |
//! | 24 | | payload; of bounds: the group's next index |
//!
//! A segment's first batch begins with the checkpoint: each group's bounds (kind 6, with the first
//! unpurged index) and metadata (kind 4), then kind 7.
//!
//! # Torn writes and corruption
//!
//! A bad batch at the end of the log is either torn or corrupt. A torn batch, of which any subset
//! of sectors reached the disk, was never acknowledged and must be truncated. A corrupt batch may
//! have been acknowledged, so truncating it could lose a committed entry. Checksums cannot
//! distinguish the two, but write order can:
//!
//! 1. Batch n+1 is written only after batch n is synced. If batch n+1 is found and batch n is bad,
//!    batch n is corrupt.
//! 2. Only the last batch can be torn, and it must be identified without trusting bad bytes.
//!    Headers are sector-aligned, self-describing and separately checksummed. Recovery searches
//!    every sector after the last valid batch, and the start of the next segment. If it finds a
//!    header, it refuses the log and reports the first bad record. Otherwise it drops the whole bad
//!    batch.
//! 3. Batch numbers continue across segments, which reveals batches missing at a segment's end. A
//!    segment is prepared only after the previous one's first batch is synced, so only the last
//!    segment may lack a valid batch.
//! 4. The last batch has no successor as proof. After a few idle milliseconds the writer adds a
//!    **mark**: an empty header that the next batch overwrites. Syncing it would cost as much as
//!    the batch, so that happens only on close and open. One case remains undecidable: power is cut
//!    before the mark reaches the disk and the last batch is then corrupted. Losing an entry this
//!    way requires the same on a majority at once.
//! 5. A dropped batch must never reappear. The body checksum keeps its sectors from mixing with
//!    those of its replacement. Recovery also overwrites its header with a mark or zeros, and syncs
//!    before appending.
//! 6. A recovered batch must persist. After a failed fsync it may exist only in the page cache, so
//!    recovery syncs the directory and, unless a mark follows it, rewrites and syncs the last
//!    batch.
//!
//! Replay also checks that entries and segments are contiguous, that each checkpoint matches the
//! preceding records, and that every entry within the bounds exists. A violation is reported as
//! [`WalError::Damaged`] and changes nothing on disk. With [`Options::put_damage_aside`], the files
//! are instead quarantined and an empty log is created.

mod batch;
mod disk_state;
mod error;
mod format;
#[cfg(feature = "fuzzing")]
pub(crate) mod fuzzing;
mod handle;
mod index;
mod limits;
mod op;
#[cfg(feature = "mutants")]
mod planted;
mod pool;
mod quarantine;
mod record;
mod recovery;
mod replay;
pub(crate) mod scan;
mod scheduler;
pub(crate) mod scrub;
mod segment;
mod shared;
mod stats;
mod writer;

pub use error::{Damage, FlushFailed, Refusal, WalError};
pub use handle::Wal;
pub use limits::{
    DEFAULT_CACHE_BYTES, DEFAULT_SEGMENT_BYTES, DEFAULT_SPARE_SEGMENTS, Drive, FORMAT_VERSION,
    MAX_BATCH_BYTES, MAX_INDEX, MAX_QUEUED_BYTES, MAX_RECORD_BYTES, MAX_SEGMENT_BYTES,
    MIN_SEGMENT_BYTES, Options, QUEUED_OP_BYTES,
};
pub use op::{Done, GroupId, Op};
pub use stats::{FLUSH_TIME_STEPS, Pinned, Recovery, WalStats};

/// Log message for a damaged WAL that is replaced by an empty one.
pub const QUARANTINED: &str = "quarantined a damaged write-ahead log";
