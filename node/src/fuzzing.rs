//! Doors to this crate's private readers of requests and files. They are there for the fuzz targets alone.

use actors::ids::TripId;
use actors::seat_map::{Command, SeatMap};
use prost::DecodeError;
use proto::ids::ShardId;
use proto::pb::{self, Problem, pipeline_command};

use crate::faults::Faults;
use crate::identity::Identity;
use crate::wire::question::{self, Question};
use crate::wire::{Routed, TripParts};

/// Reads a command of a pipeline and checks every field.
///
/// # Errors
/// When it cannot be read; inside, what the client is told.
pub fn incoming(command: &[u8]) -> Result<Result<(TripId, Command), Problem>, DecodeError> {
    let read = crate::wire::Incoming::read(command, |read| read)?;
    Ok(read.routed.map(|routed| (routed.trip, routed.command)).map_err(|problem| *problem))
}

/// Checks every field of a request, as for a command that came from a client.
///
/// # Errors
/// What the client is told.
pub fn route(wire: pipeline_command::Command) -> Result<(TripId, Command), Problem> {
    crate::wire::route(wire).map(|routed| (routed.trip, routed.command))
}

/// What a node answers to somebody who looks at a trip. It has only this one.
///
/// # Errors
/// What the client is told.
pub fn get_trip(
    request: pb::GetTripRequest,
    map: &SeatMap,
) -> Result<pb::GetTripResponse, Problem> {
    question::get_trip(request).and_then(|Question { look, .. }| look(map, ShardId::new(0)))
}

/// As [`get_trip`], of a hold.
///
/// # Errors
/// What the client is told.
pub fn get_hold(
    request: &pb::GetHoldRequest,
    map: &SeatMap,
) -> Result<pb::GetHoldResponse, Problem> {
    question::get_hold(request).and_then(|Question { look, .. }| look(map, ShardId::new(0)))
}

/// As [`get_trip`], of a seat.
///
/// # Errors
/// What the client is told.
pub fn explain_seat(
    request: pb::ExplainSeatRequest,
    map: &SeatMap,
) -> Result<pb::ExplainSeatResponse, Problem> {
    question::explain_seat(request).and_then(|Question { look, .. }| look(map, ShardId::new(0)))
}

/// Puts the parts of a trip together.
///
/// # Errors
/// What the client is told.
pub fn gather(
    parts: impl IntoIterator<Item = pb::OpenTripStreamRequest>,
) -> Result<pb::OpenTripRequest, Problem> {
    let mut gathered = TripParts::default();
    parts.into_iter().try_for_each(|part| gathered.take(part))?;
    gathered.whole()
}

/// Takes an order of a fault, and lets these commands meet it.
///
/// # Errors
/// What the caller is told.
pub fn order_fault(
    order: pb::OrderFaultRequest,
    commands: impl IntoIterator<Item = (TripId, Command)>,
) -> Result<pb::OrderedFault, Problem> {
    let faults = Faults::default();
    let ordered = faults.order(order)?;
    for (trip, command) in commands {
        let _ = faults.meet(&Routed { trip, command });
    }
    assert_eq!(faults.end(ordered.fault_id), 1, "it is over when it is ended");
    Ok(ordered)
}

/// Reads the text of `IDENTITY.toml` and writes it again.
#[must_use]
pub fn identity(text: &str) -> Option<String> {
    toml::to_string(&Identity::parse(text).ok()?).ok()
}
