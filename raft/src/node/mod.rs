//! Resources shared by a node's groups: the WAL, the snapshot store and the peer links.

use std::path::PathBuf;
use std::sync::Arc;

use thiserror::Error;
use tokio::time::Instant;
use tracing::{info, warn};

use crate::config::RaftConfig;
use crate::disk::Disk;
use crate::election::check_quorum::check_quorum;
use crate::election::fast_failover::{FailoverTiming, campaign_on_disconnect};
use crate::election::heartbeat_ticker::tick_heartbeats;
use crate::election::lease::LeaseGrants;
use crate::election::startup_lease::{self, StartupLease};
use crate::group::recovery::RecoveryMarker;
use crate::group::{NodeContext, Replica};
use crate::log::codec;
use crate::log::store::{LogStore, slot};
use crate::machine::{Machine, StateMachine};
use crate::mutant::{Mutant, planted};
use crate::network::Transport;
use crate::network::client::{GroupNetwork, Links};
use crate::network::peer::PeerHandler;
use crate::network::settings::PeerSettings;
use crate::network::thrifty_replication::ThriftyQuorum;
use crate::snapshot::{MemSnapshots, REBUILDING, ShardSnapshots, SnapshotError, SnapshotStore};
use crate::wal::{Drive, FlushFailed, GroupId, Options, QUARANTINED, Recovery, Wal, WalError};

/// Why a node's log could not be opened.
#[derive(Debug, Error)]
pub enum OpenError {
    /// The write-ahead log could not be opened.
    #[error(transparent)]
    Wal(#[from] WalError),
    /// The write-ahead log could not write.
    #[error(transparent)]
    Flush(#[from] FlushFailed),
    /// The snapshot store failed.
    #[error(transparent)]
    Snapshot(#[from] SnapshotError),
    /// openraft could not start the group.
    #[error("shard {group} could not start: {why}")]
    Group {
        /// The shard.
        group: GroupId,
        /// openraft's error message.
        why: String,
    },
    /// No snapshot is usable, the log was purged, and there is no peer to rebuild from.
    #[error("the snapshots of shard {group} cannot be read, and there is no peer to recover from")]
    Lost {
        /// The shard.
        group: GroupId,
    },
    /// The data directory could not be created.
    #[error("the data directory {path} cannot be used: {source}")]
    Directory {
        /// The directory.
        path: PathBuf,
        /// The I/O error.
        source: std::io::Error,
    },
}

impl OpenError {
    /// A suggested action for the operator, if there is one.
    #[must_use]
    pub fn hint(&self) -> Option<&'static str> {
        match self {
            Self::Wal(error) => Some(error.hint()),
            Self::Flush(FlushFailed::Stopped(error)) => Some(error.hint()),
            Self::Directory { .. } => Some("check the directory's permissions and free disk space"),
            Self::Lost { .. } => Some(
                "nothing has been deleted, and any quarantined store is next to `snapshots`; \
                 restore the data directory from a backup, or use an empty one to start without \
                 the data",
            ),
            Self::Snapshot(error) if error.is_unsupported_format() => {
                Some("run the Seatgrid version that wrote these snapshots")
            }
            Self::Snapshot(_) => Some(
                "check the disk; if the file is unreadable and the node has peers, move the \
                 `snapshots` directory away to rebuild it from them",
            ),
            Self::Flush(_) | Self::Group { .. } => None,
        }
    }
}

/// Reads the snapshots of all shards of a store.
type ReadAll<'a> = &'a dyn Fn(&SnapshotStore) -> Result<Vec<ShardSnapshots>, SnapshotError>;

/// Whether the log of a group reaches back to a snapshot: nothing between the two has been purged.
fn reaches(wal: &Wal, group: GroupId, snapshot: Option<u64>) -> bool {
    let first = wal.first_last(group).map(|(first, _)| first);
    let purged = wal.meta(group, slot::PURGED);
    let purged = purged.and_then(|bytes| codec::decode_log_id(&bytes).ok()).map(|id| id.index);
    purged <= snapshot || first.is_some_and(|first| Some(first) <= snapshot)
}

/// The storage and peer links shared by all groups of a node.
pub struct RaftNode<M: Machine> {
    config: RaftConfig,
    wal: Wal,
    /// Indexed by shard id.
    snapshots: Vec<ShardSnapshots>,
    links: Arc<Links>,
    handler: Arc<PeerHandler<M>>,
    /// When opening began. The heartbeats of all replicas are aligned to this instant.
    started_at: Instant,
}

impl<M: Machine> RaftNode<M> {
    /// Opens and recovers the WAL, and loads the snapshots of all shards.
    ///
    /// A damaged snapshot store is quarantined; each shard then starts from its log, or from its
    /// peers if the log was purged. A WAL damaged before its tail is never truncated: it is
    /// quarantined and rebuilt from peers, or is an error if there are none.
    ///
    /// # Errors
    /// When either store cannot be opened or has an unsupported format.
    pub fn open(
        config: RaftConfig,
        disk: Arc<dyn Disk>,
        transport: Arc<dyn Transport>,
    ) -> Result<(Self, Recovery), OpenError> {
        let path = config.data_dir.join("snapshots");
        let snapshots = |read: ReadAll<'_>| {
            let (_, snapshots, opened) = SnapshotStore::open_and_read(&path, read)?;
            info!(?opened, "opened the snapshot store");
            Ok(snapshots)
        };
        Self::assemble(config, disk, transport, Drive::Threads, snapshots)
    }

    /// Like [`RaftNode::open`], for a simulator: snapshot records are in memory, and the caller
    /// drives the WAL with [`Wal::queued`] and [`Wal::step`].
    ///
    /// # Errors
    /// As [`RaftNode::open`].
    pub fn open_simulated(
        config: RaftConfig,
        disk: Arc<dyn Disk>,
        transport: Arc<dyn Transport>,
        trees: MemSnapshots,
    ) -> Result<(Self, Recovery), OpenError> {
        let (path, files) = (config.data_dir.join("snapshots"), Arc::clone(&disk));
        let snapshots = |read: ReadAll<'_>| read(&SnapshotStore::in_memory(trees, files, &path));
        Self::assemble(config, disk, transport, Drive::ByHand, snapshots)
    }

    fn assemble(
        config: RaftConfig,
        disk: Arc<dyn Disk>,
        transport: Arc<dyn Transport>,
        drive: Drive,
        snapshots: impl FnOnce(ReadAll<'_>) -> Result<Vec<ShardSnapshots>, SnapshotError>,
    ) -> Result<(Self, Recovery), OpenError> {
        let (started_at, dir) = (Instant::now(), &config.data_dir);
        disk.create_dir_all(dir)
            .map_err(|source| OpenError::Directory { path: dir.clone(), source })?;
        let options = Options {
            segment_bytes: config.wal_segment_bytes,
            cache_bytes: config.wal_cache_bytes,
            spare_segments: config.wal_spare_segments,
            drive,
            put_damage_aside: !config.peers.is_empty(),
            ..Options::default()
        };
        let (wal, recovery) = Wal::open(disk, &dir.join("wal"), options)?;
        if let Some(why) = &recovery.damage {
            warn!(%why, "{QUARANTINED}");
        }
        if recovery.has_past {
            (0..config.shards).try_for_each(|n| RecoveryMarker::of(&wal, n).note_loss())?;
        }
        // Must come first: whether a snapshot is usable depends on where the log begins.
        (0..config.shards).try_for_each(|n| LogStore::new(wal.clone(), n).complete_purge())?;
        let snapshots = snapshots(&|store| {
            let shards = 0..config.shards;
            shards.map(|group| store.shard(group, |last| reaches(&wal, group, last))).collect()
        })?;
        let (cluster_id, settings) = (&config.cluster_id, PeerSettings::of(&config));
        let links =
            Links::with_settings(cluster_id.clone(), config.node_id, transport, settings.clone());
        let handler = PeerHandler::with_settings(cluster_id.clone(), config.node_id, settings);
        Ok((Self { config, wal, snapshots, links, handler, started_at }, recovery))
    }

    /// Sets the highest cluster version that this node supports; the default and minimum is 1.
    /// Call it before [`RaftNode::start`]. This crate only reports the number to leaders; see
    /// [`Replica::supported_version`].
    #[must_use]
    pub fn with_supported_version(self, version: u32) -> Self {
        self.handler.set_supported_version(version);
        self
    }

    /// The handler to serve on the peer port.
    #[must_use]
    pub fn peers(&self) -> Arc<PeerHandler<M>> {
        Arc::clone(&self.handler)
    }

    /// The node's write-ahead log.
    #[must_use]
    pub fn wal(&self) -> &Wal {
        &self.wal
    }

    /// The stored snapshots of one shard, from which its machine reads records.
    ///
    /// # Panics
    /// When the node has no such shard; see [`RaftConfig::shards`].
    #[must_use]
    pub fn snapshots(&self, group: GroupId) -> ShardSnapshots {
        self.snapshots[group as usize].clone()
    }

    /// Starts the replica of one shard. Before this returns, its machine is restored from the
    /// newest valid snapshot and the log.
    ///
    /// A replica with a purged log and no usable snapshot starts empty. A replica that may have
    /// lost acknowledged data does not vote until it has caught up.
    ///
    /// # Errors
    /// When the log cannot be replayed, or a shard's only replica would start empty.
    pub async fn start(
        &self,
        group: GroupId,
        machine: Arc<M>,
        snapshots: ShardSnapshots,
    ) -> Result<Replica<M>, OpenError> {
        let marker = RecoveryMarker::of(&self.wal, group);
        if marker.needs_rebuild(&snapshots) {
            if self.config.peers.is_empty() {
                return Err(OpenError::Lost { group });
            }
            warn!(shard = group, "{REBUILDING}");
            snapshots.clear()?;
            marker.reset()?;
        }
        let may_vote = marker.is_intact() || planted(Mutant::VotesWithoutMemory);
        let failed = |why: String| OpenError::Group { group, why };
        let log = LogStore::new(self.wal.clone(), group);
        let startup_lease = StartupLease::open(&log, &self.config, self.started_at)?;
        let config = self.config.openraft(group, may_vote && !startup_lease.is_active()).validate();
        let config = config.map_err(|e| failed(e.to_string()))?;
        self.links.connect(&self.config.peers);
        let (links, ack_reuse_window) = (Arc::clone(&self.links), self.config.ack_reuse_window());
        let peers: Vec<u64> = self.config.peers.keys().copied().collect();
        let quorum = Arc::new(ThriftyQuorum::of(group, &peers));
        let timeout = self.config.election_timeout_max;
        let grants = Arc::new(LeaseGrants::new(timeout));
        let network = GroupNetwork {
            links,
            group,
            log: log.clone(),
            ack_reuse_window,
            quorum,
            grants: Arc::clone(&grants),
        };
        if let Some(last) = snapshots.current().and_then(|view| view.manifest().last) {
            let agreed = log.reconcile_with_snapshot(codec::log_id_from_wire(last)).await;
            agreed.map_err(|e| failed(e.to_string()))?;
        }
        let state_machine = StateMachine::new(machine, snapshots.clone());
        let node_id = self.config.node_id;
        let raft =
            openraft::Raft::new(node_id, Arc::new(config), network, log.clone(), state_machine)
                .await
                .map_err(|e| failed(e.to_string()))?;
        let timing = FailoverTiming::of(&self.config);
        let supported_version = self.handler.supported_version();
        let node =
            NodeContext { config: &self.config, links: &self.links, grants, supported_version };
        let replica = Replica::new(group, raft, log, snapshots, node, may_vote, startup_lease);
        tokio::spawn(startup_lease::release(replica.clone(), timing));
        if !may_vote {
            let (links, peers) = (Arc::clone(&self.links), self.config.peers.clone());
            tokio::spawn(marker.recover(replica.clone(), links, peers, timeout));
        }
        tokio::spawn(check_quorum(replica.clone(), timeout));
        tokio::spawn(tick_heartbeats(replica.clone(), self.config.heartbeat, self.started_at));
        tokio::spawn(campaign_on_disconnect(replica.clone(), self.links.disconnects(), timing));
        self.handler.add(replica.clone());
        Ok(replica)
    }

    /// Ends the streams of peers, then flushes and closes the write-ahead log.
    pub fn close(self) {
        self.handler.close();
        self.wal.close();
    }
}

#[cfg(test)]
pub(crate) mod test_cluster;
#[cfg(test)]
pub(crate) mod tests;
