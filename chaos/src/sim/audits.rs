//! Audits the shards of a simulated cluster.

use std::sync::Arc;
use std::time::Duration;

use actors::ids::ShardId;
use parking_lot::Mutex;

use crate::world::World;

/// Interval between audits.
const AUDIT_EVERY: Duration = Duration::from_secs(3);

/// Timeout for starting an audit.
const AUDIT_WITHIN: Duration = Duration::from_secs(2);

/// Time for the replicas to apply the audit entry.
const APPLIED_WITHIN: Duration = Duration::from_millis(100);

/// Audits all shards periodically.
pub(super) async fn keep_auditing(world: World, audits: Arc<Mutex<u64>>) {
    loop {
        tokio::time::sleep(AUDIT_EVERY).await;
        audit(&world, &audits).await;
    }
}

/// Appends an audit entry to every shard with a leader and collects the replicas' results.
pub(super) async fn audit(world: &World, audits: &Mutex<u64>) {
    for shard in 0..world.shards {
        let at = |node| {
            world.network.at(node).map(|(_, endpoint)| endpoint.shards[shard as usize].clone())
        };
        let mut mark = None;
        for handle in (1..=world.nodes).filter_map(at) {
            let marked = tokio::time::timeout(AUDIT_WITHIN, handle.start_audit()).await;
            mark = marked.ok().and_then(Result::ok).or(mark);
            if mark.is_some() {
                break;
            }
        }
        let Some(mark) = mark else { continue };
        tokio::time::sleep(APPLIED_WITHIN).await;
        for node in 1..=world.nodes {
            let Some(handle) = at(node) else { continue };
            // A replica that skips a damaged trip says that its result is not comparable.
            if let Some(audit) = handle.audit(mark).await.filter(|it| it.skipped_digest == 0) {
                *audits.lock() += 1;
                world.oracle.audited(node, ShardId::new(shard), &audit);
            }
        }
    }
}
