//! Replies to successful commands.

use std::sync::Arc;

use proto::ids::{Fence, HoldId, Legs, LogPosition, Timestamp, ZoneNo};

use super::arguments::SeatList;
use super::hold_state::HoldState;
use super::layout::Layout;
use super::refusal::Refusal;
use super::ride::Ride;
use super::split::SeatSegment;

/// The result of a command.
pub type Outcome = Result<Reply, Refusal>;

/// The result of checking a command before it is proposed.
#[derive(Clone, Debug, PartialEq)]
pub enum Check {
    /// A duplicate id: the original position and outcome, or a refusal if the body differs.
    Known(LogPosition, Outcome),
    /// The current state refuses the command. No log entry is needed.
    Refuse(Refusal),
    /// The command must be proposed.
    Propose,
}

/// The result of a successful command.
#[derive(Clone, Debug, PartialEq)]
pub enum Reply {
    /// The trip is on sale.
    Opened {
        /// Places on every leg: seats and general admission.
        places: u32,
        /// Legs of the trip.
        legs: u16,
    },
    /// Places are held.
    Held(Grant),
    /// The hold was extended.
    Extended {
        /// The hold.
        hold: HoldId,
        /// When it expires now.
        expires_at: Timestamp,
    },
    /// The hold waits for its payment.
    Paying {
        /// The hold.
        hold: HoldId,
        /// When it expires now.
        expires_at: Timestamp,
    },
    /// The hold is a booking.
    Confirmed {
        /// The hold.
        hold: HoldId,
        /// Its fencing number: a new one if the seats were taken again.
        fence: Fence,
        /// Whether the confirm came in time.
        late: Lateness,
    },
    /// The hold's places are free.
    Released {
        /// The hold.
        hold: HoldId,
    },
    /// Places of the booking are free.
    Cancelled {
        /// The booking's hold id.
        hold: HoldId,
        /// How many places are still booked.
        left: u32,
    },
    /// The seats were swapped.
    Swapped(Grant),
    /// The places are out of sale.
    Blocked {
        /// The id of the block.
        block: HoldId,
        /// How many places are blocked by it.
        count: u32,
    },
    /// Blocked places are on sale again.
    Unblocked {
        /// The id of the block.
        block: HoldId,
        /// How many places are still blocked by it.
        left: u32,
    },
    /// Sales were suspended.
    Frozen,
    /// Sales were resumed.
    Thawed,
    /// Sales were permanently closed.
    SalesClosed,
    /// What was due has expired.
    Expired {
        /// How many holds expired.
        count: u32,
    },
    /// The replies to the batch's commands, in order.
    Batch(Vec<Reply>),
    /// A management command was executed.
    Managed(Receipt),
}

/// How an outcome relates to the trip's present state.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct ReplyStatus {
    /// The outcome is that of an earlier command with the same id.
    pub replayed: bool,
    /// The present state of the command's hold, if it has one and it is retained.
    pub state: Option<HoldState>,
    /// Since the original outcome, the hold has ended, or its places or buyer have changed.
    pub superseded: bool,
    /// The status of each reply of a batch.
    pub parts: Vec<ReplyStatus>,
    /// The present places of the command's hold, unless it has ended. A hold or confirm can leave
    /// them out if they are exactly as granted.
    pub places: Option<HoldPlaces>,
    /// The fare class of the command's hold; empty for none.
    pub fare_class: String,
    /// The outcome is a refusal, and no other attempt of the command can run.
    pub is_final: bool,
}

/// The places that a hold or booking has now.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct HoldPlaces {
    /// Its places in `layout`.
    pub places: Places,
    /// Its legs.
    pub legs: Legs,
    /// The trip's current layout.
    pub layout: Arc<Layout>,
    /// Whether an update or swap has given it other places than it was granted.
    pub moved: bool,
    /// All segments of a split booking. `places` and `legs` are those of the first.
    pub segments: Vec<SeatSegment>,
    /// What was sold, if its places differ from that. `places` is then empty if it has none.
    pub ride: Option<Box<Ride>>,
}

/// What a hold was granted.
#[derive(Clone, Debug, PartialEq)]
pub struct Grant {
    /// The hold.
    pub hold: HoldId,
    /// Its fencing number.
    pub fence: Fence,
    /// When it expires unless it is extended or confirmed. For a booking: when the hold would have.
    pub expires_at: Timestamp,
    /// The legs it covers.
    pub legs: Legs,
    /// The places it covers.
    pub places: Places,
}

/// Places of a trip.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Places {
    /// Numbered seats, ascending.
    Seats(SeatList),
    /// A quantity of general-admission places.
    Quantity {
        /// The zone.
        zone: ZoneNo,
        /// Number of places.
        count: u32,
    },
}

impl Places {
    /// No place at all.
    #[inline]
    pub fn none() -> Self {
        Self::Seats(SeatList::new())
    }

    /// Number of places.
    pub fn count(&self) -> u32 {
        match self {
            Self::Seats(seats) => u32::try_from(seats.len()).expect("a list of seats is bounded"),
            Self::Quantity { count, .. } => *count,
        }
    }

    /// Returns these places minus their subset `freed`.
    pub(crate) fn without(&self, freed: &Places) -> Places {
        match (self, freed) {
            (Places::Seats(own), Places::Seats(freed)) => {
                let left = own.iter().filter(|seat| freed.binary_search(seat).is_err());
                Places::Seats(left.copied().collect())
            }
            (Places::Quantity { zone, count }, Places::Quantity { count: freed, .. }) => {
                Places::Quantity { zone: *zone, count: count - freed }
            }
            _ => panic!("freed places must be of the record's kind"),
        }
    }

    /// Returns these places plus others of the same kind.
    pub(crate) fn with(&self, more: &Places) -> Places {
        match self {
            Self::Seats(own) => {
                let mut seats = [own, more.seats()].concat();
                seats.sort_unstable();
                Self::Seats(seats.into())
            }
            Self::Quantity { zone, count } => {
                Self::Quantity { zone: *zone, count: count + more.count() }
            }
        }
    }

    /// The zone and the number of general-admission places.
    pub fn standing(&self) -> Option<(ZoneNo, u32)> {
        match *self {
            Self::Seats(_) => None,
            Self::Quantity { zone, count } => Some((zone, count)),
        }
    }

    /// The numbered seats; none for general admission.
    pub fn seats(&self) -> &[proto::ids::SeatNo] {
        match self {
            Self::Seats(seats) => seats,
            Self::Quantity { .. } => &[],
        }
    }
}

/// Whether a confirm came in time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Lateness {
    /// The hold was alive.
    InTime,
    /// The hold had expired, but its places were still free and were taken again.
    Reacquired,
}

/// The result of a management command.
#[derive(Clone, Copy, PartialEq, Eq, prost::Message)]
#[non_exhaustive]
pub struct Receipt {
    /// The trip's version after the command.
    #[prost(uint64, tag = "1")]
    pub version: u64,
    /// Holds, bookings and blocks that got other places.
    #[prost(uint32, tag = "2")]
    pub moved: u32,
    /// Holds, bookings and blocks that were ended or archived.
    #[prost(uint32, tag = "3")]
    pub ended: u32,
    /// The position of a party that joined the waitlist, from 1; 0 if it got its hold at once.
    #[prost(uint32, tag = "4")]
    pub queue_position: u32,
    /// Holds and bookings whose ride was shortened.
    #[prost(uint32, tag = "5")]
    pub shortened: u32,
    /// The records that an update has unseated, or the bookings whose ride was over when their trip
    /// was cancelled. 0 before cluster version 7.
    #[prost(uint32, tag = "6")]
    pub rides_over: u32,
    /// The fence of a loaded booking.
    #[prost(uint64, tag = "7")]
    pub fence: u64,
    /// The trip's displaced bookings after an update or a cancellation. 0 before cluster version 8.
    #[prost(uint32, tag = "8")]
    pub displaced: u32,
    /// The bookings that were displaced before an update, and have all their places after it.
    #[prost(uint32, tag = "9")]
    pub seated: u32,
    /// The two halves of the id of the block that an update has made.
    #[prost(fixed64, tag = "10")]
    pub(crate) block_high: u64,
    #[prost(fixed64, tag = "11")]
    pub(crate) block_low: u64,
}

impl Receipt {
    /// The block that an update has made.
    pub fn block(&self) -> Option<HoldId> {
        let number = u128::from(self.block_high) << 64 | u128::from(self.block_low);
        HoldId::new(number.to_be_bytes()).ok()
    }

    pub(crate) fn set_block(&mut self, block: HoldId) {
        let number = u128::from_be_bytes(*block.as_bytes());
        self.block_high = (number >> 64) as u64;
        self.block_low = number as u64;
    }
}
