//! One client method per command. Each refuses a replayed result whose places are gone.

use proto::ids::TripId;
use proto::pb::pipeline_command::Command;
use proto::pb::pipeline_reply::Reply;

use crate::client::Client;
use crate::error::Error;
use crate::reply::{
    Batched, Blocked, Booked, Confirmed, Done, Extended, Held, PaymentBegun, Reduced, Swapped,
};
use crate::request::{
    Batch, BeginPayment, Block, BlockWith, CancelWith, Confirm, Extend, HoldWith, IfRevision,
    Release, SetSale, Swap, SwapWith, Unblock, UnblockWith,
};

impl Client {
    /// Sends a command in its wire form to the leader of `trip`, with the same pipelining and
    /// retries as the typed methods. Meant for gateways that translate another protocol.
    pub async fn execute(&self, trip: &TripId, command: &Command) -> Result<Reply, Error> {
        self.execute_outcome(trip, command).await?.into_current()
    }

    /// Holds places atomically. Accepts every kind of hold, with or without optional fields.
    pub async fn hold(&self, request: impl Into<HoldWith>) -> Result<Held, Error> {
        self.send(request.into()).await?.into_current()
    }

    /// Holds seats chosen by the server.
    pub async fn hold_best(&self, request: impl Into<HoldWith>) -> Result<Held, Error> {
        self.send(request.into()).await?.into_current()
    }

    /// Holds places in a general-admission zone.
    pub async fn hold_quantity(&self, request: impl Into<HoldWith>) -> Result<Held, Error> {
        self.send(request.into()).await?.into_current()
    }

    /// Sends a hold of any kind with optional fields.
    pub async fn hold_with(&self, request: HoldWith) -> Result<Held, Error> {
        self.send(request).await?.into_current()
    }

    /// Extends a hold's TTL.
    pub async fn extend(&self, request: Extend) -> Result<Extended, Error> {
        self.send(request).await?.into_current()
    }

    /// Keeps a hold from expiring until the payment window ends.
    ///
    /// Each call with a [`Held`] starts a new payment. To retry a payment, build a [`BeginPayment`]
    /// and reuse it.
    pub async fn begin_payment(
        &self,
        request: impl Into<BeginPayment>,
    ) -> Result<PaymentBegun, Error> {
        self.send(request.into()).await?.into_current()
    }

    /// Confirms a hold and returns its present places, which a vehicle swap may have changed.
    pub async fn book(&self, held: &Held) -> Result<Booked, Error> {
        let outcome = self.send(Confirm::from(held)).await?.check()?;
        let moved = outcome.moved();
        let places = outcome.places.map(|places| *places);
        let seats = places.as_ref().map_or(&held.seats, |places| &places.seats).clone();
        Ok(Booked { seats, moved, places, confirmed: outcome.value })
    }

    /// Turns a hold into a booking, without returning its places. To issue a ticket, use
    /// [`Client::book`], or [`Client::send`] and [`Outcome::places`](crate::Outcome::places).
    pub async fn confirm(&self, request: impl Into<Confirm>) -> Result<Confirmed, Error> {
        self.send(request.into()).await?.into_current()
    }

    /// Releases a hold and frees its seats.
    pub async fn release(&self, request: impl Into<Release>) -> Result<Done, Error> {
        self.send(request.into()).await?.into_current()
    }

    /// Like [`Client::extend`], for a hold that must have a given revision.
    pub async fn extend_if(&self, request: IfRevision<Extend>) -> Result<Extended, Error> {
        self.send(request).await?.into_current()
    }

    /// Like [`Client::begin_payment`], for a hold that must have a given revision.
    pub async fn begin_payment_if(
        &self,
        request: IfRevision<BeginPayment>,
    ) -> Result<PaymentBegun, Error> {
        self.send(request).await?.into_current()
    }

    /// Like [`Client::confirm`], for a hold that must have a given revision.
    pub async fn confirm_if(&self, request: IfRevision<Confirm>) -> Result<Confirmed, Error> {
        self.send(request).await?.into_current()
    }

    /// Like [`Client::release`], for a hold that must have a given revision.
    pub async fn release_if(&self, request: IfRevision<Release>) -> Result<Done, Error> {
        self.send(request).await?.into_current()
    }

    /// Cancels all or part of a booking.
    pub async fn cancel(&self, request: impl Into<CancelWith>) -> Result<Reduced, Error> {
        self.send(request.into()).await?.into_current()
    }

    /// Atomically exchanges seats of a hold or booking.
    pub async fn swap(&self, request: Swap) -> Result<Swapped, Error> {
        self.send(request).await?.into_current()
    }

    /// Sends a swap with optional fields.
    pub async fn swap_with(&self, request: SwapWith) -> Result<Swapped, Error> {
        self.send(request).await?.into_current()
    }

    /// Withdraws free seats from sale.
    pub async fn block(&self, request: Block) -> Result<Blocked, Error> {
        self.send(request).await?.into_current()
    }

    /// Sends a block with optional fields.
    pub async fn block_with(&self, request: BlockWith) -> Result<Blocked, Error> {
        self.send(request).await?.into_current()
    }

    /// Puts blocked seats back on sale.
    pub async fn unblock(&self, request: Unblock) -> Result<Reduced, Error> {
        self.send(request).await?.into_current()
    }

    /// Sends an unblock with optional fields.
    pub async fn unblock_with(&self, request: UnblockWith) -> Result<Reduced, Error> {
        self.send(request).await?.into_current()
    }

    /// Pauses, resumes or closes the sale of a trip.
    pub async fn set_sale(&self, request: SetSale) -> Result<Done, Error> {
        self.send(request).await?.into_current()
    }

    /// Executes several commands on one trip atomically.
    pub async fn batch(&self, request: Batch) -> Result<Batched, Error> {
        self.send(request).await?.into_current()
    }
}
