//! Recovers the data directory of a stopped node after a permanent loss of quorum.
//!
//! Only Raft membership is rewritten. The metadata follows it once the nodes run again.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use actors::entry::EntryReader;
use actors::machine::ShardMachine;
use raft::disk::RealDisk;
use raft::network::grpc::GrpcTransport;
pub use raft::node::{RecoveryAction, RecoveryMode, RecoveryPlan};
use raft::wal::{DEFAULT_CACHE_BYTES, DEFAULT_SEGMENT_BYTES, WalError};
use raft::{OpenError, RaftConfig, RaftNode};
use thiserror::Error;

use super::identity::Identity;

/// The subdirectory of the metadata group.
const METADATA: &str = "metadata";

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
}

/// The planned recovery of one data directory, which stays locked until this is dropped.
pub struct UnsafeRecovery {
    identity: Identity,
    shards: Store,
    /// Absent in a directory from before the metadata group.
    metadata: Option<Store>,
}

/// An open store with a plan for each of its groups. No replica is started, so the machine type is
/// arbitrary.
struct Store {
    raft: RaftNode<ShardMachine>,
    plans: Vec<RecoveryPlan>,
}

impl UnsafeRecovery {
    /// Opens `data_dir` as a starting node would, and plans the recovery from the loss of the nodes
    /// `lost`. `modes` overrides the default for single shards.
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
        let shards = Store::open(offline_config(data_dir, node_id, shards), lost, modes)?;
        let dir = data_dir.join(METADATA);
        let open_metadata =
            || Store::open(offline_config(&dir, node_id, 1), lost, &BTreeMap::new());
        let metadata = dir.join("wal").is_dir().then(open_metadata).transpose()?;
        Ok(Self { identity, shards, metadata })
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
        for store in self.metadata.iter().chain([&self.shards]) {
            store.plans.iter().try_for_each(|plan| store.raft.apply_unsafe_recovery(plan))?;
        }
        Ok(())
    }
}

impl Store {
    fn open(
        config: RaftConfig,
        lost: &BTreeSet<u64>,
        modes: &BTreeMap<u32, RecoveryMode>,
    ) -> Result<Self, RecoveryError> {
        let (groups, transport) = (0..config.shards, Arc::new(GrpcTransport::default()));
        let raft = match RaftNode::open(config, Arc::new(RealDisk::new()), transport) {
            Err(OpenError::Wal(WalError::Locked { .. })) => return Err(RecoveryError::Running),
            opened => opened?.0,
        };
        let mode = |group| modes.get(&group).copied().unwrap_or_default();
        let plans = groups.map(|group| raft.plan_unsafe_recovery(group, lost, mode(group)));
        let plans = plans.collect::<Result<_, _>>()?;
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
