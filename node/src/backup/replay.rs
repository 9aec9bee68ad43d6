//! Restores one shard: loads its records, replays its log through a shard actor that has no
//! replica, and stores the result as the first snapshot of a new Raft group.

use std::fmt::Display;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use actors::entry::EntryReader;
use actors::feed::{Cursor, export_changes};
use actors::machine::ShardMachine;
use actors::seat_map::SeatMap;
use actors::seat_map::restore::TripImport;
use actors::shard::{ReadFailure, ShardHandle, ShardSettings};
use proto::ids::{ShardId, Timestamp, TripId};
use proto::pb;
use ractor::{Actor as _, ActorRef};
use raft::snapshot::{Manifest, ShardSnapshots, SnapshotWriter};
use raft::{Committed, Machine as _, MachineFailed};
use tokio::sync::mpsc;
use tokio::time::{sleep, timeout};

use super::{Restore, RestoreError};
use crate::clock::SystemClock;
use crate::shards::supervisor::Supervisor;
use crate::wire::read_problem;

/// Replayed bytes after which a snapshot lets the actor unload idle trips.
const SNAPSHOT_AFTER_BYTES: usize = 16 << 20;

/// Idle time after which the actor unloads a trip.
const PASSIVATE_AFTER: Duration = Duration::from_secs(1);

/// How long the audit at the end of the backup's log may take.
const AUDIT_TIMEOUT: Duration = Duration::from_secs(600);

const AUDIT_POLL_INTERVAL: Duration = Duration::from_millis(10);

/// How long to wait for the reason after the actor has stopped.
const FAILURE_TIMEOUT: Duration = Duration::from_secs(1);

/// The changes of all trips that one read of the feed returns.
const FEED_BATCH: usize = 10_000;

fn failed(shard: u32, why: impl Display) -> RestoreError {
    RestoreError::Shard { shard, why: why.to_string() }
}

/// Writes the snapshot records of one shard.
pub struct RecordLoader<'a> {
    restore: &'a Restore,
    shard: u32,
    snapshots: ShardSnapshots,
    writer: SnapshotWriter,
    /// The start of a value that was exported in fragments.
    pending: Vec<u8>,
}

/// Returns a record once it is whole.
pub(super) fn join_fragments(
    pending: &mut Vec<u8>,
    record: pb::BackupRecord,
) -> Option<pb::BackupRecord> {
    if !record.continues && pending.is_empty() {
        return Some(record);
    }
    pending.extend_from_slice(&record.value);
    (!record.continues)
        .then(|| pb::BackupRecord { value: std::mem::take(pending).into(), ..record })
}

impl<'a> RecordLoader<'a> {
    pub(super) async fn new(restore: &'a Restore, shard: u32) -> Result<Self, RestoreError> {
        let snapshots = restore.raft.snapshots(shard);
        let writer = snapshots.begin().await.map_err(|e| failed(shard, e))?;
        Ok(Self { restore, shard, snapshots, writer, pending: Vec::new() })
    }

    /// Writes the next records. This blocks on disk writes.
    ///
    /// # Errors
    /// When the records are malformed or the disk fails.
    pub fn put(&mut self, records: Vec<pb::BackupRecord>) -> Result<(), RestoreError> {
        let records = records.into_iter().filter_map(|it| join_fragments(&mut self.pending, it));
        for pb::BackupRecord { key, value, part, .. } in records {
            let written = match part {
                Some(number) => self.writer.put_parts(&[(number, value)]),
                None => self.writer.put(&key, &value),
            };
            written.map_err(|e| failed(self.shard, e))?;
        }
        Ok(())
    }

    /// Loads the records into an actor that expects the entry after `snapshot_index`.
    ///
    /// # Errors
    /// When a record cannot be decoded or the disk fails.
    pub async fn finish(self, snapshot_index: u64) -> Result<Replay<'a>, RestoreError> {
        let Self { restore, shard, snapshots, writer, .. } = self;
        let view = writer.commit(Manifest::default()).await.map_err(|e| failed(shard, e))?;
        let (report, failures) = mpsc::channel(1);
        let supervisor = Supervisor::spawn(None, Supervisor, report).await;
        let supervisor = StopOnDrop(supervisor.map_err(|e| failed(shard, e))?.0);
        let settings = ShardSettings {
            shard: ShardId::new(shard),
            clock: Arc::new(SystemClock::start()),
            snapshots: snapshots.clone(),
            first_proposal: 0,
            passivate_after: PASSIVATE_AFTER,
            remember_bytes: restore.remember_bytes,
        };
        let handle = ShardHandle::spawn_with(settings, restore.retention, supervisor.0.get_cell());
        let handle = handle.await.map_err(|e| failed(shard, e))?;
        let machine = handle.machine();
        machine.restore(Some(view)).await.map_err(|e| failed(shard, e))?;
        Ok(Replay {
            restore,
            shard,
            snapshots,
            handle,
            machine,
            failures,
            last: pb::BackupEntry { index: snapshot_index, ..pb::BackupEntry::default() },
            time_ms: 0,
            unsaved_bytes: 0,
            _supervisor: supervisor,
        })
    }
}

/// Stops a supervisor and its shard actor.
struct StopOnDrop(ActorRef<()>);

impl Drop for StopOnDrop {
    fn drop(&mut self) {
        self.0.stop_children(None);
        self.0.stop(None);
    }
}

/// Applies the log of one shard.
pub struct Replay<'a> {
    restore: &'a Restore,
    shard: u32,
    snapshots: ShardSnapshots,
    handle: ShardHandle,
    machine: ShardMachine,
    /// Receives the reason if the actor fails.
    failures: mpsc::Receiver<String>,
    last: pb::BackupEntry,
    time_ms: u64,
    /// Bytes applied since the last snapshot.
    unsaved_bytes: usize,
    _supervisor: StopOnDrop,
}

impl Replay<'_> {
    /// Applies the next entries.
    ///
    /// # Errors
    /// When they do not follow the last one, cannot be applied, or the disk fails.
    pub async fn apply(&mut self, entries: Vec<pb::BackupEntry>) -> Result<(), RestoreError> {
        let mut batch = Vec::with_capacity(entries.len());
        for entry in entries {
            if entry.index.checked_sub(1) != Some(self.last.index) {
                let why = format!("entry {} follows entry {}", entry.index, self.last.index);
                return Err(failed(self.shard, why));
            }
            if !entry.payload.is_empty() {
                batch.push(Committed { index: entry.index, payload: entry.payload.clone() });
            }
            if let Ok(read) = EntryReader::new(&entry.payload) {
                self.restore.history.fetch_max(read.history.id, Ordering::Relaxed);
            }
            self.unsaved_bytes += entry.payload.len();
            self.time_ms = self.time_ms.max(entry.time_ms);
            self.last = entry;
        }
        let applied = async {
            self.machine.apply(batch).await?;
            self.machine.settle().await
        };
        if let Err(MachineFailed(stopped)) = applied.await {
            let why = timeout(FAILURE_TIMEOUT, self.failures.recv()).await.ok().flatten();
            return Err(failed(self.shard, why.unwrap_or(stopped)));
        }
        if self.unsaved_bytes >= SNAPSHOT_AFTER_BYTES || self.handle.wants_snapshot() {
            self.write_snapshot().await?;
        }
        Ok(())
    }

    /// The last entry that was applied.
    #[must_use]
    pub fn last(&self) -> &pb::BackupEntry {
        &self.last
    }

    /// The log time, in Unix milliseconds.
    #[must_use]
    pub fn time_ms(&self) -> u64 {
        self.time_ms
    }

    /// The number of trips.
    pub async fn trips(&self) -> usize {
        self.handle.count().await.trips
    }

    /// A copy of a trip, for the plan of its restore; `None` if it does not exist.
    ///
    /// # Errors
    /// When the trip is fenced or cannot be loaded.
    #[doc(hidden)]
    pub async fn trip(&self, trip: TripId) -> Result<Option<SeatMap>, RestoreError> {
        match self.handle.read(trip, true, TripImport::copy).await {
            Err(ReadFailure::NotFound) => Ok(None),
            copy => copy.map(Some).map_err(|why| self.unreadable(why)),
        }
    }

    /// The offset of the next change in the shard's feed.
    ///
    /// # Errors
    /// When the actor has stopped.
    #[doc(hidden)]
    pub async fn feed_end(&self) -> Result<u64, RestoreError> {
        Ok(self.handle.feed_info().await.map_err(|why| self.unreadable(why))?.end_offset)
    }

    /// The trip's changes from `offset` to the end of the feed, as far as they are retained.
    ///
    /// # Errors
    /// When the feed cannot be read.
    #[doc(hidden)]
    pub async fn trip_changes(&self, trip: &TripId, offset: u64) -> Result<Vec<u8>, RestoreError> {
        let feed = self.handle.feed_info().await.map_err(|why| self.unreadable(why))?;
        let mut offset = offset.max(feed.first_offset);
        let mut own = Vec::new();
        while offset < feed.end_offset {
            let batch = self.handle.read_feed(Cursor::Offset(offset), FEED_BATCH).await;
            let batch = batch.map_err(|why| failed(self.shard, format!("its feed: {why:?}")))?;
            own.extend(batch.changes.into_iter().filter(|change| change.trip == *trip));
            offset = batch.next_offset;
        }
        Ok(export_changes(own))
    }

    /// Whether the shard has reached the cluster version of trip restores.
    ///
    /// # Errors
    /// When the actor has stopped.
    #[doc(hidden)]
    pub async fn can_restore_trips(&self) -> Result<bool, RestoreError> {
        self.handle.can_restore_trips().await.map_err(|why| self.unreadable(why))
    }

    fn unreadable(&self, why: ReadFailure) -> RestoreError {
        failed(self.shard, read_problem(why, |_| None).sentence())
    }

    /// The digest of the state at the audit entry with this index, which must be the last one.
    ///
    /// # Errors
    /// When there is no such entry.
    pub async fn digest(&self, index: u64) -> Result<u64, RestoreError> {
        if self.last.index != index {
            let why = format!("the log ends at entry {} instead of {index}", self.last.index);
            return Err(failed(self.shard, why));
        }
        let audited = async {
            loop {
                if let Some(audit) = self.handle.audit(index).await {
                    return audit.digest;
                }
                sleep(AUDIT_POLL_INTERVAL).await;
            }
        };
        timeout(AUDIT_TIMEOUT, audited).await.map_err(|_| failed(self.shard, "the audit timed out"))
    }

    /// Sets log time back after the last entry; see [`ShardHandle::set_time_back`]. All nodes must
    /// use the same time, or they do not form a cluster.
    ///
    /// # Errors
    /// When a trip cannot be loaded.
    pub async fn set_time_back(&mut self, unix_ms: u64) -> Result<(), RestoreError> {
        let done = self.handle.set_time_back(Timestamp::from_unix_ms(unix_ms)).await;
        if self.time_ms > unix_ms {
            // The last entry is part of the seed that the nodes compare.
            self.time_ms = unix_ms;
            self.last.time_ms = unix_ms;
        }
        done.map_err(|why| failed(self.shard, why))
    }

    /// Stores the state, and creates the shard's Raft group with it.
    ///
    /// # Errors
    /// When the disk fails.
    pub async fn finish(mut self, backup_id: &str) -> Result<(), RestoreError> {
        self.write_snapshot().await?;
        self.restore.finish_shard(self.shard, backup_id, self.last.clone()).await
    }

    /// No node starts from these generations, so their manifests are empty.
    async fn write_snapshot(&mut self) -> Result<(), RestoreError> {
        let shard = self.shard;
        // No repair can bring back a trip that the backup lacks, so its commands stay skipped.
        self.snapshots.end_skipping();
        let writer = self.snapshots.begin().await.map_err(|e| failed(shard, e))?;
        let writer = self.machine.write_snapshot(writer).await.map_err(|e| failed(shard, e))?;
        writer.commit(Manifest::default()).await.map_err(|e| failed(shard, e))?;
        self.machine.snapshot_done(true);
        self.unsaved_bytes = 0;
        Ok(())
    }
}
