//! Compares the map and the reports with the wanted placement.

use std::collections::BTreeSet;

use proto::pb::{ClusterMap, LeaderTransfer, MemberState, Placement, ShardMove};

use super::leaders::{self, Led};
use super::map::{self, name_nodes};
use super::survey::{LedShard, Survey};
use super::{groups, stops};

/// The settings that a plan follows.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Policy<'a> {
    /// Whether groups split without a request.
    pub(crate) may_split: bool,
    pub(crate) leader_zone: Option<&'a str>,
}

impl Policy<'_> {
    #[cfg(test)]
    pub(crate) const DEFAULT: Self = Self { may_split: true, leader_zone: None };

    pub(crate) fn is_in_leader_zone(&self, map: &ClusterMap, node: u64) -> bool {
        let is_in = |zone| map.members.iter().any(|it| it.node_id == node && it.zone == zone);
        self.leader_zone.is_some_and(is_in)
    }

    /// Whether a transfer takes a leadership into the leader zone.
    pub(crate) fn is_return(&self, map: &ClusterMap, transfer: &LeaderTransfer) -> bool {
        self.is_in_leader_zone(map, transfer.to) && !self.is_in_leader_zone(map, transfer.from)
    }

    /// The number of groups without a voter in the leader zone, if there is such a zone.
    pub(crate) fn groups_outside_zone(&self, map: &ClusterMap) -> usize {
        let is_near = |&node: &u64| self.is_in_leader_zone(map, node);
        let outside = groups::heads(map).filter(|it| !it.voters.iter().any(is_near));
        self.leader_zone.map_or(0, |_| outside.count())
    }

    /// Why groups cannot be led in the leader zone, as none can if it is misspelt.
    pub(crate) fn zone_warning(&self, map: &ClusterMap) -> Option<String> {
        let zone = self.leader_zone?;
        let groups = self.groups_outside_zone(map);
        let zones = BTreeSet::from_iter(map::present(map).map(|member| member.zone.as_str()));
        if !zones.contains(zone) {
            return Some(format!(
                "no member is in the leader zone {zone:?}; correct membership.leader_zone, or run \
                 `seatgrid member set ID --zone {zone}`"
            ));
        }
        (groups > 0).then(|| {
            format!("the leader zone {zone:?} has no replica of {groups} of the Raft groups")
        })
    }
}

/// The work that remains.
#[derive(Debug, Default)]
pub(crate) struct RebalancePlan {
    /// Running and waiting moves. Those that restore a missing replica come first.
    pub(crate) moves: Vec<ShardMove>,
    pub(crate) transfers: Vec<LeaderTransfer>,
    /// The shards at which a group is being split or should be, ascending.
    pub(crate) splits: Vec<u32>,
    /// Whether a node runs a replica that the map does not assign to it.
    pub(crate) has_surplus: bool,
    /// Those of these replicas whose removal is committed, as node and shard.
    pub(crate) leftovers: Vec<(u64, u32)>,
    /// Whether such a replica stays because only it has entries that an archiver needs.
    keeps_unarchived: bool,
    /// Shards for which no node reports a leader.
    pub(crate) leaderless: Vec<u32>,
}

impl RebalancePlan {
    /// `targets` is the result of [`map::targets`].
    pub(crate) fn new(
        map: &ClusterMap,
        targets: &[Vec<u64>],
        survey: &Survey,
        policy: Policy<'_>,
    ) -> Self {
        let leaders = survey.leaders();
        let mut plan = Self::default();
        let mut led = Vec::new();
        plan.splits.extend(map.placements.iter().filter(|it| it.splitting).map(|it| it.shard));
        if policy.may_split {
            plan.splits.extend(groups::wanted_splits(map, survey));
            plan.splits.sort_unstable();
        }
        let awaits_archiver = leaders.values().any(|(_, led)| led.awaits_archiver);
        for placement in groups::heads(map) {
            let shard = placement.shard;
            let shards = groups::range_of(map, placement.shard);
            let leader = leaders.get(&shard);
            let target = &targets[shard as usize];
            let will_split = plan.splits.iter().any(|at| shards.contains(at));
            let planned =
                shard_move(placement, target, leader.map(|found| found.1), survey, awaits_archiver);
            plan.moves.extend(planned.filter(|planned| planned.running || !will_split));
            let Some((report, view)) = leader else {
                plan.leaderless.push(shard);
                continue;
            };
            let should_lead = |&id: &u64| {
                map::state_of(map, id) == MemberState::Active && survey.votes(id, shard)
            };
            let mut candidates: Vec<u64> =
                placement.voters.iter().copied().filter(should_lead).collect();
            let is_preferred =
                |id: &u64| policy.is_in_leader_zone(map, *id) && !survey.reports[id].disk_full;
            if candidates.iter().any(is_preferred) {
                candidates.retain(is_preferred);
            }
            led.push(Led { shard, leader: report.node, candidates });
            let surplus = survey.reports.values().filter(|other| {
                !map::is_assigned(placement, other.node)
                    && other.hosted.binary_search(&shard).is_ok()
            });
            plan.has_surplus |= surplus.clone().next().is_some();
            if placement.target.is_empty() && view.has_settled_on(&placement.voters) {
                for node in surplus.map(|other| other.node) {
                    match survey.awaiting_archiver(map, node).iter().any(|it| shards.contains(it)) {
                        true => plan.keeps_unarchived = true,
                        false => plan.leftovers.push((node, shard)),
                    }
                }
            }
        }
        plan.moves.sort_by_key(|planned| planned.from.len() - survey.down(&planned.from).len());
        plan.transfers = leaders::spread(&led);
        for transfer in plan.transfers.iter_mut().filter(|it| policy.is_return(map, it)) {
            transfer.zone_delay_ms = survey.zone_delay_ms(transfer.shard);
        }
        plan
    }

    /// Blocks the moves that must not start before the `reserved` nodes have stopped.
    pub(crate) fn wait_for_stops(&mut self, reserved: &BTreeSet<u64>) {
        for planned in self.moves.iter_mut().filter(|it| !it.running && !it.blocked) {
            let awaited = stops::awaited_by_move(&planned.from, &planned.to, reserved);
            if !awaited.is_empty() {
                planned.blocked = true;
                planned.detail = format!(
                    "waiting for the reserved stop of {}; `seatgrid member release-stop` ends it",
                    name_nodes(&awaited)
                );
            }
        }
    }

    /// Whether a split or a move is running or could start.
    pub(crate) fn is_moving(&self) -> bool {
        !self.splits.is_empty() || self.moves.iter().any(|planned| !planned.blocked)
    }

    /// The conditions that only an operator or a returning node can end.
    pub(crate) fn blockers(&self, map: &ClusterMap) -> Vec<String> {
        let blocked = self.moves.iter().filter(|planned| planned.blocked);
        let mut blockers: BTreeSet<String> = blocked.map(|stuck| stuck.detail.clone()).collect();
        if !self.leaderless.is_empty() {
            blockers.insert(NO_LEADER.to_owned());
        }
        if self.keeps_unarchived {
            let why = "waiting for `seatgrid backup archive` to store the log of a moved replica";
            blockers.insert(why.to_owned());
        }
        for member in map.members.iter().filter(|member| member.state() == MemberState::Leaving) {
            let id = member.node_id;
            let replacement = member.replaced_by;
            let holds = map.placements.iter().any(|placement| placement.voters.contains(&id));
            if map::state_of(map, replacement) == MemberState::Joining {
                blockers.insert(format!("waiting for node {replacement} to connect"));
            } else if holds && self.moves.is_empty() && self.splits.is_empty() {
                blockers.insert(format!("no other node can take the replicas of node {id}"));
            }
        }
        blockers.into_iter().collect()
    }
}

const NO_LEADER: &str = "waiting for a shard to elect a leader";

/// The voters for which a move must wait, because they stay although they are damaged, stalled or
/// recovering. A running replica that the move deletes may have the data that they lack.
pub(crate) fn unfit_kept_voters(shard: u32, from: &[u64], to: &[u64], survey: &Survey) -> Vec<u64> {
    let up = from.iter().copied().filter(|&id| survey.is_up(id));
    let (kept, removed): (Vec<u64>, Vec<u64>) = up.partition(|id| to.contains(id));
    if removed.is_empty() {
        return Vec::new();
    }
    kept.into_iter().filter(|&id| !survey.votes(id, shard)).collect()
}

/// The running or next move of a shard.
fn shard_move(
    placement: &Placement,
    target: &[u64],
    leader: Option<&LedShard>,
    survey: &Survey,
    awaits_archiver: bool,
) -> Option<ShardMove> {
    let from = &placement.voters;
    let running = !placement.target.is_empty();
    let to = if running { &placement.target[..] } else { target };
    // A move to the same voters clears what an abandoned one left behind.
    let is_needed = to != from || leader.is_some_and(|led| led.transitional);
    if !running && (!is_needed || to.is_empty()) {
        return None;
    }
    let (kept, added): (Vec<u64>, Vec<u64>) = to.iter().partition(|id| from.contains(id));
    let is_repair = to.len() > from.len() || survey.down(from).iter().any(|id| !to.contains(id));
    // While a voter is down, the shard has no redundancy to spare for a move that can wait.
    let mut down = survey.down(&added);
    down.extend(if is_repair { Vec::new() } else { survey.down(&kept) });
    let unfit = unfit_kept_voters(placement.shard, from, to, survey);
    let (blocked, detail) = match leader.filter(|_| placement.observed.is_some()) {
        _ if !down.is_empty() => (true, format!("waiting for {} to come up", name_nodes(&down))),
        None => (true, NO_LEADER.to_owned()),
        _ if !unfit.is_empty() => (
            true,
            format!(
                "waiting for the damaged or recovering replica on {}; the move would delete \
                 another copy",
                name_nodes(&unfit)
            ),
        ),
        _ if awaits_archiver && !running && !is_repair => (
            true,
            "waiting for `seatgrid backup archive` to store the log up to a split".to_owned(),
        ),
        Some(led) => (false, led.step.clone()),
    };
    let shard = placement.shard;
    let from = from.clone();
    let to = to.to_vec();
    Some(ShardMove { shard, from, to, running, blocked, detail })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::placement::map::tests::{active, cluster};
    use crate::placement::survey::tests::survey;

    fn plan(map: &ClusterMap, up: &[u64]) -> RebalancePlan {
        RebalancePlan::new(map, &map::targets(map), &survey(map, up), Policy::DEFAULT)
    }

    #[test]
    fn a_healthy_replica_stays_while_another_one_of_its_shard_is_down() {
        let mut map = cluster(3);
        map.members.push(active(4));
        assert!(plan(&map, &[1, 2, 3, 4]).moves.iter().all(|planned| !planned.blocked));
        let degraded = plan(&map, &[1, 2, 4]);
        assert_eq!(degraded.moves.len(), 6);
        for planned in &degraded.moves {
            assert_eq!(planned.blocked, planned.to.contains(&3), "{planned:?}");
        }
        assert_eq!(degraded.blockers(&map), ["waiting for node 3 to come up"]);
    }

    #[test]
    fn a_move_names_the_reserved_stop_that_it_waits_for() {
        let mut map = cluster(3);
        map.members.push(active(4));
        let mut plan = plan(&map, &[1, 2, 3, 4]);
        plan.wait_for_stops(&[1].into());
        for planned in &plan.moves {
            assert_eq!(planned.blocked, planned.to.contains(&1), "{planned:?}");
        }
        assert!(plan.blockers(&map)[0].starts_with("waiting for the reserved stop of node 1;"));
    }

    #[test]
    fn leaders_go_to_the_preferred_zone_while_it_has_a_working_voter() {
        let mut map = cluster(3);
        map.members[2].zone = "near".to_owned();
        let targets_with = |zone, up: &[u64]| {
            let policy = Policy { leader_zone: Some(zone), ..Policy::DEFAULT };
            let plan = RebalancePlan::new(&map, &map::targets(&map), &survey(&map, up), policy);
            BTreeSet::from_iter(plan.transfers.iter().map(|transfer| transfer.to))
        };
        assert_eq!(targets_with("near", &[1, 2, 3]), [3].into());
        assert_eq!(targets_with("near", &[1, 2]), [2].into(), "the others share the load");
        assert_eq!(targets_with("unknown", &[1, 2, 3]), [2, 3].into());
    }

    #[test]
    fn a_replica_is_left_over_only_once_its_leader_confirms_the_placement() {
        let mut map = cluster(3);
        let mut reports = survey(&map, &[1, 2, 3]);
        map.placements[0].voters = vec![1, 2];
        assert_eq!(
            RebalancePlan::new(&map, &map::targets(&map), &reports, Policy::DEFAULT).leftovers,
            []
        );
        reports.reports.extend(survey(&map, &[1]).reports);
        assert_eq!(
            RebalancePlan::new(&map, &map::targets(&map), &reports, Policy::DEFAULT).leftovers,
            [(3, 0)]
        );
    }
}
