//! Optional fields that every kind of hold accepts.

use proto::ids::{HoldId, TripId};
use proto::pb::pipeline_command::Command;

use super::{Hold, HoldBest, HoldQuantity, Request};

/// A hold of any kind with optional fields. Send it with [`hold_with`](crate::Client::hold_with).
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct HoldWith {
    pub(crate) trip: TripId,
    pub(crate) id: HoldId,
    command: Command,
}

impl HoldWith {
    /// The seats requested by name.
    pub(crate) fn seats(&self) -> Vec<String> {
        if let Command::Hold(hold) = &self.command { hold.seats.clone() } else { Vec::new() }
    }
}

macro_rules! from_holds {
    ($($name:ident),+) => {$(
        impl From<$name> for HoldWith {
            fn from(hold: $name) -> Self {
                Self { trip: hold.trip.clone(), id: hold.id, command: hold.into_command() }
            }
        }
    )+};
}

from_holds!(Hold, HoldBest, HoldQuantity);

impl Request for HoldWith {
    fn trip(&self) -> &TripId {
        &self.trip
    }

    fn into_command(self) -> Command {
        self.command
    }
}
