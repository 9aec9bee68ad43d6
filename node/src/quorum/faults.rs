//! Why a node, a replica or a link does not count towards a quorum.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use proto::pb::{self, QuorumCause, QuorumCauseKind as Kind};
use raft::quorum::has_majority;

use super::evidence::{Baseline, Statuses};
use crate::health::describe_link;

/// A node with a larger offset checks credentials by the majority's time, while there is one.
const MAX_CLOCK_OFFSET_MS: u64 = 5_000;

fn node_cause(kind: Kind, node: u64, problem: &str) -> QuorumCause {
    QuorumCause { kind: kind.into(), nodes: vec![node], message: format!("node {node} {problem}") }
}

pub(super) fn no_leader() -> QuorumCause {
    let message = "no node reports a leader".to_owned();
    QuorumCause { kind: Kind::NoLeader.into(), nodes: Vec::new(), message }
}

/// A node that is about to join or leave a group. Nothing shows yet that it could help elect.
pub(super) fn moving(node: u64) -> QuorumCause {
    node_cause(Kind::Moving, node, "does not count until the running move has ended")
}

pub(super) fn unaware_leader(node: u64) -> QuorumCause {
    node_cause(Kind::Moving, node, "leads, and has not learned of the latest move yet")
}

/// A set of the map that has no majority without the stopped nodes. The move may still be undone.
pub(super) fn too_few_after_move(voters: &[u64]) -> QuorumCause {
    let message = format!("a running move would leave no majority of the voters {voters:?}");
    QuorumCause { kind: Kind::Moving.into(), nodes: voters.to_vec(), message }
}

/// Names a set that has no majority without `stopped`, even if all its other voters work.
pub(super) fn too_few_voters(sets: &[&Vec<u64>], stopped: &BTreeSet<u64>) -> Option<QuorumCause> {
    let stays = |node: u64| !stopped.contains(&node);
    let voters = sets.iter().copied().find(|&voters| !has_majority(voters, stays))?;
    let left = voters.iter().filter(|&&node| stays(node)).count();
    Some(QuorumCause {
        kind: Kind::TooFewVoters.into(),
        nodes: voters.clone(),
        message: format!("{left} of {} voters would be left, which is no majority", voters.len()),
    })
}

/// Why none of a node's replicas counts.
pub(super) fn of_node(statuses: &Statuses, node: u64, baseline: &Baseline) -> Option<QuorumCause> {
    let cause = |kind: Kind, problem: &str| Some(node_cause(kind, node, problem));
    let status = match statuses.by_node.get(&node) {
        Some(Ok(status)) => status,
        Some(Err(why)) => return cause(Kind::Unreachable, &format!("does not respond ({why})")),
        None => return cause(Kind::Unreachable, "does not respond"),
    };
    if status.history != statuses.history {
        return cause(Kind::OtherHistory, "has data from before a restore or unsafe recovery");
    }
    if status.draining {
        return cause(Kind::ShuttingDown, "is shutting down");
    }
    if !status.missing_file.is_empty() {
        return cause(Kind::MissingFile, "has lost a data file");
    }
    // A shard that needs a full disk for its majority rejects new holds.
    if status.disk.is_some_and(|disk| disk.full) {
        return cause(Kind::DiskFull, "has a full disk");
    }
    let write_age = Duration::from_millis(status.log.map_or(0, |log| log.write_age_ms));
    if write_age >= baseline.write_limit {
        return cause(Kind::Stalled, "is stalled: an fsync has not finished");
    }
    if status.clock_offset_ms.unsigned_abs() > MAX_CLOCK_OFFSET_MS {
        return cause(Kind::ClockSkew, "has a clock that the majority contradicts");
    }
    // An idle disk that hangs shows only after a probe has started a write on it.
    if baseline.unprobed.contains(&node) {
        return cause(Kind::Unreachable, "did not respond a moment ago");
    }
    let until_ms = i64::try_from(*baseline.reserved.get(&node)?).unwrap_or(i64::MAX);
    let until = jiff::Timestamp::from_millisecond(until_ms).unwrap_or(jiff::Timestamp::MAX);
    cause(Kind::Reserved, &format!("has reserved its stop until {until:.0}"))
}

pub(super) fn of_replica(
    node: u64,
    replica: Option<&pb::GroupStatus>,
    min_applied: u64,
) -> Option<QuorumCause> {
    let (kind, problem) = match replica {
        None => (Kind::NoReplica, "has no replica".to_owned()),
        Some(it) if !it.stall.is_empty() => (Kind::Stalled, format!("is stalled: {}", it.stall)),
        Some(it) if !it.damage.is_empty() => {
            (Kind::Damaged, format!("has damaged data: {}", it.damage))
        }
        Some(it) if it.seed.as_ref().is_some_and(|seed| seed.waiting) => {
            (Kind::Recovering, "was restored and waits for all other voters".to_owned())
        }
        Some(it) if !it.may_vote || it.voter_sets.is_empty() => {
            (Kind::Recovering, "cannot vote until it has caught up".to_owned())
        }
        Some(it) if it.applied_index < min_applied => {
            (Kind::Lag, "has not caught up with the log".to_owned())
        }
        Some(_) => return None,
    };
    Some(node_cause(kind, node, &problem))
}

pub(super) fn of_link(
    nodes: [u64; 2],
    replicas: &BTreeMap<u64, &pb::GroupStatus>,
    max_probe_age: Duration,
) -> Option<QuorumCause> {
    let reaches = |from: u64, to: u64| {
        let link = replicas.get(&from).and_then(|it| it.links.iter().find(|it| it.node_id == to));
        let age_ms = link.filter(|link| link.connected).and_then(|link| link.probe_age_ms);
        age_ms.is_some_and(|ms| Duration::from_millis(ms) <= max_probe_age)
    };
    let message = describe_link(nodes, reaches)?;
    Some(QuorumCause { kind: Kind::BrokenLink.into(), nodes: nodes.into(), message })
}
