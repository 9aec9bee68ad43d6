//! A simulated node: persistent hardware and a restartable process.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use actors::clock::Clock as _;
use actors::shard::{ShardHandle, ShardScheduler, TripBudget};
use ractor::{Actor as _, ActorCell};
use raft::disk::{Fault, MemDisk, PowerCut};
use raft::runtime::Gate;
use raft::snapshot::MemSnapshots;
use raft::wal::{DEFAULT_SPARE_SEGMENTS, Wal};
use raft::{OpenError, RaftConfig, RaftNode, Replica};
use tokio::task::JoinSet;

use super::exits::Exits;
use super::host::Host;
use super::launcher::Launcher;
use super::recovery::keep_recovering;
use super::supervisor::Supervisor;
use crate::devices::clock::NodeClock;
use crate::devices::disk::DiskLatency;
use crate::devices::network::Incarnation;
use crate::devices::rng::SeededRng;
use crate::world::Witness;
use crate::world::timing::Timing;
use crate::world::transport::SimTransport;

pub use crate::world::{Endpoint, World};

/// Interval between checks for a due snapshot.
const SNAPSHOT_LOOK: Duration = Duration::from_millis(500);

/// How long a snapshot may take.
const SNAPSHOT_TIMEOUT: Duration = Duration::from_secs(20);

/// Polling interval while waiting to bootstrap a shard.
const FOUND_AFTER: Duration = Duration::from_millis(20);

/// How a process ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum End {
    /// The process is killed; the page cache survives.
    Kill,
    /// The machine loses its power.
    PowerCut,
}

/// Disks and clocks, which survive process restarts.
pub struct Hardware {
    /// The node.
    pub node: u64,
    /// The disk of the write-ahead log.
    pub disk: MemDisk,
    /// The disk of the snapshots.
    pub trees: MemSnapshots,
    /// Latency of both disks.
    pub spindle: Arc<DiskLatency>,
    /// Its clocks.
    pub clock: Arc<NodeClock>,
    /// The Raft timing in the node's configuration file.
    pub(super) timing: Timing,
    rng: SeededRng,
}

impl Hardware {
    /// A new machine.
    #[must_use]
    pub fn new(node: u64, world: &World, mut rng: SeededRng) -> Self {
        Self {
            node,
            disk: MemDisk::new(),
            trees: MemSnapshots::new(),
            spindle: DiskLatency::new(rng.fork("spindle"), world.storage.snapshot_step_ms),
            clock: Arc::new(NodeClock::new(world.trace.clone())),
            timing: world.timing,
            rng,
        }
    }

    /// Replaces the disks by empty ones.
    pub fn replace_disks(&mut self) {
        self.disk = MemDisk::new();
        self.trees = MemSnapshots::new();
    }

    /// The files of the write-ahead log that hold records.
    #[must_use]
    pub fn segments(&self) -> Vec<PathBuf> {
        let mut segments = self.files_in(&data_dir().join("wal"));
        segments.retain(|path| {
            path.file_name().is_some_and(|name| name.as_encoded_bytes().starts_with(b"seg-"))
        });
        segments
    }

    /// The files that hold the long records of snapshots.
    #[must_use]
    pub fn long_records(&self, shards: u32) -> Vec<PathBuf> {
        let long = data_dir().join("snapshots/long");
        (0..shards).flat_map(|shard| self.files_in(&long.join(shard.to_string()))).collect()
    }

    fn files_in(&self, dir: &Path) -> Vec<PathBuf> {
        use raft::disk::Disk as _;
        let names = self.disk.list(dir).unwrap_or_default();
        names.into_iter().map(|name| dir.join(name)).collect()
    }
}

fn data_dir() -> PathBuf {
    PathBuf::from("/node")
}

/// A process.
pub struct Process {
    /// Whether the process is still running.
    pub life: Incarnation,
    /// Its incarnation number.
    pub number: u64,
    /// Its shards.
    pub shards: Vec<(ShardHandle, Replica<Witness>)>,
    /// Pauses and resumes its tasks.
    pub gate: Gate,
    /// Why the log was quarantined at startup, if it was.
    pub damage: Option<String>,
    raft: RaftNode<Witness>,
    supervisor: ActorCell,
    tasks: JoinSet<()>,
}

impl Process {
    /// Starts a process as `node::Node` does.
    ///
    /// # Errors
    /// If the log or the snapshots cannot be opened.
    pub async fn start(
        world: &World,
        hardware: &mut Hardware,
        number: u64,
    ) -> Result<Self, OpenError> {
        let node = hardware.node;
        let life = Incarnation::begin();
        let gate = Gate::new();
        let transport = SimTransport::new(world, node, life.clone());
        let (raft, recovery) = RaftNode::open_simulated(
            config(world, node, hardware.timing.for_process(number)),
            Arc::new(hardware.disk.clone()),
            Arc::new(transport),
            hardware.trees.clone(),
        )?;
        let raft = raft.with_supported_version(world.variant.version(world.trace.now_ms()).get());
        let clock = Arc::clone(&hardware.clock);
        let raft = raft.with_wall_clock(move || clock.wall_ms());
        let records = recovery.records;
        let torn = recovery.torn_bytes;
        world.trace.line(format_args!("node {node} starts: {records} records, {torn} bytes torn"));
        if let Some(why) = &recovery.damage {
            world.trace.line(format_args!("node {node} quarantined its log: {why}"));
        }
        let mut tasks = JoinSet::new();
        let spindle = Arc::clone(&hardware.spindle);
        let wal = raft.wal().clone();
        tasks.spawn(gate.guard(async move { spindle.drive(wal).await }));
        let spun = gate.clone();
        let oracle = world.oracle.clone();
        tasks.spawn(async move {
            spun.spun().await;
            oracle.stuck(&format!("node {node}: livelock, tasks keep waking each other"));
        });
        let exits = Exits { world: world.clone(), node, life: life.clone(), number };
        let failed = exits.clone();
        raft.wal().on_failure(move |error| failed.tell(&format!("the log failed: {error}")));
        let supervisor = Supervisor::spawn(None, Supervisor, exits.clone()).await;
        let (supervisor, _) = supervisor.expect("the supervisor's start does not fail");
        let supervisor = supervisor.get_cell();
        let launcher = Launcher {
            world: world.clone(),
            raft: raft.clone(),
            node,
            number,
            life: life.clone(),
            gate: gate.clone(),
            clock: Arc::clone(&hardware.clock),
            spindle: Arc::clone(&hardware.spindle),
            supervisor: supervisor.clone(),
            scheduler: ShardScheduler::start(),
            trip_budget: world.variant.trip_budget_bytes.map(TripBudget::new),
            exits,
        };
        let shards = start_shards(&launcher, &mut hardware.rng, &mut tasks).await;
        world.starting.lock().retain(|(process, _)| *process != (node, number));
        let shards = shards?;
        found_preferred(world, node, &shards, &mut tasks);
        let after_bytes = world.storage.snapshot_after_bytes;
        tasks.spawn(gate.guard(keep_writing(world.clone(), node, raft.wal().clone(), after_bytes)));
        if world.variant.has_inventory {
            tasks.spawn(gate.guard(keep_recovering(world.clone(), node, number)));
        }
        let endpoint = Endpoint {
            number,
            peers: raft.peers(),
            shards: shards.iter().map(|(handle, _)| handle.clone()).collect(),
            replicas: shards.iter().map(|(_, replica)| replica.clone()).collect(),
            clock: Arc::clone(&hardware.clock),
        };
        world.network.listen(node, life.clone(), endpoint);
        let damage = recovery.damage;
        Ok(Self { life, number, shards, gate, damage, raft, supervisor, tasks })
    }

    /// Ends the process. It loses disk and network access immediately, and its tasks stop in the
    /// background.
    pub fn end(mut self, world: &World, hardware: &mut Hardware, how: End) {
        self.refresh(world, hardware.node);
        let stood = (hardware.node, self.number);
        self.shards.iter().for_each(|(_, replica)| world.look_at(stood, replica));
        self.life.end();
        world.network.gone(hardware.node);
        world.oracle.gone(hardware.node);
        // A paused process must run to shut down.
        self.gate.open();
        self.tasks.abort_all();
        match how {
            End::Kill => {
                hardware.disk = hardware.disk.kill();
                hardware.trees = hardware.trees.kill();
            }
            End::PowerCut => {
                // In half of all power cuts, a batch has been written but not synced.
                if hardware.rng.per_mille(500) {
                    hardware.disk.inject(Fault::PowerOff { after: 1 });
                    self.raft.wal().step();
                }
                let seed = hardware.rng.draw();
                hardware.disk = hardware.disk.power_cut(PowerCut::Seeded(seed));
                hardware.trees = hardware.trees.power_cut(seed);
            }
        }
        tokio::spawn(async move {
            for (_, replica) in &self.shards {
                replica.stop().await;
            }
            // Stop actors in id order, so that pending requests fail deterministically.
            let mut actors = self.supervisor.get_children();
            actors.sort_by_key(ActorCell::get_id);
            actors.iter().for_each(|actor| actor.stop(None));
            self.supervisor.stop(None);
        });
    }

    /// Picks up the replicas that the process has replaced.
    pub(super) fn refresh(&mut self, world: &World, node: u64) {
        if world.variant.replaces_replicas()
            && let Some((_, endpoint)) = world.network.at(node)
        {
            let handles = endpoint.shards.iter();
            let replicas = endpoint.replicas.iter();
            self.shards = handles.cloned().zip(replicas.cloned()).collect();
        }
    }

    /// Verifies all stores in the background, without pauses.
    pub(super) fn scrub(&self) {
        let raft = self.raft.clone();
        tokio::spawn(self.gate.guard(async move {
            for part in raft.store_parts() {
                // A disk that fails is reported by its other users.
                let _ = raft.scrub(part, &|_, _| Duration::ZERO).await;
            }
        }));
    }

    pub(super) fn damage_counts(&self) -> raft::node::DamageCounts {
        self.raft.damage_counts()
    }

    /// Makes every replica write a snapshot, in the background.
    pub fn write_snapshots(&self) {
        for (_, replica) in self.shards.iter().filter(|(_, it)| it.group() == it.shard()) {
            let replica = replica.clone();
            tokio::spawn(self.gate.guard(async move {
                // A snapshot that times out is written later.
                let _ = replica.write_snapshot(SNAPSHOT_TIMEOUT).await;
            }));
        }
    }
}

async fn start_shards(
    launcher: &Launcher,
    rng: &mut SeededRng,
    tasks: &mut JoinSet<()>,
) -> Result<Vec<(ShardHandle, Replica<Witness>)>, OpenError> {
    let wal = launcher.raft.wal();
    let mut host = Host::new(launcher.clone(), rng.fork("host"));
    // A replica that joins or forks waits for the disk. The nemesis waits for the start, so it
    // could not heal a hung disk meanwhile.
    let flush = async {
        loop {
            wal.queued().await;
            while wal.step() {}
        }
    };
    if launcher.world.variant.has_shared_log {
        launcher.spindle.recover();
    }
    tokio::select! {
        biased;
        started = host.follow_placement() => started?,
        never = flush, if launcher.world.variant.replaces_replicas() => never,
    }
    let shards = host.shards.values().cloned().collect();
    tasks.spawn(launcher.gate.guard(host.run()));
    Ok(shards)
}

fn config(world: &World, node: u64, timing: Timing) -> RaftConfig {
    RaftConfig {
        cluster_id: "simulation".to_owned(),
        node_id: node,
        peers: world.peers().into_iter().filter(|(peer, _)| *peer != node).collect(),
        shards: world.shards,
        data_dir: data_dir(),
        heartbeat: Duration::from_millis(timing.heartbeat_ms),
        election_timeout_min: Duration::from_millis(timing.election_ms.0),
        election_timeout_max: Duration::from_millis(timing.election_ms.1),
        wal_segment_bytes: world.storage.segment_bytes,
        wal_cache_bytes: world.storage.cache_bytes,
        wal_spare_segments: DEFAULT_SPARE_SEGMENTS,
    }
}

/// Bootstraps the shards that prefer this node, once it is known that they have no earlier state.
fn found_preferred(
    world: &World,
    node: u64,
    shards: &[(ShardHandle, Replica<Witness>)],
    tasks: &mut JoinSet<()>,
) {
    let voters = world.initial_voters();
    for (handle, replica) in shards {
        if u64::from(handle.shard().get()) % voters.len() as u64 + 1 != node
            || replica.group() != replica.shard()
        {
            continue;
        }
        let replica = replica.clone();
        let peers = voters.clone();
        tasks.spawn(async move {
            while !replica.may_vote() {
                tokio::time::sleep(FOUND_AFTER).await;
            }
            // A stopped replica is reported by its own monitor task.
            let _ = replica.initialize(peers).await;
        });
    }
}

/// Writes snapshots after every `after_bytes` of new log, and when a shard asks for one.
async fn keep_writing(world: World, node: u64, wal: Wal, after_bytes: u64) {
    let mut written_at = 0;
    loop {
        tokio::time::sleep(SNAPSHOT_LOOK).await;
        let appended = wal.stats().bytes_appended;
        let is_due = appended - written_at >= after_bytes;
        if is_due {
            written_at = appended;
        }
        for shard in 0..world.shards as usize {
            let Some((_, endpoint)) = world.network.at(node) else { return };
            let replica = &endpoint.replicas[shard];
            let is_due = is_due && replica.group() == replica.shard();
            if !is_due && !endpoint.shards[shard].wants_snapshot() && !replica.wants_snapshot() {
                continue;
            }
            // A snapshot that times out is written later.
            let _ = replica.write_snapshot(SNAPSHOT_TIMEOUT).await;
        }
    }
}
