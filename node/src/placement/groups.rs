//! Which shards share a Raft group, and where groups split.
//!
//! The map has a placement for every shard. Plans concern only the first shard of each group.

use std::ops::Range;

use proto::pb::{ClusterMap, Code, MemberState, Placement, Problem};

use super::survey::Survey;

/// The placement of each group's first shard.
pub(crate) fn heads(map: &ClusterMap) -> impl Iterator<Item = &Placement> + Clone {
    map.placements.iter().filter(|placement| !placement.shares_log)
}

/// The shards that share a group with `shard`. Without a map, it is alone.
pub(crate) fn range_of(map: &ClusterMap, shard: u32) -> Range<u32> {
    let is_head = |shard: &u32| map.placements.get(*shard as usize).is_none_or(|it| !it.shares_log);
    (0..=shard).rfind(is_head).unwrap_or(0)
        ..(shard + 1..u32::MAX).find(is_head).unwrap_or(shard + 1)
}

/// Repeats one value per group for each of its shards.
pub(super) fn per_shard<T: Clone>(map: &ClusterMap, per_group: Vec<T>) -> Vec<T> {
    let repeat = |(head, value): (&Placement, T)| vec![value; range_of(map, head.shard).len()];
    heads(map).zip(per_group).flat_map(repeat).collect()
}

/// One group while every node holds all shards. Beyond that, enough for every node to lead one.
pub(crate) fn automatic_count(nodes: usize, replication_factor: u32) -> u32 {
    if nodes <= replication_factor as usize { 1 } else { nodes.next_power_of_two() as u32 }
}

/// Whether a shard of a new cluster is in the group of the previous one.
pub(super) fn shares_log_initially(shard: u32, shards: u32, groups: u32) -> bool {
    let group_of = |shard: u32| shard * groups.min(shards) / shards;
    shard > 0 && group_of(shard) == group_of(shard - 1)
}

/// The shards at which a group is being split, ascending.
pub(crate) fn running_splits(map: &ClusterMap, group: u32) -> Vec<u32> {
    range_of(map, group)
        .filter(|&shard| map.placements.get(shard as usize).is_some_and(|it| it.splitting))
        .collect()
}

/// The further splits that the number of members calls for: each halves the largest group. Those
/// of a group with a voter that is down are left out, because a repair may have to come first.
pub(super) fn wanted_splits(map: &ClusterMap, survey: &Survey) -> Vec<u32> {
    let nodes = map.members.iter().filter(|it| it.state() == MemberState::Active && !it.dead);
    let count = automatic_count(nodes.count(), map.replication_factor) as usize;
    let firsts = map.placements.iter().filter(|it| !it.shares_log || it.splitting);
    let mut bounds: Vec<u32> =
        firsts.map(|it| it.shard).chain([map.placements.len() as u32]).collect();
    let mut splits = Vec::new();
    while bounds.len() <= count.min(map.placements.len()) {
        let Some(at) = (1..bounds.len()).max_by_key(|&at| bounds[at] - bounds[at - 1]) else {
            break;
        };
        bounds.insert(at, bounds[at - 1].midpoint(bounds[at]));
        splits.push(bounds[at]);
    }
    splits.retain(|&shard| {
        map.placements[shard as usize].voters.iter().all(|&id| survey.votes(id, shard))
    });
    splits
}

pub(crate) fn after_splits(map: &ClusterMap, splits: &[u32]) -> ClusterMap {
    let mut map = map.clone();
    for &shard in splits {
        let placement = &mut map.placements[shard as usize];
        placement.shares_log = false;
        placement.splitting = false;
    }
    map
}

/// Marks the group of `shard` to be split before it.
pub(crate) fn start_split(map: &mut ClusterMap, shard: u32) -> Result<(), Problem> {
    let count = map.placements.len();
    let Some(placement) = map.placements.get_mut(shard as usize) else {
        return Err(Problem::invalid(
            "shards",
            format!("there is no shard {shard}; the shard count is {count}"),
        ));
    };
    if placement.shares_log && !placement.target.is_empty() {
        let why =
            format!("the group of shard {shard} is moving; wait with `seatgrid cluster rebalance`");
        return Err(Problem::new(Code::MembershipRefused, why));
    }
    placement.splitting = placement.shares_log;
    map.spread_leaders |= placement.splitting;
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::placement::map::{self, tests::active};
    use crate::placement::plan::Policy;
    use crate::placement::plan::RebalancePlan;
    use crate::placement::progress;
    use crate::placement::survey::tests::survey;

    /// One group of eight shards on the first three of `nodes`.
    fn grown_to(nodes: u64) -> ClusterMap {
        let mut map = map::initial(
            (1..=3).map(active).collect(),
            map::ShardCounts { shards: 8, groups: 1 },
            3,
        );
        map.placements.iter_mut().for_each(|shard| shard.observed = Some(Default::default()));
        map.members.extend((4..=nodes).map(active));
        map
    }

    /// One round of the rebalancer. Returns the splits and the moves that run after it.
    fn round(map: &mut ClusterMap, up: &[u64]) -> (Vec<u32>, Vec<u32>) {
        let targets = map::targets(map);
        let plan = RebalancePlan::new(map, &targets, &survey(map, up), Policy::DEFAULT);
        progress::start_splits(map, &plan);
        let moves = progress::start_moves(map, &targets, &plan, &[].into(), 2);
        (running_splits(map, 0), moves)
    }

    #[test]
    fn groups_split_before_they_move_to_new_nodes() {
        assert_eq!(round(&mut grown_to(3), &[1, 2, 3]), (vec![], vec![]));
        assert_eq!(round(&mut grown_to(4), &[1, 2, 3, 4]), (vec![2, 4, 6], vec![]));
        assert_eq!(round(&mut grown_to(6), &[1, 2, 3, 4, 5, 6]), ((1..8).collect(), vec![]));
    }

    #[test]
    fn a_repair_moves_the_whole_group_and_excludes_splits() {
        let mut map = grown_to(5);
        map.members[2].dead = true;
        assert_eq!(round(&mut map, &[1, 2, 4, 5]), (vec![], vec![0]));
        assert!(map.placements.iter().all(|it| it.target == map.placements[0].target));
        assert_eq!(start_split(&mut map, 4).map_err(|it| it.code()), Err(Code::MembershipRefused));
    }

    #[test]
    fn the_replicas_of_a_new_group_are_kept_while_it_has_no_leader() {
        let mut map = grown_to(5);
        let mut moved = map.clone();
        moved.placements.iter_mut().for_each(|it| it.voters = vec![3, 4, 5]);
        let mut reports = survey(&moved, &[1, 2, 3, 4, 5]);
        let leader = std::sync::Arc::make_mut(reports.reports.get_mut(&3).unwrap());
        leader.led.iter_mut().for_each(|led| led.shares_log = led.shard > 0);
        progress::follow_leaders(&mut map, &reports);
        start_split(&mut map, 4).unwrap();

        std::sync::Arc::make_mut(reports.reports.get_mut(&3).unwrap()).led.truncate(4);
        progress::follow_leaders(&mut map, &reports);
        assert_eq!(map.placements[4].voters, [3, 4, 5]);
        assert_eq!(
            RebalancePlan::new(&map, &map::targets(&map), &reports, Policy::DEFAULT).leftovers,
            []
        );
    }

    #[test]
    fn a_new_cluster_has_groups_of_similar_size() {
        let map = map::initial(
            (1..=3).map(active).collect(),
            map::ShardCounts { shards: 8, groups: 3 },
            3,
        );
        assert_eq!(
            Vec::from_iter(heads(&map).map(|it| range_of(&map, it.shard))),
            [0..3, 3..6, 6..8]
        );
    }
}
