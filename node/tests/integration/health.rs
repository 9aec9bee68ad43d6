//! Health checks, as load balancers observe them.

use testkit::DEADLINE;
use tonic::transport::Channel;
use tonic::{Code, Streaming};
use tonic_health::pb::health_check_response::ServingStatus;
use tonic_health::pb::health_client::HealthClient;
use tonic_health::pb::{HealthCheckRequest, HealthCheckResponse};

use crate::support::Cluster;

/// The node as a whole.
const NODE: &str = "";

async fn check(health: &mut HealthClient<Channel>, service: &str) -> Result<ServingStatus, Code> {
    let request = HealthCheckRequest { service: service.to_owned() };
    let checked = health.check(request).await.map_err(|status| status.code())?;
    Ok(checked.get_ref().status())
}

async fn watch(
    health: &mut HealthClient<Channel>,
    service: &str,
) -> Streaming<HealthCheckResponse> {
    let request = HealthCheckRequest { service: service.to_owned() };
    health.watch(request).await.unwrap().into_inner()
}

/// The next status, or `None` at the end of the stream.
async fn next(watched: &mut Streaming<HealthCheckResponse>) -> Option<ServingStatus> {
    let told = tokio::time::timeout(DEADLINE, watched.message()).await.unwrap();
    told.unwrap().map(|response| response.status())
}

/// Waits for a status. A slow disk can cause elections, so earlier statuses are skipped.
async fn until_told(watched: &mut Streaming<HealthCheckResponse>, expected: ServingStatus) {
    while next(watched).await.unwrap() != expected {}
}

/// The final status of the stream.
async fn last(watched: &mut Streaming<HealthCheckResponse>) -> Option<ServingStatus> {
    let mut last = None;
    while let Some(told) = next(watched).await {
        last = Some(told);
    }
    last
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn not_serving_is_reported_at_shutdown_and_without_a_leader() {
    let mut cluster = Cluster::start().await;
    let mut health = HealthClient::new(cluster.channel(1).await);
    for service in [NODE, "seatgrid.v1.Inventory"] {
        let serves =
            async { while check(&mut health, service).await != Ok(ServingStatus::Serving) {} };
        tokio::time::timeout(DEADLINE, serves).await.unwrap();
    }
    assert_eq!(check(&mut health, "nothing").await, Err(Code::NotFound));
    let mut unknown = watch(&mut health, "nothing").await;
    assert_eq!(next(&mut unknown).await, Some(ServingStatus::ServiceUnknown));

    let mut watched = watch(&mut health, NODE).await;
    until_told(&mut watched, ServingStatus::Serving).await;
    cluster.stop_node(1).await;
    assert_eq!(last(&mut watched).await, Some(ServingStatus::NotServing));
    assert_eq!(next(&mut unknown).await, None);

    // The last node has taken over all shards but has no quorum.
    cluster.stop_node(2).await;
    let mut health = HealthClient::new(cluster.channel(3).await);
    let mut watched = watch(&mut health, NODE).await;
    until_told(&mut watched, ServingStatus::NotServing).await;

    // A single node cannot elect a leader.
    cluster.stop_node(3).await;
    cluster.start_node(2).await;
    let mut health = HealthClient::new(cluster.channel(2).await);
    assert_eq!(check(&mut health, NODE).await, Ok(ServingStatus::NotServing));
    let mut watched = watch(&mut health, NODE).await;
    assert_eq!(next(&mut watched).await, Some(ServingStatus::NotServing));
    cluster.start_node(3).await;
    until_told(&mut watched, ServingStatus::Serving).await;
    cluster.stop().await;
}
