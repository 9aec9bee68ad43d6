//! Evens out an assignment of shards to nodes. Replicas and leaderships both use it.

use std::collections::VecDeque;

/// The nodes of each shard. Nodes are indexes into `weights`.
pub(super) struct Assignment {
    pub(super) sets: Vec<Vec<usize>>,
    pub(super) loads: Vec<u64>,
    weights: Vec<u64>,
}

/// One node gives a shard to another.
#[derive(Clone, Copy)]
pub(super) struct Handover {
    pub(super) shard: usize,
    pub(super) from: usize,
    pub(super) to: usize,
}

impl Assignment {
    pub(super) fn new(sets: Vec<Vec<usize>>, weights: Vec<u64>) -> Self {
        let mut loads = vec![0; weights.len()];
        sets.iter().flatten().for_each(|&node| loads[node] += 1);
        Self { sets, loads, weights }
    }

    pub(super) fn add(&mut self, shard: usize, node: usize) {
        self.sets[shard].push(node);
        self.loads[node] += 1;
    }

    pub(super) fn remove(&mut self, shard: usize, node: usize) {
        self.sets[shard].retain(|&other| other != node);
        self.loads[node] -= 1;
    }

    /// The cost of giving `node` one more shard. Minimizing the sum of these costs makes loads
    /// proportional to weights, and equal within one for equal weights.
    pub(super) fn next_cost(&self, node: usize) -> u64 {
        self.cost(node, self.loads[node] + 1)
    }

    /// The cost that `node` saves by giving up a shard.
    pub(super) fn last_cost(&self, node: usize) -> u64 {
        self.cost(node, self.loads[node])
    }

    fn cost(&self, node: usize, nth: u64) -> u64 {
        ((2 * nth).saturating_sub(1) << 32) / self.weights[node]
    }

    /// Hands shards over until no chain of handovers lowers the cost. `rank` gets the shard's nodes
    /// and returns `None` for a forbidden handover; among the others the highest rank is chosen.
    pub(super) fn even_out<R: Ord>(&mut self, rank: impl Fn(&[usize], Handover) -> Option<R>) {
        loop {
            let mut nodes: Vec<usize> = (0..self.weights.len()).collect();
            nodes.sort_by_key(|&node| self.next_cost(node));
            let mut givers = nodes.clone();
            givers.sort_by_key(|&node| std::cmp::Reverse(self.last_cost(node)));
            let found = givers.into_iter().find_map(|giver| self.chain(giver, &nodes, &rank));
            let Some(chain) = found else { return };
            for Handover { shard, from, to } in chain {
                self.remove(shard, from);
                self.add(shard, to);
            }
        }
    }

    /// The shortest chain from `giver` to a cheaper node. `nodes` is sorted by ascending cost.
    fn chain<R: Ord>(
        &self,
        giver: usize,
        nodes: &[usize],
        rank: &impl Fn(&[usize], Handover) -> Option<R>,
    ) -> Option<Vec<Handover>> {
        let is_cheaper = |node: usize| self.next_cost(node) < self.last_cost(giver);
        if !is_cheaper(*nodes.first()?) {
            return None;
        }
        let mut reached = vec![false; nodes.len()];
        reached[giver] = true;
        let mut queue = VecDeque::from([(giver, Vec::<Handover>::new())]);
        while let Some((from, chain)) = queue.pop_front() {
            for &to in nodes {
                if reached[to] {
                    continue;
                }
                let ranked = self.sets.iter().enumerate().filter_map(|(shard, set)| {
                    let is_possible = set.contains(&from)
                        && !set.contains(&to)
                        && chain.iter().all(|earlier| earlier.shard != shard);
                    let handover = is_possible.then_some(Handover { shard, from, to })?;
                    Some((rank(set, handover)?, shard))
                });
                let Some((_, shard)) = ranked.max() else { continue };
                let chain = [&chain[..], &[Handover { shard, from, to }]].concat();
                if is_cheaper(to) {
                    return Some(chain);
                }
                reached[to] = true;
                queue.push_back((to, chain));
            }
        }
        None
    }
}
