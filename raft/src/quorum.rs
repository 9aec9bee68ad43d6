//! Decides whether a group keeps its quorum. Performs no I/O.
//!
//! Stops, removals and moves all ask [`keeps_quorum`]. They differ only in their evidence of which
//! voters and links work.

use std::collections::BTreeSet;

/// Whether the voters that work can elect a leader and commit, whichever has the newest log.
/// `voter_sets` has one set, or the old and the new one during joint consensus.
///
/// It is not enough that one voter reaches a majority, because its neighbours refuse their votes if
/// their logs are newer. So each voter that lacks a majority among the remaining ones is dropped.
/// If some remain, the one with the newest log gets the votes of its neighbours. If none does, the
/// election can fail: no voter wins when each has a newer log than those that are dropped after it.
#[must_use]
pub fn keeps_quorum<'a, Voters: IntoIterator<Item = &'a u64> + Copy>(
    voter_sets: &[Voters],
    works: impl Fn(u64) -> bool,
    is_linked: impl Fn(u64, u64) -> bool,
) -> bool {
    let voters = voter_sets.iter().copied().flatten().copied();
    let mut remaining: BTreeSet<u64> = voters.filter(|&voter| works(voter)).collect();
    loop {
        let can_win = |candidate: u64| {
            let can_vote = |voter: u64| {
                voter == candidate || (remaining.contains(&voter) && is_linked(candidate, voter))
            };
            voter_sets.iter().all(|&voters| has_majority(voters, can_vote))
        };
        let Some(loser) = remaining.iter().copied().find(|&voter| !can_win(voter)) else {
            return !remaining.is_empty();
        };
        remaining.remove(&loser);
    }
}

/// The links for [`keeps_quorum`] of a caller that knows only which voters work.
#[must_use]
pub fn assume_linked(_from: u64, _to: u64) -> bool {
    true
}

/// Whether more than half of `voters` count.
#[must_use]
pub fn has_majority<'a>(
    voters: impl IntoIterator<Item = &'a u64>,
    counts: impl Fn(u64) -> bool,
) -> bool {
    spare_voters(voters, counts) >= 0
}

/// How many more of `voters` count than a majority needs. Negative if too few do.
#[must_use]
pub fn spare_voters<'a>(
    voters: impl IntoIterator<Item = &'a u64>,
    counts: impl Fn(u64) -> bool,
) -> isize {
    let mut all = 0;
    let mut counted = 0;
    for &voter in voters {
        all += 1;
        counted += isize::from(counts(voter));
    }
    counted - (all / 2 + 1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn half_of_the_voters_are_no_majority() {
        let spare = |voters: &[u64]| spare_voters(voters, |voter| voter <= 2);
        assert_eq!([spare(&[]), spare(&[1]), spare(&[1, 2, 3])], [-1, 0, 0]);
        assert_eq!([spare(&[1, 3]), spare(&[1, 2, 3, 4]), spare(&[3, 4, 5])], [-1, -1, -2]);
    }

    #[test]
    fn joint_consensus_needs_a_majority_of_both_sets() {
        let keeps_without = |down: [u64; 2]| {
            keeps_quorum(&[&[1, 2, 3], &[1, 4, 5]], |voter| !down.contains(&voter), assume_linked)
        };
        assert_eq!([[2, 4], [2, 3], [4, 5]].map(keeps_without), [true, false, false]);
    }
}
