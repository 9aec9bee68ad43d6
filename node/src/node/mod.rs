//! Node startup and shutdown.

mod components;

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use actors::clock::Clock;
use actors::machine::ShardMachine;
use futures::future::BoxFuture;
use proto::ids::TripId;
use proto::limits::{CONNECTION_WINDOW_BYTES, FRAME_BYTES, STREAM_WINDOW_BYTES};
use proto::pb;
use ractor::{Actor as _, ActorCell};
use raft::RaftNode;
use raft::disk::RealDisk;
use raft::network::grpc::PeerService;
use raft::wal::Wal;
use tokio::sync::{mpsc, watch};
use tokio::task::JoinSet;
use tonic::transport::Server;
use tracing::info;

use self::components::{Components, Opened};
use crate::clock::SystemClock;
use crate::config::{Config, StartOptions};
use crate::consensus::thread::ReplicationThread;
use crate::consensus::{OLDEST_PEER, raft_config};
use crate::control::Control;
use crate::control::discovery::Discovery;
use crate::control::history_exchange::Exchange;
use crate::control::service::ControlService;
use crate::data_dir::data_files::{self, DataFiles};
use crate::error::StartError;
use crate::lifecycle::drain;
use crate::lifecycle::startup::{Prepared, prepare};
use crate::metadata::adoption;
use crate::metadata::group::MetadataGroup;
use crate::monitoring::admin;
use crate::net::listener::{Address, Addresses, serve_admin, serve_clients, serve_peers};
use crate::placement::map;
use crate::replication::host::{Host, Resources};
use crate::replication::{membership, snapshots};
use crate::shards::supervisor::Supervisor;

/// Grace period for in-flight calls after draining.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(2);

/// Capacity of the fatal error queue.
const FAILURES_QUEUED: usize = 16;

/// A running node.
pub struct Node {
    id: u64,
    components: Components,
    raft: RaftNode<ShardMachine>,
    metadata: MetadataGroup,
    supervisor: ActorCell,
    /// Listener tasks. They exit when `closing` is set.
    servers: JoinSet<()>,
    /// Background tasks, aborted at shutdown.
    tasks: JoinSet<()>,
    failures: mpsc::Receiver<String>,
    draining: watch::Sender<bool>,
    closing: watch::Sender<bool>,
    /// Declared last so that it is dropped after everything that runs on it.
    replication: ReplicationThread,
}

impl Node {
    /// Opens the data directory, starts the node's replicas and listens.
    ///
    /// # Errors
    /// See [`StartError`]. Also fails if the file of `config` has settings that only
    /// [`StartOptions`] can hold, such as `[tls]`; use [`Node::start_with`] then.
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
        let clock: Arc<dyn Clock> = match options.test_clock.clone() {
            Some(clock) => clock,
            None => Arc::new(SystemClock::start()),
        };
        Self::start_with_clock(config, id, data_dir, options, clock)
    }

    /// Like [`Node::start_with`], for tests that control log time.
    #[doc(hidden)]
    pub fn start_with_clock<'a>(
        config: &'a Config,
        id: u64,
        data_dir: &'a Path,
        options: StartOptions,
        clock: Arc<dyn Clock>,
    ) -> BoxFuture<'a, Result<Self, StartError>> {
        // Boxed because an `async fn` is compiled into each crate that awaits it, and this one
        // instantiates all of openraft.
        Box::pin(Self::bring_up(config, id, data_dir, options, clock))
    }

    async fn bring_up(
        config: &Config,
        id: u64,
        data_dir: &Path,
        options: StartOptions,
        clock: Arc<dyn Clock>,
    ) -> Result<Self, StartError> {
        config.check_options(&options).map_err(StartError::Membership)?;
        let supported_version = options.supported_version()?;
        // Fail on a bad token or address before the slow WAL recovery.
        let Prepared { directory, faults, tls, ports } =
            prepare(config, id, data_dir, &options).await?;
        let mut raft_config = raft_config(config, id, data_dir, &directory.addresses());
        raft_config.cluster_id = directory.peer_cluster_id();
        let disk = Arc::new(RealDisk::new());
        let transport = directory.raft_transport(None);
        let (raft, recovery) = RaftNode::open(raft_config.clone(), disk, transport)?;
        let raft = raft.with_supported_version(supported_version);
        let raft = raft.with_oldest_release(OLDEST_PEER);
        let wall_clock = Arc::clone(&clock);
        let raft = raft.with_wall_clock(move || wall_clock.wall_ms());
        raft.set_snapshot_rate(u64::from(options.membership.snapshot_mib_per_s) << 20);
        info!(node = id, ?recovery, "opened the write-ahead log");
        let replication =
            ReplicationThread::start(raft.wal().clone()).map_err(StartError::Threads)?;

        let control = Control::new(Arc::clone(&directory), options.membership.clone());
        let metadata =
            MetadataGroup::open(control.metadata.clone(), &raft_config, replication.handle())?;

        let (draining, drains) = watch::channel(false);
        let (closing, closed_signal) = watch::channel(false);
        let (failed, failures) = mpsc::channel(FAILURES_QUEUED);
        let (supervisor, _) = Supervisor::spawn(None, Supervisor, failed.clone()).await?;
        let stores = (raft.clone(), metadata.raft.clone());
        let data_files = DataFiles::new(move || {
            stores.0.data_files().into_iter().chain(stores.1.data_files()).collect()
        });
        let opened = Opened {
            control,
            raft: raft.clone(),
            metadata_raft: metadata.raft.clone(),
            data_files: Arc::new(data_files),
            clock,
            faults,
            tls,
            draining: drains,
            closing: closed_signal,
        };
        let mut tasks = JoinSet::new();
        let components = Components::new(config, &options, data_dir, opened, &mut tasks);
        let servers = JoinSet::new();
        let supervisor = supervisor.get_cell();
        let mut node = Self {
            id,
            components,
            raft,
            metadata,
            supervisor,
            servers,
            tasks,
            failures,
            draining,
            closing,
            replication,
        };
        if let Err(error) = node.run(config, &options, data_dir, ports, failed).await {
            // Otherwise replicas and actors keep running, and a retry finds the WAL locked.
            node.stop().await;
            return Err(error);
        }
        Ok(node)
    }

    /// Starts the replicas, the background tasks and the listeners.
    async fn run(
        &mut self,
        config: &Config,
        options: &StartOptions,
        data_dir: &Path,
        ports: Addresses,
        failed: mpsc::Sender<String>,
    ) -> Result<(), StartError> {
        self.listen_for_peers(ports.peer)?;
        stop_when_the_log_fails(self.raft.wal(), failed.clone());
        let components = &self.components;
        let exchange = Exchange::start(Arc::clone(&components.control), self.raft.clone()).await;
        self.tasks.spawn(exchange.map_err(StartError::Membership)?.run(failed.clone()));
        stop_when_the_log_fails(self.metadata.raft.wal(), failed.clone());
        self.metadata.resume().await?;
        let monitor = Arc::clone(&components.monitor);
        self.tasks.spawn(self.metadata.clone().maintain(move || monitor.reserved_nodes()));
        self.tasks.spawn(components.control.reopening().follow());
        let factor = options.membership.replication_factor;
        let metadata = components.control.metadata.clone();
        let shards = components.shards.clone();
        self.tasks.spawn(adoption::run(metadata, shards, factor, data_dir.to_owned()));
        let control = Arc::clone(&components.control);
        let group = self.metadata.clone();
        let discovery = Discovery::start(control, group, options, &self.raft).await;
        let (mut host, handle) = Host::new(Resources {
            directory: Arc::clone(&components.control.directory),
            shards: components.shards.clone(),
            clock: Arc::clone(&components.clock),
            raft: self.raft.clone(),
            metadata: self.metadata.clone(),
            supervisor: self.supervisor.clone(),
            replication: self.replication.handle().clone(),
            failed,
            passivate_after: config.passivate_after(),
            retention: options.retention.per_node(),
            remember_bytes: config.remember_bytes(),
            create_shards: options.membership.create_shards,
        });
        host.follow_map().await?;
        // Not among the tasks, because aborting it could leave a replica half started.
        self.servers.spawn(host.run(self.closing.clone()));

        let after = u64::from(*config.storage.snapshot_after_mib.get_ref()) << 20;
        let nodes = components.control.directory.addresses();
        let schedule = snapshots::Schedule {
            rank: nodes.range(..self.id).count() as u64,
            nodes: nodes.len().max(1) as u64,
        };
        self.tasks.spawn(discovery.run());
        let logs = vec![self.metadata.raft.wal().clone(), self.raft.wal().clone()];
        self.tasks.spawn(data_files::watch(Arc::clone(&components.data_files), logs));
        components.spawn_control(handle, &mut self.tasks);
        components.spawn_watchers(options, &mut self.tasks);
        self.tasks.spawn(membership::warn_about_non_members(self.id, components.shards.clone()));
        self.tasks.spawn(snapshots::run(Arc::clone(&components.retention), after, schedule));
        components.spawn_bundle_recovery(&mut self.tasks);

        let services = components.client_services(options)?;
        let closing = self.closing.subscribe();
        let poll_for = Duration::from_micros(options.clients.poll_us.into());
        serve_clients(&mut self.servers, services, ports.client, poll_for, closing.clone())?;
        let routes = admin::router(Arc::clone(&components.monitor));
        serve_admin(&mut self.servers, routes, ports.admin, closing)
    }

    fn listen_for_peers(&mut self, at: Address) -> Result<(), StartError> {
        let control = Arc::clone(&self.components.control);
        let services = Server::builder()
            .initial_stream_window_size(STREAM_WINDOW_BYTES)
            .initial_connection_window_size(CONNECTION_WINDOW_BYTES)
            .max_frame_size(FRAME_BYTES)
            .http2_max_pending_accept_reset_streams(Some(crate::net::MAX_CANCELLED_UNSTARTED_CALLS))
            .http2_keepalive_interval(Some(crate::net::KEEP_ALIVE_INTERVAL))
            .add_service(PeerService::server(self.raft.peers()))
            .add_service(ControlService::server(control))
            .add_service(self.metadata.service());
        let on = self.replication.handle();
        let closing = self.closing.subscribe();
        serve_peers(&mut self.servers, on, services, at, closing)
    }

    /// Waits for a fatal error that requires a process restart, and returns its description.
    pub async fn failed(&mut self) -> String {
        let failure = self.failures.recv().await;
        if !self.is_removed() && self.components.data_files.check().await {
            // A restart would lose what the process still has.
            return std::future::pending().await;
        }
        failure.unwrap_or_else(|| "the node has stopped".to_owned())
    }

    /// Whether the node was removed from its cluster. It then stops serving, and [`Node::failed`]
    /// returns.
    #[must_use]
    pub fn is_removed(&self) -> bool {
        map::state_of(&self.components.control.directory.map(), self.id) == pb::MemberState::Removed
    }

    /// Makes the next command on a trip panic on this node: see
    /// [`actors::shard::ShardHandle::inject_panic`].
    pub async fn inject_panic(&self, trip: &TripId) -> bool {
        let shards = &self.components.shards;
        let Some(shard) = shards.get(shards.shard_of(trip).get()) else { return false };
        shard.handle.inject_panic(trip.clone()).await
    }

    /// The memory budget of the node's trips, for the program that owns the allocator.
    #[doc(hidden)]
    #[must_use]
    pub fn trip_budget(&self) -> actors::shard::TripBudget {
        self.components.shards.trip_budget().clone()
    }

    /// The log of the shards, for tests that block it.
    #[doc(hidden)]
    #[must_use]
    pub fn wal(&self) -> &Wal {
        self.raft.wal()
    }

    /// Transfers leadership, lets in-flight calls finish and stops. All acknowledged commands are
    /// on disk.
    pub async fn drain_and_stop(self) {
        self.draining.send_replace(true);
        info!(node = self.id, "draining");
        let shards = drain::transfer_leadership(&self.components.shards);
        futures::future::join(shards, drain::transfer_metadata(&self.components.control)).await;
        self.stop().await;
    }

    async fn stop(mut self) {
        // The send fails only if the servers have already exited.
        let _ = self.closing.send(true);
        self.raft.peers().close();
        self.metadata.raft.peers().close();
        let closing = async { while self.servers.join_next().await.is_some() {} };
        if tokio::time::timeout(CLOSE_TIMEOUT, closing).await.is_err() {
            self.servers.shutdown().await;
        }
        self.tasks.shutdown().await;
        for shard in self.components.shards.ids() {
            self.components.shards.remove(shard.get()).await;
        }
        self.supervisor.stop_children(None);
        self.supervisor.stop(None);
        self.metadata.close().await;
        self.raft.close();
        info!(node = self.id, "stopped");
    }
}

/// A failed fsync leaves the disk contents unknown, so it is fatal and never retried.
fn stop_when_the_log_fails(wal: &Wal, failed: mpsc::Sender<String>) {
    wal.on_failure(move |error| {
        // When the queue is full, the node is about to stop for an earlier failure.
        let _ = failed.try_send(format!("the write-ahead log failed: {error}"));
    });
}

#[cfg(test)]
mod tests {
    use super::*;

    const FILE: &str = "[cluster]\nid = 'a'\n[[cluster.nodes]]\nid = 1\nclient = '127.0.0.1:1'\n\
                        peer = '127.0.0.1:2'\nadmin = '127.0.0.1:3'\n";

    #[tokio::test]
    async fn a_node_does_not_start_without_settings_of_its_file() {
        let secure =
            "[tls]\nca_file = 'a'\ncert_file = 'b'\nkey_file = 'c'\n[auth]\nenabled = true";
        for (more, named) in [
            (secure, "sets [tls], [auth];"),
            ("[membership]\ncreate_shards = false", "[membership]"),
            ("[retention]\nfeed_s = 5", "[retention]"),
            ("[audit]\ninterval_s = 0", "[audit]"),
            ("[scrub]\ninterval_s = 0", "[scrub]"),
            ("zone = 'a'", "zone"),
            ("peer_listen = '127.0.0.1:4'", "listen address"),
        ] {
            let path = Path::new("c.toml");
            let text = format!("{FILE}{more}");
            let config = Config::parse(path, &text).unwrap();
            let dir = tempfile::tempdir().unwrap();
            let error = Node::start(&config, 1, dir.path()).await.err().unwrap().to_string();
            assert!(error.contains(named), "{error}");
            assert_eq!(config.check_options(&StartOptions::parse(path, &text).unwrap()), Ok(()));
        }
    }
}
