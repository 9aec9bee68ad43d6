//! Planted bugs of real processes, for the shop workload of the chaos harness.

/// The environment variable that names the bug of a process.
pub const MUTANT_VARIABLE: &str = "SEATGRID_MUTANT";

/// A bug that is planted in a whole process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum ProcessMutant {
    /// All orders lock one row, and database calls have no timeouts.
    SharesAnOrderLock,
    /// A node accepts peers from before a restore.
    AcceptsOldPeers,
    /// An edge sells after a restore without reconciling.
    SellsUnreconciled,
}

impl ProcessMutant {
    /// Every bug.
    pub const ALL: &'static [Self] =
        &[Self::SharesAnOrderLock, Self::AcceptsOldPeers, Self::SellsUnreconciled];

    /// Its name on the command line and in [`MUTANT_VARIABLE`].
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::SharesAnOrderLock => "shares-an-order-lock",
            Self::AcceptsOldPeers => "accepts-old-peers",
            Self::SellsUnreconciled => "sells-unreconciled",
        }
    }

    /// Whether this process has the bug. Always `false` in a release build without the `mutants`
    /// feature.
    #[inline]
    #[must_use]
    pub fn is_planted(self) -> bool {
        cfg!(any(debug_assertions, feature = "mutants"))
            && std::env::var(MUTANT_VARIABLE).is_ok_and(|name| name == self.name())
    }
}
