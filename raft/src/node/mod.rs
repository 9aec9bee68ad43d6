//! Resources shared by a node's groups: the WAL, the snapshot store and the peer links.

#[cfg(feature = "mutants")]
mod planted;
mod replicas;
pub(crate) mod retained;
mod scrub;
mod unsafe_recovery;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::path::PathBuf;
use std::sync::Arc;

pub use replicas::ReplicaOrigin;
pub use scrub::{Pace, StorePart};
use tokio::time::Instant;
use tracing::{info, warn};
pub use unsafe_recovery::{RecoveryAction, RecoveryMode, RecoveryPlan};

use crate::config::RaftConfig;
pub use crate::damage::DamageCounts;
use crate::disk::Disk;
use crate::election::heartbeat_ticker::HeartbeatTicker;
pub use crate::error::OpenError;
use crate::log::marker::RecoveryMarker;
use crate::log::slots::{self, CHECKED};
use crate::log::store::{LogStore, slot};
use crate::log::{codec, range};
use crate::machine::Machine;
use crate::network::peer::PeerHandler;
use crate::snapshot::{MemSnapshots, ShardSnapshots, SnapshotError, SnapshotStore, unopened};
use crate::transport::Transport;
use crate::transport::links::Links;
use crate::transport::probe::WallClock;
use crate::transport::settings::PeerSettings;
use crate::transport::version::OldestRelease;
use crate::wal::{Drive, GroupId, Options, QUARANTINED, Recovery, Wal};

/// Reads the snapshots of all shards of a store.
type ReadAll<'a> = &'a dyn Fn(&SnapshotStore) -> Result<Vec<ShardSnapshots>, SnapshotError>;

/// Whether the log of a group reaches back to a snapshot: nothing between the two has been purged.
fn reaches(wal: &Wal, group: GroupId, snapshot: Option<u64>) -> bool {
    let first = wal.first_last(group).map(|(first, _)| first);
    let purged = wal.meta(group, slot::PURGED);
    let purged = purged.map(|bytes| codec::decode_log_id(&bytes).expect(CHECKED).index);
    purged <= snapshot || first.is_some_and(|first| Some(first) <= snapshot)
}

/// The storage and peer links shared by all groups of a node. Clones share them.
pub struct RaftNode<M: Machine> {
    config: Arc<RaftConfig>,
    wal: Wal,
    /// Indexed by shard id.
    groups: Arc<[GroupSlot]>,
    links: Arc<Links>,
    handler: Arc<PeerHandler<M>>,
    ticker: Arc<HeartbeatTicker<M>>,
    /// When opening began.
    started_at: Instant,
}

/// What a node keeps for a group, whether or not it hosts a replica.
struct GroupSlot {
    snapshots: ShardSnapshots,
    /// Held while the replica is started or removed.
    lifecycle: tokio::sync::Mutex<()>,
}

impl<M: Machine> Clone for RaftNode<M> {
    fn clone(&self) -> Self {
        Self {
            config: Arc::clone(&self.config),
            wal: self.wal.clone(),
            groups: Arc::clone(&self.groups),
            links: Arc::clone(&self.links),
            handler: Arc::clone(&self.handler),
            ticker: Arc::clone(&self.ticker),
            started_at: self.started_at,
        }
    }
}

impl<M: Machine> RaftNode<M> {
    /// Opens and recovers the WAL, and loads the snapshots of all shards.
    ///
    /// A damaged snapshot store is quarantined; each shard then starts from its log, or from its
    /// peers if the log was purged. A WAL damaged before its tail is never truncated: it is
    /// quarantined and rebuilt from peers, or is an error if there are none. Before a rebuild
    /// discards a replica's log and snapshots, both stores are copied to `retained-N`.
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
        let (node, recovery) = Self::assemble(config, disk, transport, Drive::Threads, snapshots)?;
        let dir = &node.config.data_dir;
        let groups = node.groups_to_rebuild()?;
        node.release_finished_rebuilds()?;
        let keep = || {
            retained::keep(dir, &node.wal, &groups).and_then(|()| unopened::discard(&path, true))
        };
        if groups.is_empty() { Ok(()) } else { keep() }.map_err(|error| {
            let why = format!("cannot copy its data before a rebuild from the peers: {error}");
            OpenError::Directory {
                path: dir.clone(),
                source: std::io::Error::new(error.kind(), why),
            }
        })?;
        Ok((node, recovery))
    }

    /// Deletes the copies of the rebuilds that ended just before a crash.
    fn release_finished_rebuilds(&self) -> Result<(), OpenError> {
        for shards in self.local_groups() {
            let group = shards.start;
            let marker = RecoveryMarker::of(&self.wal, group);
            let has_its_data = marker.is_intact() && !marker.needs_rebuild(&self.stores(shards)?);
            // An unsafe recovery declares a replica intact, and the copy may have more than it has.
            let was_forced = self.wal.meta(group, slot::FORCED).is_some();
            if has_its_data && !was_forced {
                retained::release_or_warn(&self.config.data_dir, group);
            }
        }
        Ok(())
    }

    /// The groups that will discard their data when they start.
    fn groups_to_rebuild(&self) -> Result<Vec<GroupId>, OpenError> {
        let mut groups = Vec::new();
        for shards in self.local_groups() {
            let group = shards.start;
            let is_sole_voter = LogStore::new(self.wal.clone(), group).is_sole_voter();
            if RecoveryMarker::of(&self.wal, group).needs_rebuild(&self.stores(shards)?)
                && !is_sole_voter.unwrap_or(self.config.peers.is_empty())
            {
                groups.push(group);
            }
        }
        Ok(groups)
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
        let path = config.data_dir.join("snapshots");
        let files = Arc::clone(&disk);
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
        let started_at = Instant::now();
        let dir = &config.data_dir;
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
        slots::check_all(&wal, config.shards)?;
        if recovery.has_past {
            (0..config.shards).try_for_each(|n| RecoveryMarker::of(&wal, n).note_loss())?;
        }
        // Must come first: whether a snapshot is usable depends on where the log begins.
        (0..config.shards).try_for_each(|n| LogStore::new(wal.clone(), n).complete_purge())?;
        let ranges = range::all(&wal, config.shards);
        let snapshots = snapshots(&|store| {
            let shards = ranges.iter().flat_map(|it| (it.first..it.end).map(|n| (it.first, n)));
            let stand_in = M::RECORDS.stand_in;
            let open = |(group, n)| store.shard_or(n, |last| reaches(&wal, group, last), stand_in);
            shards.map(open).collect()
        })?;
        for range in ranges {
            let stores = &snapshots[range.first as usize..range.end as usize];
            RecoveryMarker::of(&wal, range.first).complete_removal(stores)?;
        }
        let slot = |snapshots| GroupSlot { snapshots, lifecycle: tokio::sync::Mutex::default() };
        let groups = snapshots.into_iter().map(slot).collect();
        let cluster_id = &config.cluster_id;
        let settings = PeerSettings::of(&config);
        let links =
            Links::with_settings(cluster_id.clone(), config.node_id, transport, settings.clone());
        let handler = PeerHandler::with_settings(cluster_id.clone(), config.node_id, settings);
        handler.links.get_or_init(|| Arc::downgrade(&links));
        links.set_addresses(config.peers.clone());
        let config = Arc::new(config);
        let ticker = HeartbeatTicker::new(Arc::clone(&config), &links);
        Ok((Self { config, wal, groups, links, handler, ticker, started_at }, recovery))
    }

    /// Sets the highest cluster version that this node supports; the default and minimum is 1.
    /// Call it before [`RaftNode::start`]. This crate only reports the number to leaders; see
    /// [`crate::Replica::supported_version`].
    #[must_use]
    pub fn with_supported_version(self, version: u32) -> Self {
        self.handler.set_supported_version(version);
        self
    }

    /// Refuses the peers that report a lower cluster version than `oldest` supports: they get no
    /// entries, and their requests are rejected. Call it before [`RaftNode::start`].
    #[must_use]
    pub fn with_oldest_release(self, oldest: OldestRelease) -> Self {
        self.links.oldest_release.get_or_init(|| oldest);
        self
    }

    /// Reports this wall clock, in Unix milliseconds, to the peers; see [`crate::QuorumTime`].
    #[must_use]
    pub fn with_wall_clock(self, now_ms: impl Fn() -> u64 + Send + Sync + 'static) -> Self {
        self.handler.wall_clock.get_or_init(|| WallClock(Arc::new(now_ms)));
        self
    }

    /// Replaces the address book, which starts as [`RaftConfig::peers`]. A link redials when its
    /// peer's address changes. A member without an entry is dialled at the address that it had when
    /// it joined the group.
    pub fn set_addresses(&self, peers: BTreeMap<u64, String>) {
        self.links.set_addresses(peers);
    }

    /// Replaces [`RaftConfig::cluster_id`] in messages. Peers with another id are refused.
    pub fn set_cluster_id(&self, cluster_id: String) {
        self.links.cluster_id.lock().clone_from(&cluster_id);
        *self.handler.cluster_id.write() = cluster_id;
    }

    /// Limits the total rate at which this node sends snapshots. 0, the default, is unlimited.
    pub fn set_snapshot_rate(&self, bytes_per_second: u64) {
        self.links.snapshot_throttle.set_rate(bytes_per_second);
    }

    /// Sets the free disk space that a repair or a received snapshot must not use up.
    pub fn set_disk_reserve(&self, bytes: u64) {
        self.groups[0].snapshots.set_disk_reserve(bytes);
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
        self.groups[group as usize].snapshots.clone()
    }

    /// The files that hold the node's data now. They change as segments and snapshots come and go.
    #[doc(hidden)]
    #[must_use]
    pub fn data_files(&self) -> BTreeSet<PathBuf> {
        let snapshots = self.groups.iter().flat_map(|slot| slot.snapshots.files());
        self.wal.segment_paths().into_iter().chain(snapshots).collect()
    }

    /// The peers that have a link.
    #[cfg(test)]
    pub(crate) fn linked(&self) -> Vec<u64> {
        self.links.linked()
    }

    fn stores(&self, shards: Range<u32>) -> Result<Vec<ShardSnapshots>, OpenError> {
        shards.map(|shard| Ok(self.slot(shard)?.snapshots.clone())).collect()
    }

    fn slot(&self, group: GroupId) -> Result<&GroupSlot, OpenError> {
        let why = || format!("the cluster has {} shards", self.config.shards);
        self.groups.get(group as usize).ok_or_else(|| OpenError::Group { group, why: why() })
    }

    /// Ends the streams of peers, then flushes and closes the write-ahead log, for all clones.
    pub fn close(self) {
        self.handler.close();
        self.wal.close();
    }
}

#[cfg(test)]
mod cluster_tests;
#[cfg(test)]
mod fault_tests;
#[cfg(test)]
mod stored_tests;
#[cfg(test)]
pub(crate) mod test_cluster;
#[cfg(test)]
pub(crate) mod tests;
