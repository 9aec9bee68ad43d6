//! Three nodes with two replicas per shard, so that each node lacks one of the three shards.

use futures::TryStreamExt as _;
use proto::ids::TripId;
use proto::pb::changes_client::ChangesClient;
use proto::pb::management_client::ManagementClient;
use proto::pb::open_trip_stream_request::Part;
use proto::pb::pipeline_command::Command;
use proto::pb::pipeline_reply::Reply;
use proto::pb::watch_response::Event;
use proto::pb::{self, Code, GroupAction, Problem};
use proto::ring::shard_of;
use seatgrid_client_sdk::{Client, Hold, Options};
use seatgrid_node::StartOptions;
use testkit::{DEADLINE, retry, until};
use tonic::Streaming;
use tonic_health::pb::HealthCheckRequest;
use tonic_health::pb::health_check_response::ServingStatus;
use tonic_health::pb::health_client::HealthClient;

use crate::calls::{TRIP, coach, id};
use crate::support::{Cluster, hold_request, trip_of};

const TOKEN: &str = "the token for faults";

fn shard() -> u32 {
    shard_of(&TripId::new(TRIP).unwrap(), 3).get()
}

async fn hosts(cluster: &Cluster, node: u64) -> Vec<u32> {
    let status = cluster.cluster_client(node).await.get_status(pb::GetStatusRequest {}).await;
    status.unwrap().into_inner().replicas.iter().map(|replica| replica.shard).collect()
}

/// The cluster with [`TRIP`] open, and its nodes, of which the first does not hold that trip.
async fn start(settings: &str) -> (Cluster, [u64; 3]) {
    let mut options = StartOptions::default();
    options.membership.replication_factor = 2;
    let cluster = Cluster::with_options(settings, options).await.with_coach().await;
    let mut nodes = [1, 2, 3];
    for at in 0..3 {
        let hosted = hosts(&cluster, nodes[at]).await;
        assert_eq!(hosted.len(), 2);
        if !hosted.contains(&shard()) {
            nodes.swap(0, at);
        }
    }
    assert!(!hosts(&cluster, nodes[0]).await.contains(&shard()));
    (cluster, nodes)
}

async fn watch(cluster: &Cluster, node: u64) -> Streaming<pb::WatchResponse> {
    let call = |to| async { ChangesClient::new(to).watch(request!(WatchRequest {})).await };
    let mut events = cluster.call_service(&[node], call).await.unwrap();
    assert!(matches!(events.message().await.unwrap().unwrap().event, Some(Event::Snapshot(_))));
    events
}

fn stale_read() -> pb::GetTripRequest {
    request!(GetTripRequest { mode: pb::ReadMode::Stale.into() })
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_without_the_shard_answers_every_call() {
    let token = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(token.path(), TOKEN).unwrap();
    let faults = format!("[faults]\nenabled = true\ntoken_file = {:?}\n", token.path());
    let (cluster, [outsider, ..]) = start(&faults).await;
    let via = [outsider];
    let mut events = watch(&cluster, outsider).await;
    let held = rpc!(cluster, Inventory.hold, hold_request(TRIP, 1, "1A"), via).unwrap();
    let read = request!(GetHoldRequest { hold_id: id(1) });
    assert_eq!(rpc!(cluster, Inventory.get_hold, read, via).unwrap().fence, held.fence);
    assert_eq!(rpc!(cluster, Inventory.get_trip, stale_read(), via).unwrap().trip_id, TRIP);
    let Some(Event::Change(change)) = events.message().await.unwrap().unwrap().event else {
        panic!("the hold follows the snapshot")
    };
    assert_eq!(change.kind(), pb::ChangeKind::Held);

    let read = pb::ReadFeedRequest { shard: shard(), ..Default::default() };
    assert_eq!(rpc!(cluster, Feed.read_feed, read, via).unwrap().changes[0].trip_id, TRIP);
    let group = "g".to_owned();
    let action = GroupAction::Reset.into();
    let reset = pb::UpdateGroupRequest { shard: shard(), group, action, ..Default::default() };
    rpc!(cluster, Feed.update_group, reset, via).unwrap();
    let feeds = rpc!(cluster, Feed.describe_feed, pb::DescribeFeedRequest {}, via).unwrap().shards;
    assert_eq!(Vec::from_iter(feeds.iter().map(|feed| feed.shard)), [0, 1, 2]);
    assert_eq!(feeds[shard() as usize].groups[0].name, "g");

    let mut admin = cluster.cluster_client(outsider).await;
    let started = admin.start_audit(pb::StartAuditRequest { shard: shard() }).await.unwrap();
    let index = started.into_inner().index;
    let own = admin.get_audit(pb::GetAuditRequest { shard: shard(), index }).await.unwrap_err();
    assert!(own.message().contains("has no up-to-date replica"), "{own:?}");

    let header = pb::OpenTripStreamRequest { part: Some(Part::Header(coach(TRIP))) };
    let mut inventory = cluster.inventory(outsider).await;
    inventory.open_trip_stream(futures::stream::iter([header])).await.unwrap();

    let mut request = tonic::Request::new(stale_read());
    proto::metadata::disable_forwarding(request.metadata_mut());
    let redirect = Problem::from_status(&inventory.get_trip(request).await.unwrap_err());
    assert_eq!(redirect.code(), Code::NotLeader);

    until("a pipelined command is redirected to the leader", async || {
        let command = Some(Command::Hold(hold_request(TRIP, 2, "1B")));
        let commands = vec![pb::PipelineCommand { command, ..Default::default() }];
        let replies = inventory.pipeline(futures::stream::iter([pb::PipelineRequest { commands }]));
        let mut message = replies.await.unwrap().into_inner().message().await.unwrap().unwrap();
        let Some(Reply::Problem(problem)) = message.replies.remove(0).reply else {
            panic!("a pipelined command is not forwarded")
        };
        assert_eq!(problem.code(), Code::NotLeader);
        problem.leader.map(|hint| hint.node_id) == Some(cluster.leader_of(TRIP).await)
    })
    .await;

    let expire = |to| async {
        let mut request = tonic::Request::new(request!(ExpireNowRequest {}));
        request.metadata_mut().insert("authorization", format!("Bearer {TOKEN}").parse().unwrap());
        pb::faults_client::FaultsClient::new(to).expire_now(request).await
    };
    assert_eq!(cluster.call_service(&via, expire).await.unwrap().expired, 1);
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_node_watches_a_trip_as_soon_as_it_is_open() {
    let (cluster, nodes) = start("").await;
    for (number, node) in nodes.into_iter().cycle().take(18).enumerate() {
        let request = pb::WatchRequest { trip_id: format!("t{number}"), ..Default::default() };
        let call = |to| async { ChangesClient::new(to).watch(request.clone()).await };
        let missing = cluster.call_service(&[node], call).await.unwrap_err();
        assert_eq!(missing.code(), Code::TripNotFound);
        cluster.open(&request.trip_id, 4).await;
        cluster.call_service(&[node], call).await.unwrap();
    }
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn listings_are_complete_or_fail_and_a_leaderless_shard_spares_the_node() {
    let (mut cluster, [outsider, first, second]) = start("").await;
    let mut expected = Vec::new();
    for trip in (0..9).map(|number| format!("t{number}")) {
        rpc!(cluster, Inventory.open_trip, trip_of(&trip, 4)).unwrap();
        for (hold, seat) in [(1, "1A"), (2, "1B"), (3, "1C")] {
            cluster.hold(&trip, hold, seat).await.unwrap();
            expected.push((trip.clone(), id(hold)));
        }
    }
    for (node, page_size) in [(outsider, 2), (first, 3), (second, 100)] {
        until("every hold is listed once and in order", async || {
            let mut found = Vec::new();
            let mut list = pb::ListHoldsRequest { page_size, ..Default::default() };
            loop {
                let page = rpc!(cluster, Management.list_holds, list, [node]).unwrap();
                assert!(page.holds.len() <= page_size as usize);
                found.extend(page.holds.into_iter().map(|hold| (hold.trip_id, hold.hold_id)));
                list.page_token = page.next_page_token;
                if list.page_token.is_empty() {
                    return found == expected;
                }
            }
        })
        .await;
    }

    let mut trips = 0;
    let mut list = pb::ListTripsRequest { page_size: 4, ..Default::default() };
    while trips == 0 || !list.page_token.is_empty() {
        let page = rpc!(cluster, Inventory.list_trips, list, [outsider]).unwrap();
        trips += page.trips.len();
        list.page_token = page.next_page_token;
    }
    assert_eq!(trips, 10);

    // Two shards lose their majority, but each keeps a replica.
    cluster.stop_node(first).await;
    let status = async |path| cluster.admin_get(outsider, path).await[9..12].to_owned();
    until("/readyz fails", async || status("/readyz").await == "503").await;
    until("/readyz/node succeeds", async || status("/readyz/node").await == "200").await;
    let mut health = HealthClient::new(cluster.channel(outsider).await);
    let checked = health.check(HealthCheckRequest { service: "seatgrid.node".into() }).await;
    assert_eq!(checked.unwrap().get_ref().status(), ServingStatus::Serving);
    assert_eq!(rpc!(cluster, Inventory.get_trip, stale_read(), [outsider]).unwrap().trip_id, TRIP);
    let stale = pb::ListHoldsRequest { mode: pb::ReadMode::Stale.into(), ..Default::default() };
    let found = rpc!(cluster, Management.list_holds, stale, [outsider]).unwrap();
    assert_eq!(found.holds.len(), expected.len());
    let refused = cluster.inventory(outsider).await.list_trips(list).await.unwrap_err();
    assert!(refused.message().contains("no leader of shard"), "{refused:?}");

    cluster.stop_node(second).await;
    let mut management = ManagementClient::new(cluster.channel(outsider).await);
    let refused = management.list_holds(stale).await.unwrap_err();
    assert!(refused.message().contains(&format!("no replica of shard {}", shard())), "{refused:?}");
    let is_unready = async || cluster.admin_get(outsider, "/readyz/node").await.contains(" 503 ");
    until("the isolated node is not ready", is_unready).await;
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn clients_follow_a_shard_away_from_their_only_endpoint() {
    let (mut cluster, [_, leaving, _]) = start("").await;
    let options = Options { topology_refresh: std::time::Duration::ZERO, ..Options::default() };
    let client = Client::connect([cluster.endpoint(leaving)], options.deadline(DEADLINE));
    let client = client.await.unwrap();
    let trip = TripId::new(TRIP).unwrap();
    // Until the node has applied the opening, it relays a watch, which then outlives its replica.
    let changes = ChangesClient::new(cluster.channel(leaving).await);
    let mut events = retry("the node's own replica has the trip", async || {
        let mut request = tonic::Request::new(request!(WatchRequest {}));
        proto::metadata::disable_forwarding(request.metadata_mut());
        changes.clone().watch(request).await.map(tonic::Response::into_inner)
    })
    .await;
    assert!(matches!(events.message().await.unwrap().unwrap().event, Some(Event::Snapshot(_))));
    let mut resuming = client.watch(&trip, 0);
    resuming.next().await.unwrap();
    let sell = async || {
        let held = client.hold(Hold::seats(&trip, ["1A"])).await.unwrap();
        client.release(&held).await.unwrap();
        assert_eq!(client.list_trips("", 10).await.unwrap().len(), 1);
    };

    let drain =
        pb::UpdateMemberRequest { node_id: leaving, draining: Some(true), ..Default::default() };
    until("the drain starts", async || client.update_member(drain.clone()).await.is_ok()).await;
    let selling = until("the node is empty", async || {
        sell().await;
        hosts(&cluster, leaving).await.is_empty()
    });
    let watching = async {
        while events.try_next().await?.is_some() {}
        Ok(())
    };
    let ((), ended): (_, Result<(), tonic::Status>) = tokio::join!(selling, watching);
    assert_eq!(Problem::from_status(&ended.unwrap_err()).code(), Code::NotLeader);
    let metrics = cluster.admin_get(leaving, "/metrics").await;
    assert!(!metrics.contains("seatgrid_shard_trips{"), "{metrics}");
    watch(&cluster, leaving).await;

    let remove = pb::RemoveMemberRequest { node_id: leaving, ..Default::default() };
    client.remove_member(remove).await.unwrap();
    until("the node is removed", async || cluster.node(leaving).is_removed()).await;
    cluster.stop_node(leaving).await;
    until("the client forgets it", async || client.endpoints().len() == 2).await;
    sell().await;
    let version = cluster.trip(TRIP).await.version;
    while resuming.version() < version {
        resuming.next().await.unwrap();
    }
    cluster.stop().await;
}
