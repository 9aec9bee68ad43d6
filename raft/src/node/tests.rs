//! Node restart tests.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

use openraft::storage::RaftLogStorage as _;
use proto::pb;

use super::*;
use crate::config::tests::alone;
use crate::disk::{Fault, MemDisk, PowerCut, RealDisk};
use crate::machine::tests::Number;
use crate::node::test_cluster::envelope;
use crate::snapshot::tests::{damage_below_sleds_start, write_large};
use crate::transport::client_tests::OfflineTransport;
use crate::types::{Entry, EntryPayload, Vote, log_id};
use crate::wal::Op;

/// Drives a WAL opened with `Drive::ByHand`.
pub(crate) async fn drive(wal: Wal) {
    loop {
        wal.queued().await;
        while wal.step() {}
    }
}

/// Node 1 of two; the other one does not answer.
pub(super) fn config(dir: &Path) -> RaftConfig {
    let peers = BTreeMap::from([(2, "nowhere".to_owned())]);
    RaftConfig { peers, shards: 2, ..alone(dir) }
}

/// Opens a node whose peer reports an intact log.
pub(super) fn open(dir: &Path) -> RaftNode<Number> {
    let whole = pb::RecallResponse { whole: true, term: 1, last_index: 20, ..Default::default() };
    let other =
        Arc::new(OfflineTransport { remembers: Some(whole), ..OfflineTransport::default() });
    let opened = RaftNode::open(config(dir), Arc::new(RealDisk::new()), other);
    opened.expect("the node opens").0
}

/// A damaged store must not need manual removal.
#[tokio::test]
async fn a_node_with_damaged_snapshots_starts_without_voting() {
    let dir = tempfile::tempdir().expect("a temporary directory can be made");
    let node = open(dir.path());
    let purged = codec::encode_log_id(log_id(1, 1, 10));
    for (shard, ops) in [
        (0, vec![Op::Meta { slot: slot::PURGED, data: purged }, Op::PurgeTo { index: 10 }]),
        (1, vec![]),
    ] {
        write_large(&node.snapshots(shard));
        let whole = Op::Meta { slot: slot::RECOVERY, data: b"whole".as_slice().into() };
        let written = node.wal().submit_wait(shard, [vec![whole], ops].concat());
        written.expect("the log is written");
    }
    node.close();
    damage_below_sleds_start(&dir.path().join("snapshots"));

    let node = open(dir.path());
    let may_vote = async |shard| {
        let machine = Arc::new(Number::default());
        let snapshots = node.snapshots(shard);
        assert!(snapshots.current().is_none(), "the store is a new one");
        let replica = node.start(shard, machine, snapshots).await.expect("it starts");
        let may_vote = replica.may_vote();
        replica.stop().await;
        may_vote
    };
    assert!(!may_vote(0).await, "it has forgotten what the snapshots had");
    assert!(may_vote(1).await, "its log has everything");
}

/// Starting empty would silently discard the only copy of the data.
#[tokio::test]
async fn a_sole_replica_does_not_start_after_data_loss() {
    let disk = MemDisk::new();
    let trees = MemSnapshots::new();
    let open = || {
        let config = RaftConfig { shards: 2, ..alone(Path::new("/node")) };
        let disk = Arc::new(disk.clone());
        let away = Arc::new(OfflineTransport::default());
        let opened = RaftNode::open_simulated(config, disk, away, trees.clone());
        opened.expect("the node opens").0
    };
    let node = open();
    write_large(&node.snapshots(0));
    let purged = codec::encode_log_id(log_id(1, 1, 10));
    let ops = vec![Op::Meta { slot: slot::PURGED, data: purged }, Op::PurgeTo { index: 10 }];
    node.wal.submit_wait(0, [ops, vec![entry(11, 8)]].concat()).expect("the log is written");
    drop(node);
    assert!(trees.damage(0), "a bit of the manifest has changed");
    for _ in 0..2 {
        let node = open();
        let machine = Arc::new(Number::default());
        let snapshots = node.snapshots(0);
        let refused = node.start(0, machine, snapshots).await.map(drop);
        assert!(matches!(refused, Err(OpenError::Lost { group: 0 })), "{refused:?}");
        assert_eq!(node.wal.first_last(0).map(|(first, _)| first), Some(11), "the log stays");
    }
    trees.damage(0);
    assert!(open().snapshots(0).current().is_some(), "as it was, and with all its records");
}

/// Voting earlier could elect a second leader while the first still serves lease reads.
#[tokio::test(start_paused = true)]
async fn a_restarted_replica_does_not_vote_until_the_lease_expires() {
    let disk = MemDisk::new();
    let node = open_on(&disk);
    let data = codec::encode_vote(&Vote::new_committed(3, 2));
    let whole = Op::Meta { slot: slot::RECOVERY, data: b"whole".as_slice().into() };
    let written = node.wal.submit_wait(0, vec![whole, Op::Meta { slot: slot::VOTE, data }]);
    written.expect("the log is written");
    node.close();

    let node = open_on(&disk);
    let began = Instant::now();
    tokio::spawn(drive(node.wal().clone()));
    let replica = node.start(0, Arc::default(), node.snapshots(0)).await.expect("it starts");
    assert_eq!(began.elapsed(), Duration::ZERO, "it follows at once");
    assert!(replica.may_vote(), "it remembers everything");
    let ask = pb::VoteRequest {
        envelope: Some(envelope()),
        vote: Some(pb::RaftVote { term: 9, node_id: 2, committed: false }),
        ..Default::default()
    };
    let mut granted = node.peers().vote(ask.clone()).await;
    while granted.is_err() {
        tokio::time::sleep(Duration::from_millis(1)).await;
        granted = node.peers().vote(ask.clone()).await;
    }
    assert!(granted.expect("it answers").granted);
    assert_eq!(began.elapsed(), node.config.election_timeout_max);
    assert!(began.elapsed() > node.config.lease());
    replica.stop().await;
}

/// Otherwise three such nodes would initialize their shards again, empty.
#[tokio::test(start_paused = true)]
async fn a_node_with_a_damaged_log_does_not_bootstrap_its_shards_again() {
    let ask = async |disk: &MemDisk| {
        let node = open_on(disk);
        tokio::spawn(drive(node.wal().clone()));
        let replica = node.start(0, Arc::default(), node.snapshots(0)).await.expect("it starts");
        let envelope = envelope();
        let asked = node
            .peers()
            .recall(&pb::RecallRequest { envelope: Some(envelope), ..Default::default() });
        replica.stop().await;
        node.close();
        asked.expect("it answers")
    };
    let disk = MemDisk::new();
    assert!(ask(&disk).await.blank, "there was nothing");

    let disk = MemDisk::new();
    let wal = open_on(&disk).wal;
    let whole = Op::Meta { slot: slot::RECOVERY, data: b"whole".as_slice().into() };
    wal.submit_wait(0, vec![whole, entry(0, 0), entry(1, 100)]).expect("the log is written");
    wal.close();
    disk.damage(Path::new("/node/wal/seg-0000000000000001.wal"), |bytes| bytes[1_100] ^= 1);
    for _ in 0..2 {
        let answer = ask(&disk).await;
        assert!(!answer.whole && !answer.blank, "{answer:?}");
    }
}

/// Opens a node with small segments on `disk`.
fn open_on(disk: &MemDisk) -> RaftNode<Number> {
    let config = RaftConfig { wal_segment_bytes: 4_096, ..config(Path::new("/node")) };
    let disk = Arc::new(disk.clone());
    let away = Arc::new(OfflineTransport::default());
    let opened = RaftNode::open_simulated(config, disk, away, MemSnapshots::new());
    opened.expect("the node opens").0
}

pub(super) fn entry(index: u64, bytes: usize) -> Op {
    let payload = EntryPayload::Normal(bytes::Bytes::from(vec![0; bytes]).into());
    let entry = Entry { log_id: log_id(1, 1, index), payload };
    Op::Entry { index, data: codec::encode_entry(&entry) }
}

/// A snapshot install purges past the end of the log. The shard must start after a power cut during
/// that purge.
#[tokio::test(start_paused = true)]
async fn a_purge_that_is_cut_off_is_completed() {
    let mut halves = 0;
    for (bytes, after) in (0..1_400).step_by(8).flat_map(|bytes| [2, 3, 4].map(|n| (bytes, n))) {
        let disk = MemDisk::new();
        let wal = open_on(&disk).wal;
        wal.submit_wait(0, vec![entry(0, 0), entry(1, 1_000)]).expect("it is written");
        disk.inject(Fault::PowerOff { after });
        wal.submit(0, vec![entry(2, bytes)], Box::new(drop));
        let purged = LogStore::new(wal.clone(), 0).purge(log_id(1, 1, 500)).await;
        purged.expect("it is queued");
        wal.step();

        let disk = disk.power_cut(PowerCut::KeepNothing);
        let options = Options { drive: Drive::ByHand, ..Options::default() };
        let found = Wal::open(Arc::new(disk.fork()), Path::new("/node/wal"), options);
        let (found, _) = found.expect("the log opens");
        let is_half = found.meta(0, slot::PURGED).is_some() && found.first_last(0).is_some();
        halves += usize::from(is_half);

        let wal = open_on(&disk).wal;
        let state = LogStore::new(wal.clone(), 0).get_log_state().await.expect("it is read");
        assert!(state.last_log_id >= state.last_purged_log_id, "{bytes} bytes, {after}: {state:?}");
        let next = state.last_log_id.map_or(0, |last| last.index + 1);
        wal.submit_wait(0, vec![entry(next, 0)]).expect("the log goes on");
    }
    assert!(halves > 0, "no power cut hit a purge between its records");
}
