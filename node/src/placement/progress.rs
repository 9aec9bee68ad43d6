//! The changes that the rebalancer makes to the map.

use std::collections::BTreeSet;

use proto::pb::{ClusterMap, MemberState, MembershipEntry};

use super::plan::RebalancePlan;
use super::survey::Survey;
use super::{groups, map, members, stops};

/// Copies the committed Raft memberships and splits into the map, and ends the moves that have
/// reached their target. Returns the groups of those moves.
pub(crate) fn follow_leaders(map: &mut ClusterMap, survey: &Survey) -> Vec<u32> {
    let order = |entry: MembershipEntry| (entry.recovery_epoch, entry.log_index);
    let mut finished = Vec::new();
    for (shard, (report, led)) in survey.leaders() {
        let Some(placement) = map.placements.get_mut(shard as usize) else { continue };
        if led.voters.is_empty() || placement.observed.map(order) > Some(order(led.entry)) {
            continue;
        }
        // A leader with an older map may still be working towards an earlier target.
        let is_finished =
            led.has_settled_on(&placement.target) && report.revision >= placement.target_revision;
        if is_finished {
            placement.target.clear();
            finished.extend((!led.shares_log).then_some(shard));
        }
        let has_changed = placement.voters != led.voters || placement.shares_log != led.shares_log;
        if is_finished || placement.observed.is_none() || has_changed {
            placement.shares_log = led.shares_log;
            placement.splitting &= led.shares_log;
            placement.voters.clone_from(&led.voters);
            placement.observed = Some(led.entry);
        }
    }
    finished
}

/// Removes the leaving members that no group or archiver needs any more. Returns their ids.
pub(crate) fn complete_removals(
    map: &mut ClusterMap,
    metadata_voters: &[u64],
    survey: &Survey,
) -> Vec<u64> {
    let mut removed = Vec::new();
    for at in 0..map.members.len() {
        let id = map.members[at].node_id;
        if map.members[at].state() == MemberState::Leaving
            && !metadata_voters.contains(&id)
            && !map.placements.iter().any(|placement| map::is_assigned(placement, id))
            && survey.awaiting_archiver(map, id).is_empty()
        {
            map.members[at] = members::removed(id);
            removed.push(id);
        }
    }
    removed
}

/// Starts the planned splits. Those of a group that is moving are left for a later round.
pub(crate) fn start_splits(map: &mut ClusterMap, plan: &RebalancePlan) {
    for &shard in &plan.splits {
        let _ = groups::start_split(map, shard);
    }
}

/// Redirects the moves whose target has lost a node, and starts waiting moves until `max_moves`
/// are running. Returns the shards that got a new target.
///
/// A blocked move keeps its slot, because elections block many moves for a moment. Only a move that
/// restores a lost replica may take that slot. A redirection waits for the `reserved` nodes as a
/// new move does in `plan`.
pub(crate) fn start_moves(
    map: &mut ClusterMap,
    targets: &[Vec<u64>],
    plan: &RebalancePlan,
    reserved: &BTreeSet<u64>,
    max_moves: usize,
) -> Vec<u32> {
    let (running, waiting): (Vec<_>, Vec<_>) = plan.moves.iter().partition(|it| it.running);
    let redirected = running.iter().filter(|planned| {
        let placement = &map.placements[planned.shard as usize];
        let target = &targets[planned.shard as usize];
        let needs_new_target = !map::keeps_target(map, placement);
        let has_new_target = placement.target != *target && !target.is_empty();
        needs_new_target
            && has_new_target
            && stops::awaited_by_target(placement, target, reserved).is_empty()
    });
    let mut shards: Vec<u32> = redirected.map(|planned| planned.shard).collect();
    let mut all = running.len();
    let mut active = running.iter().filter(|it| !it.blocked).count();
    for planned in waiting.iter().filter(|planned| !planned.blocked && !map.paused) {
        let is_dead = |&id: &u64| map::member(map, id).is_some_and(|member| member.dead);
        let is_repair = planned.to.len() > planned.from.len() || planned.from.iter().any(is_dead);
        let occupied = if is_repair { active } else { all };
        if occupied < max_moves {
            shards.push(planned.shard);
            all += 1;
            active += 1;
        }
    }
    for shard in Vec::from_iter(shards.iter().flat_map(|&group| groups::range_of(map, group))) {
        let placement = &mut map.placements[shard as usize];
        placement.target.clone_from(&targets[shard as usize]);
        placement.target_revision = map.revision + 1;
        map.spread_leaders = true;
    }
    shards
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::placement::map::tests::{active, cluster};
    use crate::placement::plan::Policy;
    use crate::placement::survey::tests::survey;

    fn start(map: &mut ClusterMap, up: &[u64]) -> Vec<u32> {
        let targets = map::targets(map);
        let plan = RebalancePlan::new(map, &targets, &survey(map, up), Policy::DEFAULT);
        start_moves(map, &targets, &plan, &BTreeSet::new(), 2)
    }

    #[test]
    fn moves_are_limited_and_give_up_a_dead_destination() {
        let mut map = ClusterMap { paused: true, ..cluster(3) };
        map.members.push(active(4));
        assert_eq!(start(&mut map, &[1, 2, 3, 4]), [0; 0]);
        map.paused = false;
        let started = start(&mut map, &[1, 2, 3, 4]);
        assert_eq!((started.len(), start(&mut map, &[1, 2, 3, 4]).len()), (2, 0));

        let targets = map::targets(&map);
        let mut leaderless = survey(&map, &[1, 2, 3, 4]);
        let leader = std::sync::Arc::make_mut(leaderless.reports.get_mut(&1).unwrap());
        leader.led.retain(|led| !started.contains(&led.shard));
        let plan = RebalancePlan::new(&map, &targets, &leaderless, Policy::DEFAULT);
        let none = BTreeSet::new();
        assert_eq!(start_moves(&mut map, &targets, &plan, &none, 2), [0; 0], "no slot is freed");

        map.members[3].dead = true;
        let targets = map::targets(&map);
        let plan = RebalancePlan::new(&map, &targets, &survey(&map, &[1, 2, 3]), Policy::DEFAULT);
        assert_eq!(start_moves(&mut map, &targets, &plan, &[1].into(), 2), [0; 0]);
        assert_eq!(start(&mut map, &[1, 2, 3]), started);
        assert_eq!(map.placements[started[0] as usize].target, [1, 2, 3]);
        let outdated = survey(&map, &[1, 2, 3]);
        assert_eq!(follow_leaders(&mut map, &outdated), [0; 0]);
        map.revision += 1;
        let current = survey(&map, &[1, 2, 3]);
        assert_eq!(follow_leaders(&mut map, &current), started);
    }

    #[test]
    fn the_map_follows_only_newer_memberships() {
        let mut map = cluster(3);
        let mut recovered = map.clone();
        recovered.placements[0].voters = vec![3];
        let mut survey = survey(&recovered, &[3]);
        map.placements[0].observed = Some(MembershipEntry { recovery_epoch: 0, log_index: 9 });
        follow_leaders(&mut map, &survey);
        assert_eq!(map.placements[0].voters, [1, 2, 3]);

        let report = std::sync::Arc::make_mut(survey.reports.get_mut(&3).unwrap());
        report.led[0].entry = MembershipEntry { recovery_epoch: 1, log_index: 5 };
        follow_leaders(&mut map, &survey);
        assert_eq!(map.placements[0].voters, [3]);
    }
}
