//! Combines the status of all nodes to find shards that lack a leader or replicas.

use std::collections::BTreeMap;
use std::time::Duration;

use client_sdk::{Client, Error, pb};
use tokio::task::JoinSet;

/// The cluster as its nodes report it.
pub(crate) struct Health {
    /// Has each shard's newest known voters, and a leader only if that leader is alive.
    pub(crate) topology: pb::GetTopologyResponse,
    /// The response of each configured node.
    pub(crate) statuses: Statuses,
}

type Statuses = BTreeMap<u64, Result<pb::GetStatusResponse, Error>>;

impl Health {
    /// Queries all nodes concurrently, allowing each one `timeout`.
    pub(crate) async fn read(client: &Client, timeout: Duration) -> Result<Self, Error> {
        let topology = client.topology().await?;
        let mut calls = JoinSet::new();
        for pb::NodeInfo { node_id, endpoint } in topology.nodes.clone() {
            let client = client.clone();
            calls.spawn(async move {
                let status = tokio::time::timeout(timeout, client.status(&endpoint)).await;
                let timed_out = |_| Err(Error::Unavailable { message: "request timed out".into() });
                (node_id, status.unwrap_or_else(timed_out))
            });
        }
        Ok(Self::new(topology, calls.join_all().await.into_iter().collect()))
    }

    /// Corrects `topology`, which comes from one node that may be isolated or not a member.
    fn new(mut topology: pb::GetTopologyResponse, statuses: Statuses) -> Self {
        let mut by_shard: BTreeMap<u32, Vec<&pb::ReplicaStatus>> = BTreeMap::new();
        for replica in statuses.values().flatten().flat_map(|status| &status.replicas) {
            by_shard.entry(replica.shard).or_default().push(replica);
        }
        for shard in &mut topology.shards {
            let Some(replicas) = by_shard.get_mut(&shard.shard) else { continue };
            replicas.sort_by_key(|replica| replica.term);
            shard.leader = 0;
            for replica in replicas {
                if !replica.voters.is_empty() {
                    shard.voters.clone_from(&replica.voters);
                }
                if replica.has_live_leader.unwrap_or(replica.role == "leader") {
                    (shard.leader, shard.term) = (replica.leader, replica.term);
                }
            }
        }
        Self { topology, statuses }
    }

    /// The configured nodes that are not voters of `shard`, if its voters are known.
    pub(crate) fn non_members(&self, shard: &pb::ShardInfo) -> Vec<u64> {
        let is_missing = |id: &u64| !shard.voters.is_empty() && !shard.voters.contains(id);
        self.statuses.keys().copied().filter(is_missing).collect()
    }

    /// Explains why `shard` has fewer replicas than there are configured nodes.
    pub(crate) fn under_replication(&self, shard: &pb::ShardInfo) -> Option<String> {
        let missing = self.non_members(shard);
        (!missing.is_empty()).then(|| {
            format!(
                "under-replicated: no replica on {}, because members are fixed when a cluster is \
                 created; list only members in the configuration, or create a new cluster",
                list("node", &missing)
            )
        })
    }

    /// Explains why `shard` has no leader and what to do.
    pub(crate) fn missing_leader(&self, shard: &pb::ShardInfo) -> Option<String> {
        if shard.leader != 0 {
            return None;
        }
        let is_down = |id: &u64| !self.statuses.get(id).is_some_and(Result::is_ok);
        let down: Vec<u64> = shard.voters.iter().copied().filter(is_down).collect();
        let (voters, up) = (shard.voters.len(), shard.voters.len() - down.len());
        let why = if voters == 0 {
            "no responding node is a member yet; start and connect all configured nodes".to_owned()
        } else if up <= voters / 2 {
            format!("no majority with {up} of {voters} voters up; start {}", list("node", &down))
        } else {
            "a majority is up but has not elected one; if this persists, check the links between \
             the peer ports, disk latency, and the logs for replicas that are catching up"
                .to_owned()
        };
        Some(format!("no leader: {why}"))
    }

    /// Runs `check` on every shard and merges equal findings into one line.
    pub(crate) fn warnings(
        &self,
        check: fn(&Self, &pb::ShardInfo) -> Option<String>,
    ) -> Vec<String> {
        let mut findings: BTreeMap<String, Vec<u64>> = BTreeMap::new();
        for shard in &self.topology.shards {
            if let Some(finding) = check(self, shard) {
                findings.entry(finding).or_default().push(shard.shard.into());
            }
        }
        findings.iter().map(|(text, ids)| format!("{}: {text}", list("shard", ids))).collect()
    }
}

/// Formats "node 1" or "nodes 1, 2".
fn list(noun: &str, ids: &[u64]) -> String {
    let plural = if ids.len() == 1 { "" } else { "s" };
    format!("{noun}{plural} {}", Vec::from_iter(ids.iter().map(u64::to_string)).join(", "))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The warnings when the first `up` of three nodes respond and all name node 1 as the leader.
    fn warnings(up: u64, has_live_leader: Option<bool>) -> Vec<String> {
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
        assert!(warnings(2, Some(true)).is_empty());
        assert!(warnings(3, None).is_empty(), "older nodes report only their role");
        assert_eq!(
            warnings(1, Some(false)),
            ["shard 0: no leader: no majority with 1 of 3 voters up; start nodes 2, 3"]
        );
        assert!(warnings(3, Some(false))[0].starts_with("shard 0: no leader: a majority is up"));
    }
}
