//! Snapshot scheduling by WAL volume. Shards snapshot one at a time and nodes are staggered, so the
//! remaining quorum keeps its normal latency. The schedule uses the absolute WAL position and
//! therefore survives restarts.

use std::sync::Arc;
use std::time::Duration;

use tracing::{info, warn};

use crate::backup::ArchiveRetention;

/// How often the WAL position is checked.
const POLL_INTERVAL: Duration = Duration::from_millis(500);

/// How long one shard's snapshot may take.
const TIMEOUT: Duration = Duration::from_secs(120);

/// A node's slot in the staggered schedule. All nodes receive the same log.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Schedule {
    /// Zero-based rank of the node.
    pub(crate) rank: u64,
    /// Number of nodes.
    pub(crate) nodes: u64,
}

impl Schedule {
    /// The next snapshot position after `position`. Each node snapshots every `after_bytes`, at
    /// evenly spaced offsets.
    fn next(self, after_bytes: u64, position: u64) -> u64 {
        let first = after_bytes * (self.rank + 1) / self.nodes;
        let rounds = position.saturating_sub(first) / after_bytes;
        if position < first { first } else { first + (rounds + 1) * after_bytes }
    }
}

/// Snapshots all shards every `after_bytes` of WAL, and any that asks in between. Never returns.
pub(crate) async fn run(retention: Arc<ArchiveRetention>, after_bytes: u64, schedule: Schedule) {
    let shards = &retention.shards;
    let wal = &retention.wal;
    let mut next = schedule.next(after_bytes, wal.stats().position);
    loop {
        tokio::time::sleep(POLL_INTERVAL).await;
        let position = wal.stats().position;
        let is_due = position >= next;
        next = schedule.next(after_bytes, position);
        let asks = |shard| {
            let local = shards.get(shard);
            local.is_some_and(|it| it.handle.wants_snapshot() || it.replica.wants_snapshot())
        };
        for shard in shards.groups().iter().filter(|it| is_due || it.replica.shards().any(asks)) {
            let number = shard.handle.shard();
            match retention.write_snapshot(shard, TIMEOUT).await {
                Some(index) => info!(shard = %number, index, "wrote a snapshot"),
                // A damaged replica has logged the cause itself.
                None if shard.is_removed() || shard.replica.is_damaged() => {}
                None => warn!(shard = %number, "snapshot timed out"),
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nodes_are_staggered_evenly() {
        let schedules = [0, 1, 2].map(|rank| Schedule { rank, nodes: 3 });
        assert_eq!(schedules.map(|schedule| schedule.next(300, 0)), [100, 200, 300]);
        assert_eq!(schedules.map(|schedule| schedule.next(300, 300)), [400, 500, 600]);
        // Missed slots are skipped and the offset is kept.
        assert_eq!(schedules[0].next(300, 1_050), 1_300);
        assert_eq!(Schedule { rank: 0, nodes: 1 }.next(300, 0), 300);
    }

    #[test]
    fn restarts_do_not_shift_the_schedule() {
        for rank in 0..3 {
            let schedule = Schedule { rank, nodes: 3 };
            // The node restarts every 70 bytes.
            let starts = (0..3_000).step_by(70);
            let written = starts.filter(|&start| schedule.next(300, start) <= start + 70);
            let places: Vec<u64> = written.map(|start| schedule.next(300, start)).collect();
            let expected: Vec<u64> = (0..10).map(|round| 100 * (rank + 1) + 300 * round).collect();
            assert_eq!(places, expected);
        }
    }
}
