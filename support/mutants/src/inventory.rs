//! Planted bugs of fare classes, bundles, selection rules and split seats, for the simulator.

use std::cell::Cell;

thread_local! {
    static PLANTED: Cell<Option<InventoryMutant>> = const { Cell::new(None) };
}

macro_rules! inventory_mutants {
    ($($(#[doc = $doc:literal])+ $name:ident = $text:literal,)+) => {
        /// A bug in fare classes, bundles, selection rules or split seats.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        #[non_exhaustive]
        pub enum InventoryMutant {
            $($(#[doc = $doc])+ $name,)+
        }

        impl InventoryMutant {
            /// Every bug.
            pub const ALL: &'static [Self] = &[$(Self::$name,)+];

            /// Its name on the command line.
            #[must_use]
            pub const fn name(self) -> &'static str {
                match self {
                    $(Self::$name => $text,)+
                }
            }
        }
    };
}

inventory_mutants! {
    /// A fare class is checked only on the first leg of a ride.
    ChecksClassOnFirstLeg = "checks-class-on-first-leg",
    /// A late confirm ignores the limit of its fare class.
    ReacquiresOverClassLimit = "reacquires-over-class-limit",
    /// An update that changes seats or stops drops the fare classes.
    UpdateDropsClasses = "update-drops-classes",
    /// A pinned part of a bundle expires like any hold.
    ExpiresPinnedParts = "expires-pinned-parts",
    /// The coordinator of a bundle commits although a part refused to be pinned.
    CommitsWithoutAllPins = "commits-without-all-pins",
    /// The lead part of a bundle can be aborted after the commit.
    AbortsAfterCommit = "aborts-after-commit",
    /// No node completes a bundle whose coordinator has stopped.
    SkipsBundleRecovery = "skips-bundle-recovery",
    /// The best seats of a season are chosen without regard to its other trips.
    IgnoresOtherDates = "ignores-other-dates",
    /// A swap ignores the selection rules.
    SwapsPastSelectionRules = "swaps-past-selection-rules",
    /// A command for a split booking misses its last segment.
    SkipsLastSegment = "skips-last-segment",
    /// An update ends only those segments of a split booking that do not fit.
    KeepsPartOfSplit = "keeps-part-of-split",
    /// The coordinator cancels parts of a bundle before the others have recorded the cancel.
    CancelsWithoutIntent = "cancels-without-intent",
    /// The coordinator of an exchange confirms only the parts that have new places.
    KeepsReplacedBookings = "keeps-replaced-bookings",
}

impl InventoryMutant {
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
