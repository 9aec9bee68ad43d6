//! Runs unary calls on this node's replicas.

use std::time::Instant;

use actors::feed::{FeedError, TripState};
use actors::ids::{ShardId, Timestamp};
use actors::request::{NEVER, Waiter};
use actors::seat_map::SeatMap;
use actors::shard::{CommandBatch, SessionFailure};
use actors::telemetry::spans::is_followed;
use prost::Message;
use proto::pb::{self, Code, Problem};
use raft::ShardLog as _;
use tonic::{Response, Status};

use super::backend::Backend;
use super::forward::Forwarder;
use super::reply_sinks::{Answered, UnarySink};
use super::spans;
use crate::call_memory::{self, Charge, SEAT_BYTES};
use crate::faults::{self, Injection, LOST_REPLY_TIMEOUT};
use crate::history::closed;
use crate::security::scope;
use crate::shards::ShardTable;
use crate::telemetry::traces;
use crate::wire::query::{self, Freshness, Query, ReadFn};
use crate::wire::{self, Routed};

impl Backend {
    /// Sends a command to its local shard and waits for the reply.
    pub(super) async fn execute(
        &self,
        routed: Routed,
        resent: bool,
    ) -> Result<(ShardId, Answered), Problem> {
        let arrived_at = Instant::now();
        let routed = routed.borrowed();
        let mut opening = None;
        if let Some(caller) = scope::caller() {
            let grant = caller.grant()?;
            grant.check_command(&routed, resent)?;
            if let Some(tenant) = grant.trip_limit(&routed) {
                let node = self.clone();
                let trip = routed.trip.clone();
                // Boxed to keep the future of other commands small.
                opening = Box::pin(async move {
                    Forwarder::new(node).check_trip_limit(&tenant, &trip, resent).await
                })
                .await?;
            }
        }
        let hold = if is_followed() { spans::arrived(&routed) } else { None };
        let injection = self.faults.evaluate(&routed);
        if injection == Some(Injection::Overloaded) {
            return Err(faults::overloaded());
        }
        let shard = self.shards.shard_of(&routed.trip);
        if let Some(hold) = hold {
            spans::routed(hold, &routed, shard);
        }
        let (sink, answer) = UnarySink::new();
        let mut waiter = Waiter { sink: traces::unary(sink, &routed, shard), tag: 0 };
        if let Some(opening) = opening {
            waiter.sink = opening.until_answered(waiter.sink);
        }
        if let Some(charge) = Charge::current() {
            waiter.sink = charge.until_answered(waiter.sink);
        }
        let mut batch = CommandBatch::with_capacity(1);
        batch.while_closed = closed::is_exempt();
        // The gRPC deadline is enforced by dropping this future.
        batch.push(routed.trip, &routed.command, waiter, resent, NEVER);
        self.shards.admit(shard, batch);
        let why = "the node stopped while the command was in flight; retry with the same id";
        let answer = answer.await.map_err(|_| Problem::new(Code::UnknownOutcome, why))?;
        match injection {
            Some(Injection::Late(by)) => tokio::time::sleep(by).await,
            Some(Injection::Lost) => return Err(super::faults::stall(LOST_REPLY_TIMEOUT).await),
            _ => {}
        }
        self.traffic.answered(arrived_at);
        if let Some(hold) = hold {
            spans::replied(hold, answer.0.code());
        }
        Ok((shard, answer))
    }

    /// Builds a reply from a trip's seat map, and charges it to the call.
    pub(super) async fn run_query<T: Message + 'static>(
        &self,
        query: Result<Query<impl ReadFn<T>>, Problem>,
    ) -> Result<T, Problem> {
        run_query(&self.shards, charged(query?, Charge::current())).await
    }

    /// Runs a query for a step of the node's own work. It is not shed for the memory of calls.
    pub(super) async fn run_own_query<T: Send + 'static>(
        &self,
        query: Query<impl ReadFn<T>>,
    ) -> Result<T, Problem> {
        run_query(&self.shards, query).await
    }

    pub(super) async fn get_trip(
        &self,
        request: pb::GetTripRequest,
    ) -> Result<pb::GetTripResponse, Problem> {
        let as_of_ms = request.as_of_ms;
        if as_of_ms == 0 {
            return self.run_query(query::get_trip(request, self.now())).await;
        }
        let Query { trip, freshness, read } = query::get_trip(request, self.now())?;
        let stale = freshness != Freshness::Linearizable;
        // The trip is copied and rewound before the size of the reply is known. A replica that
        // serves this read also includes a requested position in the next one.
        let size = |map: &SeatMap, _| Ok(copy_bytes(map));
        let size = Query { trip: trip.clone(), freshness, read: size };
        call_memory::reserve(self.run_own_query(size).await?)?;
        let local = self.shards.readable(self.shards.shard_of(&trip))?;
        let handle = &local.handle;
        let earlier = handle.trip_as_of(trip, stale, Timestamp::from_unix_ms(as_of_ms)).await;
        read(&earlier.map_err(|error| self.feed_problem(handle.shard(), error))?, handle.shard())
    }

    /// Reads the trip twice: to search the feed for its changes, and to select those of the seat.
    pub(super) async fn explain_seat(
        &self,
        request: pb::ExplainSeatRequest,
    ) -> Result<pb::ExplainSeatResponse, Problem> {
        let trip = wire::trip_id(&request.trip_id)?;
        let local = self.shards.readable(self.shards.shard_of(&trip))?;
        let handle = &local.handle;
        let id = trip.clone();
        let seat = request.seat.clone();
        let read = move |map: &SeatMap, _| Ok((TripState::of(id, map), map.seat_numbers(&seat)));
        let (state, seats) =
            self.run_own_query(Query { trip, freshness: Freshness::Linearizable, read }).await?;
        let earlier = handle.seat_changes(state, seats).await;
        let earlier = earlier.map_err(|error| self.feed_problem(handle.shard(), error))?;
        self.run_query(query::explain_seat(request, earlier)).await
    }

    pub(super) fn feed_problem(&self, shard: ShardId, error: FeedError) -> Problem {
        match error {
            FeedError::Read(failure) => self.shards.read_problem(shard, failure),
            FeedError::LostHistory { next_offset } => {
                let message = format!(
                    "shard {shard} lost the changes at this cursor in a restore or unsafe \
                     recovery; its feed continues at offset {next_offset}"
                );
                let expired = Problem::new(Code::CursorExpired, message);
                Problem { available: next_offset, field: "history".to_owned(), ..expired }
            }
            FeedError::Lost { next_offset } => {
                let message = format!(
                    "the changes of shard {shard} at this cursor were damaged on every replica; \
                     its feed continues at offset {next_offset}"
                );
                Problem { available: next_offset, ..Problem::new(Code::CursorExpired, message) }
            }
            FeedError::Repairing => {
                let node = self.shards.node();
                let message = format!(
                    "node {node} is repairing damaged changes in the feed of shard {shard}"
                );
                Problem::new(Code::Unavailable, message)
            }
            FeedError::Expired { first_offset } => Problem {
                available: first_offset,
                ..Problem::new(
                    Code::CursorExpired,
                    format!("shard {shard} no longer retains changes before offset {first_offset}"),
                )
            },
        }
    }
}

/// Charges the reply of a query while its shard still builds no other one.
pub(super) fn charged<T: Message + 'static>(
    Query { trip, freshness, read }: Query<impl ReadFn<T>>,
    charge: Option<Charge>,
) -> Query<impl ReadFn<T>> {
    let read = move |map: &SeatMap, shard: ShardId| -> Result<T, Problem> {
        let reply = read(map, shard)?;
        charge.map_or(Ok(()), |charge| charge.add_reply(&reply))?;
        Ok(reply)
    };
    Query { trip, freshness, read }
}

/// The memory of a copy of a trip, and of a reply with all its seats.
pub(super) fn copy_bytes(map: &SeatMap) -> usize {
    map.estimated_bytes() + map.trip().layout.seats().len() * SEAT_BYTES
}

pub(super) async fn run_query<T: Send + 'static>(
    shards: &ShardTable,
    query: Query<impl ReadFn<T>>,
) -> Result<T, Problem> {
    let Query { trip, freshness, read } = query;
    let shard = shards.shard_of(&trip);
    let local = shards.readable(shard)?;
    let read = move |map: &SeatMap| read(map, shard);
    let Freshness::After(position) = freshness else {
        let seen = local.handle.read(trip, freshness == Freshness::Stale, read).await;
        return seen.map_err(|failure| shards.read_problem(shard, failure))?;
    };
    // A session read may lack later commands, but a replica without a leader falls behind without
    // limit.
    if local.is_cut_off() {
        return Err(shards.cut_off_problem(shard));
    }
    if !local.replica.leadership().leads {
        local.handle.await_position(position).await;
    }
    let seen = local.handle.read_after(trip, position, read).await;
    seen.map_err(|failure| match failure {
        SessionFailure::Read(failure) => shards.read_problem(shard, failure),
        _ => wire::lost_position(),
    })?
}

pub(super) fn respond<T>(result: Result<T, Problem>) -> Result<Response<T>, Status> {
    result.map(Response::new).map_err(Problem::into_status)
}
