//! The SDK's feed readers against real nodes.

use std::collections::BTreeSet;
use std::time::Duration;

use client_sdk::pb::Code;
use client_sdk::{Client, Consumer, Delivery, FeedStart, GroupOptions};
use testkit::{DEADLINE, until};
use tokio::time::timeout;

use crate::operator::Operator;

#[allow(unreachable_pub)]
#[path = "../../../client-sdk/examples/feed.rs"]
mod example;

async fn join(client: &Client) -> Consumer {
    client.consumer(GroupOptions::new("g").lease(Duration::from_secs(4))).await.unwrap()
}

async fn next(consumer: &mut Consumer) -> Delivery {
    timeout(DEADLINE, consumer.next()).await.unwrap().unwrap()
}

/// Waits until the three shards belong to `count` members, and none is joining.
async fn wait_for_members(client: &Client, count: usize) {
    until("the shards are shared", async || {
        let feeds = client.describe_feed().await.unwrap();
        let owners =
            Vec::from_iter(feeds.iter().flat_map(|feed| &feed.groups).map(|state| &state.consumer));
        owners.len() == 3 && BTreeSet::from_iter(owners).len() == count
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_example_issues_a_ticket() {
    let operator = Operator::start().await;
    assert_eq!(example::run(&operator.cluster.endpoint(1)).await.unwrap().len(), 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn members_share_the_shards_and_take_them_back() {
    let operator = Operator::start().await;
    let client = &operator.client;
    let first = join(client).await;
    let second = join(client).await;
    let _third = join(client).await;
    wait_for_members(client, 3).await;
    first.close().await;
    drop(second);
    wait_for_members(client, 1).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn uncommitted_changes_are_delivered_again() {
    let operator = Operator::start().await;
    operator.cluster.open("t", 4).await;
    operator.cluster.hold("t", 1, "1A").await.unwrap();
    let mut consumer = join(&operator.client).await;
    drop(next(&mut consumer).await);
    next(&mut consumer).await.commit_first(1).await.unwrap();
    let rest = next(&mut consumer).await;
    assert_eq!(rest.changes[0].offset, 1);

    operator.client.reset_group("g", rest.shard, FeedStart::Oldest).await.unwrap();
    timeout(DEADLINE, rest.revoked()).await.unwrap();
    assert_eq!(rest.commit().await.unwrap_err().code(), Code::GroupFenced);
    assert_eq!(next(&mut consumer).await.changes[0].offset, 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn readers_continue_when_the_leader_stops() {
    let mut operator = Operator::start().await;
    let mut tail = operator.client.tail_feed(FeedStart::End).await.unwrap();
    let mut consumer = join(&operator.client).await;
    let cluster = &mut operator.cluster;
    cluster.open("t", 4).await;
    next(&mut consumer).await.commit().await.unwrap();
    assert_eq!(tail.next().await.unwrap().next_offset, 1);

    let leader = cluster.leader_of("t").await;
    cluster.stop_node(leader).await;
    cluster.hold("t", 1, "1A").await.unwrap();
    let batch = timeout(DEADLINE, tail.next()).await.unwrap().unwrap();
    assert_eq!(batch.changes[0].seat_names, ["1A"]);
    assert_eq!(next(&mut consumer).await.changes, batch.changes);
}
