//! Decides from the nodes' reports whether every Raft group works without some of the nodes.
//!
//! A voter counts only if it reports that it can vote, write and keep up, and a link only if both
//! ends report an answered probe. Missing evidence therefore means no.
//!
//! It is not enough that one voter reaches a majority. That voter may lack the last entry of the
//! log, and then cannot be elected. See [`has_connected_majority`].

#[cfg(test)]
pub(super) mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use client_sdk::pb;
use serde::Serialize;

use super::finding::DEFAULT_MAX_LAG;
use super::{Health, list};
use crate::base::node_problem;
use crate::base::value::unix_ms_text;

/// A node with a larger offset checks credentials by the majority's time, while there is one.
const MAX_CLOCK_OFFSET_MS: u64 = 5_000;

/// A Raft group, named by any of its shards.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Group {
    Shard(u32),
    Metadata,
}

/// How recent the evidence must be.
pub(crate) struct Baseline {
    /// A link counts if a probe that is at most this old has been answered.
    pub(crate) max_age: Duration,
    /// A node with an unfinished write of this age does not count.
    write_limit: Duration,
    /// The nodes whose disks could not be probed.
    unprobed: BTreeSet<u64>,
    /// By a group's first shard, the index that a voter must have applied.
    applied: BTreeMap<Group, u64>,
    /// The nodes that are about to stop, and the ends of their leases. They do not count.
    pub(crate) reserved: BTreeMap<u64, u64>,
}

impl Default for Baseline {
    fn default() -> Self {
        let max_age = node::health::MAX_PROBE_AGE;
        Self {
            max_age,
            write_limit: max_age,
            unprobed: BTreeSet::new(),
            applied: BTreeMap::new(),
            reserved: BTreeMap::new(),
        }
    }
}

impl Baseline {
    /// Requires the writes that [`Health::probe`] started at least `age` ago to have finished.
    pub(crate) fn require_writes(&mut self, probed: &Health, age: Duration) {
        self.unprobed = probed.statuses.keys().copied().filter(|&id| probed.is_down(id)).collect();
        self.write_limit = age;
    }
}

/// Groups that would stop working for the same causes.
#[derive(Debug, PartialEq, Eq, Serialize)]
pub(crate) struct Blocker {
    shards: Vec<u64>,
    metadata_group: bool,
    causes: Vec<Cause>,
}

impl Blocker {
    /// The answer would be yes, but the metadata group has not confirmed the reservation.
    pub(crate) fn not_reserved(why: &str) -> Self {
        let message = format!("the stop is not reserved: {why}");
        let cause = Cause { kind: CauseKind::NotReserved, nodes: Vec::new(), message };
        Self { shards: Vec::new(), metadata_group: true, causes: vec![cause] }
    }

    /// Whether only an operator can change the answer, by adding voters or upgrading nodes.
    pub(crate) fn is_permanent(&self) -> bool {
        self.causes
            .iter()
            .all(|it| matches!(it.kind, CauseKind::TooFewVoters | CauseKind::NoReport))
    }
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub(super) struct Cause {
    pub(super) kind: CauseKind,
    nodes: Vec<u64>,
    pub(super) message: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum CauseKind {
    TooFewVoters,
    NoLeader,
    Unreachable,
    NoReport,
    OtherHistory,
    ShuttingDown,
    MissingFile,
    DiskFull,
    ClockSkew,
    NoReplica,
    Stalled,
    Damaged,
    Recovering,
    Lag,
    BrokenLink,
    Reserved,
    NotReserved,
}

impl std::fmt::Display for Blocker {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let shards = (!self.shards.is_empty()).then(|| list("shard", &self.shards));
        let metadata = self.metadata_group.then(|| "the metadata group".to_owned());
        let groups = Vec::from_iter(shards.into_iter().chain(metadata)).join(" and ");
        let causes = Vec::from_iter(self.causes.iter().map(|cause| cause.message.as_str()));
        write!(f, "{groups}: {}", causes.join("; "))
    }
}

impl Cause {
    fn of_node(kind: CauseKind, node: u64, problem: &str) -> Self {
        Self { kind, nodes: vec![node], message: format!("node {node} {problem}") }
    }

    fn no_leader() -> Self {
        let message = "no node reports a leader".to_owned();
        Self { kind: CauseKind::NoLeader, nodes: Vec::new(), message }
    }
}

impl Health {
    /// Requires later reports to have applied all that any replica has applied now.
    pub(crate) fn baseline(&self) -> Baseline {
        let mut applied = BTreeMap::new();
        for quorum in self.responses().filter_map(|(_, status)| status.quorum.as_ref()) {
            let shards = quorum.groups.iter().map(|it| (Group::Shard(it.first_shard), it));
            for (group, replica) in
                shards.chain(quorum.metadata.iter().map(|it| (Group::Metadata, it)))
            {
                let highest = applied.entry(group).or_default();
                *highest = replica.applied_index.max(*highest);
            }
        }
        Baseline { applied, ..Baseline::default() }
    }

    /// The groups that could not elect a leader and commit without the nodes in `stopped`.
    pub(crate) fn blockers(&self, stopped: &BTreeSet<u64>, baseline: &Baseline) -> Vec<Blocker> {
        let shards = (0..self.topology.shard_count).map(Group::Shard);
        let has_metadata = self.responses().any(|(_, status)| status.metadata.is_some());
        let mut blockers: Vec<Blocker> = Vec::new();
        for group in shards.chain(has_metadata.then_some(Group::Metadata)) {
            let causes = self.causes(group, stopped, baseline);
            if causes.is_empty() {
                continue;
            }
            let at = blockers.iter().position(|it| it.causes == causes).unwrap_or_else(|| {
                blockers.push(Blocker { shards: Vec::new(), metadata_group: false, causes });
                blockers.len() - 1
            });
            match group {
                Group::Shard(shard) => blockers[at].shards.push(shard.into()),
                Group::Metadata => blockers[at].metadata_group = true,
            }
        }
        blockers
    }

    /// The report of each node that has a replica of `group`.
    pub(super) fn replicas_of(&self, group: Group) -> BTreeMap<u64, &pb::GroupStatus> {
        let replicas = self.responses().filter_map(|(node, status)| {
            let quorum = status.quorum.as_ref()?;
            let replica = match group {
                Group::Metadata => quorum.metadata.as_ref(),
                Group::Shard(shard) => {
                    quorum.groups.iter().find(|it| (it.first_shard..it.end_shard).contains(&shard))
                }
            };
            Some((node, replica?))
        });
        replicas.collect()
    }

    /// Why `group` does not work without the nodes in `stopped`. Empty if it does.
    pub(super) fn causes(
        &self,
        group: Group,
        stopped: &BTreeSet<u64>,
        baseline: &Baseline,
    ) -> Vec<Cause> {
        let mut replicas = self.replicas_of(group);
        let joined = replicas.values().copied().filter(|it| !it.voter_sets.is_empty());
        let Some(newest) =
            joined.max_by_key(|it| (it.leader != 0, it.first_shard, it.membership_index))
        else {
            let members = self.statuses.keys().filter(|node| !self.non_members.contains(node));
            let faults =
                Vec::from_iter(members.filter_map(|&node| self.node_fault(node, baseline)));
            return if faults.is_empty() { vec![Cause::no_leader()] } else { faults };
        };
        if let Some(cause) = newest.voter_sets.iter().find_map(|set| too_few(set, stopped)) {
            return vec![cause];
        }
        // A replica that has not applied a split yet is not in the new group.
        replicas.retain(|_, it| it.first_shard == newest.first_shard);
        let id = if group == Group::Metadata { group } else { Group::Shard(newest.first_shard) };
        let highest = replicas.values().map(|it| it.applied_index).max().unwrap_or(0);
        let earlier = baseline.applied.get(&id).copied().unwrap_or(0);
        let min_applied = highest.saturating_sub(DEFAULT_MAX_LAG).max(earlier);
        let fault = |node| {
            self.node_fault(node, baseline)
                .or_else(|| replica_fault(node, replicas.get(&node), min_applied))
        };
        let remaining = |sets: &[&pb::VoterSet]| -> BTreeSet<u64> {
            sets.iter()
                .flat_map(|set| &set.voters)
                .filter(|it| !stopped.contains(it))
                .copied()
                .collect()
        };
        // A candidate counts its votes by the voters in its own log, which may be the earlier ones.
        let mut sets = Vec::from_iter(&newest.voter_sets);
        let candidates = remaining(&sets).into_iter().filter(|&node| fault(node).is_none());
        sets.extend(candidates.flat_map(|node| &replicas[&node].voter_sets));

        let voters = remaining(&sets);
        let working: BTreeSet<u64> =
            voters.iter().copied().filter(|&node| fault(node).is_none()).collect();
        let broken = |a, b| link_fault(a, b, &replicas, baseline.max_age);
        let mut causes = Vec::from_iter((newest.leader == 0).then(Cause::no_leader));
        if !has_connected_majority(working.clone(), &sets, |a, b| broken(a, b).is_none()) {
            causes.extend(sets.iter().find_map(|set| too_few(set, stopped)));
            causes.extend(voters.iter().filter_map(|&node| fault(node)));
            // A broken link can be the reason for lag.
            let runs = |node: &u64| fault(*node).is_none_or(|cause| cause.kind == CauseKind::Lag);
            let running = BTreeSet::from_iter(voters.iter().copied().filter(runs));
            let pairs = running.iter().flat_map(|&a| running.range(a + 1..).map(move |&b| (a, b)));
            causes.extend(pairs.filter_map(|(a, b)| broken(a, b)));
        }
        causes
    }

    /// Why none of a node's replicas counts.
    pub(super) fn node_fault(&self, node: u64, baseline: &Baseline) -> Option<Cause> {
        let is_overdue =
            |log: pb::LogStatus| Duration::from_millis(log.write_age_ms) >= baseline.write_limit;
        let (kind, problem) = match self.statuses.get(&node) {
            None => (CauseKind::Unreachable, "does not respond"),
            Some(Err(error)) => {
                let problem = format!("does not respond ({})", node_problem::cause(error));
                return Some(Cause::of_node(CauseKind::Unreachable, node, &problem));
            }
            Some(Ok(status)) if status.history != self.history => {
                (CauseKind::OtherHistory, "has data from before a restore or unsafe recovery")
            }
            Some(Ok(status)) if status.quorum.is_none() => {
                (CauseKind::NoReport, "runs an older release, which does not report its links")
            }
            Some(Ok(status)) if status.draining => (CauseKind::ShuttingDown, "is shutting down"),
            Some(Ok(status)) if !status.missing_file.is_empty() => {
                (CauseKind::MissingFile, "has lost a data file")
            }
            // A shard that needs a full disk for its majority rejects new holds.
            Some(Ok(status)) if status.disk.is_some_and(|disk| disk.full) => {
                (CauseKind::DiskFull, "has a full disk")
            }
            Some(Ok(status)) if status.log.is_some_and(is_overdue) => {
                (CauseKind::Stalled, "is stalled: an fsync has not finished")
            }
            Some(Ok(status)) if status.clock_offset_ms.unsigned_abs() > MAX_CLOCK_OFFSET_MS => {
                (CauseKind::ClockSkew, "has a clock that the majority contradicts")
            }
            Some(Ok(_)) if baseline.unprobed.contains(&node) => {
                (CauseKind::Unreachable, "did not respond a moment ago")
            }
            Some(Ok(_)) => {
                let until = unix_ms_text(*baseline.reserved.get(&node)?);
                let problem = format!("has reserved its stop until {until}");
                return Some(Cause::of_node(CauseKind::Reserved, node, &problem));
            }
        };
        Some(Cause::of_node(kind, node, problem))
    }
}

fn too_few(set: &pb::VoterSet, stopped: &BTreeSet<u64>) -> Option<Cause> {
    let left = set.voters.iter().filter(|node| !stopped.contains(node)).count();
    let all = set.voters.len();
    (left <= all / 2).then(|| Cause {
        kind: CauseKind::TooFewVoters,
        nodes: set.voters.clone(),
        message: format!("{left} of {all} voters would be left, which is no majority"),
    })
}

fn replica_fault(node: u64, replica: Option<&&pb::GroupStatus>, min_applied: u64) -> Option<Cause> {
    let (kind, problem) = match replica {
        None => (CauseKind::NoReplica, "has no replica".to_owned()),
        Some(it) if !it.stall.is_empty() => {
            (CauseKind::Stalled, format!("is stalled: {}", it.stall))
        }
        Some(it) if !it.damage.is_empty() => {
            (CauseKind::Damaged, format!("has damaged data: {}", it.damage))
        }
        Some(it) if it.seed.as_ref().is_some_and(|seed| seed.waiting) => {
            (CauseKind::Recovering, "was restored and waits for all other voters".to_owned())
        }
        Some(it) if !it.may_vote || it.voter_sets.is_empty() => {
            (CauseKind::Recovering, "cannot vote until it has caught up".to_owned())
        }
        Some(it) if it.applied_index < min_applied => {
            (CauseKind::Lag, "has not caught up with the log".to_owned())
        }
        Some(_) => return None,
    };
    Some(Cause::of_node(kind, node, &problem))
}

fn link_fault(
    a: u64,
    b: u64,
    replicas: &BTreeMap<u64, &pb::GroupStatus>,
    max_probe_age: Duration,
) -> Option<Cause> {
    let reaches = |from: u64, to: u64| {
        let link = replicas.get(&from).and_then(|it| it.links.iter().find(|it| it.node_id == to));
        let age_ms = link.filter(|link| link.connected).and_then(|link| link.probe_age_ms);
        age_ms.is_some_and(|ms| Duration::from_millis(ms) <= max_probe_age)
    };
    let message = link_problem([a, b], reaches)?;
    Some(Cause { kind: CauseKind::BrokenLink, nodes: vec![a, b], message })
}

/// Describes the link between two nodes, unless it works in both directions.
pub(super) fn link_problem([a, b]: [u64; 2], reaches: impl Fn(u64, u64) -> bool) -> Option<String> {
    match (reaches(a, b), reaches(b, a)) {
        (true, true) => None,
        (false, false) => Some(format!("nodes {a} and {b} cannot reach each other")),
        (false, true) => Some(format!("node {a} cannot reach node {b}")),
        (true, false) => Some(format!("node {b} cannot reach node {a}")),
    }
}

/// Whether the `working` voters can elect a leader, whichever of them has the newest log.
///
/// This drops each voter that lacks a majority among the remaining ones. If some remain, the one
/// with the newest log gets the votes of its neighbours. If none does, the election can fail: no
/// voter wins when each has a newer log than those that are dropped after it.
fn has_connected_majority(
    mut working: BTreeSet<u64>,
    sets: &[&pb::VoterSet],
    is_linked: impl Fn(u64, u64) -> bool,
) -> bool {
    loop {
        let lacks_majority = |&node: &u64| {
            let votes = |&&it: &&u64| it == node || working.contains(&it) && is_linked(node, it);
            sets.iter().any(|set| set.voters.iter().filter(votes).count() <= set.voters.len() / 2)
        };
        let Some(node) = working.iter().copied().find(lacks_majority) else {
            return !working.is_empty();
        };
        working.remove(&node);
    }
}
