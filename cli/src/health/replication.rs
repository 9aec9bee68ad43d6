//! Findings about links between the nodes, and the observed causes of a missing leader.

use std::collections::{BTreeMap, BTreeSet};

use client_sdk::pb::{self, QuorumCauseKind};
use node::health::{describe_link, group_of, unreachable_peers};

use super::finding::{Finding, Kind};
use super::{Diagnosis, Group, Health, list};

impl Health {
    /// A link to a node that does not respond is left to the finding about that node.
    pub(super) fn link_problems(&self) -> Vec<([u64; 2], String)> {
        let reporting = self.responses().filter(|(_, status)| status.history == self.history);
        let unreachable: BTreeMap<u64, BTreeSet<u64>> =
            reporting.map(|(node, status)| (node, unreachable_peers(status))).collect();
        let pairs =
            unreachable.keys().flat_map(|&a| unreachable.range(a + 1..).map(move |it| [a, *it.0]));
        let reaches = |from: u64, to: u64| !unreachable[&from].contains(&to);
        pairs.filter_map(|pair| Some((pair, describe_link(pair, reaches)?))).collect()
    }

    pub(super) fn broken_links(&self) -> Vec<Finding> {
        let effect = match self.quorum.as_ref().map(|answer| &answer.needed_nodes[..]) {
            None => "no node says which nodes are safe to stop".to_owned(),
            Some([]) => "any one node is still safe to stop".to_owned(),
            Some([node]) => format!("node {node} is not safe to stop"),
            Some(needed) => format!("{} are not safe to stop", list("node", needed)),
        };
        let hint = "repair the route between their peer ports; until then, ask \
                    `seatgrid member ok-to-stop` before stopping a node";
        let finding = |(pair, problem): ([u64; 2], String)| Finding {
            nodes: pair.into(),
            ..Finding::new(Kind::BrokenLink, format!("{problem}; {effect}"), hint)
        };
        self.link_problems().into_iter().map(finding).collect()
    }

    /// The report of each node that has a replica of `shard`.
    pub(super) fn replicas_of(&self, shard: u32) -> BTreeMap<u64, &pb::GroupStatus> {
        let replica = |(node, status)| Some((node, group_of(status, shard)?));
        self.responses().filter_map(replica).collect()
    }

    /// Explains that a restored shard cannot start, because its voters have different states.
    pub(super) fn different_restores(&self, shard: u32, voters: &[u64]) -> Option<Diagnosis> {
        let mut replicas = self.replicas_of(shard);
        replicas.retain(|node, _| voters.contains(node));
        let seeds = || replicas.iter().filter_map(|(&node, it)| Some((node, it.seed.as_ref()?)));
        let (_, waiting) = seeds().find(|(_, seed)| seed.waiting)?;
        let mut by_index: BTreeMap<u64, Vec<u64>> = BTreeMap::new();
        seeds().for_each(|(node, seed)| by_index.entry(seed.index).or_default().push(node));
        let unrestored = replicas.iter().filter(|(_, it)| it.seed.is_none()).map(|it| *it.0);
        let unrestored = Vec::from_iter(unrestored);
        let why = if by_index.len() > 1 {
            let ends =
                by_index.iter().map(|(at, nodes)| format!("{} at {at}", list("node", nodes)));
            let ends = Vec::from_iter(ends).join("; ");
            format!("the nodes were restored to different log entries ({ends})")
        } else if seeds().any(|(_, seed)| seed.id != waiting.id) {
            let others = Vec::from_iter(seeds().filter(|it| it.1.id != waiting.id).map(|it| it.0));
            let nodes = list("node", &others);
            format!("the restore of {nodes} used another backup, time, option or configuration")
        } else if !unrestored.is_empty() {
            format!("the restore was not run for {}", list("node", &unrestored))
        } else {
            return None;
        };
        let hint = "stop the nodes, empty their data directories, and restore each with the same \
                    backup, `--to TIME`, options and configuration";
        Some(Diagnosis { problem: format!("no leader: {why}"), hint: hint.to_owned() })
    }

    /// What keeps a majority of running voters from electing a leader, and what to do.
    pub(super) fn failed_election(&self, group: Group) -> (String, String) {
        let mut blockers = self.quorum.iter().flat_map(|answer| &answer.blockers);
        let blocker = blockers.find(|blocker| match group {
            Group::Shard(shard) => blocker.shards.contains(&shard),
            Group::Metadata => blocker.metadata_group,
        });
        let mut causes = Vec::from_iter(blocker.into_iter().flat_map(|blocker| &blocker.causes));
        // These are effects of the failed election.
        causes.retain(|it| !matches!(it.kind(), QuorumCauseKind::NoLeader | QuorumCauseKind::Lag));
        let problem = "a majority is up but has not elected one";
        if causes.is_empty() {
            let hint = "no node reports a cause; if this persists, read the nodes' logs";
            return (problem.to_owned(), hint.to_owned());
        }
        let causes =
            Vec::from_iter(causes.into_iter().map(|cause| cause.message.as_str())).join("; ");
        let hint =
            "stop no further node; a leader is elected once a majority is connected and can vote";
        (format!("{problem}: {causes}"), hint.to_owned())
    }
}

#[cfg(test)]
mod tests {
    use super::super::fixture::{cut, group, health, messages};
    use super::*;

    fn lose_leader(nodes: &mut [pb::GetStatusResponse]) {
        nodes[..3].iter_mut().for_each(|node| node.replicas[0].has_live_leader = Some(false));
    }

    #[test]
    fn a_broken_link_is_named_with_the_nodes_that_the_answer_calls_needed() {
        let found = |needed: Option<Vec<u64>>| {
            let mut health = health(|nodes| cut(nodes, 2, 3));
            health.quorum = needed
                .map(|needed_nodes| pb::GetQuorumResponse { needed_nodes, ..Default::default() });
            messages(&health)
        };
        let link = "nodes 2 and 3 cannot reach each other";
        assert_eq!(found(Some(vec![1])), [format!("{link}; node 1 is not safe to stop")]);
        assert_eq!(found(Some(vec![])), [format!("{link}; any one node is still safe to stop")]);
        assert_eq!(found(None), [format!("{link}; no node says which nodes are safe to stop")]);
    }

    #[test]
    fn a_failed_election_is_explained_by_the_causes_of_its_group() {
        let blocker = |shard: u32, kinds: &[QuorumCauseKind]| {
            let cause = |&kind: &QuorumCauseKind| pb::QuorumCause {
                kind: kind.into(),
                nodes: Vec::new(),
                message: format!("{kind:?}"),
            };
            let causes = kinds.iter().map(cause).collect();
            pb::QuorumBlocker { shards: vec![shard], causes, ..Default::default() }
        };
        use QuorumCauseKind::{BrokenLink, DiskFull, Lag, NoLeader, Unreachable};
        let blockers =
            vec![blocker(1, &[DiskFull]), blocker(0, &[NoLeader, Unreachable, Lag, BrokenLink])];
        let mut health = health(|nodes| lose_leader(nodes));
        health.quorum = Some(pb::GetQuorumResponse { blockers, ..Default::default() });
        let found = messages(&health).remove(0);
        assert!(found.ends_with("elected one: Unreachable; BrokenLink"), "{found}");
    }

    #[test]
    fn replicas_with_different_restores_are_told_apart() {
        let message = |third: Option<(&'static str, u64)>| {
            let health = health(|nodes| {
                lose_leader(nodes);
                for (node, seed) in nodes.iter_mut().zip([Some(("a", 5)), Some(("a", 5)), third]) {
                    group(node).seed = seed.map(|(id, index)| pb::GroupSeed {
                        id: id.into(),
                        index,
                        waiting: true,
                    });
                }
            });
            messages(&health).remove(0)
        };
        for (third, expected) in [
            (Some(("b", 9)), "restored to different log entries (nodes 1, 2 at 5; node 3 at 9)"),
            (Some(("b", 5)), "the restore of node 3 used another backup"),
            (None, "the restore was not run for node 3"),
            (Some(("a", 5)), "a majority is up but has not elected one"),
        ] {
            assert!(message(third).contains(expected), "{}", message(third));
        }
    }
}
