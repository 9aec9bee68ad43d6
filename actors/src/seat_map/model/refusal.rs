//! Reasons for refusing a command.

use prost::Message as _;
use proto::ids::{Fence, Legs, SeatNo, Timestamp, ZoneNo};

use super::layout_check::LayoutFault;
use super::open::TripFault;
use super::refusal_cause::Cause;
use crate::collections::InlineVec;

/// Why a command was refused. Variants are listed in check order, and the first failure is
/// reported. The exception is a late confirm, which checks the buyer limit last.
#[derive(Clone, Debug, PartialEq)]
pub enum Refusal {
    /// The id was used before for another command. Make a new id.
    IdReused,
    /// The batch is malformed, so none of its commands was evaluated. Correct the batch.
    BatchInvalid(BatchFault),
    /// A command of the batch was refused, so none was done. Correct that command or leave it out.
    InBatch {
        /// The command's place in the batch, counted from 0.
        place: u16,
        /// Why it was refused.
        refusal: Box<Refusal>,
    },
    /// The trip is not on sale here. Open it, or correct the trip id.
    TripNotFound,
    /// The trip is on sale already, opened by another command. Use it as it is.
    TripExists,
    /// The layout cannot be used. Correct it.
    InvalidLayout(Box<LayoutFault>),
    /// The trip cannot be put on sale as described. Correct it.
    InvalidTrip(TripFault),
    /// The layout has no such seat. Correct the name or number.
    UnknownSeat(SeatRef),
    /// The layout has no such zone. Correct the name or number.
    UnknownZone {
        /// The name, or the number as text.
        zone: Box<str>,
    },
    /// The command does not match the zone's kind: numbered or general admission.
    WrongZone {
        /// The zone.
        zone: ZoneNo,
        /// Whether it is general admission.
        general_admission: bool,
    },
    /// The command names a seat twice. Name it once.
    DuplicateSeat {
        /// The seat.
        seat: SeatNo,
    },
    /// The number of places is out of its range, or both sides of a swap differ. Correct it.
    InvalidQuantity {
        /// How many places were asked for.
        quantity: u32,
        /// The minimum allowed.
        min: u32,
        /// The maximum allowed.
        max: u32,
    },
    /// The legs go beyond the last stop. Correct them.
    InvalidLegs {
        /// The legs asked for.
        legs: Legs,
        /// The last stop of the trip.
        last: u16,
    },
    /// Boarding is not allowed at this stop. Choose another one.
    NoBoarding {
        /// The stop, counted from 0.
        stop: u16,
    },
    /// Alighting is not allowed at this stop. Choose another one.
    NoAlighting {
        /// The stop, counted from 0.
        stop: u16,
    },
    /// The time to live or payment window is out of its range. Correct it.
    InvalidTtl {
        /// The requested duration, in milliseconds.
        ttl_ms: u64,
        /// The shortest that is allowed, in milliseconds.
        min_ms: u64,
        /// The longest that is allowed, in milliseconds.
        max_ms: u64,
    },
    /// The sale is permanently closed.
    SaleClosed,
    /// The sale has not started. Retry at `opens_at`.
    SaleNotOpen {
        /// When it begins.
        opens_at: Timestamp,
    },
    /// Sales are suspended. Retry later.
    TripFrozen,
    /// The hold is larger than the trip allows. Hold fewer places at a time.
    MaxPerHoldExceeded {
        /// How many places were asked for.
        requested: u32,
        /// The maximum allowed.
        max: u32,
    },
    /// The trip counts places by buyer and the command names none. Name the buyer.
    BuyerRequired,
    /// The buyer would have more places than allowed. Release or cancel some first.
    MaxPerBuyerExceeded {
        /// How many places the buyer has in live holds and bookings.
        has: u32,
        /// How many more were asked for.
        requested: u32,
        /// The maximum allowed.
        max: u32,
    },
    /// The hold does not exist or is no longer retained. Create a new hold.
    UnknownHold,
    /// The block does not exist or was removed. Check the seat's history.
    UnknownBlock,
    /// The hold is a booking already. Cancel it to give its seats back.
    HoldConfirmed {
        /// The booking's fencing number.
        fence: Fence,
    },
    /// The hold was released. Hold again.
    HoldReleased,
    /// The booking was cancelled. Its places were freed once and are not freed again.
    HoldCancelled,
    /// The caller's fence is stale. Read the hold to get the current one.
    HoldFenced {
        /// The hold's fencing number.
        fence: Fence,
    },
    /// The hold has expired. Hold again or, if it was paid, confirm with reacquire or refund.
    HoldExpired {
        /// When it expired.
        expired_at: Timestamp,
        /// Fences of the seats' current owners; empty if all are free.
        winners: Winners,
    },
    /// The hold has expired and its places could not be reacquired. Refund the payment.
    HoldLost {
        /// When it expired.
        expired_at: Timestamp,
        /// Fences of the seats' current owners; empty for general admission.
        winners: Winners,
    },
    /// The hold is not a booking yet. Release it instead.
    HoldNotConfirmed,
    /// The seat is not part of the hold, or the hold has no seats of that kind. Read the hold.
    NotInHold {
        /// The seat; `None` where the hold is general admission and the command is not, or vice
        /// versa.
        seat: Option<SeatNo>,
    },
    /// The hold has reached its maximum lifetime. Confirm or release it.
    HoldCapReached {
        /// Its final deadline.
        until: Timestamp,
    },
    /// Seats are not free. Take the alternatives, or come back at `retry_at`.
    SeatsTaken(Taken),
    /// Not enough places are free. Request fewer, try another zone or retry later.
    InsufficientStock {
        /// The zone; `None` if every numbered zone was tried.
        zone: Option<ZoneNo>,
        /// How many places were asked for.
        requested: u32,
        /// How many are free at most.
        available: u32,
    },
    /// Enough seats are free, but they are not adjacent. Retry with adjacency preferred.
    NotAdjacent {
        /// How many seats were asked for.
        requested: u32,
        /// The longest run of adjacent free seats.
        longest: u32,
    },
    /// Any other refusal, described by a code and its details.
    Rejected(Box<Rejection>),
}

/// A refusal by a channel, a fare class, a sale rule or a management command.
#[derive(Clone, PartialEq, Eq, prost::Message)]
#[non_exhaustive]
pub struct Rejection {
    /// A [`RejectionCode`].
    #[prost(enumeration = "RejectionCode", tag = "1")]
    pub code: i32,
    /// The wording of a refusal that exists at cluster version 5, and empty for later ones. Display
    /// the [`Refusal`] to get the message of either.
    #[prost(string, tag = "2")]
    pub message: String,
    /// When the cause ends, in Unix milliseconds; 0 if unknown.
    #[prost(uint64, tag = "3")]
    pub retry_at_ms: u64,
    /// For [`RejectionCode::ClassClosed`]: the cheapest class that has the places, if any.
    #[prost(string, tag = "4")]
    pub next_class: String,
    /// For [`RejectionCode::SelectionRule`]: the seats of the nearest valid choice, if any.
    #[prost(string, repeated, tag = "5")]
    pub alternatives: Vec<String>,
    /// For [`RejectionCode::ClassClosed`]: the places that were requested.
    #[prost(uint32, tag = "6")]
    pub requested: u32,
    /// For [`RejectionCode::ClassClosed`]: the places that the named class has left.
    #[prost(uint32, tag = "7")]
    pub available: u32,
    /// Takes the place of `message` in refusals that are newer than cluster version 5.
    #[prost(
        oneof = "Cause",
        tags = "8, 9, 10, 11, 12, 13, 14, 15, 16, 17, 18, 19, 20, 21, 22, 23, 24, 25, 26, 27, 28, \
                29"
    )]
    pub(super) cause: Option<Cause>,
}

impl From<Cause> for Refusal {
    fn from(cause: Cause) -> Self {
        let code = match cause {
            Cause::NamesChanged(()) | Cause::BareLegs(()) => RejectionCode::NamesChanged,
            Cause::SalesPaused(()) => RejectionCode::Pinned,
            Cause::Suspended(_) => RejectionCode::Suspended,
            Cause::RestoreOutdated(()) | Cause::RevisionDiffers(_) | Cause::BeingExchanged(()) => {
                RejectionCode::VersionMismatch
            }
            Cause::DoNotFit(_) => RejectionCode::BookingsAffected,
            Cause::RestoreMalformed(())
            | Cause::TooManyDepartedStops(_)
            | Cause::MayHaveRun(())
            | Cause::InvalidPatch(_)
            | Cause::TooManyOtherZones(())
            | Cause::InvalidBlock(())
            | Cause::ResetsRules(_) => RejectionCode::InvalidArgument,
            Cause::Unseated(())
            | Cause::DisplacedFirst(())
            | Cause::NoPlaces(())
            | Cause::SeatsOfDisplaced(())
            | Cause::SharesIntoQuota(())
            | Cause::ExchangeTooLarge(())
            | Cause::SharesPlaces(()) => RejectionCode::NotSupported,
        };
        let rejection = Rejection { code: code.into(), cause: Some(cause), ..Rejection::default() };
        debug_assert!(
            Rejection::decode(&*rejection.encode_to_vec()).is_ok_and(|read| read == rejection),
            "the tag of the cause is not listed on `Rejection::cause`"
        );
        rejection.into()
    }
}

impl From<Rejection> for Refusal {
    fn from(rejection: Rejection) -> Self {
        Self::Rejected(Box::new(rejection))
    }
}

/// The kind of a [`Rejection`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, prost::Enumeration)]
#[non_exhaustive]
pub enum RejectionCode {
    /// The command is malformed. Correct it.
    InvalidArgument = 0,
    /// The update would make the trip invalid or exceed a limit. Correct it.
    InvalidTrip = 1,
    /// The seat is restricted. State the entitlement or choose another seat.
    NotEntitled = 2,
    /// The channel is unknown or does not sell the seat. Choose another, or wait for the release.
    WrongChannel = 3,
    /// Holds, bookings or blocks would be lost. End them first, or force the command.
    BookingsAffected = 4,
    /// The trip has changed. Read it again.
    VersionMismatch = 5,
    /// The waitlist has reached its limit. Try again later.
    WaitlistFull = 6,
    /// The named stops do not identify one ride. Correct them, or give the legs.
    InvalidLegs = 7,
    /// The fare class is sold out, outside its window or not sold in the zone. Take the next one.
    ClassClosed = 8,
    /// The trip has no such fare class. Correct the name.
    UnknownClass = 9,
    /// The choice divides a unit or isolates a seat. Take the alternatives.
    SelectionRule = 10,
    /// The command does not apply to this kind of hold, or its features cannot be combined.
    NotSupported = 11,
    /// A bundle is being confirmed, or the sale is paused. The refusal is not recorded: retry with
    /// the same id.
    Pinned = 12,
    /// An update has changed what the command's names mean. Read the trip and choose again. The
    /// refusal is not recorded, so the id can be used again.
    NamesChanged = 13,
    /// The ride is off sale until its suspension is resumed.
    Suspended = 14,
}

/// Fences of current seat owners: at most [`super::limits::MAX_WINNERS`].
pub type Winners = InlineVec<Fence, 3>;

/// A seat that does not exist.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SeatRef {
    /// Asked for by number.
    Number(SeatNo),
    /// Asked for by name.
    Name(Box<str>),
}

/// Details of a seat conflict.
#[derive(Clone, Debug, PartialEq)]
pub struct Taken {
    /// Conflicts ordered by seat and leg: at most [`super::limits::MAX_BLOCKING`].
    pub blocking: InlineVec<Blocking, 2>,
    /// Earliest expiry of a conflicting hold; `None` if all conflicts are bookings or blocks.
    pub retry_at: Option<Timestamp>,
    /// Free seats nearby, in the same zone and on the same legs, nearest first: at most
    /// [`super::limits::ALTERNATIVES`].
    pub alternatives: InlineVec<SeatNo, 5>,
}

/// A seat that is not free.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Blocking {
    /// The seat.
    pub seat: SeatNo,
    /// The legs on which its owner has it.
    pub legs: Legs,
    /// The occupancy class.
    pub state: Class,
}

impl Default for Blocking {
    /// A filler for lists: the first seat on the first leg.
    fn default() -> Self {
        let legs = Legs::new(0, 1).expect("0 is smaller than 1");
        Self { seat: SeatNo::default(), legs, state: Class::default() }
    }
}

/// The occupancy class of a place. The discriminant indexes the counters.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub enum Class {
    /// A hold.
    #[default]
    Held,
    /// A hold that waits for its payment.
    Paying,
    /// A booking.
    Sold,
    /// A block.
    Blocked,
}

/// What is wrong with a batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BatchFault {
    /// It has no command, or more than [`super::limits::MAX_BATCH`].
    Size {
        /// How many commands it has.
        commands: u32,
    },
    /// It contains a command that cannot be batched: open, expire or another batch.
    NotAllowed {
        /// The command's place, counted from 0.
        place: u16,
    },
    /// Two commands have the same id, or one has the id of the batch.
    DuplicateId {
        /// The later command's place, counted from 0.
        place: u16,
    },
}

impl Refusal {
    /// The code of a [`Refusal::Rejected`], also in a batch.
    pub fn rejection_code(&self) -> Option<RejectionCode> {
        match self {
            Self::Rejected(rejection) => Some(rejection.code()),
            Self::InBatch { refusal, .. } => refusal.rejection_code(),
            _ => None,
        }
    }

    /// Whether the refusal depends on counters, which are stale until due holds are swept.
    pub(crate) fn rests_on_counts(&self) -> bool {
        match self {
            Self::MaxPerBuyerExceeded { .. }
            | Self::InsufficientStock { .. }
            | Self::NotAdjacent { .. }
            | Self::Rejected(_) => true,
            Self::InBatch { refusal, .. } => refusal.rests_on_counts(),
            _ => false,
        }
    }
}

impl From<LayoutFault> for Refusal {
    fn from(fault: LayoutFault) -> Self {
        Self::InvalidLayout(Box::new(fault))
    }
}

impl From<TripFault> for Refusal {
    fn from(fault: TripFault) -> Self {
        Self::InvalidTrip(fault)
    }
}
