//! What balancers and their probes hear of a node.

use tonic::transport::Channel;
use tonic::{Code, Streaming};
use tonic_health::pb::health_check_response::ServingStatus;
use tonic_health::pb::health_client::HealthClient;
use tonic_health::pb::{HealthCheckRequest, HealthCheckResponse};

use crate::support::{Cluster, DEADLINE};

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

/// The next thing that a watcher is told; `None` when the stream has ended.
async fn next(watched: &mut Streaming<HealthCheckResponse>) -> Option<ServingStatus> {
    let told = tokio::time::timeout(DEADLINE, watched.message()).await.unwrap();
    told.unwrap().map(|response| response.status())
}

/// Waits until a watcher is told so. On a slow disk a leader may be deposed, and the node has served or not before.
async fn until_told(watched: &mut Streaming<HealthCheckResponse>, expected: ServingStatus) {
    while next(watched).await.unwrap() != expected {}
}

/// What a watcher is told last, before the stream ends.
async fn last(watched: &mut Streaming<HealthCheckResponse>) -> Option<ServingStatus> {
    let mut last = None;
    while let Some(told) = next(watched).await {
        last = Some(told);
    }
    last
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_says_that_it_does_not_serve_before_it_stops_and_while_nobody_leads() {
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

    // The last one has been handed all shards, and nobody confirms that it leads them.
    cluster.stop_node(2).await;
    let mut health = HealthClient::new(cluster.channel(3).await);
    let mut watched = watch(&mut health, NODE).await;
    until_told(&mut watched, ServingStatus::NotServing).await;

    // A node alone has no leader, and elects none.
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
