//! Requests that block seats or change the sale state.

use proto::ids::{CommandId, Legs, TripId};
use proto::pb;
pub use proto::pb::SaleAction;
use proto::pb::pipeline_command::Command;

use super::{Request, command_bytes, strings, wire_legs};
use crate::request::id::new_command_id;

/// Withdraws free seats from sale.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Block {
    /// The trip.
    pub trip: TripId,
    /// The idempotency key, which becomes the block's id.
    pub id: CommandId,
    /// Names of the seats.
    pub seats: Vec<String>,
    /// A general-admission zone, used with `quantity` instead of `seats`.
    pub zone: String,
    /// The number of places to block in `zone`.
    pub quantity: u32,
    /// The legs, or `None` for the whole trip.
    pub legs: Option<Legs>,
    /// A human-readable reason.
    pub reason: String,
}

/// Puts blocked seats back on sale.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Unblock {
    /// The trip.
    pub trip: TripId,
    /// The id of the [`Block`] request.
    pub block: CommandId,
    /// The idempotency key.
    pub id: CommandId,
    /// Seats to unblock. If empty and `quantity` is 0, removes the whole block.
    pub seats: Vec<String>,
    /// General-admission places to unblock.
    pub quantity: u32,
}

/// Pauses, resumes or closes the sale of a trip.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SetSale {
    /// The trip.
    pub trip: TripId,
    /// The idempotency key.
    pub id: CommandId,
    /// The change to apply.
    pub action: SaleAction,
}

impl Block {
    /// Blocks named seats.
    #[must_use]
    pub fn seats(trip: &TripId, seats: impl IntoIterator<Item = impl Into<String>>) -> Self {
        Self {
            trip: trip.clone(),
            id: new_command_id(),
            seats: strings(seats),
            zone: String::new(),
            quantity: 0,
            legs: None,
            reason: String::new(),
        }
    }

    /// Blocks places of a general-admission zone.
    #[must_use]
    pub fn quantity(trip: &TripId, zone: impl Into<String>, quantity: u32) -> Self {
        Self { zone: zone.into(), quantity, ..Self::seats(trip, [""; 0]) }
    }

    /// Sets the reason.
    #[must_use]
    pub fn reason(mut self, reason: impl Into<String>) -> Self {
        self.reason = reason.into();
        self
    }
}

impl Unblock {
    /// Removes the whole block.
    #[must_use]
    pub fn all(trip: &TripId, block: CommandId) -> Self {
        Self { trip: trip.clone(), block, id: new_command_id(), seats: Vec::new(), quantity: 0 }
    }
}

impl SetSale {
    /// Pauses, resumes or closes the sale.
    #[must_use]
    pub fn new(trip: &TripId, action: SaleAction) -> Self {
        Self { trip: trip.clone(), id: new_command_id(), action }
    }
}

impl Request for Block {
    fn trip(&self) -> &TripId {
        &self.trip
    }

    fn into_command(self) -> Command {
        Command::Block(pb::BlockRequest {
            trip_id: self.trip.as_str().to_owned(),
            command_id: command_bytes(self.id),
            seats: self.seats,
            zone: self.zone,
            quantity: self.quantity,
            legs: wire_legs(self.legs),
            reason: self.reason,
        })
    }
}

impl Request for Unblock {
    fn trip(&self) -> &TripId {
        &self.trip
    }

    fn into_command(self) -> Command {
        Command::Unblock(pb::UnblockRequest {
            trip_id: self.trip.as_str().to_owned(),
            block_id: command_bytes(self.block),
            command_id: command_bytes(self.id),
            seats: self.seats,
            quantity: self.quantity,
        })
    }
}

impl Request for SetSale {
    fn trip(&self) -> &TripId {
        &self.trip
    }

    fn into_command(self) -> Command {
        Command::SetSale(pb::SetSaleRequest {
            trip_id: self.trip.as_str().to_owned(),
            command_id: command_bytes(self.id),
            action: self.action.into(),
        })
    }
}
