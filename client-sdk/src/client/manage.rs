//! Changes trips that are on sale, and lists their bookings.

use std::time::Duration;

use futures::stream::{self, BoxStream};
use futures::{StreamExt as _, TryStreamExt as _};
use proto::ids::{Fence, ShardId, TripId};
use proto::limits::{MAX_PAGE_SIZE, MAX_RESPONSE_BYTES};
use proto::methods::Method;
use proto::pb::management_client::ManagementClient;
use proto::pb::{self, Code, Problem};

use crate::client::Client;
use crate::client::operation::Operation;
use crate::credentials::Channel;
use crate::error::Error;
use crate::reply::Transferred;
use crate::reply::outcome::Outcome;
use crate::request::{CancelTrip, SetClass, Transfer, UpdateTrip};

/// Times that a preview starts before it gives up on a trip that keeps changing.
const PREVIEW_ATTEMPTS: usize = 3;

/// Calls a `Management` method. These can visit every booking of a trip.
macro_rules! call {
    ($client:ident, $rpc:ident, $method:ident, $shard:expr, $id:expr, $request:expr) => {{
        let call = $client.call_to(Method::$rpc, $shard).slow($client.long_attempt_timeout());
        let send = |channel, request| async move { management(channel).$method(request).await };
        $client.shared.tracked_rpc(call, $id, $request, send).await
    }};
}

/// Generates the client method and the [`Operation`] of a command that returns only a receipt. Its
/// request type has the fields `trip` and `id`, and the method `into_request`.
macro_rules! operation {
    ($(#[$doc:meta])* $name:ident: $method:ident($request:ident) -> $response:ident) => {
        impl Client {
            $(#[$doc])*
            pub async fn $method(&self, request: crate::$name) -> Result<pb::Receipt, Error> {
                self.send(request).await?.into_current()
            }
        }

        impl Operation for crate::$name {
            type Output = pb::Receipt;

            async fn run(self, client: &Client) -> Result<Outcome<pb::Receipt>, Error> {
                let shard = client.shard_of(&self.trip);
                let id = Some(self.id);
                outcome(call!(client, $name, $method, shard, id, self.into_request())?.receipt)
            }
        }
    };
}

proto::receipt_commands!(operation);

impl Client {
    /// Atomically changes a trip or moves it to another layout.
    pub async fn update_trip(&self, request: UpdateTrip) -> Result<pb::Receipt, Error> {
        self.send(request).await?.into_current()
    }

    /// Cancels a trip, and ends or displaces all its bookings. The trip stays readable.
    pub async fn cancel_trip(&self, request: CancelTrip) -> Result<pb::Receipt, Error> {
        self.send(request).await?.into_current()
    }

    /// Creates, changes or removes a fare class. [`Client::trip`] lists the classes.
    pub async fn set_class(&self, request: SetClass) -> Result<pb::Receipt, Error> {
        self.send(request).await?.into_current()
    }

    /// Gives a booking to another buyer.
    pub async fn transfer(&self, request: Transfer) -> Result<Transferred, Error> {
        self.send(request).await?.into_current()
    }

    /// Returns everything that an update would do to the bookings, without changing the trip.
    ///
    /// # Errors
    /// Fails with `VERSION_MISMATCH` if the plan has several pages and the trip keeps changing.
    pub async fn preview_update(
        &self,
        trip: &TripId,
        update: &pb::TripUpdate,
    ) -> Result<pb::PreviewUpdateResponse, Error> {
        let page = |page_token| {
            self.preview_update_page(pb::PreviewUpdateRequest {
                trip_id: trip.as_str().to_owned(),
                update: Some(update.clone()),
                page_token,
            })
        };
        'restart: for _ in 0..PREVIEW_ATTEMPTS {
            let mut plan = page(String::new()).await?;
            while !plan.next_page_token.is_empty() {
                let next = match page(std::mem::take(&mut plan.next_page_token)).await {
                    Ok(next) if is_same_plan(&plan, &next) => next,
                    Err(error) if error.code() != Code::VersionMismatch => return Err(error),
                    _ => continue 'restart,
                };
                plan.moves.extend(next.moves);
                plan.allocations.extend(next.allocations);
                plan.classes.extend(next.classes);
                plan.units.extend(next.units);
                plan.retimings.extend(next.retimings);
                plan.waitlist.extend(next.waitlist);
                plan.next_page_token = next.next_page_token;
            }
            return Ok(plan);
        }
        let message = "the trip changed during the preview; freeze its sale first";
        Err(Problem::new(Code::VersionMismatch, message).into())
    }

    /// Books given places at once, for bookings that a restore has lost or another system has sold.
    /// Each of up to 1,000 bookings is loaded or refused by itself. It is safe to repeat.
    pub async fn load_bookings(
        &self,
        request: pb::LoadBookingsRequest,
    ) -> Result<pb::LoadBookingsResponse, Error> {
        let shard = self.shard_of(&TripId::new(&request.trip_id)?);
        call!(self, LoadBookings, load_bookings, shard, None, request)
    }

    /// Returns one page of [`Client::preview_update`].
    pub async fn preview_update_page(
        &self,
        mut request: pb::PreviewUpdateRequest,
    ) -> Result<pb::PreviewUpdateResponse, Error> {
        request.update.iter_mut().for_each(pb::TripUpdate::guard_rules);
        let shard = self.shard_of(&TripId::new(&request.trip_id)?);
        call!(self, PreviewUpdate, preview_update, shard, None, request)
    }

    /// Streams the matching holds and bookings, ordered by trip id and hold id. Each page is read
    /// when it is needed, and shows the state at that time.
    pub fn list_holds(
        &self,
        request: pb::ListHoldsRequest,
    ) -> BoxStream<'static, Result<pb::GetHoldResponse, Error>> {
        let pages = stream::try_unfold(Some((self.clone(), request)), |next| async move {
            let Some((client, mut request)) = next else { return Ok::<_, Error>(None) };
            let page = client.list_holds_page(request.clone()).await?;
            request.page_token = page.next_page_token;
            let next = (!request.page_token.is_empty()).then_some((client, request));
            Ok(Some((stream::iter(page.holds).map(Ok), next)))
        });
        pages.try_flatten().boxed()
    }

    /// Returns one page of [`Client::list_holds`].
    pub async fn list_holds_page(
        &self,
        request: pb::ListHoldsRequest,
    ) -> Result<pb::ListHoldsResponse, Error> {
        let shard = match request.trip_id.as_str() {
            // Any node can search all trips. A leader is known to be in touch with the cluster.
            "" => ShardId::new(0),
            trip => self.shard_of(&TripId::new(trip)?),
        };
        let only_displaced = request.displaced;
        let mut page: pb::ListHoldsResponse =
            call!(self, ListHolds, list_holds, shard, None, request)?;
        // A node of 0.5.0 ignores the filter.
        page.holds.retain(|hold| !only_displaced || hold.is_displaced());
        Ok(page)
    }

    /// Returns all blocks of a trip, ordered by id.
    pub async fn list_blocks(&self, trip: &TripId) -> Result<Vec<pb::BlockInfo>, Error> {
        let mut request = pb::ListBlocksRequest {
            trip_id: trip.as_str().to_owned(),
            page_size: MAX_PAGE_SIZE,
            ..Default::default()
        };
        let mut blocks = Vec::new();
        loop {
            let page = self.list_blocks_page(request.clone()).await?;
            blocks.extend(page.blocks);
            if page.next_page_token.is_empty() {
                return Ok(blocks);
            }
            request.page_token = page.next_page_token;
        }
    }

    /// Returns one page of [`Client::list_blocks`].
    pub async fn list_blocks_page(
        &self,
        request: pb::ListBlocksRequest,
    ) -> Result<pb::ListBlocksResponse, Error> {
        call!(
            self,
            ListBlocks,
            list_blocks,
            self.shard_of(&TripId::new(&request.trip_id)?),
            None,
            request
        )
    }

    /// The attempt timeout of calls that do much work: half of the deadline.
    pub(super) fn long_attempt_timeout(&self) -> Duration {
        self.options().attempt_timeout.max(self.options().deadline / 2)
    }
}

fn is_same_plan(first: &pb::PreviewUpdateResponse, next: &pb::PreviewUpdateResponse) -> bool {
    first.plan_id == next.plan_id && (first.plan_id != 0 || first.version == next.version)
}

impl Operation for UpdateTrip {
    type Output = pb::Receipt;

    async fn run(self, client: &Client) -> Result<Outcome<pb::Receipt>, Error> {
        let shard = client.shard_of(&self.trip);
        outcome(
            call!(client, UpdateTrip, update_trip, shard, Some(self.id), self.into_request())?
                .receipt,
        )
    }
}

impl Operation for CancelTrip {
    type Output = pb::Receipt;

    async fn run(self, client: &Client) -> Result<Outcome<pb::Receipt>, Error> {
        let shard = client.shard_of(&self.trip);
        let id = Some(self.id);
        let response = if self.displace {
            call!(client, DisplaceTrip, displace_trip, shard, id, self.into_request())?
        } else {
            call!(client, CancelTrip, cancel_trip, shard, id, self.into_request())?
        };
        outcome(response.receipt)
    }
}

impl Operation for SetClass {
    type Output = pb::Receipt;

    async fn run(self, client: &Client) -> Result<Outcome<pb::Receipt>, Error> {
        let shard = client.shard_of(&self.trip);
        outcome(
            call!(client, SetClass, set_class, shard, Some(self.id), self.into_request())?.receipt,
        )
    }
}

impl Operation for Transfer {
    type Output = Transferred;

    async fn run(self, client: &Client) -> Result<Outcome<Transferred>, Error> {
        let reply = call!(
            client,
            Transfer,
            transfer,
            client.shard_of(&self.trip),
            Some(self.id),
            self.into_request()
        )?;
        outcome(reply.receipt)?
            .with_state(reply.state(), reply.superseded)
            .with_places(reply.places)
            .promising(Code::HoldFenced, reply.receipt.and_then(|receipt| receipt.position))
            .try_map(|receipt| Ok(Transferred { fence: Fence::new(reply.fence), receipt }))
    }
}

pub(super) fn outcome(receipt: Option<pb::Receipt>) -> Result<Outcome<pb::Receipt>, Error> {
    let receipt = receipt.ok_or_else(|| Error::protocol("the response has no receipt"))?;
    Ok(Outcome::new(receipt, receipt.replayed))
}

fn management(channel: Channel) -> ManagementClient<Channel> {
    ManagementClient::new(channel).max_decoding_message_size(MAX_RESPONSE_BYTES)
}
