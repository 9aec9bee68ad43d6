//! Builds the data directory of one node of a new cluster.

use std::collections::BTreeMap;
use std::num::NonZeroU64;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::AtomicU64;

use actors::machine::ShardMachine;
use actors::shard::Retention;
use aws_lc_rs::digest::{Context, SHA256};
use bytes::Bytes;
use parking_lot::Mutex;
use prost::Message as _;
use proto::pb;
use raft::backup::Seed;
use raft::disk::RealDisk;
use raft::network::grpc::GrpcTransport;
use raft::{OpenError, RaftNode};
use thiserror::Error;

use super::RecordLoader;
use super::directory::ClaimedDirectory;
use crate::config::{Config, StartOptions};
use crate::consensus::raft_config;
use crate::data_dir::identity::{self, Identity};
use crate::data_dir::map_file;
use crate::directory::new_cluster_map;
use crate::history::record;
use crate::metadata::seed::{exported_origin, seed_metadata};
use crate::placement::groups;

/// Log indexes that a restore skips, so that the new log does not look like a continuation of the
/// old one. The first leader skips further positions.
const SKIPPED_INDEXES: u64 = 1 << 20;

/// Terms that it skips, so that clients prefer the new cluster's leaders to cached ones.
const SKIPPED_TERMS: u64 = 10_000;

/// Why a restore failed.
#[derive(Debug, Error)]
#[non_exhaustive]
pub enum RestoreError {
    /// The configuration is invalid or lacks the node.
    #[error("{0}")]
    Config(String),
    /// The data directory has files. Nothing was changed.
    #[error("the data directory {} is not empty", .0.display())]
    NotEmpty(PathBuf),
    /// Another process is restoring into the data directory.
    #[error("another restore into {} is running", .0.display())]
    Busy(PathBuf),
    /// The file system failed.
    #[error("cannot write to {}: {source}", path.display())]
    Directory {
        /// The data directory.
        path: PathBuf,
        /// The I/O error.
        source: std::io::Error,
    },
    /// The log or the snapshot store failed.
    #[error(transparent)]
    Open(#[from] OpenError),
    /// A shard's records or log could not be stored or applied.
    #[error("cannot restore shard {shard}: {why}")]
    Shard {
        /// The shard.
        shard: u32,
        /// The cause.
        why: String,
    },
}

impl RestoreError {
    /// A suggested fix for the operator, if there is one.
    #[must_use]
    pub fn hint(&self) -> Option<&'static str> {
        match self {
            Self::NotEmpty(_) => Some("a restore never overwrites data; choose another directory"),
            Self::Directory { .. } => Some("check the directory's permissions and free disk space"),
            Self::Open(error) => error.hint(),
            Self::Config(_) | Self::Busy(_) | Self::Shard { .. } => None,
        }
    }
}

/// A restore in progress. No node starts from the directory until [`Restore::finish`].
pub struct Restore {
    /// Opened only for its stores. No replica is started, so no peer is dialled.
    pub(super) raft: RaftNode<ShardMachine>,
    /// The budgets of one replica.
    pub(super) retention: Retention,
    pub(super) remember_bytes: usize,
    /// The voters and their peer addresses, for each shard that is placed on this node.
    shards: BTreeMap<u32, BTreeMap<u64, String>>,
    map: pb::ClusterMap,
    /// The last entry of each shard that has been replayed.
    finished: Mutex<BTreeMap<u32, pb::BackupEntry>>,
    identity: Identity,
    directory: ClaimedDirectory,
    /// The greatest history id in the replayed entries.
    pub(super) history: AtomicU64,
    /// The node that chooses the new history id.
    first_node: u64,
    after_fence: u64,
    drill: bool,
    /// The uid of the cluster that was backed up, or 0 if the backup does not say.
    predecessor: u64,
}

impl Restore {
    /// Claims `data_dir` for node `id` of the cluster that `config` describes.
    ///
    /// # Errors
    /// When the node is unknown, or the directory has data or cannot be written.
    pub fn begin(
        config: &Config,
        options: &StartOptions,
        id: u64,
        data_dir: &Path,
    ) -> Result<Self, RestoreError> {
        let nodes = options.nodes(config).map_err(RestoreError::Config)?;
        if !nodes.contains_key(&id) {
            return Err(RestoreError::Config(format!("the configuration has no node {id}")));
        }
        let map = new_cluster_map(config, options).map_err(RestoreError::Config)?;
        let placement = map.placements.iter().map(|it| it.voters.clone());
        let mut shards = BTreeMap::new();
        for (shard, voters) in (0..).zip(placement).filter(|(_, voters)| voters.contains(&id)) {
            let addresses = voters.into_iter().map(|voter| (voter, nodes[&voter].peer.url()));
            shards.insert(shard, addresses.collect());
        }
        // If no node of some shard were restored, they would create it empty without noticing.
        if options.membership.create_shards
            && shards.len() < *config.cluster.shards.get_ref() as usize
        {
            let why = "with more nodes than replicas, a restore needs `create_shards = false` \
                       under [membership] on every node";
            return Err(RestoreError::Config(why.to_owned()));
        }
        let directory = ClaimedDirectory::claim(data_dir)?;
        let (raft, _) = RaftNode::open(
            raft_config(config, id, data_dir, &BTreeMap::new()),
            Arc::new(RealDisk::new()),
            Arc::new(GrpcTransport::default()),
        )?;
        let mut retention = options.retention.per_node();
        let shares = shards.len().max(1);
        retention.feed_bytes /= shares;
        let identity = Identity {
            format: identity::FORMAT,
            cluster_id: config.cluster.id.clone(),
            node_id: id,
            shards: *config.cluster.shards.get_ref(),
        };
        let remember_bytes = config.remember_bytes() / shares;
        Ok(Self {
            raft,
            retention,
            remember_bytes,
            shards,
            map,
            finished: Mutex::default(),
            identity,
            directory,
            history: AtomicU64::new(0),
            first_node: nodes.into_keys().fold(id, u64::min),
            after_fence: 0,
            drill: false,
            predecessor: 0,
        })
    }

    /// Makes all new fences greater than `fence`.
    #[must_use]
    pub fn after_fence(self, fence: u64) -> Self {
        Self { after_fence: fence, ..self }
    }

    /// Marks the new cluster as a drill, which live edges and nodes ignore.
    #[must_use]
    pub fn drill(self, drill: bool) -> Self {
        Self { drill, ..self }
    }

    /// Names the cluster that was backed up, so that its clients follow to the new one.
    #[must_use]
    pub fn predecessor(self, cluster_uid: Option<NonZeroU64>) -> Self {
        Self { predecessor: cluster_uid.map_or(0, NonZeroU64::get), ..self }
    }

    /// Whether the new cluster places a replica of the shard on this node.
    #[must_use]
    pub fn hosts(&self, shard: u32) -> bool {
        self.shards.contains_key(&shard)
    }

    /// Starts restoring a shard. Every shard that the node hosts must be restored once.
    ///
    /// # Errors
    /// When the node does not host the shard, or the disk fails.
    pub async fn shard(&self, shard: u32) -> Result<RecordLoader<'_>, RestoreError> {
        if !self.hosts(shard) {
            return Err(RestoreError::Shard { shard, why: "it is on other nodes".to_owned() });
        }
        RecordLoader::new(self, shard).await
    }

    /// Stores the exported `metadata`, and lets the node start.
    ///
    /// # Errors
    /// When a shard is missing, the metadata is malformed, or the disk fails.
    pub fn finish(self, metadata: &[u8]) -> Result<(), RestoreError> {
        let Self { raft, shards, identity, directory, .. } = self;
        let is_missing = |shard: &u32| {
            raft.wal().next_index(groups::range_of(&self.map, *shard).start).is_none()
        };
        if let Some(shard) = shards.into_keys().find(is_missing) {
            return Err(RestoreError::Shard { shard, why: "it was not finished".to_owned() });
        }
        raft.close();
        let path = &directory.path;
        let history =
            record::restored(self.history.into_inner(), identity.node_id, self.first_node);
        // The metadata of release 0.5.0 has no origin, so the line begins at its cluster.
        let origin_uid = match exported_origin(metadata) {
            0 => self.predecessor,
            exported => exported,
        };
        let history =
            pb::History { after_fence: self.after_fence, drill: self.drill, origin_uid, ..history };
        seed_metadata(path, metadata)
            .and_then(|()| map_file::save(path, &self.map))
            .and_then(|()| record::save(path, &history))
            .and_then(|()| identity.claim(path).map_err(std::io::Error::other))
            .map_err(|source| RestoreError::Directory { path: path.clone(), source })?;
        directory.release()
    }

    /// Records a shard's last entry, and creates its group once all its shards are there.
    pub(super) async fn finish_shard(
        &self,
        shard: u32,
        backup_id: &str,
        last: pb::BackupEntry,
    ) -> Result<(), RestoreError> {
        let shards = groups::range_of(&self.map, shard);
        let lasts = {
            let mut finished = self.finished.lock();
            finished.insert(shard, last);
            Vec::from_iter(finished.range(shards.clone()).map(|(_, last)| last.clone()))
        };
        if lasts.len() == shards.len() {
            self.raft.seed(shards.start, &self.seed(shard, backup_id, &lasts)).await?;
        }
        Ok(())
    }

    /// The start of a new group, after the last entries of its shards, whose logs may have
    /// differed.
    fn seed(&self, shard: u32, backup_id: &str, lasts: &[pb::BackupEntry]) -> Seed {
        let voters = self.shards[&shard].clone();
        let mut id = Context::new(&SHA256);
        id.update(backup_id.as_bytes());
        id.update(if self.drill { b" drill" } else { b"" });
        let mut term = 0;
        let mut index = 0;
        for last in lasts {
            id.update(&last.encode_length_delimited_to_vec());
            term = last.term.max(term);
            index = last.index.max(index);
        }
        for (node, address) in &voters {
            id.update(format!("{node} {address}\n").as_bytes());
        }
        let id = Bytes::copy_from_slice(id.finish().as_ref());
        let mut seed = Seed::new(id, term + SKIPPED_TERMS, index + SKIPPED_INDEXES, voters);
        seed.shards = lasts.len() as u32;
        seed
    }
}
