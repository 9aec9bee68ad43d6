//! Reads a pinned snapshot and the committed log after it.
//!
//! Records may be newer than their manifest, so a snapshot alone is not a state that the group ever
//! had. It becomes one when the log is replayed up to an entry that was proposed after the pin.

use proto::pb;
use thiserror::Error;

use crate::group::Replica;
use crate::log::shared::payload_for;
use crate::log::store::LogStore;
use crate::log::{codec, range};
use crate::machine::Machine;
use crate::snapshot::kinds::RecordKind;
use crate::snapshot::{Item, SnapshotError, SnapshotPin, StandIn, ViewIter};
use crate::types::Entry;
use crate::wal::{GroupId, Wal};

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

/// A copy of a shard in the making. The snapshot and the log after it are kept while it is read.
pub struct Export {
    log: ShardEntries,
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
        // A repair soon replaces a damaged page, and the retry of the export then has it. But a
        // shard that waits for a reload stores no replacement.
        let stand_in: StandIn = if self.snapshots().needs_reload() {
            M::RECORDS.stand_in
        } else {
            |key| match (M::RECORDS.kind)(key) {
                RecordKind::Page { .. } => None,
                _ => (M::RECORDS.stand_in)(key),
            }
        };
        let records = pin.as_ref().map(|pin| pin.view().records_or(stand_in));
        let log = self.entries();
        Export { log, pin, records, snapshot_index, next_index: snapshot_index + 1 }
    }

    /// Reads a chunk of applied entries from `from` on, or from the oldest that is retained. The
    /// entries have no log time. This blocks on disk reads.
    ///
    /// # Errors
    /// When the log cannot be read.
    pub fn read_applied(&self, from: u64) -> Result<pb::ReadLogResponse, ExportError> {
        let log = self.entries();
        let applied_index = self.status().applied_index;
        let applied_index = applied_index.min(self.last_index_for(self.shard()).unwrap_or(0));
        // Entry 0 is the initial membership.
        Ok(pb::ReadLogResponse { entries: log.read(from.max(1), applied_index)?, applied_index })
    }

    fn entries(&self) -> ShardEntries {
        ShardEntries { wal: self.group_shards().wal.clone(), shard: self.shard() }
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
            chunk.entries = self.log.read(self.next_index, last_index)?;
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
            chunk.records.push(pb::BackupRecord {
                key: key.into(),
                value: value.into(),
                part,
                continues: false,
            });
        }
        Ok((!chunk.records.is_empty()).then_some(chunk))
    }
}

/// The entries of one shard, in the local logs of its present and former groups.
struct ShardEntries {
    wal: Wal,
    shard: u32,
}

impl ShardEntries {
    /// Reads a chunk of committed entries from `first` on, or from the next that is retained.
    fn read(&self, first: u64, last: u64) -> Result<Vec<pb::BackupEntry>, ExportError> {
        // A former group has a lower id and earlier entries.
        for group in 0..=self.shard {
            let Some((oldest, newest)) = self.wal.first_last(group) else { continue };
            let log = LogStore::new(self.wal.clone(), group);
            let Some(left_at) = self.last_index_in(group, &log)? else { continue };
            let first = first.max(oldest);
            let last = last.min(newest).min(left_at);
            if first <= last {
                let end = (last + 1).min(first + CHUNK_ITEMS as u64);
                let entries = log.read(first, end, CHUNK_BYTES)?;
                return entries.into_iter().map(|entry| self.to_wire(group, entry)).collect();
            }
        }
        Ok(Vec::new())
    }

    /// A former group's log counts only if it has the split, which proves that it is committed.
    fn last_index_in(&self, group: GroupId, log: &LogStore) -> std::io::Result<Option<u64>> {
        let range = range::read(&self.wal, group);
        let Some(split) = range::split_of(&range, self.shard).map(codec::log_id_from_wire) else {
            return Ok(range::last_index_for(&range, self.shard));
        };
        let logged = log.read(split.index, split.index + 1, usize::MAX)?;
        Ok(logged.iter().any(|entry| entry.log_id == split).then_some(split.index))
    }

    /// Other shards and memberships are left out, because a restored group has its own.
    fn to_wire(&self, group: GroupId, entry: Entry) -> Result<pb::BackupEntry, ExportError> {
        let index = entry.log_id.index;
        let term = entry.log_id.leader_id.term;
        let payload = payload_for(group, self.shard, entry)?.unwrap_or_default();
        Ok(pb::BackupEntry { index, term, payload, time_ms: 0 })
    }
}
