//! Protobuf primitives for the hand-written fast paths. A key is `field_number << 3 | wire_type`.

mod write;

use prost::encoding::decode_varint;

use crate::ids::text_of;

pub use self::write::{Nested, ROOM_BYTES, Writer, append, put_varint};

/// Longest varint decoded inline. Six bytes fit a Unix timestamp in milliseconds.
const INLINE_VARINT_BYTES: usize = 6;

/// Keys of a message with two varint fields, such as `Legs` and `Position`.
const PAIR: (u64, u64) = (1 << 3, 2 << 3);

/// The key of a varint field.
#[doc(hidden)]
#[must_use]
pub const fn varint(tag: u64) -> u64 {
    tag << 3
}

/// The key of a length-delimited field.
#[doc(hidden)]
#[must_use]
pub const fn delimited(tag: u64) -> u64 {
    tag << 3 | 2
}

/// Encodes a value from 128 to 16,383 as a varint.
#[inline]
fn two_byte_varint(number: u64) -> [u8; 2] {
    [number as u8 | 0x80, (number >> 7) as u8]
}

/// Reads the fields of a message in ascending order, as standard encoders write them.
///
/// An unknown, out-of-order or duplicate field stays unread, so callers must check [`Fields::end`].
/// `None` from any method means that the caller must fall back to prost.
pub(crate) struct Fields<'a> {
    rest: &'a [u8],
}

impl<'a> Fields<'a> {
    #[inline]
    pub(crate) fn of(message: &'a [u8]) -> Self {
        Self { rest: message }
    }

    /// Consumes a one- or two-byte key if it comes next.
    #[inline]
    pub(crate) fn has(&mut self, key: u64) -> bool {
        self.rest = match *self.rest {
            [byte, ref rest @ ..] if key < 0x80 && byte == key as u8 => rest,
            [low, high, ref rest @ ..] if key >= 0x80 && [low, high] == two_byte_varint(key) => {
                rest
            }
            _ => return false,
        };
        true
    }

    /// Reads a varint field, or 0 if absent.
    #[inline]
    pub(crate) fn number(&mut self, key: u64) -> Option<u64> {
        if self.has(key) { self.varint() } else { Some(0) }
    }

    /// Reads the fixed64 field with this tag, or 0 if absent.
    #[inline]
    pub(crate) fn fixed64(&mut self, tag: u64) -> Option<u64> {
        if !self.has(tag << 3 | 1) {
            return Some(0);
        }
        let (bytes, rest) = self.rest.split_first_chunk()?;
        self.rest = rest;
        Some(u64::from_le_bytes(*bytes))
    }

    /// Reads a bytes field, or an empty slice if absent.
    #[inline]
    pub(crate) fn bytes(&mut self, key: u64) -> Option<&'a [u8]> {
        if self.has(key) { self.content() } else { Some(&[]) }
    }

    /// Reads a string field, or an empty string if absent.
    #[inline]
    pub(crate) fn text(&mut self, key: u64) -> Option<&'a str> {
        if self.has(key) { text_of(self.content()?) } else { Some("") }
    }

    /// Reads a message with two varint fields, or `Some(None)` if absent.
    #[inline]
    pub(crate) fn pair(&mut self, key: u64) -> Option<Option<(u64, u64)>> {
        if !self.has(key) {
            return Some(None);
        }
        let mut pair = Self::of(self.content()?);
        let numbers = (pair.number(PAIR.0)?, pair.number(PAIR.1)?);
        pair.end().map(|()| Some(numbers))
    }

    /// Reads a length-delimited value whose key has been consumed.
    #[inline]
    pub(crate) fn content(&mut self) -> Option<&'a [u8]> {
        let length = usize::try_from(self.varint()?).ok()?;
        self.rest.split_off(..length)
    }

    /// Reads a varint without a key.
    #[inline]
    pub(crate) fn varint(&mut self) -> Option<u64> {
        let mut number = 0;
        for at in 0..INLINE_VARINT_BYTES {
            let byte = *self.rest.get(at)?;
            number |= u64::from(byte & 0x7f) << (7 * at);
            if byte < 0x80 {
                self.rest = &self.rest[at + 1..];
                return Some(number);
            }
        }
        (number, self.rest) = long_varint(self.rest)?;
        Some(number)
    }

    /// The unread bytes.
    #[inline]
    pub(crate) fn rest(&self) -> &'a [u8] {
        self.rest
    }

    /// Returns `Some` if the whole message has been consumed.
    #[inline]
    pub(crate) fn end(&self) -> Option<()> {
        self.rest.is_empty().then_some(())
    }
}

/// Returns a varint and the remaining bytes. Takes a slice so that [`Fields`] can stay in
/// registers.
#[cold]
fn long_varint(mut bytes: &[u8]) -> Option<(u64, &[u8])> {
    Some((decode_varint(&mut bytes).ok()?, bytes))
}

/// Yields every truncation and every single-bit corruption of a message.
#[cfg(test)]
pub(crate) fn damaged(bytes: &[u8]) -> impl Iterator<Item = Vec<u8>> {
    let ends = (0..bytes.len()).map(|end| bytes[..end].to_vec());
    ends.chain((0..bytes.len() * 8).map(|bit| {
        let mut damaged = bytes.to_vec();
        damaged[bit / 8] ^= 1 << (bit % 8);
        damaged
    }))
}

/// Returns `message` with an unknown field appended to the nested message at `path`, a list of
/// field numbers.
#[cfg(test)]
pub(crate) fn with_unknown_field(message: &[u8], path: &[u32]) -> Vec<u8> {
    use prost::encoding::{DecodeContext, bytes, decode_key, skip_field, uint64};

    let Some((&wanted, path)) = path.split_first() else {
        let mut extended = message.to_vec();
        uint64::encode(1_000, &1, &mut extended);
        return extended;
    };
    let mut rest = message;
    loop {
        let mut before = message[..message.len() - rest.len()].to_vec();
        let (number, wire_type) = decode_key(&mut rest).expect("the path exists");
        let mut value = Fields::of(rest);
        skip_field(wire_type, number, &mut rest, DecodeContext::default()).expect("a valid field");
        if number == wanted {
            let nested = with_unknown_field(value.content().expect("a message"), path);
            bytes::encode(number, &nested, &mut before);
            return [&before, rest].concat();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_number_is_read_as_prost_reads_it() {
        // Includes non-canonical varints: zero-padded, overlong and unterminated.
        let bytes = [0x80, 0x81, 0xff, 0, 1, 0x7f];
        for number in 0..bytes.len().pow(5) {
            let byte = |at: u32| bytes[number / bytes.len().pow(at) % bytes.len()];
            let long: Vec<u8> = (0..12).map(|at| byte(at % 5)).collect();
            for length in [3, 7, 8, 12] {
                let mut ours = Fields::of(&long[..length]);
                let mut theirs = &long[..length];
                let read = decode_varint(&mut theirs).ok();
                assert_eq!(ours.varint(), read, "{long:x?}");
                if read.is_some() {
                    assert_eq!(ours.rest, theirs);
                }
            }
        }
    }
}
