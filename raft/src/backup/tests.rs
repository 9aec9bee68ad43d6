use std::time::Duration;

use bytes::Bytes;

use super::*;
use crate::disk::MemDisk;
use crate::node::test_cluster::{MemTransport, start_all, wait_for, wait_for_leader};
use crate::snapshot::{Item, Manifest, MemSnapshots, ShardSnapshots, SnapshotView};
use crate::{Machine, Replica, ShardLog as _};

/// Rewrites one record, replaces another with a new key, and gives both a part.
async fn write_generation(shard: &ShardSnapshots, number: u8) {
    let mut writer = shard.begin().await.unwrap();
    for key in [&b"rewritten"[..], &[number]] {
        writer.put_parts(&[(0, vec![number; 2 << 20])]).unwrap();
        writer.put(key, &[number; 100]).unwrap();
    }
    writer.remove(&[number - 1]).unwrap();
    writer.commit(Manifest::default()).await.unwrap();
}

fn items(view: &SnapshotView) -> Option<Vec<Item>> {
    view.records().collect::<Result<_, _>>().ok()
}

#[tokio::test(start_paused = true)]
async fn a_pinned_generation_outlives_newer_ones_until_its_pin_expires() {
    let disk = MemDisk::new();
    let store = crate::snapshot::tests::store(&MemSnapshots::new(), &disk);
    let shard = store.shard(0, |_| true).unwrap();
    write_generation(&shard, 1).await;
    let pin = shard.pin().unwrap();
    let pinned = items(pin.view()).unwrap();
    for number in 2..6 {
        // An aborted attempt makes the next one scan for garbage again.
        shard.begin().await.unwrap().put(b"aborted", b"").unwrap();
        write_generation(&shard, number).await;
        assert!(items(pin.view()).as_ref() == Some(&pinned), "after generation {number}");
    }
    let used = disk.used();
    tokio::time::advance(Duration::from_secs(61)).await;
    write_generation(&shard, 6).await;
    assert!(items(pin.view()).is_none() && disk.used() < used);
    assert_eq!(items(&shard.current().unwrap()).unwrap().len(), 4);
}

/// Commits an entry and writes a snapshot. Returns the snapshot's index.
async fn advance<M: Machine>(replica: &Replica<M>) -> u64 {
    let before = replica.status().applied_index;
    let payload = Bytes::from_static(&[1; 8]);
    replica.propose(replica.leadership().term, payload, Box::new(drop)).await.unwrap();
    wait_for(|| (replica.status().applied_index > before).then_some(())).await;
    replica.write_snapshot(Duration::from_secs(60)).await.unwrap()
}

fn indexes(export: &mut Export, last: u64) -> Result<Vec<u64>, ExportError> {
    let mut found = Vec::new();
    while let Some(chunk) = export.next_chunk(last)? {
        found.extend(chunk.entries.iter().map(|entry| entry.index));
    }
    Ok(found)
}

#[tokio::test(start_paused = true)]
async fn an_export_keeps_its_log_while_snapshots_go_on_unless_it_stalls() {
    let nodes = start_all(&MemTransport::default(), [1; 3], 3).await;
    let replica = &nodes[wait_for_leader(&nodes).await].1;
    let first = advance(replica).await;
    let mut export = replica.export();
    let mut stalled = replica.export();
    for step in 1..=3 {
        assert_eq!(advance(replica).await, first + step);
    }
    assert_eq!(indexes(&mut export, first + 3).unwrap(), [first + 1, first + 2, first + 3]);
    drop(export);

    tokio::time::sleep(Duration::from_secs(61)).await;
    advance(replica).await;
    wait_for(|| (replica.status().purged_index == first + 3).then_some(())).await;
    assert!(matches!(indexes(&mut stalled, first + 3), Err(ExportError::Purged(_))));
    assert_eq!(replica.read_applied(1).unwrap().entries[0].index, first + 4);
}
