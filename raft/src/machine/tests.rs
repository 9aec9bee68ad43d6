//! Tests of applied state reporting, and of races between local and received snapshots.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use futures::FutureExt as _;
use openraft::Membership;
use openraft::entry::RaftEntry as _;
use openraft::storage::{RaftSnapshotBuilder as _, RaftStateMachine as _};
use parking_lot::Mutex;

use super::adapter::AppliedState;
use super::*;
use crate::disk::MemDisk;
use crate::log::{codec, range};
use crate::machine::shards::GroupShards;
use crate::snapshot::{Item, Manifest, ShardSnapshots, SnapshotStore};
use crate::types::{Entry, EntryPayload, Payload, log_id};
use crate::wal::{Drive, Options, Wal};

/// A machine whose state is one number.
#[derive(Debug, Default)]
pub(crate) struct Number(pub(crate) AtomicU64);

impl Machine for Number {
    async fn apply(&self, _entries: Vec<Committed>) -> Result<(), MachineFailed> {
        Ok(())
    }

    async fn settle(&self) -> Result<(), MachineFailed> {
        Ok(())
    }

    async fn write_snapshot(&self, mut w: SnapshotWriter) -> Result<SnapshotWriter, MachineFailed> {
        let number = self.0.load(Ordering::Relaxed).to_be_bytes();
        w.put(b"number", &number).map_err(|e| MachineFailed(e.to_string())).map(|()| w)
    }

    fn snapshot_done(&self, _committed: bool) {}

    async fn restore(&self, view: Option<SnapshotView>) -> Result<(), MachineFailed> {
        let stored = view.and_then(|view| view.records().next()).expect("a record");
        let Ok(Item::Record(_, number)) = stored else {
            return Err(MachineFailed(format!("{stored:?}")));
        };
        let number = number.try_into().map_err(|_| MachineFailed("no number".into()))?;
        self.0.store(u64::from_be_bytes(number), Ordering::Relaxed);
        Ok(())
    }
}

/// The state machine of a group with one shard.
pub(crate) fn single<M: Machine>(machine: Arc<M>, snapshots: ShardSnapshots) -> StateMachine {
    let options = Options { segment_bytes: 4_096, drive: Drive::ByHand, ..Options::default() };
    let (wal, _) = Wal::open(Arc::new(MemDisk::new()), "/wal".as_ref(), options).expect("it opens");
    let shards = GroupShards::new(wal, range::of(0..1), vec![snapshots]);
    StateMachine::new(vec![machine], Arc::new(shards))
}

fn snapshots(dir: &tempfile::TempDir) -> ShardSnapshots {
    let (store, _) = SnapshotStore::open(dir.path()).expect("a new store opens");
    store.shard(0, |_| true).expect("a new shard opens")
}

/// Writes a peer's snapshot: value 47 at index 47.
fn write_peers(writer: &mut SnapshotWriter) -> Manifest {
    writer.put(b"number", &47_u64.to_be_bytes()).expect("a record is written");
    Manifest {
        last: Some(codec::log_id_to_wire(log_id(1, 1, 47))),
        membership_at: None,
        membership: codec::encode_membership(&Membership::default()),
    }
}

fn stored(snapshots: &ShardSnapshots) -> (Option<u64>, u64) {
    let last = snapshots.current().expect("a snapshot").manifest().last.map(|id| id.index);
    let (number, _) = snapshots.get(b"number").expect("a store").expect("a record");
    (last, u64::from_be_bytes(number.try_into().expect("a number")))
}

/// A local snapshot begun during an install must not overwrite it with the old state.
#[tokio::test]
async fn a_local_snapshot_waits_for_the_installation_of_a_received_one() {
    let dir = tempfile::tempdir().expect("a temporary directory can be made");
    let snapshots = snapshots(&dir);
    let mut machine = single(Arc::new(Number::default()), snapshots.clone());
    let mut builder = machine.get_snapshot_builder().await;

    let mut writer = snapshots.begin().await.expect("the write lock is free");
    let mut own = Box::pin(builder.build_snapshot());
    assert!(own.as_mut().now_or_never().is_none(), "the write lock is held");
    let manifest = write_peers(&mut writer);
    let view = writer.stage(manifest).await.expect("it is staged");
    assert!(own.as_mut().now_or_never().is_none(), "what is staged is not installed");
    let peers =
        GroupSnapshot { range: range::of(0..1), views: vec![view] }.open().expect("a snapshot");
    machine.install_snapshot(&peers.meta, peers.snapshot).await.expect("it is installed");
    assert_eq!(stored(&snapshots), (Some(47), 47));

    let own = own.await.expect("it is written");
    assert_eq!(own.meta.last_log_id, Some(log_id(1, 1, 47)));
    assert_eq!((own.snapshot.views[0].generation(), stored(&snapshots)), (2, (Some(47), 47)));
}

/// openraft ignores a snapshot older than the local state. Its records must be discarded, because
/// the next incremental snapshot would inherit them.
#[tokio::test]
async fn a_peers_snapshot_that_is_not_installed_leaves_nothing_behind() {
    let dir = tempfile::tempdir().expect("a temporary directory can be made");
    let snapshots = snapshots(&dir);
    let number = Arc::new(Number::default());
    number.0.store(48, Ordering::Relaxed);
    let mut machine = single(number, snapshots.clone());
    let mut builder = machine.get_snapshot_builder().await;
    builder.build_snapshot().await.expect("it is written");

    let mut writer = snapshots.begin().await.expect("the write lock is free");
    let manifest = write_peers(&mut writer);
    drop(writer.stage(manifest).await.expect("it is staged"));

    assert_eq!(stored(&snapshots), (None, 48));
    let own = builder.build_snapshot().await.expect("it is written");
    assert_eq!((own.snapshot.views[0].generation(), stored(&snapshots)), (2, (None, 48)));
}

/// A machine whose `settle` blocks until notified.
#[derive(Default)]
struct Slow(tokio::sync::Notify);

impl Machine for Slow {
    async fn apply(&self, _entries: Vec<Committed>) -> Result<(), MachineFailed> {
        Ok(())
    }

    async fn settle(&self) -> Result<(), MachineFailed> {
        self.0.notified().await;
        Ok(())
    }

    async fn write_snapshot(&self, w: SnapshotWriter) -> Result<SnapshotWriter, MachineFailed> {
        Ok(w)
    }

    fn snapshot_done(&self, _committed: bool) {}

    async fn restore(&self, _view: Option<SnapshotView>) -> Result<(), MachineFailed> {
        Ok(())
    }
}

/// A leader serves lease reads as soon as the first entry of its term counts as applied.
#[tokio::test]
async fn a_leaders_first_entry_is_applied_when_all_before_it_is() {
    let dir = tempfile::tempdir().expect("a temporary directory can be made");
    let slow = Arc::new(Slow::default());
    let mut machine = single(Arc::clone(&slow), snapshots(&dir));
    let entry = |index, payload| {
        futures::stream::iter([Ok((Entry::new(log_id(1, 1, index), payload), None))])
    };
    let command = entry(1, EntryPayload::Normal(Payload::default()));
    machine.apply(command).now_or_never().expect("apply does not block").expect("it is taken over");
    let applied = |state: &Mutex<AppliedState>| state.lock().applied.map(|id| id.index);
    let state = Arc::clone(&machine.machines.state);
    assert_eq!(applied(&state), Some(1));

    let mut first = Box::pin(machine.apply(entry(2, EntryPayload::Blank)));
    assert!(first.as_mut().now_or_never().is_none(), "the command before it is not applied");
    assert_eq!(applied(&state), Some(1));
    slow.0.notify_one();
    first.await.expect("it is applied");
    assert_eq!(applied(&state), Some(2));
}
