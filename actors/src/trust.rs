//! Whether a trip is asked before the log what it will say to a hold.
//!
//! That check saves the log what would be refused, and waits for the trip's memory as applying does. Where a trip has
//! refused nothing of late it would save nothing: the hold goes into the log at once, where it is decided in any case.

use crate::ids::Legs;
use crate::limits::DOUBTS_AFTER_A_NO;

/// What a shard knows of a trip without a look at it.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Trust {
    /// All its legs, once it was opened or a command was checked.
    legs: Option<Legs>,
    /// So many commands have yet to be found good before a hold is not checked.
    doubts: u8,
}

impl Trust {
    /// A trip with these legs was opened, or a check there has found nothing wrong.
    #[inline]
    pub(crate) fn found_good(&mut self, legs: Legs) {
        *self = Self { legs: Some(legs), doubts: self.doubts.saturating_sub(1) };
    }

    /// The trip has said no.
    #[inline]
    pub(crate) fn refused(&mut self) {
        self.doubts = DOUBTS_AFTER_A_NO;
    }

    /// All legs of the trip, if its next hold needs no check.
    #[inline]
    pub(crate) fn legs(self) -> Option<Legs> {
        self.legs.filter(|_| self.doubts == 0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_trip_is_trusted_from_its_first_good_hold_until_it_says_no() {
        let mut trust = Trust::default();
        let legs = Legs::new(0, 3).unwrap();
        assert_eq!(trust.legs(), None);
        trust.found_good(legs);
        assert_eq!(trust.legs(), Some(legs));
        trust.refused();
        for _ in 0..DOUBTS_AFTER_A_NO {
            assert_eq!(trust.legs(), None);
            trust.found_good(legs);
        }
        assert_eq!(trust.legs(), Some(legs));
    }
}
