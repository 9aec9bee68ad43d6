//! Numbers as text with six bits per character. Trips store such text, so it must not change.

const DIGITS: &[u8; 64] = b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";

/// The lowest `count` digits of `bits`, the most significant first.
pub(crate) fn encode(bits: u64, count: usize) -> impl Iterator<Item = char> {
    (0..count).rev().map(move |at| char::from(DIGITS[((bits >> (6 * at)) % 64) as usize]))
}

/// Reads at most ten digits. `None` if `text` has another character.
pub(crate) fn decode(text: &[u8]) -> Option<u64> {
    text.iter().try_fold(0_u64, |bits, byte| {
        Some(bits * 64 + DIGITS.iter().position(|digit| digit == byte)? as u64)
    })
}
