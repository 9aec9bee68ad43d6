//! Fields of a message that is read and written by hand. A key is the number of a field and the kind of what
//! follows.

use prost::encoding::{decode_varint, encode_varint, encoded_len_varint};

use crate::ids::text_of;

/// Bytes of a word.
const WORD_BYTES: usize = 8;

/// The largest number whose digits fit a word.
const MAX_WORD: u64 = (1 << (7 * WORD_BYTES)) - 1;

/// The bit of each digit in a word that says that another follows.
const CONTINUED: u64 = 0x8080_8080_8080_8080;

/// Appends a number in base 128, the lowest digit first. Most have one digit.
#[inline]
pub fn put_varint(number: u64, into: &mut Vec<u8>) {
    if number < 0x80 {
        into.push(number as u8);
    } else {
        put_long_varint(number, into);
    }
}

fn put_long_varint(number: u64, into: &mut Vec<u8>) {
    if number > MAX_WORD {
        return encode_varint(number, into);
    }
    let digits = (u64::BITS - number.leading_zeros()).div_ceil(7) as usize;
    let more = CONTINUED & ((1 << (8 * (digits - 1))) - 1);
    // As many bytes every time: that is one store, and no call.
    into.extend_from_slice(&(spread(number) | more).to_le_bytes());
    into.truncate(into.len() - (WORD_BYTES - digits));
}

/// The digits of a number up to [`MAX_WORD`], one a byte, the lowest first: all at once, by halves of halves.
#[inline]
fn spread(number: u64) -> u64 {
    let halves = number & 0x0fff_ffff | (number & 0x00ff_ffff_f000_0000) << 4;
    let quarters = halves & 0x0000_3fff_0000_3fff | (halves & 0x0fff_c000_0fff_c000) << 2;
    quarters & 0x007f_007f_007f_007f | (quarters & 0x3f80_3f80_3f80_3f80) << 1
}

/// The number that [`spread`] gave these digits of.
#[inline]
fn gather(digits: u64) -> u64 {
    let quarters = digits & 0x007f_007f_007f_007f | (digits & 0x7f00_7f00_7f00_7f00) >> 1;
    let halves = quarters & 0x0000_3fff_0000_3fff | (quarters & 0x3fff_0000_3fff_0000) >> 2;
    halves & 0x0fff_ffff | (halves & 0x0fff_ffff_0000_0000) >> 4
}

/// What a number takes with its key; nothing where it is zero.
#[inline]
pub(crate) fn number_bytes(number: u64) -> usize {
    if number == 0 { 0 } else { 1 + encoded_len_varint(number) }
}

/// Appends a number with its key; nothing where it is zero.
#[inline(always)]
pub(crate) fn put_number(key: u64, number: u64, into: &mut Vec<u8>) {
    if number != 0 {
        put_varint(key, into);
        put_varint(number, into);
    }
}

/// Appends bytes with their key; nothing where there are none.
#[inline(always)]
pub(crate) fn put_bytes(key: u64, bytes: &[u8], into: &mut Vec<u8>) {
    if !bytes.is_empty() {
        put_varint(key, into);
        put_varint(bytes.len() as u64, into);
        into.extend_from_slice(bytes);
    }
}

/// The fields of a message, in ascending order and each once, but for lists.
pub(crate) struct Fields<'a> {
    rest: &'a [u8],
    /// The key of the last one.
    last: u64,
}

impl<'a> Fields<'a> {
    /// Those of a message.
    pub(crate) fn of(message: &'a [u8]) -> Self {
        Self { rest: message, last: 0 }
    }

    /// The key of the next field, `Some(None)` at the end, `None` where it does not come in order.
    #[inline]
    pub(crate) fn next(&mut self) -> Option<Option<u64>> {
        if self.rest.is_empty() {
            return Some(None);
        }
        let key = self.varint()?;
        let follows = key > self.last;
        self.last = key;
        follows.then_some(Some(key))
    }

    /// Whether a list goes on: its next element follows, without its key.
    #[inline]
    pub(crate) fn goes_on(&mut self) -> bool {
        match *self.rest {
            [key, ref rest @ ..] if u64::from(key) == self.last && key < 0x80 => {
                self.rest = rest;
                true
            }
            _ => false,
        }
    }

    #[inline]
    pub(crate) fn varint(&mut self) -> Option<u64> {
        match *self.rest {
            [digit, ref rest @ ..] if digit < 0x80 => {
                self.rest = rest;
                Some(digit.into())
            }
            [low, high, ref rest @ ..] if high < 0x80 => {
                self.rest = rest;
                Some(u64::from(low & 0x7f) | u64::from(high) << 7)
            }
            _ => self.long_varint(),
        }
    }

    /// Apart, so that the usual number, of one or two digits, is read without a call.
    #[inline(never)]
    fn long_varint(&mut self) -> Option<u64> {
        let word = self.rest.first_chunk().map(|bytes| u64::from_le_bytes(*bytes));
        let Some((word, end @ 1..)) = word.map(|word| (word, !word & CONTINUED)) else {
            return decode_varint(&mut self.rest).ok();
        };
        // Up to the end of the first digit that none follows.
        let bits = end.trailing_zeros() + 1;
        self.rest = &self.rest[bits as usize / 8..];
        Some(gather(word & (u64::MAX >> (u64::BITS - bits))))
    }

    #[inline]
    pub(crate) fn bytes(&mut self) -> Option<&'a [u8]> {
        let length = usize::try_from(self.varint()?).ok()?;
        let (bytes, rest) = self.rest.split_at_checked(length)?;
        self.rest = rest;
        Some(bytes)
    }

    #[inline]
    pub(crate) fn text(&mut self) -> Option<&'a str> {
        text_of(self.bytes()?)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_number_is_written_as_prost_writes_it() {
        let edges = (0..64).flat_map(|bit| [(1 << bit) - 1, 1 << bit, u64::MAX >> bit]);
        for number in edges {
            let (mut ours, mut theirs) = (vec![7], vec![7]);
            put_varint(number, &mut ours);
            encode_varint(number, &mut theirs);
            assert_eq!(ours, theirs, "{number}");
            assert_eq!(Fields::of(&ours[1..]).varint(), Some(number));
            // The next one is not read along with it.
            ours.extend([0xff; 9]);
            let mut fields = Fields::of(&ours[1..]);
            assert_eq!((fields.varint(), fields.rest.len()), (Some(number), 9));
        }
    }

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
