//! Begins a new history after a restore or unsafe recovery.

use tracing::info;

use super::{Shard, ShardHandle, ShardMessage};
use crate::ids::Fence;
use crate::log::history::History;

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
        if self.sequencer.history.wanted > self.history.id {
            self.sequencer.mark_time(self.clock.monotonic_ms());
        }
    }

    /// Invalidates the feed cursors and leases of earlier histories, if the entry begins a new one.
    pub(super) fn enter_history(&mut self, index: u64, history: History) {
        if history.id <= self.history.id {
            return;
        }
        info!(shard = %self.id, history = history.id, "a new history begins");
        self.history = history;
        self.feed.leave_gap(history.first_feed_offset());
        self.groups.revoke_all(history.position(index, 0).packed(), &self.feed.gaps);
    }
}
