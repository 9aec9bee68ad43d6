//! Atomic batches.

use std::collections::BTreeMap;

use aws_lc_rs::digest::{SHA256, digest};
use bytes::Bytes;
use proto::ids::{CommandId, TripId};
use proto::pb;
use proto::pb::pipeline_command::Command;

use super::{
    BeginPayment, Block, BlockWith, CancelWith, Confirm, Extend, HoldWith, IfRevision, Release,
    Request, SetSale, Swap, SwapWith, Unblock, UnblockWith, command_bytes,
};
use crate::request::id::new_command_id;

/// Executes several commands on one trip atomically.
///
/// Replies are in command order. The batch is rejected if a command names a different trip.
///
/// A retry must have the same ids in all its commands: resend a clone, or use
/// [`Batch::derive_ids`].
#[derive(Clone, Debug, PartialEq)]
pub struct Batch {
    /// The trip.
    pub trip: TripId,
    /// The idempotency key of the whole batch.
    pub id: CommandId,
    commands: Vec<pb::PipelineCommand>,
}

macro_rules! batch_commands {
    ($($method:ident($given:ty) $request:ty, $what:literal;)*) => {
        impl Batch {
            $(
                #[doc = concat!("Adds a command that ", $what, ".")]
                #[must_use]
                pub fn $method(self, request: $given) -> Self {
                    self.add::<$request>(request.into())
                }
            )*
        }
    };
}

batch_commands! {
    hold(impl Into<HoldWith>) HoldWith, "holds specific seats";
    hold_best(impl Into<HoldWith>) HoldWith, "holds seats chosen by the server";
    hold_quantity(impl Into<HoldWith>) HoldWith, "holds places of a zone";
    hold_with(HoldWith) HoldWith, "holds places, with optional fields";
    extend(Extend) Extend, "extends a hold";
    begin_payment(BeginPayment) BeginPayment, "starts a payment";
    confirm(Confirm) Confirm, "turns a hold into a booking";
    release(Release) Release, "releases a hold";
    extend_if(IfRevision<Extend>) IfRevision<Extend>, "extends an unchanged hold";
    begin_payment_if(IfRevision<BeginPayment>) IfRevision<BeginPayment>, "pays an unchanged hold";
    confirm_if(IfRevision<Confirm>) IfRevision<Confirm>, "confirms an unchanged hold";
    release_if(IfRevision<Release>) IfRevision<Release>, "releases an unchanged hold";
    cancel(impl Into<CancelWith>) CancelWith, "cancels all or part of a booking";
    swap(Swap) SwapWith, "exchanges seats";
    swap_with(SwapWith) SwapWith, "exchanges seats, with optional fields";
    block(Block) BlockWith, "withdraws seats from sale";
    block_with(BlockWith) BlockWith, "withdraws seats from sale, with optional fields";
    unblock(Unblock) UnblockWith, "puts seats back on sale";
    unblock_with(UnblockWith) UnblockWith, "puts seats back on sale, with optional fields";
    set_sale(SetSale) SetSale, "pauses, resumes or closes the sale";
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

    /// Sets the batch's id, and replaces the ids of the commands added so far with
    /// [`Batch::derived_id`]. Building the same batch again is then a retry.
    ///
    /// This includes the ids of new holds and blocks, also where later commands refer to them.
    #[must_use]
    pub fn derive_ids(mut self, id: CommandId) -> Self {
        self.id = id;
        let mut replaced = BTreeMap::<Bytes, Bytes>::new();
        let commands = self.commands.iter_mut().filter_map(|part| part.command.as_mut());
        for (index, (own, target)) in commands.filter_map(Command::ids_mut).enumerate() {
            if let Some(target) = target
                && let Some(derived) = replaced.get(&*target)
            {
                target.clone_from(derived);
            }
            // The node derives the ids that are left out.
            if !own.is_empty() {
                let derived = command_bytes(Self::derived_id(id, index));
                replaced.insert(std::mem::replace(own, derived.clone()), derived);
            }
        }
        self
    }

    /// The id that [`Batch::derive_ids`] gives to the command at `index`. It is the same in all
    /// SDKs and releases: a UUIDv8 from the SHA-256 of `BATCH/INDEX`.
    #[must_use]
    pub fn derived_id(batch: CommandId, index: usize) -> CommandId {
        let hash = digest(&SHA256, format!("{batch}/{index}").as_bytes());
        let mut id: [u8; 16] = *hash.as_ref().first_chunk().expect("the hash has 32 bytes");
        id[6] = (id[6] & 0x0f) | 0x80;
        id[8] = (id[8] & 0x3f) | 0x80;
        CommandId::new(id).expect("the version bits are never zero")
    }

    fn add<R: Request>(mut self, request: R) -> Self {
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn derived_ids_are_those_of_the_other_sdks() {
        let batch = "00000000-0000-0000-0000-000000000001".parse().unwrap();
        assert_eq!(Batch::derived_id(batch, 2).to_string(), "1c62ebb8-b42d-829c-9f42-563c2cebd6a3");
    }
}
