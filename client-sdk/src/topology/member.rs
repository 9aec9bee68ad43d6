//! The retry loop's interface to a node.

use std::future::Future;

use proto::pb::GetTopologyResponse;

use crate::error::Error;
use crate::topology::health::Health;

/// A cluster node, backed by gRPC connections in a [`Client`](crate::Client) or by a simulator.
pub trait Member: Send + Sync + Sized + 'static {
    /// Connection settings.
    type Setting: Clone + Send + Sync + 'static;

    /// Creates a handle to the node at `endpoint`.
    ///
    /// # Errors
    /// Fails if the endpoint is invalid.
    fn open(endpoint: &str, setting: &Self::Setting) -> Result<Self, Error>;

    /// The node's circuit breaker.
    fn health(&self) -> &Health;

    /// Fetches the node's view of the topology.
    fn view(&self) -> impl Future<Output = Result<GetTopologyResponse, Error>> + Send;
}
