//! Allocation-free encoding and decoding of the most common command, a hold of given seats. The
//! wire format is an ordinary `PipelineCommand`.

use crate::ids::text_of;
use crate::pipeline::Envelope;
use crate::pipeline::fields::{Fields, Writer, delimited, put_varint, varint};

/// A borrowed `HoldRequest` by seat numbers, with the fields of its `PipelineCommand`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct SeatHold<'a> {
    /// `PipelineCommand.tag`
    pub tag: u32,
    /// `PipelineCommand.timeout_ms`
    pub timeout_ms: u32,
    /// `PipelineCommand.resent`
    pub resent: bool,
    /// The trip id.
    pub trip_id: &'a str,
    /// The hold's id.
    pub hold_id: [u8; 16],
    /// The buyer id.
    pub buyer_id: &'a str,
    /// Seat numbers as packed varints. See [`pack_seats`] and [`SeatHold::seats`].
    pub packed_seats: &'a [u8],
    /// The boarding and alighting stops, or `None` for the whole trip.
    pub legs: Option<(u32, u32)>,
    /// Time to live in milliseconds, or 0 for the trip's default.
    pub ttl_ms: u64,
}

/// The optional fields of a borrowed `HoldRequest`. It is exhaustive, so that the node's conversion
/// does not compile if it misses one.
#[doc(hidden)]
#[derive(Debug)]
pub struct OptionalFields<'a> {
    pub reference: &'a str,
    pub channel: &'a str,
    pub entitlements: u32,
    pub from_stop: &'a str,
    pub to_stop: &'a str,
    pub after_departure: bool,
    pub fare_class: &'a str,
    pub cheapest_class: bool,
    pub override_rules: bool,
    pub after_close: bool,
    pub override_buyer_limit: bool,
    pub if_names: u64,
}

impl<'a> OptionalFields<'a> {
    /// Decodes the bytes that [`SeatHold::read_with_names`] has left, by the same rules.
    #[must_use]
    #[inline]
    pub fn read(rest: &'a [u8]) -> Option<Self> {
        let mut fields = Fields::of(rest);
        let read = Self {
            reference: fields.text(delimited(8))?,
            channel: fields.text(delimited(9))?,
            entitlements: fields.number(varint(10))? as u32,
            from_stop: fields.text(delimited(11))?,
            to_stop: fields.text(delimited(12))?,
            after_departure: fields.number(varint(13))? != 0,
            fare_class: fields.text(delimited(14))?,
            cheapest_class: fields.number(varint(15))? != 0,
            override_rules: fields.number(varint(16))? != 0,
            after_close: fields.number(varint(17))? != 0,
            override_buyer_limit: fields.number(varint(18))? != 0,
            if_names: fields.fixed64(19)?,
        };
        fields.end().map(|()| read)
    }
}

/// Protobuf field keys.
mod key {
    const VARINT: u64 = 0;
    const BYTES: u64 = 2;
    pub(super) const HOLD: u64 = 2 << 3 | BYTES;
    pub(super) const TRIP_ID: u64 = 1 << 3 | BYTES;
    pub(super) const HOLD_ID: u64 = 2 << 3 | BYTES;
    pub(super) const BUYER_ID: u64 = 3 << 3 | BYTES;
    pub(super) const SEAT_NAMES: u64 = 4 << 3 | BYTES;
    pub(super) const SEAT_NUMBERS: u64 = 5 << 3 | BYTES;
    pub(super) const LEGS: u64 = 6 << 3 | BYTES;
    pub(super) const TTL_MS: u64 = 7 << 3 | VARINT;
}

impl<'a> SeatHold<'a> {
    /// Decodes a `PipelineCommand`. Returns `None` for other commands, malformed input, and
    /// unknown, duplicate or out-of-order fields. The caller must then decode it with prost.
    #[must_use]
    #[inline]
    pub fn read(command: &'a [u8]) -> Option<Self> {
        Self::read_with_names(command, |_| None)
            .and_then(|(hold, rest)| rest.is_empty().then_some(hold))
    }

    /// Like [`SeatHold::read`], and passes each seat name to `take`, which can refuse the hold.
    /// Also returns the unread fields of the `HoldRequest`.
    #[doc(hidden)]
    #[inline]
    pub fn read_with_names(
        command: &'a [u8],
        mut take: impl FnMut(&'a str) -> Option<()>,
    ) -> Option<(Self, &'a [u8])> {
        let mut command = Fields::of(command);
        let tag = command.number(Envelope::TAG)? as u32;
        let mut request = Fields::of(command.bytes(key::HOLD)?);
        let trip_id = request.text(key::TRIP_ID)?;
        let hold_id = request.bytes(key::HOLD_ID)?.try_into().ok()?;
        let buyer_id = request.text(key::BUYER_ID)?;
        while request.has(key::SEAT_NAMES) {
            take(text_of(request.content()?)?)?;
        }
        let hold = Self {
            tag,
            trip_id,
            hold_id,
            buyer_id,
            packed_seats: request.bytes(key::SEAT_NUMBERS)?,
            legs: request.pair(key::LEGS)?.map(|(from, to)| (from as u32, to as u32)),
            ttl_ms: request.number(key::TTL_MS)?,
            timeout_ms: command.number(Envelope::TIMEOUT_MS)? as u32,
            resent: command.number(Envelope::RESENT)? != 0,
        };
        let mut seats = Fields::of(hold.packed_seats);
        while seats.end().is_none() {
            seats.varint()?;
        }
        command.end().map(|()| (hold, request.rest()))
    }

    /// Iterates over the seat numbers.
    #[inline]
    pub fn seats(&self) -> impl Iterator<Item = u32> + use<'a> {
        let mut seats = Fields::of(self.packed_seats);
        // `read` has already validated the varints.
        std::iter::from_fn(move || seats.varint().map(|seat| seat as u32))
    }

    /// An upper bound on the bytes written by [`SeatHold::write`].
    #[must_use]
    #[inline]
    pub fn max_bytes(&self) -> usize {
        // Four keys with five-byte lengths, plus the id, legs and TTL fields.
        const FIXED: usize = 4 * 6 + 18 + 14 + 11;
        FIXED + self.trip_id.len() + self.buyer_id.len() + self.packed_seats.len()
    }

    /// Writes the `PipelineCommand` fields that are not part of the [`Envelope`].
    #[inline]
    pub fn write(&self, into: &mut Writer<'_>) {
        let Self {
            tag: _,
            timeout_ms: _,
            resent: _,
            trip_id,
            hold_id,
            buyer_id,
            packed_seats,
            legs,
            ttl_ms,
        } = *self;
        let request = into.begin(key::HOLD);
        into.bytes(key::TRIP_ID, trip_id.as_bytes());
        into.bytes(key::HOLD_ID, &hold_id);
        into.bytes(key::BUYER_ID, buyer_id.as_bytes());
        into.bytes(key::SEAT_NUMBERS, packed_seats);
        if let Some((from, to)) = legs {
            into.pair(key::LEGS, from.into(), to.into());
        }
        into.number(key::TTL_MS, ttl_ms);
        into.end(request);
    }
}

/// Encodes seat numbers for [`SeatHold::packed_seats`].
pub fn pack_seats(seats: impl IntoIterator<Item = u32>, into: &mut Vec<u8>) {
    seats.into_iter().for_each(|seat| put_varint(seat.into(), into));
}

#[cfg(test)]
mod tests {
    use prost::Message as _;

    use super::*;
    use crate::pb::{HoldRequest, Legs, PipelineCommand, pipeline_command::Command};
    use crate::pipeline::fields::with_unknown_field;

    fn command(seats: Vec<u32>, legs: Option<Legs>, ttl_ms: u64, buyer: &str) -> PipelineCommand {
        let hold = HoldRequest {
            trip_id: "coach-101".into(),
            hold_id: vec![9; 16].into(),
            buyer_id: buyer.into(),
            seat_numbers: seats,
            legs,
            ttl_ms,
            ..Default::default()
        };
        let command = Some(Command::Hold(hold));
        PipelineCommand {
            tag: 300,
            timeout_ms: 5_000,
            resent: ttl_ms == 0,
            command,
            ..Default::default()
        }
    }

    fn commands() -> Vec<PipelineCommand> {
        let legs = |from, to| Some(Legs { from, to });
        vec![
            command(vec![1], None, 60_000, "ann"),
            command(vec![0, 127, 128, u32::MAX], legs(3, 4), 0, ""),
            command(vec![7; 200], legs(0, 0), 1, "bo"),
            command(vec![], legs(0, 70_000), u64::MAX, "é"),
            command(vec![1; 130], legs(u32::MAX, u32::MAX), u64::MAX, &"x".repeat(130)),
        ]
    }

    /// Converts to prost's representation.
    fn as_message(hold: &SeatHold<'_>) -> PipelineCommand {
        let request = HoldRequest {
            trip_id: hold.trip_id.into(),
            hold_id: hold.hold_id.to_vec().into(),
            buyer_id: hold.buyer_id.into(),
            seat_numbers: hold.seats().collect(),
            legs: hold.legs.map(|(from, to)| Legs { from, to }),
            ttl_ms: hold.ttl_ms,
            ..Default::default()
        };
        let tag = hold.tag;
        let timeout_ms = hold.timeout_ms;
        let resent = hold.resent;
        PipelineCommand {
            tag,
            timeout_ms,
            resent,
            command: Some(Command::Hold(request)),
            ..Default::default()
        }
    }

    #[test]
    fn encoding_and_decoding_match_prost() {
        for message in commands() {
            let bytes = message.encode_to_vec();
            let hold = SeatHold::read(&bytes).expect("it is a hold by numbers");
            assert_eq!(as_message(&hold), message);
            let mut written = Vec::new();
            crate::pipeline::fields::append(&mut written, |into| hold.write(into));
            assert!(written.len() <= hold.max_bytes());
            let bare = PipelineCommand { command: message.command, ..Default::default() };
            assert_eq!(written, bare.encode_to_vec());
        }
    }

    /// Any input that the fast path accepts must decode identically with prost.
    #[test]
    fn corrupt_input_matches_prost_or_falls_back() {
        for bytes in commands().iter().map(PipelineCommand::encode_to_vec) {
            for damaged in crate::pipeline::fields::damaged(&bytes) {
                if let Some(hold) = SeatHold::read(&damaged) {
                    let whole = PipelineCommand::decode(damaged.as_slice());
                    assert_eq!(whole, Ok(as_message(&hold)), "{damaged:?}");
                }
            }
        }
    }

    #[test]
    fn an_unknown_field_at_any_depth_falls_back_to_prost() {
        for (sample, path) in [(1, &[][..]), (1, &[2]), (1, &[2, 6])] {
            let message = commands().remove(sample);
            let bytes = with_unknown_field(&message.encode_to_vec(), path);
            assert_eq!(SeatHold::read(&bytes), None, "{path:?}");
            assert_eq!(PipelineCommand::decode(bytes.as_slice()), Ok(message));
        }
    }

    #[test]
    fn the_names_id_is_read_as_prost_writes_it() {
        let if_names = 0x0102_0304_0506_0708;
        let bytes = HoldRequest { if_names, ..Default::default() }.encode_to_vec();
        assert_eq!(OptionalFields::read(&bytes).map(|it| it.if_names), Some(if_names));
        assert!(OptionalFields::read(&bytes[..bytes.len() - 1]).is_none());
    }

    #[test]
    fn other_commands_are_left_to_prost() {
        let mut by_name = command(vec![], None, 1, "");
        if let Some(Command::Hold(hold)) = &mut by_name.command {
            hold.seats = vec!["1A".into()];
        }
        let confirm = Some(Command::Confirm(Default::default()));
        for other in [by_name, PipelineCommand { command: confirm, ..Default::default() }] {
            assert_eq!(SeatHold::read(&other.encode_to_vec()), None);
        }
        let twice = command(vec![1], None, 1, "").encode_to_vec().repeat(2);
        assert_eq!(SeatHold::read(&twice), None);
        assert_eq!(SeatHold::read(&[]), None);
    }
}
