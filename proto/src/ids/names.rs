//! User-chosen string ids for trips and buyers.

use std::fmt;
use std::str::FromStr;

use smol_str::SmolStr;

use super::{InvalidId, InvalidReason, MAX_BUYER_ID_BYTES, MAX_TRIP_ID_BYTES};

/// A trip id: 1 to [`MAX_TRIP_ID_BYTES`] bytes of UTF-8 without whitespace or control characters.
/// Cloning never allocates.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct TripId(SmolStr);

impl TripId {
    /// Validates `text` as a trip id.
    #[inline]
    pub fn new(text: &str) -> Result<Self, InvalidId> {
        if text.is_empty() {
            return Err(InvalidId { field: "trip_id", reason: InvalidReason::Empty });
        }
        check_text("trip_id", text, MAX_TRIP_ID_BYTES)?;
        Ok(Self(text.into()))
    }

    /// The id as a string.
    #[inline]
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

/// A buyer id: up to [`MAX_BUYER_ID_BYTES`] bytes of UTF-8 without whitespace or control
/// characters. An empty id means an anonymous buyer. Cloning never allocates.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub struct BuyerId(SmolStr);

impl BuyerId {
    /// Validates `text` as a buyer id.
    #[inline]
    pub fn new(text: &str) -> Result<Self, InvalidId> {
        BuyerRef::new(text).map(BuyerRef::to_id)
    }

    #[doc(hidden)]
    #[inline]
    pub fn borrowed(&self) -> BuyerRef<'_> {
        BuyerRef(&self.0)
    }

    /// Like [`BuyerId::new`], but for raw bytes. Returns `None` if they are invalid.
    #[inline]
    pub fn from_utf8(bytes: &[u8]) -> Option<Self> {
        Self::new(text_of(bytes)?).ok()
    }

    /// Replaces the id. Returns `None` and leaves it unchanged if `bytes` is invalid.
    #[inline]
    #[must_use]
    pub fn set(&mut self, bytes: &[u8]) -> Option<()> {
        Self::from_utf8(bytes).map(|buyer| *self = buyer)
    }

    /// The id as a string, empty for an anonymous buyer.
    #[inline]
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// Whether the id is empty.
    #[inline]
    pub fn is_anonymous(&self) -> bool {
        self.0.is_empty()
    }
}

/// A borrowed [`BuyerId`].
#[doc(hidden)]
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct BuyerRef<'a>(&'a str);

impl<'a> BuyerRef<'a> {
    #[inline]
    pub fn new(text: &'a str) -> Result<Self, InvalidId> {
        check_text("buyer_id", text, MAX_BUYER_ID_BYTES).map(|()| Self(text))
    }

    #[inline]
    pub fn to_id(self) -> BuyerId {
        BuyerId(self.0.into())
    }

    #[inline]
    pub fn as_str(self) -> &'a str {
        self.0
    }

    #[inline]
    pub fn is_anonymous(self) -> bool {
        self.0.is_empty()
    }
}

/// Validates UTF-8, with an inlined fast path for ASCII. Every replica calls this for the ids in
/// every command.
#[must_use]
#[inline]
#[expect(unsafe_code, reason = "std has no stable safe conversion from ASCII bytes to `str`")]
pub fn text_of(bytes: &[u8]) -> Option<&str> {
    if bytes.is_ascii() {
        // SAFETY: ASCII is valid UTF-8.
        return Some(unsafe { std::str::from_utf8_unchecked(bytes) });
    }
    std::str::from_utf8(bytes).ok()
}

/// Rejects text that is too long or has characters that are unsafe in log lines and keys.
#[inline]
fn check_text(field: &'static str, text: &str, max: usize) -> Result<(), InvalidId> {
    if text.len() > max {
        let reason = InvalidReason::TooLong { bytes: text.len(), max };
        return Err(InvalidId { field, reason });
    }
    if is_ascii_from(b'!', text) {
        return Ok(());
    }
    check_characters(field, text)
}

/// Whether every byte is between `first`, which must be ASCII, and `~`. Tests a word at a time.
#[doc(hidden)]
#[inline]
pub fn is_ascii_from(first: u8, text: &str) -> bool {
    const ONES: u64 = u64::MAX / 0xff;
    let Some(last) = text.as_bytes().last_chunk() else {
        return text.bytes().all(|byte| (first..=b'~').contains(&byte));
    };
    // The lowest byte out of range gets its top bit set. Only such a byte causes a carry.
    let is_in_range = |bytes: &[u8; 8]| {
        let word = u64::from_le_bytes(*bytes);
        let tops = word | word.wrapping_add(ONES) | word.wrapping_sub(ONES * u64::from(first));
        tops & ONES << 7 == 0
    };
    is_in_range(last) && text.as_bytes().as_chunks().0.iter().all(is_in_range)
}

#[cold]
fn check_characters(field: &'static str, text: &str) -> Result<(), InvalidId> {
    match text.char_indices().find(|(_, c)| c.is_control() || c.is_whitespace()) {
        Some((at, _)) => Err(InvalidId { field, reason: InvalidReason::BadCharacter { at } }),
        None => Ok(()),
    }
}

macro_rules! text_id {
    ($name:ident) => {
        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str(&self.0)
            }
        }

        impl fmt::Debug for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                write!(f, concat!(stringify!($name), "({:?})"), &self.0)
            }
        }

        impl FromStr for $name {
            type Err = InvalidId;

            fn from_str(text: &str) -> Result<Self, InvalidId> {
                Self::new(text)
            }
        }

        impl AsRef<str> for $name {
            fn as_ref(&self) -> &str {
                &self.0
            }
        }
    };
}

text_id!(TripId);
text_id!(BuyerId);

#[cfg(test)]
mod tests {
    use std::hash::{BuildHasher as _, RandomState};

    use super::*;

    #[test]
    fn the_range_check_finds_any_character_at_any_place() {
        for (length, at) in (0..20).flat_map(|length| (0..=length).map(move |at| (length, at))) {
            for (first, filler) in [(b' ', " "), (b'!', "!"), (b'!', "~")] {
                for character in ('\0'..='\u{100}').chain([char::MAX]) {
                    let mut text = filler.repeat(length);
                    text.insert(at, character);
                    let expected = (first.into()..='~').contains(&character);
                    assert_eq!(is_ascii_from(first, &text), expected, "{text:?}");
                }
            }
        }
    }

    #[test]
    fn inline_and_heap_ids_sort_and_hash_like_str() {
        let texts = ["a", "b", "größe", &"a".repeat(23), &"a".repeat(24)];
        let id = |text| TripId::new(text).unwrap();
        let hasher = RandomState::new();
        for a in texts {
            assert_eq!(hasher.hash_one(id(a)), hasher.hash_one(a));
            for b in texts {
                assert_eq!(id(a).cmp(&id(b)), a.cmp(b));
            }
        }
    }

    #[test]
    fn from_utf8_agrees_with_new() {
        let long = "x".repeat(MAX_BUYER_ID_BYTES + 1);
        let texts =
            ["", "alice", "buyer-1234567890-1234567890", "größe", "a b", "a\u{7f}", "~!", &long];
        for text in texts {
            assert_eq!(BuyerId::from_utf8(text.as_bytes()), BuyerId::new(text).ok(), "{text}");
        }
        for byte in 0..=u8::MAX {
            let text = [b'a', byte];
            let buyer = std::str::from_utf8(&text).ok().and_then(|text| BuyerId::new(text).ok());
            assert_eq!(BuyerId::from_utf8(&text), buyer, "{byte}");
        }
    }
}
