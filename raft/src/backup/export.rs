//! Reads a pinned snapshot and the committed log after it.
//!
//! Records may be newer than their manifest, so a snapshot alone is not a state that the group ever
//! had. It becomes one when the log is replayed up to an entry that was proposed after the pin.

use proto::pb;
use thiserror::Error;

use crate::group::Replica;
use crate::log::store::LogStore;
use crate::machine::Machine;
use crate::snapshot::{Item, SnapshotError, SnapshotPin, ViewIter};
use crate::types::{Entry, EntryPayload};

/// Target size of a chunk.
const CHUNK_BYTES: usize = 1 << 20;

/// Maximum entries or records per chunk. Entries are located under the WAL's lock.
const CHUNK_ITEMS: usize = 4_096;

/// Why a replica could not be read.
#[derive(Debug, Error)]
#[non_exhaustive]
pub enum ExportError {
    /// The replica installed a snapshot or was removed, or the pin expired.
    #[error("log entry {0} was purged")]
    Purged(u64),
    /// The log could not be read.
    #[error("cannot read the log: {0}")]
    Log(#[from] std::io::Error),
    /// The snapshot could not be read.
    #[error(transparent)]
    Snapshot(#[from] SnapshotError),
}

/// A copy of a group in the making. The snapshot and the log after it are kept while it is read.
pub struct Export {
    log: LogStore,
    /// `None` if the replica has no snapshot, in which case its log is complete.
    pin: Option<SnapshotPin>,
    records: Option<ViewIter>,
    snapshot_index: u64,
    next_index: u64,
}

impl<M: Machine> Replica<M> {
    /// Pins the newest snapshot.
    #[must_use]
    pub fn export(&self) -> Export {
        let pin = self.snapshots().pin();
        let last = pin.as_ref().and_then(|pin| pin.view().manifest().last);
        let snapshot_index = last.map_or(0, |id| id.index);
        let records = pin.as_ref().map(|pin| pin.view().records());
        let log = self.log().clone();
        Export { log, pin, records, snapshot_index, next_index: snapshot_index + 1 }
    }

    /// Reads a chunk of applied entries from `from` on, or from the oldest that is retained. The
    /// entries have no log time. This blocks on disk reads.
    ///
    /// # Errors
    /// When the log cannot be read.
    pub fn read_applied(&self, from: u64) -> Result<pb::ReadLogResponse, ExportError> {
        let applied_index = self.status().applied_index;
        // Entry 0 is the initial membership.
        let from = from.max(self.log().first_index().unwrap_or(0)).max(1);
        let entries = read(self.log(), from, applied_index)?;
        Ok(pb::ReadLogResponse { entries, applied_index })
    }
}

impl Export {
    /// The index after which the log is exported.
    #[must_use]
    pub fn snapshot_index(&self) -> u64 {
        self.snapshot_index
    }

    /// Keeps the pin from expiring. Reading a chunk does too.
    pub fn renew(&self) {
        if let Some(pin) = &self.pin {
            pin.renew();
        }
    }

    /// Reads the next chunk: first of the log up to `last_index`, which must be committed, and then
    /// of the records. The entries have no log time. This blocks on disk reads.
    ///
    /// # Errors
    /// When data is damaged or no longer there.
    pub fn next_chunk(&mut self, last_index: u64) -> Result<Option<pb::BackupChunk>, ExportError> {
        self.renew();
        let mut chunk = pb::BackupChunk::default();
        if self.next_index <= last_index {
            chunk.entries = read(&self.log, self.next_index, last_index)?;
            if chunk.entries.first().is_none_or(|entry| entry.index != self.next_index) {
                return Err(ExportError::Purged(self.next_index));
            }
            self.next_index += chunk.entries.len() as u64;
            return Ok(Some(chunk));
        }
        let mut bytes = 0;
        while bytes < CHUNK_BYTES && chunk.records.len() < CHUNK_ITEMS {
            let Some(item) = self.records.as_mut().and_then(Iterator::next) else {
                self.records = None;
                break;
            };
            let (key, value, part) = match item? {
                Item::Part(number, content) => (Vec::new(), content, Some(number)),
                Item::Record(key, value) => (key, value, None),
            };
            bytes += key.len() + value.len();
            chunk.records.push(pb::BackupRecord { key: key.into(), value: value.into(), part });
        }
        Ok((!chunk.records.is_empty()).then_some(chunk))
    }
}

fn read(log: &LogStore, first: u64, last: u64) -> Result<Vec<pb::BackupEntry>, ExportError> {
    if first > last {
        return Ok(Vec::new());
    }
    let end = (last + 1).min(first + CHUNK_ITEMS as u64);
    Ok(log.read(first, end, CHUNK_BYTES)?.into_iter().map(to_wire).collect())
}

/// Memberships are left out, because a restored group has its own.
fn to_wire(Entry { log_id, payload }: Entry) -> pb::BackupEntry {
    let payload = match payload {
        EntryPayload::Normal(payload) => payload.into_bytes(),
        EntryPayload::Blank | EntryPayload::Membership(_) => Default::default(),
    };
    pb::BackupEntry { index: log_id.index, term: log_id.leader_id.term, payload, time_ms: 0 }
}
