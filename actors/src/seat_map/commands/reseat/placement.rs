//! The result of reseating for one record.

use proto::ids::Legs;

use crate::seat_map::model::{Places, Record};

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
    /// It keeps its seats, but their names, zones or restrictions change, or its ride is shortened.
    SameSeats,
    /// It gets other places or another ride.
    Reseated,
    /// Its ride is over, and it loses its places. See `past.rs`.
    Unseated,
    /// An earlier update has unseated it.
    StaysUnseated,
}

impl Placement {
    /// Whether the plan lists it as a move, and the feed as a swap.
    pub(crate) fn is_move(&self) -> bool {
        !matches!(self.movement, Movement::None | Movement::StaysUnseated)
    }

    /// The placement of a record that occupies nothing after the update.
    pub(crate) fn unseated(record: &Record, legs: Legs) -> Self {
        let movement =
            if record.is_unseated() { Movement::StaysUnseated } else { Movement::Unseated };
        Self { places: Places::none(), legs, movement }
    }

    pub(crate) fn is_unseated(&self) -> bool {
        matches!(self.movement, Movement::Unseated | Movement::StaysUnseated)
    }

    /// Whether the record is a segment that its split booking no longer needs.
    pub(crate) fn is_joined(&self) -> bool {
        self.places.count() == 0 && !self.is_unseated()
    }
}

/// A record's slot, and its placement or why it has none.
pub(crate) type Placed = (u32, Result<Placement, &'static str>);
