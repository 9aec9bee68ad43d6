//! Encodes and decodes an `EnquireRequest` without an allocation for each item.

use prost::Message as _;

use crate::pb::{EnquireRequest, Enquiry, Legs, Seller};
use crate::pipeline::Envelope;
use crate::pipeline::fields::{Fields, ROOM_BYTES, Writer, append};

/// Bytes to reserve for an item: a trip id, and its legs or two short stop ids.
const TYPICAL_ITEM_BYTES: usize = 48;

/// Protobuf field keys.
mod key {
    use crate::pipeline::fields::{delimited, varint};

    pub(super) const ENQUIRE: u64 = delimited(20);
    pub(super) const ITEMS: u64 = delimited(1);
    pub(super) const MAX_STALENESS_MS: u64 = varint(2);
    pub(super) const LOCAL_ONLY: u64 = varint(3);
    pub(super) const TRIP_ID: u64 = delimited(1);
    pub(super) const LEGS: u64 = delimited(2);
    pub(super) const FROM_STOP: u64 = delimited(3);
    pub(super) const TO_STOP: u64 = delimited(4);
    pub(super) const SELLER: u64 = delimited(5);
    pub(super) const PARTY_SIZE: u64 = varint(6);
    pub(super) const MIN_POSITION: u64 = varint(7);
}

/// A borrowed [`Enquiry`].
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct ItemRef<'a> {
    pub trip_id: &'a str,
    pub legs: Option<Legs>,
    pub from_stop: &'a str,
    pub to_stop: &'a str,
    pub seller: Option<&'a Seller>,
    pub party_size: u32,
    pub min_position: u64,
}

impl<'a> From<&'a Enquiry> for ItemRef<'a> {
    #[inline]
    fn from(item: &'a Enquiry) -> Self {
        Self {
            trip_id: &item.trip_id,
            legs: item.legs,
            from_stop: &item.from_stop,
            to_stop: &item.to_stop,
            seller: item.seller.as_ref(),
            party_size: item.party_size,
            min_position: item.min_position,
        }
    }
}

/// An encoded `EnquireRequest` without `local_only`.
#[derive(Debug)]
pub struct EncodedEnquire(Vec<u8>);

impl EncodedEnquire {
    /// A request without items, and with room for this many.
    #[must_use]
    pub fn with_capacity(items: usize) -> Self {
        Self(Vec::with_capacity(items * TYPICAL_ITEM_BYTES + ROOM_BYTES))
    }

    /// Appends an item.
    pub fn push(&mut self, item: ItemRef<'_>) {
        let seller = item.seller.map(Seller::encode_to_vec);
        append(&mut self.0, |into| {
            let nested = into.begin(key::ITEMS);
            into.bytes(key::TRIP_ID, item.trip_id.as_bytes());
            if let Some(Legs { from, to }) = item.legs {
                into.pair(key::LEGS, from.into(), to.into());
            }
            into.bytes(key::FROM_STOP, item.from_stop.as_bytes());
            into.bytes(key::TO_STOP, item.to_stop.as_bytes());
            if let Some(seller) = &seller {
                into.element(key::SELLER, seller);
            }
            into.number(key::PARTY_SIZE, item.party_size.into());
            into.number(key::MIN_POSITION, item.min_position);
            into.end(nested);
        });
    }

    /// Call it after the last item, because the node's fast path needs the fields in order.
    pub fn set_max_staleness_ms(&mut self, ms: u32) {
        append(&mut self.0, |into| into.number(key::MAX_STALENESS_MS, ms.into()));
    }

    /// An upper bound on the bytes written by [`EncodedEnquire::write`].
    #[must_use]
    pub fn max_bytes(&self) -> usize {
        const KEY_AND_LENGTH: usize = 2 + 5;
        KEY_AND_LENGTH + self.0.len()
    }

    /// Writes the `PipelineCommand` fields that are not part of the [`Envelope`].
    #[inline]
    pub fn write(&self, into: &mut Writer<'_>) {
        into.element(key::ENQUIRE, &self.0);
    }

    /// The request, for a unary call.
    #[must_use]
    pub fn to_request(&self) -> EnquireRequest {
        EnquireRequest::decode(self.0.as_slice()).expect("it was encoded from valid fields")
    }
}

/// An `EnquireRequest` whose items are still encoded.
#[derive(Clone, Copy, Debug)]
pub struct EnquireRef<'a> {
    encoded: &'a [u8],
    pub item_count: usize,
    pub max_staleness_ms: u32,
    pub local_only: bool,
}

impl<'a> EnquireRef<'a> {
    /// Decodes a `PipelineCommand`. Returns `None` for other commands, malformed input, and
    /// unknown, duplicate or out-of-order fields. The caller must then decode it with prost.
    #[must_use]
    pub fn read(command: &'a [u8]) -> Option<(Envelope, Self)> {
        Envelope::read_around(command, |command| {
            if !command.has(key::ENQUIRE) {
                return None;
            }
            let encoded = command.content()?;
            let mut request = Fields::of(encoded);
            let mut item_count = 0;
            while request.has(key::ITEMS) {
                request.content()?;
                item_count += 1;
            }
            let max_staleness_ms = request.number(key::MAX_STALENESS_MS)? as u32;
            let local_only = request.number(key::LOCAL_ONLY)? != 0;
            request.end().map(|()| Self { encoded, item_count, max_staleness_ms, local_only })
        })
    }

    /// Lends each item to `take`. Stops with `None` at one that needs prost, like [`Self::read`].
    #[inline]
    #[must_use]
    pub fn read_items(&self, mut take: impl FnMut(ItemRef<'_>)) -> Option<()> {
        let mut request = Fields::of(self.encoded);
        while request.has(key::ITEMS) {
            let mut item = Fields::of(request.content()?);
            let trip_id = item.text(key::TRIP_ID)?;
            let legs = item.pair(key::LEGS)?;
            let legs = legs.map(|(from, to)| Legs { from: from as u32, to: to as u32 });
            let from_stop = item.text(key::FROM_STOP)?;
            let to_stop = item.text(key::TO_STOP)?;
            let seller = match item.has(key::SELLER) {
                true => Some(Seller::decode(item.content()?).ok()?),
                false => None,
            };
            let party_size = item.number(key::PARTY_SIZE)? as u32;
            let min_position = item.number(key::MIN_POSITION)?;
            item.end()?;
            let seller = seller.as_ref();
            take(ItemRef { trip_id, legs, from_stop, to_stop, seller, party_size, min_position });
        }
        Some(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::pb::pipeline_command::Command;
    use crate::pb::{PipelineCommand, PipelineRequest};
    use crate::pipeline::fields::{damaged, with_unknown_field};

    fn request() -> EnquireRequest {
        let full = Enquiry {
            trip_id: "ice-1".into(),
            legs: Some(Legs { from: 0, to: 70_000 }),
            from_stop: "Köln".into(),
            to_stop: "x".repeat(ROOM_BYTES),
            seller: Some(Seller { channel: "web".into(), entitlements: 3, ..Seller::default() }),
            party_size: 4,
            min_position: u64::MAX,
        };
        let empty_parts = Enquiry {
            legs: Some(Legs::default()),
            seller: Some(Seller::default()),
            ..Enquiry::default()
        };
        let items = vec![full, Enquiry::default(), empty_parts];
        EnquireRequest { items, max_staleness_ms: 500, local_only: false }
    }

    fn command(
        Envelope { tag, timeout_ms, resent }: Envelope,
        request: EnquireRequest,
    ) -> PipelineCommand {
        let command = Some(Command::Enquire(request));
        PipelineCommand { tag, timeout_ms, resent, command, ..Default::default() }
    }

    const ENVELOPE: Envelope = Envelope { tag: 300, timeout_ms: 1_000, resent: true };

    fn read(bytes: &[u8]) -> Option<PipelineCommand> {
        let (envelope, request) = EnquireRef::read(bytes)?;
        let mut items = Vec::new();
        request.read_items(|item| {
            items.push(Enquiry {
                trip_id: item.trip_id.into(),
                legs: item.legs,
                from_stop: item.from_stop.into(),
                to_stop: item.to_stop.into(),
                seller: item.seller.cloned(),
                party_size: item.party_size,
                min_position: item.min_position,
            });
        })?;
        let EnquireRef { item_count, max_staleness_ms, local_only, .. } = request;
        assert_eq!(item_count, items.len());
        Some(command(envelope, EnquireRequest { items, max_staleness_ms, local_only }))
    }

    #[test]
    fn encoding_matches_prost() {
        let mut encoded = EncodedEnquire::with_capacity(1);
        request().items.iter().for_each(|item| encoded.push(item.into()));
        encoded.set_max_staleness_ms(request().max_staleness_ms);
        assert_eq!(encoded.to_request(), request());
        let mut bytes = Vec::new();
        append(&mut bytes, |into| ENVELOPE.write_around(into, |into| encoded.write(into)));
        let whole = PipelineRequest { commands: vec![command(ENVELOPE, request())] };
        assert_eq!(bytes, whole.encode_to_vec());
    }

    #[test]
    fn decoding_matches_prost_or_is_left_to_it() {
        let command = command(ENVELOPE, EnquireRequest { local_only: true, ..request() });
        let bytes = command.encode_to_vec();
        assert_eq!(read(&bytes), Some(command));
        for path in [&[][..], &[20], &[20, 1], &[20, 1, 2]] {
            assert_eq!(read(&with_unknown_field(&bytes, path)), None, "{path:?}");
        }
        for damaged in damaged(&bytes) {
            if let Some(read) = read(&damaged) {
                assert_eq!(Ok(read), PipelineCommand::decode(damaged.as_slice()));
            }
        }
    }
}
