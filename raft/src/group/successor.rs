//! Chooses the target of a leadership transfer.

use super::{Replica, stall};
use crate::machine::Machine;

/// Entries by which a target may lag, roughly those in flight under load. The shard accepts no
/// writes until the target has received them.
const NEAR_ENTRIES: u64 = 16;

/// A voter that could lead.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Candidate {
    pub(crate) node: u64,
    /// Its match index.
    pub(crate) matched: u64,
    /// Whether it responded recently.
    pub(crate) answers: bool,
}

impl<M: Machine> Replica<M> {
    /// Picks the best voter for a leadership transfer, which may still be behind the leader. `turn`
    /// rotates among equals. Returns `None` if there is no other voter.
    #[must_use]
    pub fn successor(&self, turn: usize) -> Option<u64> {
        choose(self.candidates(), turn)
    }

    /// The other voters, as their leader sees them.
    pub(super) fn candidates(&self) -> Vec<Candidate> {
        let membership = self.membership();
        let candidate = |node: u64| {
            let progress = membership.followers.get(&node).copied().unwrap_or_default();
            let is_in_contact = progress.last_contact.is_some_and(|age| age < self.inner.lease);
            let can_write =
                self.sample_of(node).is_none_or(|it| it.write_age() < stall::SUCCESSOR_LIMIT);
            let matched = progress.match_index.unwrap_or(0);
            Candidate { node, matched, answers: is_in_contact && can_write }
        };
        let others = membership.voters().into_iter().filter(|&node| node != self.node_id());
        others.map(candidate).collect()
    }
}

/// Picks a nearly up-to-date candidate, rotating by `turn`. Unresponsive candidates are considered
/// only if none is responsive.
fn choose(mut candidates: Vec<Candidate>, turn: usize) -> Option<u64> {
    if candidates.iter().any(|candidate| candidate.answers) {
        candidates.retain(|candidate| candidate.answers);
    }
    let best = candidates.iter().map(|candidate| candidate.matched).max()?;
    candidates.retain(|candidate| candidate.matched + NEAR_ENTRIES >= best);
    candidates.get(turn % candidates.len()).map(|candidate| candidate.node)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn chosen(candidates: &[(u64, u64, bool)]) -> [Option<u64>; 3] {
        let candidates = candidates.iter();
        let candidates: Vec<Candidate> = candidates
            .map(|&(node, matched, answers)| Candidate { node, matched, answers })
            .collect();
        [0, 1, 2].map(|turn| choose(candidates.clone(), turn))
    }

    #[test]
    fn equals_take_turns() {
        assert_eq!(chosen(&[(1, 100, true), (3, 99, true)]), [Some(1), Some(3), Some(1)]);
    }

    #[test]
    fn a_lagging_voter_is_skipped() {
        assert_eq!(chosen(&[(1, 40, true), (3, 100, true)]), [Some(3); 3]);
    }

    #[test]
    fn an_unresponsive_voter_is_the_last_resort() {
        assert_eq!(chosen(&[(1, 100, false), (3, 20, true)]), [Some(3); 3]);
        assert_eq!(chosen(&[(1, 100, false), (3, 20, false)]), [Some(1); 3]);
    }

    #[test]
    fn a_single_voter_has_no_successor() {
        assert_eq!(chosen(&[]), [None; 3]);
    }
}
