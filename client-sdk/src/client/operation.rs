//! Sends any request and returns its original result with the replay status.

use std::borrow::Cow;

use proto::ids::{Fence, ShardId, Timestamp, TripId};
use proto::methods::{Class, Method};
use proto::pb::pipeline_command::Command;
use proto::pb::pipeline_reply::Reply;

use crate::client::Client;
use crate::error::Error;
use crate::reply::outcome::{Outcome, status};
use crate::reply::{
    Batched, Blocked, Confirmed, Done, Extended, Held, PaymentBegun, Reduced, Swapped, unexpected,
};
use crate::request::{
    Batch, BeginPayment, Block, BlockWith, Cancel, CancelWith, Confirm, Extend, Hold, HoldBest,
    HoldQuantity, HoldWith, IfRevision, Release, Request as _, SetSale, Swap, SwapWith, Unblock,
    UnblockWith,
};
use crate::retry::call::Call;
use crate::spans;

/// A request that [`Client::send`] accepts. Every type in [`crate::request`] is one.
pub trait Operation {
    /// The result of a successful request.
    type Output;

    #[doc(hidden)]
    fn run(
        self,
        client: &Client,
    ) -> impl Future<Output = Result<Outcome<Self::Output>, Error>> + Send;
}

impl Client {
    /// Sends a request and returns its original result, even if that is superseded. Call
    /// [`Outcome::check`] before promising its places to a buyer.
    pub async fn send<R: Operation>(&self, request: R) -> Result<Outcome<R::Output>, Error> {
        request.run(self).await
    }

    /// Like [`Client::send`], for a command in its wire form.
    pub async fn execute_outcome(
        &self,
        trip: &TripId,
        command: &Command,
    ) -> Result<Outcome<Reply>, Error> {
        let mut call = self.call_to(Method::Pipeline, self.shard_of(trip));
        if !self.hedges {
            call = call.slow(self.options().attempt_timeout);
        }
        let paid = self.guarded.add_payments(trip, command);
        let reply = std::pin::pin!(self.shared.execute(call, command));
        let result = super::polling::polling(self.poll_for, reply).await;
        if result.as_ref().is_err_and(|error| !error.may_have_executed()) {
            self.guarded.remove_payments(&paid);
        }
        let (reply, resent) = result?;
        let mut status = status(command, &reply);
        status.resent = resent;
        status.try_map(|()| Ok(reply))
    }

    /// Makes every command of this client and its later clones ask for a final refusal; see
    /// [`HoldWith::final_refusal`]. Meant for gateways, which send commands in their wire form.
    #[must_use]
    pub fn with_final_refusal(self, is_wanted: bool) -> Self {
        Self { final_refusal: is_wanted, ..self }
    }

    /// The client for a request that may ask for a final refusal itself.
    pub(super) fn asking_final_refusal(&self, is_wanted: bool) -> Cow<'_, Self> {
        if is_wanted {
            Cow::Owned(self.clone().with_final_refusal(true))
        } else {
            Cow::Borrowed(self)
        }
    }

    /// Starts a call with this client's settings.
    pub(super) fn call_to(&self, method: Method, shard: ShardId) -> Call {
        // A node stores refusals only under an id.
        let has_id = method.class() == Class::Id;
        Call::to(method, shard).with_final_refusal(self.final_refusal && has_id)
    }
}

/// Sends a request and unwraps the expected reply variant.
macro_rules! pipelined {
    ($client:ident, $request:ident, $kind:ident) => {{
        let trip = $request.trip().clone();
        $client.execute_outcome(&trip, &$request.into_command()).await.and_then(|outcome| {
            outcome.try_map(|reply| match reply {
                Reply::$kind(reply) => Ok(reply),
                other => Err(unexpected(stringify!($kind), &other)),
            })
        })
    }};
}

impl Operation for HoldWith {
    type Output = Held;

    async fn run(self, client: &Client) -> Result<Outcome<Held>, Error> {
        let trip = self.trip.clone();
        let hold = self.id;
        let seats = self.seats();
        // A caller that resends a guarded hold takes it over.
        client.guarded.end_settling(hold);
        let span = spans::start_hold(|| client.shard_of(&trip), &trip, hold);
        let client = client.asking_final_refusal(self.final_refusal);
        let held = pipelined!(client, self, Held);
        spans::record_outcome(&span, &held);
        held?.try_map(|held| Ok(Held::new(trip, hold, seats, held)))
    }
}

impl Operation for Hold {
    type Output = Held;

    async fn run(self, client: &Client) -> Result<Outcome<Held>, Error> {
        HoldWith::from(self).run(client).await
    }
}

impl Operation for HoldBest {
    type Output = Held;

    async fn run(self, client: &Client) -> Result<Outcome<Held>, Error> {
        HoldWith::from(self).run(client).await
    }
}

impl Operation for HoldQuantity {
    type Output = Held;

    async fn run(self, client: &Client) -> Result<Outcome<Held>, Error> {
        HoldWith::from(self).run(client).await
    }
}

impl Operation for Extend {
    type Output = Extended;

    async fn run(self, client: &Client) -> Result<Outcome<Extended>, Error> {
        self.if_revision(0).run(client).await
    }
}

impl Operation for IfRevision<Extend> {
    type Output = Extended;

    async fn run(self, client: &Client) -> Result<Outcome<Extended>, Error> {
        pipelined!(client, self, Extended)?.try_map(|reply| {
            Ok(Extended {
                expires_at: Timestamp::from_unix_ms(reply.expires_at_ms),
                position: reply.position.into(),
            })
        })
    }
}

impl Operation for BeginPayment {
    type Output = PaymentBegun;

    async fn run(self, client: &Client) -> Result<Outcome<PaymentBegun>, Error> {
        self.if_revision(0).run(client).await
    }
}

impl Operation for IfRevision<BeginPayment> {
    type Output = PaymentBegun;

    async fn run(self, client: &Client) -> Result<Outcome<PaymentBegun>, Error> {
        pipelined!(client, self, PaymentBegun)?.try_map(|reply| {
            Ok(PaymentBegun {
                pinned_until: Timestamp::from_unix_ms(reply.pinned_until_ms),
                position: reply.position.into(),
            })
        })
    }
}

impl Operation for Confirm {
    type Output = Confirmed;

    async fn run(self, client: &Client) -> Result<Outcome<Confirmed>, Error> {
        self.if_revision(0).run(client).await
    }
}

impl Operation for IfRevision<Confirm> {
    type Output = Confirmed;

    async fn run(self, client: &Client) -> Result<Outcome<Confirmed>, Error> {
        pipelined!(client, self, Confirmed)?.try_map(|reply| {
            Ok(Confirmed {
                reacquired: reply.reacquired,
                fence: Fence::new(reply.fence),
                position: reply.position.into(),
            })
        })
    }
}

impl Operation for Release {
    type Output = Done;

    async fn run(self, client: &Client) -> Result<Outcome<Done>, Error> {
        self.if_revision(0).run(client).await
    }
}

impl Operation for IfRevision<Release> {
    type Output = Done;

    async fn run(self, client: &Client) -> Result<Outcome<Done>, Error> {
        pipelined!(client, self, Released)?
            .try_map(|reply| Ok(Done { position: reply.position.into() }))
    }
}

impl Operation for Cancel {
    type Output = Reduced;

    async fn run(self, client: &Client) -> Result<Outcome<Reduced>, Error> {
        CancelWith::from(self).run(client).await
    }
}

impl Operation for CancelWith {
    type Output = Reduced;

    async fn run(self, client: &Client) -> Result<Outcome<Reduced>, Error> {
        self.cancel.check_selection()?;
        pipelined!(client, self, Cancelled)?
            .try_map(|reply| Ok(Reduced { left: reply.left, position: reply.position.into() }))
    }
}

impl Operation for Swap {
    type Output = Swapped;

    async fn run(self, client: &Client) -> Result<Outcome<Swapped>, Error> {
        SwapWith::from(self).run(client).await
    }
}

impl Operation for SwapWith {
    type Output = Swapped;

    async fn run(self, client: &Client) -> Result<Outcome<Swapped>, Error> {
        pipelined!(client, self, Swapped)?.try_map(|reply| {
            Ok(Swapped { fence: Fence::new(reply.fence), position: reply.position.into() })
        })
    }
}

impl Operation for Block {
    type Output = Blocked;

    async fn run(self, client: &Client) -> Result<Outcome<Blocked>, Error> {
        BlockWith::from(self).run(client).await
    }
}

impl Operation for BlockWith {
    type Output = Blocked;

    async fn run(self, client: &Client) -> Result<Outcome<Blocked>, Error> {
        let block = self.block.id;
        pipelined!(client, self, Blocked)?
            .try_map(|reply| Ok(Blocked { block, position: reply.position.into() }))
    }
}

impl Operation for Unblock {
    type Output = Reduced;

    async fn run(self, client: &Client) -> Result<Outcome<Reduced>, Error> {
        UnblockWith::from(self).run(client).await
    }
}

impl Operation for UnblockWith {
    type Output = Reduced;

    async fn run(self, client: &Client) -> Result<Outcome<Reduced>, Error> {
        pipelined!(client, self, Unblocked)?
            .try_map(|reply| Ok(Reduced { left: reply.left, position: reply.position.into() }))
    }
}

impl Operation for SetSale {
    type Output = Done;

    async fn run(self, client: &Client) -> Result<Outcome<Done>, Error> {
        pipelined!(client, self, SaleSet)?
            .try_map(|reply| Ok(Done { position: reply.position.into() }))
    }
}

impl Operation for Batch {
    type Output = Batched;

    async fn run(self, client: &Client) -> Result<Outcome<Batched>, Error> {
        pipelined!(client, self, Batch)?.try_map(|batch| {
            let replies: Option<_> = batch.replies.into_iter().map(|part| part.reply).collect();
            let replies = replies.ok_or_else(|| Error::protocol("empty reply in a batch"))?;
            Ok(Batched { replies, position: batch.position.into() })
        })
    }
}
