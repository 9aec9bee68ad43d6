//! Incremental, checksummed snapshots in sled, with two generations per shard.
//!
//! A record is the version of one key written in one generation; only changed keys are written. The
//! state at generation g is each key's newest version no later than g. A commit syncs the records,
//! then writes and syncs the manifest. Versions that the two newest generations do not need are
//! removed after a commit, and leftovers of an aborted attempt before the next one. Records are
//! packed into blocks, and all but the shortest values are stored in separate files.
//!
//! Each shard has one writer at a time. A peer's snapshot is staged until the replica installs it,
//! and discarded if it is older than the local state. It holds the write lock meanwhile, so that
//! records of the old state cannot overwrite it.
//!
//! sled 0.34 does not fsync on flush, so [`SnapshotStore`] does. sled can also silently drop part
//! of a damaged file, so records and manifests carry checksums and each manifest has a digest of
//! its records. If a generation fails verification, the previous one is used or the replica is
//! rebuilt from its peers. A store that sled cannot open or read is quarantined. A write failure is
//! never retried and stops the node.

mod blocks;
mod choose;
mod damage;
mod failure;
#[cfg(target_os = "linux")]
mod flush;
mod format;
#[cfg(feature = "fuzzing")]
pub(crate) mod fuzzing;
mod heap;
pub(crate) mod kinds;
mod legacy;
mod mem;
mod open;
mod parts;
mod patch;
mod pin;
#[cfg(feature = "mutants")]
mod planted;
mod record;
pub(crate) mod salvage;
pub(crate) mod scan;
mod sled_db;
pub(crate) mod space;
mod store;
mod tree;
pub(crate) mod unopened;
mod versions;
mod view;
mod writer;

pub use kinds::StandIn;
pub use mem::MemSnapshots;
pub use open::Opened;
pub use pin::SnapshotPin;
pub use record::Manifest;
pub use store::{Parts, ShardSnapshots, SnapshotStore};
pub use view::{Item, SnapshotView, ViewIter};
pub use writer::SnapshotWriter;

use std::io;
use std::path::PathBuf;

use thiserror::Error;

/// Bytes of sled's page cache. Records are read once, at a restart or an activation.
const SLED_CACHE_BYTES: u64 = 32 << 20;

/// Longest key of a record, in bytes.
pub const MAX_KEY_BYTES: usize = 1 << 10;

/// Maximum parts written at once for a record. They are tracked in memory until it is written.
pub const MAX_PARTS: usize = 1 << 12;

/// Log message for a committed generation that fails verification.
pub const DAMAGED: &str = "a snapshot is damaged";

/// Log message for an unreadable store that is replaced by an empty one.
pub const QUARANTINED: &str = "quarantining a damaged snapshot store";

/// Log message for a replica that cannot be restored from local data.
pub const REBUILDING: &str = "rebuilding a replica from its peers";

/// Why a snapshot could not be read or written.
#[derive(Debug, Error)]
pub enum SnapshotError {
    /// sled failed.
    #[error("the snapshot store at {path} failed: {source}")]
    Store {
        /// Directory of the store.
        path: PathBuf,
        /// The underlying error.
        source: sled::Error,
    },
    /// sled panicked.
    #[error("sled panicked on the snapshot store at {path}")]
    Panicked {
        /// Directory of the store.
        path: PathBuf,
    },
    /// The file system failed.
    #[error("the snapshot store at {path} could not be synced: {source}")]
    Sync {
        /// Directory of the store.
        path: PathBuf,
        /// The I/O error.
        source: io::Error,
    },
    /// The store rejects writes after an earlier write failure.
    #[error("the snapshot store has stopped: {0}")]
    Stopped(String),
    /// A record does not match its checksum, or is in a bad block.
    #[error("snapshot record {key:?} of shard {group}, generation {generation}, is damaged")]
    Damaged {
        /// The shard.
        group: u32,
        /// The record's key as lossy UTF-8.
        key: String,
        /// The generation in which it was written.
        generation: u64,
    },
    /// Records are missing, or stale versions have reappeared.
    #[error(
        "snapshot generation {generation} of shard {group} has missing or stale records: \
         expected {expected}, found {found}"
    )]
    Incomplete {
        /// The shard.
        group: u32,
        /// The generation.
        generation: u64,
        /// Key count in the manifest.
        expected: u64,
        /// Key count in the store.
        found: u64,
    },
    /// A key is longer than [`MAX_KEY_BYTES`].
    #[error("a snapshot key of {0} bytes is longer than {MAX_KEY_BYTES}")]
    KeyTooLong(usize),
    /// A record has more than [`MAX_PARTS`].
    #[error("a snapshot record has more than {MAX_PARTS} parts")]
    TooManyParts,
    /// A record's part numbers are not strictly increasing.
    #[error("the parts of a snapshot record are out of order")]
    PartsOutOfOrder,
    /// No record follows the last parts.
    #[error("a snapshot ends with parts that have no record")]
    PartsWithoutRecord,
}

impl SnapshotError {
    /// Whether the input was at fault rather than the store.
    pub(crate) fn is_invalid_input(&self) -> bool {
        matches!(
            self,
            Self::KeyTooLong(_)
                | Self::TooManyParts
                | Self::PartsOutOfOrder
                | Self::PartsWithoutRecord
        )
    }

    /// Whether the error proves that stored data is damaged.
    pub(crate) fn is_damage(&self) -> bool {
        matches!(
            self,
            Self::Damaged { .. }
                | Self::Incomplete { .. }
                | Self::Store { source: sled::Error::Corruption { .. }, .. }
        )
    }

    /// Whether the error came from the operating system, so the stored data may be intact.
    pub(crate) fn is_os_error(&self) -> bool {
        match self {
            Self::Store { source: sled::Error::Io(source), .. } | Self::Sync { source, .. } => {
                // A cloned sled error keeps the OS error only as text.
                let again = || source.to_string().contains("Os { code: ");
                source.raw_os_error().is_some() || again() || self.is_locked()
            }
            _ => false,
        }
    }

    /// Whether the store has a format that this build does not read.
    pub(crate) fn is_unsupported_format(&self) -> bool {
        let Self::Store { source: sled::Error::Io(source), .. } = self else { return false };
        source.get_ref().is_some_and(|inner| {
            inner.is::<format::UnsupportedFormat>() || inner.is::<format::UndecodableManifest>()
        })
    }

    /// Whether the store is open elsewhere. sled reports this only as text.
    pub(super) fn is_locked(&self) -> bool {
        let Self::Store { source: sled::Error::Io(source), .. } = self else { return false };
        source.to_string().starts_with("could not acquire lock")
    }
}

#[cfg(test)]
mod corruption_tests;
#[cfg(test)]
pub(crate) mod tests;
