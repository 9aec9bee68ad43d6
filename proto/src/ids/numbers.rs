//! Numeric ids for shards, nodes, seats and zones, and log positions.

use std::fmt;

use super::{MAX_COMMANDS_PER_ENTRY, MAX_LOG_INDEX, SLOT_BITS};

macro_rules! number_id {
    ($(#[$doc:meta])* $name:ident, $number:ty) => {
        $(#[$doc])*
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
        pub struct $name($number);

        impl $name {
            /// Wraps a raw value.
            pub const fn new(number: $number) -> Self {
                Self(number)
            }

            /// Returns the raw value.
            pub const fn get(self) -> $number {
                self.0
            }
        }

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                fmt::Display::fmt(&self.0, f)
            }
        }
    };
}

number_id! {
    /// A shard: one Raft group that owns many trips. Numbered from 0 without gaps.
    ShardId, u32
}
number_id! {
    /// A node in the cluster. Ids of removed nodes are never reused.
    NodeId, u64
}
number_id! {
    /// The index of an entry in a shard's log. The first entry has index 1.
    LogIndex, u64
}
number_id! {
    /// A hold's fencing token, checked on confirm. It is the log position of the grant, so a later
    /// grant of the same seat always has a larger token.
    Fence, u64
}
number_id! {
    /// A seat of a layout, numbered from 0 in the layout's order.
    SeatNo, u32
}
number_id! {
    /// A zone of a layout, numbered from 0 in the layout's order.
    ZoneNo, u16
}

impl SeatNo {
    /// The number as an index into a layout's seats.
    pub const fn index(self) -> usize {
        self.0 as usize
    }
}

impl ZoneNo {
    /// The number as an index into a layout's zones.
    pub const fn index(self) -> usize {
        self.0 as usize
    }
}

/// A command's position in a shard's log: the entry index and the offset within the entry.
/// Positions compare in execution order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub struct LogPosition(u64);

impl LogPosition {
    /// The position of the command at zero-based offset `slot` in entry `index`.
    ///
    /// # Panics
    /// Panics if `index` exceeds [`MAX_LOG_INDEX`].
    pub const fn new(index: LogIndex, slot: u16) -> Self {
        assert!(index.0 <= MAX_LOG_INDEX, "log index exceeds 48 bits");
        Self(index.0 << SLOT_BITS | slot as u64)
    }

    /// The inverse of [`LogPosition::packed`].
    pub const fn from_packed(packed: u64) -> Self {
        Self(packed)
    }

    /// The packed position.
    pub const fn packed(self) -> u64 {
        self.0
    }

    /// The index of the entry.
    pub const fn index(self) -> LogIndex {
        LogIndex(self.0 >> SLOT_BITS)
    }

    /// The command's zero-based offset within the entry.
    pub const fn slot(self) -> u16 {
        (self.0 & (MAX_COMMANDS_PER_ENTRY as u64 - 1)) as u16
    }
}

impl fmt::Display for LogPosition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}", self.index(), self.slot())
    }
}

impl From<LogPosition> for Fence {
    fn from(position: LogPosition) -> Self {
        Self(position.0)
    }
}

impl From<Fence> for LogPosition {
    fn from(fence: Fence) -> Self {
        Self(fence.0)
    }
}
