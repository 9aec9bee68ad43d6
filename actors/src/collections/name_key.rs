//! Comparison of seat and class names by a word, without following a pointer to the text.

use xxhash_rust::xxh3::xxh3_64;

const IS_HASH: u64 = 1 << 63;

/// A name of up to seven bytes, or the hash of a longer one.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct NameKey(u64);

impl NameKey {
    #[inline]
    pub(crate) fn of(name: &str) -> Self {
        Self(match name.len() {
            // The leading 1 marks the length.
            ..8 => name.bytes().fold(1, |key, byte| key << 8 | u64::from(byte)),
            _ => xxh3_64(name.as_bytes()) | IS_HASH,
        })
    }

    /// Whether the names are equal. Only long ones need `are_equal` to compare their texts.
    #[inline]
    pub(crate) fn matches(self, other: Self, are_equal: impl FnOnce() -> bool) -> bool {
        self == other && (self.0 & IS_HASH == 0 || are_equal())
    }

    #[inline]
    pub(crate) fn hash(self) -> u64 {
        let product = u128::from(self.0) * 0x9e37_79b9_7f4a_7c15;
        (product >> 64) as u64 ^ product as u64
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_equal_names_match() {
        let names = ["\0", "\u{1}", "a", "é"].map(|text| (0..10).map(|count| text.repeat(count)));
        let names = Vec::from_iter(names.into_iter().flatten());
        for (a, b) in names.iter().flat_map(|a| names.iter().map(move |b| (a, b))) {
            assert_eq!(NameKey::of(a).matches(NameKey::of(b), || true), a == b, "{a:?} {b:?}");
        }
        let long = NameKey::of("eight or more bytes");
        assert!(!long.matches(long, || false), "a collision of hashes is no match");
    }
}
