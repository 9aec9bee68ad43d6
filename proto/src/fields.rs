//! Fields of a message that is read and written by hand. A key is the number of a field and the kind of what
//! follows.

mod write;

use prost::encoding::decode_varint;

use crate::ids::text_of;

pub use self::write::{Nested, ROOM_BYTES, Writer, append, put_varint};

/// Digits of a number that is read without a call: as many as a moment in milliseconds has.
const USUAL_DIGITS: usize = 6;

/// Keys of a message of two numbers, such as `Legs` and `Position`.
const PAIR: (u64, u64) = (1 << 3, 2 << 3);

/// A number from 128 to 16,383.
#[inline(always)]
fn two_digits(number: u64) -> [u8; 2] {
    [number as u8 | 0x80, (number >> 7) as u8]
}

/// The fields of a message, which are asked for as encoders write them: in ascending order. One that is unknown, out of
/// order or there twice is left over, which [`Fields::end`] tells. `None` always means: leave this message to prost.
pub(crate) struct Fields<'a> {
    rest: &'a [u8],
}

impl<'a> Fields<'a> {
    /// Those of a message.
    #[inline(always)]
    pub(crate) fn of(message: &'a [u8]) -> Self {
        Self { rest: message }
    }

    /// Takes a key of one or two digits, if it is next.
    #[inline(always)]
    pub(crate) fn has(&mut self, key: u64) -> bool {
        self.rest = match *self.rest {
            [digit, ref rest @ ..] if key < 0x80 && digit == key as u8 => rest,
            [low, high, ref rest @ ..] if key >= 0x80 && [low, high] == two_digits(key) => rest,
            _ => return false,
        };
        true
    }

    /// A number; 0 where it is left out.
    #[inline(always)]
    pub(crate) fn number(&mut self, key: u64) -> Option<u64> {
        if self.has(key) { self.varint() } else { Some(0) }
    }

    /// Bytes; empty where they are left out.
    #[inline(always)]
    pub(crate) fn bytes(&mut self, key: u64) -> Option<&'a [u8]> {
        if self.has(key) { self.content() } else { Some(&[]) }
    }

    /// A text; empty where it is left out.
    #[inline(always)]
    pub(crate) fn text(&mut self, key: u64) -> Option<&'a str> {
        text_of(self.bytes(key)?)
    }

    /// A message of two numbers; `Some(None)` where it is left out.
    #[inline(always)]
    pub(crate) fn pair(&mut self, key: u64) -> Option<Option<(u64, u64)>> {
        if !self.has(key) {
            return Some(None);
        }
        let mut pair = Self::of(self.content()?);
        let numbers = (pair.number(PAIR.0)?, pair.number(PAIR.1)?);
        pair.end().map(|()| Some(numbers))
    }

    /// The bytes, text or message whose key was taken.
    #[inline(always)]
    pub(crate) fn content(&mut self) -> Option<&'a [u8]> {
        let length = usize::try_from(self.varint()?).ok()?;
        self.rest.split_off(..length)
    }

    /// The next number, without a key.
    #[inline(always)]
    pub(crate) fn varint(&mut self) -> Option<u64> {
        let mut number = 0;
        for at in 0..USUAL_DIGITS {
            let digit = *self.rest.get(at)?;
            number |= u64::from(digit & 0x7f) << (7 * at);
            if digit < 0x80 {
                self.rest = &self.rest[at + 1..];
                return Some(number);
            }
        }
        (number, self.rest) = long_varint(self.rest)?;
        Some(number)
    }

    /// Whether nothing is left over.
    #[inline(always)]
    pub(crate) fn end(&self) -> Option<()> {
        self.rest.is_empty().then_some(())
    }
}

/// A number and what follows it. It borrows no [`Fields`], so that those stay in registers.
#[cold]
fn long_varint(mut bytes: &[u8]) -> Option<(u64, &[u8])> {
    Some((decode_varint(&mut bytes).ok()?, bytes))
}

/// A message cut off at each byte, and with each bit flipped.
#[cfg(test)]
pub(crate) fn damaged(bytes: &[u8]) -> impl Iterator<Item = Vec<u8>> {
    let ends = (0..bytes.len()).map(|end| bytes[..end].to_vec());
    ends.chain((0..bytes.len() * 8).map(|bit| {
        let mut damaged = bytes.to_vec();
        damaged[bit / 8] ^= 1 << (bit % 8);
        damaged
    }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_number_is_read_as_prost_reads_it() {
        // Also digits that no encoder writes: zeros at the end, more than there may be, and none at the end.
        let bytes = [0x80, 0x81, 0xff, 0, 1, 0x7f];
        for number in 0..bytes.len().pow(5) {
            let digit = |at: u32| bytes[number / bytes.len().pow(at) % bytes.len()];
            let long: Vec<u8> = (0..12).map(|at| digit(at % 5)).collect();
            for length in [3, 7, 8, 12] {
                let (mut ours, mut theirs) = (Fields::of(&long[..length]), &long[..length]);
                let read = decode_varint(&mut theirs).ok();
                assert_eq!(ours.varint(), read, "{long:x?}");
                if read.is_some() {
                    assert_eq!(ours.rest, theirs);
                }
            }
        }
    }
}
