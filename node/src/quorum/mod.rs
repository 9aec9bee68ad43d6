//! Applies [`keeps_quorum`] to the nodes' statuses, and names the causes of a no. Performs no I/O.
//!
//! A voter counts only if it reports that it can vote, write and keep up, and a link only if both
//! ends report an answered probe. Missing evidence therefore means no. A group that is moving
//! needs a majority among its next voters too, and one that has yet to join does not count.

mod evidence;
mod faults;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use proto::pb::{self, QuorumCauseKind as Kind};
use raft::quorum::keeps_quorum;

use self::evidence::Group;
pub use self::evidence::{Baseline, Statuses};
use crate::health::MAX_LAG_ENTRIES;

/// The groups that could not elect a leader and commit without the nodes in `stopped`.
#[must_use]
pub fn blockers(
    statuses: &Statuses,
    stopped: &BTreeSet<u64>,
    baseline: &Baseline,
) -> Vec<pb::QuorumBlocker> {
    let mut blockers: Vec<pb::QuorumBlocker> = Vec::new();
    for group in statuses.groups() {
        let causes = causes(statuses, group, stopped, baseline);
        if causes.is_empty() {
            continue;
        }
        let at = blockers.iter().position(|it| it.causes == causes).unwrap_or_else(|| {
            let permanent = causes.iter().all(|cause| cause.kind() == Kind::TooFewVoters);
            blockers.push(pb::QuorumBlocker { causes, permanent, ..Default::default() });
            blockers.len() - 1
        });
        match group {
            Group::Shard(shard) => blockers[at].shards.push(shard),
            Group::Metadata => blockers[at].metadata_group = true,
        }
    }
    blockers
}

/// The groups that do not work now, and the nodes that are not safe to stop.
pub(crate) fn health(statuses: &Statuses) -> pb::GetQuorumResponse {
    let baseline = Baseline::default();
    let is_needed = |&node: &u64| !blockers(statuses, &[node].into(), &baseline).is_empty();
    pb::GetQuorumResponse {
        blockers: blockers(statuses, &BTreeSet::new(), &baseline),
        needed_nodes: statuses.current().map(|(node, _)| node).filter(is_needed).collect(),
    }
}

/// Why `group` does not work without the nodes in `stopped`. Empty if it does.
fn causes(
    statuses: &Statuses,
    group: Group,
    stopped: &BTreeSet<u64>,
    baseline: &Baseline,
) -> Vec<pb::QuorumCause> {
    let mut replicas = statuses.replicas_of(group);
    let joined = replicas.values().copied().filter(|it| !it.voter_sets.is_empty());
    let newest = joined.max_by_key(|it| (it.leader != 0, it.first_shard, it.membership_index));
    let Some(newest) = newest else { return without_known_voters(statuses, baseline) };
    let mut sets = Vec::from_iter(newest.voter_sets.iter().map(|set| &set.voters));
    if let Some(cause) = faults::too_few_voters(&sets, stopped) {
        return vec![cause];
    }

    // A replica that has not applied a split yet is not in the new group.
    replicas.retain(|_, it| it.first_shard == newest.first_shard);
    let head = if group == Group::Metadata { group } else { Group::Shard(newest.first_shard) };
    let highest = replicas.values().map(|it| it.applied_index).max().unwrap_or(0);
    let min_applied = highest.saturating_sub(MAX_LAG_ENTRIES).max(baseline.applied_in(head));
    let reported = remaining(&sets, stopped);
    let planned = planned_sets(group, &sets, stopped, baseline);
    let is_only_planned =
        |node: u64| !reported.contains(&node) && planned.iter().any(|set| set.contains(&node));
    let voter_fault = |node: u64| {
        faults::of_node(statuses, node, baseline)
            .or_else(|| is_only_planned(node).then(|| faults::moving(node)))
            .or_else(|| faults::of_replica(node, replicas.get(&node).copied(), min_applied))
    };
    let link_fault = |a: u64, b: u64| faults::of_link([a, b], &replicas, baseline.max_probe_age);
    let works = |node: u64| !stopped.contains(&node) && voter_fault(node).is_none();

    // A candidate counts its votes by the voters in its own log, which may be the earlier ones.
    for candidate in reported.iter().copied().filter(|&node| works(node)) {
        sets.extend(replicas[&candidate].voter_sets.iter().map(|set| &set.voters));
    }

    let mut causes = Vec::from_iter((newest.leader == 0).then(faults::no_leader));
    // A leader with an older map may still be making an earlier move, which only it knows about.
    if let Some(revision) = baseline.move_revision(head)
        && statuses.map_revision(newest.leader).is_some_and(|known| known < revision)
    {
        causes.push(faults::unaware_leader(newest.leader));
    }
    let all = [&sets[..], &planned[..]].concat();
    if keeps_quorum(&all, works, |a, b| link_fault(a, b).is_none()) {
        return causes;
    }
    let voters = remaining(&all, stopped);
    causes.extend(faults::too_few_voters(&sets, stopped));
    let too_few_planned = faults::too_few_voters(&planned, stopped);
    causes.extend(too_few_planned.map(|cause| faults::too_few_after_move(&cause.nodes)));
    causes.extend(voters.iter().filter_map(|&node| voter_fault(node)));
    // A broken link can be the reason for lag, so the links of lagging voters are named too.
    let runs = |node: &u64| voter_fault(*node).is_none_or(|cause| cause.kind() == Kind::Lag);
    let running = Vec::from_iter(voters.iter().copied().filter(runs));
    for (at, &a) in running.iter().enumerate() {
        causes.extend(running[at + 1..].iter().filter_map(|&b| link_fault(a, b)));
    }
    causes
}

/// The further voter sets that a move gives `group`, if a `stopped` node takes part in it.
fn planned_sets<'a>(
    group: Group,
    reported: &[&Vec<u64>],
    stopped: &BTreeSet<u64>,
    baseline: &'a Baseline,
) -> Vec<&'a Vec<u64>> {
    let mut planned = baseline.planned_voters(group);
    let has_stopped = |set: &&Vec<u64>| set.iter().any(|node| stopped.contains(node));
    if !reported.iter().any(has_stopped) && !planned.iter().any(has_stopped) {
        return Vec::new();
    }
    planned.retain(|set| !reported.contains(set));
    planned
}

/// The causes for a group of which no replica reports its voters. Any member may be one.
fn without_known_voters(statuses: &Statuses, baseline: &Baseline) -> Vec<pb::QuorumCause> {
    let faults = statuses.members().filter_map(|node| faults::of_node(statuses, node, baseline));
    let faults = Vec::from_iter(faults);
    if faults.is_empty() { vec![faults::no_leader()] } else { faults }
}

fn remaining(sets: &[&Vec<u64>], stopped: &BTreeSet<u64>) -> BTreeSet<u64> {
    sets.iter().copied().flatten().copied().filter(|node| !stopped.contains(node)).collect()
}
