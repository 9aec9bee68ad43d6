//! Serves copies of shards for backups, and builds a data directory from them.
//!
//! Storing, checksumming and encrypting the copies is the job of the command line.

mod cut;
mod directory;
mod records;
mod replay;
mod restore;
mod retention;
mod service;

pub use crate::metadata::changes::metadata_at;
pub use crate::metadata::seed::metadata_index;
pub(crate) use cut::CutTaker;
pub(crate) use directory::ensure_not_restoring;
pub(crate) use records::Records;
pub use records::had_archive;
pub use replay::{RecordLoader, Replay};
pub use restore::{Restore, RestoreError};
pub(crate) use retention::ArchiveRetention;
pub(crate) use service::{BackupService, Sources, server};
