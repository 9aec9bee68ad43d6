//! The client's connections to one node.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use parking_lot::{Mutex, RwLock};
use proto::limits::{CONNECTION_WINDOW_BYTES, FRAME_BYTES, STREAM_WINDOW_BYTES};
use proto::metadata::ClusterName;
use proto::pb::GetTopologyResponse;
use tokio::runtime::Handle;
use tokio::sync::Semaphore;
use tonic::transport::Endpoint;

use crate::credentials::{Addressee, Channel, Dialer};
use crate::error::Error;
use crate::health::Health;
use crate::health::liveness::Liveness;
use crate::pipeline::{Pipe, drive};
use crate::topology::member::Member;
use crate::topology::refresh;

/// Idle time before TCP keepalive probes start.
const TCP_KEEPALIVE: Duration = Duration::from_secs(20);

/// In-flight commands from which a stream shares its load with the others.
const BUSY_COMMANDS: usize = 256;

/// A unary call costs a node far more than a pipelined command.
const MAX_UNARY_COMMANDS: usize = 512;

/// A connection for calls that are not pipelined. It closes after its last call or stream.
#[derive(Debug)]
pub(crate) struct Connection {
    pub(crate) channel: Channel,
    pub(crate) liveness: Liveness,
    pub(super) opened_at: Instant,
    transport: tonic::transport::Channel,
}

/// Has one connection per pipeline and another for all other calls, so that a large read cannot
/// delay holds. A suspect connection is replaced when it is next needed.
#[derive(Debug)]
pub(crate) struct Node {
    /// The configured or advertised address.
    pub(crate) endpoint: String,
    /// The node's circuit breaker.
    pub(crate) health: Arc<Health>,
    /// Set once a pipeline has worked. A read-only credential cannot open one.
    pub(crate) accepts_pipeline: OnceLock<()>,
    /// Set once the node has refused the credential a pipeline.
    pub(crate) needs_unary_enquiries: OnceLock<()>,
    /// The window of commands that are not pipelined.
    pub(crate) unary_commands: Semaphore,
    dialer: Dialer,
    target: Endpoint,
    /// Where the connections run. A caller may be on another runtime, or on none.
    runtime: Handle,
    connection: Mutex<Arc<Connection>>,
    pipes: Vec<RwLock<Arc<Pipe>>>,
    next: AtomicUsize,
}

impl Node {
    /// Creates the connections, which open lazily on first use.
    pub(crate) fn new(endpoint: &str, dialer: &Dialer) -> Result<Self, Error> {
        let uri = dialer.uri(with_scheme(endpoint))?;
        let options = &dialer.options;
        let target = Endpoint::from_shared(uri.clone())
            .map_err(|error| Error::invalid("endpoint", format!("{endpoint}: {error}")))?
            .connect_timeout(options.connect_timeout)
            .tcp_nodelay(true)
            .tcp_keepalive(Some(TCP_KEEPALIVE))
            .initial_stream_window_size(STREAM_WINDOW_BYTES)
            .initial_connection_window_size(CONNECTION_WINDOW_BYTES)
            .max_frame_size(FRAME_BYTES)
            // Late responses to cancelled calls count as errors, and the count never falls.
            .http2_max_local_error_reset_streams(None)
            .http2_keep_alive_interval(options.keep_alive_interval)
            .keep_alive_timeout(options.keep_alive_timeout)
            .keep_alive_while_idle(true);
        let health = Arc::new(Health::new(options));
        let pipe = |_| RwLock::new(open_pipe(dialer, &target, &health));
        Ok(Self {
            endpoint: uri,
            accepts_pipeline: OnceLock::new(),
            needs_unary_enquiries: OnceLock::new(),
            unary_commands: Semaphore::new(options.window.min(MAX_UNARY_COMMANDS)),
            dialer: dialer.clone(),
            runtime: Handle::current(),
            connection: Mutex::new(open_connection(dialer, &target)),
            pipes: (0..options.streams_per_node).map(pipe).collect(),
            next: AtomicUsize::new(0),
            health,
            target,
        })
    }

    /// Addresses unary calls to one node, on this node's connection. Behind a load balancer, a new
    /// connection could lead to a node that does not work.
    pub(crate) fn addressing(&self, addressee: Addressee) -> Result<Self, Error> {
        let mut dialer = self.dialer.clone().for_node(addressee);
        dialer.options.streams_per_node = 0;
        let node = Self::new(&self.endpoint, &dialer)?;
        *node.connection.lock() = connection_on(&dialer, self.connection().transport.clone());
        Ok(node)
    }

    /// Another connection to the same address, for unary calls only.
    pub(crate) fn reconnected(&self) -> Result<Self, Error> {
        let mut dialer = self.dialer.clone();
        dialer.options.streams_per_node = 0;
        Self::new(&self.endpoint, &dialer)
    }

    pub(super) fn connect_timeout(&self) -> Duration {
        self.dialer.options.connect_timeout
    }

    /// The connection for the next call that is not pipelined.
    pub(crate) fn connection(&self) -> Arc<Connection> {
        self.connection_since(None)
    }

    /// Like [`Self::connection`], and also replaces one that was opened before `since`.
    pub(crate) fn connection_since(&self, since: Option<Instant>) -> Arc<Connection> {
        let mut connection = self.connection.lock();
        if connection.liveness.is_suspect() || Some(connection.opened_at) < since {
            let _runtime = self.runtime.enter();
            *connection = open_connection(&self.dialer, &self.target);
        }
        connection.clone()
    }

    /// The channel of [`Self::connection`].
    pub(crate) fn channel(&self) -> Channel {
        self.connection().channel.clone()
    }

    /// Picks the first stream that is not busy, because fewer streams mean larger messages. Retries
    /// rotate, so that they avoid a broken connection.
    pub(crate) fn pipe(&self, is_retry: bool) -> Arc<Pipe> {
        let mut pipes = (0..self.pipes.len()).filter(|_| !is_retry).map(|at| self.pipe_of(at));
        let quiet = pipes.find(|pipe| pipe.has_fewer_than(BUSY_COMMANDS));
        quiet.unwrap_or_else(|| self.pipe_of(self.next.fetch_add(1, Ordering::Relaxed)))
    }

    /// Picks stream `number`, modulo the stream count.
    pub(crate) fn pipe_of(&self, number: usize) -> Arc<Pipe> {
        let slot = &self.pipes[number % self.pipes.len()];
        let pipe = slot.read().clone();
        if !pipe.liveness.is_suspect() {
            return pipe;
        }
        let mut current = slot.write();
        if Arc::ptr_eq(&current, &pipe) {
            self.replace_pipe(&mut current);
        }
        current.clone()
    }

    fn replace_pipe(&self, pipe: &mut Arc<Pipe>) {
        let _runtime = self.runtime.enter();
        std::mem::replace(pipe, open_pipe(&self.dialer, &self.target, &self.health)).retire();
    }
}

fn open_connection(dialer: &Dialer, target: &Endpoint) -> Arc<Connection> {
    connection_on(dialer, dialer.transport(target))
}

fn connection_on(dialer: &Dialer, transport: tonic::transport::Channel) -> Arc<Connection> {
    let channel = dialer.channel_on(transport.clone());
    let liveness = Liveness::default();
    Arc::new(Connection { channel, liveness, opened_at: Instant::now(), transport })
}

fn open_pipe(dialer: &Dialer, target: &Endpoint, health: &Arc<Health>) -> Arc<Pipe> {
    let pipe = Arc::new(Pipe::new(dialer.options.window));
    tokio::spawn(drive(pipe.clone(), dialer.channel(target), health.clone()));
    pipe
}

impl Member for Node {
    type Setting = Dialer;

    fn open(endpoint: &str, dialer: &Dialer) -> Result<Self, Error> {
        Self::new(endpoint, dialer)
    }

    fn name_cluster(dialer: &Dialer, cluster: &ClusterName) {
        dialer.name_cluster(cluster);
    }

    fn reopen_streams(&self) {
        for pipe in &self.pipes {
            self.replace_pipe(&mut pipe.write());
        }
    }

    fn health(&self) -> &Health {
        &self.health
    }

    async fn view(&self) -> Result<GetTopologyResponse, Error> {
        refresh::fetch(self).await
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        self.pipes.iter().for_each(|pipe| pipe.read().close());
    }
}

/// Normalizes an endpoint, adding `http://` if it has no scheme.
pub(crate) fn with_scheme(endpoint: &str) -> String {
    let endpoint = endpoint.trim().trim_end_matches('/');
    if endpoint.contains("://") { endpoint.to_owned() } else { format!("http://{endpoint}") }
}

/// The host and port, which identify a node whether or not it is reached with TLS.
pub(crate) fn address(endpoint: &str) -> &str {
    let endpoint = endpoint.trim().trim_end_matches('/');
    endpoint.split_once("://").map_or(endpoint, |(_, address)| address)
}

#[cfg(test)]
mod tests {
    use proto::pb::GetTopologyRequest;
    use proto::pb::cluster_client::ClusterClient;
    use testkit::http2::LateServer;

    use super::*;

    #[tokio::test]
    async fn late_responses_to_cancelled_calls_fail_no_other_call() {
        let server = LateServer::start().unwrap();
        let mut dialer = Dialer::default();
        dialer.options.streams_per_node = 0;
        let channel = Node::new(&server.url, &dialer).unwrap().channel();
        let call = || {
            let mut client = ClusterClient::new(channel.clone());
            async move { client.get_topology(GetTopologyRequest {}).await }
        };
        let status = server.call_beside_cancelled_ones(call).await.unwrap_err();
        assert_eq!(status.code(), tonic::Code::NotFound, "{status:?}");
    }

    #[test]
    fn an_address_may_come_without_its_scheme() {
        assert_eq!(with_scheme("127.0.0.1:7001"), "http://127.0.0.1:7001");
        assert_eq!(with_scheme(" http://node-1:7001/ "), "http://node-1:7001");
        assert_eq!(with_scheme("https://node-1"), "https://node-1");
    }
}
