//! Validates read requests and turns them into queries on a seat map.

use actors::ids::TripId;
use actors::seat_map::SeatMap;
use proto::ids::ShardId;
use proto::pb::{self, Problem, ReadMode};

use super::{explain, hold_id, hold_view, legs, trip_id, trip_view};

/// A function that computes a response from a seat map.
pub(crate) trait ReadFn<Answer>:
    FnOnce(&SeatMap, ShardId) -> Result<Answer, Problem> + Send + 'static
{
}

impl<F, Answer> ReadFn<Answer> for F where
    F: FnOnce(&SeatMap, ShardId) -> Result<Answer, Problem> + Send + 'static
{
}

/// A validated read of one trip.
pub(crate) struct Query<L> {
    pub(crate) trip: TripId,
    /// Allows any replica to serve the read, with unbounded staleness.
    pub(crate) stale: bool,
    pub(crate) read: L,
}

/// Queries a trip's totals and optionally its seats.
pub(crate) fn get_trip(
    request: pb::GetTripRequest,
) -> Result<Query<impl ReadFn<pb::GetTripResponse>>, Problem> {
    let (trip, span) = (trip_id(&request.trip_id)?, legs(request.legs)?);
    let (id, stale) = (trip.clone(), request.mode() == ReadMode::Stale);
    let read = move |map: &SeatMap, shard| trip_view(map, &id, shard, span, request.seats);
    Ok(Query { trip, stale, read })
}

/// Queries a hold or booking.
pub(crate) fn get_hold(
    request: &pb::GetHoldRequest,
) -> Result<Query<impl ReadFn<pb::GetHoldResponse> + use<>>, Problem> {
    let (trip, hold) = (trip_id(&request.trip_id)?, hold_id(&request.hold_id)?);
    let read = move |map: &SeatMap, shard| hold_view(map, shard, hold);
    Ok(Query { trip, stale: request.mode() == ReadMode::Stale, read })
}

/// Queries a seat's owners and history.
pub(crate) fn explain_seat(
    request: pb::ExplainSeatRequest,
) -> Result<Query<impl ReadFn<pb::ExplainSeatResponse>>, Problem> {
    let (trip, span) = (trip_id(&request.trip_id)?, legs(request.legs)?);
    let read = move |map: &SeatMap, shard| explain(map, shard, &request.seat, span);
    Ok(Query { trip, stale: false, read })
}
