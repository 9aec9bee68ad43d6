//! Notices when a node has caught up after its start, so that a rolling update can continue.

use std::collections::BTreeMap;
use std::sync::atomic::Ordering;
use std::time::Duration;

use futures::future::join_all;
use proto::pb;
use tokio::time::{sleep, timeout};
use tracing::info;

use super::NodeState;

/// A replica has caught up if it is less than this behind its leader.
const MAX_LAG: Duration = Duration::from_millis(500);

const STATUS_TIMEOUT: Duration = Duration::from_secs(2);

/// After this time a shard without a leader is ignored. It would keep every node unready after a
/// restart of all of them.
const LEADER_WAIT: Duration = Duration::from_secs(60);

pub(super) async fn watch(node: NodeState) {
    loop {
        let leaders = leaders(&node).await;
        sleep(MAX_LAG).await;
        let has_reached = |leader: &pb::ReplicaStatus| {
            let local = node.shards.get(leader.shard).filter(|it| it.is_serving());
            local.is_some_and(|it| it.replica.status().applied_index >= leader.applied_index)
        };
        let knows_all = leaders.len() == node.shards.count() as usize
            || !leaders.is_empty() && node.started.elapsed() >= LEADER_WAIT;
        if knows_all && leaders.values().filter(|it| it.voters.contains(&node.id)).all(has_reached)
        {
            info!("this node has caught up with the leaders of its shards");
            return node.has_caught_up.store(true, Ordering::Relaxed);
        }
    }
}

/// The status of each shard's leader.
async fn leaders(node: &NodeState) -> BTreeMap<u32, pb::ReplicaStatus> {
    let status = |id: u64| async move {
        if id == node.id {
            return Some(node.status().await);
        }
        let mut client = node.client(id)?.cluster();
        let status = timeout(STATUS_TIMEOUT, client.get_status(pb::GetStatusRequest {})).await;
        Some(status.ok()?.ok()?.into_inner())
    };
    let nodes = Vec::from_iter(node.shards.routing().endpoints.keys().copied());
    let statuses = join_all(nodes.into_iter().map(status)).await;
    let replicas = statuses.into_iter().flatten().flat_map(|status| status.replicas);
    let leaders = replicas.filter(|it| it.role == "leader" && it.has_live_leader != Some(false));
    leaders.map(|leader| (leader.shard, leader)).collect()
}
