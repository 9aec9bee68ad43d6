//! Tells the WAL's cache which entries of a group are still needed.
//!
//! Caching entries that no replica reads costs a page fault for every 50 holds.

use openraft::async_runtime::watch::WatchReceiver as _;

use super::Replica;
use crate::machine::Machine;

impl<M: Machine> Replica<M> {
    /// An entry is needed until this replica has applied it. A leader also needs it until every
    /// follower has it.
    pub(crate) fn report_needed_entries(&self) {
        let metrics = self.inner.raft.metrics();
        let metrics = metrics.borrow_watched();
        let matched = metrics.replication.iter().flatten().map(|(_, matched)| *matched);
        let next_indexes =
            matched.chain([metrics.last_applied]).map(|last| last.map_or(0, |id| id.index + 1));
        let needed_from = next_indexes.min().unwrap_or(0);
        drop(metrics);
        self.inner.shards.wal.set_needed_from(self.inner.group, needed_from);
    }
}
