//! Queries for trips, holds and seat history.

use bytes::Bytes;
use futures::future::BoxFuture;
use proto::ids::{HoldId, Legs, ShardId, Timestamp, TripId};
use proto::limits::{MAX_PAGE_SIZE, MAX_RESPONSE_BYTES};
use proto::methods::Method;
use proto::pb;
use proto::pb::inventory_client::InventoryClient;
use proto::pb::pipeline_command::Command;
use proto::pb::pipeline_reply::Reply;
use tracing::Instrument as _;

use crate::client::Client;
use crate::client::call;
use crate::client::unary::Target;
use crate::credentials::Channel;
use crate::error::Error;
use crate::position::Position;
use crate::reply::unexpected;
use crate::retry::call::{Attempt, Call, Progress};
use crate::spans;
use crate::topology::node::Node;

/// Options for [`Client::trip`]. The default is a linearizable read of the whole trip's totals.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct TripView {
    /// Whether to list every seat.
    pub seats: bool,
    /// The legs to report availability for. Defaults to the whole trip.
    pub legs: Option<Legs>,
    /// Allows reading a replica's local state, with no bound on staleness.
    pub stale: bool,
}

impl TripView {
    /// The default options, plus the list of seats.
    #[must_use]
    pub fn with_seats() -> Self {
        Self { seats: true, ..Self::default() }
    }
}

impl Client {
    /// Returns a trip, its totals and optionally its seats.
    pub async fn trip(&self, trip: &TripId, view: TripView) -> Result<pb::GetTripResponse, Error> {
        self.get_trip(trip, view, pb::GetTripRequest::default()).await
    }

    /// Like [`Client::trip`], as a read of one's own write. The result includes the command that
    /// returned `after`, but it can lack later ones. Any replica may answer, also during an
    /// election.
    ///
    /// # Errors
    /// Also fails if `after` belongs to another shard than the trip.
    pub async fn trip_after(
        &self,
        trip: &TripId,
        view: TripView,
        after: Position,
    ) -> Result<pb::GetTripResponse, Error> {
        let min_position = self.min_position(trip, after)?;
        self.get_trip(trip, view, pb::GetTripRequest { min_position, ..Default::default() }).await
    }

    /// Like [`Client::trip`], with `seat_states` and `layout_id`. To follow a large seat map, list
    /// its seats once, and again only when that id changes.
    pub async fn trip_with_states(
        &self,
        trip: &TripId,
        view: TripView,
    ) -> Result<pb::GetTripResponse, Error> {
        let extras = pb::GetTripRequest { seat_states: true, ..Default::default() };
        self.get_trip(trip, view, extras).await
    }

    /// Like [`Client::trip`], with the geometry of the layout if it has one. Read with
    /// [`TripView::with_seats`], the result can be drawn by [`crate::plan::Plan::from_trip`].
    pub async fn trip_with_geometry(
        &self,
        trip: &TripId,
        view: TripView,
    ) -> Result<pb::GetTripResponse, Error> {
        self.get_trip(trip, view, pb::GetTripRequest { geometry: true, ..Default::default() }).await
    }

    /// Like [`Client::trip`], with the `availability` and `classes` of what this seller can hold.
    ///
    /// # Errors
    /// Is refused like a hold if the trip lacks the seller's channel or class.
    pub async fn trip_for(
        &self,
        trip: &TripId,
        view: TripView,
        seller: pb::Seller,
    ) -> Result<pb::GetTripResponse, Error> {
        let extras = pb::GetTripRequest { seller: Some(seller), ..Default::default() };
        self.get_trip(trip, view, extras).await
    }

    /// Returns a trip as it was at an earlier log time, without its channels.
    ///
    /// # Errors
    /// Is refused with `CURSOR_EXPIRED` if the change feed does not reach back that far.
    pub async fn trip_as_of(
        &self,
        trip: &TripId,
        view: TripView,
        at: Timestamp,
    ) -> Result<pb::GetTripResponse, Error> {
        // On the wire, 0 selects the present.
        let extras = pb::GetTripRequest { as_of_ms: at.as_unix_ms().max(1), ..Default::default() };
        self.get_trip(trip, view, extras).await
    }

    async fn get_trip(
        &self,
        trip: &TripId,
        view: TripView,
        extras: pb::GetTripRequest,
    ) -> Result<pb::GetTripResponse, Error> {
        let call =
            Call::to(Method::GetTrip, self.shard_of(trip)).on_any_replica(extras.min_position != 0);
        // Going back in time reads the feed from disk, and a plan can have megabytes.
        let call = match (extras.as_of_ms, extras.geometry, view.seats) {
            (0, false, false) => call,
            (0, false, true) => call.slow(self.options().attempt_timeout),
            (0, true, _) => call.slow(self.long_attempt_timeout()),
            _ => call.slow(self.options().deadline),
        };
        let request = pb::GetTripRequest {
            trip_id: trip.as_str().to_owned(),
            mode: read_mode(view.stale).into(),
            seats: view.seats,
            legs: view.legs.map(legs),
            ..extras
        };
        let send = |target: Target| {
            let request = target.request(request.clone());
            async move { Ok(inventory(target.channel).get_trip(request).await?.into_inner()) }
        };
        self.shared.unary_as(call, send).await
    }

    /// Returns a hold or booking, using a linearizable read.
    pub async fn get_hold(
        &self,
        trip: &TripId,
        hold: HoldId,
    ) -> Result<pb::GetHoldResponse, Error> {
        self.read_hold(trip, hold, 0).await
    }

    /// Like [`Client::get_hold`], as a read of one's own write; see [`Client::trip_after`].
    pub async fn get_hold_after(
        &self,
        trip: &TripId,
        hold: HoldId,
        after: Position,
    ) -> Result<pb::GetHoldResponse, Error> {
        self.read_hold(trip, hold, self.min_position(trip, after)?).await
    }

    pub(super) fn min_position(&self, trip: &TripId, after: Position) -> Result<u64, Error> {
        if after == Position::default() {
            return Ok(0);
        }
        let shard = self.shard_of(trip);
        if after.shard != shard {
            let why = format!("the position is in shard {}, but the trip in {shard}", after.shard);
            return Err(Error::invalid("after", why));
        }
        Ok(after.log.packed())
    }

    /// Boxed, so that the retry loop is compiled once.
    fn read_hold(
        &self,
        trip: &TripId,
        hold: HoldId,
        min_position: u64,
    ) -> BoxFuture<'_, Result<pb::GetHoldResponse, Error>> {
        let shard = self.shard_of(trip);
        let read = Command::GetHold(pb::GetHoldRequest {
            trip_id: trip.as_str().to_owned(),
            hold_id: Bytes::copy_from_slice(hold.as_bytes()),
            mode: read_mode(false).into(),
            min_position,
        });
        Box::pin(async move {
            let call = Call::to(Method::GetHold, shard).on_any_replica(min_position != 0);
            let span = spans::call(shard);
            let attempts = self.shared.attempts(call, |attempt| try_read_hold(attempt, &read));
            let answer = attempts.instrument(span.clone()).await;
            spans::record_result(&span, &answer);
            match answer? {
                Reply::Hold(hold) => Ok(*hold),
                other => Err(unexpected("get_hold", &other)),
            }
        })
    }

    /// Returns a seat's current owners and recent history.
    pub async fn explain_seat(
        &self,
        trip: &TripId,
        seat: &str,
        on: Option<Legs>,
    ) -> Result<pb::ExplainSeatResponse, Error> {
        let request = pb::ExplainSeatRequest {
            trip_id: trip.as_str().to_owned(),
            seat: seat.to_owned(),
            legs: on.map(legs),
        };
        let send = |target: Target| {
            let request = target.request(request.clone());
            async move { Ok(inventory(target.channel).explain_seat(request).await?.into_inner()) }
        };
        self.shared.unary(Method::ExplainSeat, self.shard_of(trip), send).await
    }

    /// Lists up to `limit` trips whose id starts with `prefix`, sorted by id. The list includes
    /// every change that was acknowledged before the call.
    ///
    /// # Errors
    /// Fails if a shard has no reachable leader.
    pub async fn list_trips(
        &self,
        prefix: &str,
        limit: usize,
    ) -> Result<Vec<pb::TripSummary>, Error> {
        self.list_trips_after(prefix, "", limit).await
    }

    /// Like [`Client::list_trips`], starting after the trip id `after`.
    pub async fn list_trips_after(
        &self,
        prefix: &str,
        after: &str,
        limit: usize,
    ) -> Result<Vec<pb::TripSummary>, Error> {
        let mut trips = Vec::new();
        let mut page_token = after.to_owned();
        while trips.len() < limit {
            let request = pb::ListTripsRequest {
                page_size: MAX_PAGE_SIZE
                    .min(u32::try_from(limit - trips.len()).unwrap_or(u32::MAX)),
                page_token,
                prefix: prefix.to_owned(),
            };
            let page = self.list_trips_page(request).await?;
            trips.extend(page.trips);
            page_token = page.next_page_token;
            if page_token.is_empty() {
                break;
            }
        }
        trips.truncate(limit);
        Ok(trips)
    }

    async fn list_trips_page(
        &self,
        request: pb::ListTripsRequest,
    ) -> Result<pb::ListTripsResponse, Error> {
        let send = |target: Target| {
            let request = target.request(request.clone());
            async move { Ok(inventory(target.channel).list_trips(request).await?.into_inner()) }
        };
        // Any node can list all trips. A leader is known to be in touch with the cluster.
        self.shared.unary(Method::ListTrips, ShardId::new(0), send).await
    }
}

/// Uses the pipeline if the credential is known to open one. A sampled read uses the unary call, to
/// get the node's span.
async fn try_read_hold(attempt: Attempt<Node>, read: &Command) -> Progress<'_, Reply> {
    if attempt.node.accepts_pipeline.get().is_some() && proto::trace::current().is_none() {
        return call::send(attempt, read).await;
    }
    call::send_unary(attempt, read).await
}

fn read_mode(stale: bool) -> pb::ReadMode {
    if stale { pb::ReadMode::Stale } else { pb::ReadMode::Linearizable }
}

fn legs(legs: Legs) -> pb::Legs {
    pb::Legs { from: legs.from().into(), to: legs.to().into() }
}

pub(super) fn inventory(channel: Channel) -> InventoryClient<Channel> {
    InventoryClient::new(channel).max_decoding_message_size(MAX_RESPONSE_BYTES)
}
