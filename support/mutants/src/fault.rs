//! Planted bugs in the handling of wrong clocks, hung disks and slow routes, for the simulator.

use std::cell::Cell;

thread_local! {
    static PLANTED: Cell<Option<FaultMutant>> = const { Cell::new(None) };
}

/// A bug that lets a faulty host or route harm the cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum FaultMutant {
    /// Log time follows the clock that is furthest ahead.
    TrustsFastestClock,
    /// Log time waits for the clock that is furthest behind.
    TrustsSlowestClock,
    /// A leader starts from its own clock and compares it with the others only later.
    StartsFromOwnClock,
    /// A forward step of log time is not added to live holds.
    SkipsStepCredit,
    /// A leader whose disk hangs does not step down.
    LeadsWhileStalled,
    /// The wait after a large jump of the clocks ends at a restart.
    ForgetsJumpOnRestart,
    /// A jump of all clocks uses up the idempotency window.
    ForgetsOutcomesInJump,
    /// A client reports a refusal that was not stored, although another attempt is open.
    TrustsUnstoredRefusals,
    /// A client gives the attempt that another node forwards a new id.
    ForwardsWithNewId,
    /// A node calls every refusal from the log final, also one that it has not stored.
    CallsUnstoredRefusalsFinal,
    /// A replica serves a session read although it has not applied the position.
    IgnoresReadPositions,
    /// A replica serves a session read whose position was lost in a restore.
    ReadsAfterLostPositions,
    /// A leader that knows of damage to its stored data does not step down.
    LeadsWithDamage,
}

impl FaultMutant {
    /// Every bug.
    pub const ALL: &'static [Self] = &[
        Self::TrustsFastestClock,
        Self::TrustsSlowestClock,
        Self::StartsFromOwnClock,
        Self::SkipsStepCredit,
        Self::LeadsWhileStalled,
        Self::ForgetsJumpOnRestart,
        Self::ForgetsOutcomesInJump,
        Self::TrustsUnstoredRefusals,
        Self::ForwardsWithNewId,
        Self::CallsUnstoredRefusalsFinal,
        Self::IgnoresReadPositions,
        Self::ReadsAfterLostPositions,
        Self::LeadsWithDamage,
    ];

    /// Its name on the command line.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::TrustsFastestClock => "trusts-fastest-clock",
            Self::TrustsSlowestClock => "trusts-slowest-clock",
            Self::StartsFromOwnClock => "starts-from-own-clock",
            Self::SkipsStepCredit => "skips-step-credit",
            Self::LeadsWhileStalled => "leads-while-stalled",
            Self::ForgetsJumpOnRestart => "forgets-jump-on-restart",
            Self::ForgetsOutcomesInJump => "forgets-outcomes-in-jump",
            Self::TrustsUnstoredRefusals => "trusts-unstored-refusals",
            Self::ForwardsWithNewId => "forwards-with-new-id",
            Self::CallsUnstoredRefusalsFinal => "calls-unstored-refusals-final",
            Self::IgnoresReadPositions => "ignores-read-positions",
            Self::ReadsAfterLostPositions => "reads-after-lost-positions",
            Self::LeadsWithDamage => "leads-with-damage",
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
