//! Streams and reads on a node that has lost touch with its group.

use proto::pb::changes_client::ChangesClient;
use proto::pb::feed_client::FeedClient;
use proto::pb::{self, Code, Problem};
use testkit::DEADLINE;
use tokio::time::timeout;

use crate::support::{Cluster, hold_request};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_lone_node_ends_its_streams_and_serves_no_session_reads() {
    let mut cluster = Cluster::start().await;
    cluster.open("trip", 4).await;
    let position = cluster.hold("trip", 1, "1A").await.unwrap().position.unwrap();
    cluster.audit().await;
    let lone = cluster.leader_of("trip").await % 3 + 1;
    let mut changes = ChangesClient::new(cluster.channel(lone).await);
    let mut feed = FeedClient::new(cluster.channel(lone).await);
    let mut inventory = cluster.inventory(lone).await;

    let request =
        pb::WatchRequest { trip_id: "trip".into(), progress_ms: 100, ..Default::default() };
    let mut watch = changes.watch(request).await.unwrap().into_inner();
    let mut marks = 0;
    while marks < 3 {
        let message = timeout(DEADLINE, watch.message()).await.unwrap().unwrap().unwrap();
        assert_eq!(message.progress, message.event.is_none());
        marks += u32::from(message.progress);
    }
    let from = Some(pb::FeedCursor { at: Some(pb::feed_cursor::At::End(true)) });
    let read =
        pb::ReadFeedRequest { shard: position.shard, from, wait_ms: 30_000, ..Default::default() };
    let poll = tokio::spawn(async move { feed.read_feed(read).await });

    for id in (1..=3).filter(|&id| id != lone) {
        cluster.stop_node(id).await;
    }
    let ended = loop {
        match timeout(DEADLINE, watch.message()).await.unwrap() {
            Ok(message) => assert!(message.unwrap().progress),
            Err(status) => break status,
        }
    };
    assert_eq!(Problem::from_status(&ended).code(), Code::NotLeader, "{ended:?}");
    let polled = poll.await.unwrap().unwrap_err();
    assert_eq!(Problem::from_status(&polled).code(), Code::NotLeader, "{polled:?}");

    let pb::HoldRequest { trip_id, hold_id, .. } = hold_request("trip", 1, "1A");
    let own =
        pb::GetHoldRequest { trip_id, hold_id, min_position: position.index, ..Default::default() };
    let refused = Problem::from_status(&inventory.get_hold(own.clone()).await.unwrap_err());
    assert_eq!(refused.code(), Code::NotLeader, "{refused:?}");
    let stale = pb::GetHoldRequest { min_position: 0, mode: pb::ReadMode::Stale.into(), ..own };
    assert_eq!(inventory.get_hold(stale).await.unwrap().get_ref().state(), pb::HoldState::Held);
    cluster.stop().await;
}
