//! Findings about links between the nodes, and the observed causes of a missing leader.

use std::collections::{BTreeMap, BTreeSet};

use node::health::unreachable_peers;

use super::finding::{Finding, Kind};
use super::quorum::{Baseline, CauseKind, Group, link_problem};
use super::{Diagnosis, Health, list};

impl Health {
    /// A link to a node that does not respond is left to the finding about that node.
    pub(super) fn broken_links(&self) -> Vec<Finding> {
        let reporting = self.responses().filter(|(_, status)| status.history == self.history);
        let unreachable: BTreeMap<u64, BTreeSet<u64>> =
            reporting.map(|(node, status)| (node, unreachable_peers(status))).collect();
        let pairs =
            unreachable.keys().flat_map(|&a| unreachable.range(a + 1..).map(move |it| [a, *it.0]));
        let reaches = |from: u64, to: u64| !unreachable[&from].contains(&to);
        let broken =
            Vec::from_iter(pairs.filter_map(|pair| Some((pair, link_problem(pair, reaches)?))));
        if broken.is_empty() {
            return Vec::new();
        }
        let is_needed =
            |&node: &u64| !self.blockers(&BTreeSet::from([node]), &Baseline::default()).is_empty();
        let needed = Vec::from_iter(unreachable.keys().copied().filter(is_needed));
        let effect = match needed.len() {
            0 => "any one node is still safe to stop".to_owned(),
            1 => format!("{} is not safe to stop", list("node", &needed)),
            _ => format!("{} are not safe to stop", list("node", &needed)),
        };
        let hint = "repair the route between their peer ports; until then, ask \
                    `seatgrid member ok-to-stop` before stopping a node";
        let finding = |(pair, problem): ([u64; 2], String)| Finding {
            nodes: pair.into(),
            ..Finding::new(Kind::BrokenLink, format!("{problem}; {effect}"), hint)
        };
        broken.into_iter().map(finding).collect()
    }

    /// Explains that a restored shard cannot start, because its voters have different states.
    pub(super) fn different_restores(&self, shard: u32, voters: &[u64]) -> Option<Diagnosis> {
        let mut replicas = self.replicas_of(Group::Shard(shard));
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
        use CauseKind::{Lag, NoLeader, NoReport};
        let mut causes = self.causes(group, &BTreeSet::new(), &Baseline::default());
        causes.retain(|cause| !matches!(cause.kind, NoLeader | NoReport | Lag));
        let problem = "a majority is up but has not elected one";
        if causes.is_empty() {
            let hint = "no node reports a cause; if this persists, read the nodes' logs";
            return (problem.to_owned(), hint.to_owned());
        }
        let causes = Vec::from_iter(causes.into_iter().map(|cause| cause.message)).join("; ");
        let hint =
            "stop no further node; a leader is elected once a majority is connected and can vote";
        (format!("{problem}: {causes}"), hint.to_owned())
    }
}

#[cfg(test)]
mod tests {
    use client_sdk::pb;

    use super::super::fixture::messages;
    use super::super::quorum::tests::Reports;

    fn leaderless() -> Reports {
        let mut reports = Reports::new(3);
        for node in 1..=3 {
            reports.node(node).replicas[0].has_live_leader = Some(false);
            reports.shard(node).leader = 0;
        }
        reports
    }

    #[test]
    fn a_broken_link_is_named_before_and_after_it_costs_the_leader() {
        let mut reports = Reports::new(3);
        assert!(messages(&reports.health(3)).is_empty());
        reports.cut(2, 3);
        let link = "nodes 2 and 3 cannot reach each other";
        assert_eq!(messages(&reports.health(3)), [format!("{link}; node 1 is not safe to stop")]);

        let mut reports = leaderless();
        reports.cut(2, 3);
        reports.0.remove(&1);
        let found = messages(&reports.health(3)).remove(0);
        assert!(
            found.ends_with(&format!("elected one: node 1 does not respond (refused); {link}")),
            "{found}"
        );
    }

    #[test]
    fn replicas_with_different_restores_are_told_apart() {
        let message = |third: Option<(&'static str, u64)>| {
            let mut reports = leaderless();
            for (node, seed) in (1..).zip([Some(("a", 5)), Some(("a", 5)), third]) {
                let seed =
                    seed.map(|(id, index)| pb::GroupSeed { id: id.into(), index, waiting: true });
                reports.shard(node).seed = seed;
            }
            messages(&reports.health(3)).remove(0)
        };
        for (third, expected) in [
            (Some(("b", 9)), "restored to different log entries (nodes 1, 2 at 5; node 3 at 9)"),
            (Some(("b", 5)), "the restore of node 3 used another backup"),
            (None, "the restore was not run for node 3"),
            (Some(("a", 5)), "node 1 was restored and waits for all other voters"),
        ] {
            assert!(message(third).contains(expected), "{}", message(third));
        }
    }
}
