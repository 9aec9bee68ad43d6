//! Repairs of bad blocks, and repairs and transfers on a disk that is too small.

use std::path::Path;
use std::time::Duration;

use bytes::Bytes;
use futures::StreamExt as _;
use proto::pb::install_snapshot_request::Part;
use proto::pb::{self, InstallSnapshotRequest};

use crate::disk::MemDisk;
use crate::node::StorePart;
use crate::node::test_cluster::{
    MemTransport, Member, config, envelope, initialize, start_on, stop, wait_for, wait_for_leader,
};
use crate::wal::{Drive, Op, Options, Wal};

const RECORD_BYTES: usize = 1 << 20;

/// Room for half a copy.
const TIGHT_BYTES: u64 = RECORD_BYTES as u64 / 2;

/// Three nodes with a large record. It differs between them, so only a whole copy repairs it.
async fn cluster(network: &MemTransport) -> (Vec<Member>, Vec<MemDisk>) {
    let disks = vec![MemDisk::new(), MemDisk::new(), MemDisk::new()];
    let mut nodes = Vec::new();
    for (id, disk) in (1..).zip(&disks) {
        nodes.push(start_on(network, config(id), disk, 1).await);
    }
    initialize(&nodes, 3).await;
    let leader = wait_for_leader(&nodes).await;
    let index = nodes[leader].1.status().applied_index;
    for (fill, (node, replica)) in (1..).zip(&nodes) {
        wait_for(|| (replica.status().applied_index >= index).then_some(())).await;
        replica.write_snapshot_keeping(Duration::from_secs(60), || None).await.unwrap();
        let store = node.snapshots(0);
        let manifest = store.current().unwrap().manifest().clone();
        let mut writer = store.begin().await.unwrap();
        writer.put(b"large record", &vec![fill; RECORD_BYTES]).unwrap();
        writer.commit(manifest.clone()).await.unwrap();
        store.begin().await.unwrap().commit(manifest).await.unwrap();
    }
    (nodes, disks)
}

#[tokio::test(start_paused = true)]
async fn a_repair_that_does_not_fit_waits_for_space_and_says_how_much() {
    let network = MemTransport::default();
    let (nodes, disks) = cluster(&network).await;
    let ((node, replica), disk) = (&nodes[2], &disks[2]);
    node.set_disk_reserve(1_000);
    let used = disk.used();
    disk.set_capacity(Some(used + TIGHT_BYTES));
    disk.add_bad_block(Path::new("/node/snapshots/long/0/1"), 100);
    node.scrub(StorePart::Shard(0), &|_, _| Duration::ZERO).await.unwrap();
    assert!(replica.damage().unwrap().contains("large record"));

    wait_for(|| node.snapshots(0).is_beyond_repair().then_some(())).await;
    let missing = replica.quorum_status().missing_disk_bytes;
    assert!((TIGHT_BYTES + 1_000..TIGHT_BYTES + 2_000).contains(&missing), "{missing}");
    assert_eq!(disk.used(), used, "nothing is written");
    assert!(replica.may_vote());

    disk.set_capacity(Some(used + TIGHT_BYTES + missing));
    wait_for(|| (!replica.is_damaged()).then_some(())).await;
    assert_eq!(node.snapshots(0).get(b"large record").unwrap().unwrap().0[100], 1);
    wait_for(|| (replica.quorum_status().missing_disk_bytes == 0).then_some(())).await;
    for member in nodes {
        stop(&network, member).await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_snapshot_from_the_leader_that_does_not_fit_is_refused_before_it_is_written() {
    let network = MemTransport::default();
    let (nodes, disks) = cluster(&network).await;
    let ((node, replica), disk) = (&nodes[0], &disks[0]);
    disk.set_capacity(Some(disk.used() + TIGHT_BYTES));
    let header = pb::SnapshotHeader {
        envelope: Some(envelope()),
        vote: Some(pb::RaftVote { term: 9, node_id: 2, committed: true }),
        last: Some(pb::LogId { term: 1, node_id: 2, index: 47 }),
        bytes: RECORD_BYTES as u64,
        ..Default::default()
    };
    let parts = [Ok(InstallSnapshotRequest { part: Some(Part::Header(header)) })];
    let refused = node.peers().install_snapshot(futures::stream::iter(parts).boxed()).await;
    assert_eq!(refused.unwrap_err().0, "a copy of 1 MiB needs 1 MiB more free disk space");
    assert!(replica.quorum_status().missing_disk_bytes >= TIGHT_BYTES);
    for member in nodes {
        stop(&network, member).await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_rebuild_uses_the_next_replica_when_its_source_fails() {
    let network = MemTransport::default();
    let (nodes, disks) = cluster(&network).await;
    // Node 1 learns of its damage only as it sends its snapshot.
    for disk in [&disks[0], &disks[2]] {
        disk.add_bad_block(Path::new("/node/snapshots/long/0/1"), 100);
    }
    nodes[2].0.scrub(StorePart::Shard(0), &|_, _| Duration::ZERO).await.unwrap();
    for (node, _) in [&nodes[2], &nodes[0]] {
        wait_for(|| (node.damage_counts().repaired == 1).then_some(())).await;
        assert_eq!(node.snapshots(0).get(b"large record").unwrap().unwrap().0[100], 2);
    }
    for member in nodes {
        stop(&network, member).await;
    }
}

#[test]
fn a_bad_block_hides_no_later_damage_of_the_log_and_its_segment_is_not_used_again() {
    let disk = MemDisk::new();
    let options = Options { segment_bytes: 4_096, drive: Drive::ByHand, ..Options::default() };
    let (wal, _) = Wal::open(std::sync::Arc::new(disk.clone()), "/wal".as_ref(), options).unwrap();
    let append = |indexes: std::ops::Range<u64>| {
        for index in indexes {
            let entry = Op::Entry { index, data: Bytes::from(vec![1; 500]) };
            wal.submit_wait(1, vec![entry]).unwrap();
        }
    };
    let scrub = || {
        let mut scan = wal.scan();
        while scan.step().unwrap().is_some() {}
    };
    append(0..12);
    let segments = wal.segment_paths();
    disk.add_bad_block(&segments[0], 600);
    disk.damage(&segments[2], |bytes| bytes[520] ^= 1);
    scrub();
    assert!(wal.damage().reason().unwrap().contains("a bad block"));
    assert_eq!(wal.damage().reports(), 2);

    wal.submit_wait(1, vec![Op::PurgeTo { index: 11 }]).unwrap();
    append(12..40);
    scrub();
    assert_eq!(wal.damage().reason(), None);
}
