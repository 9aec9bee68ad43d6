//! The result of reseating for one record.

use proto::ids::Legs;

use crate::seat_map::model::Places;

/// A record's places and legs in the new numbering.
pub(crate) struct Placement {
    pub(crate) places: Places,
    pub(crate) legs: Legs,
    /// Whether more than the numbering has changed.
    pub(crate) moved: bool,
    /// Whether it has the same seats and ride, whatever their names and zones.
    pub(crate) same_seats: bool,
}

impl Placement {
    /// Whether the record is a segment that its split booking no longer needs.
    pub(crate) fn is_joined(&self) -> bool {
        self.places.count() == 0
    }
}

/// A record's slot, and its placement or why it has none.
pub(crate) type Placed = (u32, Result<Placement, &'static str>);
