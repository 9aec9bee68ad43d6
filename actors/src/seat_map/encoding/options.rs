//! Encoding of a hold's options: the bytes that prost writes, at a fraction of its cost.
//!
//! Every replica decodes, fingerprints and publishes them. The writer and the tests list every
//! field, so that adding one without encoding it is a compile error.

use std::sync::Arc;

use prost::Message;
use proto::pipeline::fields::{self, Writer, delimited, varint};

use super::error::DecodeError;
use super::tags::option;
use super::wire::{Reader, from_bytes, invalid};
use crate::seat_map::model::OptionsRef;

const WHAT: &str = "set of tagged fields";

/// Writes the options with their length.
pub(crate) fn put(out: &mut Vec<u8>, options: &OptionsRef<'_>) {
    fields::append(out, |out| {
        let message = out.begin_delimited();
        write(out, options);
        out.end(message);
    });
}

/// Writes the fields.
pub(crate) fn write(out: &mut Writer<'_>, options: &OptionsRef<'_>) {
    let OptionsRef {
        reference,
        channel,
        entitlements,
        after_departure,
        fare_class,
        cheapest_class,
        override_rules,
        split_seats,
        bundle,
        split,
        after_close,
        override_buyer_limit,
        ride,
        exchange,
    } = options;
    out.bytes(delimited(option::REFERENCE), reference.as_bytes());
    out.bytes(delimited(option::CHANNEL), channel.as_bytes());
    out.number(varint(option::ENTITLEMENTS), (*entitlements).into());
    out.number(varint(option::AFTER_DEPARTURE), (*after_departure).into());
    out.bytes(delimited(option::FARE_CLASS), fare_class.as_bytes());
    out.number(varint(option::CHEAPEST_CLASS), (*cheapest_class).into());
    out.number(varint(option::OVERRIDE_RULES), (*override_rules).into());
    out.number(varint(option::SPLIT_SEATS), (*split_seats).into());
    if let Some(bundle) = bundle {
        out.element(delimited(option::BUNDLE), &bundle.encode_to_vec());
    }
    if let Some(split) = split {
        out.element(delimited(option::SPLIT), &split.encode_to_vec());
    }
    out.number(varint(option::AFTER_CLOSE), (*after_close).into());
    out.number(varint(option::OVERRIDE_BUYER_LIMIT), (*override_buyer_limit).into());
    if let Some(ride) = ride {
        out.element(delimited(option::RIDE), &ride.encode_to_vec());
    }
    if let Some(exchange) = exchange {
        out.element(delimited(option::EXCHANGE), &exchange.encode_to_vec());
    }
}

/// Reads non-empty options, exactly as [`put`] writes them. The caller validates their values.
pub(crate) fn get<'a>(reader: &mut Reader<'a>) -> Result<OptionsRef<'a>, DecodeError> {
    let mut options = OptionsRef::default();
    read(reader, &mut options).map(|()| options)
}

/// Like [`get`], into empty options.
#[inline]
pub(super) fn read<'a>(
    reader: &mut Reader<'a>,
    options: &mut OptionsRef<'a>,
) -> Result<(), DecodeError> {
    let len = reader.count(usize::MAX, "message length")?;
    if len == 0 {
        return invalid("set of options");
    }
    from_bytes(reader.take(len)?, |reader| merge(reader, options)).or(invalid(WHAT))
}

fn merge<'a>(reader: &mut Reader<'a>, options: &mut OptionsRef<'a>) -> Result<(), DecodeError> {
    const VARINT: u64 = 0;
    const BYTES: u64 = 2;
    let mut last_tag = 0;
    while !reader.is_at_end() {
        let key = reader.number()?;
        let tag = key >> 3;
        // Only a message is written when it is empty.
        let is_default = reader.rest().first() == Some(&0)
            && !matches!(tag, option::BUNDLE | option::SPLIT | option::RIDE | option::EXCHANGE);
        if tag <= last_tag || is_default {
            return invalid(WHAT);
        }
        last_tag = tag;
        match (tag, key & 7) {
            (option::REFERENCE, BYTES) => options.reference = reader.text(usize::MAX, WHAT)?,
            (option::CHANNEL, BYTES) => options.channel = reader.text(usize::MAX, WHAT)?,
            (option::ENTITLEMENTS, VARINT) => options.entitlements = reader.small(WHAT)?,
            (option::AFTER_DEPARTURE, VARINT) => options.after_departure = reader.flag(WHAT)?,
            (option::FARE_CLASS, BYTES) => options.fare_class = reader.text(usize::MAX, WHAT)?,
            (option::CHEAPEST_CLASS, VARINT) => options.cheapest_class = reader.flag(WHAT)?,
            (option::OVERRIDE_RULES, VARINT) => options.override_rules = reader.flag(WHAT)?,
            (option::SPLIT_SEATS, VARINT) => options.split_seats = reader.flag(WHAT)?,
            (option::BUNDLE, BYTES) => options.bundle = Some(Arc::new(reader.message()?)),
            (option::SPLIT, BYTES) => options.split = Some(Arc::new(reader.message()?)),
            (option::AFTER_CLOSE, VARINT) => options.after_close = reader.flag(WHAT)?,
            (option::OVERRIDE_BUYER_LIMIT, VARINT) => {
                options.override_buyer_limit = reader.flag(WHAT)?
            }
            (option::RIDE, BYTES) => options.ride = Some(Arc::new(reader.message()?)),
            (option::EXCHANGE, BYTES) => options.exchange = Some(Arc::new(reader.message()?)),
            _ => return invalid(WHAT),
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::seat_map::model::{BundleMark, HoldOptions};

    fn encoded(options: &HoldOptions) -> Vec<u8> {
        let mut bytes = Vec::new();
        put(&mut bytes, &options.borrowed());
        bytes
    }

    /// Each bit of `fields` sets one field.
    fn sample(fields: u32, text_bytes: usize) -> HoldOptions {
        let has = |tag: u32| fields >> (tag - 1) & 1 == 1;
        let text = |tag, text: &str| if has(tag) { text.repeat(text_bytes) } else { String::new() };
        HoldOptions {
            reference: text(1, "é"),
            channel: text(2, "c"),
            entitlements: if has(3) { u32::MAX } else { 0 },
            after_departure: has(4),
            fare_class: text(5, "f"),
            cheapest_class: has(6),
            override_rules: has(7),
            split_seats: has(8),
            bundle: has(9)
                .then(|| BundleMark { lead_trip: "t".into(), ..Default::default() }.into()),
            split: has(10).then(Box::default),
            after_close: has(11),
            override_buyer_limit: has(12),
            ride: has(13).then(Box::default),
            exchange: has(14).then(Box::default),
        }
    }

    #[test]
    fn every_combination_of_fields_has_the_bytes_of_prost() {
        for options in (1..1 << 14).flat_map(|fields| [sample(fields, 1), sample(fields, 64)]) {
            let bytes = encoded(&options);
            assert_eq!(bytes, options.encode_length_delimited_to_vec());
            assert_eq!(from_bytes(&bytes, get), Ok(options.borrowed()));
        }
    }

    #[test]
    fn damaged_bytes_are_accepted_only_if_prost_would_write_them() {
        for fields in (0..14).map(|bit| 1 << bit).chain([0x3fff]) {
            let bytes = encoded(&sample(fields, 1));
            for (at, byte) in (0..bytes.len()).flat_map(|at| (0..=255).map(move |byte| (at, byte)))
            {
                let mut damaged = bytes.clone();
                damaged[at] = byte;
                let expected = Reader::new(&damaged).message::<HoldOptions>().ok();
                let expected = expected.filter(|options| !options.is_empty());
                let found = get(&mut Reader::new(&damaged)).ok();
                assert_eq!(found.map(|it| it.to_hold_options()), expected, "{damaged:?}");
            }
        }
    }
}
