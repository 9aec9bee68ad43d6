//! Spreads leaderships evenly, with few transfers.

use std::collections::BTreeSet;

use proto::pb::LeaderTransfer;

use super::assignment::{Assignment, Handover};

/// A shard that has a leader.
pub(crate) struct Led {
    pub(crate) shard: u32,
    pub(crate) leader: u64,
    /// The voters that should lead. The leader gives way if it is not among them.
    pub(crate) candidates: Vec<u64>,
}

/// The transfers after which no candidate leads two shards more than another, as far as the
/// placement allows.
pub(crate) fn spread(shards: &[Led]) -> Vec<LeaderTransfer> {
    let shards: Vec<&Led> = shards.iter().filter(|led| !led.candidates.is_empty()).collect();
    let nodes: BTreeSet<u64> = shards.iter().flat_map(|led| &led.candidates).copied().collect();
    let nodes = Vec::from_iter(nodes);
    let may_lead = |shard: usize, node: usize| shards[shard].candidates.contains(&nodes[node]);
    let leads = |shard: usize, node: usize| shards[shard].leader == nodes[node];
    let kept =
        |shard| (0..nodes.len()).filter(|&n| leads(shard, n) && may_lead(shard, n)).collect();
    let mut assignment =
        Assignment::new((0..shards.len()).map(kept).collect(), vec![1; nodes.len()]);
    for shard in 0..shards.len() {
        let candidates = (0..nodes.len()).filter(|&node| may_lead(shard, node));
        if assignment.sets[shard].is_empty()
            && let Some(node) = candidates.min_by_key(|&node| assignment.next_cost(node))
        {
            assignment.add(shard, node);
        }
    }
    assignment.even_out(|_, Handover { shard, from, to }| {
        may_lead(shard, to).then(|| (leads(shard, to), !leads(shard, from)))
    });
    let transfer = |(led, set): (&&Led, &Vec<usize>)| {
        let to = nodes[*set.first()?];
        let shard = led.shard;
        let from = led.leader;
        (to != from).then_some(LeaderTransfer { shard, from, to, zone_delay_ms: 0 })
    };
    shards.iter().zip(&assignment.sets).filter_map(transfer).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn transfers(shards: &[(u64, &[u64])]) -> Vec<(u32, u64)> {
        let led = |(shard, &(leader, candidates)): (u32, &(u64, &[u64]))| Led {
            shard,
            leader,
            candidates: candidates.to_vec(),
        };
        let shards: Vec<Led> = (0..).zip(shards).map(led).collect();
        spread(&shards).iter().map(|transfer| (transfer.shard, transfer.to)).collect()
    }

    #[test]
    fn a_difference_of_one_is_left_alone() {
        let all: &[u64] = &[1, 2, 3];
        assert_eq!(transfers(&[(1, all), (1, all), (2, all), (3, all)]), []);
        assert_eq!(transfers(&[(1, all); 6]).len(), 4);
    }

    #[test]
    fn a_leadership_passes_through_a_third_node_if_no_shard_connects_two() {
        assert_eq!(transfers(&[(1, &[1]), (1, &[1, 2]), (2, &[2, 3])]), [(1, 2), (2, 3)]);
    }

    #[test]
    fn a_drained_leader_gives_way_unless_it_is_the_last_voter() {
        assert_eq!(transfers(&[(1, &[2, 3]), (2, &[2, 3]), (1, &[])]), [(0, 3)]);
    }
}
