//! The arguments of each sale command.

use proto::ids::{BuyerId, Fence, HoldId};

use super::arguments::{Adjacent, Note, Part, Seats, Span, Stock, ZoneRef};
use super::attributes::Attributes;
use super::open::LatePolicy;

/// Expires one hold or all holds immediately.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ExpireNow {
    /// The hold, or `None` for all live holds.
    pub hold: Option<HoldId>,
}

/// Holds the named seats on the legs, all or none.
#[derive(Clone, Debug, PartialEq)]
pub struct Hold {
    /// The buyer.
    pub buyer: BuyerId,
    /// The seats, at least one, none twice.
    pub seats: Seats,
    /// The legs on which to hold them.
    pub legs: Span,
    /// Time to live in milliseconds; 0 takes the trip's default.
    pub ttl_ms: u64,
}

/// Holds the best available seats, as ranked in `commands/selection/choose.rs`.
#[derive(Clone, Debug, PartialEq)]
pub struct HoldBest {
    /// The buyer.
    pub buyer: BuyerId,
    /// How many seats: 1 to [`super::limits::MAX_BEST_QUANTITY`].
    pub quantity: u32,
    /// The zone, or `None` for the best numbered zone that fits. A party never spans zones.
    pub zone: Option<ZoneRef>,
    /// Attributes that every seat must have.
    pub required: Attributes,
    /// Attributes that are preferred.
    pub wanted: Attributes,
    /// Attributes that no seat may have.
    pub avoided: Attributes,
    /// Whether the seats must be side by side.
    pub adjacent: Adjacent,
    /// The legs on which to hold them.
    pub legs: Span,
    /// Time to live in milliseconds; 0 takes the trip's default.
    pub ttl_ms: u64,
}

/// Holds a quantity of general-admission places.
#[derive(Clone, Debug, PartialEq)]
pub struct HoldQuantity {
    /// The buyer.
    pub buyer: BuyerId,
    /// The zone; it must be general admission.
    pub zone: ZoneRef,
    /// How many places: at least 1.
    pub quantity: u32,
    /// The legs on which to hold them.
    pub legs: Span,
    /// Time to live in milliseconds; 0 takes the trip's default.
    pub ttl_ms: u64,
}

/// Extends a hold to `ttl_ms` from now, up to the trip's hold cap. Never shortens it.
#[derive(Clone, Debug, PartialEq)]
pub struct Extend {
    /// The hold.
    pub hold: HoldId,
    /// Time to live from now in milliseconds; 0 takes the trip's default.
    pub ttl_ms: u64,
}

/// Extends a hold to the end of a payment window, up to the trip's hold cap. Never shortens it.
#[derive(Clone, Debug, PartialEq)]
pub struct BeginPayment {
    /// The hold.
    pub hold: HoldId,
    /// Payment window from now in milliseconds; 0 takes the trip's longest.
    pub window_ms: u64,
}

/// Turns a hold into a booking.
#[derive(Clone, Debug, PartialEq)]
pub struct Confirm {
    /// The hold.
    pub hold: HoldId,
    /// The fencing number that the caller was granted; `None` skips the comparison.
    pub fence: Option<Fence>,
    /// What to do when the hold has expired; `None` takes the trip's policy.
    pub late: Option<LatePolicy>,
}

/// Gives a hold's seats back before it expires.
#[derive(Clone, Debug, PartialEq)]
pub struct Release {
    /// The hold.
    pub hold: HoldId,
}

/// Gives back seats of a booking.
#[derive(Clone, Debug, PartialEq)]
pub struct Cancel {
    /// The booking's hold id.
    pub hold: HoldId,
    /// Which of its seats.
    pub part: Part,
}

/// Gives seats of a hold or booking back and takes as many others on the same legs, in one step.
#[derive(Clone, Debug, PartialEq)]
pub struct Swap {
    /// The hold or booking.
    pub hold: HoldId,
    /// The fencing number that the caller was granted; `None` skips the comparison.
    pub fence: Option<Fence>,
    /// Seats to free. Each must belong to the hold.
    pub give: Seats,
    /// Seats to take, all free; as many as are given back.
    pub take: Seats,
}

/// Takes free seats out of sale. The command's id names the block.
#[derive(Clone, Debug, PartialEq)]
pub struct Block {
    /// What to take out of sale.
    pub stock: Stock,
    /// The legs covered.
    pub legs: Span,
    /// The reason for the block, shown in seat lookups.
    pub note: Note,
}

/// Puts seats of a block back on sale.
#[derive(Clone, Debug, PartialEq)]
pub struct Unblock {
    /// The id of the command that made the block.
    pub block: HoldId,
    /// Which of its seats.
    pub part: Part,
}
