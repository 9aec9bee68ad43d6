//! Begins a new history after a restore or unsafe recovery.

use tracing::info;

use super::{Shard, ShardHandle, ShardMessage};
use crate::ids::Fence;
use crate::log::history::{History, LostPositions};
use crate::seat_map::gate;

impl ShardHandle {
    /// Sets the node's history id. If the log has an earlier one, the leader's next entry begins
    /// the new history, with fences above `after`. Call it before [`ShardHandle::attach`].
    pub fn set_history(&self, id: u64, after: Fence) {
        self.tell(ShardMessage::SetHistory(id, after.into()));
    }
}

impl Shard {
    /// On the leader, begins the node's history even if no command arrives.
    pub(super) fn propose_history(&mut self) {
        if self.proposer.sequencer.history.wanted > self.progress.history.id {
            self.proposer.sequencer.mark_time(self.clock.monotonic_ms());
        }
    }

    /// Invalidates the positions, feed cursors and leases that earlier histories have lost, if the
    /// entry begins a new one. The entry must not count as applied yet.
    pub(super) fn enter_history(&mut self, index: u64, history: History) {
        if history.id <= self.progress.history.id {
            return;
        }
        info!(shard = %self.id, history = history.id, "a new history begins");
        // The snapshots of earlier versions do not say which entry was the last to survive.
        if self.progress.version.has(gate::ENTRY_SETTINGS) {
            let last_survivor = self.progress.history.last_position(self.progress.applied.index);
            self.progress
                .lost_positions
                .push(LostPositions::between(last_survivor, history.position(index, 0)));
        }
        self.progress.history = history;
        self.changes.feed.leave_gap(history.first_feed_offset());
        self.changes
            .groups
            .revoke_all(history.position(index, 0).packed(), &self.changes.feed.gaps);
    }
}
