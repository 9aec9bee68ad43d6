//! Planted bugs of group splits, for the simulator.

use std::cell::Cell;

thread_local! {
    static PLANTED: Cell<Option<SplitMutant>> = const { Cell::new(None) };
}

/// A bug in the split of a Raft group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum SplitMutant {
    /// The new group's log starts at index 1 instead of after the split.
    RestartsIndexes,
    /// The first leader of the new group ignores the log time and outage total so far.
    ForgetsLogTime,
    /// The parent answers from its lease until it has applied the split.
    AnswersDuringSplit,
    /// Commands logged behind the split are dropped instead of redirected.
    DropsLateCommands,
    /// A node that learns of the new group before it applies the split starts a blank voter.
    StartsChildBlank,
    /// Replaying the split after a restart overwrites the new group's log and vote.
    ForksAgainOnReplay,
    /// A follower that has logged the split installs the parent's snapshot without forking.
    SkipsLoggedSplit,
    /// The parent gives up shards before their state is durable.
    ForksWithoutRecords,
    /// A group splits during a membership change.
    SplitsDuringMove,
}

impl SplitMutant {
    /// Every bug.
    pub const ALL: &'static [Self] = &[
        Self::RestartsIndexes,
        Self::ForgetsLogTime,
        Self::AnswersDuringSplit,
        Self::DropsLateCommands,
        Self::StartsChildBlank,
        Self::ForksAgainOnReplay,
        Self::SkipsLoggedSplit,
        Self::ForksWithoutRecords,
        Self::SplitsDuringMove,
    ];

    /// Its name on the command line.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::RestartsIndexes => "restarts-indexes",
            Self::ForgetsLogTime => "forgets-log-time",
            Self::AnswersDuringSplit => "answers-during-split",
            Self::DropsLateCommands => "drops-late-commands",
            Self::StartsChildBlank => "starts-child-blank",
            Self::ForksAgainOnReplay => "forks-again-on-replay",
            Self::SkipsLoggedSplit => "skips-logged-split",
            Self::ForksWithoutRecords => "forks-without-records",
            Self::SplitsDuringMove => "splits-during-move",
        }
    }

    /// Plants the bug on this thread.
    pub fn plant(self) {
        PLANTED.set(Some(self));
    }

    /// Whether this thread has the bug. Always `false` without the `mutants` feature.
    #[inline]
    #[must_use]
    pub fn is_planted(self) -> bool {
        cfg!(feature = "mutants") && PLANTED.get() == Some(self)
    }
}
