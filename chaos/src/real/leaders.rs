//! Polls the nodes during a run to record leader changes.

use std::collections::BTreeMap;
use std::time::Duration;

use super::cluster::Cluster;
use super::history::History;
use crate::report::LeaderChange;

/// Polling interval.
const POLL: Duration = Duration::from_millis(200);

/// Maximum changes recorded: enough for one per poll for an hour.
const MAX_CHANGES: usize = 20_000;

/// Polls until dropped, appending every change to `changes`.
pub(super) async fn watch(
    cluster: &Cluster,
    history: &History,
    changes: &parking_lot::Mutex<Vec<LeaderChange>>,
) {
    let mut known: BTreeMap<u32, Option<u64>> = BTreeMap::new();
    loop {
        let at_ms = history.now_us() / 1_000;
        let leaders = cluster.leaders().await;
        let shards: Vec<u32> = known.keys().chain(leaders.keys()).copied().collect();
        for shard in shards {
            let node = leaders.get(&shard).copied();
            let mut changes = changes.lock();
            if known.insert(shard, node) != Some(node) && changes.len() < MAX_CHANGES {
                changes.push(LeaderChange { at_ms, shard, node });
            }
        }
        tokio::time::sleep(POLL).await;
    }
}
