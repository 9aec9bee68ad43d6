//! What a replica does when its group splits.
//!
//! The new group continues the parent's log after the split entry, so a shard's indexes have no
//! gap. Its first snapshot is durable before the parent's range shrinks. After a crash in between,
//! the parent replays the entry and forks again.
//!
//! A damaged shard may be unable to write that snapshot. The replica then waits until its peers
//! have the new group, and starts that without snapshots. It is rebuilt there before it votes.

use std::io;
use std::ops::Range;
use std::time::Duration;

use futures::future::join_all;
use mutants::{SplitMutant, hook};
use proto::pb::{GroupRange, GroupSplit};
use tracing::{info, warn};

use super::adapter::Machines;
use super::snapshots::manifest_at;
use crate::error::Stopped;
use crate::log::codec;
use crate::log::forced::Forced;
use crate::log::store::begin_after;
use crate::snapshot::SnapshotWriter;
use crate::types::{LogId, Membership};

/// Terms that a new group skips. Clients then prefer its leader to the one that a lagging replica
/// of the parent reports.
const SKIPPED_TERMS: u64 = 100;

/// How often a split that damage has blocked checks whether it can go on.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

impl Machines {
    /// Applies a split entry. It has no effect during a membership change.
    pub(super) async fn fork(
        &self,
        at: u32,
        entry: LogId,
        membership: &Membership,
    ) -> io::Result<()> {
        hook!(let entry = super::planted::restart_indexes(entry));
        let ids = self.shards.ids();
        let mut ops = begin_after(entry, entry.leader_id.term + SKIPPED_TERMS, membership);
        ops.extend(Forced::inherit(&self.shards.wal, ids.start, entry, membership));
        if at <= ids.start || at >= ids.end {
            hook!(super::planted::fork_again(&self.shards, at, ops));
            return Ok(());
        }
        let is_moving = membership.get_joint_config().len() > 1
            || membership.non_write_voter_ids().next().is_some();
        if is_moving && !SplitMutant::SplitsDuringMove.is_planted() {
            return Ok(());
        }
        let split =
            GroupSplit { first: at, end: ids.end, entry: Some(codec::log_id_to_wire(entry)) };
        while let Err(error) = self.store_shards(at..ids.end, entry, membership).await {
            if !self.has_damage(at..ids.end) {
                return Err(error);
            }
            warn!(group = ids.start, %error, "a split waits for a damaged shard");
            if self.peers_can_replace(at..ids.end).await? {
                let _write_locks = self.lock_from(at).await?;
                // The log begins after a snapshot that is missing, so the new group is rebuilt.
                self.shards.give_up(split, ops).await?;
                info!(group = ids.start, new_group = at, "split a group without its damaged data");
                return Ok(());
            }
        }
        self.shards.forked.lock().push(at..ids.end);
        self.shards.give_up(split, ops).await?;
        info!(group = ids.start, new_group = at, index = entry.index, "split a group");
        Ok(())
    }

    /// Writes the first snapshots of a new group. A failure cancels none, so that they can be
    /// written again.
    async fn store_shards(
        &self,
        shards: Range<u32>,
        entry: LogId,
        membership: &Membership,
    ) -> io::Result<()> {
        let store = async |shard| {
            let manifest = manifest_at(entry, membership);
            hook!(return super::planted::store_no_records(self, shard, &manifest).await);
            let writer = self.begin(shard).await?;
            self.write(shard, writer, manifest).await
        };
        join_all(shards.map(store)).await.into_iter().collect()
    }

    fn has_damage(&self, shards: Range<u32>) -> bool {
        let mut stores = shards.map(|shard| &self.shards.slot(shard).snapshots);
        stores.any(|store| store.is_damaged() || store.needs_reload())
    }

    /// Waits until the peers have the group of these shards. False if the damage ends first.
    async fn peers_can_replace(&self, shards: Range<u32>) -> io::Result<bool> {
        let blocked = &self.shards.blocked_split;
        *blocked.lock() = Some(shards.start);
        while self.has_damage(shards.clone()) {
            tokio::time::sleep(POLL_INTERVAL).await;
            if *self.shards.stopping.borrow() {
                return Err(io::Error::other(Stopped));
            }
            if blocked.lock().is_none() {
                return Ok(true);
            }
        }
        *blocked.lock() = None;
        Ok(false)
    }

    /// A local snapshot must not be using the machines of these shards when the node stops them.
    async fn lock_from(&self, first: u32) -> io::Result<Vec<SnapshotWriter>> {
        let mut write_locks = Vec::new();
        for shard in first..self.shards.ids().end {
            write_locks.push(self.begin(shard).await?);
        }
        Ok(write_locks)
    }

    /// Gives up the shards that a received snapshot lacks. This replica never acknowledged their
    /// splits, so in the new groups it is a follower that lags and gets a snapshot.
    pub(super) async fn skip_splits(&self, sent: &GroupRange) -> io::Result<()> {
        for &split in sent.splits.iter().filter(|split| self.shards.ids().contains(&split.first)) {
            let _write_locks = self.lock_from(split.first).await?;
            self.shards.give_up(split, Vec::new()).await?;
        }
        Ok(())
    }
}
