//! Cluster administration calls.

use std::future::Future;
use std::sync::Arc;
use std::time::Duration;

use proto::ids::{NodeId, ShardId};
use proto::methods::Method;
use proto::pb;
use proto::pb::cluster_client::ClusterClient;

use crate::client::Client;
use crate::client::unary::Target;
use crate::credentials::Channel;
use crate::error::Error;
use crate::retry::attempt::{Attempts, Failure};
use crate::retry::call::Call;
use crate::topology::node::Node;
use crate::topology::refresh;

/// The timeout of [`Client::snapshot_now`].
pub const SNAPSHOT_TIMEOUT: Duration = Duration::from_secs(300);

/// Longer than the node waits for expiry.
const ADVANCE_TIMEOUT: Duration = Duration::from_secs(60);

type RpcResult<T> = Result<tonic::Response<T>, tonic::Status>;

impl Client {
    /// Returns the topology reported by the first node that responds.
    pub async fn topology(&self) -> Result<pb::GetTopologyResponse, Error> {
        Ok(self.topology_with_source().await?.1)
    }

    pub(super) async fn topology_with_source(
        &self,
    ) -> Result<(Arc<Node>, pb::GetTopologyResponse), Error> {
        let topology = &self.shared.topology;
        let mut last = Error::Unavailable { message: "no known nodes".into() };
        let mut unusable = Vec::new();
        for node in topology.sources() {
            match refresh::fetch(&node).await {
                Ok(view) => match topology.accept(&node, &view) {
                    Err(error) if error.is_retryable() => {
                        last = error;
                        unusable.push((node, view));
                    }
                    Err(error) => return Err(error),
                    Ok(()) => return Ok((node, view)),
                },
                Err(error) => last = error,
            }
        }
        if !topology.adopt_successor(&unusable) {
            return Err(last);
        }
        topology.refresh.request();
        unusable.into_iter().find(|(node, view)| topology.accept(node, view).is_ok()).ok_or(last)
    }

    /// Returns the status of the node at `endpoint` and its replicas.
    pub async fn status(&self, endpoint: &str) -> Result<pb::GetStatusResponse, Error> {
        let node = self.node(endpoint)?;
        let mut cluster = cluster(&node);
        self.call_node(&node, cluster.get_status(pb::GetStatusRequest {})).await
    }

    /// Returns the counters and the busiest trips of the node at `endpoint`.
    pub async fn activity(&self, endpoint: &str) -> Result<pb::GetActivityResponse, Error> {
        self.get_activity(endpoint, false).await
    }

    /// Returns the Prometheus metrics of the node at `endpoint`.
    pub async fn node_metrics(&self, endpoint: &str) -> Result<String, Error> {
        Ok(self.get_activity(endpoint, true).await?.metrics)
    }

    async fn get_activity(
        &self,
        endpoint: &str,
        with_metrics: bool,
    ) -> Result<pb::GetActivityResponse, Error> {
        let node = self.node(endpoint)?;
        let mut monitoring = pb::monitoring_client::MonitoringClient::new(node.channel());
        self.call_node(&node, monitoring.get_activity(pb::GetActivityRequest { with_metrics }))
            .await
    }

    /// Starts to transfer leadership of a shard to `to`, or to any other voter if `None`.
    /// [`Client::status`] shows whether that node has taken over, also after [`Error::Unknown`].
    pub async fn transfer_leader(&self, shard: ShardId, to: Option<NodeId>) -> Result<(), Error> {
        let to_node = to.map_or(0, NodeId::get);
        let request = pb::TransferLeaderRequest { shard: shard.get(), to_node };
        let call = move |target: Target| async move {
            Ok(ClusterClient::new(target.channel.clone())
                .transfer_leader(target.request(request))
                .await?
                .into_inner())
        };
        // An election takes longer than a command.
        let timeout = self.shared.options.deadline;
        self.shared
            .unary_as(Call::to(Method::TransferLeader, shard).slow(timeout), call)
            .await
            .map(drop)
    }

    /// Snapshots every replica on the node at `endpoint`. Waits up to [`SNAPSHOT_TIMEOUT`] for the
    /// changed state to be written.
    pub async fn snapshot_now(&self, endpoint: &str) -> Result<pb::SnapshotNowResponse, Error> {
        let node = self.node(endpoint)?;
        let mut cluster = cluster(&node);
        let call = cluster.snapshot_now(pb::SnapshotNowRequest {});
        self.call_node_within(SNAPSHOT_TIMEOUT, &node, call).await
    }

    /// Makes the node at `endpoint` verify all of its stored data now, and returns the number of
    /// that pass. [`Client::status`] reports its progress.
    pub async fn start_scrub(&self, endpoint: &str) -> Result<u64, Error> {
        let node = self.node(endpoint)?;
        let mut scrubber = pb::scrubber_client::ScrubberClient::new(node.channel());
        Ok(self.call_node(&node, scrubber.start_scrub(pb::StartScrubRequest {})).await?.pass)
    }

    /// Moves the time of a test cluster forward, and waits until overdue holds have expired. Only a
    /// cluster from `seatgrid dev --ephemeral` allows it. The call is not retried.
    pub async fn advance_clock(&self, by: Duration) -> Result<pb::AdvanceClockResponse, Error> {
        let by_ms = u64::try_from(by.as_millis()).unwrap_or(u64::MAX);
        let (node, _) = self.topology_with_source().await?;
        let mut clock = pb::test_clock_client::TestClockClient::new(node.channel());
        let call = clock.advance_clock(pb::AdvanceClockRequest { by_ms });
        self.call_node_within(ADVANCE_TIMEOUT, &node, call).await
    }

    /// Appends an audit entry to a shard's log and returns its index.
    pub async fn start_audit(&self, shard: ShardId) -> Result<u64, Error> {
        let request = pb::StartAuditRequest { shard: shard.get() };
        let call = move |target: Target| async move {
            Ok(ClusterClient::new(target.channel.clone())
                .start_audit(target.request(request))
                .await?
                .into_inner())
        };
        Ok(self.shared.unary(Method::StartAudit, shard, call).await?.index)
    }

    /// Returns the result of the audit at `index` from the node at `endpoint`.
    pub async fn get_audit(
        &self,
        endpoint: &str,
        shard: ShardId,
        index: u64,
    ) -> Result<pb::GetAuditResponse, Error> {
        let node = self.node(endpoint)?;
        let mut cluster = cluster(&node);
        let request = pb::GetAuditRequest { shard: shard.get(), index };
        self.call_node(&node, cluster.get_audit(request)).await
    }

    /// Makes one call to a specific node, with the default deadline and no retries.
    pub(crate) async fn call_node<T>(
        &self,
        node: &Node,
        call: impl Future<Output = RpcResult<T>>,
    ) -> Result<T, Error> {
        self.call_node_within(self.shared.options.deadline, node, call).await
    }

    /// Like [`Self::call_node`], with a custom timeout.
    pub(crate) async fn call_node_within<T>(
        &self,
        timeout: Duration,
        node: &Node,
        call: impl Future<Output = RpcResult<T>>,
    ) -> Result<T, Error> {
        let topology = &self.shared.topology;
        if node.health.is_foreign() {
            let message = topology.with_foreign_addresses("the call was not sent");
            return Err(Error::Unavailable { message });
        }
        let failure = match tokio::time::timeout(timeout, call).await {
            Ok(Ok(answer)) => return Ok(answer.into_inner()),
            Ok(Err(status)) => Failure::from(status),
            Err(_) => Failure::Lost(crate::pipeline::Lost::TimedOut),
        };
        let mut place = format!("endpoint {}", node.endpoint);
        if let Some(answer) = failure.other_cluster() {
            topology.refused_by_other_cluster(std::ptr::from_ref(node).addr(), answer);
            place = format!("{place}; the client's cluster is `{}`", topology.cluster_id());
        }
        Err(Attempts::error_of_only(failure, &place))
    }
}

fn cluster(node: &Node) -> ClusterClient<Channel> {
    ClusterClient::new(node.channel())
}
