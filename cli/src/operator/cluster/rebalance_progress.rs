//! Decides when a command stops waiting for the rebalancer, and says what is left.

use std::time::{Duration, Instant};

use client_sdk::{Client, pb};

use crate::base::failure::Failure;
use crate::base::node_problem;
use crate::base::node_problem::NodeProblem;

/// Time limit for each node's status, once the rebalancer has made no progress.
const STATUS_TIMEOUT: Duration = Duration::from_secs(2);

/// Tracks the rebalancer's reports.
pub(crate) struct Progress {
    /// How long the remaining work may stay the same.
    limit: Duration,
    /// Whether the wait for a return to the leader zone is added to `limit`.
    awaits_zone: bool,
    /// Only one such wait is added, since a return that keeps failing is followed by another.
    zone_wait: Option<Duration>,
    work: Work,
    changed_at: Instant,
    /// When data was last being copied, which can take long without any visible step.
    copying_at: Option<Instant>,
}

/// The parts of a report that change only when a step is finished or begun.
#[derive(Default, PartialEq)]
struct Work {
    moves: Vec<(u32, bool)>,
    transfers: Vec<(u32, u64)>,
    splits: Vec<u32>,
    leaving: Vec<u64>,
}

impl Progress {
    /// A limit that the operator has given replaces the default, and is not extended.
    pub(crate) fn new(given: Option<Duration>, default: Duration) -> Self {
        Self {
            limit: given.unwrap_or(default),
            awaits_zone: given.is_none(),
            zone_wait: None,
            work: Work::default(),
            changed_at: Instant::now(),
            copying_at: None,
        }
    }

    /// Fails if the rebalancer is stuck.
    pub(crate) async fn check(
        &mut self,
        client: &Client,
        status: &pb::GetRebalanceResponse,
    ) -> Result<(), Failure> {
        let work = Work::of(status);
        let now = Instant::now();
        if work != self.work {
            self.work = work;
            self.changed_at = now;
            self.zone_wait = None;
        }
        let delay_ms = status.leader_transfers.iter().map(|it| it.zone_delay_ms).max().unwrap_or(0);
        if self.awaits_zone && delay_ms > 0 {
            self.zone_wait.get_or_insert(now - self.changed_at + Duration::from_millis(delay_ms));
        }
        if is_copying(status) {
            self.copying_at = Some(now);
        }
        if now - self.changed_at < self.limit.saturating_add(self.zone_wait.unwrap_or_default()) {
            return Ok(());
        }
        let nodes = node_problem::topology(client).await?.nodes;
        let problems = node_problem::read_all(client, &nodes, STATUS_TIMEOUT).await;
        let is_copying = self.copying_at.is_some_and(|at| now - at < self.limit);
        if is_copying && !problems.iter().any(|problem| takes_part(status, problem)) {
            self.changed_at = Instant::now();
            return Ok(());
        }
        let outcome = format!("rebalancing is blocked: {}", pending(status).join("; "));
        Err(node_problem::failure(&outcome, &problems).hint(
            "the change is recorded, and continues by itself once that is resolved; `seatgrid \
             cluster rebalance` follows it, and --give-up-after waits longer",
        ))
    }
}

impl Work {
    fn of(status: &pb::GetRebalanceResponse) -> Self {
        Self {
            moves: status.moves.iter().map(|it| (it.shard, it.running)).collect(),
            transfers: status.leader_transfers.iter().map(|it| (it.shard, it.from)).collect(),
            splits: status.splits.clone(),
            leaving: status.leaving.clone(),
        }
    }
}

/// Whether a new replica is receiving its data, or a split is writing its snapshot.
fn is_copying(status: &pb::GetRebalanceResponse) -> bool {
    status.moves.iter().any(|it| !it.blocked && it.detail.contains("is catching up"))
        || !status.splits.is_empty() && status.blockers.is_empty()
}

fn takes_part(status: &pb::GetRebalanceResponse, NodeProblem { node, .. }: &NodeProblem) -> bool {
    let mut running = status.moves.iter().filter(|it| it.running && !it.blocked);
    !status.splits.is_empty() || running.any(|it| it.to.contains(node))
}

/// What the rebalancer is doing or waiting for. Never empty.
pub(crate) fn pending(status: &pb::GetRebalanceResponse) -> Vec<String> {
    let running = status.moves.iter().filter(|it| it.running && !it.blocked);
    let step = |it: &pb::ShardMove| match it.detail.as_str() {
        "" => format!("shard {} has not begun its move to nodes {}", it.shard, ids(&it.to)),
        detail => format!("shard {}: {detail}", it.shard),
    };
    let lines = Vec::from_iter(running.map(step).chain(status.blockers.iter().cloned()));
    vec![match status.leader_transfers.first() {
        _ if !lines.is_empty() => return lines,
        _ if !status.splits.is_empty() => format!("splitting at shards {}", ids(&status.splits)),
        _ if !status.moves.is_empty() => format!("{} moves are to start", status.moves.len()),
        _ if !status.leaving.is_empty() => format!("removing node {}", ids(&status.leaving)),
        Some(transfer @ pb::LeaderTransfer { shard, from, to, .. }) => {
            let line = format!("shard {shard} is still led by node {from} instead of node {to}");
            Vec::from_iter([line].into_iter().chain(zone_delay(transfer))).join("; ")
        }
        None => "waiting for every node to apply the cluster map".to_owned(),
    }]
}

/// Explains why a leadership does not return to the leader zone yet.
pub(crate) fn zone_delay(transfer: &pb::LeaderTransfer) -> Option<String> {
    let seconds = transfer.zone_delay_ms.div_ceil(1_000);
    (seconds > 0).then(|| {
        format!("it returns to the leader zone in {seconds} s, and each return doubles that wait")
    })
}

pub(crate) fn ids(ids: &[impl ToString]) -> String {
    Vec::from_iter(ids.iter().map(ToString::to_string)).join(",")
}
