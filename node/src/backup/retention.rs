//! Keeps the log that a live archiver or a running backup has not stored yet.
//!
//! Every replica reads the archiver's position from the metadata, so the log is also kept across
//! leader changes and restarts.

use std::sync::Arc;
use std::time::Duration;

use actors::clock::Clock;
use proto::pb;
use raft::wal::Wal;
use tracing::warn;

use super::Records;
use crate::config::{Config, StartOptions};
use crate::data_dir::disk::DiskSpace;
use crate::history::Histories;
use crate::metadata::Metadata;
use crate::shards::{Shard, ShardTable};

/// Decides how much of the log a snapshot may purge.
pub(crate) struct ArchiveRetention {
    pub(crate) shards: ShardTable,
    pub(crate) metadata: Metadata,
    pub(crate) history: Arc<Histories>,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) wal: Wal,
    pub(crate) disk: Arc<DiskSpace>,
    /// See [`Self::max_segments`].
    pub(crate) max_segments: u64,
}

impl ArchiveRetention {
    /// The size of the WAL up to which it is kept for an archiver.
    pub(crate) fn max_segments(config: &Config, options: &StartOptions) -> u64 {
        let usual_mib = 2 * u64::from(*config.storage.snapshot_after_mib.get_ref());
        let segment_mib = u64::from(*config.storage.segment_mib.get_ref());
        match u64::from(options.retention.archive_mib) {
            0 => 0,
            extra_mib => (usual_mib + extra_mib).div_ceil(segment_mib),
        }
    }

    fn records(&self) -> Records {
        Records::read(&self.metadata.state()).without_archives_before(self.history.id())
    }

    fn now_ms(&self) -> u64 {
        self.shards.now(&*self.clock).as_unix_ms()
    }

    /// Snapshots a shard's group, and purges the log that neither it nor an archiver needs. Returns
    /// the index, or `None` if the replica has stopped or `timeout` per shard is up.
    pub(crate) async fn write_snapshot(&self, shard: &Shard, timeout: Duration) -> Option<u64> {
        let timeout = timeout * shard.replica.shards().len() as u32;
        shard.replica.write_snapshot_keeping(timeout, || self.first_kept(shard)).await.ok()
    }

    /// Whether a live archiver has yet to reach the split that created a shard's group.
    pub(crate) fn archive_predates_split(&self, Shard { replica, .. }: &Shard) -> bool {
        let needed = || self.records().first_needed(replica.shard(), self.now_ms());
        replica.split_index() > 0 && needed().is_some_and(|index| index <= replica.split_index())
    }

    /// The shards whose local log continues where a live archiver has stopped, ascending.
    pub(crate) fn unarchived_shards(&self) -> Vec<u32> {
        let records = self.records();
        let now_ms = self.now_ms();
        let continues = |Shard { replica, .. }: &Shard| {
            records.first_needed(replica.shard(), now_ms).is_some_and(|needed| {
                let status = replica.status();
                (status.purged_index..=status.applied_index).contains(&needed)
            })
        };
        self.shards.local().iter().filter(|it| continues(it)).map(|it| it.replica.shard()).collect()
    }

    /// How close the node is to the two limits at which it stops keeping the log for an archiver.
    pub(crate) fn resources(&self) -> impl Iterator<Item = pb::ResourceUse> + use<> {
        let records = self.records();
        let now_ms = self.now_ms();
        let log = records.first_needed(0, now_ms).map(|_| pb::ResourceUse {
            resource: pb::Resource::ArchiveRetention.into(),
            used: self.wal.stats().segments as u64,
            limit: self.max_segments,
            ..Default::default()
        });
        log.into_iter().chain(records.keep_log_use(now_ms))
    }

    /// The log also has the earlier entries of shards that were split off.
    fn first_kept(&self, Shard { replica, .. }: &Shard) -> Option<u64> {
        let records = self.records();
        let now_ms = self.now_ms();
        let needed_for = |shard| {
            let last_index = replica.last_index_for(shard)?;
            records.first_needed(shard, now_ms).filter(|&index| index <= last_index)
        };
        let for_backup = records.has_running_backup(now_ms).then_some(0);
        let needed = (0..self.shards.count()).filter_map(needed_for).chain(for_backup).min()?;
        let shard = replica.group();
        if self.wal.stats().segments as u64 > self.max_segments {
            warn!(shard, "the log is not kept for the archiver: it exceeds retention.archive_mib");
            return None;
        }
        if self.disk.status().is_some_and(|disk| disk.low) {
            warn!(shard, "the log is not kept for the archiver: disk space is low");
            return None;
        }
        Some(needed)
    }
}
