//! Compares the replicas of each shard at one log index and checks their seat totals.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use client_sdk::ids::ShardId;
use client_sdk::{Client, Error, pb};
use serde::Serialize;

use super::progress::Progress;
use crate::base::node_problem;
use crate::base::node_problem::NodeProblem;
use crate::health::Health;

/// Polling interval while a replica catches up to the audit entry.
const POLL: Duration = Duration::from_millis(50);

/// How often the voters are read again while an audit waits for a replica.
const VOTERS_POLL: Duration = Duration::from_secs(1);

/// Time limit for the status of a node that has not reported its audit.
const STATUS_TIMEOUT: Duration = Duration::from_secs(2);

/// By node, a problem that affects all its replicas. Later shards do not wait for such a node.
type Skipped = BTreeMap<u64, NodeProblem>;

/// Audit result for one shard.
#[derive(Debug, Default, Serialize)]
pub(crate) struct ShardAudit {
    pub(crate) shard: u32,
    /// Log index of the audit entry.
    pub(crate) index: u64,
    /// Replicas that were compared.
    pub(crate) replicas: usize,
    pub(crate) digest: u64,
    #[serde(flatten)]
    pub(crate) counts: Counts,
    pub(crate) violations: Vec<String>,
    /// Replicas that could not be queried, with the reason.
    pub(crate) unchecked: Vec<String>,
}

/// Seats of a shard, counted once for each leg.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
pub(crate) struct Counts {
    pub(crate) trips: u64,
    pub(crate) capacity: u64,
    pub(crate) free: u64,
    pub(crate) held: u64,
    pub(crate) sold: u64,
    pub(crate) blocked: u64,
}

impl From<&pb::GetAuditResponse> for Counts {
    fn from(audit: &pb::GetAuditResponse) -> Self {
        Self {
            trips: audit.trips,
            capacity: audit.capacity_seat_legs,
            free: audit.free_seat_legs,
            held: audit.held_seat_legs,
            sold: audit.sold_seat_legs,
            blocked: audit.blocked_seat_legs,
        }
    }
}

/// Audits all shards sequentially.
pub(crate) async fn audit(client: &Client, wait: Duration) -> Result<Vec<ShardAudit>, Error> {
    let mut health = Health::read(client, client.options().deadline).await?;
    let mut audits = Vec::new();
    let mut skipped = Skipped::new();
    let mut progress = Progress::new(health.topology.shards.len(), wait);
    while let Some(shard) = health.topology.shards.get(audits.len()) {
        // Every further shard without a leader would take another timeout.
        let has_timed_out = audits.iter().any(|audit: &ShardAudit| audit.index == 0);
        if let Some(why) = health.missing_leader(shard).filter(|_| has_timed_out) {
            let unchecked = vec![why.to_string()];
            audits.push(ShardAudit { shard: shard.shard, unchecked, ..ShardAudit::default() });
            continue;
        }
        let nodes = &health.topology.nodes;
        let mut audit = tokio::select! {
            audit = audit_shard(client, shard, nodes, &mut progress, &mut skipped) => audit,
            // A replica that has moved away would never report.
            newer = voters_changed(client, shard) => {
                health = newer;
                continue;
            }
        };
        audit.violations.extend(health.under_replication(shard).map(|it| it.to_string()));
        if audit.replicas == 0 {
            audit.unchecked.extend(health.missing_leader(shard).map(|it| it.to_string()));
        }
        audits.push(audit);
    }
    Ok(audits)
}

/// Waits until a leader reports other voters than those of `shard`.
async fn voters_changed(client: &Client, shard: &pb::ShardInfo) -> Health {
    let has_changed = |now: &pb::ShardInfo| {
        now.shard == shard.shard && now.leader != 0 && now.voters != shard.voters
    };
    loop {
        tokio::time::sleep(VOTERS_POLL).await;
        if let Ok(health) = Health::read(client, client.options().deadline).await
            && health.topology.shards.iter().any(has_changed)
        {
            return health;
        }
    }
}

async fn audit_shard(
    client: &Client,
    shard: &pb::ShardInfo,
    nodes: &[pb::NodeInfo],
    progress: &mut Progress,
    skipped: &mut Skipped,
) -> ShardAudit {
    let number = ShardId::new(shard.shard);
    let index = match client.start_audit(number).await {
        Ok(index) => index,
        Err(error) => {
            let unchecked = vec![format!("cannot start the audit: {error}")];
            return ShardAudit { shard: shard.shard, unchecked, ..ShardAudit::default() };
        }
    };
    progress.begin(shard.shard);
    let mut answers = Vec::new();
    let mut unchecked = Vec::new();
    if shard.voters.is_empty() {
        unchecked.push("the members were not known yet; run the check again".to_owned());
    }
    for &node in &shard.voters {
        let Some(info) = nodes.iter().find(|it| it.node_id == node) else {
            unchecked.push(format!("node {node} has no address"));
            continue;
        };
        if let Some(problem) = skipped.get(&node) {
            unchecked.push(problem.to_string());
            continue;
        }
        match wait_for_audit(client, &info.endpoint, number, index, progress).await {
            Ok(answer) if answer.skipped_digest != 0 => {
                unchecked.push(format!("node {node} lacks the state of a damaged trip"));
            }
            Ok(answer) => answers.push((node, answer)),
            Err(cause) => {
                let only = std::slice::from_ref(info);
                let found = node_problem::read_all(client, only, STATUS_TIMEOUT).await.pop();
                skipped.extend(found.clone().map(|problem| (node, problem)));
                unchecked.push(found.unwrap_or(NodeProblem { node, cause }).to_string());
            }
        }
    }
    ShardAudit { unchecked, ..compare(shard.shard, index, &answers) }
}

/// Polls a replica until it has finished the audit, or has made no progress for too long.
async fn wait_for_audit(
    client: &Client,
    endpoint: &str,
    shard: ShardId,
    index: u64,
    progress: &mut Progress,
) -> Result<pb::GetAuditResponse, String> {
    loop {
        let why = match client.get_audit(endpoint, shard, index).await {
            Ok(answer) if answer.ready => return Ok(answer),
            Ok(answer) if answer.trips_to_check > 0 => {
                progress.report(endpoint, answer.trips_checked, answer.trips_to_check);
                format!("the audit has stalled after {} trips", answer.trips_checked)
            }
            Ok(_) => "replica has not applied the audit entry".to_owned(),
            Err(error) => node_problem::cause(&error),
        };
        if Instant::now() + POLL >= progress.deadline() {
            return Err(why);
        }
        tokio::time::sleep(POLL).await;
    }
}

/// Compares the replicas' results for one audit entry.
fn compare(shard: u32, index: u64, answers: &[(u64, pb::GetAuditResponse)]) -> ShardAudit {
    let mut audit = ShardAudit { shard, index, replicas: answers.len(), ..ShardAudit::default() };
    if let Some((_, first)) = answers.first() {
        audit.digest = first.digest;
        audit.counts = Counts::from(first);
    }
    audit.violations = node::audit::violations(answers);
    audit
}

#[cfg(test)]
mod tests {
    use super::*;

    fn answer(digest: u64, free: u64, sold: u64) -> pb::GetAuditResponse {
        pb::GetAuditResponse {
            ready: true,
            digest,
            trips: 1,
            capacity_seat_legs: 100,
            free_seat_legs: free,
            sold_seat_legs: sold,
            ..Default::default()
        }
    }

    #[test]
    fn replicas_that_agree_and_add_up_are_clean() {
        let audit = compare(0, 9, &[(1, answer(7, 60, 40)), (2, answer(7, 60, 40))]);
        assert_eq!((audit.violations.len(), audit.replicas), (0, 2));
    }

    #[test]
    fn a_seat_too_many_is_a_violation() {
        let audit = compare(0, 9, &[(1, answer(7, 60, 41))]);
        assert!(audit.violations[0].contains("= 101, not the capacity of 100"));
    }

    #[test]
    fn replicas_that_differ_are_named() {
        let audit = compare(0, 9, &[(1, answer(7, 60, 40)), (2, answer(8, 60, 40))]);
        assert_eq!(
            audit.violations,
            ["node 2 has digest 0000000000000008, node 1 has 0000000000000007"]
        );
    }
}
