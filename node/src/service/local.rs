//! Runs unary calls on this node's replicas.

use std::time::Instant;

use actors::feed::{FeedError, TripState};
use actors::ids::{ShardId, Timestamp};
use actors::request::{CommandRequest, NEVER, Waiter};
use actors::seat_map::SeatMap;
use actors::shard::ReadFailure;
use actors::telemetry::spans::is_followed;
use proto::pb::{self, Code, Problem};
use tonic::{Response, Status};

use super::reply_sinks::{Answered, UnarySink};
use super::spans;
use crate::faults::{self, Injection, LOST_REPLY_TIMEOUT};
use crate::state::NodeState;
use crate::telemetry::traces;
use crate::wire::query::{self, Query, ReadFn};
use crate::wire::{self, Routed};

impl NodeState {
    /// Sends a command to its local shard and waits for the reply.
    pub(super) async fn execute(
        &self,
        routed: Routed,
        resent: bool,
    ) -> Result<(ShardId, Answered), Problem> {
        let arrived_at = Instant::now();

        let hold = if is_followed() { spans::arrived(&routed) } else { None };
        let injection = self.faults.evaluate(&routed);
        if injection == Some(Injection::Overloaded) {
            return Err(faults::overloaded());
        }
        let shard = self.shards.of(&routed.trip);
        if let Some(hold) = hold {
            spans::routed(hold, &routed, shard.handle.shard());
        }
        let (sink, answer) = UnarySink::new();
        let waiter = Waiter { sink: traces::unary(sink, &routed, shard.handle.shard()), tag: 0 };
        let (trip, command) = (routed.trip, routed.command);
        // The gRPC deadline is enforced by dropping this future.
        let wanted_until_ms = NEVER;
        shard.handle.admit(vec![CommandRequest { trip, command, waiter, resent, wanted_until_ms }]);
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
        Ok((shard.handle.shard(), answer))
    }

    /// Runs a query against a trip's seat map.
    pub(super) async fn run_query<T: Send + 'static>(
        &self,
        query: Result<Query<impl ReadFn<T>>, Problem>,
    ) -> Result<T, Problem> {
        let Query { trip, stale, read } = query?;
        let handle = &self.shards.of(&trip).handle;
        let shard = handle.shard();
        let seen = handle.read(trip, stale, move |map| read(map, shard)).await;
        seen.map_err(|failure| self.read_problem(shard, failure))?
    }

    pub(super) async fn get_trip(
        &self,
        request: pb::GetTripRequest,
    ) -> Result<pb::GetTripResponse, Problem> {
        let as_of_ms = request.as_of_ms;
        if as_of_ms == 0 {
            return self.run_query(query::get_trip(request)).await;
        }
        let Query { trip, stale, read } = query::get_trip(request)?;
        let handle = &self.shards.of(&trip).handle;
        let earlier = handle.trip_as_of(trip, stale, Timestamp::from_unix_ms(as_of_ms)).await;
        read(&earlier.map_err(|error| self.feed_problem(handle.shard(), error))?, handle.shard())
    }

    /// Reads the trip twice: to search the feed for its changes, and to select those of the seat.
    pub(super) async fn explain_seat(
        &self,
        request: pb::ExplainSeatRequest,
    ) -> Result<pb::ExplainSeatResponse, Problem> {
        let trip = wire::trip_id(&request.trip_id)?;
        let (handle, id) = (&self.shards.of(&trip).handle, trip.clone());
        let read = |map: &SeatMap, _| Ok(TripState::of(id, map));
        let state = self.run_query(Ok(Query { trip, stale: false, read })).await?;
        let earlier = match handle.recent_changes(state, 0).await {
            Err(FeedError::Inactive) => Vec::new(),
            changes => changes.map_err(|error| self.feed_problem(handle.shard(), error))?,
        };
        self.run_query(query::explain_seat(request, earlier)).await
    }

    /// Up to `size` trips after the id `after`, and whether there are more.
    pub(super) async fn list_trips(
        &self,
        after: &str,
        prefix: &str,
        size: usize,
    ) -> Result<(Vec<pb::TripSummary>, bool), Problem> {
        let mut found = Vec::new();
        for shard in self.shards.iter() {
            let page = shard.handle.list(after.to_owned(), prefix.to_owned(), size + 1).await;
            let shard = shard.handle.shard();
            let trips = page.map_err(|failure| self.read_problem(shard, failure))?.trips;
            found.extend(trips.into_iter().map(|(id, active)| pb::TripSummary {
                trip_id: id.to_string(),
                shard: shard.get(),
                active,
            }));
        }
        found.sort_unstable_by(|a, b| a.trip_id.cmp(&b.trip_id));
        let more = found.len() > size;
        found.truncate(size);
        Ok((found, more))
    }

    pub(super) fn read_problem(&self, shard: ShardId, failure: ReadFailure) -> Problem {
        wire::read_problem(failure, |leader| self.shards.hint(shard, leader))
    }

    pub(super) fn feed_problem(&self, shard: ShardId, error: FeedError) -> Problem {
        match error {
            FeedError::Read(failure) => self.read_problem(shard, failure),
            FeedError::Expired { first_offset } => Problem {
                available: first_offset,
                ..Problem::new(
                    Code::CursorExpired,
                    format!("shard {shard} no longer retains changes before offset {first_offset}"),
                )
            },
            _ => Problem::new(
                Code::Unavailable,
                "the change feed needs cluster version 3; upgrade and start every node",
            ),
        }
    }
}

pub(super) fn respond<T>(result: Result<T, Problem>) -> Result<Response<T>, Status> {
    result.map(Response::new).map_err(Problem::into_status)
}
