//! Cluster versions, and `reference` as a field that depends on one.

use proto::pb::{self, Code, Problem};
use seatgrid_node::StartOptions;

use crate::support::{Cluster, hold_request};

const TRIP: &str = "trip";

fn request(id: u128, seat: &str, reference: &str) -> pb::HoldRequest {
    pb::HoldRequest { reference: reference.into(), ..hold_request(TRIP, id, seat) }
}

async fn hold(cluster: &Cluster, request: &pb::HoldRequest) -> Result<pb::HoldResponse, Problem> {
    cluster.call(|mut client| async move { client.hold(request.clone()).await }).await
}

async fn reference_of(cluster: &Cluster, id: u128) -> String {
    let hold_id = id.to_be_bytes().to_vec().into();
    let request = &pb::GetHoldRequest { trip_id: TRIP.into(), hold_id, ..Default::default() };
    let found = cluster.call(|mut client| async move { client.get_hold(request.clone()).await });
    found.await.unwrap().reference
}

async fn assert_inactive(cluster: &Cluster) {
    let message = cluster.call(|mut client| async move {
        let status = client.hold(request(2, "1B", "order-2")).await.unwrap_err();
        let problem = Problem::from_status(&status);
        match problem.code() {
            Code::Unavailable => Ok(tonic::Response::new(problem.message)),
            _ => Err(status),
        }
    });
    assert!(message.await.unwrap().contains("needs cluster version 2"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_version_activates_after_the_last_node_and_stays_active_without_it() {
    let mut pinned = StartOptions::default();
    pinned.max_cluster_version = Some(1);
    let mut cluster = Cluster::with_options("", pinned).await;
    cluster.open(TRIP, 8).await;
    let first = cluster.hold(TRIP, 1, "1A").await.unwrap();
    cluster.options = StartOptions::default();
    for id in 1..=3 {
        cluster.stop_node(id).await;
        assert_inactive(&cluster).await;
        cluster.start_node(id).await;
        cluster.wait_until_led().await;
    }
    hold(&cluster, &request(2, "1B", "order-2")).await.unwrap();
    assert_eq!(
        cluster.hold(TRIP, 1, "1A").await.unwrap(),
        pb::HoldResponse { replayed: true, ..first }
    );
    cluster.audit().await;

    cluster.snapshot(&[1, 2, 3]).await;
    for id in 1..=3 {
        cluster.stop_node(id).await;
    }
    for id in 1..=2 {
        cluster.start_node(id).await;
    }
    hold(&cluster, &request(3, "1C", "order-3")).await.unwrap();
    for (id, expected) in [(1, ""), (2, "order-2"), (3, "order-3")] {
        assert_eq!(reference_of(&cluster, id).await, expected);
    }
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_reference_is_validated_and_is_part_of_the_request() {
    let cluster = Cluster::start().await;
    cluster.open(TRIP, 8).await;
    for bad in ["x".repeat(129), "a\nb".into()] {
        let problem = hold(&cluster, &request(1, "1A", &bad)).await.unwrap_err();
        assert_eq!((problem.code(), &*problem.field), (Code::InvalidArgument, "reference"));
    }
    let longest = "é".repeat(64);
    let first = hold(&cluster, &request(1, "1A", &longest)).await.unwrap();
    assert_eq!(
        hold(&cluster, &request(1, "1A", &longest)).await.unwrap(),
        pb::HoldResponse { replayed: true, ..first }
    );
    for other in ["", "other"] {
        assert_eq!(
            hold(&cluster, &request(1, "1A", other)).await.unwrap_err().code(),
            Code::IdReused
        );
    }
    let hold_id = 1_u128.to_be_bytes().to_vec().into();
    let release = &pb::ReleaseRequest { trip_id: TRIP.into(), hold_id, ..Default::default() };
    cluster.call(|mut client| async move { client.release(release.clone()).await }).await.unwrap();
    assert_eq!(reference_of(&cluster, 1).await, longest);
    cluster.stop().await;
}
