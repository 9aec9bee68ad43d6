//! Fields of a message that is read and written by hand. A key is the number of a field and the kind of what
//! follows.

use prost::encoding::{decode_varint, encode_varint};

use crate::ids::text_of;

/// Bytes of a word.
const WORD_BYTES: usize = 8;

/// The largest number whose digits fit a word.
const MAX_WORD: u64 = (1 << (7 * WORD_BYTES)) - 1;

/// Digits of a number that is read without a call: as many as a moment in milliseconds has.
const USUAL_DIGITS: usize = 6;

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
    let (more, start) = ((number | 1).ilog2() as usize / 7, into.len());
    let continued = CONTINUED & ((1 << (8 * more)) - 1);
    // As many bytes every time: that is one store, and no call.
    into.extend_from_slice(&(spread(number) | continued).to_le_bytes());
    into.truncate(start + 1 + more);
}

/// The digits of a number up to [`MAX_WORD`], one a byte, the lowest first: all at once, by halves of halves.
#[inline]
fn spread(number: u64) -> u64 {
    let halves = number & 0x0fff_ffff | (number & 0x00ff_ffff_f000_0000) << 4;
    let quarters = halves & 0x0000_3fff_0000_3fff | (halves & 0x0fff_c000_0fff_c000) << 2;
    quarters & 0x007f_007f_007f_007f | (quarters & 0x3f80_3f80_3f80_3f80) << 1
}

/// Appends a key, and a number or a length.
#[inline(always)]
fn put_head(key: u64, number: u64, into: &mut Vec<u8>) {
    if key < 0x80 && number < 0x80 {
        return into.extend_from_slice(&[key as u8, number as u8]);
    }
    match key {
        0x80..0x4000 => into.extend_from_slice(&two_digits(key)),
        _ => put_varint(key, into),
    }
    match number {
        0x80..0x4000 => into.extend_from_slice(&two_digits(number)),
        _ => put_varint(number, into),
    }
}

/// A number from 128 to 16,383.
#[inline(always)]
fn two_digits(number: u64) -> [u8; 2] {
    [number as u8 | 0x80, (number >> 7) as u8]
}

/// Appends a number with its key; nothing where it is zero.
#[inline(always)]
pub fn put_number(key: u64, number: u64, into: &mut Vec<u8>) {
    if number != 0 {
        put_head(key, number, into);
    }
}

/// Appends bytes with their key; nothing where there are none.
#[inline(always)]
pub(crate) fn put_bytes(key: u64, bytes: &[u8], into: &mut Vec<u8>) {
    if !bytes.is_empty() {
        put_element(key, bytes, into);
    }
}

/// Appends an element of a list with its key, also an empty one.
#[inline(always)]
pub(crate) fn put_element(key: u64, bytes: &[u8], into: &mut Vec<u8>) {
    put_head(key, bytes.len() as u64, into);
    into.extend_from_slice(bytes);
}

/// Keys of a message of two numbers, such as `Legs` and `Position`.
const PAIR: (u64, u64) = (1 << 3, 2 << 3);

/// Appends a message of two numbers with its key.
#[inline(always)]
pub(crate) fn put_pair(key: u64, (first, second): (u64, u64), into: &mut Vec<u8>) {
    let pair = Nested::begin(key, into);
    put_number(PAIR.0, first, into);
    put_number(PAIR.1, second, into);
    pair.end(into);
}

/// A message within another one that is being written. Its length is filled in at its end: it nearly always takes one
/// byte, and nobody has to count ahead.
#[derive(Debug)]
#[must_use = "it has no length until it is ended"]
pub struct Nested {
    /// Where its fields begin.
    start: usize,
}

impl Nested {
    /// Appends its key. What is appended from now on are its fields.
    #[inline(always)]
    pub fn begin(key: u64, into: &mut Vec<u8>) -> Self {
        put_head(key, 0, into);
        Self { start: into.len() }
    }

    /// Ends it, in the same bytes, after those that were begun within it.
    #[inline(always)]
    pub fn end(self, into: &mut Vec<u8>) {
        match into.len() - self.start {
            length @ ..0x80 => into[self.start - 1] = length as u8,
            length => self.end_long(length, into),
        }
    }

    /// Moves its fields behind a length of several bytes.
    #[cold]
    fn end_long(self, length: usize, into: &mut Vec<u8>) {
        let end = into.len();
        put_varint(length as u64, into);
        into[self.start - 1] = into.remove(end);
        let more = into.len() - end;
        into[self.start..].rotate_right(more);
    }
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
    fn a_field_is_written_as_prost_writes_it_and_found_under_its_key_only() {
        for field in [1, 15, 16, 17, 2_047] {
            for number in [1, 127, 128, 16_383, 16_384, u64::MAX] {
                let (key, mut ours, mut theirs) = (u64::from(field) << 3, Vec::new(), Vec::new());
                put_number(key, number, &mut ours);
                prost::encoding::uint64::encode(field, &number, &mut theirs);
                assert_eq!(ours, theirs);
                let mut fields = Fields::of(&ours);
                assert_eq!((fields.number(key ^ 0x100), fields.end()), (Some(0), None));
                assert_eq!((fields.number(key), fields.end()), (Some(number), Some(())));
            }
        }
    }

    #[test]
    fn messages_within_each_other_get_their_lengths_however_long_they_are() {
        for length in (0..140).chain(16_375..16_390).chain([1 << 21]) {
            let content: Vec<u8> = (0..length).map(|at: u32| at as u8).collect();
            let mut ours = vec![7];
            let outer = Nested::begin(1 << 3 | 2, &mut ours);
            let inner = Nested::begin(16 << 3 | 2, &mut ours);
            ours.extend(&content);
            inner.end(&mut ours);
            outer.end(&mut ours);
            let (mut inner, mut theirs) = (Vec::new(), vec![7]);
            prost::encoding::bytes::encode(16, &content, &mut inner);
            prost::encoding::bytes::encode(1, &inner, &mut theirs);
            assert!(ours == theirs, "{length} bytes");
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
