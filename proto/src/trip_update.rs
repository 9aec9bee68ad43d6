//! Builds the parts of a `TripUpdate` that need cluster version 8.

use bytes::Bytes;

use crate::ids::CommandId;
use crate::pb::{NewBlock, StopPatch, Suspension, TripUpdate, ZoneMapping};

impl TripUpdate {
    /// Adds a change of one stop.
    #[must_use]
    pub fn with_stop_patch(mut self, patch: StopPatch) -> Self {
        self.stop_patches.push(patch);
        self
    }

    /// Blocks places, also sold ones.
    #[must_use]
    pub fn with_block(mut self, block: NewBlock) -> Self {
        self.block = Some(block);
        self
    }

    /// Adds a block to lift.
    #[must_use]
    pub fn with_unblock(mut self, block: CommandId) -> Self {
        self.unblock.push(Bytes::copy_from_slice(block.as_bytes()));
        self
    }

    /// Lets the bookings that were sold one zone, and lack a place, use another. An empty `sold`
    /// stands for any zone. Earlier calls are preferred.
    #[must_use]
    pub fn with_other_zone(mut self, sold: impl Into<String>, allowed: impl Into<String>) -> Self {
        self.other_zones.push(ZoneMapping { old_zone: sold.into(), new_zone: allowed.into() });
        self
    }

    /// Takes the trip or some rides off sale, in place of the owner's present suspension.
    #[must_use]
    pub fn with_suspension(mut self, suspension: Suspension) -> Self {
        self.suspend.push(suspension);
        self
    }

    /// Ends the owner's suspension, if it has one.
    #[must_use]
    pub fn with_resume(mut self, owner: impl Into<String>) -> Self {
        self.resume.push(owner.into());
        self
    }

    /// Whether it has one of these parts, which a node of 0.5.0 would ignore.
    pub(crate) fn has_patches(&self) -> bool {
        !self.stop_patches.is_empty()
            || self.block.is_some()
            || !self.unblock.is_empty()
            || !self.other_zones.is_empty()
            || !self.suspend.is_empty()
            || !self.resume.is_empty()
    }
}

impl Suspension {
    /// A suspension of all rides.
    #[must_use]
    pub fn new(owner: impl Into<String>, reason: impl Into<String>) -> Self {
        Self { owner: owner.into(), reason: reason.into(), stops: Vec::new() }
    }

    /// Limits it to the rides that board or alight at these stop indexes.
    #[must_use]
    pub fn at_stops(mut self, stops: impl IntoIterator<Item = u32>) -> Self {
        self.stops = stops.into_iter().collect();
        self
    }
}

impl StopPatch {
    /// A patch that changes nothing yet, for the stop with this id, station or name.
    #[must_use]
    pub fn of(stop: impl Into<String>) -> Self {
        Self { stop: stop.into(), ..Self::default() }
    }
}

impl NewBlock {
    /// A block of seats on all remaining legs.
    #[must_use]
    pub fn of_seats(seats: impl IntoIterator<Item = impl Into<String>>) -> Self {
        Self { seats: seats.into_iter().map(Into::into).collect(), ..Self::default() }
    }

    /// A block of general-admission places on all remaining legs.
    #[must_use]
    pub fn of_zone(zone: impl Into<String>, quantity: u32) -> Self {
        Self { zone: zone.into(), quantity, ..Self::default() }
    }
}
