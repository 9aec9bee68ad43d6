//! Decodes pipeline commands.

use actors::ids::{BuyerId, HoldId, SeatNo, TripId};
use actors::seat_map::limits::{MAX_SEAT_NAME_BYTES, MAX_SEATS_PER_COMMAND};
use actors::seat_map::{Command, CommandBody, Hold, Seats};
use prost::{DecodeError, Message as _};
use proto::pb::pipeline_command::Command as Wire;
use proto::pb::{GetHoldRequest, Legs, PipelineCommand, Problem};
use proto::pipeline::Envelope;
use proto::pipeline::hold_end::HoldEnd;
use proto::pipeline::seat_hold::{OptionalFields, SeatHold};
use smallvec::SmallVec;

use super::request::{Routed, hold_end, legs, route, with_optional_fields};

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
        let mut names = SmallVec::<[&str; 8]>::new();
        let keep = |name| is_within_limits(names.len(), name).then(|| names.push(name));
        if let Some((hold, rest)) = SeatHold::read_with_names(command, keep)
            && let Some(routed) = seat_hold(&hold, &names, rest)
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

/// The general path normalises a name that is too long, and reports the limits.
fn is_within_limits(index: usize, name: &str) -> bool {
    index < MAX_SEATS_PER_COMMAND && name.len() <= MAX_SEAT_NAME_BYTES
}

/// Fast path of [`route`]. Returns `None` for an invalid hold, which the general path reports.
fn seat_hold(hold: &SeatHold<'_>, names: &[&str], rest: &[u8]) -> Option<Routed> {
    let trip = TripId::new(hold.trip_id).ok()?;
    let id = HoldId::new(hold.hold_id).ok()?;
    let seats = match (names.is_empty(), hold.packed_seats.is_empty()) {
        (true, false) => Seats::Numbers(hold.seats().map(SeatNo::new).collect()),
        (false, true) => Seats::Names(names.iter().map(|&name| name.into()).collect()),
        _ => return None,
    };
    let mut body = CommandBody::Hold(Hold {
        buyer: BuyerId::new(hold.buyer_id).ok()?,
        seats,
        legs: legs(hold.legs.map(|(from, to)| Legs { from, to })).ok()?,
        ttl_ms: hold.ttl_ms,
    });
    if !rest.is_empty() {
        body = with_optional_fields(body, &OptionalFields::read(rest)?)?;
    }
    Some(Routed { trip, command: Command { id: id.into(), body } })
}

#[cfg(test)]
mod tests {
    use proto::pb::HoldRequest;

    use super::*;

    fn hold(seats: &[&str], seat_numbers: &[u32]) -> Vec<u8> {
        let command = Some(Wire::Hold(HoldRequest {
            trip_id: "coach".into(),
            hold_id: vec![9; 16].into(),
            seats: seats.iter().map(|&name| name.to_owned()).collect(),
            seat_numbers: seat_numbers.to_vec(),
            legs: Some(Legs { from: 1, to: 3 }),
            ttl_ms: 60_000,
            ..Default::default()
        }));
        PipelineCommand { tag: 7, timeout_ms: 500, command, ..Default::default() }.encode_to_vec()
    }

    fn assert_both_paths_agree(bytes: &[u8]) {
        let fields = |Incoming { tag, timeout_ms, resent, routed, .. }: Incoming| {
            (tag, timeout_ms, resent, routed.ok().map(|it| (it.trip, it.command)))
        };
        assert_eq!(Incoming::read(bytes, fields), Incoming::decode(bytes).map(fields), "{bytes:?}");
    }

    #[test]
    fn seat_names_are_read_as_on_the_general_path() {
        let decomposed = "e\u{301}".repeat(MAX_SEAT_NAME_BYTES / 2);
        assert_both_paths_agree(&hold(&[&decomposed], &[]));
        assert_both_paths_agree(&hold(&["1A"].repeat(MAX_SEATS_PER_COMMAND + 1), &[]));
        for bytes in [hold(&["1A", "", "é"], &[]), hold(&["1A"], &[2]), hold(&[], &[])] {
            assert!(SeatHold::read_with_names(&bytes, |_| Some(())).is_some());
            assert_damage_is_read_alike(&bytes);
        }
    }

    fn assert_damage_is_read_alike(bytes: &[u8]) {
        (0..=bytes.len()).for_each(|end| assert_both_paths_agree(&bytes[..end]));
        for bit in 0..bytes.len() * 8 {
            let mut damaged = bytes.to_vec();
            damaged[bit / 8] ^= 1 << (bit % 8);
            assert_both_paths_agree(&damaged);
        }
    }

    #[test]
    fn optional_fields_are_read_as_on_the_general_path() {
        for (class, cheapest_class) in [("saver", false), ("", true)] {
            let command = Some(Wire::Hold(HoldRequest {
                trip_id: "coach".into(),
                hold_id: vec![9; 16].into(),
                buyer_id: "buyer".into(),
                seats: vec!["1A".into()],
                seat_numbers: Vec::new(),
                legs: None,
                ttl_ms: 0,
                reference: "é-1".into(),
                channel: "web".into(),
                entitlements: 5,
                from_stop: "a".into(),
                to_stop: "b".into(),
                after_departure: true,
                fare_class: class.into(),
                cheapest_class,
                override_rules: true,
                after_close: true,
                override_buyer_limit: true,
            }));
            let bytes = PipelineCommand { command, ..Default::default() }.encode_to_vec();
            let (hold, rest) = SeatHold::read_with_names(&bytes, |_| Some(())).unwrap();
            assert!(seat_hold(&hold, &["1A"], rest).is_some());
            assert_damage_is_read_alike(&bytes);
        }
    }
}
