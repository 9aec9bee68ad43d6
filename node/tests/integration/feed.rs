//! The change feed, its consumer groups, and the reads that it serves.

use std::time::Duration;

use proto::ids::TripId;
use proto::pb::changes_client::ChangesClient;
use proto::pb::feed_cursor::At;
use proto::pb::watch_response::Event;
use proto::pb::{self, ChangeKind, Code, GroupAction, Problem};
use seatgrid_node::StartOptions;
use testkit::until;

use crate::calls::{TRIP, id, now_ms};
use crate::support::{Cluster, trip_of};

pub(crate) fn shard() -> u32 {
    proto::ring::shard_of(&TripId::new(TRIP).unwrap(), 3).get()
}

pub(crate) async fn read(
    cluster: &Cluster,
    node: u64,
    at: At,
) -> Result<Vec<pb::FeedChange>, Problem> {
    let request = pb::ReadFeedRequest {
        shard: shard(),
        from: Some(pb::FeedCursor { at: Some(at) }),
        max_changes: 10_000,
        ..Default::default()
    };
    Ok(rpc!(cluster, Feed.read_feed, request, [node])?.changes)
}

async fn story(cluster: &Cluster, seat: &str) -> Vec<ChangeKind> {
    let explained =
        rpc!(cluster, Inventory.explain_seat, request!(ExplainSeatRequest { seat: seat.into() }));
    explained.unwrap().story.iter().map(pb::Change::kind).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn history_survives_snapshots_restarts_and_a_lost_disk() {
    use ChangeKind::{Cancelled, Confirmed, Held};
    let mut cluster = Cluster::start().await.with_coach().await;
    cluster.book(1, &["1A"]).await;
    rpc!(cluster, Inventory.cancel, request!(CancelRequest { hold_id: id(1) })).unwrap();
    cluster.book(2, &["1A"]).await;
    for _ in 0..20 {
        assert!(cluster.churn().await);
    }
    cluster.wipe(2).await;
    cluster.book(3, &["3A"]).await;
    cluster.restart(Duration::ZERO).await;
    cluster.audit().await;

    let all = read(&cluster, 1, At::Offset(0)).await.unwrap();
    let numbers = all.iter().map(|one| (one.offset, one.change.as_ref().unwrap().version));
    assert!(numbers.eq((0..1_288).map(|offset| (offset, offset + 1))));
    assert_eq!((&*all[1].trip_id, &*all[1].seat_names[0]), (TRIP, "1A"));
    assert_eq!(read(&cluster, 2, At::Offset(0)).await.unwrap(), all);
    assert_eq!(read(&cluster, 3, At::Offset(900)).await.unwrap(), all[900..]);
    let last_hold = all[1_286].change.as_ref().unwrap().at_ms;
    assert_eq!(read(&cluster, 2, At::TimeMs(last_hold)).await.unwrap(), all[1_286..]);
    assert_eq!(story(&cluster, "1A").await, [Held, Confirmed, Cancelled, Held, Confirmed]);

    let mut client = ChangesClient::new(cluster.channel(2).await);
    let mut watch =
        client.watch(request!(WatchRequest { from_version: 2 })).await.unwrap().into_inner();
    for expected in &all[2..] {
        assert_eq!(
            watch.message().await.unwrap().unwrap().event,
            expected.change.clone().map(Event::Change)
        );
    }
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_trip_is_shown_as_it_was_before_a_vehicle_swap() {
    let cluster = Cluster::start().await.with_coach().await;
    cluster.book(1, &["9A", "9B"]).await;
    cluster.book_standing(2, 3).await;
    cluster.hold(TRIP, 3, "1A").await.unwrap();
    let then = cluster.trip(TRIP).await;
    let as_of_ms = cluster.lookup(3).await.granted_at_ms;
    until("a later time", async || now_ms() > as_of_ms + 10).await;
    cluster.confirm(TRIP, 3).await.unwrap();
    let update = Some(pb::TripUpdate {
        title: Some("new".into()),
        layout: trip_of(TRIP, 8).layout,
        ..Default::default()
    });
    rpc!(
        cluster,
        Management.update_trip,
        request!(UpdateTripRequest { command_id: id(100), update, force: true })
    )
    .unwrap();
    rpc!(cluster, Management.cancel_trip, request!(CancelTripRequest { command_id: id(101) }))
        .unwrap();

    let shown =
        rpc!(cluster, Inventory.get_trip, request!(GetTripRequest { as_of_ms, seats: true }))
            .unwrap();
    assert_eq!(pb::GetTripResponse { position: then.position, ..shown }, then);
    let before_opening =
        rpc!(cluster, Inventory.get_trip, request!(GetTripRequest { as_of_ms: 1 }));
    assert_eq!(before_opening.unwrap_err().code(), Code::TripNotFound);
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_expired_cursor_is_reported_and_a_booking_keeps_its_story() {
    let mut options = StartOptions::default();
    options.retention.feed_s = 1;
    let mut cluster = Cluster::with_options("", options).await.with_coach().await;
    cluster.book(1, &["1A"]).await;
    cluster.hold(TRIP, 2, "1B").await.unwrap();
    for node in 1..=3 {
        until("retention", async || read(&cluster, node, At::Offset(3)).await.is_err()).await;
    }
    cluster.snapshot(&[1, 2, 3]).await;
    cluster.restart(Duration::ZERO).await;

    let problem = read(&cluster, 1, At::Offset(0)).await.unwrap_err();
    assert_eq!((problem.code(), problem.available), (Code::CursorExpired, 4));
    let earlier = rpc!(cluster, Inventory.get_trip, request!(GetTripRequest { as_of_ms: 1 }));
    assert_eq!(earlier.unwrap_err().code(), Code::CursorExpired);
    assert_eq!(story(&cluster, "1A").await, [ChangeKind::Held, ChangeKind::Confirmed]);
    cluster.stop().await;
}

async fn group(
    cluster: &Cluster,
    action: GroupAction,
    consumer: &str,
    epoch: u64,
    offset: u64,
    lease_ms: u32,
) -> Result<pb::GroupState, Code> {
    let cursor = Some(pb::FeedCursor { at: Some(At::Offset(offset)) });
    let request = pb::UpdateGroupRequest {
        shard: shard(),
        group: "g".into(),
        action: action.into(),
        consumer: consumer.into(),
        lease_ms,
        epoch,
        cursor,
    };
    rpc!(cluster, Feed.update_group, request)
        .map(|reply| reply.group.unwrap())
        .map_err(|problem| problem.code())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_group_has_one_consumer_per_shard_and_keeps_its_offset() {
    use GroupAction::{Claim, Commit, Delete, Reset};
    let mut cluster = Cluster::start().await.with_coach().await;
    cluster.book(1, &["1A"]).await;
    let first = group(&cluster, Claim, "a", 0, 0, 600_000).await.unwrap().epoch;
    assert_eq!(group(&cluster, Claim, "b", 0, 0, 1).await, Err(Code::GroupFenced));
    assert_eq!(group(&cluster, Claim, "b\"", 0, 0, 1).await, Err(Code::InvalidArgument));
    assert_eq!(group(&cluster, Commit, "a", first, 4, 0).await, Err(Code::InvalidArgument));
    group(&cluster, Commit, "a", first, 2, 0).await.unwrap();
    cluster.snapshot(&[1, 2]).await;
    cluster.restart(Duration::ZERO).await;

    let second = group(&cluster, Claim, "b", 0, 0, 600_000).await.unwrap();
    assert_eq!(second.offset, 2);
    assert_eq!(group(&cluster, Commit, "a", first, 3, 0).await, Err(Code::GroupFenced));
    let reset = group(&cluster, Reset, "", 0, 1, 0).await.unwrap();
    assert_eq!(group(&cluster, Commit, "b", second.epoch, 3, 0).await, Err(Code::GroupFenced));
    cluster.audit().await;
    for node in 1..=3 {
        let described =
            rpc!(cluster, Feed.describe_feed, pb::DescribeFeedRequest {}, [node]).unwrap();
        assert_eq!(described.shards[shard() as usize].groups, std::slice::from_ref(&reset));
    }
    assert_eq!(group(&cluster, Delete, "", 0, 0, 0).await.unwrap().offset, 1);
    cluster.stop().await;
}
