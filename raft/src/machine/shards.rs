//! The shards of a running group, and how it gives some of them up.

use std::io;
use std::ops::Range;
use std::sync::atomic::{AtomicU32, AtomicU64, Ordering};

use bytes::Bytes;
use parking_lot::Mutex;
use proto::pb::{GroupRange, GroupSplit};
use tokio::sync::watch;

use crate::error::Stopped;
use crate::log::marker::RecoveryMarker;
use crate::log::range;
use crate::log::store::{LogStore, granted_timeout_op};
use crate::machine::GroupSnapshot;
use crate::snapshot::ShardSnapshots;
use crate::wal::{Op, Wal};

/// State that a replica shares with its state machine.
pub(crate) struct GroupShards {
    pub(crate) wal: Wal,
    first: u32,
    /// A copy of the range's end, which every proposal and read checks.
    end: AtomicU32,
    pub(crate) range: watch::Sender<GroupRange>,
    /// The shards with which the replica started, in order.
    slots: Vec<Slot>,
    /// The new groups whose machines have the state at their split.
    pub(crate) forked: Mutex<Vec<Range<u32>>>,
    /// The new group of a split that damage keeps this replica from storing. The repair clears it
    /// once the peers have that group.
    pub(crate) blocked_split: Mutex<Option<u32>>,
    /// Set when the replica stops. Nothing is stored after that, because its data may be deleted.
    pub(crate) stopping: watch::Sender<bool>,
    /// Notified when damage has kept a shard from writing its snapshot.
    pub(crate) skipped_snapshot: watch::Sender<()>,
}

pub(crate) struct Slot {
    pub(crate) snapshots: ShardSnapshots,
    /// The index of the last payload that was passed to the shard's machine.
    pub(crate) last_payload: AtomicU64,
}

impl GroupShards {
    pub(crate) fn new(wal: Wal, range: GroupRange, stores: Vec<ShardSnapshots>) -> Self {
        let slot = |snapshots| Slot { snapshots, last_payload: AtomicU64::new(0) };
        Self {
            wal,
            first: range.first,
            end: AtomicU32::new(range.end),
            range: watch::Sender::new(range),
            slots: stores.into_iter().map(slot).collect(),
            forked: Mutex::default(),
            blocked_split: Mutex::default(),
            stopping: watch::Sender::new(false),
            skipped_snapshot: watch::Sender::new(()),
        }
    }

    pub(crate) fn ids(&self) -> Range<u32> {
        self.first..self.end.load(Ordering::Acquire)
    }

    pub(crate) fn slot(&self, shard: u32) -> &Slot {
        &self.slots[(shard - self.first) as usize]
    }

    pub(crate) fn stores(&self) -> impl Iterator<Item = &ShardSnapshots> {
        self.ids().map(|shard| &self.slot(shard).snapshots)
    }

    /// The newest snapshot of each shard, if all have one.
    pub(crate) fn snapshot(&self) -> Option<GroupSnapshot> {
        let range = self.range.borrow().clone();
        let views = (range.first..range.end).map(|shard| self.slot(shard).snapshots.current());
        Some(GroupSnapshot { views: views.collect::<Option<_>>()?, range })
    }

    /// Replaces a provisional range with that of the peers. The WAL stores it before any entry.
    pub(crate) fn confirm(&self, range: GroupRange) {
        let range = GroupRange { provisional: false, ..range };
        let stopping = self.stopping.borrow();
        if !*stopping {
            if let Some(op) = range::write(&self.wal, &range) {
                self.log(self.first).queue(vec![op]);
            }
            self.range.send_replace(range);
        }
    }

    /// Durably gives the shards of `split` to a new group, whose log begins with `ops`.
    pub(crate) async fn give_up(&self, split: GroupSplit, ops: Vec<Op>) -> io::Result<()> {
        let mut range = GroupRange { end: split.first, ..self.range.borrow().clone() };
        range.splits.push(split);
        {
            let stopping = self.stopping.borrow();
            if *stopping {
                return Err(io::Error::other(Stopped));
            }
            // The WAL keeps the order, so the parent's record commits both.
            self.create_child(split, ops);
            self.log(self.first).queue(range::write(&self.wal, &range).into_iter().collect());
        }
        self.log(self.first).durable(Vec::new()).await?;
        self.end.store(range.end, Ordering::Release);
        self.range.send_replace(range);
        Ok(())
    }

    /// A parent in recovery may be replaying the split after losing the child's log and vote, so
    /// the child then starts in recovery too.
    pub(crate) fn create_child(&self, split: GroupSplit, mut ops: Vec<Op>) {
        let is_intact = RecoveryMarker::of(&self.wal, self.first).is_intact();
        let split_index = split.entry.map_or(0, |entry| entry.index);
        let child = GroupRange { split_index, ..range::of(split.first..split.end) };
        ops.push(granted_timeout_op(self.log(self.first).granted_timeout()));
        ops.push(if is_intact { RecoveryMarker::intact() } else { RecoveryMarker::lost() });
        ops.extend(range::write(&self.wal, &child));
        self.wal.remove_group(split.first, Box::new(|_| {}));
        self.log(split.first).queue(ops);
    }

    /// The newest payload for `shard`, given that entries up to `applied` have been passed on.
    pub(crate) fn newest_payload(&self, shard: u32, applied: u64) -> io::Result<Option<Bytes>> {
        let log = self.log(self.first);
        if let Some(payload) = log.newest_payload(shard, applied..=u64::MAX)? {
            return Ok(Some(payload));
        }
        let index = self.slot(shard).last_payload.load(Ordering::Acquire);
        log.newest_payload(shard, index..=index)
    }

    fn log(&self, group: u32) -> LogStore {
        LogStore::new(self.wal.clone(), group)
    }
}
