//! Decodes pipeline commands into their borrowed form.

use actors::ids::{CommandId, SeatNo, TripId};
use actors::seat_map::limits::{MAX_SEAT_NAME_BYTES, MAX_SEATS_PER_COMMAND};
use actors::seat_map::{CommandRef, SeatNames};
use prost::{DecodeError, Message as _};
use proto::pb::pipeline_command::Command as Wire;
use proto::pb::{GetHoldRequest, Legs, PipelineCommand, Problem};
use proto::pipeline::Envelope;
use proto::pipeline::hold_end::HoldEnd;
use proto::pipeline::seat_hold::{OptionalFields, SeatHold};

use super::enquiry::EnquiryCall;
use super::problem::malformed;
use super::request::{RoutedRef, hold_end, route, seat_hold, set_optional_fields};

/// A decoded command with its pipeline envelope.
pub(crate) struct Incoming<'a> {
    pub(crate) envelope: Envelope,
    /// Set only if the command is sampled and tracing is on.
    pub(crate) traceparent: Option<Box<str>>,
    pub(crate) routed: Result<&'a RoutedRef<'a>, Unrouted>,
}

/// An entry of the pipeline that does not go to a shard's log.
pub(crate) enum Unrouted {
    Invalid(Box<Problem>),
    Read(Box<GetHoldRequest>),
    Enquiry(Result<EnquiryCall, Box<Problem>>),
}

impl Incoming<'_> {
    /// Decodes a `PipelineCommand` and lends it to `take`.
    pub(crate) fn read<T>(
        command: &[u8],
        take: impl FnOnce(Incoming<'_>) -> T,
    ) -> Result<T, DecodeError> {
        match &read_in_place(command) {
            &Some((envelope, ref routed)) => {
                Ok(take(Incoming { envelope, traceparent: None, routed: Ok(routed) }))
            }
            None => match EnquiryCall::read(command) {
                Some((envelope, call)) => {
                    let routed = Err(Unrouted::Enquiry(Ok(call)));
                    Ok(take(Incoming { envelope, traceparent: None, routed }))
                }
                None => decode(command, take),
            },
        }
    }
}

/// Reads a valid hold, confirm or release whose fields are in order, without copying them.
fn read_in_place(command: &[u8]) -> Option<(Envelope, RoutedRef<'_>)> {
    let mut names = SeatNames::new();
    let keep = |name| is_within_limits(names.len(), name).then(|| names.push(name));
    let Some((hold, rest)) = SeatHold::read_with_names(command, keep) else {
        let (envelope, end) = HoldEnd::read(command)?;
        let trip = TripId::new(end.trip_id).ok()?;
        return Some((envelope, RoutedRef { trip, command: hold_end(&end).ok()? }));
    };
    let SeatHold { tag, timeout_ms, resent, .. } = hold;
    let trip = TripId::new(hold.trip_id).ok()?;
    let id = CommandId::new(hold.hold_id).ok()?;
    let numbers = hold.seats().map(SeatNo::new).collect();
    let legs = hold.legs.map(|(from, to)| Legs { from, to });
    let mut body = seat_hold(hold.buyer_id, names, numbers, legs, hold.ttl_ms).ok()?;
    if !rest.is_empty() {
        set_optional_fields(&mut body, &OptionalFields::read(rest)?).ok()?;
    }
    Some((
        Envelope { tag, timeout_ms, resent },
        RoutedRef { trip, command: CommandRef { id, body } },
    ))
}

/// [`decode`] normalises a name that is too long, and reports the limits.
fn is_within_limits(index: usize, name: &str) -> bool {
    index < MAX_SEATS_PER_COMMAND && name.len() <= MAX_SEAT_NAME_BYTES
}

/// Reads any command with prost, and reports why it is invalid.
#[inline(never)]
fn decode<T>(command: &[u8], take: impl FnOnce(Incoming<'_>) -> T) -> Result<T, DecodeError> {
    let PipelineCommand { tag, timeout_ms, resent, command, traceparent } =
        PipelineCommand::decode(command)?;
    let envelope = Envelope { tag, timeout_ms, resent };
    let command = command.ok_or_else(|| Problem::invalid("command", "a command is required"));
    let is_traced = !traceparent.is_empty() && proto::trace::is_enabled();
    let traceparent = is_traced.then(|| traceparent.into());
    let routed = match command {
        Ok(Wire::GetHold(read)) => Err(Unrouted::Read(read.into())),
        Ok(Wire::Enquire(request)) => {
            Err(Unrouted::Enquiry(EnquiryCall::new(&request).map_err(Box::new)))
        }
        command => command.and_then(route).map_err(|it| Unrouted::Invalid(malformed(it).into())),
    };
    Ok(match routed {
        Ok(routed) => take(Incoming { envelope, traceparent, routed: Ok(&routed.borrowed()) }),
        Err(other) => take(Incoming { envelope, traceparent, routed: Err(other) }),
    })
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
        let fields = |Incoming { envelope, routed, .. }: Incoming<'_>| {
            (envelope, routed.ok().map(|it| (it.trip.clone(), it.command.to_command())))
        };
        assert_eq!(Incoming::read(bytes, fields), decode(bytes, fields), "{bytes:?}");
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
                if_names: 0x0102_0304_0506_0708,
            }));
            let bytes = PipelineCommand { command, ..Default::default() }.encode_to_vec();
            assert!(read_in_place(&bytes).is_some());
            assert_damage_is_read_alike(&bytes);
        }
    }
}
