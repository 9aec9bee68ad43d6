//! Connections to the client ports of the other nodes.

mod connection;
pub(crate) mod leader_poll;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use proto::limits::{CONNECTION_WINDOW_BYTES, MAX_RESPONSE_BYTES, STREAM_WINDOW_BYTES};
use proto::pb::changes_client::ChangesClient;
use proto::pb::cluster_client::ClusterClient;
use proto::pb::faults_client::FaultsClient;
use proto::pb::feed_client::FeedClient;
use proto::pb::inventory_client::InventoryClient;
use proto::pb::management_client::ManagementClient;
use proto::pb::parts_client::PartsClient;
use proto::pb::security_client::SecurityClient;
use proto::pb::test_clock_client::TestClockClient;
use proto::pb::trip_restore_client::TripRestoreClient;
use proto::pb::waitlist_client::WaitlistClient;
use tonic::body::Body;
use tonic::codegen::http::{Request, Response};
use tonic::transport::Endpoint;
use tower::ServiceExt as _;

pub(crate) use self::connection::AnyHistory;
use self::connection::Connection;
use crate::directory::Directory;
use crate::net::node_tls::NodeTls;
use crate::shards::ShardTable;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(1);

/// Interval and timeout of the pings that detect a dead connection while calls are open.
const KEEPALIVE: Duration = Duration::from_secs(5);

/// A connection to another node.
#[derive(Clone)]
pub(crate) struct Client(Connection);

impl Client {
    /// Sends a call that is already encoded.
    pub(crate) async fn send(
        self,
        request: Request<Body>,
    ) -> Result<Response<Body>, tonic::transport::Error> {
        self.0.oneshot(request).await
    }

    pub(crate) fn inventory(self) -> InventoryClient<Connection> {
        InventoryClient::new(self.0).max_decoding_message_size(MAX_RESPONSE_BYTES)
    }

    pub(crate) fn management(self) -> ManagementClient<Connection> {
        ManagementClient::new(self.0).max_decoding_message_size(MAX_RESPONSE_BYTES)
    }

    pub(crate) fn waitlist(self) -> WaitlistClient<Connection> {
        WaitlistClient::new(self.0).max_decoding_message_size(MAX_RESPONSE_BYTES)
    }

    pub(crate) fn parts(self) -> PartsClient<Connection> {
        PartsClient::new(self.0).max_decoding_message_size(MAX_RESPONSE_BYTES)
    }

    pub(crate) fn changes(self) -> ChangesClient<Connection> {
        ChangesClient::new(self.0).max_decoding_message_size(MAX_RESPONSE_BYTES)
    }

    pub(crate) fn trip_restore(self) -> TripRestoreClient<Connection> {
        TripRestoreClient::new(self.0).max_decoding_message_size(MAX_RESPONSE_BYTES)
    }

    pub(crate) fn feed(self) -> FeedClient<Connection> {
        FeedClient::new(self.0).max_decoding_message_size(MAX_RESPONSE_BYTES)
    }

    pub(crate) fn cluster(self) -> ClusterClient<Connection> {
        ClusterClient::new(self.0)
    }

    pub(crate) fn security(self) -> SecurityClient<Connection> {
        SecurityClient::new(self.0)
    }

    pub(crate) fn faults(self) -> FaultsClient<Connection> {
        FaultsClient::new(self.0)
    }

    pub(crate) fn test_clock(self) -> TestClockClient<Connection> {
        TestClockClient::new(self.0)
    }
}

/// Finds the other nodes, and keeps a connection to each.
pub(crate) struct Peers {
    shards: ShardTable,
    directory: Arc<Directory>,
    tls: NodeTls,
    /// Lazily connected clients, with the endpoint that each one dials.
    clients: Mutex<BTreeMap<u64, (String, Client)>>,
}

impl Peers {
    pub(crate) fn new(shards: ShardTable, directory: Arc<Directory>, tls: NodeTls) -> Self {
        Self { shards, directory, tls, clients: Mutex::default() }
    }

    /// A client for another node, if its address is known.
    pub(crate) fn client(&self, node: u64) -> Option<Client> {
        let routing = self.shards.routing();
        let advertised = routing.endpoints.get(&node)?;
        // An address that several nodes advertise is a load balancer, and would lead to any of
        // them.
        if routing.endpoints.iter().any(|(&other, it)| other != node && it == advertised) {
            return self.client_at(node, &self.directory.own_client_url(node)?);
        }
        self.client_at(node, advertised)
    }

    /// The client for `node` at `endpoint`, or `None` if that is not a valid URI.
    fn client_at(&self, node: u64, endpoint: &str) -> Option<Client> {
        let mut clients = self.clients.lock();
        // A connection that is replaced stays open until its calls have ended.
        if let Some((dials, client)) = clients.get(&node)
            && dials == endpoint
            && !client.0.is_silent()
        {
            return Some(client.clone());
        }
        let client = self.connect(node, endpoint)?;
        clients.insert(node, (endpoint.to_owned(), client.clone()));
        Some(client)
    }

    /// Closes the connections to nodes that have left.
    fn retain(&self, endpoints: &BTreeMap<u64, String>) {
        self.clients.lock().retain(|node, _| endpoints.contains_key(node));
    }

    /// A DNS name is resolved whenever the channel reconnects.
    fn connect(&self, node: u64, endpoint: &str) -> Option<Client> {
        let channel = self.tls.channel(&configured(endpoint)?, node);
        Some(Client(Connection::new(channel, Arc::clone(&self.directory))))
    }
}

/// The settings for a connection to `url`, or `None` if that is not a valid URI.
fn configured(url: &str) -> Option<Endpoint> {
    let endpoint = Endpoint::from_shared(url.to_owned())
        .ok()?
        .connect_timeout(CONNECT_TIMEOUT)
        .http2_keep_alive_interval(KEEPALIVE)
        .keep_alive_timeout(KEEPALIVE)
        // Late responses to cancelled calls count as errors, and the count never falls.
        .http2_max_local_error_reset_streams(None)
        .initial_stream_window_size(STREAM_WINDOW_BYTES)
        .initial_connection_window_size(CONNECTION_WINDOW_BYTES);
    Some(endpoint)
}

#[cfg(test)]
mod tests {
    use proto::pb::GetTopologyRequest;
    use testkit::http2::LateServer;

    use super::*;

    #[tokio::test]
    async fn late_responses_to_cancelled_calls_fail_no_other_call() {
        let server = LateServer::start().unwrap();
        let channel = configured(&server.url).unwrap().connect_lazy();
        let call = || {
            let mut client = ClusterClient::new(channel.clone());
            async move { client.get_topology(GetTopologyRequest {}).await }
        };
        let status = server.call_beside_cancelled_ones(call).await.unwrap_err();
        assert_eq!(status.code(), tonic::Code::NotFound, "{status:?}");
    }
}
