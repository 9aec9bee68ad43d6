//! What a node keeps for all its groups: the write-ahead log, the snapshot store, the links to peers.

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
use crate::election::startup_lease::{self, StartupLease};
use crate::group::Replica;
use crate::group::recovery::RecoveryMarker;
use crate::log::codec;
use crate::log::store::{LogStore, slot};
use crate::machine::{Machine, StateMachine};
use crate::mutant::{Mutant, planted};
use crate::network::Transport;
use crate::network::client::{GroupNetwork, Links};
use crate::network::peer::PeerHandler;
use crate::network::thrifty_replication::ThriftyQuorum;
use crate::snapshot::{MemSnapshots, REBUILDING, ShardSnapshots, SnapshotError, SnapshotStore};
use crate::wal::{Drive, FlushFailed, GroupId, Options, QUARANTINED, Recovery, Wal, WalError};

/// Why a node's log could not be opened.
#[derive(Debug, Error)]
pub enum OpenError {
    /// The write-ahead log refused.
    #[error(transparent)]
    Wal(#[from] WalError),
    /// The write-ahead log could not write.
    #[error(transparent)]
    Flush(#[from] FlushFailed),
    /// The snapshot store failed.
    #[error(transparent)]
    Snapshot(#[from] SnapshotError),
    /// openraft refused.
    #[error("shard {group} could not start: {why}")]
    Group {
        /// The shard.
        group: GroupId,
        /// What openraft said.
        why: String,
    },
    /// The snapshots are damaged or gone, the log before them was purged, and there is no other node that has what they
    /// had.
    #[error(
        "the snapshots of shard {group} cannot be read, and there is no other node to give them back"
    )]
    Lost {
        /// The shard.
        group: GroupId,
    },
    /// The data directory could not be made.
    #[error("the data directory {path} cannot be used: {source}")]
    Directory {
        /// The directory.
        path: PathBuf,
        /// What the system said.
        source: std::io::Error,
    },
}

impl OpenError {
    /// What the operator can do, where there is something to say.
    #[must_use]
    pub fn hint(&self) -> Option<&'static str> {
        match self {
            Self::Wal(error) => Some(error.hint()),
            Self::Flush(FlushFailed::Stopped(error)) => Some(error.hint()),
            Self::Directory { .. } => {
                Some("check who may write there, and whether the disk is full")
            }
            Self::Lost { .. } => Some(
                "nothing has been deleted, and a damaged store lies beside `snapshots`: put a copy of the data directory in \
                 its place, or an empty one to begin without what was there",
            ),
            Self::Snapshot(_) => Some(
                "check the disk; where it cannot read the file any more and there are other nodes, move the folder \
                 `snapshots` away: they give back what it had",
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

/// What all groups of a node share.
pub struct RaftNode<M: Machine> {
    config: RaftConfig,
    wal: Wal,
    /// Of every shard, in the order of their numbers.
    snapshots: Vec<ShardSnapshots>,
    links: Arc<Links>,
    handler: Arc<PeerHandler<M>>,
    /// When it began to open. Heartbeats of all replicas are counted from here.
    started_at: Instant,
}

impl<M: Machine> RaftNode<M> {
    /// Opens the write-ahead log (recovering it), and reads the snapshots of all shards. A damaged snapshot store is
    /// moved aside, and every shard starts from its log, or from its peers where that was purged. A log that is damaged
    /// before its end is never cut: it is put aside, and the peers give back what it had. Without peers it is an error.
    ///
    /// # Errors
    /// When either cannot be opened.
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

    /// As [`RaftNode::open`], for a simulator: the records of snapshots are in memory, and somebody else drives the
    /// write-ahead log ([`Wal::queued`], [`Wal::step`]).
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
        // First: whether a snapshot can be used depends on where the log begins.
        (0..config.shards).try_for_each(|n| LogStore::new(wal.clone(), n).complete_purge())?;
        let snapshots = snapshots(&|store| {
            let shards = 0..config.shards;
            shards.map(|group| store.shard(group, |last| reaches(&wal, group, last))).collect()
        })?;
        let links = Links::new(config.cluster_id.clone(), config.node_id, transport);
        let handler = PeerHandler::new(config.cluster_id.clone(), config.node_id);
        Ok((Self { config, wal, snapshots, links, handler, started_at }, recovery))
    }

    /// Answers peers; mount it where they call.
    #[must_use]
    pub fn peers(&self) -> Arc<PeerHandler<M>> {
        Arc::clone(&self.handler)
    }

    /// The node's write-ahead log.
    #[must_use]
    pub fn wal(&self) -> &Wal {
        &self.wal
    }

    /// The snapshots of one shard as they lie on disk, for the machine to read records from.
    ///
    /// # Panics
    /// When the node has no such shard: see [`RaftConfig::shards`].
    #[must_use]
    pub fn snapshots(&self, group: GroupId) -> ShardSnapshots {
        self.snapshots[group as usize].clone()
    }

    /// Starts the replica of one shard. Its machine is restored from the newest snapshot that checks and
    /// the log after it before this returns.
    ///
    /// A replica whose snapshots are damaged or gone although its log was purged starts empty. A
    /// replica that may have forgotten what it acknowledged takes no part in elections until it has it
    /// again.
    ///
    /// # Errors
    /// When the log cannot be replayed. When a shard's only replica would start empty.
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
        let startup_lease = StartupLease::of(&log, &self.config, self.started_at);
        let config = self.config.openraft(group, may_vote && !startup_lease.is_active()).validate();
        let config = config.map_err(|e| failed(e.to_string()))?;
        self.links.connect(&self.config.peers);
        let (links, ack_reuse_window) = (Arc::clone(&self.links), self.config.ack_reuse_window());
        let peers: Vec<u64> = self.config.peers.keys().copied().collect();
        let quorum = Arc::new(ThriftyQuorum::of(group, &peers));
        let network = GroupNetwork { links, group, log: log.clone(), ack_reuse_window, quorum };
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
        let replica =
            Replica::new(group, raft, log, snapshots, &self.config, may_vote, startup_lease);
        tokio::spawn(startup_lease::release(replica.clone(), timing.step));
        if !may_vote {
            let (links, peers) = (Arc::clone(&self.links), self.config.peers.clone());
            tokio::spawn(marker.recover(replica.clone(), links, peers));
        }
        let timeout = self.config.election_timeout_max;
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
pub(crate) mod tests;
