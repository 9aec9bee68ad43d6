//! Chooses the snapshots and the entries of one group, and writes them.

use std::collections::BTreeSet;

use proto::pb::GroupRange;

use super::merge::{Loss, Merge};
use super::sources::Sources;
use super::{Records, TruncatedQueue};
use crate::error::OpenError;
use crate::log::codec;
use crate::log::store::slot;
use crate::snapshot::SnapshotStore;
use crate::types::{Entry, EntryPayload, LogId, Vote};
use crate::wal::{Op, Wal};

pub(super) struct State {
    group: u32,
    /// The snapshot of each shard. Empty for a whole log.
    snapshots: Vec<Merge>,
    /// The end of the oldest of these snapshots.
    start: Option<LogId>,
    entries: Vec<LogId>,
    pub(super) last: LogId,
}

impl State {
    /// The state that ends last. Among equals, the one with the least loss.
    pub(super) fn best(sources: &Sources, range: &GroupRange) -> Option<Self> {
        let snapshots = sources.snapshots.range(range.first..range.end).flat_map(|(_, all)| all);
        let mut starts = BTreeSet::from_iter(snapshots.map(|snapshot| Some(snapshot.last)));
        starts.insert(None);
        // A shard's snapshots from before a split belong to the log of the parent.
        starts.retain(|start| start.map_or(0, |id| id.index) >= range.split_index);
        let states = starts.into_iter().filter_map(|start| Self::from(start, sources, range));
        states.max_by_key(|it| (it.last, std::cmp::Reverse(it.loss()), it.start))
    }

    fn from(start: Option<LogId>, sources: &Sources, range: &GroupRange) -> Option<Self> {
        let entries = sources.entries.get(&range.first).map(|all| all.sequence(start));
        let entries = entries.unwrap_or_default();
        let is_passed = |id| start == Some(id) || entries.binary_search(&id).is_ok();
        let choose = |shard| Merge::best(sources.snapshots.get(&shard)?, is_passed);
        let snapshots = match start {
            Some(_) => (range.first..range.end).map(choose).collect::<Option<_>>()?,
            None => Vec::new(),
        };
        let last = entries.last().copied().or(start)?;
        Some(Self { group: range.first, snapshots, start, entries, last })
    }

    fn by_shard(&self) -> impl Iterator<Item = (u32, &Merge)> {
        (self.group..).zip(&self.snapshots)
    }

    fn loss(&self) -> Loss {
        self.snapshots.iter().map(Merge::loss).sum()
    }

    pub(super) fn dropped(&self) -> impl Iterator<Item = String> {
        let keys = self.snapshots.iter().flat_map(|merge| &merge.lost);
        keys.map(|key| String::from_utf8_lossy(key).into_owned())
    }

    pub(super) fn truncated(&self) -> impl Iterator<Item = TruncatedQueue> {
        self.by_shard().flat_map(|(shard, merge)| merge.truncated(shard))
    }

    pub(super) fn write(
        &self,
        sources: &Sources,
        records: Records,
        wal: &Wal,
        store: &SnapshotStore,
        batch_bytes: usize,
    ) -> Result<(), OpenError> {
        let mut newest_index = 0;
        for (shard, merge) in self.by_shard() {
            let all = &sources.snapshots[&shard];
            merge.write(all, records, &store.shard(shard, |_| true)?)?;
            let indexes = merge.replayed(all).into_iter().map(|it| it.newest_index);
            newest_index = indexes.fold(newest_index, u64::max);
        }
        let term = sources.terms.get(&self.group).copied().unwrap_or(0);
        let vote = codec::encode_vote(&Vote::new(term.max(self.last.leader_id.term), 0));
        let mut ops = vec![Op::Meta { slot: slot::VOTE, data: vote }];
        if let Some(start) = self.start {
            ops.push(Op::Meta { slot: slot::PURGED, data: codec::encode_log_id(start) });
            ops.push(Op::PurgeTo { index: start.index });
        }
        let data = |id: &LogId| (id.index, sources.entries[&self.group].data(*id).clone());
        // A record would skip new entries at the indexes that it already includes.
        let blank = |index| {
            let log_id = LogId::new(self.last.leader_id, index);
            (index, codec::encode_entry(&Entry { log_id, payload: EntryPayload::Blank }))
        };
        let blanks = (self.last.index + 1..=newest_index).map(blank);
        let mut bytes = batch_bytes;
        for (index, data) in self.entries.iter().map(data).chain(blanks) {
            let size = data.len() + crate::wal::QUEUED_OP_BYTES;
            if bytes + size > batch_bytes {
                wal.submit_wait(self.group, std::mem::take(&mut ops))?;
                bytes = 0;
            }
            bytes += size;
            ops.push(Op::Entry { index, data });
        }
        Ok(wal.submit_wait(self.group, ops)?)
    }
}
