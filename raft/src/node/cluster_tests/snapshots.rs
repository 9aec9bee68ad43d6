//! Tests of receiving a snapshot from a peer.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use futures::StreamExt as _;
use proto::pb;
use tokio::time::timeout;

use crate::config::tests::alone;
use crate::disk::{MemDisk, RealDisk};
use crate::group::Replica;
use crate::group::shard_log::ShardLog as _;
use crate::log::codec;
use crate::machine::tests::Number;
use crate::node::RaftNode;
use crate::node::test_cluster::envelope;
use crate::node::tests::drive;
use crate::snapshot::{MAX_PARTS, MemSnapshots};
use crate::transport::LinkError;
use crate::transport::client_tests::OfflineTransport;
use crate::types::{Membership, log_id};

const TIMEOUT: Duration = Duration::from_secs(20);

fn open(dir: &Path) -> RaftNode<Number> {
    let opened = RaftNode::open(
        alone(dir),
        Arc::new(RealDisk::new()),
        Arc::new(OfflineTransport::default()),
    );
    opened.expect("a new folder opens").0
}

/// Starts a single-voter group and waits until it can serve reads.
async fn lead(node: &RaftNode<Number>, machine: Arc<Number>) -> Replica<Number> {
    let snapshots = node.snapshots(0);
    let replica = node.start(0, machine, snapshots).await.expect("it starts");
    testkit::until("the replica may vote", async || replica.may_vote()).await;
    let founded = replica.initialize(BTreeMap::from([(1, "here".to_owned())])).await;
    founded.expect("the group is initialized");
    while !replica.leadership().may_answer {
        let moved = timeout(TIMEOUT, replica.leadership_moves()).await;
        moved.expect("the only voter leads at once");
    }
    replica
}

/// Sends a snapshot of value 47 at `index` from node 2, the leader of a later term.
async fn send(node: &RaftNode<Number>, index: u64) -> Result<(), LinkError> {
    send_with(node, index, Vec::new()).await
}

/// Like `send`, with trailing parts that belong to no record.
async fn send_with(node: &RaftNode<Number>, index: u64, parts: Vec<u64>) -> Result<(), LinkError> {
    use pb::install_snapshot_request::Part;
    let header = pb::SnapshotHeader {
        envelope: Some(envelope()),
        vote: Some(pb::RaftVote { term: 9, node_id: 2, committed: true }),
        last: Some(codec::log_id_to_wire(log_id(1, 1, index))),
        membership: codec::encode_membership(&Membership::default()),
        membership_at: None,
        range: None,
        bytes: 0,
    };
    let number = 47_u64.to_be_bytes().to_vec();
    let key = b"number".to_vec().into();
    let record = pb::SnapshotRecord { key, value: number.into(), ..Default::default() };
    let part = |number| pb::SnapshotRecord { part: Some(number), ..record.clone() };
    let records = [record.clone()].into_iter().chain(parts.into_iter().map(part)).collect();
    let records = pb::SnapshotRecords { records, complete: true };
    let parts = [Part::Header(header), Part::Records(records)];
    let parts = parts.map(|part| Ok(pb::InstallSnapshotRequest { part: Some(part) }));
    node.peers().install_snapshot(futures::stream::iter(parts).boxed()).await.map(drop)
}

/// Leftover records would restore stale state when they are next read.
#[tokio::test]
async fn a_snapshot_older_than_the_state_here_leaves_no_record() {
    let dir = tempfile::tempdir().expect("a temporary directory can be made");
    let node = open(dir.path());
    let machine = Arc::new(Number::default());
    let replica = lead(&node, Arc::clone(&machine)).await;
    machine.0.store(48, Ordering::Relaxed);
    let applied = replica.status().applied_index;
    assert!(applied > 0, "the state is newer than entry 0");

    send(&node, 0).await.expect("it is taken");

    // The core is sequential, so this runs after it has handled the snapshot.
    assert_eq!(replica.write_snapshot(TIMEOUT).await.expect("it is written"), applied);
    let stored = replica.snapshots().current().expect("a snapshot");
    assert_eq!(stored.generation(), 1, "nothing was stored before");
    assert_eq!(machine.0.load(Ordering::Relaxed), 48);
    replica.stop().await;
}

#[tokio::test]
async fn a_snapshot_newer_than_the_state_here_is_installed() {
    let dir = tempfile::tempdir().expect("a temporary directory can be made");
    let node = open(dir.path());
    let machine = Arc::new(Number::default());
    let replica = lead(&node, Arc::clone(&machine)).await;

    send(&node, 900).await.expect("it is taken");

    assert_eq!(replica.status().applied_index, 900);
    assert_eq!(machine.0.load(Ordering::Relaxed), 47);
    let stored = replica.snapshots().current().expect("a snapshot");
    assert_eq!(stored.manifest().last.map(|id| id.index), Some(900));
    replica.stop().await;
}

/// The leader repeats a snapshot whose response was lost, until the follower acknowledges it.
#[tokio::test]
async fn a_snapshot_that_is_stored_already_is_acknowledged_again() {
    let dir = tempfile::tempdir().expect("a temporary directory can be made");
    let node = open(dir.path());
    let replica = lead(&node, Arc::default()).await;
    send(&node, 900).await.expect("it is taken");

    send(&node, 900).await.expect("the retry succeeds");

    assert_eq!(replica.status().applied_index, 900);
    assert_eq!(replica.snapshots().current().expect("a snapshot").generation(), 1);
    replica.stop().await;
}

#[tokio::test]
async fn a_snapshot_with_parts_that_no_record_can_have_is_refused_and_the_next_one_taken() {
    let dir = tempfile::tempdir().expect("a temporary directory can be made");
    let node = open(dir.path());
    let machine = Arc::new(Number::default());
    let replica = lead(&node, Arc::clone(&machine)).await;

    let too_many = (0..=MAX_PARTS as u64).collect();
    for (parts, expected) in [(vec![1], "no record"), (vec![2, 1], "order"), (too_many, "4096")] {
        let refused = send_with(&node, 900, parts).await.expect_err("it has parts alone");
        assert!(refused.0.contains(expected), "{refused}");
    }
    assert!(replica.snapshots().current().is_none());

    send(&node, 900).await.expect("the store goes on");
    assert_eq!(machine.0.load(Ordering::Relaxed), 47);
    replica.stop().await;
}

/// A retried fsync can succeed even though the data was dropped.
#[tokio::test]
async fn a_snapshot_whose_flush_failed_is_not_taken_again() {
    let disk = Arc::new(MemDisk::new());
    let trees = MemSnapshots::new();
    let away = Arc::new(OfflineTransport::default());
    let opened = RaftNode::open_simulated(alone(Path::new("/node")), disk, away, trees.clone());
    let node = opened.expect("a new node opens").0;
    tokio::spawn(drive(node.wal().clone()));
    let replica = lead(&node, Arc::default()).await;

    trees.fail_syncs(1);
    send(&node, 900).await.expect_err("the flush fails");
    let why = timeout(TIMEOUT, replica.failed()).await.expect("the node is to stop");
    assert!(why.contains("injected fault"), "{why}");
    send(&node, 900).await.expect_err("the store has stopped");
    assert!(replica.snapshots().current().is_none());
    replica.stop().await;
}
