//! Combines the status of all nodes to find shards that lack a leader or replicas.

mod clocks;
mod closed;
pub(crate) mod control_plane;
mod damage;
pub(crate) mod finding;
mod findings;
#[cfg(test)]
mod fixture;
mod hung;
mod quorum;
mod replication;
mod resources;

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use client_sdk::{Client, Error, pb};
use node::health::has_majority;
use tokio::task::JoinSet;

/// The cluster as its nodes report it.
pub(crate) struct Health {
    /// Has each shard's newest known voters, and a leader only if that leader is alive.
    pub(crate) topology: pb::GetTopologyResponse,
    /// The response of each known node.
    pub(crate) statuses: Statuses,
    /// The clocks of the responding nodes.
    clocks: BTreeMap<u64, Clock>,
    /// This machine's clock at the same moment, in Unix milliseconds.
    local_ms: u64,
    /// The number of voters that each shard should have.
    pub(crate) replication_factor: usize,
    /// Configured nodes that are not members.
    pub(crate) non_members: BTreeSet<u64>,
    /// The newest history id that a node reports.
    pub(crate) history: u64,
    /// What a node says about the quorums, if a finding needs that and a node has answered.
    pub(crate) quorum: Option<pb::GetQuorumResponse>,
}

/// A Raft group, named by any of its shards.
#[derive(Clone, Copy)]
enum Group {
    Shard(u32),
    Metadata,
}

/// A node's wall clock at the moment when the query of all nodes began.
#[derive(Clone, Copy)]
struct Clock {
    unix_ms: u64,
    /// Half of the request's round trip.
    uncertainty_ms: u64,
}

/// What is wrong with a shard, and what to do.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Diagnosis {
    problem: String,
    hint: String,
}

impl std::fmt::Display for Diagnosis {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}; {}", self.problem, self.hint)
    }
}

type Check = fn(&Health, &pb::ShardInfo) -> Option<Diagnosis>;

type Statuses = BTreeMap<u64, Result<pb::GetStatusResponse, Error>>;

impl Health {
    /// Like [`Self::read_statuses`], and asks a node about the quorums if a finding needs that.
    pub(crate) async fn read(client: &Client, timeout: Duration) -> Result<Self, Error> {
        let mut health = Self::read_statuses(client, timeout).await?;
        if health.needs_quorum_answer() {
            health.quorum = health.ask_quorum(client, timeout).await;
        }
        Ok(health)
    }

    /// Queries all nodes concurrently, allowing each one `timeout`.
    pub(crate) async fn read_statuses(client: &Client, timeout: Duration) -> Result<Self, Error> {
        let topology = client.node_topology().await?;
        let mut calls = JoinSet::new();
        let started = Instant::now();
        let local_ms = crate::base::value::unix_ms(jiff::Timestamp::now());
        for pb::NodeInfo { node_id, endpoint } in topology.nodes.clone() {
            let client = client.clone();
            calls.spawn(async move {
                let status = tokio::time::timeout(timeout, client.status(&endpoint)).await;
                let timed_out = |_| Err(Error::Unavailable { message: "request timed out".into() });
                (node_id, status.unwrap_or_else(timed_out), started.elapsed())
            });
        }
        let mut statuses = Statuses::new();
        let mut clocks = BTreeMap::new();
        for (node, status, elapsed) in calls.join_all().await {
            // A node that rejects the credential is not down.
            if let Err(error @ Error::Invalid(_)) = status {
                return Err(error);
            }
            let uncertainty_ms = u64::try_from(elapsed.as_millis() / 2).unwrap_or(u64::MAX);
            if let Ok(status) = &status {
                let unix_ms = status.wall_clock_ms.saturating_sub(uncertainty_ms);
                clocks.insert(node, Clock { unix_ms, uncertainty_ms });
            }
            statuses.insert(node, status);
        }
        Ok(Self { clocks, local_ms, ..Self::new(topology, statuses) })
    }

    /// Corrects `topology`, which comes from one node that may be isolated or not a member.
    fn new(mut topology: pb::GetTopologyResponse, mut statuses: Statuses) -> Self {
        let history = statuses.values().flatten().map(|it| it.history).max().unwrap_or(0);
        // The terms, voters and leaders of an earlier history say nothing about this one.
        for status in statuses.values_mut().flatten().filter(|it| it.history != history) {
            status.replicas = Vec::new();
            status.metadata = None;
            status.quorum = None;
        }
        let mut by_shard: BTreeMap<u32, Vec<&pb::ReplicaStatus>> = BTreeMap::new();
        for replica in statuses.values().flatten().flat_map(|status| &status.replicas) {
            by_shard.entry(replica.shard).or_default().push(replica);
        }
        for shard in &mut topology.shards {
            let replicas = by_shard.entry(shard.shard).or_default();
            replicas.sort_by_key(|replica| (replica.term, replica.last_log_index));
            shard.leader = 0;
            for replica in replicas {
                if !replica.voters.is_empty() {
                    shard.voters.clone_from(&replica.voters);
                }
                if replica.has_live_leader() {
                    shard.leader = replica.leader;
                    shard.term = replica.term;
                }
            }
        }
        let reports = || statuses.values().flatten();
        let factors = reports().map(|status| status.replication_factor as usize);
        let replication_factor = factors.max().unwrap_or(0);
        let mut non_members: BTreeSet<u64> =
            reports().flat_map(|status| &status.non_members).copied().collect();
        non_members.retain(|node| {
            topology.shards.iter().all(|it| !it.voters.is_empty() && !it.voters.contains(node))
        });
        Self {
            topology,
            statuses,
            clocks: BTreeMap::new(),
            local_ms: 0,
            replication_factor,
            non_members,
            history,
            quorum: None,
        }
    }

    /// The status of a node's replica, if the node responded and has one.
    fn replica(&self, node: u64, shard: u32) -> Option<&pb::ReplicaStatus> {
        let status = self.statuses.get(&node)?.as_ref().ok()?;
        status.replicas.iter().find(|replica| replica.shard == shard)
    }

    fn is_down(&self, node: u64) -> bool {
        !self.statuses.get(&node).is_some_and(Result::is_ok)
    }

    /// Explains why `shard` has fewer voters than the replication factor.
    pub(crate) fn under_replication(&self, shard: &pb::ShardInfo) -> Option<Diagnosis> {
        let voters = shard.voters.len();
        let wanted = self.replication_factor;
        if voters == 0 || voters >= wanted {
            return None;
        }
        Some(if self.non_members.is_empty() {
            Diagnosis {
                problem: format!("under-replicated: {voters} of {wanted} replicas"),
                hint: "follow the repair with `seatgrid cluster rebalance`".to_owned(),
            }
        } else {
            let nodes = list("node", &Vec::from_iter(self.non_members.iter().copied()));
            let problem = format!("under-replicated: no replica on {nodes} (not in the cluster)");
            Diagnosis { problem, hint: self.how_to_add() }
        })
    }

    /// The commands that make the configured nodes members.
    fn how_to_add(&self) -> String {
        let add = |node| format!("`seatgrid member add {node}`");
        format!("run {}", Vec::from_iter(self.non_members.iter().map(add)).join(" and "))
    }

    /// Names the configured nodes that are not members, unless [`Self::under_replication`] does.
    pub(crate) fn spare_nodes(&self) -> Option<Diagnosis> {
        let is_named = self.topology.shards.iter().any(|it| self.under_replication(it).is_some());
        (!self.non_members.is_empty() && !is_named).then(|| {
            let nodes = list("node", &Vec::from_iter(self.non_members.iter().copied()));
            let problem = format!("{nodes}: configured, but not in the cluster");
            Diagnosis { problem, hint: self.how_to_add() }
        })
    }

    /// Explains why `shard` has no leader and what to do.
    pub(crate) fn missing_leader(&self, shard: &pb::ShardInfo) -> Option<Diagnosis> {
        if shard.leader != 0 {
            return None;
        }
        if let Some(found) = self.different_restores(shard.shard, &shard.voters) {
            return Some(found);
        }
        // The replicas of a new cluster are empty too.
        let had_data = self.metadata_views().next().is_some()
            || shard.voters.iter().any(|&node| {
                self.replica(node, shard.shard).is_some_and(|it| it.last_log_index > 1)
            });
        let is_empty = |node| {
            let replica = self.replica(node, shard.shard);
            had_data && replica.is_some_and(|it| it.catching_up && it.last_log_index == 0)
        };
        Some(self.why_leaderless(Group::Shard(shard.shard), &shard.voters, is_empty))
    }

    /// Diagnoses a Raft group without a leader. `is_empty` tells whether a voter lost its data.
    fn why_leaderless(
        &self,
        group: Group,
        voters: &[u64],
        is_empty: impl Fn(u64) -> bool,
    ) -> Diagnosis {
        let (down, up): (Vec<u64>, Vec<u64>) = voters.iter().partition(|&&id| self.is_down(id));
        let empty = Vec::from_iter(up.iter().copied().filter(|&id| is_empty(id)));
        let has_data = |node: u64| !empty.contains(&node);
        let (why, hint) = if voters.is_empty() {
            let hint = "start and connect all configured nodes";
            ("no responding node is a member yet".to_owned(), hint.to_owned())
        } else if !has_majority(voters, has_data) {
            let hint = "check that those nodes run on their own data directories; otherwise see \
                        `seatgrid data inspect --help` and `seatgrid cluster unsafe-recover --help`";
            let nodes = list("node", &empty);
            (
                format!("the data of {nodes} is gone or damaged, and the rest are no majority"),
                hint.to_owned(),
            )
        } else if !has_majority(voters, |node| has_data(node) && up.contains(&node)) {
            let hint = format!(
                "start {}, or if that data is lost, see `seatgrid cluster unsafe-recover --help`",
                list("node", &down)
            );
            let mut why = format!("no majority with {} of {} voters up", up.len(), voters.len());
            if !empty.is_empty() {
                why += &format!(", and the data of {} is gone", list("node", &empty));
            }
            (why, hint)
        } else {
            self.failed_election(group)
        };
        Diagnosis { problem: format!("no leader: {why}"), hint }
    }

    /// Runs `check` on every shard and groups the shards by their diagnosis.
    fn by_diagnosis(&self, check: Check) -> BTreeMap<Diagnosis, Vec<u64>> {
        let mut found: BTreeMap<Diagnosis, Vec<u64>> = BTreeMap::new();
        for shard in &self.topology.shards {
            if let Some(diagnosis) = check(self, shard) {
                found.entry(diagnosis).or_default().push(shard.shard.into());
            }
        }
        found
    }

    /// Runs `check` on every shard and merges equal findings into one line.
    pub(crate) fn warnings(&self, check: Check) -> Vec<String> {
        let line = |(text, ids): (Diagnosis, Vec<u64>)| format!("{}: {text}", list("shard", &ids));
        self.by_diagnosis(check).into_iter().map(line).collect()
    }
}

/// Formats "node 1" or "nodes 1, 2".
pub(crate) fn list(noun: &str, ids: &[u64]) -> String {
    let plural = if ids.len() == 1 { "" } else { "s" };
    format!("{noun}{plural} {}", Vec::from_iter(ids.iter().map(u64::to_string)).join(", "))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The warnings when the first `up` of three nodes respond and all name node 1 as the leader.
    fn warnings(up: u64, has_live_leader: bool) -> Vec<String> {
        let has_live_leader = Some(has_live_leader);
        let shard = pb::ShardInfo { shard: 0, leader: 1, term: 1, voters: vec![1, 2, 3] };
        let status = |id| {
            let role = if id == 1 { "leader" } else { "follower" }.to_owned();
            let replica =
                pb::ReplicaStatus { role, leader: 1, has_live_leader, ..Default::default() };
            let status = pb::GetStatusResponse { replicas: vec![replica], ..Default::default() };
            (id, if id <= up { Ok(status) } else { Err(Error::Unavailable { message: "".into() }) })
        };
        let topology = pb::GetTopologyResponse { shards: vec![shard], ..Default::default() };
        Health::new(topology, (1..=3).map(status).collect()).warnings(Health::missing_leader)
    }

    #[test]
    fn a_leader_counts_only_while_it_has_a_majority() {
        assert!(warnings(2, true).is_empty());
        let no_majority = "shard 0: no leader: no majority with 1 of 3 voters up; start nodes 2, 3";
        assert!(warnings(1, false)[0].starts_with(no_majority));
        assert!(warnings(3, false)[0].starts_with("shard 0: no leader: a majority is up"));
    }
}
