//! Appends an audit entry, and fetches what a replica has found at it.

use std::time::Duration;

use proto::ids::ShardId;
use proto::pb::{self, Problem};
use tokio::time::{sleep, timeout};

use crate::peers::Peers;
use crate::shards::ShardTable;

const POLL_INTERVAL: Duration = Duration::from_millis(100);

const START_TIMEOUT: Duration = Duration::from_secs(5);

/// Has `leader` append an audit entry, and returns its index.
pub(crate) async fn start(
    shards: &ShardTable,
    peers: &Peers,
    leader: u64,
    shard: ShardId,
) -> Option<u64> {
    let started = async {
        if leader == shards.node() {
            return shards.get(shard.get())?.handle.start_audit().await.ok();
        }
        let request = pb::StartAuditRequest { shard: shard.get() };
        let response = peers.client(leader)?.cluster().start_audit(request).await.ok()?;
        Some(response.get_ref().index)
    };
    timeout(START_TIMEOUT, started).await.ok()?
}

/// The local replica's result for the audit entry at `index`.
pub(crate) async fn local(
    shards: &ShardTable,
    shard: ShardId,
    index: u64,
) -> Result<pb::GetAuditResponse, Problem> {
    let local = shards.get(shard.get()).ok_or_else(|| shards.not_here(shard))?;
    let Some(audit) = local.handle.audit(index).await else {
        let progress = local.handle.audit_progress(index).await.unwrap_or_default();
        return Ok(pb::GetAuditResponse {
            trips_checked: progress.checked,
            trips_to_check: progress.total,
            ..Default::default()
        });
    };
    Ok(pb::GetAuditResponse {
        ready: true,
        index: audit.index,
        digest: audit.digest,
        trips: audit.trips,
        capacity_seat_legs: audit.tally.capacity,
        free_seat_legs: audit.tally.free,
        held_seat_legs: audit.tally.held,
        sold_seat_legs: audit.tally.sold,
        blocked_seat_legs: audit.tally.blocked,
        violations: audit.violations,
        fenced_trips: audit.fenced,
        skipped_digest: audit.skipped_digest,
        ..Default::default()
    })
}

/// Waits for a replica's result. Returns `None` if the replica cannot be reached.
pub(crate) async fn wait_for(
    shards: &ShardTable,
    peers: &Peers,
    voter: u64,
    shard: ShardId,
    index: u64,
) -> Option<pb::GetAuditResponse> {
    loop {
        let result = if voter == shards.node() {
            local(shards, shard, index).await.ok()?
        } else {
            let request = pb::GetAuditRequest { shard: shard.get(), index };
            peers.client(voter)?.cluster().get_audit(request).await.ok()?.into_inner()
        };
        if result.ready {
            return Some(result);
        }
        sleep(POLL_INTERVAL).await;
    }
}
