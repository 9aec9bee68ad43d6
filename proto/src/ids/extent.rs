//! Timestamps and leg ranges.

use std::fmt;
use std::num::NonZeroU32;

use super::{InvalidId, InvalidReason};

/// Log time in Unix milliseconds. The leader records it in each entry, and it never decreases
/// within a shard.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub struct Timestamp(u64);

impl Timestamp {
    /// The largest timestamp, later than every deadline.
    pub const MAX: Self = Self(u64::MAX);

    /// Creates a timestamp from Unix milliseconds.
    pub const fn from_unix_ms(unix_ms: u64) -> Self {
        Self(unix_ms)
    }

    /// Milliseconds since 1970-01-01 UTC.
    pub const fn as_unix_ms(self) -> u64 {
        self.0
    }

    /// Adds `ms` milliseconds, saturating at [`Timestamp::MAX`].
    pub const fn plus_ms(self, ms: u64) -> Self {
        Self(self.0.saturating_add(ms))
    }

    /// Milliseconds elapsed since `earlier`, saturating at 0.
    pub const fn ms_since(self, earlier: Self) -> u64 {
        self.0.saturating_sub(earlier.0)
    }
}

impl fmt::Display for Timestamp {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}ms", self.0)
    }
}

/// A non-empty range of legs. Leg `n` runs from stop `n` to stop `n + 1`.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Legs(
    /// `from << 16 | to`. Two separate fields would cause store-forwarding stalls when copied.
    NonZeroU32,
);

impl Legs {
    /// The legs between two stops, counted from 0; `from` must be smaller than `to`.
    #[inline]
    pub const fn new(from: u16, to: u16) -> Result<Self, InvalidId> {
        if from >= to {
            let reason = InvalidReason::NoLeg { from, to };
            return Err(InvalidId { field: "legs", reason });
        }
        Ok(Self(NonZeroU32::new((from as u32) << 16 | to as u32).expect("`to` is above `from`")))
    }

    /// The stop where the legs begin, counted from 0. It is also the first leg.
    pub const fn from(self) -> u16 {
        (self.0.get() >> 16) as u16
    }

    /// The stop where the legs end, counted from 0. It is one beyond the last leg.
    pub const fn to(self) -> u16 {
        self.0.get() as u16
    }

    /// The number of legs, at least 1.
    pub const fn count(self) -> u16 {
        self.to() - self.from()
    }

    /// Whether the two ranges share a leg.
    pub const fn overlaps(self, other: Self) -> bool {
        self.from() < other.to() && other.from() < self.to()
    }

    /// Whether the range includes `leg`.
    pub const fn contains(self, leg: u16) -> bool {
        self.from() <= leg && leg < self.to()
    }
}

impl fmt::Debug for Legs {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Legs").field("from", &self.from()).field("to", &self.to()).finish()
    }
}

impl fmt::Display for Legs {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}..{}", self.from(), self.to())
    }
}
