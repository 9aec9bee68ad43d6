//! The durable recovery state of a replica, and the deletion of its data.

use std::time::Duration;

use bytes::Bytes;
use mutants::hook;

use crate::error::OpenError;
use crate::log::store::{granted_timeout_op, slot};
use crate::snapshot::ShardSnapshots;
use crate::wal::{FlushFailed, GroupId, Op, Wal};

/// Marker value: the replica has all the data it acknowledged.
const INTACT: &[u8] = b"whole";

/// Marker value: the group has a history that the replica lacks.
const LOST: &[u8] = b"lost";

/// Marker value: the replica's data is being deleted, and may be partly gone.
const REMOVING: &[u8] = b"removing";

/// The durable recovery state of one replica.
pub(crate) struct RecoveryMarker {
    wal: Wal,
    group: GroupId,
}

impl RecoveryMarker {
    pub(crate) fn of(wal: &Wal, group: GroupId) -> Self {
        Self { wal: wal.clone(), group }
    }

    fn value(&self) -> Option<Bytes> {
        self.wal.meta(self.group, slot::RECOVERY)
    }

    /// Whether the replica has all the data it acknowledged.
    pub(crate) fn is_intact(&self) -> bool {
        self.value().is_some_and(|mark| mark == INTACT)
    }

    /// Whether the replica is known to lack part of its group's history.
    pub(crate) fn has_past(&self) -> bool {
        self.value().is_some_and(|mark| mark != INTACT)
    }

    pub(crate) fn is_removing(&self) -> bool {
        self.value().is_some_and(|mark| mark == REMOVING)
    }

    /// Records data loss after a WAL quarantine, unless the new WAL already has a marker.
    pub(crate) fn note_loss(&self) -> Result<(), FlushFailed> {
        if self.value().is_some() {
            return Ok(());
        }
        self.wal.submit_wait(self.group, vec![mark(LOST)])
    }

    /// Records that a new replica joins an existing group. Also stores the election timeout that it
    /// will grant, which would otherwise block the runtime of the other replicas for an fsync.
    pub(crate) async fn note_joining(&self, timeout: Duration) -> Result<(), FlushFailed> {
        let mut ops = Vec::from_iter(self.value().is_none().then(|| mark(LOST)));
        if self.wal.meta(self.group, slot::GRANTED_TIMEOUT).is_none() {
            ops.push(granted_timeout_op(timeout));
        }
        if ops.is_empty() { Ok(()) } else { self.write(ops).await }
    }

    /// Ends recovery. The write is queued at once; the future completes when it is durable.
    pub(crate) fn mark_intact(&self) -> impl Future<Output = Result<(), FlushFailed>> + use<> {
        self.write(vec![Self::intact()])
    }

    /// The write that marks a replica as intact.
    pub(crate) fn intact() -> Op {
        mark(INTACT)
    }

    /// The write that puts a replica into recovery.
    pub(crate) fn lost() -> Op {
        mark(LOST)
    }

    /// Whether local state is unrecoverable: the log was purged and a shard has no snapshot.
    pub(crate) fn needs_rebuild(&self, stores: &[ShardSnapshots]) -> bool {
        let purged = self.wal.meta(self.group, slot::PURGED).is_some();
        purged && stores.iter().any(|store| store.current().is_none())
    }

    /// Discards the log, keeps the vote and the range, and records the data loss.
    pub(crate) fn reset(&self) -> Result<(), FlushFailed> {
        let kept = [slot::RANGE, slot::VOTE]
            .map(|slot| self.wal.meta(self.group, slot).map(|data| Op::Meta { slot, data }));
        self.wal.remove_group(self.group, Box::new(|_| {}));
        self.wal.submit_wait(self.group, kept.into_iter().flatten().chain([mark(LOST)]).collect())
    }

    /// Deletes the data of a stopped replica. Only a marker remains, which pins no WAL segment.
    pub(crate) async fn remove(&self, stores: &[ShardSnapshots]) -> Result<(), OpenError> {
        self.write(vec![mark(REMOVING)]).await?;
        for store in stores {
            store.clear_exclusively().await?;
        }
        self.remove_logs(stores.len());
        let remains = mark(LOST);
        hook!(let remains = super::planted::keep_marker_intact(remains));
        Ok(self.write(vec![remains]).await?)
    }

    /// [`RecoveryMarker::remove`] for a replica that was never started.
    pub(crate) fn remove_blocking(&self, stores: &[ShardSnapshots]) -> Result<(), OpenError> {
        self.wal.submit_wait(self.group, vec![mark(REMOVING)])?;
        self.complete_removal(stores)
    }

    /// Completes a removal that a crash interrupted.
    pub(crate) fn complete_removal(&self, stores: &[ShardSnapshots]) -> Result<(), OpenError> {
        if self.is_removing() {
            stores.iter().try_for_each(ShardSnapshots::clear)?;
            self.remove_logs(stores.len());
            self.wal.submit_wait(self.group, vec![mark(LOST)])?;
        }
        Ok(())
    }

    /// Also removes what an interrupted split left behind. The group's own marker goes last.
    fn remove_logs(&self, shards: usize) {
        for group in (self.group..self.group + shards as u32).rev() {
            self.wal.remove_group(group, Box::new(|_| {}));
        }
    }

    fn write(&self, ops: Vec<Op>) -> impl Future<Output = Result<(), FlushFailed>> + use<> {
        let (done, durable) = tokio::sync::oneshot::channel();
        self.wal.submit(self.group, ops, Box::new(move |result| drop(done.send(result))));
        async move { durable.await.unwrap_or(Err(FlushFailed::Closed)) }
    }
}

fn mark(value: &'static [u8]) -> Op {
    Op::Meta { slot: slot::RECOVERY, data: Bytes::from_static(value) }
}

#[cfg(test)]
mod tests {
    use std::path::Path;
    use std::sync::Arc;

    use proto::pb;

    use super::*;
    use crate::disk::MemDisk;
    use crate::snapshot::{Manifest, MemSnapshots, SnapshotStore};
    use crate::wal::Options;

    #[test]
    fn a_complete_log_replaces_lost_snapshots() {
        let disk = Arc::new(MemDisk::new());
        let options = Options::default();
        let (wal, _) = Wal::open(disk.clone(), Path::new("/wal"), options).unwrap();
        let store = SnapshotStore::in_memory(MemSnapshots::new(), disk, Path::new("/snapshots"));
        let writer = futures::executor::block_on(store.shard(1, |_| true).unwrap().begin());
        let last = Some(pb::LogId::default());
        let membership = Bytes::new();
        let manifest = Manifest { last, membership_at: None, membership };
        writer.unwrap().commit_blocking(manifest).unwrap();
        let snapshots = store.shard(1, |_| false).unwrap();
        assert!(snapshots.lost());
        let marker = RecoveryMarker::of(&wal, 1);
        assert!(!marker.needs_rebuild(std::slice::from_ref(&snapshots)));
        let purged = Op::Meta { slot: slot::PURGED, data: Bytes::from_static(b"1") };
        marker.wal.submit_wait(1, vec![purged]).unwrap();
        assert!(marker.needs_rebuild(std::slice::from_ref(&snapshots)));
    }
}
