//! The one table from refusals to error codes. [`proto::code`] gives each code its name and status.

use proto::code::TABLE;
use proto::pb::Code;

use super::refusal::{Refusal, RejectionCode};

/// The codes of the refusals that exist at cluster version 3, by their numbers.
pub const CODES: [&str; 41] = *ALL_CODES.first_chunk().expect("codes are only appended");

/// The codes of all refusals, by their numbers.
pub(crate) const ALL_CODES: [&str; WIRE_CODES.len()] = {
    let mut names = [""; WIRE_CODES.len()];
    let mut number = 0;
    while number < names.len() {
        names[number] = name_of(WIRE_CODES[number]);
        number += 1;
    }
    // Clients see `OVERLOADED` and retry, but metrics tell the two apart.
    names[RejectionCode::Pinned.number()] = "PINNED";
    names
};

const fn name_of(code: Code) -> &'static str {
    let mut row = 0;
    while TABLE[row].code as i32 != code as i32 {
        row += 1;
    }
    TABLE[row].name
}

impl Refusal {
    /// The refusal's code: stable, one word, upper case. A batch has the code of the command that
    /// was refused.
    pub fn code(&self) -> &'static str {
        ALL_CODES[self.index()]
    }

    /// The code that a client receives.
    #[doc(hidden)]
    pub fn wire_code(&self) -> Code {
        WIRE_CODES[self.index()]
    }

    /// The place of the refusal's code in [`CODES`]. A code that is not listed there counts as
    /// `INVALID_ARGUMENT`.
    pub fn number(&self) -> usize {
        let index = self.index();
        if index < CODES.len() { index } else { RejectionCode::InvalidArgument.number() }
    }
}

/// Expands to exhaustive matches, so a refusal without a row does not compile.
macro_rules! codes {
    ($(
        $number:literal $code:ident [$($variant:ident $($fields:tt)?)?] [$($rejection:ident)?];
    )*) => {
        const WIRE_CODES: [Code; [$($number),*].len()] = [$(Code::$code),*];

        const _: () = {
            let numbers = [$($number),*];
            let mut at = 0;
            while at < numbers.len() {
                assert!(numbers[at] == at, "numbers count from 0 without a gap");
                at += 1;
            }
        };

        impl Refusal {
            /// The place of the refusal's code in [`ALL_CODES`].
            pub(crate) fn index(&self) -> usize {
                match self {
                    Self::InBatch { refusal, .. } => refusal.index(),
                    Self::Rejected(rejection) => rejection.code().number(),
                    $($(Self::$variant $($fields)? => $number,)?)*
                }
            }
        }

        impl RejectionCode {
            const fn number(self) -> usize {
                match self {
                    $($(Self::$rejection => $number,)?)*
                }
            }
        }
    };
}

// A row has a number that indexes counters, the wire code, and the `Refusal` variant and the
// `RejectionCode` that map to it.
codes! {
    0  IdReused             [IdReused]                    [];
    1  BatchInvalid         [BatchInvalid(_)]             [];
    2  TripNotFound         [TripNotFound]                [];
    3  TripExists           [TripExists]                  [];
    4  InvalidLayout        [InvalidLayout(_)]            [];
    5  InvalidTrip          [InvalidTrip(_)]              [InvalidTrip];
    6  UnknownSeat          [UnknownSeat(_)]              [];
    7  UnknownZone          [UnknownZone { .. }]          [];
    8  WrongZone            [WrongZone { .. }]            [];
    9  DuplicateSeat        [DuplicateSeat { .. }]        [];
    10 InvalidQuantity      [InvalidQuantity { .. }]      [];
    11 InvalidLegs          [InvalidLegs { .. }]          [InvalidLegs];
    12 NoBoarding           [NoBoarding { .. }]           [];
    13 NoAlighting          [NoAlighting { .. }]          [];
    14 InvalidTtl           [InvalidTtl { .. }]           [];
    15 SaleClosed           [SaleClosed]                  [];
    16 SaleNotOpen          [SaleNotOpen { .. }]          [];
    17 TripFrozen           [TripFrozen]                  [Suspended];
    18 MaxPerHoldExceeded   [MaxPerHoldExceeded { .. }]   [];
    19 BuyerRequired        [BuyerRequired]               [];
    20 MaxPerBuyerExceeded  [MaxPerBuyerExceeded { .. }]  [];
    21 UnknownHold          [UnknownHold]                 [];
    22 UnknownBlock         [UnknownBlock]                [];
    23 HoldConfirmed        [HoldConfirmed { .. }]        [];
    24 HoldReleased         [HoldReleased]                [];
    25 HoldCancelled        [HoldCancelled]               [];
    26 HoldFenced           [HoldFenced { .. }]           [];
    27 HoldExpired          [HoldExpired { .. }]          [];
    28 HoldLost             [HoldLost { .. }]             [];
    29 HoldNotConfirmed     [HoldNotConfirmed]            [];
    30 NotInHold            [NotInHold { .. }]            [];
    31 HoldCapReached       [HoldCapReached { .. }]       [];
    32 SeatTaken            [SeatsTaken(_)]               [];
    33 InsufficientStock    [InsufficientStock { .. }]    [];
    34 NotAdjacent          [NotAdjacent { .. }]          [];
    35 InvalidArgument      []                            [InvalidArgument];
    36 NotEntitled          []                            [NotEntitled];
    37 WrongChannel         []                            [WrongChannel];
    38 BookingsAffected     []                            [BookingsAffected];
    39 VersionMismatch      []                            [VersionMismatch];
    40 WaitlistFull         []                            [WaitlistFull];
    41 ClassClosed          []                            [ClassClosed];
    42 UnknownClass         []                            [UnknownClass];
    43 SelectionRule        []                            [SelectionRule];
    44 NotSupported         []                            [NotSupported];
    45 Overloaded           []                            [Pinned];
    46 NamesChanged         []                            [NamesChanged];
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn no_two_rows_have_the_same_code() {
        assert_eq!(BTreeSet::from(ALL_CODES).len(), ALL_CODES.len());
    }
}
