//! The retry loop's interface to a node.

use std::future::Future;

use proto::metadata::ClusterName;
use proto::pb::GetTopologyResponse;

use crate::error::Error;
use crate::health::Health;

/// A cluster node, backed by gRPC connections in a [`Client`](crate::Client) or by a simulator.
pub trait Member: Send + Sync + Sized + 'static {
    /// Connection settings.
    type Setting: Clone + Send + Sync + 'static;

    /// Creates a handle to the node at `endpoint`.
    ///
    /// # Errors
    /// Fails if the endpoint is invalid.
    fn open(endpoint: &str, setting: &Self::Setting) -> Result<Self, Error>;

    /// Makes all later calls and streams name `cluster`.
    fn name_cluster(_setting: &Self::Setting, _cluster: &ClusterName) {}

    /// Replaces the streams that have named an earlier cluster.
    fn reopen_streams(&self) {}

    /// The node's circuit breaker.
    fn health(&self) -> &Health;

    /// Fetches the node's view of the topology.
    fn view(&self) -> impl Future<Output = Result<GetTopologyResponse, Error>> + Send;
}
