//! WAL errors.

use super::op::GroupId;
use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use thiserror::Error;

/// The log cannot be opened, read or written. [`WalError::hint`] suggests an operator action.
#[derive(Debug, Error)]
#[non_exhaustive]
pub enum WalError {
    /// Another process holds the directory lock.
    #[error("the log in {dir} is open in another process")]
    Locked {
        /// The log's directory.
        dir: PathBuf,
    },
    /// The log was written in another format.
    #[error("{file} has log format {found}, this program reads format {expected}")]
    UnsupportedFormat {
        /// The affected file.
        file: PathBuf,
        /// Its format.
        found: u32,
        /// The supported format.
        expected: u32,
    },
    /// The log belongs to another node.
    #[error("{file} belongs to node {found}, this is node {expected}")]
    WrongOwner {
        /// The affected file.
        file: PathBuf,
        /// Its owner.
        found: u64,
        /// This node's id.
        expected: u64,
    },
    /// The segment size is invalid.
    #[error("invalid segment size: {segment_bytes} bytes")]
    BadSegmentBytes {
        /// The requested size.
        segment_bytes: u32,
    },
    /// The disk failed an operation.
    #[error("cannot {action} {file}: {source}")]
    Io {
        /// The failed operation, such as "write".
        action: &'static str,
        /// The affected file.
        file: PathBuf,
        /// The I/O error.
        source: io::Error,
    },
    /// Synced data is corrupt. The files were not modified.
    #[error("{file} is damaged at offset {offset}: {damage}")]
    Damaged {
        /// The damaged file.
        file: PathBuf,
        /// Offset of the first bad bytes.
        offset: u64,
        /// The kind of corruption.
        damage: Damage,
    },
    /// The writer or a callback panicked.
    #[error("the log writer or a callback panicked")]
    Panicked,
    /// The log was closed.
    #[error("the log is closed")]
    Closed,
}

impl WalError {
    /// A suggested action for the operator.
    pub fn hint(&self) -> &'static str {
        match self {
            Self::Locked { .. } => {
                "stop the other process, or give this node a directory of its own"
            }
            Self::UnsupportedFormat { .. } => "run the Seatgrid version that wrote this log",
            Self::WrongOwner { .. } => {
                "check the node id and the mounted disk; a log cannot move to another node"
            }
            Self::BadSegmentBytes { .. } => "use a multiple of 512 between 4096 and 1073741824",
            Self::Io { source, .. } if source.kind() == io::ErrorKind::StorageFull => {
                "free space on the disk and start the node again; nothing acknowledged is lost"
            }
            Self::Io { .. } => "check the disk (kernel log, SMART), then start the node again",
            Self::Damaged { .. } => {
                "synced records are corrupt and there is no peer to recover from; check the \
                 disk, then see `seatgrid data inspect` or restore a backup"
            }
            Self::Panicked => {
                "this is a bug; report it with the node's output and restart the node"
            }
            Self::Closed => "the node is stopping",
        }
    }

    /// Names the file and the action of a failed disk operation.
    pub(super) fn io(
        action: &'static str,
        file: impl Into<PathBuf>,
    ) -> impl FnOnce(io::Error) -> Self {
        let file = file.into();
        move |source| Self::Io { action, file, source }
    }
}

/// The kind of corruption.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum Damage {
    /// The `FORMAT` file is corrupt, or missing from an existing log.
    #[error("missing or invalid FORMAT file")]
    Format,
    /// The segment's header fails its checksum.
    #[error("expected the header of segment {sequence}")]
    SegmentHeader {
        /// The sequence number in the file name.
        sequence: u64,
    },
    /// The header belongs to another segment.
    #[error("expected the header of segment {expected}, found that of segment {found}")]
    WrongSegment {
        /// The sequence number in the file name.
        expected: u64,
        /// The sequence number in the header.
        found: u64,
    },
    /// A read keeps failing with `EIO`, although the device works.
    #[error("a bad block within the next {bytes} bytes")]
    BadBlock {
        /// The size of the read.
        bytes: usize,
    },
    /// The file has the wrong length.
    #[error("expected a file of {expected} bytes, found {found}")]
    Length {
        /// The log's segment size.
        expected: u64,
        /// The size found.
        found: u64,
    },
    /// The segment sequence has a gap or is empty.
    #[error("expected segment {sequence}, found no such file")]
    MissingSegment {
        /// The missing segment.
        sequence: u64,
    },
    /// A flushed batch is missing or has a bad header.
    #[error("synced batch {expected} is missing before batch {later}")]
    MissingBatch {
        /// The missing batch.
        expected: u64,
        /// A later batch that was found.
        later: u64,
    },
    /// A misdirected batch follows the end of the log and may have overwritten the newest one.
    #[error("found misdirected batch {number} after the end of the log")]
    StrayBatch {
        /// The batch.
        number: u64,
    },
    /// A segment lacks a first batch that is known to have been synced.
    #[error("expected the first batch of segment {sequence}")]
    MissingFirstBatch {
        /// The segment.
        sequence: u64,
    },
    /// A record in a flushed batch fails its checksum.
    #[error("checksum mismatch in synced batch {batch}")]
    BadRecord {
        /// The batch that it is part of.
        batch: u64,
    },
    /// A previously valid entry fails its checksum when read back.
    #[error("checksum mismatch in entry {index} of group {group}")]
    BadEntry {
        /// The entry's group.
        group: GroupId,
        /// The entry's index.
        index: u64,
    },
    /// A record that cannot follow the one before, although its checksum matches.
    #[error("out-of-order record in group {group}: {refusal}")]
    OutOfOrder {
        /// The record's group.
        group: GroupId,
        /// Why it cannot follow.
        refusal: Refusal,
    },
    /// A record of an unknown kind, although its checksum matches.
    #[error("unknown record kind {kind}")]
    UnknownKind {
        /// The unknown kind.
        kind: u8,
    },
    /// The checkpoint of a segment contradicts the records before it.
    #[error("the checkpoint contradicts the records before it in group {group}")]
    Checkpoint {
        /// The first group that differs.
        group: GroupId,
    },
    /// A segment's first batch is valid but its checkpoint has no end record.
    #[error("expected the end of the checkpoint in the first batch")]
    UnendedCheckpoint,
    /// Entries that were neither purged nor truncated are in no segment.
    #[error("expected entries {from} to {to} of group {group} in an earlier segment")]
    MissingEntries {
        /// Their group.
        group: GroupId,
        /// The first missing index.
        from: u64,
        /// The last missing index.
        to: u64,
    },
}

/// Why a submit was rejected. The log is unchanged.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum Refusal {
    /// The write queue is full; retry later. Admission control should normally prevent this.
    #[error("the write queue is full: {queued} bytes queued, the limit is {limit}")]
    Busy {
        /// Bytes queued for writing.
        queued: usize,
        /// The queue limit in bytes.
        limit: usize,
    },
    /// A payload exceeds the record size limit.
    #[error("a record of {bytes} bytes is too large, the limit is {limit}")]
    RecordTooLarge {
        /// The payload size.
        bytes: usize,
        /// The maximum payload size.
        limit: usize,
    },
    /// The metadata of all groups would exceed the checkpoint size limit.
    #[error("group metadata would take {bytes} bytes, the limit is {limit}")]
    MetaTooLarge {
        /// Bytes that the checkpoint would have.
        bytes: usize,
        /// The maximum checkpoint size.
        limit: usize,
    },
    /// An entry is not contiguous with the log. This is a caller bug.
    #[error("expected entry {expected}, found entry {found}")]
    Gap {
        /// The index that follows.
        expected: u64,
        /// The index that was given.
        found: u64,
    },
    /// A truncation includes purged entries. This is a caller bug.
    #[error("cannot truncate from {index}: entries below {first} are purged")]
    TruncatesPurged {
        /// The first index that is not purged.
        first: u64,
        /// The index that was given.
        index: u64,
    },
    /// An index exceeds [`MAX_INDEX`](super::MAX_INDEX).
    #[error("index {index} exceeds the maximum")]
    IndexTooLarge {
        /// The index that was given.
        index: u64,
    },
}

/// Why ops did not become durable.
#[derive(Debug, Clone, Error)]
pub enum FlushFailed {
    /// The log has failed permanently. The ops may have reached the disk, so never treat them as
    /// absent.
    #[error("the log has stopped: {0}")]
    Stopped(Arc<WalError>),
    /// The ops were refused; nothing changed.
    #[error("refused: {0}")]
    Refused(#[from] Refusal),
    /// The log was closed before; nothing changed.
    #[error("the log is closed")]
    Closed,
}
