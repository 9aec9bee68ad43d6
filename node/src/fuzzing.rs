//! Exposes private request and file decoders to the fuzz targets.

use actors::ids::TripId;
use actors::seat_map::{Command, SeatMap};
use prost::DecodeError;
use proto::ids::ShardId;
use proto::pb::{self, Problem, pipeline_command};

use crate::data_dir::identity::Identity;
use crate::faults::Faults;
use crate::wire::query::{self, Query};
use crate::wire::{Routed, TripParts};

/// Decodes and validates a pipeline command.
///
/// # Errors
/// The outer error is a decoding failure, the inner one a validation failure.
pub fn incoming(command: &[u8]) -> Result<Result<(TripId, Command), Problem>, DecodeError> {
    crate::wire::Incoming::read(command, |read| match read.routed {
        Ok(routed) => Ok((routed.trip.clone(), routed.command.to_command())),
        Err(crate::wire::Unrouted::Invalid(problem)) => Err(*problem),
        Err(crate::wire::Unrouted::Read(read)) => route(pipeline_command::Command::GetHold(*read)),
        Err(crate::wire::Unrouted::Enquiry(_)) => {
            route(pipeline_command::Command::Enquire(Default::default()))
        }
    })
}

/// Validates a client command.
///
/// # Errors
/// If a field is invalid.
pub fn route(wire: pipeline_command::Command) -> Result<(TripId, Command), Problem> {
    crate::wire::route(wire).map(|routed| (routed.trip, routed.command))
}

/// Runs `GetTrip` against `map`, whichever trip the request names.
///
/// # Errors
/// The problem that the client would receive.
pub fn get_trip(
    request: pb::GetTripRequest,
    map: &SeatMap,
) -> Result<pb::GetTripResponse, Problem> {
    query::get_trip(request, map.clock()).and_then(|Query { read, .. }| read(map, ShardId::new(0)))
}

/// Runs `GetHold` against `map`.
///
/// # Errors
/// The problem that the client would receive.
pub fn get_hold(
    request: &pb::GetHoldRequest,
    map: &SeatMap,
) -> Result<pb::GetHoldResponse, Problem> {
    query::get_hold(request, map.clock()).and_then(|Query { read, .. }| read(map, ShardId::new(0)))
}

/// Runs `ExplainSeat` against `map`.
///
/// # Errors
/// The problem that the client would receive.
pub fn explain_seat(
    request: pb::ExplainSeatRequest,
    map: &SeatMap,
) -> Result<pb::ExplainSeatResponse, Problem> {
    query::explain_seat(request, Default::default())
        .and_then(|Query { read, .. }| read(map, ShardId::new(0)))
}

/// Reassembles a streamed trip.
///
/// # Errors
/// If parts are missing, out of order or too large.
pub fn gather(
    parts: impl IntoIterator<Item = pb::OpenTripStreamRequest>,
) -> Result<pb::OpenTripRequest, Problem> {
    let mut gathered = TripParts::default();
    parts.into_iter().try_for_each(|part| gathered.take(part))?;
    gathered.whole()
}

/// Activates a fault, evaluates it against `commands` and ends it.
///
/// # Errors
/// If the fault request is invalid.
pub fn order_fault(
    order: pb::OrderFaultRequest,
    commands: impl IntoIterator<Item = (TripId, Command)>,
) -> Result<pb::OrderedFault, Problem> {
    let faults = Faults::default();
    let ordered = faults.inject(order)?;
    for (trip, command) in commands {
        let _ = faults.evaluate(&Routed { trip, command }.borrowed());
    }
    assert_eq!(faults.end(ordered.fault_id), 1, "exactly one fault ends");
    Ok(ordered)
}

/// Parses and reserializes `IDENTITY.toml`.
#[must_use]
pub fn identity(text: &str) -> Option<String> {
    toml::to_string(&Identity::parse(text).ok()?).ok()
}
