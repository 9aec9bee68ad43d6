//! Single faults with their wording, and random faults against a model of Raft elections.

use std::collections::BTreeMap;

use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};

use super::*;

/// The reports of a cluster with one shard and the metadata group.
struct Reports(BTreeMap<u64, pb::GetStatusResponse>);

impl Reports {
    /// Healthy nodes, all of which are voters. Node 1 leads.
    fn new(nodes: u64) -> Self {
        let voters = Vec::from_iter(1..=nodes);
        let link = |node_id| pb::PeerLink { node_id, connected: true, probe_age_ms: Some(400) };
        let status = |node_id| {
            let group = pb::GroupStatus {
                end_shard: 1,
                leader: 1,
                voter_sets: vec![pb::VoterSet { voters: voters.clone() }],
                may_vote: true,
                applied_index: 9_000,
                links: (1..=nodes).filter(|&peer| peer != node_id).map(link).collect(),
                ..Default::default()
            };
            let status = pb::GetStatusResponse {
                node_id,
                metadata: Some(pb::MetadataStatus { leader: 1, ..Default::default() }),
                quorum: Some(pb::QuorumStatus {
                    groups: vec![group.clone()],
                    metadata: Some(group),
                }),
                ..Default::default()
            };
            (node_id, status)
        };
        Self((1..=nodes).map(status).collect())
    }

    fn node(&mut self, node: u64) -> &mut pb::GetStatusResponse {
        self.0.get_mut(&node).unwrap()
    }

    fn shard(&mut self, node: u64) -> &mut pb::GroupStatus {
        &mut self.node(node).quorum.as_mut().unwrap().groups[0]
    }

    fn link(&mut self, from: u64, to: u64) -> &mut pb::PeerLink {
        self.shard(from).links.iter_mut().find(|link| link.node_id == to).unwrap()
    }

    fn cut(&mut self, a: u64, b: u64) {
        self.link(a, b).connected = false;
        self.link(b, a).connected = false;
    }

    fn set_voters(&mut self, node: u64, sets: &[Vec<u64>], index: u64) {
        let sets = sets.iter().map(|voters| pb::VoterSet { voters: voters.clone() });
        self.shard(node).voter_sets = sets.collect();
        self.shard(node).membership_index = index;
    }

    /// A node whose report was removed does not respond.
    fn statuses(&self, nodes: u64) -> Statuses {
        let status = |node| (node, self.0.get(&node).cloned().ok_or_else(|| "refused".to_owned()));
        Statuses::new(1, (1..=nodes).map(status).collect())
    }
}

fn text(blockers: &[pb::QuorumBlocker]) -> String {
    let line = |blocker: &pb::QuorumBlocker| {
        let groups = match (&blocker.shards[..], blocker.metadata_group) {
            ([0], true) => "shard 0 and the metadata group",
            ([0], false) => "shard 0",
            ([], true) => "the metadata group",
            _ => panic!("{blocker:?}"),
        };
        let causes = Vec::from_iter(blocker.causes.iter().map(|cause| cause.message.as_str()));
        format!("{groups}: {}", causes.join("; "))
    };
    Vec::from_iter(blockers.iter().map(line)).join(" | ")
}

type Fault<'a> = &'a dyn Fn(&mut Reports);

/// Why `stopped` cannot be stopped after `change`, or "" if it can.
fn verdict(nodes: u64, stopped: &[u64], change: impl FnOnce(&mut Reports)) -> String {
    let mut reports = Reports::new(nodes);
    let baseline = Baseline::after(&reports.statuses(nodes));
    change(&mut reports);
    text(&blockers(&reports.statuses(nodes), &stopped.iter().copied().collect(), &baseline))
}

#[test]
fn a_healthy_cluster_can_lose_a_minority() {
    assert_eq!([verdict(3, &[1], |_| {}), verdict(5, &[1, 4], |_| {})], ["", ""]);
    let both = "shard 0 and the metadata group";
    for (nodes, stopped) in [(1, &[1][..]), (2, &[2]), (3, &[1, 3]), (4, &[2, 3])] {
        let left = nodes - stopped.len() as u64;
        let expected =
            format!("{both}: {left} of {nodes} voters would be left, which is no majority");
        assert_eq!(verdict(nodes, stopped, |_| {}), expected);
    }
}

#[test]
fn each_fault_of_a_needed_voter_is_named_and_that_voter_can_be_stopped() {
    let full = pb::DiskStatus { full: true, ..Default::default() };
    let hung = pb::LogStatus { write_age_ms: 5_001, ..Default::default() };
    let waiting = pb::GroupSeed { waiting: true, ..Default::default() };
    let faults: [(Fault<'_>, &str); 16] = [
        (&|it| it.shard(3).seed = Some(waiting.clone()), "node 3 was restored and waits for all"),
        (&|it| drop(it.0.remove(&3)), "node 3 does not respond (refused)"),
        (&|it| it.node(3).quorum = None, "node 3 has no replica"),
        (
            &|it| {
                it.node(1).history = 7;
                it.node(2).history = 7;
            },
            "node 3 has data from before",
        ),
        (&|it| it.node(3).draining = true, "node 3 is shutting down"),
        (&|it| it.node(3).missing_file = "wal".into(), "node 3 has lost a data file"),
        (&|it| it.node(3).disk = Some(full), "node 3 has a full disk"),
        (&|it| it.node(3).log = Some(hung), "node 3 is stalled: an fsync"),
        (&|it| it.node(3).clock_offset_ms = -5_001, "node 3 has a clock that the majority"),
        (&|it| it.shard(3).end_shard = 0, "shard 0: node 3 has no replica"),
        (&|it| it.shard(3).stall = "fsync".into(), "shard 0: node 3 is stalled: fsync"),
        (&|it| it.shard(3).may_vote = false, "shard 0: node 3 cannot vote"),
        (&|it| it.shard(3).applied_index -= 1, "shard 0: node 3 has not caught up"),
        (&|it| it.cut(2, 3), "shard 0: nodes 2 and 3 cannot reach each other"),
        (&|it| it.link(3, 2).probe_age_ms = Some(5_001), "shard 0: node 3 cannot reach node 2"),
        (
            &|it| it.node(3).quorum.as_mut().unwrap().metadata = None,
            "the metadata group: node 3 has no replica",
        ),
    ];
    for (fault, expected) in faults {
        let found = verdict(3, &[1], fault);
        assert!(found.contains(expected), "{found}");
        assert_eq!(verdict(3, &[3], fault), "", "{expected}");
    }
}

#[test]
fn a_group_without_a_leader_or_without_reports_is_not_safe() {
    let found = verdict(3, &[1], |it| (1..=3).for_each(|node| it.shard(node).leader = 0));
    assert_eq!(found, "shard 0: no node reports a leader");
    let found = verdict(3, &[1], |it| (1..=3).for_each(|node| it.node(node).quorum = None));
    assert_eq!(found, "shard 0 and the metadata group: no node reports a leader");
    let found = verdict(3, &[1], |it| it.0.clear());
    assert_eq!(found.matches("does not respond").count(), 3, "{found}");
}

#[test]
fn a_node_that_has_reserved_its_stop_does_not_count() {
    let verdict = |nodes| {
        let mut baseline = Baseline::default();
        baseline.reserved.insert(3, 1_000);
        text(&blockers(&Reports::new(nodes).statuses(nodes), &[1].into(), &baseline))
    };
    let no = "shard 0 and the metadata group: node 3 has reserved its stop until \
              1970-01-01T00:00:01Z";
    assert_eq!(verdict(3), no);
    assert_eq!(verdict(5), "", "five voters can spare two");
}

#[test]
fn a_stop_must_suit_the_running_move_of_its_group() {
    let verdict = |stopped: &[u64], leader_revision: u64| {
        let mut reports = Reports::new(6);
        (1..=6).for_each(|node| reports.set_voters(node, &[vec![1, 2, 3]], 1));
        reports.node(1).metadata.as_mut().unwrap().revision = leader_revision;
        let mut baseline = Baseline::default();
        baseline.placements.push(pb::Placement {
            voters: vec![1, 2, 3],
            target: vec![1, 2, 4],
            target_revision: 7,
            ..Default::default()
        });
        let found = blockers(&reports.statuses(6), &stopped.iter().copied().collect(), &baseline);
        assert!(found.iter().all(|blocker| !blocker.permanent));
        text(&found)
    };
    assert_eq!([3, 4, 5].map(|node| verdict(&[node], 7)), ["", "", ""]);
    assert_eq!(verdict(&[1], 7), "shard 0: node 4 does not count until the running move has ended");
    let both = "shard 0: a running move would leave no majority of the voters [1, 2, 4]";
    assert_eq!(verdict(&[1, 4], 7), both);
    assert!(verdict(&[5], 6).contains("node 1 leads, and has not learned of the latest move"));
}

#[test]
fn only_too_few_voters_are_permanent() {
    let mut reports = Reports::new(3);
    reports.0.remove(&3);
    let is_permanent = |stopped: BTreeSet<u64>| {
        blockers(&reports.statuses(3), &stopped, &Baseline::default())[0].permanent
    };
    assert!(is_permanent([1, 2].into()) && !is_permanent([1].into()));
}

#[test]
fn health_names_the_needed_nodes_and_then_the_causes_of_a_lost_quorum() {
    let mut reports = Reports::new(3);
    assert_eq!(health(&reports.statuses(3)), pb::GetQuorumResponse::default());
    reports.cut(2, 3);
    let found = health(&reports.statuses(3));
    assert_eq!((found.needed_nodes, found.blockers), (vec![1], Vec::new()));

    reports.0.remove(&1);
    let found = text(&health(&reports.statuses(3)).blockers);
    let causes = "node 1 does not respond (refused); nodes 2 and 3 cannot reach each other";
    assert!(found.starts_with(&format!("shard 0: {causes}")), "{found}");
}

#[test]
fn a_voter_that_has_not_seen_the_end_of_a_joint_configuration_needs_the_old_majority() {
    let change = |it: &mut Reports| {
        (1..=5).for_each(|node| it.set_voters(node, &[vec![1, 2, 3], vec![1, 4, 5]], 7));
        it.set_voters(1, &[vec![1, 4, 5]], 8);
        it.0.remove(&2);
    };
    assert!(verdict(5, &[1], change).starts_with("shard 0: node 2 does not respond"));
    assert_eq!(verdict(5, &[4], change), "");
}

/// Node 2 reaches a majority, but nodes 3 and 4 refuse it their votes if their logs are newer.
#[test]
fn one_well_connected_voter_is_not_enough() {
    let found = verdict(5, &[1, 5], |it| it.cut(3, 4));
    assert_eq!(found, "shard 0: nodes 3 and 4 cannot reach each other");
}

/// What is really the case, from which the reports are derived.
#[derive(Debug)]
struct Model {
    sets: Vec<Vec<u64>>,
    working: Vec<u64>,
    cut: BTreeSet<(u64, u64)>,
}

impl Model {
    /// Whether a voter wins for every order of the logs that starts with `order`, oldest first.
    fn always_elects(&self, order: &mut Vec<u64>) -> bool {
        if order.len() == self.working.len() {
            return (0..order.len()).any(|at| self.wins(order[at], &order[..=at]));
        }
        let next = Vec::from_iter(self.working.iter().filter(|node| !order.contains(node)));
        next.into_iter().all(|&node| {
            order.push(node);
            let elects = self.always_elects(order);
            order.pop();
            elects
        })
    }

    /// Only the voters whose log is not newer grant their vote.
    fn wins(&self, candidate: u64, not_newer: &[u64]) -> bool {
        let grants = |&&voter: &&u64| {
            not_newer.contains(&voter)
                && !self.cut.contains(&(voter, candidate))
                && !self.cut.contains(&(candidate, voter))
        };
        self.sets.iter().all(|set| 2 * set.iter().filter(grants).count() > set.len())
    }
}

#[test]
fn the_answer_matches_a_search_of_all_elections() {
    let mut answers = [0; 2];
    for seed in 0..3_000 {
        let mut rng = StdRng::seed_from_u64(seed);
        let nodes = rng.random_range(3..=6);
        let mut some = |p| Vec::from_iter((1..=nodes).filter(|_| rng.random_bool(p)));
        let stopped = some(0.15);
        let faulty = some(0.1);
        let old = some(0.85);
        let new = some(0.7);
        let mut sets = if rng.random_bool(0.3) { vec![old, new] } else { vec![old] };
        sets.retain(|set| !set.is_empty());
        let pairs = (1..=nodes).flat_map(|a| (1..=nodes).map(move |b| (a, b)));
        let cut: BTreeSet<_> = pairs.filter(|(a, b)| a != b && rng.random_bool(0.1)).collect();

        let mut reports = Reports::new(nodes);
        for node in 1..=nodes {
            reports.node(node).metadata = None;
            reports.set_voters(node, &sets, 1);
        }
        let baseline = Baseline::after(&reports.statuses(nodes));
        for &(from, to) in &cut {
            match rng.random_range(0..3) {
                0 => reports.link(from, to).connected = false,
                1 => reports.link(from, to).probe_age_ms = None,
                _ => reports.link(from, to).probe_age_ms = Some(60_000),
            }
        }
        for &node in &faulty {
            match rng.random_range(0..6) {
                0 => drop(reports.0.remove(&node)),
                1 => reports.node(node).quorum = None,
                2 => reports.node(node).draining = true,
                3 => reports.shard(node).may_vote = false,
                4 => reports.shard(node).stall = "fsync".into(),
                _ => reports.shard(node).applied_index -= 1,
            }
        }
        let works = |node: &u64| {
            sets.concat().contains(node) && !stopped.contains(node) && !faulty.contains(node)
        };
        let model = Model { working: (1..=nodes).filter(works).collect(), sets, cut };
        let found = blockers(&reports.statuses(nodes), &stopped.into_iter().collect(), &baseline);
        let elects = model.always_elects(&mut Vec::new());
        assert_eq!(found.is_empty(), elects, "seed {seed}: {model:?} {found:?}");
        answers[usize::from(elects)] += 1;
    }
    assert!(answers.iter().all(|&count| count > 500), "{answers:?}");
}

#[test]
fn a_broken_link_is_named_although_it_also_causes_lag() {
    let text = verdict(3, &[1], |it| {
        it.cut(2, 3);
        it.shard(3).applied_index -= 1;
    });
    assert!(text.contains("not caught up") && text.contains("cannot reach each other"), "{text}");
}
