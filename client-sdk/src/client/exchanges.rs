//! Exchanges bookings for other places: those of one buyer, or all of a trip.

use std::time::Duration;

use proto::ids::TripId;
use proto::methods::Method;
use proto::pb::{self, Code};

use crate::client::Client;
use crate::client::bundles::{bundles, outcome, present};
use crate::client::operation::Operation;
use crate::error::Error;
use crate::reply::outcome::Outcome;
use crate::request::{Exchange, lead_trip};

/// The least time that [`Client::rebook`] waits, since one call moves thousands of bookings.
pub const REBOOK_TIMEOUT: Duration = Duration::from_secs(60);

impl Client {
    /// Holds places that replace bookings. Continue as with any bundle: the old bookings stay valid
    /// until [`Client::confirm_bundle`], and [`Client::release_bundle`] leaves them as they are.
    pub async fn hold_exchange(&self, request: Exchange) -> Result<pb::Bundle, Error> {
        self.send(request.confirm(false)).await?.into_current()
    }

    /// Books the new places and cancels the old ones in one call, or does neither. Issue the
    /// tickets from the result. After [`Error::Unknown`], send the same request again.
    pub async fn exchange(&self, request: Exchange) -> Result<pb::Bundle, Error> {
        self.send(request.confirm(true)).await?.into_current()
    }

    /// Exchanges bookings of a trip for places on other trips. Check each booking's `left` in the
    /// result, and call again if some are `remaining`.
    ///
    /// The call has no id, so the client does not send it twice. After any error, each booking has
    /// moved completely or not at all, and calling again moves the others. It waits for the
    /// client's deadline or [`REBOOK_TIMEOUT`], whichever is longer.
    pub async fn rebook(&self, request: pb::RebookRequest) -> Result<pb::RebookResponse, Error> {
        let shard = self.shard_of(&TripId::new(&request.trip_id)?);
        let timeout = REBOOK_TIMEOUT.max(self.options().deadline);
        let call = self.call_to(Method::Rebook, shard).slow(timeout / 2).with_deadline(timeout);
        let send = |channel, request| async move { bundles(channel).rebook(request).await };
        self.shared.rpc(call, request, send).await
    }
}

impl Operation for Exchange {
    type Output = pb::Bundle;

    async fn run(self, client: &Client) -> Result<Outcome<pb::Bundle>, Error> {
        let client = client.asking_final_refusal(self.final_refusal);
        let shard = client.preferred_shard(lead_trip(&self.parts).as_ref());
        let call = client.call_to(Method::HoldExchange, shard).slow(client.long_attempt_timeout());
        // As for any confirm, this code tells the caller that the new booking stands.
        let if_changed = if self.confirm { Code::HoldConfirmed } else { Code::HoldFenced };
        let id = Some(self.id.into());
        let send = |channel, request| async move { bundles(channel).hold_exchange(request).await };
        let reply = client.shared.tracked_rpc(call, id, self.into_request()?, send).await?;
        let exchange = outcome(present(reply.bundle)?, reply.replayed, reply.superseded);
        Ok(exchange.promising(if_changed, None))
    }
}
