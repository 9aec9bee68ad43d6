//! Decides from recall responses what a recovering replica must wait for.
//!
//! The replica does not know its membership, so it takes the one in the newest log among intact
//! peers. It then needs intact responders in every majority of each voter set of that membership.
//!
//! This also rules out that the membership is outdated. Voters change only by joint consensus, so
//! a membership shares a voter set with both its predecessor and its successor. Committing any
//! entry under either of them takes a majority of that set, which includes a responder, and that
//! responder would have the newest log. Stale or removed peers therefore only cause another round.
//!
//! The leader must respond too. It may still count an acknowledgement from before the data loss
//! and commit an entry that no other responder has yet. If the leader is down, recovery waits for
//! its successor, which was elected without this replica and so has every committed entry.

use std::collections::{BTreeMap, BTreeSet};

use mutants::hook;
use proto::pb::RecallResponse;

use crate::log::codec;
use crate::log::epoch::epoch_of;
use crate::types::{LeaderId, LogId, Membership};

/// Recall responses by node id.
pub(super) type Responses = BTreeMap<u64, RecallResponse>;

/// An upper bound on what the replica acknowledged before it lost its data.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Horizon {
    /// The replica may have helped depose any leader before this one.
    pub(super) leader: LeaderId,
    /// The newest log entry.
    pub(super) last: Option<LogId>,
}

/// Whether the group has never been used. `initial` is empty unless `node` is an initial voter.
pub(super) fn is_new_group(node: u64, initial: &BTreeSet<u64>, responses: &Responses) -> bool {
    let is_blank = |id: &u64| *id == node || responses.get(id).is_some_and(|peer| peer.blank);
    let has_moved = responses.values().any(|peer| peer.last_index > 0);
    !initial.is_empty() && initial.iter().all(is_blank) && !has_moved
}

/// The membership in the newest log of `responses`.
pub(super) fn newest_membership<'a>(
    responses: impl Iterator<Item = &'a RecallResponse>,
) -> Option<Membership> {
    let newest = responses
        .filter(|peer| !peer.membership.is_empty())
        .max_by_key(|peer| (epoch_of(peer.term), peer.last.map(codec::log_id_from_wire)))?;
    codec::decode_membership(&newest.membership).ok()
}

/// The horizon of `node`, if enough intact peers have responded.
pub(super) fn horizon(
    node: u64,
    initial: &BTreeSet<u64>,
    responses: &Responses,
) -> Option<Horizon> {
    let epoch = responses.values().map(|peer| epoch_of(peer.term)).max()?;
    let mut intact: BTreeMap<_, _> = responses.iter().collect();
    intact.retain(|_, peer| peer.whole && epoch_of(peer.term) == epoch);
    let voter_sets = match newest_membership(intact.values().copied()) {
        Some(membership) => membership.get_joint_config().clone(),
        // The peers have empty logs.
        None => vec![initial.clone()],
    };
    hook!(let voter_sets = super::planted::ask_other_voters(voter_sets, initial));
    let is_covered = |voters: &BTreeSet<u64>| {
        let silent = voters.iter().filter(|id| !intact.contains_key(id)).count();
        let tolerated = voters.len() / 2;
        hook!(let tolerated = super::planted::ask_too_few(tolerated));
        !voters.is_empty() && silent <= tolerated
    };
    if !voter_sets.iter().all(is_covered) {
        return None;
    }
    // A removed node may have a term that the group never reaches.
    let is_voter = |id: &u64| voter_sets.iter().any(|voters| voters.contains(id));
    intact.retain(|id, _| is_voter(id));
    let vote = |peer: &&RecallResponse| LeaderId { term: peer.term, node_id: peer.vote_node_id };
    let leader = intact.values().map(vote).max()?;
    let is_silent = |id: &u64| *id != node && is_voter(id) && !responses.contains_key(id);
    if is_silent(&leader.node_id) {
        return None;
    }
    Some(Horizon {
        leader,
        last: intact.values().filter_map(|peer| peer.last).map(codec::log_id_from_wire).max(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::types::log_id;

    fn set(ids: &[u64]) -> BTreeSet<u64> {
        ids.iter().copied().collect()
    }

    fn intact(term: u64, index: u64, voter_sets: &[&[u64]]) -> RecallResponse {
        let voter_sets = voter_sets.iter().map(|ids| set(ids)).collect();
        RecallResponse {
            whole: true,
            term,
            last_index: index,
            last: Some(codec::log_id_to_wire(log_id(term, 1, index))),
            membership: codec::encode_membership(&Membership::new_with_defaults(voter_sets, [])),
            ..RecallResponse::default()
        }
    }

    fn last_index(responses: &Responses) -> Option<u64> {
        let horizon = horizon(1, &set(&[1, 2, 3]), responses)?;
        Some(horizon.last.map_or(0, |last| last.index))
    }

    #[test]
    fn responders_intersect_every_majority() {
        for (size, needed) in [(2, 1), (3, 2), (4, 2), (5, 3), (6, 3), (7, 4)] {
            let voters: Vec<u64> = (1..=size).collect();
            let is_enough = |count: &u64| {
                let responses = (2..2 + count).map(|id| (id, intact(1, 9, &[&voters])));
                last_index(&responses.collect()).is_some()
            };
            assert_eq!((0..size).find(is_enough), Some(needed), "{size} voters");
        }
    }

    #[test]
    fn the_leader_must_respond_because_it_may_count_a_lost_acknowledgement() {
        let peer = |term, vote_node_id, index| RecallResponse {
            vote_node_id,
            ..intact(term, index, &[&[1, 2, 3, 4, 5]])
        };
        let followers = |term, leader| (2..=4).map(move |id| (id, peer(term, leader, 7)));
        let mut responses: Responses = followers(1, 5).collect();
        assert_eq!(last_index(&responses), None);
        responses.insert(5, peer(1, 5, 8));
        assert_eq!(last_index(&responses), Some(8));
        assert_eq!(last_index(&followers(2, 3).collect()), Some(7), "node 3 has taken over");
        assert_eq!(last_index(&followers(1, 1).collect()), Some(7), "this node was the leader");
    }

    #[test]
    fn stale_peers_lead_to_the_current_voters() {
        let mut responses = Responses::from([
            (2, intact(1, 5, &[&[1, 2, 3]])),
            (3, intact(1, 6, &[&[1, 2, 3], &[1, 4, 5]])),
        ]);
        assert_eq!(last_index(&responses), None, "the new voter set has not responded");
        responses.insert(4, intact(1, 7, &[&[1, 4, 5]]));
        assert_eq!(last_index(&responses), None, "node 5 may share an entry with node 1 only");
        responses.insert(5, RecallResponse { whole: false, ..intact(1, 9, &[&[1, 4, 5]]) });
        assert_eq!(last_index(&responses), None, "node 5 is recovering too");
        responses.insert(5, intact(1, 9, &[&[1, 4, 5]]));
        assert_eq!(last_index(&responses), Some(9));
        responses.retain(|id, _| *id > 3);
        assert_eq!(last_index(&responses), Some(9), "removed nodes are not needed");
    }

    #[test]
    fn a_removed_node_and_a_deposed_leader_do_not_raise_the_horizon() {
        let responses = Responses::from([
            (2, RecallResponse { term: 50, ..intact(1, 5, &[&[1, 2, 3]]) }),
            (3, intact(1, 900, &[&[1, 3, 4]])),
            (4, intact(2, 10, &[&[1, 3, 4]])),
        ]);
        let horizon = horizon(1, &set(&[]), &responses).unwrap();
        assert_eq!((horizon.leader.term, horizon.last), (2, Some(log_id(2, 1, 10))));
    }

    #[test]
    fn peers_with_empty_logs_count_among_the_initial_voters() {
        let empty = || RecallResponse { whole: true, ..Default::default() };
        assert_eq!(last_index(&Responses::from([(2, empty())])), None);
        let responses = Responses::from([(2, empty()), (3, empty())]);
        assert_eq!(last_index(&responses), Some(0));
        assert_eq!(horizon(1, &set(&[]), &responses), None);
    }

    #[test]
    fn only_blank_initial_voters_make_a_new_group() {
        let blank = || RecallResponse { blank: true, ..Default::default() };
        let initial = set(&[1, 2, 3]);
        let mut responses = Responses::from([(2, blank())]);
        responses.insert(4, blank());
        assert!(!is_new_group(1, &initial, &responses), "node 3 does not host the group");
        responses.insert(3, blank());
        assert!(is_new_group(1, &initial, &responses));
        assert!(!is_new_group(1, &set(&[]), &responses), "node 1 is joining");
        responses.insert(4, intact(1, 9, &[&[4, 5, 6]]));
        assert!(!is_new_group(1, &initial, &responses), "the group has moved");
    }
}
