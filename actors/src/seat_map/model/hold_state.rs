//! The states that a hold, booking or block goes through.

use super::refusal::Class;

/// Lifecycle state of a hold, booking or block.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum HoldState {
    /// A live hold.
    Held,
    /// A live hold that waits for its payment.
    Paying,
    /// A booking.
    Sold,
    /// A block.
    Blocked,
    /// A hold that expired.
    Expired,
    /// A hold that was released.
    Released,
    /// A booking that was cancelled as a whole.
    Cancelled,
    /// A block that was lifted as a whole.
    Unblocked,
}

impl HoldState {
    /// The occupancy class, or `None` once finished.
    pub fn class(self) -> Option<Class> {
        match self {
            Self::Held => Some(Class::Held),
            Self::Paying => Some(Class::Paying),
            Self::Sold => Some(Class::Sold),
            Self::Blocked => Some(Class::Blocked),
            Self::Expired | Self::Released | Self::Cancelled | Self::Unblocked => None,
        }
    }

    /// Whether the state is subject to expiry.
    pub fn can_expire(self) -> bool {
        matches!(self, Self::Held | Self::Paying)
    }

    /// Whether it counts towards its buyer's limit.
    pub(crate) fn counts_for_buyer(self) -> bool {
        matches!(self, Self::Held | Self::Paying | Self::Sold)
    }

    /// Whether it is or was a block.
    pub(crate) fn is_block(self) -> bool {
        matches!(self, Self::Blocked | Self::Unblocked)
    }
}
