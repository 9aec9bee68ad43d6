//! Lets the nemesis and the simulation wait for what the oracle sees.

use std::sync::Arc;

use actors::ids::ShardId;
use tokio::sync::{Notify, watch};

use super::Oracle;

impl Oracle {
    /// Notified when a client receives a successful reply.
    #[must_use]
    pub fn answers_come(&self) -> Arc<Notify> {
        Arc::clone(&self.yes)
    }

    /// Reports each node that receives a complete snapshot from a peer.
    #[must_use]
    pub fn snapshots_come(&self) -> watch::Receiver<u64> {
        self.snapshots.subscribe()
    }

    /// Records that a node received a complete snapshot.
    pub fn snapshot_comes(&self, node: u64) {
        self.snapshots.send_replace(node);
    }

    /// Notified on each violation.
    #[must_use]
    pub fn violated(&self) -> Arc<Notify> {
        Arc::clone(&self.violated)
    }

    /// Shard of the last successful reply.
    #[must_use]
    pub fn answered_last(&self) -> Option<ShardId> {
        self.shared.lock().last_yes.map(|(shard, _)| shard)
    }

    /// Whether a command succeeded in the last `ms` milliseconds.
    #[must_use]
    pub fn said_yes_within(&self, ms: u64) -> bool {
        let last = self.shared.lock().last_yes;
        last.is_some_and(|(_, at)| self.trace.now_ms() - at <= ms)
    }
}
