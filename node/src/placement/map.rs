//! Queries on the cluster map, and the map of a new cluster.

use std::collections::BTreeMap;

use proto::ids::{NodeId, ShardId};
use proto::pb::{ClusterMap, Member, MemberState, Placement};
use proto::ring;

use super::groups;
use super::leaders::{self, Led};
use super::replicas::{self, Candidate, Role};

/// Voters of the metadata group in a small and in a large cluster.
const METADATA_VOTERS: [usize; 2] = [3, 5];

/// Whether the map comes from the metadata group rather than from the configuration file.
pub(crate) fn is_adopted(map: &ClusterMap) -> bool {
    map.revision > 0
}

pub(crate) fn member(map: &ClusterMap, id: u64) -> Option<&Member> {
    map.members.iter().find(|member| member.node_id == id)
}

pub(crate) fn state_of(map: &ClusterMap, id: u64) -> MemberState {
    member(map, id).map_or(MemberState::Unspecified, Member::state)
}

/// Whether a node in this state has connected and has not been removed.
pub(crate) fn is_present(state: MemberState) -> bool {
    matches!(state, MemberState::Active | MemberState::Draining | MemberState::Leaving)
}

/// The members that take part in the cluster.
pub(crate) fn present(map: &ClusterMap) -> impl Iterator<Item = &Member> {
    map.members.iter().filter(|member| is_present(member.state()))
}

/// Whether `node` needs a replica of the shard, as a voter or for the running move.
pub(crate) fn is_assigned(placement: &Placement, node: u64) -> bool {
    placement.voters.contains(&node) || placement.target.contains(&node)
}

/// The number of members that can keep replicas.
pub(crate) fn staying(map: &ClusterMap) -> usize {
    present(map).filter(|member| !member.forced).count()
}

/// The replication factor, capped by the members that stay.
pub(crate) fn wanted_voters(map: &ClusterMap) -> usize {
    staying(map).min(map.replication_factor as usize)
}

/// What a member may hold; `None` if nothing.
pub(crate) fn role(map: &ClusterMap, member: &Member) -> Option<Role> {
    match member.state() {
        state if !is_present(state) || member.forced => None,
        _ if member.dead => Some(Role::Dead),
        MemberState::Active => Some(Role::Eligible),
        // Its replicas wait for the replacement, so that they are copied only once.
        _ if state_of(map, member.replaced_by) == MemberState::Joining => Some(Role::Eligible),
        _ => Some(Role::Retiring),
    }
}

pub(crate) fn is_eligible(map: &ClusterMap, id: u64) -> bool {
    member(map, id).and_then(|member| role(map, member)) == Some(Role::Eligible)
}

fn candidates(map: &ClusterMap) -> Vec<Candidate<'_>> {
    let members = map.members.iter();
    let candidates = members.filter_map(|member| {
        let Member { node_id: id, ref zone, weight, .. } = *member;
        Some(Candidate { id, zone, weight, role: role(map, member)? })
    });
    candidates.collect()
}

/// Whether the running move of a shard can keep its target.
pub(crate) fn keeps_target(map: &ClusterMap, placement: &Placement) -> bool {
    !placement.target.is_empty() && placement.target.iter().all(|&id| is_eligible(map, id))
}

/// The voters that each shard should have, given that the running moves finish.
pub(crate) fn targets(map: &ClusterMap) -> Vec<Vec<u64>> {
    let replaced = map.members.iter().filter(|member| is_eligible(map, member.replaced_by));
    let replacements: BTreeMap<u64, u64> =
        replaced.map(|member| (member.node_id, member.replaced_by)).collect();
    let current = |placement: &Placement| {
        let ids = if keeps_target(map, placement) { &placement.target } else { &placement.voters };
        let replacements = ids.iter().filter_map(|id| replacements.get(id));
        ids.iter().chain(replacements).copied().collect()
    };
    let current: Vec<Vec<u64>> = groups::heads(map).map(current).collect();
    groups::per_shard(
        map,
        replicas::place(&candidates(map), map.replication_factor as usize, &current),
    )
}

/// The voters that the metadata group should have.
pub(crate) fn metadata_voters(map: &ClusterMap, current: Vec<u64>) -> Vec<u64> {
    let mut nodes = candidates(map);
    nodes.retain(|node| {
        node.role == Role::Eligible || state_of(map, node.id) != MemberState::Leaving
    });
    nodes.iter_mut().for_each(|node| node.weight = 1);
    let eligible = nodes.iter().filter(|node| node.role == Role::Eligible).count();
    let [few, many] = METADATA_VOTERS;
    replicas::place(&nodes, if eligible >= many { many } else { few }, &[current]).concat()
}

/// The number of shards of a new cluster, and of the Raft groups that they form.
#[derive(Clone, Copy)]
pub(crate) struct ShardCounts {
    pub(crate) shards: u32,
    pub(crate) groups: u32,
}

/// The map that a cluster uses until it has a metadata group.
pub(crate) fn initial(
    members: Vec<Member>,
    counts: ShardCounts,
    replication_factor: u32,
) -> ClusterMap {
    let placements = (0..counts.shards)
        .map(|shard| Placement {
            shard,
            shares_log: groups::shares_log_initially(shard, counts.shards, counts.groups),
            ..Placement::default()
        })
        .collect();
    let mut map = ClusterMap { members, placements, replication_factor, ..ClusterMap::default() };
    let targets = targets(&map);
    for (placement, voters) in map.placements.iter_mut().zip(targets) {
        placement.voters = voters;
    }
    map
}

/// By group id, the node that bootstraps it, and so leads it first. 0 if it has no voters.
pub(crate) fn first_leaders(map: &ClusterMap) -> Vec<u64> {
    let led = |placement: &Placement| {
        let voters: Vec<NodeId> = placement.voters.iter().copied().map(NodeId::new).collect();
        let preferred = ring::preference(ShardId::new(placement.shard), &voters);
        let leader = preferred.first().map_or(0, |node| node.get());
        Led { shard: placement.shard, leader, candidates: placement.voters.clone() }
    };
    let shards: Vec<Led> = groups::heads(map).map(led).collect();
    let mut leaders = groups::per_shard(map, shards.iter().map(|led| led.leader).collect());
    // Every node must choose the same, also in the previous release. It spreads only in this case.
    if shards.iter().any(|led| led.candidates.len() < map.members.len()) {
        for transfer in leaders::spread(&shards) {
            leaders[transfer.shard as usize] = transfer.to;
        }
    }
    leaders
}

/// Formats "node 1" or "nodes 1, 2".
pub(crate) fn name_nodes(ids: &[u64]) -> String {
    let plural = if ids.len() == 1 { "" } else { "s" };
    format!("node{plural} {}", Vec::from_iter(ids.iter().map(u64::to_string)).join(", "))
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;

    /// An adopted map of eight shards with a replication factor of 3.
    pub(crate) fn cluster(nodes: u64) -> ClusterMap {
        let mut map =
            initial((1..=nodes).map(active).collect(), ShardCounts { shards: 8, groups: 8 }, 3);
        map.placements.iter_mut().for_each(|shard| shard.observed = Some(Default::default()));
        ClusterMap { revision: 1, ..map }
    }

    pub(crate) fn active(node_id: u64) -> Member {
        Member {
            node_id,
            client: format!("http://n{node_id}:1"),
            peer: format!("http://n{node_id}:2"),
            weight: 1,
            state: MemberState::Active.into(),
            ..Member::default()
        }
    }

    #[test]
    fn the_metadata_group_has_three_or_five_voters() {
        let voters = |nodes| metadata_voters(&cluster(nodes), (1..=nodes).collect()).len();
        assert_eq!([1, 2, 3, 4, 5, 8].map(voters), [1, 2, 3, 3, 5, 5]);
        assert_eq!(metadata_voters(&cluster(4), vec![2, 3, 4]), [2, 3, 4]);
    }

    #[test]
    fn a_replacement_takes_exactly_the_replicas_of_the_old_member() {
        let mut map = cluster(5);
        let before = targets(&map);
        map.members[1].set_state(MemberState::Leaving);
        map.members[1].replaced_by = 6;
        map.members.push(Member { state: MemberState::Joining.into(), ..active(6) });
        assert_eq!(targets(&map), before);

        map.members[5].set_state(MemberState::Active);
        for (mut before, after) in before.into_iter().zip(targets(&map)) {
            before.iter_mut().filter(|id| **id == 2).for_each(|id| *id = 6);
            before.sort_unstable();
            assert_eq!(before, after);
        }
    }

    #[test]
    fn the_first_leaders_of_a_large_cluster_are_even() {
        let leaders = first_leaders(&cluster(5));
        for node in 1..=5 {
            let led = leaders.iter().filter(|&&leader| leader == node).count();
            assert!((1..=2).contains(&led), "{leaders:?}");
        }
    }
}
