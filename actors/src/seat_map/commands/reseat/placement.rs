//! The result of reseating for one record.

use proto::ids::Legs;

use crate::seat_map::model::Places;

/// A record's places and legs in the new numbering.
pub(crate) struct Placement {
    pub(crate) places: Places,
    pub(crate) legs: Legs,
    pub(crate) movement: Movement,
}

/// What a placement changes for the owner of a record.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Movement {
    /// At most the numbers of its seats, zone and stops change. The feed reports nothing.
    None,
    /// It keeps its seats and its ride, but their names, zones or restrictions change.
    SameSeats,
    /// It gets other places or another ride.
    Reseated,
}

impl Placement {
    /// Whether the plan lists it as a move, and the feed as a swap.
    pub(crate) fn is_move(&self) -> bool {
        self.movement != Movement::None
    }

    /// Whether the record is a segment that its split booking no longer needs.
    pub(crate) fn is_joined(&self) -> bool {
        self.places.count() == 0
    }
}

/// A record's slot, and its placement or why it has none.
pub(crate) type Placed = (u32, Result<Placement, &'static str>);
