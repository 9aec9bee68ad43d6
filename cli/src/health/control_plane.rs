//! Findings about the metadata group, the rebalancer's settings, zones and the history id.

use client_sdk::pb;

use super::finding::{Finding, Kind};
use super::{Diagnosis, Group, Health, list};

impl Health {
    pub(super) fn control_plane(&self) -> Vec<Finding> {
        let views = self.metadata_views().map(|(_, view)| view);
        let Some(newest) = views.max_by_key(|view| (!view.voters.is_empty(), view.revision)) else {
            return Vec::new();
        };
        let mut findings = Vec::from_iter(self.metadata_leader(&newest.voters));
        if newest.paused {
            let problem = "rebalancing is paused, so lost replicas are not rebuilt".to_owned();
            let hint = "run `seatgrid cluster rebalance resume`";
            findings.push(Finding::new(Kind::RepairsPaused, problem, hint));
        }
        // A single node keeps the default factor, which applies once the cluster grows.
        if newest.members > 1
            && let Some(found) = unsafe_factor(newest.replication_factor, newest.members)
        {
            findings.push(Finding::new(Kind::ReplicationFactor, found.problem, &found.hint));
        }
        findings.extend(newest.zone_dependencies.iter().map(zone_dependency));
        findings
    }

    pub(super) fn metadata_views(&self) -> impl Iterator<Item = (u64, &pb::MetadataStatus)> {
        let members = self.responses().filter(|(node, _)| !self.non_members.contains(node));
        members.filter_map(|(node, status)| Some((node, status.metadata.as_ref()?)))
    }

    fn metadata_leader(&self, voters: &[u64]) -> Option<Finding> {
        let nodes_where = |test: fn(&pb::MetadataStatus) -> bool| {
            Vec::from_iter(self.metadata_views().filter(|it| test(it.1)).map(|(node, _)| node))
        };
        if nodes_where(|view| view.leader != 0).is_empty() {
            let empty = nodes_where(|view| view.catching_up);
            let found = self.why_leaderless(Group::Metadata, voters, |node| empty.contains(&node));
            let problem = format!(
                "metadata group: {}; members and credentials cannot change, and no repair starts",
                found.problem
            );
            return Some(Finding::new(Kind::NoMetadataLeader, problem, &found.hint));
        }
        let nodes = nodes_where(|view| view.leader == 0);
        let problem = format!("{}: no contact with the metadata leader", list("node", &nodes));
        let hint = "revocations and moves do not arrive there; check the peer port and the log";
        (!nodes.is_empty())
            .then(|| Finding { nodes, ..Finding::new(Kind::MetadataLag, problem, hint) })
    }

    pub(super) fn other_histories(&self) -> impl Iterator<Item = Finding> {
        self.responses().filter(|(_, status)| status.history != self.history).map(|(node, it)| {
            let problem = format!(
                "its data is from before a restore or unsafe recovery (history {}, not {})",
                it.history, self.history
            );
            let hint =
                "stop it, and start it with an empty data directory; see docs/cluster/recovery.md";
            Finding::of_node(Kind::OtherHistory, node, &problem, hint)
        })
    }
}

fn zone_dependency(dependency: &pb::ZoneDependency) -> Finding {
    let problem = node::health::describe_zone_dependency(dependency);
    let hint = "start or add nodes in other zones, so that there are at least three; `seatgrid \
                member list` shows the zones";
    let shards = dependency.shards.iter().copied().map(u64::from).collect();
    Finding { shards, ..Finding::new(Kind::ZoneDependency, problem, hint) }
}

/// Explains why a replication factor does not suit a cluster with this many members.
pub(crate) fn unsafe_factor(factor: u32, members: u32) -> Option<Diagnosis> {
    let set = "`seatgrid cluster rebalance --replication-factor`";
    if factor > members {
        let problem =
            format!("replication factor {factor} cannot be met: the member count is {members}");
        return Some(Diagnosis { problem, hint: format!("add nodes, or lower it with {set}") });
    }
    (factor == 1 && members > 1).then(|| Diagnosis {
        problem: "replication factor 1: the loss of one disk loses bookings".to_owned(),
        hint: format!("raise it with {set}"),
    })
}

#[cfg(test)]
mod tests {
    use super::super::fixture::{health, messages};
    use super::*;

    #[test]
    fn the_metadata_group_is_checked_while_all_shards_have_leaders() {
        let with_leaders = |leaders: [u64; 4]| {
            messages(&health(|nodes| {
                for (node, leader) in nodes.iter_mut().zip(leaders) {
                    let voters = vec![2, 3, 4];
                    node.metadata =
                        Some(pb::MetadataStatus { leader, voters, ..Default::default() });
                }
            }))
        };
        assert!(with_leaders([2; 4]).is_empty());
        assert_eq!(with_leaders([2, 2, 0, 2]), ["node 3: no contact with the metadata leader"]);
        assert!(with_leaders([0; 4])[0].starts_with("metadata group: no leader"));
    }

    #[test]
    fn a_replica_of_an_earlier_history_does_not_count() {
        let health = health(|nodes| {
            [0, 1, 3].into_iter().for_each(|at| nodes[at].history = 7);
            nodes[2].replicas[0].term = 99;
            nodes[2].replicas[0].voters = vec![3];
        });
        assert_eq!(
            messages(&health),
            [
                "node 3: its data is from before a restore or unsafe recovery (history 0, not 7)",
                "shard 0: under-replicated: 2 of 3 replicas; node 3 has no replica"
            ]
        );
    }
}
