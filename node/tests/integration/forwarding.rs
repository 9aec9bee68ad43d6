//! Unary calls to nodes that do not lead the trip's shard.

use proto::pb::{self, Code, Problem};
use testkit::{DEADLINE, Poller};
use tonic::Request;

use crate::support::{Cluster, hold_request};

fn with_flag<T>(message: T, key: &'static str) -> Request<T> {
    let mut request = Request::new(message);
    request.metadata_mut().insert(key, "1".parse().unwrap());
    request
}

fn get_trip(mode: pb::ReadMode) -> pb::GetTripRequest {
    pb::GetTripRequest { trip_id: "trip".into(), mode: mode.into(), ..Default::default() }
}

/// Calls one node, retrying through elections.
macro_rules! call {
    ($cluster:ident, $node:expr, $method:ident, $request:expr) => {
        $cluster
            .call_at(&[$node], |mut client| {
                let request = $request;
                async move { client.$method(request).await }
            })
            .await
    };
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_node_answers_commands_and_linearizable_reads() {
    let cluster = Cluster::start().await;
    cluster.open("trip", 12).await;
    for node in 1..=3_u64 {
        let seat = format!("{node}A");
        let hold = hold_request("trip", node.into(), &seat);
        let held = call!(cluster, node, hold, hold.clone()).unwrap();
        let taken = call!(cluster, node, hold, hold_request("trip", (10 + node).into(), &seat));
        assert_eq!(taken.unwrap_err().blocking[0].seat, seat);

        let trip = call!(cluster, node, get_trip, get_trip(pb::ReadMode::Linearizable)).unwrap();
        assert_eq!(u64::from(trip.live_holds), node);
        let read = pb::GetHoldRequest {
            trip_id: hold.trip_id,
            hold_id: hold.hold_id,
            ..Default::default()
        };
        assert_eq!(call!(cluster, node, get_hold, read.clone()).unwrap().fence, held.fence);
        let read = pb::ExplainSeatRequest { trip_id: "trip".into(), seat, legs: None };
        let explained = call!(cluster, node, explain_seat, read.clone()).unwrap();
        assert_eq!(explained.owners[0].fence, held.fence);
    }
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_refusal_of_a_resent_hold_is_stored_through_every_node() {
    let cluster = Cluster::start().await;
    cluster.open("trip", 4).await;
    cluster.hold("trip", 1, "1A").await.unwrap();
    let mut id = 1;
    for key in ["seatgrid-resent", "grpc-previous-rpc-attempts"] {
        for node in 1..=3 {
            id += 1;
            let retry = call!(cluster, node, hold, with_flag(hold_request("trip", id, "1A"), key));
            assert_eq!(retry.unwrap_err().code(), Code::SeatTaken);
        }
    }
    let pb::HoldRequest { trip_id, hold_id, .. } = hold_request("trip", 1, "1A");
    let release = pb::ReleaseRequest { trip_id, hold_id, ..Default::default() };
    call!(cluster, 1, release, release.clone()).unwrap();
    for delayed in 2..=id {
        assert_eq!(cluster.hold("trip", delayed, "1A").await.unwrap_err().code(), Code::SeatTaken);
    }
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_client_that_opts_out_gets_a_leader_hint() {
    let cluster = Cluster::start().await;
    cluster.open("trip", 4).await;
    let poller = Poller::new(DEADLINE);
    loop {
        let leader = cluster.leader_of("trip").await;
        let request = with_flag(hold_request("trip", 1, "1A"), "seatgrid-no-forward");
        let reply = cluster.inventory(leader % 3 + 1).await.hold(request).await;
        let hint = reply.as_ref().err().and_then(|status| Problem::from_status(status).leader);
        if hint.is_some_and(|hint| hint.node_id == leader) {
            break;
        }
        poller.pause(format!("{reply:?}")).await;
    }
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_replica_that_is_catching_up_hides_no_trip() {
    let mut cluster = Cluster::start().await;
    cluster.open("trip", 4).await;
    cluster.audit().await;
    // Without node 2 there is no leader, so the emptied node 3 cannot catch up.
    cluster.stop_node(2).await;
    cluster.stop_node(3).await;
    std::fs::remove_dir_all(cluster.data_dir(3)).unwrap();
    cluster.start_node(3).await;
    assert_eq!(call!(cluster, 3, get_trip, get_trip(pb::ReadMode::Stale)).unwrap().trip_id, "trip");
    let listed = cluster.inventory(3).await.list_trips(pb::ListTripsRequest::default()).await;
    // Node 1 can still answer while it has the lease of a leader.
    match listed {
        Ok(listed) => assert_eq!(listed.get_ref().trips.len(), 1),
        Err(status) => assert_eq!(Problem::from_status(&status).code(), Code::Unavailable),
    }
    let status = cluster.cluster_client(3).await.get_status(pb::GetStatusRequest {}).await.unwrap();
    assert!(status.get_ref().replicas.iter().all(|replica| replica.catching_up));
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_without_a_majority_says_so_and_serves_only_stale_reads() {
    let mut cluster = Cluster::start().await;
    cluster.open("trip", 4).await;
    cluster.audit().await;
    cluster.stop_node(3).await;
    cluster.stop_node(2).await;
    let mut client = cluster.inventory(1).await;
    client.get_trip(get_trip(pb::ReadMode::Stale)).await.unwrap();
    // After a restart, node 1 has no lease, even if it was the leader.
    cluster.stop_node(1).await;
    cluster.start_node(1).await;
    let mut client = cluster.inventory(1).await;
    let status = client.get_trip(get_trip(pb::ReadMode::Linearizable)).await.unwrap_err();
    assert_eq!(status.code(), tonic::Code::Unavailable);
    assert!(status.message().contains("majority"), "{status:?}");
    cluster.stop().await;
}
