//! Recovers the data directory of a stopped node after a permanent loss of quorum.
//!
//! Raft membership is rewritten and a new history begins. The metadata follows the membership once
//! the nodes run again.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use actors::entry::EntryReader;
use actors::machine::ShardMachine;
use proto::pb::History;
use raft::disk::RealDisk;
use raft::network::grpc::GrpcTransport;
pub use raft::node::{RecoveryAction, RecoveryMode, RecoveryPlan};
use raft::wal::{DEFAULT_CACHE_BYTES, DEFAULT_SEGMENT_BYTES, WalError};
use raft::{OpenError, RaftConfig, RaftNode};
use thiserror::Error;

use super::salvage;
use crate::data_dir::identity::Identity;
use crate::data_dir::map_file;
use crate::history::record;

/// The subdirectory of the metadata group.
pub(super) const METADATA: &str = "metadata";

/// Why a data directory could not be recovered.
#[derive(Debug, Error)]
#[non_exhaustive]
pub enum RecoveryError {
    /// The directory holds no node's data.
    #[error("{0}")]
    Directory(String),
    /// The node is running.
    #[error("the data directory is in use by a running node")]
    Running,
    /// The request does not fit the directory.
    #[error("{0}")]
    Invalid(String),
    /// The log or the snapshots failed.
    #[error(transparent)]
    Storage(#[from] OpenError),
    /// The history file cannot be read or written.
    #[error("cannot access the history id: {0}")]
    History(std::io::Error),
}

/// The planned recovery of one data directory, which stays locked until this is dropped.
pub struct UnsafeRecovery {
    identity: Identity,
    shards: Store,
    /// Absent in a directory from before the metadata group.
    metadata: Option<Store>,
    data_dir: PathBuf,
    /// The history that begins if any group changes.
    history: History,
    lost: BTreeSet<u64>,
    is_salvaged: bool,
}

/// An open store with a plan for each of its groups. No replica is started, so the machine type is
/// arbitrary.
struct Store {
    raft: RaftNode<ShardMachine>,
    plans: Vec<RecoveryPlan>,
}

impl UnsafeRecovery {
    /// Opens `data_dir` as a starting node would, and plans the recovery from the loss of the nodes
    /// `lost`. `modes` overrides the default for single shards. For a directory that holds salvaged
    /// data, all other nodes are lost.
    ///
    /// # Errors
    /// See [`RecoveryError`].
    pub fn plan(
        data_dir: &Path,
        lost: &BTreeSet<u64>,
        modes: &BTreeMap<u32, RecoveryMode>,
    ) -> Result<Self, RecoveryError> {
        let identity = Identity::read(data_dir).map_err(RecoveryError::Directory)?;
        let Identity { node_id, shards, .. } = identity;
        if lost.contains(&node_id) {
            let why = format!("node {node_id} is listed as lost, but this is its data directory");
            return Err(RecoveryError::Invalid(why));
        }
        if let Some(shard) = modes.keys().find(|&&shard| shard >= shards) {
            let why = format!("there is no shard {shard}; the cluster has {shards} shards");
            return Err(RecoveryError::Invalid(why));
        }
        if !data_dir.join("wal").is_dir() {
            let why = format!("{} has no write-ahead log", data_dir.display());
            return Err(RecoveryError::Directory(why));
        }
        let is_salvaged = salvage::is_salvaged(data_dir).map_err(RecoveryError::Directory)?;
        let open = |dir: &Path, shards, modes: &_| {
            Store::open(offline_config(dir, node_id, shards), lost, modes, is_salvaged)
        };
        let shards = open(data_dir, shards, modes)?;
        let dir = data_dir.join(METADATA);
        // The cluster map is no less usable without tokens and tenants.
        let recreated = BTreeMap::from_iter(is_salvaged.then_some((0, RecoveryMode::SoleVoter)));
        let metadata = dir.join("wal").is_dir().then(|| open(&dir, 1, &recreated)).transpose()?;
        map_file::ensure_decodable(data_dir).map_err(RecoveryError::Invalid)?;
        let map = map_file::load(data_dir).unwrap_or_default();
        let own = record::load(data_dir).map_err(RecoveryError::History)?;

        let mut members: BTreeSet<u64> = map.members.iter().map(|it| it.node_id).collect();
        let plans = metadata.iter().chain([&shards]).flat_map(|store| &store.plans);
        members.extend(plans.flat_map(|plan| &plan.voters));
        let others = members.iter().filter(|&&id| is_salvaged && id != node_id);
        let lost = BTreeSet::from_iter(lost.iter().chain(others).copied());
        members.extend(own.lost.iter().map(|it| it.node_id));
        if let Some(unknown) = lost.difference(&members).next() {
            let members = Vec::from_iter(members.iter().map(u64::to_string)).join(",");
            return Err(RecoveryError::Invalid(format!(
                "node {unknown} is listed as lost, but is not a member; this data directory knows \
                 the nodes {members}"
            )));
        }
        let history = record::recovered(&own, &lost, map.cluster_uid);
        let data_dir = data_dir.into();
        Ok(Self { identity, shards, metadata, data_dir, history, lost, is_salvaged })
    }

    /// The nodes that the plan treats as lost.
    #[must_use]
    pub fn lost(&self) -> &BTreeSet<u64> {
        &self.lost
    }

    /// Whether the directory holds salvaged data.
    #[must_use]
    pub fn is_salvaged(&self) -> bool {
        self.is_salvaged
    }

    /// Makes all new fences greater than `fence`.
    #[must_use]
    pub fn after_fence(mut self, fence: u64) -> Self {
        self.history.after_fence = self.history.after_fence.max(fence);
        self
    }

    fn plans(&self) -> impl Iterator<Item = &RecoveryPlan> {
        self.metadata.iter().chain([&self.shards]).flat_map(|store| &store.plans)
    }

    /// The cluster that the directory belongs to.
    #[must_use]
    pub fn cluster_id(&self) -> &str {
        &self.identity.cluster_id
    }

    /// The node that the directory belongs to.
    #[must_use]
    pub fn node_id(&self) -> u64 {
        self.identity.node_id
    }

    /// The plan of every shard, with the log time of its newest entry in Unix milliseconds.
    pub fn shards(&self) -> impl Iterator<Item = (&RecoveryPlan, Option<u64>)> {
        self.shards.plans.iter().map(|plan| {
            let entry = plan.newest_payload.as_ref().and_then(|it| EntryReader::new(it).ok());
            (plan, entry.map(|entry| entry.at.as_unix_ms()))
        })
    }

    /// The plan of the metadata group.
    #[must_use]
    pub fn metadata(&self) -> Option<&RecoveryPlan> {
        self.metadata.as_ref()?.plans.first()
    }

    /// Carries out the plan. After a failure or a crash, plan and apply again.
    ///
    /// # Errors
    /// When a store fails.
    pub fn apply(self) -> Result<(), RecoveryError> {
        let unchanged = [RecoveryAction::NotStored, RecoveryAction::HasQuorum];
        // First, because a repeated plan finds nothing to do once the groups are forced.
        if self.plans().any(|plan| !unchanged.contains(&plan.action)) {
            record::save(&self.data_dir, &self.history).map_err(RecoveryError::History)?;
        }
        for store in self.metadata.iter().chain([&self.shards]) {
            let mut groups = store.plans.iter().filter(|plan| plan.group == plan.shards.start);
            groups.try_for_each(|plan| store.raft.apply_unsafe_recovery(plan))?;
        }
        if self.is_salvaged { salvage::release(&self.data_dir) } else { Ok(()) }
    }
}

impl Store {
    fn open(
        config: RaftConfig,
        lost: &BTreeSet<u64>,
        modes: &BTreeMap<u32, RecoveryMode>,
        is_salvaged: bool,
    ) -> Result<Self, RecoveryError> {
        let groups = 0..config.shards;
        let transport = Arc::new(GrpcTransport::default());
        let raft = match RaftNode::open(config, Arc::new(RealDisk::new()), transport) {
            Err(OpenError::Wal(WalError::Locked { .. })) => return Err(RecoveryError::Running),
            opened => opened?.0,
        };
        let mode = |group| modes.get(&group).copied().unwrap_or_default();
        for shards in raft.local_groups() {
            if shards.clone().any(|shard| mode(shard) != mode(shards.start)) {
                let first = shards.start;
                let last = shards.end - 1;
                return Err(RecoveryError::Invalid(format!(
                    "shards {first} to {last} share a Raft log; list all of them or none"
                )));
            }
        }
        let plan = |group| {
            let plan = raft.plan_unsafe_recovery(group, lost, mode(group))?;
            match is_salvaged
                && plan.action != RecoveryAction::NotStored
                && !modes.contains_key(&group)
            {
                true => raft.plan_unsafe_recovery(group, lost, RecoveryMode::SoleVoter),
                false => Ok(plan),
            }
        };
        let plans = groups.map(plan).collect::<Result<_, _>>()?;
        Ok(Self { raft, plans })
    }
}

/// Without peers a damaged WAL is an error and stays in place. An existing WAL keeps its segment
/// size, and the timing is unused.
fn offline_config(dir: &Path, node_id: u64, shards: u32) -> RaftConfig {
    RaftConfig {
        cluster_id: String::new(),
        node_id,
        peers: BTreeMap::new(),
        shards,
        data_dir: dir.to_owned(),
        heartbeat: Duration::ZERO,
        election_timeout_min: Duration::ZERO,
        election_timeout_max: Duration::ZERO,
        wal_segment_bytes: DEFAULT_SEGMENT_BYTES,
        wal_cache_bytes: DEFAULT_CACHE_BYTES,
        // Keeps the spare segments that the node has prepared.
        wal_spare_segments: usize::from(u16::MAX),
    }
}
