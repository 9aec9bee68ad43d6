//! What a node does at its start with records that do not decode, and with retained copies.

use std::fs;
use std::path::Path;

use super::tests::{config, entry, open};
use super::*;
use crate::disk::{MemDisk, RealDisk};
use crate::machine::tests::Number;
use crate::transport::client_tests::OfflineTransport;
use crate::types::log_id;
use crate::wal::Op;

#[tokio::test]
async fn a_record_that_does_not_decode_stops_the_start_and_is_named() {
    for (slot, name) in [
        (slot::VOTE, "vote"),
        (slot::COMMITTED, "commit"),
        (slot::PURGED, "purge"),
        (slot::GRANTED_TIMEOUT, "election timeout"),
        (slot::SOLE_VOTER, "sole voter"),
        (slot::RANGE, "range"),
        (slot::FORCED, "unsafe recovery"),
        (slot::SEED, "restore"),
    ] {
        let disk = MemDisk::new();
        let open = || {
            let config = RaftConfig { wal_segment_bytes: 4_096, ..config(Path::new("/node")) };
            let peer = Arc::new(OfflineTransport::default());
            let disk = Arc::new(disk.clone());
            RaftNode::<Number>::open_simulated(config, disk, peer, MemSnapshots::new())
        };
        let node = open().unwrap().0;
        node.wal.submit_wait(1, vec![Op::Meta { slot, data: vec![0xff; 3].into() }]).unwrap();
        node.close();
        let error = open().map(drop).unwrap_err().to_string();
        assert!(
            error.starts_with(&format!("shard 1 could not start: the {name} record")),
            "{error}"
        );
    }
}

/// Leaves group 0 with a log that is purged up to `index`, and without a snapshot.
fn lose_snapshots(node: RaftNode<Number>, index: u64) {
    let purged = Op::Meta { slot: slot::PURGED, data: codec::encode_log_id(log_id(1, 1, index)) };
    let ops = vec![purged, Op::PurgeTo { index }, entry(index + 1, 8), RecoveryMarker::intact()];
    node.wal.submit_wait(0, ops).unwrap();
    node.close();
}

/// A node that has copied its data to `retained-1` and has begun to rebuild group 0.
fn rebuilding(dir: &Path) -> RaftNode<Number> {
    lose_snapshots(open(dir), 10);
    let node = open(dir);
    RecoveryMarker::of(&node.wal, 0).reset().unwrap();
    assert_eq!(copies(dir), 1);
    node
}

fn copies(dir: &Path) -> usize {
    retained::directories(dir).unwrap().len()
}

#[tokio::test]
async fn a_copy_from_an_earlier_rebuild_does_not_cover_a_newer_log() {
    let dir = tempfile::tempdir().unwrap();
    lose_snapshots(rebuilding(dir.path()), 20);
    for _ in 0..2 {
        open(dir.path()).close();
        assert_eq!(copies(dir.path()), 2, "the newer log is copied, and only once");
    }
    let copy = dir.path().join("retained-2/wal");
    let mut indexes = Vec::new();
    crate::wal::scan::logs(&copy).unwrap()[0].scan(|found| {
        if let crate::wal::scan::Found::Op(0, Op::Entry { index, .. }) = found {
            indexes.push(index);
        }
    });
    assert_eq!(indexes.last(), Some(&21));
}

#[tokio::test]
async fn a_start_deletes_the_copy_of_a_rebuild_that_ended_just_before_a_crash() {
    let dir = tempfile::tempdir().unwrap();
    rebuilding(dir.path()).close();
    let node = open(dir.path());
    assert_eq!(copies(dir.path()), 1, "the replica has not caught up");
    node.wal.submit_wait(0, vec![RecoveryMarker::intact()]).unwrap();
    node.close();
    open(dir.path()).close();
    assert_eq!(copies(dir.path()), 0);
}

#[tokio::test]
async fn a_replica_that_an_unsafe_recovery_has_declared_intact_keeps_its_copy() {
    let dir = tempfile::tempdir().unwrap();
    let node = rebuilding(dir.path());
    let forced = crate::log::forced::Forced::record(&node.wal, 0, 1, BTreeSet::from([2]));
    node.wal.submit_wait(0, vec![forced, RecoveryMarker::intact()]).unwrap();
    node.close();
    let peer = Arc::new(OfflineTransport::default());
    RaftNode::<Number>::open(config(dir.path()), Arc::new(RealDisk::new()), peer)
        .unwrap()
        .0
        .close();
    assert!(fs::exists(dir.path().join("retained-1/wal")).unwrap());
}

#[tokio::test]
async fn a_replica_that_is_moved_away_during_its_rebuild_leaves_no_copy() {
    let dir = tempfile::tempdir().unwrap();
    rebuilding(dir.path()).remove_replica(0).await.unwrap();
    assert_eq!(copies(dir.path()), 0);
}
