//! Seeds known to detect each mutant, which keep `mutants --known` fast.

use raft::mutant::Mutant;

/// Mutants that seed 1 does not detect.
const KNOWN: &[(Mutant, u64)] = &[
    (Mutant::LooksAtTheSeatFirst, 3),
    (Mutant::ForgetsTheFingerprint, 3),
    (Mutant::IgnoresTheFence, 3),
    (Mutant::TakesBackBlindly, 6),
    (Mutant::KeepsHalfABatch, 3),
    (Mutant::StampsByItsOwnClock, 4),
    (Mutant::IgnoresTheCap, 20),
    (Mutant::DropsAChange, 8),
    (Mutant::AppliesTwice, 3),
    (Mutant::LosesAnswersInSnapshots, 3),
    (Mutant::SkipsATripInSnapshots, 2),
    (Mutant::KeepsPagesAsTheyWere, 14),
    (Mutant::PassivatesUnrecorded, 2),
    (Mutant::CutsTheLogAtDamage, 2),
    (Mutant::VotesWithoutMemory, 2),
    (Mutant::AsksTooFew, 10),
    (Mutant::IgnoresOldStamps, 17),
    (Mutant::ListensToADeposedLeader, 10),
    (Mutant::IgnoresFollowerTimeouts, 2),
    (Mutant::VotesDespiteRenewals, 4),
    (Mutant::ShortensLeaseOnRestart, 3),
    (Mutant::ReadsLaterSpills, 33),
    (Mutant::TrustsDelayedEntries, 5),
    (Mutant::RepeatsFeedOnReplay, 5),
    (Mutant::RecoversFromInitialVoters, 10),
    (Mutant::RecoversFromOldVotersOnly, 10),
    (Mutant::LeasesFromNewVotersOnly, 10),
    (Mutant::PromotesEmptyLearners, 10),
    (Mutant::RemovalKeepsTheMarker, 10),
];

/// The seed that detects most inventory mutants.
pub(super) const KNOWN_INVENTORY: u64 = 1_000_002;

/// The seed known to detect `mutant`.
pub(super) fn seed_of(mutant: Mutant) -> Option<u64> {
    KNOWN.iter().find(|(known, _)| *known == mutant).map(|(_, seed)| *seed)
}
