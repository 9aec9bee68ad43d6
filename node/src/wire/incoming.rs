//! Decodes pipeline commands.

use actors::ids::{BuyerId, HoldId, SeatNo, TripId};
use actors::seat_map::{Command, CommandBody, Hold, Seats};
use prost::{DecodeError, Message as _};
use proto::pb::pipeline_command::Command as Wire;
use proto::pb::{GetHoldRequest, Legs, PipelineCommand, Problem};
use proto::pipeline::Envelope;
use proto::pipeline::hold_end::HoldEnd;
use proto::pipeline::seat_hold::SeatHold;

use super::request::{Routed, hold_end, legs, route};

/// A decoded command with its pipeline envelope.
pub(crate) struct Incoming {
    pub(crate) tag: u32,
    pub(crate) timeout_ms: u32,
    pub(crate) resent: bool,
    /// Set only if the command is sampled and tracing is on.
    pub(crate) traceparent: Option<Box<str>>,
    /// The error is boxed because it is larger than a command and would make every move costlier.
    pub(crate) routed: Result<Routed, Unrouted>,
}

/// An entry of the pipeline that does not go to a shard's log.
pub(crate) enum Unrouted {
    Invalid(Box<Problem>),
    Read(Box<GetHoldRequest>),
}

impl Incoming {
    /// Decodes a `PipelineCommand` and passes it to `take`, which avoids copying a return value.
    pub(crate) fn read<T>(command: &[u8], take: impl FnOnce(Self) -> T) -> Result<T, DecodeError> {
        if let Some(hold) = SeatHold::read(command)
            && let Some(routed) = seat_hold(&hold)
        {
            let SeatHold { tag, timeout_ms, resent, .. } = hold;
            return Ok(take(Self {
                tag,
                timeout_ms,
                resent,
                traceparent: None,
                routed: Ok(routed),
            }));
        }
        Self::decode(command).map(take)
    }

    #[inline(never)]
    fn decode(command: &[u8]) -> Result<Self, DecodeError> {
        // Invalid commands fall through to the general path, which reports the error.
        if let Some((Envelope { tag, timeout_ms, resent }, end)) = HoldEnd::read(command)
            && let Ok(trip) = TripId::new(end.trip_id)
            && let Ok(command) = hold_end(&end)
        {
            return Ok(Self {
                tag,
                timeout_ms,
                resent,
                traceparent: None,
                routed: Ok(Routed { trip, command }),
            });
        }
        let PipelineCommand { tag, timeout_ms, resent, command, traceparent } =
            PipelineCommand::decode(command)?;
        let command = command.ok_or_else(|| Problem::invalid("command", "a command is required"));
        let is_traced = !traceparent.is_empty() && proto::trace::is_enabled();
        let traceparent = is_traced.then(|| traceparent.into());
        let routed = match command {
            Ok(Wire::GetHold(read)) => Err(Unrouted::Read(read.into())),
            command => command.and_then(route).map_err(|problem| Unrouted::Invalid(problem.into())),
        };
        Ok(Self { tag, timeout_ms, resent, traceparent, routed })
    }
}

/// Fast path of [`route`]. Returns `None` for an invalid hold, which the general path reports.
fn seat_hold(hold: &SeatHold<'_>) -> Option<Routed> {
    let trip = TripId::new(hold.trip_id).ok()?;
    let id = HoldId::new(hold.hold_id).ok()?;
    let seats = hold.seats().map(SeatNo::new).collect();
    let body = Hold {
        buyer: BuyerId::new(hold.buyer_id).ok()?,
        seats: (!hold.packed_seats.is_empty()).then_some(Seats::Numbers(seats))?,
        legs: legs(hold.legs.map(|(from, to)| Legs { from, to })).ok()?,
        ttl_ms: hold.ttl_ms,
    };
    Some(Routed { trip, command: Command { id: id.into(), body: CommandBody::Hold(body) } })
}
