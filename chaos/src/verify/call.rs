//! Compact representation of a recorded call.

use std::num::NonZeroU64;

use serde::{Deserialize, Serialize};

/// The operation of a call.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Kind {
    /// Hold seats.
    Hold,
    /// Confirm a hold, making it a booking.
    Confirm,
    /// Release a hold.
    Release,
    /// Extend a hold.
    Extend,
    /// Cancel a whole booking.
    Cancel,
    /// Any other operation. The hold is not checked from its invocation onwards.
    Other,
}

impl Kind {
    /// Every kind.
    pub const ALL: [Self; 6] =
        [Self::Hold, Self::Confirm, Self::Release, Self::Extend, Self::Cancel, Self::Other];

    /// Its name in a history.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Hold => "hold",
            Self::Confirm => "confirm",
            Self::Release => "release",
            Self::Extend => "extend",
            Self::Cancel => "cancel",
            Self::Other => "other",
        }
    }
}

/// How a call ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Outcome {
    /// Acknowledged.
    Ok,
    /// Refused by the seat map: it had no effect.
    Refused,
    /// Certainly not executed.
    Failed,
    /// No reply was received. The call may have taken effect, or may do so later.
    Unknown,
    /// A valid request was rejected as invalid.
    Defect,
}

impl Outcome {
    /// Every outcome.
    pub const ALL: [Self; 5] = [Self::Ok, Self::Refused, Self::Failed, Self::Unknown, Self::Defect];

    /// Its name in a history.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Ok => "ok",
            Self::Refused => "refused",
            Self::Failed => "failed",
            Self::Unknown => "unknown",
            Self::Defect => "defect",
        }
    }
}

/// The refusal codes that the rules distinguish.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reason {
    /// Any other code, or none.
    Other,
    /// `SEAT_TAKEN`
    SeatTaken,
    /// `ID_REUSED`
    IdReused,
    /// `UNKNOWN_HOLD`
    UnknownHold,
    /// `HOLD_CONFIRMED`
    HoldConfirmed,
    /// `HOLD_RELEASED`
    HoldReleased,
    /// `HOLD_CANCELLED`
    HoldCancelled,
    /// `HOLD_EXPIRED`
    HoldExpired,
}

impl Reason {
    /// The reason of a code, with or without `CODE_` before it.
    #[must_use]
    pub fn of(code: &str) -> Self {
        match code.strip_prefix("CODE_").unwrap_or(code) {
            "SEAT_TAKEN" => Self::SeatTaken,
            "ID_REUSED" => Self::IdReused,
            "UNKNOWN_HOLD" => Self::UnknownHold,
            "HOLD_CONFIRMED" => Self::HoldConfirmed,
            "HOLD_RELEASED" => Self::HoldReleased,
            "HOLD_CANCELLED" => Self::HoldCancelled,
            "HOLD_EXPIRED" => Self::HoldExpired,
            _ => Self::Other,
        }
    }

    /// Its code.
    #[must_use]
    pub fn code(self) -> &'static str {
        match self {
            Self::Other => "another code",
            Self::SeatTaken => "SEAT_TAKEN",
            Self::IdReused => "ID_REUSED",
            Self::UnknownHold => "UNKNOWN_HOLD",
            Self::HoldConfirmed => "HOLD_CONFIRMED",
            Self::HoldReleased => "HOLD_RELEASED",
            Self::HoldCancelled => "HOLD_CANCELLED",
            Self::HoldExpired => "HOLD_EXPIRED",
        }
    }
}

/// Stop-to-stop hops, `from` included and `to` excluded.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Legs {
    /// The first leg.
    pub from: u16,
    /// The leg after the last.
    pub to: u16,
}

impl Legs {
    /// The whole trip, however many legs that are.
    pub const ALL: Self = Self { from: 0, to: u16::MAX };

    /// The first leg that both have.
    #[must_use]
    pub fn shared(self, other: Self) -> Option<u16> {
        let first = self.from.max(other.from);
        (first < self.to.min(other.to)).then_some(first)
    }
}

/// One call.
#[derive(Clone, Copy, Debug)]
pub struct Call {
    /// Line number in the history, from 1.
    pub line: u32,
    /// The operation.
    pub kind: Kind,
    /// The outcome.
    pub outcome: Outcome,
    /// Why it was refused.
    pub reason: Reason,
    /// Whether this is a retry.
    pub again: bool,
    /// Whether a late confirm reacquired the seats.
    pub reacquired: bool,
    /// Index of the trip in the history.
    pub trip: u32,
    /// Index of the hold in the history.
    pub hold: u32,
    /// Where its seats begin in the history's list.
    pub(super) seats_from: u32,
    /// Number of seats listed; 0 means the hold's seats.
    pub(super) seat_count: u16,
    /// The legs.
    pub legs: Legs,
    /// The shard that decided.
    pub shard: u32,
    /// Send time, in microseconds on the history's clock.
    pub invoked_us: u64,
    /// Reply time, in microseconds on the history's clock.
    pub completed_us: u64,
    /// Requested TTL in milliseconds.
    pub ttl_ms: Option<NonZeroU64>,
    /// Log position of the decision or of the state read.
    pub position: Option<NonZeroU64>,
    /// The fencing token.
    pub fence: Option<NonZeroU64>,
    /// Log time at which the hold ends, in Unix milliseconds.
    pub expires_at_ms: Option<NonZeroU64>,
    /// Log time at which it was decided, in Unix milliseconds.
    pub at_ms: Option<NonZeroU64>,
}

impl Call {
    /// Whether it may have changed something.
    #[must_use]
    pub fn may_have_happened(&self) -> bool {
        matches!(self.outcome, Outcome::Ok | Outcome::Unknown)
    }

    /// Log time of the grant (Unix ms): as recorded, or else the deadline minus the TTL.
    #[must_use]
    pub fn granted_at_ms(&self) -> Option<u64> {
        let told = self.at_ms.map(NonZeroU64::get).filter(|_| !self.again);
        told.or_else(|| Some(self.expires_at_ms?.get().saturating_sub(self.ttl_ms?.get())))
    }
}
