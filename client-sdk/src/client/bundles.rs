//! Holds and confirms places on several trips, all or nothing.

use proto::ids::{CommandId, HoldId, ShardId, TripId};
use proto::limits::MAX_RESPONSE_BYTES;
use proto::methods::Method;
use proto::pb::bundles_client::BundlesClient;
use proto::pb::{self, Code, HoldState};

use crate::client::Client;
use crate::client::operation::Operation;
use crate::credentials::Channel;
use crate::error::Error;
use crate::reply::outcome::Outcome;
use crate::request::{
    Batch, BeginBundlePayment, CancelBundle, ConfirmBundle, ExtendBundle, HoldBundle,
    ReleaseBundle, hold_bytes, lead_trip,
};

/// Calls a `Bundles` method. Any node answers it, but the leader of `$trip` needs fewer hops.
macro_rules! call {
    ($client:ident, $rpc:ident, $method:ident, $trip:expr, $id:expr, $request:expr) => {{
        let call = $client.call_to(Method::$rpc, $client.preferred_shard($trip));
        let call = call.slow($client.long_attempt_timeout());
        let send = |channel, request| async move { bundles(channel).$method(request).await };
        $client.shared.tracked_rpc(call, $id, $request, send).await
    }};
}

impl Client {
    /// Holds places on every trip, or on none. [`Refusal::trip`](crate::Refusal) names the trip
    /// that refused.
    pub async fn hold_bundle(&self, request: HoldBundle) -> Result<pb::Bundle, Error> {
        self.send(request).await?.into_current()
    }

    /// Extends every part of a bundle.
    pub async fn extend_bundle(&self, request: ExtendBundle) -> Result<pb::Bundle, Error> {
        self.send(request).await?.into_current()
    }

    /// Keeps a bundle from expiring until the payment window ends.
    pub async fn begin_bundle_payment(
        &self,
        request: BeginBundlePayment,
    ) -> Result<pb::Bundle, Error> {
        self.send(request).await?.into_current()
    }

    /// Confirms every part of a bundle, or releases them all. Issue the tickets from the result.
    pub async fn confirm_bundle(&self, request: ConfirmBundle) -> Result<pb::Bundle, Error> {
        self.send(request).await?.into_current()
    }

    /// Releases a bundle that is not confirmed. Succeeds if it has already ended.
    pub async fn release_bundle(&self, request: ReleaseBundle) -> Result<pb::Bundle, Error> {
        self.send(request).await?.into_current()
    }

    /// Cancels the remaining parts of a confirmed bundle.
    pub async fn cancel_bundle(&self, request: CancelBundle) -> Result<pb::Bundle, Error> {
        self.send(request).await?.into_current()
    }

    /// Returns a bundle and its parts. `trip` is any of its trips.
    pub async fn get_bundle(&self, trip: &TripId, bundle: HoldId) -> Result<pb::Bundle, Error> {
        let request =
            pb::GetBundleRequest { trip_id: trip.to_string(), bundle_id: hold_bytes(bundle) };
        present(call!(self, GetBundle, get_bundle, Some(trip), None, request)?.bundle)
    }

    /// The shard whose leader gets a call that any node can answer.
    pub(super) fn preferred_shard(&self, trip: Option<&TripId>) -> ShardId {
        trip.map_or(ShardId::new(0), |trip| self.shard_of(trip))
    }
}

impl Operation for HoldBundle {
    type Output = pb::Bundle;

    async fn run(self, client: &Client) -> Result<Outcome<pb::Bundle>, Error> {
        let lead = lead_trip(&self.parts);
        let id = Some(self.id.into());
        let client = client.asking_final_refusal(self.final_refusal);
        held(call!(client, HoldBundle, hold_bundle, lead.as_ref(), id, self.into_request())?)
    }
}

impl Operation for ExtendBundle {
    type Output = pb::Bundle;

    async fn run(self, client: &Client) -> Result<Outcome<pb::Bundle>, Error> {
        let id = Some(self.id);
        promised(
            call!(client, ExtendBundle, extend_bundle, Some(&self.trip), id, self.into_request())?
                .bundle,
        )
    }
}

impl Operation for BeginBundlePayment {
    type Output = pb::Bundle;

    async fn run(self, client: &Client) -> Result<Outcome<pb::Bundle>, Error> {
        let id = Some(self.id);
        let reply = call!(
            client,
            BeginBundlePayment,
            begin_bundle_payment,
            Some(&self.trip),
            id,
            self.into_request()
        )?;
        promised(reply.bundle)
    }
}

impl Operation for ConfirmBundle {
    type Output = pb::Bundle;

    async fn run(self, client: &Client) -> Result<Outcome<pb::Bundle>, Error> {
        let id = Some(Ending::Confirm.key(self.bundle));
        promised(
            call!(
                client,
                ConfirmBundle,
                confirm_bundle,
                Some(&self.trip),
                id,
                self.into_request()
            )?
            .bundle,
        )
    }
}

impl Operation for ReleaseBundle {
    type Output = pb::Bundle;

    async fn run(self, client: &Client) -> Result<Outcome<pb::Bundle>, Error> {
        let id = Some(Ending::Release.key(self.bundle));
        let reply = call!(
            client,
            ReleaseBundle,
            release_bundle,
            Some(&self.trip),
            id,
            self.into_request()
        )?;
        Ok(outcome(present(reply.bundle)?, false, false))
    }
}

impl Operation for CancelBundle {
    type Output = pb::Bundle;

    async fn run(self, client: &Client) -> Result<Outcome<pb::Bundle>, Error> {
        let id = Some(Ending::Cancel.key(self.bundle));
        let reply =
            call!(client, CancelBundle, cancel_bundle, Some(&self.trip), id, self.into_request())?;
        Ok(outcome(present(reply.bundle)?, false, false))
    }
}

/// The calls that have no id of their own.
enum Ending {
    Confirm,
    Release,
    Cancel,
}

impl Ending {
    /// The key under which the client remembers an unknown outcome. It is never sent.
    fn key(self, bundle: HoldId) -> CommandId {
        Batch::derived_id(bundle.into(), self as usize)
    }
}

pub(super) fn held(reply: pb::HoldBundleResponse) -> Result<Outcome<pb::Bundle>, Error> {
    let held = outcome(present(reply.bundle)?, reply.replayed, reply.superseded);
    Ok(held.promising(Code::HoldFenced, None))
}

/// A result that promises the bundle's places. It is superseded if the bundle has ended.
fn promised(bundle: Option<pb::Bundle>) -> Result<Outcome<pb::Bundle>, Error> {
    let bundle = present(bundle)?;
    let ended =
        !matches!(bundle.state(), HoldState::Held | HoldState::Paying | HoldState::Confirmed);
    Ok(outcome(bundle, ended, ended).promising(Code::HoldFenced, None))
}

pub(super) fn outcome(bundle: pb::Bundle, replayed: bool, superseded: bool) -> Outcome<pb::Bundle> {
    let state = bundle.state();
    Outcome::new(bundle, replayed).with_state(state, superseded)
}

pub(super) fn present(bundle: Option<pb::Bundle>) -> Result<pb::Bundle, Error> {
    bundle.ok_or_else(|| Error::protocol("the response has no bundle"))
}

pub(super) fn bundles(channel: Channel) -> BundlesClient<Channel> {
    BundlesClient::new(channel).max_decoding_message_size(MAX_RESPONSE_BYTES)
}
