//! Short text in place.

use std::cmp::Ordering;
use std::fmt;
use std::hash::{Hash, Hasher};
use std::ops::Deref;
use std::sync::Arc;

/// The text that bytes are, if they are UTF-8. Nearly every name is ASCII, which takes a look at
/// eight bytes at a time.
#[must_use]
#[inline]
#[expect(unsafe_code, reason = "what is ASCII need not be checked again to be UTF-8")]
pub fn text_of(bytes: &[u8]) -> Option<&str> {
    if marks(bytes, |word| word) == 0 {
        // SAFETY: every byte is ASCII.
        return Some(unsafe { std::str::from_utf8_unchecked(bytes) });
    }
    std::str::from_utf8(bytes).ok()
}

/// The text of printable ASCII characters without blanks, as nearly every name is.
#[inline(always)]
#[expect(unsafe_code, reason = "what is ASCII need not be checked again to be UTF-8")]
pub(super) fn graphic(bytes: &[u8]) -> Option<&str> {
    // The high bit is set beyond ASCII, after `~` plus one, and before `!` minus `!`. Only such
    // bytes carry or borrow.
    let others = |word: u64| word | word.wrapping_add(each(1)) | word.wrapping_sub(each(b'!'));
    // SAFETY: every byte is ASCII.
    (marks(bytes, others) == 0).then(|| unsafe { std::str::from_utf8_unchecked(bytes) })
}

/// A word with this in each byte.
const fn each(byte: u8) -> u64 {
    u64::from_ne_bytes([byte; 8])
}

/// The high bits that `mark` gives of words which together have all these bytes, some twice, and no
/// others.
#[inline(always)]
fn marks(bytes: &[u8], mark: impl Fn(u64) -> u64) -> u64 {
    let word = |bytes: &[u8; 8]| mark(u64::from_le_bytes(*bytes));
    let half = |bytes: &[u8; 4]| u64::from(u32::from_le_bytes(*bytes));
    let marked = if let Some((first, last)) = bytes.first_chunk().zip(bytes.last_chunk()) {
        let between = bytes[..bytes.len() - 1].as_chunks().0.get(1..).unwrap_or_default();
        between.iter().fold(word(first) | word(last), |all, bytes| all | word(bytes))
    } else if let Some((first, last)) = bytes.first_chunk().zip(bytes.last_chunk()) {
        mark(half(first) | half(last) << 32)
    } else {
        bytes.iter().fold(0, |all, &byte| all | mark(each(byte)))
    };
    marked & each(0x80)
}

/// Bytes of a text that is kept in place.
const IN_PLACE: usize = 20;

/// Text of up to [`IN_PLACE`] bytes in place; a longer one is shared, so that a clone never copies
/// it.
#[derive(Clone)]
pub(super) enum Text {
    /// The length, and the text. Two bytes and words: a copy of a single byte and seven others is
    /// read in other pieces than it was written in, and a processor waits for that.
    Short(u16, Chars),
    Long(Arc<str>),
}

#[derive(Clone, Copy)]
#[repr(align(4))]
pub(super) struct Chars([u8; IN_PLACE]);

impl Chars {
    /// At most [`IN_PLACE`] bytes, put together in registers: a copy of any length is a call, and
    /// goes through memory.
    #[inline(always)]
    fn of(bytes: &[u8]) -> Self {
        let from = |at: usize| first_word(bytes.get(at..).unwrap_or_default()).to_le_bytes();
        let mut chars = [0; IN_PLACE];
        chars[..8].copy_from_slice(&from(0));
        chars[8..16].copy_from_slice(&from(8));
        chars[16..].copy_from_slice(&from(16)[..IN_PLACE - 16]);
        Self(chars)
    }
}

/// The first eight bytes, the first one lowest, with zeros for those that are missing. Fewer are
/// read in pieces that overlap.
#[inline(always)]
fn first_word(bytes: &[u8]) -> u64 {
    let half = |bytes: &[u8; 4]| u64::from(u32::from_le_bytes(*bytes));
    let byte = |at: usize| u64::from(bytes[at]) << (8 * at);
    if let Some(word) = bytes.first_chunk() {
        u64::from_le_bytes(*word)
    } else if let Some((first, last)) = bytes.first_chunk().zip(bytes.last_chunk()) {
        half(first) | half(last) << (8 * (bytes.len() - 4))
    } else if bytes.is_empty() {
        0
    } else {
        byte(0) | byte(bytes.len() / 2) | byte(bytes.len() - 1)
    }
}

impl From<&str> for Text {
    #[inline(always)]
    fn from(text: &str) -> Self {
        match text.len() {
            len @ ..=IN_PLACE => Self::Short(len as u16, Chars::of(text.as_bytes())),
            _ => Self::Long(text.into()),
        }
    }
}

impl Deref for Text {
    type Target = str;

    #[inline]
    #[expect(
        unsafe_code,
        reason = "what was text when it was taken need not be checked at each look"
    )]
    fn deref(&self) -> &str {
        match self {
            // SAFETY: these are the bytes of a `str`.
            Self::Short(len, chars) => unsafe {
                std::str::from_utf8_unchecked(&chars.0[..usize::from(*len)])
            },
            Self::Long(text) => text,
        }
    }
}

impl fmt::Debug for Text {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(&**self, f)
    }
}

impl Default for Text {
    #[inline]
    fn default() -> Self {
        Self::Short(0, Chars([0; IN_PLACE]))
    }
}

impl PartialEq for Text {
    fn eq(&self, other: &Self) -> bool {
        **self == **other
    }
}

impl Eq for Text {}

impl PartialOrd for Text {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Text {
    fn cmp(&self, other: &Self) -> Ordering {
        (**self).cmp(&**other)
    }
}

impl Hash for Text {
    fn hash<H: Hasher>(&self, state: &mut H) {
        (**self).hash(state);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_byte_is_seen_at_every_place() {
        let places = (1..=25).flat_map(|len| (0..len).map(move |at| (len, at)));
        for ((len, at), others) in places.flat_map(|place| [(place, b'!'), (place, b'~')]) {
            for byte in 0..=u8::MAX {
                let mut bytes = vec![others; len];
                bytes[at] = byte;
                let text = std::str::from_utf8(&bytes).ok();
                assert_eq!(text_of(&bytes), text);
                assert_eq!(graphic(&bytes), text.filter(|_| byte.is_ascii_graphic()));
                assert_eq!(text.map(Text::from).as_deref(), text);
            }
        }
    }

    #[test]
    fn a_text_reads_the_same_in_place_and_shared() {
        let all = "größer als zwanzig Bytes";
        for end in (0..=all.len()).filter(|&end| all.is_char_boundary(end)) {
            let text = Text::from(&all[..end]);
            assert_eq!(&*text, &all[..end]);
            assert_eq!(matches!(text, Text::Short(..)), end <= IN_PLACE);
            assert_eq!(text.clone(), text);
        }
        assert_eq!(size_of::<Text>(), 24);
    }
}
