//! Atomic batches.

use proto::ids::{CommandId, TripId};
use proto::pb;
use proto::pb::pipeline_command::Command;

use super::{
    BeginPayment, Block, Cancel, Confirm, Extend, Hold, HoldBest, HoldQuantity, HoldWith, Release,
    Request, SetSale, Swap, Unblock, command_bytes,
};
use crate::request::id::new_command_id;

/// Executes several commands on one trip atomically.
///
/// Replies are in command order. The batch is rejected if a command names a different trip.
#[derive(Clone, Debug, PartialEq)]
pub struct Batch {
    /// The trip.
    pub trip: TripId,
    /// The idempotency key of the whole batch.
    pub id: CommandId,
    commands: Vec<pb::PipelineCommand>,
}

macro_rules! batch_commands {
    ($($method:ident $request:ident $what:literal;)*) => {
        impl Batch {
            $(
                #[doc = concat!("Adds a command that ", $what, ".")]
                #[must_use]
                pub fn $method(self, request: $request) -> Self {
                    self.add(request)
                }
            )*
        }
    };
}

batch_commands! {
    hold Hold "holds specific seats";
    hold_best HoldBest "holds seats chosen by the server";
    hold_quantity HoldQuantity "holds places of a zone";
    hold_with HoldWith "holds places, with optional fields";
    extend Extend "extends a hold";
    begin_payment BeginPayment "starts a payment";
    confirm Confirm "turns a hold into a booking";
    release Release "releases a hold";
    cancel Cancel "cancels all or part of a booking";
    swap Swap "exchanges seats";
    block Block "withdraws seats from sale";
    unblock Unblock "puts seats back on sale";
    set_sale SetSale "pauses, resumes or closes the sale";
}

impl Batch {
    /// Creates an empty batch.
    #[must_use]
    pub fn new(trip: &TripId) -> Self {
        Self { trip: trip.clone(), id: new_command_id(), commands: Vec::new() }
    }

    /// The number of commands.
    #[must_use]
    pub fn len(&self) -> usize {
        self.commands.len()
    }

    /// Whether the batch has no commands.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.commands.is_empty()
    }

    fn add(mut self, request: impl Request) -> Self {
        let tag = u32::try_from(self.commands.len()).unwrap_or(u32::MAX);
        let command = Some(request.into_command());
        self.commands.push(pb::PipelineCommand { tag, command, ..Default::default() });
        self
    }
}

impl Request for Batch {
    fn trip(&self) -> &TripId {
        &self.trip
    }

    fn into_command(self) -> Command {
        Command::Batch(pb::BatchRequest {
            trip_id: self.trip.as_str().to_owned(),
            command_id: command_bytes(self.id),
            commands: self.commands,
        })
    }
}
