//! Builds the components of a node, and gives each the handles that it needs.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64};
use std::time::Instant;

use actors::clock::Clock;
use actors::machine::ShardMachine;
use raft::RaftNode;
use tokio::sync::watch;
use tokio::task::JoinSet;

use crate::audit::periodic::{self, Auditor, Outcomes};
use crate::backup::{self, ArchiveRetention, CutTaker, Sources};
use crate::bundle::pause::BundlePause;
use crate::bundle::recovery::{self, Recovery};
use crate::call_memory::CallMemory;
use crate::config::{Config, StartOptions};
use crate::control::reporter::{self, Reporter};
use crate::control::{Control, links, rebalancer, shedding};
use crate::data_dir::data_files::DataFiles;
use crate::data_dir::disk::DiskSpace;
use crate::error::StartError;
use crate::faults::Faults;
use crate::metadata::machine::MetadataMachine;
use crate::monitoring::{
    Monitor, Readiness, catch_up, clock_jump, conditions, recent_flushes, tenants,
};
use crate::net::client_port::Services;
use crate::net::node_tls::NodeTls;
use crate::peers::{Peers, leader_poll};
use crate::replication::host::HostHandle;
use crate::scrub::{NodeFiles, Scrubber, Stores};
use crate::security::Access;
use crate::service::{Backend, Handles, Leaders, client_services};
use crate::shards::{ShardTable, contact};

/// What a node has opened before it builds its components.
pub(super) struct Opened {
    pub(super) control: Arc<Control>,
    pub(super) raft: RaftNode<ShardMachine>,
    pub(super) metadata_raft: RaftNode<MetadataMachine>,
    pub(super) data_files: Arc<DataFiles>,
    pub(super) clock: Arc<dyn Clock>,
    pub(super) faults: Arc<Faults>,
    pub(super) tls: NodeTls,
    /// Set when the node starts transferring leadership for shutdown.
    pub(super) draining: watch::Receiver<bool>,
    /// Set when open streams must end.
    pub(super) closing: watch::Receiver<bool>,
}

/// The components of a running node.
pub(super) struct Components {
    pub(super) shards: ShardTable,
    pub(super) control: Arc<Control>,
    pub(super) clock: Arc<dyn Clock>,
    pub(super) data_files: Arc<DataFiles>,
    pub(super) retention: Arc<ArchiveRetention>,
    pub(super) monitor: Arc<Monitor>,
    access: Arc<Access>,
    backend: Backend,
    draining: watch::Receiver<bool>,
}

impl Components {
    pub(super) fn new(
        config: &Config,
        options: &StartOptions,
        data_dir: &Path,
        opened: Opened,
        tasks: &mut JoinSet<()>,
    ) -> Self {
        let Opened {
            control,
            raft,
            metadata_raft,
            data_files,
            clock,
            faults,
            tls,
            draining,
            closing,
        } = opened;
        let wal = raft.wal().clone();
        let directory = &control.directory;
        let metadata = &control.metadata;
        let shards = ShardTable::new(directory.id, directory.shard_count, directory.routing());
        let limit_bytes = crate::memory::limit_bytes().unwrap_or(u64::MAX);
        let budget_bytes = crate::memory::trip_budget_bytes(&options.memory, limit_bytes);
        shards.trip_budget().set_limit(usize::try_from(budget_bytes).unwrap_or(usize::MAX));
        let call_bytes = crate::memory::call_budget_bytes(&options.memory, limit_bytes);
        let call_memory =
            CallMemory::new(directory.id, usize::try_from(call_bytes).unwrap_or(usize::MAX));
        let access = Access::start(&options.auth, metadata, &faults, &shards, tasks);
        let disk = Arc::new(DiskSpace::new(data_dir, config, &options.disk));
        let reserve_bytes = disk.status().map_or(0, |status| status.reserve_bytes);
        raft.set_disk_reserve(reserve_bytes);
        metadata_raft.set_disk_reserve(reserve_bytes);
        let retention = Arc::new(ArchiveRetention {
            shards: shards.clone(),
            metadata: metadata.clone(),
            history: Arc::clone(&directory.history),
            clock: Arc::clone(&clock),
            wal: wal.clone(),
            disk: Arc::clone(&disk),
            max_segments: ArchiveRetention::max_segments(config, options),
        });
        let backend = Backend {
            shards: shards.clone(),
            peers: Arc::new(Peers::new(shards.clone(), Arc::clone(directory), tls.clone())),
            clock: Arc::clone(&clock),
            faults: Arc::clone(&faults),
            traffic: Arc::default(),
            bundle_pause: Arc::new(BundlePause::new(shards.clone())),
            layout_files: Default::default(),
            call_memory: call_memory.clone(),
            trip_reservations: Arc::default(),
            closing,
        };
        let readiness = Readiness {
            shards: shards.clone(),
            access: Arc::clone(&access),
            history: Arc::clone(&directory.history),
            data_files: Arc::clone(&data_files),
            draining: draining.clone(),
        };
        let audits = Arc::new(Outcomes::load(data_dir).into());
        let files = Arc::new(NodeFiles::new(data_dir, Arc::clone(directory), Arc::clone(&audits)));
        let stores = Stores { shards: raft, metadata: metadata_raft, files };
        let nodes = directory.addresses();
        let rank = (nodes.range(..directory.id).count(), nodes.len());
        let scrubber = Arc::new(Scrubber::new(stores, Arc::clone(&clock), &options.scrub, rank));
        let monitor = Arc::new(Monitor {
            call_memory,
            readiness,
            shards: shards.clone(),
            control: Arc::clone(&control),
            clock: Arc::clone(&clock),
            wal,
            recent_flushes: Arc::default(),
            disk,
            tls,
            audits,
            scrubber,
            stuck_parts: Arc::default(),
            traffic: Arc::clone(&backend.traffic),
            faults,
            started: Instant::now(),
            has_caught_up: AtomicBool::new(false),
            retention: Arc::clone(&retention),
            clock_jump_ms: AtomicU64::new(0),
            tenants: Vec::new().into(),
        });
        Self { shards, control, clock, data_files, retention, monitor, access, backend, draining }
    }

    /// Starts the node actor with its links, the reports, the rebalancer and the shedding of holds.
    pub(super) fn spawn_control(&self, host: HostHandle, tasks: &mut JoinSet<()>) {
        let Self { shards, control, monitor, backend, .. } = self;
        let reporter = Reporter {
            control: Arc::clone(control),
            shards: shards.clone(),
            disk: Arc::clone(&monitor.disk),
            retention: Arc::clone(&self.retention),
            draining: self.draining.clone(),
        };
        let closing = backend.closing.clone();
        tasks.spawn(links::run(Arc::clone(control), shards.clone(), host.clone(), closing));
        tasks.spawn(reporter::run(reporter, host));
        let stops = Arc::clone(monitor);
        tasks.spawn(rebalancer::run(Arc::clone(control), move || stops.reserved_nodes()));
        tasks.spawn(shedding::run(Arc::clone(control), shards.clone(), Arc::clone(&monitor.disk)));
    }

    /// Starts the tasks that watch the leaders, the log, the clocks, the replicas and the stores.
    pub(super) fn spawn_watchers(&self, options: &StartOptions, tasks: &mut JoinSet<()>) {
        let Self { shards, control, clock, monitor, backend, .. } = self;
        let flushes = Arc::clone(&monitor.recent_flushes);
        let metadata = control.metadata.clone();
        tasks.spawn(leader_poll::run(Arc::clone(&backend.peers)));
        tasks.spawn(recent_flushes::sample(flushes, monitor.wal.clone()));
        tasks.spawn(conditions::log_changes(shards.clone(), Arc::clone(clock), metadata));
        tasks.spawn(clock_jump::watch(Arc::clone(monitor)));
        tasks.spawn(tenants::measure(Arc::clone(monitor), Arc::clone(&backend.peers)));
        tasks.spawn(Arc::clone(&monitor.scrubber).run());
        tasks.spawn(contact::watch(shards.clone()));
        tasks.spawn(catch_up::watch(Arc::clone(monitor), Arc::clone(&backend.peers)));
        let auditor = Auditor {
            shards: shards.clone(),
            peers: Arc::clone(&backend.peers),
            clock: Arc::clone(clock),
            outcomes: Arc::clone(&monitor.audits),
            draining: self.draining.clone(),
        };
        if let Some(interval) = auditor.interval(&options.audit) {
            tasks.spawn(periodic::run(auditor, interval));
        }
    }

    pub(super) fn spawn_bundle_recovery(&self, tasks: &mut JoinSet<()>) {
        let recovery = Recovery {
            shards: self.shards.clone(),
            pause: Arc::clone(&self.backend.bundle_pause),
            stuck_parts: Arc::clone(&self.monitor.stuck_parts),
            traffic: Arc::clone(&self.backend.traffic),
        };
        tasks.spawn(recovery::run(recovery, Leaders::new(self.backend.clone())));
    }

    /// The services of the client port.
    pub(super) fn client_services(&self, options: &StartOptions) -> Result<Services, StartError> {
        let Self { shards, control, monitor, backend, .. } = self;
        let sources = Sources {
            shards: shards.clone(),
            metadata: control.metadata.clone(),
            wal: monitor.wal.clone(),
            clock: Arc::clone(&self.clock),
        };
        let cuts = CutTaker {
            shards: shards.clone(),
            metadata: control.metadata.clone(),
            peers: Arc::clone(&backend.peers),
            pause: Arc::clone(&backend.bundle_pause),
        };
        client_services(Handles {
            backend: backend.clone(),
            control: Arc::clone(control),
            access: Arc::clone(&self.access),
            monitor: Arc::clone(monitor),
            retention: Arc::clone(&self.retention),
            backups: backup::server(sources, cuts, backend.closing.clone()),
            test_clock: options.test_clock.clone(),
        })
    }
}
