//! What outlives a restore or an unsafe recovery: old nodes, cursors, leases, watches and fences.

use std::fs;
use std::time::Duration;

use client_sdk::ids::{ShardId, TripId};
use client_sdk::pb::Code;
use client_sdk::{Client, Event, FeedStart, GroupOptions, Hold, Options, TripView};
use testkit::DEADLINE;
use testkit::blocking::until;
use tokio::time::timeout;

use crate::processes::Processes;

const SHARD: ShardId = ShardId::new(0);

/// A cluster of one shard, with the trip `t` and a hold on 1A.
fn start(nodes: u16) -> Processes {
    let cluster = Processes::start(nodes, 1, "");
    cluster.json("trip open t --layout coach.json");
    hold(&cluster, "1A");
    cluster
}

/// Returns the fence.
fn hold(cluster: &Processes, seat: &str) -> u64 {
    cluster.json(&format!("hold t {seat} --ttl 10m"))["fence"].as_u64().unwrap()
}

/// Stops all nodes, restores `ids` from the backup `copy`, and reopens the cluster.
fn restore(cluster: &mut Processes, ids: &[u16], flags: &str) {
    cluster.nodes.clear();
    for &id in ids.iter().rev() {
        fs::remove_dir_all(cluster.path(&format!("data-{id}"))).unwrap();
        let node = format!("--config {id}.toml --id {id} --data-dir data-{id}");
        cluster.json(&format!("backup restore copy {node} {flags}"));
        cluster.start_node(id, ids, "");
    }
    cluster.reopen();
}

async fn connect(cluster: &Processes) -> Client {
    let options = Options { deadline: DEADLINE, ..Options::default() };
    Client::connect([&cluster.addresses(1)[0]], options).await.unwrap()
}

async fn end_offset(client: &Client) -> u64 {
    client.read_feed(SHARD, FeedStart::End, 1, Duration::ZERO).await.unwrap().next_offset
}

/// The seats of the changes from `offset` on.
async fn seats_from(client: &Client, offset: u64) -> Result<Vec<String>, client_sdk::Error> {
    let batch = client.read_feed(SHARD, FeedStart::Offset(offset), 0, Duration::ZERO).await?;
    Ok(batch.changes.into_iter().flat_map(|change| change.seat_names).collect())
}

#[test]
fn nodes_from_before_a_restore_stop_and_change_nothing() {
    let mut cluster = start(3);
    [4, 5].into_iter().for_each(|id| cluster.join(id));
    cluster.wait_until_up(5);
    cluster.text("member remove 3", 0);
    cluster.json("backup create copy");
    hold(&cluster, "2A");
    restore(&mut cluster, &[1, 2, 3], "");
    [4, 5].into_iter().for_each(|id| cluster.join(id));
    for id in [4, 5] {
        assert_eq!(cluster.wait_for_exit(id), Some(1));
        assert!(cluster.log(&format!("node-{id}")).contains("predates a restore"));
    }
    hold(&cluster, "2A");
    cluster.text("hold t 1A", 4);

    fs::remove_dir_all(cluster.path("data-4")).unwrap();
    cluster.join(4);
    cluster.wait_until_up(4);
    assert_eq!(cluster.counts("node"), [1, 2, 3, 4]);
}

#[tokio::test(flavor = "multi_thread")]
async fn clients_that_outlive_a_restore_miss_nothing_silently() {
    let mut cluster = start(1);
    let trip = TripId::new("t").unwrap();
    let client = connect(&cluster).await;
    let pinned = client.in_history(client.history().await.unwrap());
    let group = GroupOptions::new("g").lease(Duration::from_secs(600));
    let mut consumer = client.consumer(group).await.unwrap();
    let uncommitted = consumer.next().await.unwrap();
    let kept = end_offset(&client).await;
    cluster.json("backup create copy");
    let _lost = pinned.hold(Hold::seats(&trip, ["2A"])).await.unwrap();
    hold(&cluster, "3A");
    let lost = end_offset(&client).await;
    let mut watch = client.watch(&trip, 0);
    watch.next().await.unwrap();

    restore(&mut cluster, &[1], "");
    for seat in ["4A", "5A", "6A"] {
        hold(&cluster, seat);
    }
    let refused = pinned.hold(Hold::seats(&trip, ["7A"])).await.unwrap_err();
    assert!(refused.is_history_changed(), "{refused}");
    assert!(pinned.trip(&trip, TripView::default()).await.unwrap_err().is_history_changed());
    let event = timeout(DEADLINE, watch.next()).await.unwrap().unwrap();
    assert!(matches!(event, Event::Snapshot(_)), "{event:?}");

    assert_eq!(cluster.json("feed groups")["groups"][0]["lag"], kept + 3);
    assert_eq!(uncommitted.commit().await.unwrap_err().code(), Code::GroupFenced);
    let again = timeout(DEADLINE, consumer.next()).await.unwrap().unwrap();
    assert_eq!(again.changes.len() as u64, kept + 3);

    // From the log, and then from a snapshot.
    for _ in 0..2 {
        assert!(seats_from(&client, lost).await.unwrap_err().is_history_changed());
        assert_eq!(seats_from(&client, kept).await.unwrap(), ["4A", "5A", "6A"]);
        cluster.json("cluster snapshot");
        cluster.kill(1);
        cluster.start_node(1, &[1], "");
        cluster.json("check");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn each_restore_of_one_backup_has_its_own_history_and_greater_fences() {
    let mut cluster = start(1);
    cluster.json("backup create copy");
    let client = connect(&cluster).await;
    let mut fence = hold(&cluster, "2A");
    let mut history = 0;
    for flags in ["", "", "--after-fence 4000000000000000"] {
        let lost = end_offset(&client).await;
        restore(&mut cluster, &[1], flags);
        let next = hold(&cluster, "2A");
        assert!(seats_from(&client, lost).await.unwrap_err().is_history_changed());
        let warns = || cluster.text("feed tail --group g --no-follow", 0).contains("was restored");
        assert!(warns() && !warns());
        let now = client.history().await.unwrap();
        assert!(next > fence && now > history, "{next} after {fence}, {now} after {history}");
        fence = next;
        history = now;
    }
    assert!((4_000_000_000_000_001..1 << 53).contains(&fence));

    // A backup of a restored cluster replays to the same positions.
    fs::remove_dir_all(cluster.path("copy")).unwrap();
    cluster.json("backup create copy");
    restore(&mut cluster, &[1], "");
    assert!(hold(&cluster, "3A") > fence);
    assert_eq!(seats_from(&client, 0).await.unwrap(), ["1A", "2A", "3A"]);
}

#[test]
fn a_lagging_survivor_issues_no_fence_again_and_stops_the_lost_nodes() {
    let mut cluster = start(3);
    cluster.json("check");
    cluster.kill(1);
    let lost = ["2A", "3A", "4A", "5A", "6A", "7A", "8A"].map(|seat| hold(&cluster, seat));
    cluster.nodes.clear();
    let recover = "cluster unsafe-recover --data-dir data-1 --confirm test --lost";
    assert!(cluster.text(&format!("{recover} 22,33"), 2).contains("22 is listed as lost, but"));
    assert!(cluster.text(&format!("{recover} 2,3"), 0).contains("revoked credential"));
    cluster.start_node(1, &[1, 2, 3], "");
    cluster.reopen();
    assert!(hold(&cluster, "8A") > lost[6]);

    [2, 3].into_iter().for_each(|id| cluster.start_node(id, &[1, 2, 3], ""));
    for id in [2, 3] {
        assert_eq!(cluster.wait_for_exit(id), Some(1));
        assert!(cluster.log(&format!("node-{id}")).contains("predates an unsafe recovery"));
    }
    hold(&cluster, "2A");
}

#[test]
fn two_survivors_agree_on_one_history() {
    let mut cluster = Processes::start(4, 1, "replication_factor = 4");
    let all = [1, 2, 3, 4];
    cluster.json("trip open t --layout coach.json");
    let earlier = hold(&cluster, "1A");
    cluster.json("check");
    cluster.nodes.clear();
    for id in [1, 2] {
        let options = format!("--data-dir data-{id} --lost 3,4 --confirm test");
        cluster.text(&format!("cluster unsafe-recover {options}"), 0);
        cluster.start_node(id, &all, "");
    }
    cluster.reopen();
    assert!(hold(&cluster, "2A") > earlier);
    cluster.text("hold t 1A", 4);
    until("the map follows", || cluster.counts("replicas") == [1, 1, 0, 0]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_session_read_fails_only_if_a_restore_has_lost_its_position() {
    let mut cluster = start(3);
    let trip = TripId::new("t").unwrap();
    let client = connect(&cluster).await;
    let kept = client.hold(Hold::seats(&trip, ["2A"])).await.unwrap();
    cluster.json("backup create copy");
    let lost = client.hold(Hold::seats(&trip, ["3A"])).await.unwrap();
    restore(&mut cluster, &[1, 2, 3], "");
    let new = client.hold(Hold::seats(&trip, ["4A"])).await.unwrap();
    until("cluster version 7", || {
        let shards = cluster.json("cluster shards");
        let replicas = shards["shards"][0]["replicas"].as_array().unwrap();
        replicas.iter().all(|it| it["cluster_version"].as_u64() >= Some(7))
    });

    // From the log, and then from a snapshot. The client asks the replicas in turn.
    for from_snapshot in [false, true] {
        if from_snapshot {
            cluster.json("cluster snapshot");
            cluster.nodes.clear();
            (1..=3).for_each(|id| cluster.start_node(id, &[1, 2, 3], ""));
        }
        for _ in 0..3 {
            let read = |position| client.trip_after(&trip, TripView::default(), position);
            assert!(read(lost.position).await.unwrap_err().is_history_changed());
            assert_eq!(read(new.position).await.unwrap().live_holds, 3);
            assert!(read(kept.position).await.unwrap().live_holds >= 2);
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_client_follows_every_restore_of_its_cluster_but_no_drill() {
    let mut cluster = start(1);
    cluster.json("backup create copy");
    let client = connect(&cluster).await;
    let first = client.newest_topology().await.unwrap();
    assert_eq!(first.origin_uid, "");

    // The second restore is of the first one's backup, and the third is of that backup again.
    for is_backed_up in [true, false, false] {
        restore(&mut cluster, &[1], "");
        let view = view_with_uid(&cluster).await;
        assert_eq!(view.origin_uid, first.cluster_uid);
        testkit::eventually("the client follows", async || {
            client.history().await.ok().filter(|_| client.cluster_uid() == view.cluster_uid)
        })
        .await;
        if is_backed_up {
            fs::remove_dir_all(cluster.path("copy")).unwrap();
            cluster.json("backup create copy");
        }
    }

    restore(&mut cluster, &[1], "--drill");
    assert!(view_with_uid(&cluster).await.drill);
    testkit::eventually("the client refuses the drill", async || {
        let refusal = client.history().await.err()?.to_string();
        refusal.contains("create a new client").then_some(())
    })
    .await;
}

/// The topology of the cluster that runs now, once it has a uid.
async fn view_with_uid(cluster: &Processes) -> client_sdk::pb::GetTopologyResponse {
    let client = connect(cluster).await;
    testkit::eventually("the cluster has a uid", async || {
        client.topology().await.ok().filter(|view| !view.cluster_uid.is_empty())
    })
    .await
}
