//! Validates read requests and turns them into queries on a seat map.

use std::ops::Range;

use actors::feed::SeatChanges;
use actors::ids::{LogPosition, Timestamp, TripId};
use actors::seat_map::{NameMapping, SeatMap};
use proto::ids::ShardId;
use proto::limits::{MAX_PAGE_SIZE, MAX_SEAT_PAGE_SIZE};
use proto::pb::{self, Code, Problem, ReadMode};

use super::definition::{progress, zone_mapping};
use super::view::seat_states;
use super::{availability, explain, geometry, hold_id, holds, legs, ride, trip_id, trip_view};

const DEFAULT_PAGE_SIZE: u32 = 100;

/// A function that computes a response from a seat map.
pub(crate) trait ReadFn<Answer>:
    FnOnce(&SeatMap, ShardId) -> Result<Answer, Problem> + Send + 'static
{
}

impl<F, Answer> ReadFn<Answer> for F where
    F: FnOnce(&SeatMap, ShardId) -> Result<Answer, Problem> + Send + 'static
{
}

/// What a read must include.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Freshness {
    /// Every acknowledged command. Only the leader serves it.
    Linearizable,
    /// The command at this position. Any replica that has applied it serves it.
    After(LogPosition),
    /// Nothing. Any replica serves it, with unbounded staleness.
    Stale,
}

impl Freshness {
    /// A position overrides the mode, which callers set only for nodes that ignore the position.
    pub(crate) fn of(mode: ReadMode, min_position: u64) -> Self {
        match min_position {
            0 => mode.into(),
            position => Self::After(LogPosition::from_packed(position)),
        }
    }
}

impl From<ReadMode> for Freshness {
    fn from(mode: ReadMode) -> Self {
        if mode == ReadMode::Stale { Self::Stale } else { Self::Linearizable }
    }
}

/// A validated read of one trip.
pub(crate) struct Query<L> {
    pub(crate) trip: TripId,
    pub(crate) freshness: Freshness,
    pub(crate) read: L,
}

/// Queries a trip's totals and optionally its seats.
pub(crate) fn get_trip(
    request: pb::GetTripRequest,
    now: Timestamp,
) -> Result<Query<impl ReadFn<pb::GetTripResponse>>, Problem> {
    let trip = trip_id(&request.trip_id)?;
    let span = legs(request.legs)?;
    let page = seat_page(&request)?;
    let id = trip.clone();
    let freshness = Freshness::of(request.mode(), request.min_position);
    let seller = request.seller.map(availability::options).transpose()?;
    if seller.is_some() && request.as_of_ms != 0 {
        return Err(Problem::invalid("seller", "cannot be combined with as_of_ms"));
    }
    let classes_at = (request.as_of_ms == 0 && seller.is_none()).then_some(now);
    let with_geometry = request.geometry && request.page_token.is_empty();
    let read = move |map: &SeatMap, shard| {
        let geometry = with_geometry.then(|| geometry::of(map.layout())).flatten();
        let mut trip = trip_view(map, &id, shard, span, page, classes_at)?;
        if request.as_of_ms != 0 || seller.is_some() {
            let as_of = Some(request.as_of_ms).filter(|&ms| ms != 0).map(Timestamp::from_unix_ms);
            let at = as_of.unwrap_or(now.max(map.clock()));
            trip.progress = map.progress(at).as_ref().map(progress);
        }
        if request.seat_states {
            trip.seat_states = seat_states(map, span)?;
            trip.layout_id = map.layout().digest().to_string();
        }
        if let Some(options) = &seller {
            trip.displaced = ride::totals(map, now);
            availability::add_to_trip(&mut trip, map, now.max(map.clock()), span, options)?;
        }
        Ok(pb::GetTripResponse { geometry, cluster_version: map.cluster_version().get(), ..trip })
    };
    Ok(Query { trip, freshness, read })
}

/// The seat numbers to list. A page token is the number of the page's first seat.
fn seat_page(request: &pb::GetTripRequest) -> Result<Range<u32>, Problem> {
    let start: u32 = match request.page_token.as_str() {
        "" => 0,
        token => token.parse().map_err(|_| holds::invalid_page_token())?,
    };
    Ok(match (request.seats, request.page_size) {
        (false, _) => 0..0,
        (true, 0) => start..u32::MAX,
        (true, size) => start..start.saturating_add(size.min(MAX_SEAT_PAGE_SIZE)),
    })
}

/// Queries a hold or booking.
pub(crate) fn get_hold(
    request: &pb::GetHoldRequest,
    now: Timestamp,
) -> Result<Query<impl ReadFn<pb::GetHoldResponse> + use<>>, Problem> {
    let trip = trip_id(&request.trip_id)?;
    let hold = hold_id(&request.hold_id)?;
    let id = trip.clone();
    let read = move |map: &SeatMap, shard| holds::get(map, &id, shard, hold, now);
    Ok(Query { trip, freshness: Freshness::of(request.mode(), request.min_position), read })
}

/// Queries a seat's owners and history.
pub(crate) fn explain_seat(
    request: pb::ExplainSeatRequest,
    from_feed: SeatChanges,
) -> Result<Query<impl ReadFn<pb::ExplainSeatResponse>>, Problem> {
    let trip = trip_id(&request.trip_id)?;
    let span = legs(request.legs)?;
    let read = move |map: &SeatMap, shard| explain(map, shard, &request.seat, span, &from_feed);
    Ok(Query { trip, freshness: Freshness::Linearizable, read })
}

/// Queries where the stops and zones of an earlier definition are now.
pub(crate) fn map_names(
    request: &pb::MapNamesRequest,
) -> Result<Query<impl ReadFn<pb::MapNamesResponse> + use<>>, Problem> {
    let trip = trip_id(&request.trip_id)?;
    let earlier = request.names_id;
    if earlier == 0 {
        return Err(Problem::invalid("names_id", "is required"));
    }
    let read = move |map: &SeatMap, _| {
        let unknown = || Problem::new(Code::NamesChanged, "the trip has never had this names_id");
        let names_id = map.names_id().ok_or_else(unknown)?;
        let NameMapping { stops, zones, .. } = map.map_names(earlier).ok_or_else(unknown)?;
        let stops = stops.into_iter().map(|stop| stop.map_or(-1, i32::from)).collect();
        Ok(pb::MapNamesResponse { names_id, stops, zones: zone_mapping(zones) })
    };
    Ok(Query { trip, freshness: Freshness::Linearizable, read })
}

/// The size of a page of trips or holds.
pub(crate) fn page_size(requested: u32) -> usize {
    if requested == 0 { DEFAULT_PAGE_SIZE as usize } else { requested.min(MAX_PAGE_SIZE) as usize }
}
