//! Chooses the next step of a membership change. Performs no I/O.
//!
//! Voters change only by joint consensus, which [`crate::group::recovery`] relies on.

use std::collections::{BTreeMap, BTreeSet};

use mutants::{Mutant, planted};

use super::{MembershipError, MembershipStatus, MembershipStep, MembershipTarget};
use crate::quorum::{assume_linked, keeps_quorum, spare_voters};

/// Entries by which a node may lag and still be promoted or take over: a few requests.
const MAX_LAG_ENTRIES: u64 = 256;

type Nodes = BTreeSet<u64>;

/// A node whose replica responded to the leader just now.
#[derive(Clone, Copy, Debug)]
pub(super) struct Peer {
    /// It is out of recovery and acknowledges the leader's requests.
    pub(super) is_healthy: bool,
    pub(super) lag_entries: u64,
    /// Its log includes the current membership entry.
    pub(super) has_membership: bool,
    /// 0 for a release that takes its recovery quorum from its configuration file.
    pub(super) supported_version: u32,
    /// It has a log from before an unsafe recovery.
    pub(super) is_superseded: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Action {
    Wait(MembershipStep),
    Transfer(u64),
    Append { voter_sets: Vec<Nodes>, nodes: Nodes },
}

/// A committed membership that differs from the target.
pub(super) struct Planner<'a> {
    pub(super) leader: u64,
    pub(super) current: &'a MembershipStatus,
    pub(super) target: &'a MembershipTarget,
    pub(super) peers: BTreeMap<u64, Peer>,
}

impl Planner<'_> {
    pub(super) fn next(&self) -> Result<Action, MembershipError> {
        match &self.current.voter_sets[..] {
            // A node may campaign until it knows that the entry which demotes it is committed.
            [voters] if !voters.contains(&self.leader) => Ok(self.transfer_to(voters)),
            [voters] => self.advance(voters),
            [old, .., new] => self.leave_joint(old, new),
            [] => Ok(Action::Wait(MembershipStep::Committing)),
        }
    }

    fn advance(&self, voters: &Nodes) -> Result<Action, MembershipError> {
        let members = voters | &self.current.learners;
        let wanted = self.target.nodes();
        let keep_voters = |nodes| Ok(Action::Append { voter_sets: vec![voters.clone()], nodes });
        if !self.current.learners.is_subset(&wanted) {
            return keep_voters(voters | &(&members & &wanted));
        }
        let promoted = &self.target.voters - voters;
        let missing = &wanted - &members;
        let addable = missing.iter().filter(|&&node| self.check_new(node) == Ok(true));
        let addable: Nodes = addable.copied().collect();
        if !addable.is_empty() {
            return keep_voters(&members | &addable);
        }
        if *voters == self.target.voters {
            return Ok(Action::Wait(MembershipStep::Done));
        }
        let blocking = &missing & &promoted;
        for &node in &blocking {
            self.check_new(node)?;
        }
        self.check_fault_tolerance(voters, &promoted)?;
        if let Some(&node) = blocking.first() {
            return Ok(Action::Wait(MembershipStep::AwaitingReplica { node }));
        }
        let is_ready = |node: u64| self.is_current(node) || planted(Mutant::PromotesEmptyLearners);
        if let Some(&node) = promoted.iter().find(|&&node| !is_ready(node)) {
            return Ok(Action::Wait(self.waiting_for(node)));
        }
        Ok(Action::Append {
            voter_sets: vec![voters.clone(), self.target.voters.clone()],
            nodes: members,
        })
    }

    /// Completes a joint configuration. Returns to the old voters instead if they are the target
    /// again, or if a new voter has failed and they tolerate more failures.
    fn leave_joint(&self, old: &Nodes, new: &Nodes) -> Result<Action, MembershipError> {
        let is_healthy = |node| self.is_healthy(node);
        let newcomer_failed = !self.down(&(new - old)).is_empty()
            && spare_voters(new, is_healthy) < spare_voters(old, is_healthy)
            && !planted(Mutant::PromotesEmptyLearners);
        let voters = if *old == self.target.voters || newcomer_failed { old } else { new };
        if !keeps_quorum(&[voters], is_healthy, assume_linked) {
            return Err(MembershipError::NoQuorum { down: self.down(voters) });
        }
        if !voters.contains(&self.leader) {
            return Ok(self.transfer_to(voters));
        }
        let members = &self.current.voters() | &self.current.learners;
        let nodes = voters | &(&members & &self.target.nodes());
        Ok(Action::Append { voter_sets: vec![voters.clone()], nodes })
    }

    fn transfer_to(&self, voters: &Nodes) -> Action {
        let ready = voters.iter().copied().filter(|&node| self.is_current(node));
        let lag = |node: &u64| self.peers.get(node).map(|peer| peer.lag_entries);
        ready.min_by_key(lag).map_or(Action::Wait(MembershipStep::Committing), Action::Transfer)
    }

    /// Whether `node` has a replica that can be added as a learner.
    fn check_new(&self, node: u64) -> Result<bool, MembershipError> {
        let Some(peer) = self.peers.get(&node) else { return Ok(false) };
        let supported = peer.supported_version;
        let required = self.target.cluster_version;
        if supported < required {
            return Err(MembershipError::UnsupportedVersion { node, supported, required });
        }
        if peer.is_superseded { Err(MembershipError::Superseded { node }) } else { Ok(true) }
    }

    /// The target must tolerate as many further failures as the current voters, or as many as its
    /// size allows. `promoted` nodes count as healthy, because promotion waits for that.
    fn check_fault_tolerance(
        &self,
        voters: &Nodes,
        promoted: &Nodes,
    ) -> Result<(), MembershipError> {
        let target = &self.target.voters;
        let down = self.down(&(target - promoted));
        let will_work = |node: u64| self.is_healthy(node) || promoted.contains(&node);
        if !keeps_quorum(&[target], will_work, assume_linked) {
            return Err(MembershipError::NoQuorum { down });
        }
        let spare_now = spare_voters(voters, |node| self.is_healthy(node));
        let most_spare = spare_voters(target, |_| true);
        if spare_voters(target, will_work) < spare_now.min(most_spare) {
            return Err(MembershipError::ReducesFaultTolerance { down });
        }
        Ok(())
    }

    fn is_healthy(&self, node: u64) -> bool {
        node == self.leader || self.peers.get(&node).is_some_and(|peer| peer.is_healthy)
    }

    fn down(&self, nodes: &Nodes) -> Vec<u64> {
        nodes.iter().copied().filter(|&node| !self.is_healthy(node)).collect()
    }

    fn is_current(&self, node: u64) -> bool {
        self.peers.get(&node).is_some_and(|peer| {
            peer.is_healthy && peer.has_membership && peer.lag_entries <= MAX_LAG_ENTRIES
        })
    }

    fn waiting_for(&self, node: u64) -> MembershipStep {
        match self.peers.get(&node) {
            Some(peer) => MembershipStep::CatchingUp { node, lag_entries: peer.lag_entries },
            None => MembershipStep::AwaitingReplica { node },
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const HEALTHY: Peer = Peer {
        is_healthy: true,
        lag_entries: 0,
        has_membership: true,
        supported_version: 3,
        is_superseded: false,
    };

    /// Node ids as decimal digits.
    fn ids(digits: &str) -> Nodes {
        digits.bytes().map(|digit| u64::from(digit - b'0')).collect()
    }

    fn append(voter_sets: &str, nodes: &str) -> Result<Action, MembershipError> {
        let voter_sets = voter_sets.split('>').map(ids).collect();
        Ok(Action::Append { voter_sets, nodes: ids(nodes) })
    }

    /// Plans on leader 1. A membership reads `old>new+learners`. Nodes that `odd` omits are healthy.
    fn plan(
        current: &str,
        target: &str,
        odd: &[(u64, Option<Peer>)],
    ) -> Result<Action, MembershipError> {
        let (voter_sets, learners) = current.split_once('+').unwrap_or((current, ""));
        let voter_sets = voter_sets.split('>').map(ids).collect();
        let current =
            MembershipStatus { voter_sets, learners: ids(learners), ..Default::default() };
        let (voters, learners) = target.split_once('+').unwrap_or((target, ""));
        let target = MembershipTarget::new(ids(voters), 3).with_learners(ids(learners));
        let all = (2..=9).map(|node| (node, Some(HEALTHY))).chain(odd.iter().copied());
        let all: BTreeMap<_, _> = all.collect();
        let peers = all.into_iter().filter_map(|(node, peer)| Some((node, peer?))).collect();
        Planner { leader: 1, current: &current, target: &target, peers }.next()
    }

    #[test]
    fn a_learner_that_was_elected_hands_over_to_a_voter() {
        for target in ["1235", "234", "234+1"] {
            assert_eq!(plan("234+15", target, &[(2, None)]), Ok(Action::Transfer(3)), "{target}");
        }
    }

    #[test]
    fn a_replacement_goes_through_learner_and_joint_consensus() {
        assert_eq!(plan("123", "124", &[]), append("123", "1234"));
        assert_eq!(plan("123+4", "124", &[]), append("123>124", "1234"));
        assert_eq!(plan("123>124", "124", &[]), append("124", "124"));
        assert_eq!(plan("123>124", "124+3", &[]), append("124", "1234"));
        assert_eq!(plan("123>234", "234", &[(2, None)]), Ok(Action::Transfer(3)));
    }

    #[test]
    fn a_learner_is_promoted_only_when_it_has_caught_up_and_recovered() {
        let waits = |step| Ok(Action::Wait(step));
        let absent = MembershipStep::AwaitingReplica { node: 4 };
        assert_eq!(plan("123", "124", &[(4, None)]), waits(absent));
        assert_eq!(plan("123+4", "124", &[(4, None)]), waits(absent));
        for peer in [
            Peer { lag_entries: MAX_LAG_ENTRIES + 1, ..HEALTHY },
            Peer { is_healthy: false, ..HEALTHY },
            Peer { has_membership: false, ..HEALTHY },
        ] {
            let step = MembershipStep::CatchingUp { node: 4, lag_entries: peer.lag_entries };
            assert_eq!(plan("123+4", "124", &[(4, Some(peer))]), waits(step));
        }
        assert_eq!(plan("123", "123+5", &[(5, None)]), waits(MembershipStep::Done));
        assert_eq!(plan("123+4", "124+5", &[(5, None)]), append("123>124", "1234"));
    }

    #[test]
    fn an_abandoned_change_is_cleaned_up() {
        assert_eq!(plan("123+4", "125", &[]), append("123", "123"));
        assert_eq!(plan("123>124", "123", &[]), append("123", "123"));
        assert_eq!(plan("123>124", "125", &[]), append("124", "124"));
        assert_eq!(plan("123>124", "124", &[(4, None)]), append("123", "1234"));
    }

    #[test]
    fn fault_tolerance_is_kept() {
        let down = [(3, None)];
        assert_eq!(plan("123", "13", &down), Err(MembershipError::NoQuorum { down: vec![3] }));
        let reduces = MembershipError::ReducesFaultTolerance { down: vec![3] };
        assert_eq!(plan("12345", "123", &down), Err(reduces));
        assert_eq!(plan("12345", "124", &down), append("12345>124", "12345"));
        assert_eq!(plan("123+4", "124", &down), append("123>124", "1234"));
        assert_eq!(plan("123", "1", &[]), append("123>1", "123"));
    }

    #[test]
    fn nodes_that_cannot_take_part_are_refused() {
        let version = |supported_version| Some(Peer { supported_version, ..HEALTHY });
        let unsupported = |node, supported| {
            Err(MembershipError::UnsupportedVersion { node, supported, required: 3 })
        };
        assert_eq!(plan("123", "124", &[(4, version(2))]), unsupported(4, 2));
        let superseded = [(4, Some(Peer { is_superseded: true, ..HEALTHY }))];
        assert_eq!(plan("123", "124", &superseded), Err(MembershipError::Superseded { node: 4 }));
    }
}
