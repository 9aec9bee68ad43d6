//! A protobuf writer that reserves space once per message.
//!
//! This avoids updating a `Vec`'s length and checking its capacity for every field. Like C's
//! `snprintf`, the writer only counts bytes that do not fit. The message is then written again into
//! a larger buffer.

use super::{PAIR, two_byte_varint};

/// Bytes that [`append`] reserves up front, enough for almost every command and reply.
pub const ROOM_BYTES: usize = 160;

/// Varints are stored as whole words, so the buffer needs this much slack after a message.
const WORD_BYTES: usize = 8;

/// Width of the largest value whose varint fits in one word.
const WORD_BITS: usize = 7 * WORD_BYTES;

/// The varint continuation bit of each byte in a word.
const CONTINUED: u64 = 0x8080_8080_8080_8080;

/// Appends a varint.
#[inline]
pub fn put_varint(number: u64, into: &mut Vec<u8>) {
    if number < 0x80 {
        into.push(number as u8);
    } else {
        put_long_varint(number, into);
    }
}

fn put_long_varint(number: u64, into: &mut Vec<u8>) {
    if number >> WORD_BITS != 0 {
        return prost::encoding::encode_varint(number, into);
    }
    let (word, count) = varint_word(number);
    let start = into.len();
    // A fixed-size copy compiles to a single store.
    into.extend_from_slice(&word.to_le_bytes());
    into.truncate(start + count);
}

/// Encodes a value of up to [`WORD_BITS`] bits. Returns the varint as a little-endian word, and its
/// length in bytes.
#[inline]
fn varint_word(number: u64) -> (u64, usize) {
    let more = (number | 1).ilog2() as usize / 7;
    // Spread the 7-bit groups into bytes in three steps: 28, 14 and 7 bits.
    let halves = number & 0x0fff_ffff | (number & 0x00ff_ffff_f000_0000) << 4;
    let quarters = halves & 0x0000_3fff_0000_3fff | (halves & 0x0fff_c000_0fff_c000) << 2;
    let spread = quarters & 0x007f_007f_007f_007f | (quarters & 0x3f80_3f80_3f80_3f80) << 1;
    (spread | CONTINUED & ((1 << (8 * more)) - 1), 1 + more)
}

/// Appends the fields written by `write`. If they do not fit in [`ROOM_BYTES`], `write` is called a
/// second time and must produce the same output.
#[inline]
pub fn append(into: &mut Vec<u8>, write: impl Fn(&mut Writer<'_>)) {
    let start = into.len();
    into.extend_from_slice(&[0; ROOM_BYTES]);
    let mut writer = Writer { buffer: &mut into[start..][..ROOM_BYTES], at: 0 };
    write(&mut writer);
    let length = writer.at;
    if length + WORD_BYTES > ROOM_BYTES {
        into.resize(start + length + WORD_BYTES, 0);
        write_again(&mut into[start..], write);
    }
    into.truncate(start + length);
}

#[cold]
#[inline(never)]
fn write_again(buffer: &mut [u8], write: impl Fn(&mut Writer<'_>)) {
    let mut writer = Writer { buffer, at: 0 };
    write(&mut writer);
    assert_eq!(writer.at + WORD_BYTES, writer.buffer.len(), "both passes write the same bytes");
}

/// Writes protobuf fields in sequence. See [`append`].
#[derive(Debug)]
pub struct Writer<'a> {
    buffer: &'a mut [u8],
    /// Offset of the next byte, possibly past the end of the buffer.
    at: usize,
}

/// An open nested message. [`Writer::end`] fills in its length, which almost always fits the one
/// byte reserved for it. This saves a separate sizing pass.
#[derive(Debug)]
#[must_use = "pass it to `Writer::end` to write its length"]
pub struct Nested {
    /// Offset of its first field.
    start: usize,
}

impl Writer<'_> {
    /// Writes a varint field unless it is zero.
    #[inline]
    pub fn number(&mut self, key: u64, number: u64) {
        if number != 0 {
            self.head(key, number);
        }
    }

    /// Writes the fixed64 field with this tag unless it is zero.
    #[inline]
    pub(crate) fn fixed64(&mut self, tag: u64, number: u64) {
        if number != 0 {
            self.varint(tag << 3 | 1);
            self.encoded(&number.to_le_bytes());
        }
    }

    /// Writes a bytes field unless it is empty.
    #[inline]
    pub fn bytes(&mut self, key: u64, bytes: &[u8]) {
        if !bytes.is_empty() {
            self.element(key, bytes);
        }
    }

    /// Writes one element of a repeated field, even if it is empty.
    #[inline]
    pub fn element(&mut self, key: u64, bytes: &[u8]) {
        self.head(key, bytes.len() as u64);
        self.encoded(bytes);
    }

    /// Writes a nested message with two varint fields.
    #[inline]
    pub(crate) fn pair(&mut self, key: u64, first: u64, second: u64) {
        let pair = self.begin(key);
        self.number(PAIR.0, first);
        self.number(PAIR.1, second);
        self.end(pair);
    }

    /// Copies bytes that are already encoded.
    #[inline]
    pub fn encoded(&mut self, bytes: &[u8]) {
        if let Some(buffer) = self.buffer.get_mut(self.at..self.at + bytes.len()) {
            buffer.copy_from_slice(bytes);
        }
        self.at += bytes.len();
    }

    /// Opens a nested message, which contains the fields written until [`Writer::end`].
    #[inline]
    pub fn begin(&mut self, key: u64) -> Nested {
        self.head(key, 0);
        Nested { start: self.at }
    }

    /// Like [`Writer::begin`], for a message that has a length but no key.
    #[inline]
    pub fn begin_delimited(&mut self) -> Nested {
        self.encoded(&[0]);
        Nested { start: self.at }
    }

    /// Closes a nested message. Inner messages must be closed first.
    #[inline]
    pub fn end(&mut self, Nested { start }: Nested) {
        let length = self.at - start;
        if length >= 0x80 {
            self.at += put_long_length(self.buffer, start, length);
        } else if let Some(byte) = self.buffer.get_mut(start - 1) {
            *byte = length as u8;
        }
    }

    /// Writes a key followed by a value or length.
    #[inline(always)]
    pub fn head(&mut self, key: u64, number: u64) {
        // The key is a constant, so only one of these remains.
        match key {
            ..0x80 => self.encoded(&[key as u8]),
            0x80..0x4000 => self.encoded(&two_byte_varint(key)),
            _ => self.varint(key),
        }
        if number < 0x80 { self.encoded(&[number as u8]) } else { self.varint(number) }
    }

    #[inline]
    fn varint(&mut self, mut number: u64) {
        if number >> WORD_BITS != 0 {
            self.encoded(
                &(varint_word(number & ((1 << WORD_BITS) - 1)).0 | CONTINUED).to_le_bytes(),
            );
            number >>= WORD_BITS;
        }
        match number {
            ..0x80 => self.encoded(&[number as u8]),
            0x80..0x4000 => self.encoded(&two_byte_varint(number)),
            _ => {
                let (word, count) = varint_word(number);
                self.encoded(&word.to_le_bytes());
                self.at -= WORD_BYTES - count;
            }
        }
    }
}

/// Shifts the fields at `start` to fit a multi-byte length and returns the distance. Takes a slice
/// so that [`Writer`] can stay in registers.
#[cold]
fn put_long_length(buffer: &mut [u8], start: usize, length: usize) -> usize {
    let (word, count) = varint_word(length as u64);
    if let Some(message) = buffer.get_mut(start - 1..start - 1 + count + length) {
        message.copy_within(1..=length, count);
        message[..count].copy_from_slice(&word.to_le_bytes()[..count]);
    }
    count - 1
}

#[cfg(test)]
mod tests {
    use prost::encoding::{bytes, encode_varint, uint64};

    use super::super::Fields;
    use super::*;

    /// Returns the bytes that `write` appends to a non-empty buffer.
    fn written(write: impl Fn(&mut Writer<'_>)) -> Vec<u8> {
        let mut all = vec![7];
        append(&mut all, write);
        assert_eq!(all.remove(0), 7);
        all
    }

    fn edges() -> impl Iterator<Item = u64> {
        (0..64).flat_map(|bit| [(1 << bit) - 1, 1 << bit, u64::MAX >> bit])
    }

    #[test]
    fn a_number_is_written_as_prost_writes_it() {
        for number in edges() {
            let mut ours = vec![7];
            let mut theirs = vec![7];
            put_varint(number, &mut ours);
            encode_varint(number, &mut theirs);
            assert_eq!(ours, theirs, "{number}");
            assert_eq!(written(|writer| writer.varint(number)), theirs[1..], "{number}");
            assert_eq!(Fields::of(&ours[1..]).varint(), Some(number));
            // Trailing bytes must stay unread.
            ours.extend([0xff; 9]);
            let mut fields = Fields::of(&ours[1..]);
            assert_eq!((fields.varint(), fields.rest.len()), (Some(number), 9));
        }
    }

    #[test]
    fn a_field_is_written_as_prost_writes_it_and_found_under_its_key_only() {
        for field in [1, 15, 16, 17, 2_047] {
            for number in [1, 127, 128, 16_383, 16_384, u64::MAX] {
                let key = u64::from(field) << 3;
                let mut theirs = Vec::new();
                let ours = written(|writer| writer.number(key, number));
                uint64::encode(field, &number, &mut theirs);
                assert_eq!(ours, theirs);
                let mut fields = Fields::of(&ours);
                assert_eq!((fields.number(key ^ 0x100), fields.end()), (Some(0), None));
                assert_eq!((fields.number(key), fields.end()), (Some(number), Some(())));
            }
        }
    }

    /// Also places varints of every length at every offset near the end of the reserved space.
    #[test]
    fn nested_messages_of_any_length_match_prost() {
        let short = (0..2 * ROOM_BYTES).flat_map(|length| (0..10).map(move |more| (length, more)));
        for (length, more) in short.chain((16_365..16_390).chain([1 << 21]).map(|long| (long, 0))) {
            let content: Vec<u8> = (0..length).map(|at| at as u8).collect();
            let number = 1 << (7 * more);
            let ours = written(|writer| {
                let outer = writer.begin(1 << 3 | 2);
                let inner = writer.begin(16 << 3 | 2);
                writer.encoded(&content);
                writer.end(inner);
                writer.number(17 << 3, number);
                writer.end(outer);
            });
            let mut inner = Vec::new();
            let mut theirs = Vec::new();
            bytes::encode(16, &content, &mut inner);
            uint64::encode(17, &number, &mut inner);
            bytes::encode(1, &inner, &mut theirs);
            assert!(ours == theirs, "{length} bytes and {number}");
        }
    }
}
