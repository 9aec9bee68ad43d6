//! Which cluster version is active, and `reference` as a tagged field of a hold.

use std::process::Command;

use proto::pb::{self, Code, Problem};
use seatgrid_node::StartOptions;
use testkit::until;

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

fn capped_at(version: u32) -> StartOptions {
    let mut options = StartOptions::default();
    options.max_cluster_version = Some(version);
    options
}

/// Waits until every replica of the running nodes is at this version.
async fn wait_for_version(cluster: &Cluster, version: u32) {
    for id in cluster.running() {
        until("the version is active", async || {
            let replicas = cluster.status(id).await.replicas;
            replicas.len() == 3 && replicas.iter().all(|it| it.cluster_version == version)
        })
        .await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn version_8_activates_after_the_last_node_and_stays_active_without_it() {
    let mut cluster = Cluster::with_options("", capped_at(7)).await;
    cluster.open(TRIP, 8).await;
    let first = cluster.hold(TRIP, 1, "1A").await.unwrap();
    cluster.options = StartOptions::default();
    for id in 1..=3 {
        cluster.audit().await;
        wait_for_version(&cluster, 7).await;
        cluster.stop_node(id).await;
        cluster.start_node(id).await;
        cluster.wait_until_led().await;
    }
    wait_for_version(&cluster, 8).await;
    assert_eq!(
        cluster.hold(TRIP, 1, "1A").await.unwrap(),
        pb::HoldResponse { replayed: true, ..first }
    );

    cluster.snapshot(&[1, 2, 3]).await;
    cluster.stop_all().await;
    for id in 1..=2 {
        cluster.start_node(id).await;
    }
    cluster.hold(TRIP, 2, "1B").await.unwrap();
    cluster.audit().await;
    wait_for_version(&cluster, 8).await;
    cluster.stop().await;
}

/// The data of the first release is at cluster version 1, and has no metadata group.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_majority_activates_version_7_on_older_data() {
    let mut cluster = Cluster::prepare(3);
    cluster.configure("[storage]\nsegment_mib = 1");
    cluster.config.cluster.id = "compat".into();
    let archive = concat!(env!("CARGO_MANIFEST_DIR"), "/../compat/data/1e68afa/cluster.tar.xz");
    let unpacked = Command::new("tar").args(["-xf", archive, "-C"]).arg(cluster.dir()).status();
    assert!(unpacked.unwrap().success());
    for id in 1..=2 {
        cluster.start_node(id).await;
    }
    assert_eq!(cluster.trip("old-coach").await.cluster_version, 7);
    assert_eq!(cluster.hold("old-coach", 1, "1A").await.unwrap_err().code(), Code::SeatTaken);
    cluster.hold("old-coach", 2, "9A").await.unwrap();
    cluster.audit().await;
    wait_for_version(&cluster, 7).await;

    cluster.start_node(3).await;
    wait_for_version(&cluster, 8).await;
    cluster.audit().await;
    cluster.stop().await;
}

#[tokio::test]
async fn a_maximum_below_version_7_is_refused_before_any_data_is_written() {
    let mut cluster = Cluster::prepare(1);
    cluster.options = capped_at(6);
    let error = cluster.try_start_node(1).await.unwrap_err();
    assert!(error.to_string().contains("serves at cluster version 7 or higher"), "{error}");
    assert!(error.hint().unwrap().contains("or remove it"));
    assert!(!cluster.data_dir(1).exists());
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
