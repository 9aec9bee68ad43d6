//! Which moves may start while stops are reserved.
//!
//! The check of a stop has found a working majority among a group's voters, but knows nothing about
//! a node that joins later. So a move that concerns a reserved node starts only if every majority
//! that was found is also one of the new voters. With node 1 reserved, a group can move from
//! 1, 2, 3 to 2, 3, 4. A move to 1, 2, 4 waits, because it would depend on node 4.

use std::collections::BTreeSet;

use proto::pb::{ClusterMap, Placement};

use super::map;

/// The reserved nodes for whose stop a change of the voters has to wait.
pub(super) fn awaited_by_move(from: &[u64], to: &[u64], reserved: &BTreeSet<u64>) -> Vec<u64> {
    let keeps_other_voters = from.iter().all(|id| reserved.contains(id) || to.contains(id));
    let needs_more_votes = to.len() > from.len();
    if keeps_other_voters && !needs_more_votes {
        return Vec::new();
    }
    reserved.iter().copied().filter(|id| from.contains(id) || to.contains(id)).collect()
}

/// The same for a new target of a group. A running move may already have reached its own.
#[must_use]
pub fn awaited_by_target(placement: &Placement, to: &[u64], reserved: &BTreeSet<u64>) -> Vec<u64> {
    let awaited = awaited_by_move(&placement.voters, to, reserved);
    if awaited.is_empty() && !placement.target.is_empty() {
        return awaited_by_move(&placement.target, to, reserved);
    }
    awaited
}

/// The voters towards which the metadata group may change now.
pub(crate) fn metadata_target(
    map: &ClusterMap,
    current: Vec<u64>,
    reserved: &BTreeSet<u64>,
) -> Vec<u64> {
    let wanted = map::metadata_voters(map, current.clone());
    if awaited_by_move(&current, &wanted, reserved).is_empty() { wanted } else { current }
}

#[cfg(test)]
mod tests {
    use raft::quorum::has_majority;

    use super::*;
    use crate::placement::map::tests::cluster;

    #[test]
    fn a_move_that_may_start_keeps_every_majority_that_a_stop_relies_on() {
        let set = |bits: u64| Vec::from_iter((0..5).filter(|id| bits >> id & 1 == 1));
        let sets = Vec::from_iter((1..32).map(set));
        for (from, to) in sets.iter().flat_map(|from| sets.iter().map(move |to| (from, to))) {
            for reserved in sets.iter().map(|ids| BTreeSet::from_iter(ids.iter().copied())) {
                let is_concerned = from.iter().chain(to).any(|id| reserved.contains(id));
                if !is_concerned || !awaited_by_move(from, to, &reserved).is_empty() {
                    continue;
                }
                for working in &sets {
                    let stays = |id: u64| working.contains(&id) && !reserved.contains(&id);
                    let is_kept = !has_majority(from, stays) || has_majority(to, stays);
                    assert!(is_kept, "{from:?} to {to:?} without {reserved:?}");
                }
            }
        }
    }

    #[test]
    fn a_move_waits_only_for_the_reserved_nodes_that_it_could_depend_on() {
        let awaited = |to: [u64; 3], id: u64| awaited_by_move(&[1, 2, 3], &to, &[id].into());
        assert_eq!([awaited([1, 2, 4], 1), awaited([1, 2, 4], 4)], [[1], [4]]);
        assert_eq!([awaited([2, 3, 4], 1), awaited([1, 2, 4], 5)], [[0; 0]; 2]);

        let moving =
            Placement { voters: vec![1, 2, 3], target: vec![1, 2, 4], ..Placement::default() };
        assert_eq!(awaited_by_target(&moving, &[1, 3, 5], &[4].into()), [4]);
    }

    #[test]
    fn the_metadata_group_keeps_its_voters_while_one_is_reserved() {
        let target = |id: u64| metadata_target(&cluster(5), vec![1, 2, 3], &[id].into());
        assert_eq!((target(1), target(9)), (vec![1, 2, 3], vec![1, 2, 3, 4, 5]));
    }
}
