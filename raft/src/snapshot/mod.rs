//! Snapshots in sled: the state of every shard as checked records, two generations deep.
//!
//! Each shard has a tree of records. A record is a version of one key, written in one generation; only
//! keys that changed are written anew. A generation counts once its manifest is in: records first,
//! flushed and synced, then the manifest, flushed and synced. The state at generation g is, for every
//! key, its newest version not newer than g. Versions that neither of the two newest generations needs
//! are removed after a commit; what an attempt leaves that was given up, before the next one. All but the shortest values lie in
//! files of their own beside sled, and sled has the records by the hundred, in blocks.
//!
//! One writes at a time. A peer's snapshot is only staged until the replica installs it: what it has may be
//! older than the state here, and then it is given up. Nobody else writes until it is installed: records of
//! the state from before would come over its own.
//!
//! sled 0.34 does not sync its file when it flushes, so [`SnapshotStore`] does. Every record and
//! manifest carries our own checksum, and a manifest says what its records add up to: of a damaged file
//! sled may drop a part without a word. A generation that does not check is never used: the one before it
//! is, or the replica is rebuilt from its peers. What sled holds can always be rebuilt from the log and
//! the peers, so a store that does not open, or that sled cannot read to its end, is moved aside. One that fails to write
//! takes nothing more, and its node stops: a flush is not tried again.

mod blocks;
mod failure;
#[cfg(target_os = "linux")]
mod flush;
#[cfg(feature = "fuzzing")]
pub(crate) mod fuzzing;
mod heap;
mod legacy;
mod mem;
mod open;
mod parts;
mod record;
mod store;
mod tree;
mod view;
mod writer;

#[allow(deprecated)]
pub use crate::deprecated::MOVED_ASIDE;
pub use mem::MemSnapshots;
pub use open::Opened;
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

/// Most parts of a record that are written at once: they are known in memory until it is.
pub const MAX_PARTS: usize = 1 << 12;

/// What a node's log says of a generation that cannot be used although it was committed.
pub const DAMAGED: &str = "a snapshot is damaged";

/// What a node's log says when none of its snapshots can be read any more.
pub const QUARANTINED: &str = "moving a snapshot store aside";

/// What a node's log says when its peers have to give back what its snapshots and its log no longer have.
pub const REBUILDING: &str = "rebuilding a replica from its peers";

/// Why a snapshot could not be read or written.
#[derive(Debug, Error)]
pub enum SnapshotError {
    /// sled failed.
    #[error("the snapshot store at {path} failed: {source}")]
    Store {
        /// Directory of the store.
        path: PathBuf,
        /// What sled said.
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
        /// What the system said.
        source: io::Error,
    },
    /// The store failed to write before, and takes nothing more.
    #[error("the snapshot store has stopped: {0}")]
    Stopped(String),
    /// A record does not match its checksum.
    #[error("snapshot record {key:?} of shard {group}, generation {generation}, is damaged")]
    Damaged {
        /// The shard.
        group: u32,
        /// The record's key, as far as it is text.
        key: String,
        /// The generation in which it was written.
        generation: u64,
    },
    /// Records have vanished, or older versions of them have come to light.
    #[error(
        "snapshot generation {generation} of shard {group} is not complete: expected {expected} \
         records, found {found}, or others"
    )]
    Incomplete {
        /// The shard.
        group: u32,
        /// The generation.
        generation: u64,
        /// Keys that the manifest says.
        expected: u64,
        /// Keys that are there.
        found: u64,
    },
    /// A key is longer than [`MAX_KEY_BYTES`].
    #[error("a snapshot key of {0} bytes is longer than {MAX_KEY_BYTES}")]
    KeyTooLong(usize),
    /// A record has more than [`MAX_PARTS`].
    #[error("a snapshot record has more than {MAX_PARTS} parts")]
    TooManyParts,
    /// The numbers of a record's parts do not count up.
    #[error("the parts of a snapshot record are not in the order of their numbers")]
    PartsOutOfOrder,
    /// No record follows the last parts.
    #[error("a snapshot ends with parts that have no record")]
    PartsWithoutRecord,
}

impl SnapshotError {
    /// Whether the fault is in what was to be written, and not in the store.
    pub(crate) fn is_invalid_input(&self) -> bool {
        matches!(
            self,
            Self::KeyTooLong(_)
                | Self::TooManyParts
                | Self::PartsOutOfOrder
                | Self::PartsWithoutRecord
        )
    }

    /// Whether the operating system refused something: what is on the disk may be sound.
    pub(super) fn is_os_error(&self) -> bool {
        match self {
            Self::Store { source: sled::Error::Io(source), .. } | Self::Sync { source, .. } => {
                // Told again, sled's error has the system's in words only.
                let again = || source.to_string().contains("Os { code: ");
                source.raw_os_error().is_some() || again() || self.is_locked()
            }
            _ => false,
        }
    }

    /// Whether somebody else has the store open. sled tells that in words only.
    pub(super) fn is_locked(&self) -> bool {
        let Self::Store { source: sled::Error::Io(source), .. } = self else { return false };
        source.to_string().starts_with("could not acquire lock")
    }
}

#[cfg(test)]
mod corruption_tests;
#[cfg(test)]
pub(crate) mod tests;
