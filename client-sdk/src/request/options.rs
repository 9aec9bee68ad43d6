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
    /// Sets the caller's order number, which `get_hold` returns. At most 128 bytes.
    #[must_use]
    pub fn reference(mut self, reference: impl Into<String>) -> Self {
        match &mut self.command {
            Command::Hold(hold) => hold.reference = reference.into(),
            Command::HoldBest(hold) => hold.reference = reference.into(),
            Command::HoldQuantity(hold) => hold.reference = reference.into(),
            _ => unreachable!("built only from holds"),
        }
        self
    }

    /// Takes the places from a sales channel's allocation.
    #[must_use]
    pub fn channel(mut self, channel: impl Into<String>) -> Self {
        match &mut self.command {
            Command::Hold(hold) => hold.channel = channel.into(),
            Command::HoldBest(hold) => hold.channel = channel.into(),
            Command::HoldQuantity(hold) => hold.channel = channel.into(),
            _ => unreachable!("built only from holds"),
        }
        self
    }

    /// States the restricted seats that the buyer may take, as a mask from
    /// [`crate::attribute_bits`]. Has no effect on general admission.
    #[must_use]
    pub fn entitlements(mut self, entitlements: u32) -> Self {
        match &mut self.command {
            Command::Hold(hold) => hold.entitlements = entitlements,
            Command::HoldBest(hold) => hold.entitlements = entitlements,
            _ => {}
        }
        self
    }

    /// The seats requested by name.
    pub(crate) fn seats(&self) -> Vec<String> {
        if let Command::Hold(hold) = &self.command { hold.seats.clone() } else { Vec::new() }
    }
}

macro_rules! from_holds {
    ($($name:ident),+) => {$(
        impl $name {
            /// See [`HoldWith::reference`].
            #[must_use]
            pub fn reference(self, reference: impl Into<String>) -> HoldWith {
                HoldWith::from(self).reference(reference)
            }

            /// See [`HoldWith::channel`].
            #[must_use]
            pub fn channel(self, channel: impl Into<String>) -> HoldWith {
                HoldWith::from(self).channel(channel)
            }

            /// See [`HoldWith::entitlements`].
            #[must_use]
            pub fn entitlements(self, entitlements: u32) -> HoldWith {
                HoldWith::from(self).entitlements(entitlements)
            }
        }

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
