//! One client method per command.

use proto::ids::{Fence, Timestamp, TripId};
use proto::pb;
use proto::pb::pipeline_command::Command;
use proto::pb::pipeline_reply::Reply;

use crate::client::Client;
use crate::error::Error;
use crate::reply::{
    Batched, Blocked, Confirmed, Done, Extended, Held, PaymentBegun, Reduced, Swapped, unexpected,
};
use crate::request::{
    Batch, BeginPayment, Block, Cancel, Confirm, Extend, Hold, HoldBest, HoldQuantity, HoldWith,
    Release, Request, SetSale, Swap, Unblock,
};
use crate::spans;

/// Sends a request and unwraps the expected reply variant.
macro_rules! answer {
    ($client:ident, $request:expr, $kind:ident) => {{
        let request = $request;
        let shard = $client.shared.topology.shard_of(request.trip());
        let command = request.into_command();
        match $client.shared.execute(shard, &command).await? {
            Reply::$kind(reply) => reply,
            other => return Err(unexpected(stringify!($kind), &other)),
        }
    }};
}

impl Client {
    /// Sends a command in its wire form to the leader of `trip`, with the same pipelining and
    /// retries as the typed methods. Meant for gateways that translate another protocol.
    pub async fn execute(&self, trip: &TripId, command: &Command) -> Result<Reply, Error> {
        self.shared.execute(self.shard_of(trip), command).await
    }

    /// Holds specific seats atomically.
    pub async fn hold(&self, request: Hold) -> Result<Held, Error> {
        self.hold_with(request.into()).await
    }

    /// Holds seats chosen by the server.
    pub async fn hold_best(&self, request: HoldBest) -> Result<Held, Error> {
        self.hold_with(request.into()).await
    }

    /// Holds places in a general-admission zone.
    pub async fn hold_quantity(&self, request: HoldQuantity) -> Result<Held, Error> {
        self.hold_with(request.into()).await
    }

    /// Sends a hold of any kind with optional fields.
    pub async fn hold_with(&self, request: HoldWith) -> Result<Held, Error> {
        let (trip, hold, seats) = (request.trip.clone(), request.id, request.seats());
        let span = spans::start_hold(|| self.shared.topology.shard_of(&trip), &trip, hold);
        let held = self.take_held(request).await;
        spans::record_outcome(&span, &held);
        Ok(Held::new(trip, hold, seats, held?))
    }

    async fn take_held(&self, request: impl Request) -> Result<pb::HoldResponse, Error> {
        Ok(answer!(self, request, Held))
    }

    /// Extends a hold's TTL.
    pub async fn extend(&self, request: Extend) -> Result<Extended, Error> {
        let reply = answer!(self, request, Extended);
        let expires_at = Timestamp::from_unix_ms(reply.expires_at_ms);
        Ok(Extended { expires_at, position: reply.position.into() })
    }

    /// Keeps a hold from expiring until the payment window ends.
    ///
    /// Each call with a [`Held`] starts a new payment. To retry a payment, build a [`BeginPayment`]
    /// and reuse it.
    pub async fn begin_payment(
        &self,
        request: impl Into<BeginPayment>,
    ) -> Result<PaymentBegun, Error> {
        let reply = answer!(self, request.into(), PaymentBegun);
        let pinned_until = Timestamp::from_unix_ms(reply.pinned_until_ms);
        Ok(PaymentBegun { pinned_until, position: reply.position.into() })
    }

    /// Turns a hold into a booking.
    pub async fn confirm(&self, request: impl Into<Confirm>) -> Result<Confirmed, Error> {
        let reply = answer!(self, request.into(), Confirmed);
        Ok(Confirmed {
            reacquired: reply.reacquired,
            fence: Fence::new(reply.fence),
            position: reply.position.into(),
        })
    }

    /// Releases a hold and frees its seats.
    pub async fn release(&self, request: impl Into<Release>) -> Result<Done, Error> {
        let reply = answer!(self, request.into(), Released);
        Ok(Done { position: reply.position.into() })
    }

    /// Cancels all or part of a booking.
    pub async fn cancel(&self, request: Cancel) -> Result<Reduced, Error> {
        let reply = answer!(self, request, Cancelled);
        Ok(Reduced { left: reply.left, position: reply.position.into() })
    }

    /// Atomically exchanges seats of a hold or booking.
    pub async fn swap(&self, request: Swap) -> Result<Swapped, Error> {
        let reply = answer!(self, request, Swapped);
        Ok(Swapped { fence: Fence::new(reply.fence), position: reply.position.into() })
    }

    /// Withdraws free seats from sale.
    pub async fn block(&self, request: Block) -> Result<Blocked, Error> {
        let block = request.id;
        let reply = answer!(self, request, Blocked);
        Ok(Blocked { block, position: reply.position.into() })
    }

    /// Puts blocked seats back on sale.
    pub async fn unblock(&self, request: Unblock) -> Result<Reduced, Error> {
        let reply = answer!(self, request, Unblocked);
        Ok(Reduced { left: reply.left, position: reply.position.into() })
    }

    /// Pauses, resumes or closes the sale of a trip.
    pub async fn set_sale(&self, request: SetSale) -> Result<Done, Error> {
        let reply = answer!(self, request, SaleSet);
        Ok(Done { position: reply.position.into() })
    }

    /// Executes several commands on one trip atomically.
    pub async fn batch(&self, request: Batch) -> Result<Batched, Error> {
        let reply = answer!(self, request, Batch);
        let replies = reply
            .replies
            .into_iter()
            .map(|reply| reply.reply.ok_or_else(|| Error::protocol("empty reply in a batch")));
        Ok(Batched { replies: replies.collect::<Result<_, _>>()?, position: reply.position.into() })
    }
}
