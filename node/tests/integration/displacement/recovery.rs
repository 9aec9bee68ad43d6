//! A displaced booking keeps its claim through restarts, splits, eviction and a restore.

use std::time::Duration;

use proto::pb;
use seatgrid_client_sdk::ids::ShardId;
use seatgrid_client_sdk::{Cancel, Client, Confirm, Hold, UpdateTrip};
use seatgrid_node::backup::Restore;
use testkit::until;

use super::Train;
use crate::support::Cluster;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn late_retries_get_their_first_results_after_a_split_and_a_restart() {
    let mut cluster = Cluster::start().await;
    let train = Train::open_latest(&cluster, 2).await;
    let Train { client, id } = &train;
    let first = train.book(&["1"], 0, 3).await;
    let hold = Hold::seats(id, ["2"]);
    let held = client.hold(hold.clone()).await.unwrap();
    let confirmed = client.confirm(&held).await.unwrap();
    let update = pb::TripUpdate::default().with_block(pb::NewBlock::of_seats(["2"]));
    let update = UpdateTrip::new(id, update).displace(true);
    let receipt = client.update_trip(update.clone()).await.unwrap();
    let displaced = train.lookup(held.hold).await;
    assert!(displaced.is_displaced() && receipt.block_id.is_some());

    // Node 1 restarts from a snapshot, node 3 from its peers, and node 2 from its log.
    client.split_groups(pb::SplitGroupsRequest { shards: vec![1, 2] }).await.unwrap();
    until("the split", async || {
        cluster.status(1).await.replicas.iter().all(|it| it.group == Some(it.shard))
    })
    .await;
    cluster.snapshot(&[1]).await;
    cluster.restart(Duration::ZERO).await;
    cluster.audit().await;
    cluster.wipe(3).await;
    let found = train.lookup(held.hold).await;
    assert_eq!(pb::GetHoldResponse { position: displaced.position, ..found }, displaced);
    let again = client.send(Confirm::from(&held)).await.unwrap();
    assert!(again.replayed && again.superseded && again.ride().unwrap().displaced, "{again:?}");
    assert_eq!(again.value, confirmed);

    train.cancel(first).await;
    train.assert_seated(held.hold, &["1"]).await;
    let replayed = client.update_trip(update).await.unwrap();
    assert_eq!(replayed, pb::Receipt { replayed: true, ..receipt });
    let again = client.send(hold).await.unwrap();
    assert_eq!((again.value.fence, again.superseded), (held.fence, true));
    assert_eq!(again.places.unwrap().seats, ["1"]);
    train.assert_seated(held.hold, &["1"]).await;
    cluster.audit().await;
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_evicted_trip_lists_its_displaced_booking_and_seats_it() {
    let cluster = Cluster::with_settings("[trips]\npassivate_after_s = 1").await;
    let (train, [first, second]) = Train::overbooked(&cluster).await;
    // A small trip that has changed stays in memory until a snapshot has it.
    cluster.snapshot(&[1, 2, 3]).await;
    let is_evicted = async || !train.client.list_trips("", 1).await.unwrap()[0].active;
    until("the trip is evicted", is_evicted).await;
    assert_eq!(train.displaced().await, [second]);

    until("the trip is evicted again", is_evicted).await;
    train.cancel(first).await;
    train.assert_seated(second, &["1"]).await;
    cluster.audit().await;
    cluster.stop().await;
}

/// Backs a cluster up into the empty directory of the only node of another.
async fn restore(source: &Client, target: &Cluster) {
    let restore = Restore::begin(&target.config, &target.options, 1, &target.data_dir(1)).unwrap();
    for shard in 0..3 {
        let mut export = source.export_shard(ShardId::new(shard), 0).await.unwrap();
        let mut loader = restore.shard(shard).await.unwrap();
        let mut entries = Vec::new();
        while let Some(chunk) = export.next().await.unwrap() {
            loader.put(chunk.records).unwrap();
            entries.extend(chunk.entries);
        }
        let header = export.header();
        let mut replay = loader.finish(header.snapshot_index).await.unwrap();
        replay.apply(entries).await.unwrap();
        assert_eq!(replay.digest(header.last_index).await.unwrap(), header.digest);
        replay.finish("backup").await.unwrap();
    }
    restore.finish(&source.export_metadata().await.unwrap().metadata).unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_restored_cluster_seats_nobody_until_it_is_reopened() {
    let source = Cluster::start().await;
    let (original, [first, second]) = Train::overbooked(&source).await;
    let mut cluster = Cluster::prepare(1);
    restore(&original.client, &cluster).await;
    source.stop().await;
    cluster.start_all().await;
    let train = Train::connect(&cluster).await;
    let Train { client, id } = &train;
    assert_eq!(train.displaced().await, [second]);

    // A sale that the restore has lost may have the seat that this frees.
    client.while_closed().cancel(Cancel::all(id, first)).await.unwrap();
    cluster.restart(Duration::ZERO).await;
    assert_eq!(train.displaced().await, [second]);
    assert_eq!(train.read().await.totals.unwrap().sold, 0);

    let history = client.history().await.unwrap();
    assert!(client.reopen(pb::ReopenRequest { history, ..Default::default() }).await.unwrap().open);
    until("the booking is seated without a further command", async || {
        train.displaced().await.is_empty()
    })
    .await;
    train.assert_seated(second, &["1"]).await;
    cluster.audit().await;
    cluster.stop().await;
}
