//! Weighted rendezvous hashing with bounded load, over nodes and failure zones.
//!
//! A replica stays where it is unless its node is going away, its zone has too many replicas of the
//! shard, or its node has more than its share. The rendezvous score chooses among the moves that
//! remain, so that every node computes the same placement for a new cluster.

use std::cmp::Reverse;

use xxhash_rust::xxh3::xxh3_64;

use super::assignment::{Assignment, Handover};

/// A node that may hold replicas.
#[derive(Clone, Debug)]
pub(crate) struct Candidate<'a> {
    pub(crate) id: u64,
    /// Empty for a zone of its own.
    pub(crate) zone: &'a str,
    pub(crate) weight: u32,
    pub(crate) role: Role,
}

/// What a node may hold, most preferred first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Role {
    /// Its share of the replicas.
    Eligible,
    /// Only those of its replicas that no eligible node can take.
    Retiring,
    /// The same, after the retiring nodes.
    Dead,
}

/// The nodes that each shard should be on, ascending. Unlisted nodes lose their replicas.
pub(crate) fn place(
    nodes: &[Candidate<'_>],
    replication_factor: usize,
    current: &[Vec<u64>],
) -> Vec<Vec<u64>> {
    let (eligible, mut others): (Vec<_>, Vec<_>) =
        nodes.iter().partition(|node| node.role == Role::Eligible);
    others.sort_by_key(|node| node.role);
    let assignment = Planner::new(&eligible, replication_factor, current).run();
    let complete = |(set, current): (&Vec<usize>, &Vec<u64>)| {
        let kept = others.iter().map(|node| node.id).filter(|id| current.contains(id));
        let placed = set.iter().map(|&node| eligible[node].id);
        let mut ids: Vec<u64> = placed.chain(kept).take(replication_factor).collect();
        ids.sort_unstable();
        ids
    };
    assignment.sets.iter().zip(current).map(complete).collect()
}

/// Places replicas on the eligible nodes, which it knows by their index.
struct Planner {
    weights: Vec<u64>,
    /// The zone of each node, as the index of the zone's first node.
    zones: Vec<usize>,
    /// Replicas per shard.
    width: usize,
    /// The most replicas of one shard in one zone: the lowest number that `width` allows.
    zone_limit: usize,
    /// By shard: the nodes that have a replica already.
    current: Vec<Vec<usize>>,
    /// By shard and node.
    scores: Vec<Vec<i64>>,
}

impl Planner {
    fn new(nodes: &[&Candidate<'_>], replication_factor: usize, current: &[Vec<u64>]) -> Self {
        let zone = |(index, node): (usize, &&Candidate<'_>)| {
            let first = nodes.iter().position(|other| other.zone == node.zone);
            first.filter(|_| !node.zone.is_empty()).unwrap_or(index)
        };
        let zones: Vec<usize> = nodes.iter().enumerate().map(zone).collect();
        let width = replication_factor.min(nodes.len());
        let room = |limit: usize| -> usize {
            let size = |zone: usize| zones.iter().filter(|&&other| other == zone).count();
            (0..zones.len()).map(|zone| size(zone).min(limit)).sum()
        };
        let zone_limit = (1..width).find(|&limit| room(limit) >= width).unwrap_or(width);
        let indexes =
            |ids: &Vec<u64>| (0..nodes.len()).filter(|&n| ids.contains(&nodes[n].id)).collect();
        let scores = |shard| nodes.iter().map(|node| score(shard, node)).collect();
        Self {
            weights: nodes.iter().map(|node| node.weight.max(1).into()).collect(),
            zones,
            width,
            zone_limit,
            current: current.iter().map(indexes).collect(),
            scores: (0..current.len() as u64).map(scores).collect(),
        }
    }

    fn run(&self) -> Assignment {
        let mut assignment = Assignment::new(self.current.clone(), self.weights.clone());
        (0..self.current.len()).for_each(|shard| self.trim(&mut assignment, shard));
        (0..self.current.len()).for_each(|shard| self.fill(&mut assignment, shard));
        assignment.even_out(|set, Handover { shard, from, to }| {
            let is_allowed = self.zones[from] == self.zones[to] || self.has_room(set, to);
            let exists = |node| i8::from(self.current[shard].contains(&node));
            let gain = self.scores[shard][to] - self.scores[shard][from];
            is_allowed.then_some((exists(to) - exists(from), gain))
        });
        assignment
    }

    fn in_zone_of(&self, set: &[usize], node: usize) -> usize {
        set.iter().filter(|&&other| self.zones[other] == self.zones[node]).count()
    }

    fn has_room(&self, set: &[usize], node: usize) -> bool {
        self.in_zone_of(set, node) < self.zone_limit
    }

    /// Removes the replicas that exceed the zone limit or the replication factor.
    fn trim(&self, assignment: &mut Assignment, shard: usize) {
        loop {
            let set = &assignment.sets[shard];
            let crowding = |node| self.in_zone_of(set, node);
            let excess = set
                .iter()
                .copied()
                .filter(|&node| set.len() > self.width || crowding(node) > self.zone_limit)
                .max_by_key(|&node| {
                    (crowding(node), assignment.last_cost(node), Reverse(self.scores[shard][node]))
                });
            let Some(node) = excess else { return };
            assignment.remove(shard, node);
        }
    }

    /// Adds missing replicas on the highest scoring nodes that are below their share.
    fn fill(&self, assignment: &mut Assignment, shard: usize) {
        let replicas = (self.width * self.current.len()) as u64;
        let total_weight: u64 = self.weights.iter().sum();
        while assignment.sets[shard].len() < self.width {
            let set = &assignment.sets[shard];
            let best = (0..self.weights.len())
                .filter(|&node| !set.contains(&node) && self.has_room(set, node))
                .max_by_key(|&node| {
                    let share = replicas * self.weights[node] / total_weight;
                    let is_full = assignment.loads[node] >= share;
                    let cost = if is_full { assignment.next_cost(node) } else { 0 };
                    (Reverse(cost), self.scores[shard][node])
                });
            let Some(node) = best else { return };
            assignment.add(shard, node);
        }
    }
}

/// The logarithm of `-weight / ln(hash)` in fixed point. Each node has the highest score with a
/// probability that is proportional to its weight (Schindelhauer and Schomaker, 2005).
fn score(shard: u64, node: &Candidate<'_>) -> i64 {
    let hash = xxh3_64([shard.to_le_bytes(), node.id.to_le_bytes()].as_flattened());
    let uniform = ((hash >> 12) as f64 + 0.5) / (1_u64 << 52) as f64;
    ((f64::from(node.weight.max(1)) / -uniform.ln()).ln() * 1e6) as i64
}

#[cfg(test)]
mod tests {
    use super::*;

    fn nodes(ids: impl IntoIterator<Item = u64>) -> Vec<Candidate<'static>> {
        let node = |id| Candidate { id, zone: "", weight: 1, role: Role::Eligible };
        ids.into_iter().map(node).collect()
    }

    fn loads(nodes: &[Candidate<'_>], sets: &[Vec<u64>]) -> Vec<usize> {
        nodes.iter().map(|node| sets.iter().filter(|set| set.contains(&node.id)).count()).collect()
    }

    fn spread(loads: &[usize]) -> usize {
        loads.iter().max().unwrap() - loads.iter().min().unwrap()
    }

    /// Replans after each move, as the rebalancer does. Returns the replicas copied.
    fn converge(nodes: &[Candidate<'_>], factor: usize, sets: &mut [Vec<u64>]) -> usize {
        let mut copies = 0;
        for _ in 0..=2 * sets.len() {
            let planned = place(nodes, factor, sets);
            let Some(shard) = (0..sets.len()).find(|&n| planned[n] != sets[n]) else {
                return copies;
            };
            copies += planned[shard].iter().filter(|id| !sets[shard].contains(id)).count();
            sets[shard].clone_from(&planned[shard]);
        }
        panic!("no fixed point for {nodes:?}");
    }

    #[test]
    fn growing_copies_only_the_share_of_the_new_node() {
        for shards in [1, 3, 8, 13, 32] {
            let mut sets = place(&nodes(1..=3), 3, &vec![Vec::new(); shards]);
            for count in 4..=9 {
                let nodes = nodes(1..=count);
                let copies = converge(&nodes, 3, &mut sets);
                let loads = loads(&nodes, &sets);
                assert!(spread(&loads) <= 1, "{loads:?}");
                assert_eq!(copies, *loads.last().unwrap(), "{shards} shards on {count} nodes");
                assert!(sets.iter().all(|set| set.len() == 3));
            }
        }
    }

    #[test]
    fn shrinking_stays_even_and_copies_little_more_than_it_must() {
        for (shards, count) in [(8, 4), (8, 5), (8, 7), (32, 5), (32, 9)] {
            for gone in 1..=count {
                let mut sets = place(&nodes(1..=count), 3, &vec![Vec::new(); shards]);
                assert!(spread(&loads(&nodes(1..=count), &sets)) <= 1);
                let lost = loads(&nodes([gone]), &sets)[0];
                let rest = nodes((1..=count).filter(|&id| id != gone));
                let copies = converge(&rest, 3, &mut sets);
                assert!(spread(&loads(&rest, &sets)) <= 1);
                assert!(copies <= lost + 2, "{copies} copies for {lost} replicas");
            }
        }
    }

    #[test]
    fn zones_come_before_even_loads() {
        let mut nodes = nodes(1..=6);
        let mut sets = place(&nodes, 3, &vec![Vec::new(); 12]);
        nodes.iter_mut().zip(["a", "a", "a", "b", "b", "c"]).for_each(|(n, zone)| n.zone = zone);
        converge(&nodes, 3, &mut sets);
        assert_eq!(loads(&nodes, &sets), [4, 4, 4, 6, 6, 12]);

        nodes[5].zone = "a";
        converge(&nodes, 3, &mut sets);
        assert!(sets.iter().all(|set| set.contains(&4) || set.contains(&5)), "{sets:?}");
        assert_eq!(loads(&nodes, &sets), [6; 6]);
    }

    #[test]
    fn loads_follow_weights() {
        let mut nodes = nodes(1..=7);
        nodes[0].weight = 2;
        let sets = place(&nodes, 3, &vec![Vec::new(); 16]);
        assert_eq!(loads(&nodes, &sets), [12, 6, 6, 6, 6, 6, 6]);
    }

    #[test]
    fn a_replica_is_given_up_only_if_another_node_can_take_it() {
        let mut nodes = nodes(1..=3);
        nodes[1].role = Role::Retiring;
        nodes[2].role = Role::Dead;
        assert_eq!(place(&nodes, 3, &[vec![1, 2, 3]]), [[1, 2, 3]]);
        nodes.push(Candidate { id: 4, ..nodes[0].clone() });
        assert_eq!(place(&nodes, 3, &[vec![1, 2, 3]]), [[1, 2, 4]]);
    }

    /// The nodes of a new cluster compute it separately, possibly with different releases.
    #[test]
    fn the_initial_placement_never_changes() {
        let placed = place(&nodes(1..=5), 3, &vec![Vec::new(); 4]);
        assert_eq!(placed, [[3, 4, 5], [1, 3, 5], [1, 2, 4], [2, 4, 5]]);
    }
}
