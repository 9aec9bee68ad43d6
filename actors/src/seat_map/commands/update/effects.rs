//! The effects of an update that its plan lists, apart from the moves.

use proto::ids::{HoldId, SeatNo, Timestamp};

use crate::seat_map::model::{FareClass, WaitlistEntry};

/// What an update does to a channel or block.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct AllocationChange {
    /// The name of the channel; empty for a block.
    pub channel: String,
    /// The id of the block.
    pub block: Option<HoldId>,
    /// The number of places before the update.
    pub places: u32,
    /// The number of places after it.
    pub new_places: u32,
    /// The names of the seats after it.
    pub new_seats: Vec<String>,
    /// The zone of a quota after it.
    pub new_zone: String,
}

impl AllocationChange {
    /// Whether it loses places, so that the update must be forced.
    pub fn shrinks(&self) -> bool {
        self.new_places < self.places
    }
}

/// What an update does to the entry of a fare class.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ClassChange {
    /// The entry before the update.
    pub old: FareClass,
    /// The entry after it; `None` if it ends with its zone.
    pub new: Option<FareClass>,
    /// Whether it ends, or loses a limit or its window in a merge. False before cluster version 5.
    pub needs_force: bool,
}

/// A party whose new seats break the rule that tables and compartments are sold whole.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct UnitChange {
    /// The hold or booking.
    pub hold: HoldId,
    /// Whether it had a unit to itself, and gets open or shared seats instead.
    pub needs_force: bool,
    /// The free seats of its new units, which cannot be sold on its legs.
    pub unsellable: Vec<SeatNo>,
}

/// A party that leaves the waitlist with an update.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct WaitlistChange<'a> {
    /// Its present entry.
    pub entry: &'a WaitlistEntry,
    /// Why it is dropped; `None` if it gets an offer.
    pub drop_reason: Option<&'static str>,
    /// Whether the trip could still serve it. False before cluster version 5.
    pub needs_force: bool,
}

/// The times of a ride before and after an update: expected ones if known, else planned ones.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Retiming {
    /// The hold or booking.
    pub hold: HoldId,
    /// The old and the new departure.
    pub departure: [Option<Timestamp>; 2],
    /// The old and the new arrival.
    pub arrival: [Option<Timestamp>; 2],
}
