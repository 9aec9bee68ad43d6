//! Joins, leaves and reads the waitlists of trips.

use bytes::Bytes;
use proto::ids::{HoldId, TripId};
use proto::limits::MAX_RESPONSE_BYTES;
use proto::methods::Method;
use proto::pb::get_waitlist_entry_response::Status;
use proto::pb::waitlist_client::WaitlistClient;
use proto::pb::{self, Code};

use crate::client::Client;
use crate::client::manage::outcome;
use crate::client::operation::Operation;
use crate::credentials::Channel;
use crate::error::Error;
use crate::reply::outcome::Outcome;
use crate::request::{JoinWaitlist, LeaveWaitlist};

/// The result of joining a waitlist.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct Joined {
    /// The id of the entry and of its offer.
    pub hold: HoldId,
    /// The position in the queue at the time, from 1. `None` if the places were held at once.
    pub queue_position: Option<u32>,
    /// The log position and the trip's version.
    pub receipt: pb::Receipt,
}

/// The present state of a waitlist entry.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub enum WaitlistStatus {
    /// The party is in the queue.
    Waiting(pb::WaitlistEntry),
    /// The party got this hold, which may have been confirmed or ended since.
    Offered(pb::GetHoldResponse),
}

macro_rules! call {
    ($client:ident, $rpc:ident, $method:ident, $shard:expr, $id:expr, $request:expr) => {{
        let send = |channel, request| async move { waitlist(channel).$method(request).await };
        let call = $client.call_to(Method::$rpc, $shard).slow($client.options().attempt_timeout);
        $client.shared.tracked_rpc(call, $id, $request, send).await
    }};
}

impl Client {
    /// Adds a party to a trip's waitlist, or holds its places at once if they are free. A later
    /// offer appears in the change feed and in [`Client::waitlist_status`].
    pub async fn join_waitlist(&self, request: JoinWaitlist) -> Result<Joined, Error> {
        self.send(request).await?.into_current()
    }

    /// Removes an entry. If it has an offer by then, that is released and `ended` is 1.
    pub async fn leave_waitlist(&self, request: LeaveWaitlist) -> Result<pb::Receipt, Error> {
        self.send(request).await?.into_current()
    }

    /// Returns an entry's position in the queue, or its offer.
    ///
    /// # Errors
    /// Fails with `UNKNOWN_HOLD` if the entry ended without an offer.
    pub async fn waitlist_status(
        &self,
        trip: &TripId,
        hold: HoldId,
    ) -> Result<WaitlistStatus, Error> {
        let request = pb::GetWaitlistEntryRequest {
            trip_id: trip.as_str().to_owned(),
            hold_id: Bytes::copy_from_slice(hold.as_bytes()),
            ..Default::default()
        };
        match call!(self, GetWaitlistEntry, get_waitlist_entry, self.shard_of(trip), None, request)?
            .status
        {
            Some(Status::Waiting(entry)) => Ok(WaitlistStatus::Waiting(entry)),
            Some(Status::Offer(hold)) => Ok(WaitlistStatus::Offered(hold)),
            None => Err(Error::protocol("the response has neither an entry nor an offer")),
        }
    }

    /// Returns one page of a trip's waiting entries, first in line first.
    pub async fn list_waitlist_page(
        &self,
        request: pb::ListWaitlistRequest,
    ) -> Result<pb::ListWaitlistResponse, Error> {
        call!(
            self,
            ListWaitlist,
            list_waitlist,
            self.shard_of(&TripId::new(&request.trip_id)?),
            None,
            request
        )
    }
}

impl Operation for JoinWaitlist {
    type Output = Joined;

    async fn run(self, client: &Client) -> Result<Outcome<Joined>, Error> {
        let shard = client.shard_of(&self.hold.trip);
        let hold = self.hold.id;
        let client = client.asking_final_refusal(self.final_refusal);
        let reply = call!(
            client,
            JoinWaitlist,
            join_waitlist,
            shard,
            Some(hold.into()),
            self.into_request()
        )?;
        let queue_position = (reply.queue_position > 0).then_some(reply.queue_position);
        outcome(reply.receipt)?
            .with_state(reply.state(), reply.superseded)
            .with_places(reply.places)
            .with_class(&reply.fare_class)
            .promising(Code::HoldFenced, reply.receipt.and_then(|receipt| receipt.position))
            .try_map(|receipt| Ok(Joined { hold, queue_position, receipt }))
    }
}

impl Operation for LeaveWaitlist {
    type Output = pb::Receipt;

    async fn run(self, client: &Client) -> Result<Outcome<pb::Receipt>, Error> {
        let shard = client.shard_of(&self.trip);
        outcome(
            call!(
                client,
                LeaveWaitlist,
                leave_waitlist,
                shard,
                Some(self.id),
                self.into_request()
            )?
            .receipt,
        )
    }
}

fn waitlist(channel: Channel) -> WaitlistClient<Channel> {
    WaitlistClient::new(channel).max_decoding_message_size(MAX_RESPONSE_BYTES)
}
