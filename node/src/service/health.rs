//! `grpc.health.v1.Health`: readiness for load balancers, equivalent to `/readyz`.

use std::time::Duration;

use futures::StreamExt as _;
use futures::stream::{self, BoxStream};
use tonic::{Request, Response, Status};
use tonic_health::pb::health_check_response::ServingStatus;
use tonic_health::pb::health_server::Health;
use tonic_health::pb::{HealthCheckRequest, HealthCheckResponse};

use crate::state::{NodeState, closed};

/// Known service names, which share one status. The empty name stands for the whole node.
const SERVICES: [&str; 8] = [
    "",
    "seatgrid.v1.Inventory",
    "seatgrid.v1.Management",
    "seatgrid.v1.Feed",
    "seatgrid.v1.Changes",
    "seatgrid.v1.Cluster",
    "seatgrid.v1.Faults",
    "seatgrid.v1.Monitoring",
];

/// How often a watch polls readiness.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// Consecutive failed polls before a watch reports `NOT_SERVING`. Every node observes an election,
/// so reporting it at once would leave balancers with no backend for the healthy shards.
const UNREADY_POLLS: u32 = 10;

/// Serves `grpc.health.v1.Health`.
pub(crate) struct HealthService {
    node: NodeState,
}

impl HealthService {
    pub(crate) fn new(node: NodeState) -> Self {
        Self { node }
    }
}

#[tonic::async_trait]
impl Health for HealthService {
    type WatchStream = BoxStream<'static, Result<HealthCheckResponse, Status>>;

    async fn check(
        &self,
        request: Request<HealthCheckRequest>,
    ) -> Result<Response<HealthCheckResponse>, Status> {
        if !is_known(request.get_ref()) {
            return Err(Status::not_found("unknown service"));
        }
        Ok(Response::new(response(now(&self.node))))
    }

    async fn watch(
        &self,
        request: Request<HealthCheckRequest>,
    ) -> Result<Response<Self::WatchStream>, Status> {
        let node = self.node.clone();
        let statuses = if is_known(request.get_ref()) {
            let next = |(node, previous)| async move {
                let status = next(&node, previous).await?;
                Some((status, (node, Some(status))))
            };
            stream::unfold((node, None), next).boxed()
        } else {
            let closing = closed(node.closing);
            let unknown = stream::iter([ServingStatus::ServiceUnknown]);
            unknown.chain(stream::pending().take_until(closing)).boxed()
        };
        Ok(Response::new(statuses.map(|status| Ok(response(status))).boxed()))
    }
}

fn is_known(request: &HealthCheckRequest) -> bool {
    SERVICES.contains(&request.service.as_str())
}

fn response(status: ServingStatus) -> HealthCheckResponse {
    HealthCheckResponse { status: status.into() }
}

fn now(node: &NodeState) -> ServingStatus {
    if node.is_ready() { ServingStatus::Serving } else { ServingStatus::NotServing }
}

/// Waits for the status that follows `previous`, or returns `None` at shutdown. `NOT_SERVING` is
/// always sent before the stream ends.
async fn next(node: &NodeState, previous: Option<ServingStatus>) -> Option<ServingStatus> {
    match previous {
        None => Some(now(node)),
        Some(ServingStatus::Serving) => {
            let mut draining = node.draining.clone();
            tokio::select! {
                // An error means that the node was dropped.
                _ = draining.wait_for(|&draining| draining) => {}
                () = wait_for_readiness(node, false, UNREADY_POLLS) => {}
            }
            Some(ServingStatus::NotServing)
        }
        Some(_) => tokio::select! {
            () = closed(node.closing.clone()) => None,
            () = wait_for_readiness(node, true, 1) => Some(ServingStatus::Serving),
        },
    }
}

/// Waits until readiness equals `ready` for `polls` consecutive polls.
async fn wait_for_readiness(node: &NodeState, ready: bool, polls: u32) {
    let mut seen = 0;
    while seen < polls {
        tokio::time::sleep(POLL_INTERVAL).await;
        seen = if node.is_ready() == ready { seen + 1 } else { 0 };
    }
}
