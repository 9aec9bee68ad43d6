//! The state machine trait and its openraft adapter.

mod adapter;
mod erased;
mod fork;
mod pieces;
#[cfg(feature = "mutants")]
mod planted;
mod reload;
pub(crate) mod shards;
mod snapshots;

use std::fmt;
use std::future::Future;
use std::time::Duration;

pub(crate) use adapter::{Machines, StateMachine};
use bytes::Bytes;
pub use pieces::{Peers, Repair};
pub(crate) use snapshots::{GroupSnapshot, OpenSnapshot, manifest_at, oldest_manifest};

use crate::snapshot::kinds::Records;
use crate::snapshot::{SnapshotView, SnapshotWriter};

/// A committed entry.
#[derive(Clone, Debug)]
pub struct Committed {
    /// Its index in the log of the shard.
    pub index: u64,
    /// The proposed payload.
    pub payload: Bytes,
}

/// A fatal state machine error. The replica stops and is rebuilt from its peers.
#[derive(Debug)]
pub struct MachineFailed(pub String);

impl fmt::Display for MachineFailed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl std::error::Error for MachineFailed {}

/// A replicated state machine, which applies committed entries in order and deterministically.
///
/// Snapshot records may be newer than the snapshot's index. On replay, the machine must skip
/// entries that a record already includes.
pub trait Machine: Send + Sync + 'static {
    /// Which of its records can come from another snapshot, and which it can do without.
    const RECORDS: Records = Records::INDIVISIBLE;

    /// Accepts entries in log order. They may be applied after this returns, but must be applied
    /// before any later request to the machine.
    fn apply(
        &self,
        entries: Vec<Committed>,
    ) -> impl Future<Output = Result<(), MachineFailed>> + Send;

    /// How long accepted entries have been waiting without any of them being applied.
    fn apply_age(&self) -> Duration {
        Duration::ZERO
    }

    /// Waits until all accepted entries are applied.
    fn settle(&self) -> impl Future<Output = Result<(), MachineFailed>> + Send;

    /// Writes the records changed since the last call, without pausing the machine. Each record
    /// must include at least the entries accepted before this call.
    fn write_snapshot(
        &self,
        writer: SnapshotWriter,
    ) -> impl Future<Output = Result<SnapshotWriter, MachineFailed>> + Send;

    /// Reports whether the records last written were committed or discarded.
    fn snapshot_done(&self, committed: bool);

    /// Replaces the whole state with the records of `view`, or clears it.
    fn restore(
        &self,
        view: Option<SnapshotView>,
    ) -> impl Future<Output = Result<(), MachineFailed>> + Send;

    /// Replaces damaged records in memory, for example with pieces from its peers. Returns whether
    /// a snapshot would now store a replacement.
    fn repair(&self, _repair: Repair<'_>) -> impl Future<Output = bool> + Send {
        std::future::ready(false)
    }

    /// Answers a request from the [`Machine::repair`] of a peer.
    fn serve_piece(&self, _request: Bytes) -> impl Future<Output = Option<Bytes>> + Send {
        std::future::ready(None)
    }
}

#[cfg(test)]
mod storage_tests;
#[cfg(test)]
pub(crate) mod tests;
