//! Node startup and shutdown.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use actors::clock::Clock;
use actors::machine::ShardMachine;
use actors::seat_map::ClusterVersion;
use actors::shard::{ShardHandle, ShardSettings};
use futures::future::BoxFuture;
use proto::ids::{NodeId, ShardId, TripId};
use proto::limits::{CONNECTION_WINDOW_BYTES, FRAME_BYTES, STREAM_WINDOW_BYTES};
use proto::{pb, ring};
use ractor::{Actor as _, ActorCell};
use raft::disk::RealDisk;
use raft::network::grpc::PeerService;
use raft::wal::DEFAULT_SPARE_SEGMENTS;
use raft::{OpenError, RaftConfig, RaftNode};
use thiserror::Error;
use tokio::runtime::Handle;
use tokio::sync::{mpsc, watch};
use tokio::task::JoinSet;
use tonic::codec::CompressionEncoding::Gzip;
use tonic::transport::{Server, server::Router};
use tonic_health::pb::health_server::HealthServer;
use tower::layer::util::{Identity as NoLayer, Stack};
use tracing::{info, warn};

use crate::StartOptions;
use crate::clock::SystemClock;
use crate::config::{Config, NodeSpec};
use crate::faults::{Faults, Token};
use crate::lifecycle::drain;
use crate::lifecycle::identity::{self, Identity};
use crate::lifecycle::supervisor::Supervisor;
use crate::net::connection::Connection;
use crate::net::dial_overrides::DialOverrides;
use crate::net::listener::{Address, serve, serve_admin};
use crate::replication::threads::ReplicationThreads;
use crate::replication::{membership, snapshots};
use crate::security::{self, NodeTls};
use crate::service::{
    CallLimitsLayer, ChangesService, ClusterService, FaultsService, HealthService, feed_server,
    inventory_server, management_server,
};
use crate::shards::Shard;
use crate::state::NodeState;
use crate::state::table::{Routing, ShardTable};

/// HTTP/2 stream limit. Each pipeline and each unary call uses one stream.
const MAX_STREAMS_PER_CONNECTION: u32 = 16_384;

/// Grace period for in-flight calls after draining.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(2);

/// How often a node checks whether it may bootstrap a shard.
const BOOTSTRAP_POLL_INTERVAL: Duration = Duration::from_millis(20);

/// Capacity of the fatal error queue.
const FAILURES_QUEUED: usize = 16;

/// Why a node could not start.
#[derive(Debug, Error)]
pub enum StartError {
    /// The node id is not in the configuration.
    #[error("the configuration has no node {0}")]
    UnknownNode(u64),
    /// The data directory's identity is unreadable or belongs to another node.
    #[error("{0}")]
    Identity(String),
    /// The log or the snapshots could not be opened.
    #[error(transparent)]
    Open(#[from] OpenError),
    /// An address of this node cannot be resolved.
    #[error("{0}")]
    Address(String),
    /// Binding or listening failed.
    #[error("cannot listen on {address}: {source}")]
    Listen {
        /// The address.
        address: SocketAddr,
        /// The OS error.
        source: std::io::Error,
    },
    /// The replication threads could not be started.
    #[error("cannot start the replication threads: {0}")]
    Threads(std::io::Error),
    /// An actor could not be started.
    #[error("cannot start an actor: {0}")]
    Actor(#[from] ractor::SpawnErr),
    /// The fault injection token is unreadable or invalid.
    #[error("invalid faults.token_file: {0}")]
    FaultsToken(String),
    /// A certificate or key is unreadable or unsuitable.
    #[error("invalid [tls] files: {0}")]
    Tls(String),
    /// A service could not be built.
    #[error("cannot build a gRPC service: {0}")]
    Service(String),
}

impl StartError {
    /// A suggested fix for the operator, if there is one.
    #[must_use]
    pub fn hint(&self) -> Option<&'static str> {
        match self {
            Self::UnknownNode(_) => Some("use an id listed under [[cluster.nodes]]"),
            Self::Open(error) => error.hint(),
            Self::Address(_) => Some("check the name, or set `client_listen` and `peer_listen`"),
            Self::Listen { .. } => Some(
                "check whether the node is already running, or change its configured addresses; \
                 if they are not local, set `client_listen` and `peer_listen`",
            ),
            Self::FaultsToken(_) => {
                Some("create one with `head -c 32 /dev/urandom | base64 > FILE`")
            }
            Self::Tls(_) => Some("`seatgrid certs` creates and renews them"),
            Self::Identity(_) | Self::Threads(_) | Self::Actor(_) | Self::Service(_) => None,
        }
    }
}

/// A running node.
pub struct Node {
    state: NodeState,
    raft: RaftNode<ShardMachine>,
    supervisor: ActorCell,
    /// Listener tasks. They exit when `closing` is set.
    servers: JoinSet<()>,
    /// Background tasks, aborted at shutdown.
    tasks: JoinSet<()>,
    failures: mpsc::Receiver<String>,
    draining: watch::Sender<bool>,
    closing: watch::Sender<bool>,
    /// Declared last so that it is dropped after everything that runs on it.
    _threads: ReplicationThreads,
}

impl Node {
    /// Opens the data directory, starts every shard and listens.
    ///
    /// # Errors
    /// See [`StartError`].
    pub fn start<'a>(
        config: &'a Config,
        id: u64,
        data_dir: &'a Path,
    ) -> BoxFuture<'a, Result<Self, StartError>> {
        Self::start_with(config, id, data_dir, StartOptions::default())
    }

    /// Like [`Node::start`], with further settings.
    pub fn start_with<'a>(
        config: &'a Config,
        id: u64,
        data_dir: &'a Path,
        options: StartOptions,
    ) -> BoxFuture<'a, Result<Self, StartError>> {
        // Boxed because an `async fn` is compiled into each crate that awaits it, and this one
        // instantiates all of openraft.
        Box::pin(Self::bring_up(config, id, data_dir, options))
    }

    async fn bring_up(
        config: &Config,
        id: u64,
        data_dir: &Path,
        options: StartOptions,
    ) -> Result<Self, StartError> {
        let nodes = options.nodes(config).map_err(StartError::Address)?;
        let member = nodes.get(&id).ok_or(StartError::UnknownNode(id))?;
        let shard_count = *config.cluster.shards.get_ref();
        let cluster_id = config.cluster.id.clone();
        Identity {
            format: identity::FORMAT,
            cluster_id: cluster_id.clone(),
            node_id: id,
            shards: shard_count,
        }
        .claim(data_dir)
        .map_err(StartError::Identity)?;
        security::data_dir::make_private(data_dir);
        // Fail on a bad token or address before the slow WAL recovery.
        let faults = Arc::new(faults(config)?);
        let tls = NodeTls::open(options.tls.as_ref(), id)?;
        let [peer, client, admin] = tls.protect(bind(member).await?);
        let peer_urls: BTreeMap<_, _> = nodes.iter().map(|(&id, it)| (id, it.peer.url())).collect();
        let vias =
            nodes.values().filter_map(|it| Some((it.peer.url(), it.peer_via.as_ref()?.url())));
        let (raft, recovery) = RaftNode::open(
            raft_config(config, id, data_dir, &peer_urls),
            Arc::new(RealDisk::new()),
            Arc::new(DialOverrides::new(tls.transport(), vias.collect())),
        )?;
        let version = options.max_cluster_version.unwrap_or(u32::MAX);
        let raft = raft.with_supported_version(version.clamp(1, ClusterVersion::LATEST.get()));
        info!(node = id, ?recovery, "opened the write-ahead log");

        let (draining, drains) = watch::channel(false);
        let (closing, closed_signal) = watch::channel(false);
        let (failed, failures) = mpsc::channel(FAILURES_QUEUED);
        let (mut servers, mut tasks) = (JoinSet::new(), JoinSet::new());
        let peers = Server::builder()
            .initial_stream_window_size(STREAM_WINDOW_BYTES)
            .initial_connection_window_size(CONNECTION_WINDOW_BYTES)
            .max_frame_size(FRAME_BYTES)
            .add_service(PeerService::server(raft.peers()));
        let threads = ReplicationThreads::start(raft.wal().clone()).map_err(StartError::Threads)?;
        serve(
            &mut servers,
            threads.handle(),
            peers,
            peer,
            Connection::from_peer,
            closed_signal.clone(),
        )?;

        let (supervisor, _) = Supervisor::spawn(None, Supervisor, failed.clone()).await?;
        let supervisor = supervisor.get_cell();
        let clock: Arc<dyn Clock> = Arc::new(SystemClock::start());
        let shards = ShardTable::new(id, shard_count, Routing::default());
        shards.set_routing(Routing::everywhere(
            nodes.iter().map(|(&id, it)| (id, it.endpoint())).collect(),
        ));
        for number in 0..shard_count {
            let passivate_after = config.passivate_after();
            let snapshots = raft.snapshots(number);
            let settings = ShardSettings {
                shard: ShardId::new(number),
                clock: Arc::clone(&clock),
                snapshots: snapshots.clone(),
                first_proposal: rand::random(),
                passivate_after,
                remember_bytes: config.remember_bytes() / shard_count as usize,
            };
            let handle = ShardHandle::spawn_with(
                settings,
                options.retention.per_shard(config),
                supervisor.clone(),
            )
            .await?;
            let start = raft.start(number, Arc::new(handle.machine()), snapshots);
            let replica = threads.within(start).await?;
            handle.attach(Arc::new(replica.clone()));
            // This task wakes several times per entry, so it runs on the runtime that wakes it.
            tasks.spawn_on(watch_replica(replica.clone(), failed.clone()), threads.handle());
            shards.insert(Shard { handle, replica });
        }
        bootstrap_preferred_shards(&peer_urls, id, &shards, &mut tasks);

        let state = NodeState {
            id,
            cluster_id: cluster_id.into(),
            shards: shards.clone(),
            peers: Arc::default(),
            wal: raft.wal().clone(),
            recent_flushes: Arc::default(),
            audits: Arc::default(),
            traffic: Arc::default(),
            clock,
            faults,
            tls,
            started: Instant::now(),
            draining: drains,
            closing: closed_signal,
        };
        let after = u64::from(*config.storage.snapshot_after_mib.get_ref()) << 20;
        let schedule = snapshots::Schedule {
            rank: nodes.range(..id).count() as u64,
            nodes: nodes.len() as u64,
        };
        state.spawn_tasks(&options, &mut tasks);
        tasks.spawn(membership::warn_about_non_members(id, shards.clone()));
        tasks.spawn(snapshots::run(shards, raft.wal().clone(), after, schedule));
        stop_when_the_log_fails(&raft, failed);
        let _threads = threads;
        let mut node =
            Self { state, raft, supervisor, servers, tasks, failures, draining, closing, _threads };
        if let Err(error) = node.listen(client, admin) {
            // Otherwise replicas and actors keep running, and a retry finds the WAL locked.
            node.stop().await;
            return Err(error);
        }
        Ok(node)
    }

    /// Starts the client and admin listeners.
    fn listen(&mut self, client: Address, admin: Address) -> Result<(), StartError> {
        let (clients, closing) = (client_services(&self.state)?, self.closing.subscribe());
        serve(
            &mut self.servers,
            &Handle::current(),
            clients,
            client,
            Connection::new,
            closing.clone(),
        )?;
        serve_admin(&mut self.servers, self.state.clone(), admin, closing)
    }

    /// Waits for a fatal error that requires a process restart, and returns its description.
    pub async fn failed(&mut self) -> String {
        let failure = self.failures.recv().await;
        failure.unwrap_or_else(|| "the node has stopped".to_owned())
    }

    /// Makes the next command on a trip panic on this node: see [`ShardHandle::inject_panic`].
    pub async fn inject_panic(&self, trip: &TripId) -> bool {
        let shards = &self.state.shards;
        let Some(shard) = shards.get(shards.shard_of(trip).get()) else { return false };
        shard.handle.inject_panic(trip.clone()).await
    }

    /// Transfers leadership, lets in-flight calls finish and stops. All acknowledged commands are
    /// on disk.
    pub async fn drain_and_stop(self) {
        self.draining.send_replace(true);
        info!(node = self.state.id, "draining");
        drain::transfer_leadership(&self.state.shards).await;
        self.stop().await;
    }

    async fn stop(mut self) {
        // The send fails only if the servers have already exited.
        let _ = self.closing.send(true);
        self.raft.peers().close();
        let closing = async { while self.servers.join_next().await.is_some() {} };
        if tokio::time::timeout(CLOSE_TIMEOUT, closing).await.is_err() {
            self.servers.shutdown().await;
        }
        self.tasks.shutdown().await;
        for shard in self.state.shards.ids() {
            self.state.shards.remove(shard.get()).await;
        }
        self.supervisor.stop_children(None);
        self.supervisor.stop(None);
        self.raft.close();
        info!(node = self.state.id, "stopped");
    }
}

/// Reserves the peer, client and admin ports.
async fn bind(node: &NodeSpec) -> Result<[Address; 3], StartError> {
    if node.advertises_only_loopback() {
        warn!(
            endpoint = node.endpoint(),
            "the advertised address works only on this machine; set `client` to a reachable \
             address and `client_listen` to the wildcard"
        );
    }
    let peer = Address::bind(&node.peer_listen).await?;
    let client = Address::bind(&node.client_listen).await?;
    Ok([peer, client, Address::bind(&node.admin_listen).await?])
}

/// Sets up fault injection if the configuration enables it.
fn faults(config: &Config) -> Result<Faults, StartError> {
    let Some(file) = config.faults.token_file.as_ref().filter(|_| *config.faults.enabled.get_ref())
    else {
        return Ok(Faults::default());
    };
    warn!("fault injection is enabled on this node");
    Token::read(file).map(Faults::enabled).map_err(StartError::FaultsToken)
}

fn raft_config(
    config: &Config,
    id: u64,
    data_dir: &Path,
    peers: &BTreeMap<u64, String>,
) -> RaftConfig {
    let mib = |value: u32| u64::from(value) << 20;
    let segment = mib(*config.storage.segment_mib.get_ref()).min(u64::from(u32::MAX));
    let freed_segments = mib(*config.storage.snapshot_after_mib.get_ref()).div_ceil(segment);
    RaftConfig {
        cluster_id: config.cluster.id.clone(),
        node_id: id,
        peers: peers.clone().into_iter().filter(|&(peer, _)| peer != id).collect(),
        shards: *config.cluster.shards.get_ref(),
        data_dir: PathBuf::from(data_dir),
        heartbeat: Duration::from_millis(*config.raft.heartbeat_ms.get_ref()),
        election_timeout_min: Duration::from_millis(*config.raft.election_timeout_min_ms.get_ref()),
        election_timeout_max: Duration::from_millis(*config.raft.election_timeout_max_ms.get_ref()),
        wal_segment_bytes: u32::try_from(segment).expect("it was just bounded"),
        wal_cache_bytes: usize::try_from(mib(*config.storage.log_cache_mib.get_ref()))
            .unwrap_or(usize::MAX),
        wal_spare_segments: freed_segments as usize + DEFAULT_SPARE_SEGMENTS,
    }
}

/// Bootstraps the shards that prefer this node, which spreads the initial leaders. Each replica
/// first waits for recovery to establish whether the shard already exists.
fn bootstrap_preferred_shards(
    peers: &BTreeMap<u64, String>,
    id: u64,
    shards: &ShardTable,
    tasks: &mut JoinSet<()>,
) {
    let nodes: Vec<NodeId> = peers.keys().map(|&id| NodeId::new(id)).collect();
    for shard in shards.local() {
        if ring::preference(shard.handle.shard(), &nodes)[0].get() != id {
            continue;
        }
        let (replica, peers) = (shard.replica.clone(), peers.clone());
        tasks.spawn(async move {
            while !replica.may_vote() {
                tokio::time::sleep(BOOTSTRAP_POLL_INTERVAL).await;
            }
            if replica.initialize(peers).await.is_err() {
                warn!(shard = replica.group(), "failed to bootstrap a shard");
            }
        });
    }
}

async fn watch_replica(replica: raft::Replica<ShardMachine>, failed: mpsc::Sender<String>) {
    let why = replica.failed().await;
    // The send fails only if the node is already stopping.
    let _ = failed.send(format!("the replica of shard {} stopped: {why}", replica.group())).await;
}

/// A failed fsync leaves the disk contents unknown, so it is fatal and never retried.
fn stop_when_the_log_fails(raft: &RaftNode<ShardMachine>, failed: mpsc::Sender<String>) {
    raft.wal().on_failure(move |error| {
        // When the queue is full, the node is about to stop for an earlier failure.
        let _ = failed.try_send(format!("the write-ahead log failed: {error}"));
    });
}

fn client_services(
    state: &NodeState,
) -> Result<Router<Stack<CallLimitsLayer, NoLayer>>, StartError> {
    let reflection = || {
        tonic_reflection::server::Builder::configure()
            .register_encoded_file_descriptor_set(pb::DESCRIPTORS)
            .register_encoded_file_descriptor_set(tonic_health::pb::FILE_DESCRIPTOR_SET)
    };
    let failed = |e: tonic_reflection::server::Error| StartError::Service(e.to_string());
    let changes = pb::changes_server::ChangesServer::new(ChangesService::new(state.clone()));
    let cluster = pb::cluster_server::ClusterServer::new(ClusterService::new(state.clone()));
    let faults = pb::faults_server::FaultsServer::new(FaultsService::new(state.clone()));
    Ok(Server::builder()
        .initial_stream_window_size(STREAM_WINDOW_BYTES)
        .initial_connection_window_size(CONNECTION_WINDOW_BYTES)
        .max_frame_size(FRAME_BYTES)
        .max_concurrent_streams(Some(MAX_STREAMS_PER_CONNECTION))
        .http2_keepalive_interval(Some(Duration::from_secs(10)))
        .layer(CallLimitsLayer)
        .add_service(inventory_server(state.clone()).accept_compressed(Gzip))
        .add_service(management_server(state.clone()).accept_compressed(Gzip))
        .add_service(feed_server(state.clone()).accept_compressed(Gzip))
        .add_service(crate::telemetry::activity::server(state.clone()).accept_compressed(Gzip))
        .add_service(changes.accept_compressed(Gzip))
        .add_service(cluster.accept_compressed(Gzip))
        .add_service(faults.accept_compressed(Gzip))
        .add_service(HealthServer::new(HealthService::new(state.clone())).accept_compressed(Gzip))
        .add_service(reflection().build_v1().map_err(failed)?.accept_compressed(Gzip))
        .add_service(reflection().build_v1alpha().map_err(failed)?.accept_compressed(Gzip)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn segments_freed_by_a_snapshot_are_kept_as_spares() {
        let spare = |storage: &str| {
            let node =
                "id = 1\nclient = \"127.0.0.1:1\"\npeer = \"127.0.0.1:2\"\nadmin = \"127.0.0.1:3\"";
            let text =
                format!("[cluster]\nid = \"a\"\n[[cluster.nodes]]\n{node}\n[storage]\n{storage}");
            let config = Config::parse(Path::new("cluster.toml"), &text).unwrap();
            raft_config(&config, 1, Path::new("data"), &config.peers()).wal_spare_segments
        };
        assert_eq!(spare("segment_mib = 64\nsnapshot_after_mib = 512"), 8 + DEFAULT_SPARE_SEGMENTS);
        assert_eq!(spare("segment_mib = 64\nsnapshot_after_mib = 65"), 2 + DEFAULT_SPARE_SEGMENTS);
    }
}
