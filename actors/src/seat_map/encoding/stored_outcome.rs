//! Compact outcomes: 16 bytes when the rest can be derived from the command.

use proto::ids::{Fence, Timestamp};

use super::outcome;
use crate::seat_map::model::{BodyRef, Lateness, Outcome, Reply, hold_of};

/// A stored outcome. Omits the fields that a retry's body supplies.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum StoredOutcome {
    /// [`Reply::Extended`].
    Extended(Timestamp),
    /// [`Reply::Paying`].
    Paying(Timestamp),
    /// [`Reply::Confirmed`] in time.
    Confirmed(Fence),
    /// [`Reply::Confirmed`] after taking the places again.
    Reacquired(Fence),
    /// [`Reply::Released`].
    Released,
    /// [`Reply::Cancelled`].
    Cancelled(u32),
    /// [`Reply::Unblocked`].
    Unblocked(u32),
    /// [`Reply::Frozen`].
    Frozen,
    /// [`Reply::Thawed`].
    Thawed,
    /// [`Reply::SalesClosed`].
    SalesClosed,
    /// Any other outcome, encoded.
    Other(Box<[u8]>),
}

impl StoredOutcome {
    /// Converts an outcome to its stored form.
    pub(crate) fn of(outcome: &Outcome) -> Self {
        match outcome {
            Ok(Reply::Extended { expires_at, .. }) => Self::Extended(*expires_at),
            Ok(Reply::Paying { expires_at, .. }) => Self::Paying(*expires_at),
            Ok(Reply::Confirmed { fence, late: Lateness::InTime, .. }) => Self::Confirmed(*fence),
            Ok(Reply::Confirmed { fence, .. }) => Self::Reacquired(*fence),
            Ok(Reply::Released { .. }) => Self::Released,
            Ok(Reply::Cancelled { left, .. }) => Self::Cancelled(*left),
            Ok(Reply::Unblocked { left, .. }) => Self::Unblocked(*left),
            Ok(Reply::Frozen) => Self::Frozen,
            Ok(Reply::Thawed) => Self::Thawed,
            Ok(Reply::SalesClosed) => Self::SalesClosed,
            other => Self::Other(outcome::encode(other).into()),
        }
    }

    /// Reconstructs the outcome from the command body.
    pub(crate) fn outcome(&self, body: &BodyRef<'_>) -> Outcome {
        let hold = || hold_of(body).expect("only a command about a hold has such an answer");
        let confirmed = |fence, late| Reply::Confirmed { hold: hold(), fence, late };
        Ok(match self {
            Self::Extended(expires_at) => Reply::Extended { hold: hold(), expires_at: *expires_at },
            Self::Paying(expires_at) => Reply::Paying { hold: hold(), expires_at: *expires_at },
            Self::Confirmed(fence) => confirmed(*fence, Lateness::InTime),
            Self::Reacquired(fence) => confirmed(*fence, Lateness::Reacquired),
            Self::Released => Reply::Released { hold: hold() },
            Self::Cancelled(left) => Reply::Cancelled { hold: hold(), left: *left },
            Self::Unblocked(left) => Reply::Unblocked { block: hold(), left: *left },
            Self::Frozen => Reply::Frozen,
            Self::Thawed => Reply::Thawed,
            Self::SalesClosed => Reply::SalesClosed,
            Self::Other(bytes) => {
                return outcome::decode(bytes).expect("stored outcomes are validated");
            }
        })
    }
}
