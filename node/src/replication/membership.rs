//! Compares the configured nodes with the Raft membership, which is fixed when a shard is created.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use tracing::warn;

use crate::shards::Shards;

const POLL_INTERVAL: Duration = Duration::from_millis(500);

/// Time for a new or emptied node to join its shards before a warning is logged.
const JOIN_TIMEOUT: Duration = Duration::from_secs(10);

/// Waits until the members of every shard are known, then logs the nodes that are missing.
pub(crate) async fn warn_about_non_members(node: u64, shards: Shards) {
    let mut join_by = Some(Instant::now() + JOIN_TIMEOUT);
    while shards.iter().any(|shard| shard.replica.status().voters.is_empty()) {
        if join_by.take_if(|at| *at <= Instant::now()).is_some() {
            warn!(node, "this node has not joined its shards; see `seatgrid cluster status`");
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    let mut nodes = BTreeSet::<u64>::new();
    for shard in shards.iter() {
        let voters = shard.replica.status().voters;
        nodes.extend(shards.endpoints().keys().filter(|id| !voters.contains_key(id)));
    }
    if !nodes.is_empty() {
        warn!(?nodes, "configured nodes are not members and hold no replicas");
    }
}
