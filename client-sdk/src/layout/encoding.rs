//! Decodes the legacy encodings in which spreadsheets save text.

/// The bytes 0x80 to 0x9f of Windows-1252. The others equal their code points.
const WINDOWS_1252: &str = "€?‚ƒ„…†‡ˆ‰Š‹Œ?Ž??‘’“”•–—˜™š›œ?žŸ";

/// Reads UTF-16 with a byte order mark, or else Windows-1252. `None` if the mark of a Unicode
/// encoding is followed by invalid text.
pub(super) fn decode(bytes: &[u8]) -> Option<String> {
    match bytes {
        [0xff, 0xfe, rest @ ..] => utf16(rest, u16::from_le_bytes),
        [0xfe, 0xff, rest @ ..] => utf16(rest, u16::from_be_bytes),
        [0xef, 0xbb, 0xbf, ..] => None,
        _ => {
            let special = Vec::from_iter(WINDOWS_1252.chars());
            let decode = |byte: &u8| {
                let index = usize::from(byte.wrapping_sub(0x80));
                special.get(index).copied().unwrap_or(char::from(*byte))
            };
            Some(bytes.iter().map(decode).collect())
        }
    }
}

fn utf16(bytes: &[u8], unit: fn([u8; 2]) -> u16) -> Option<String> {
    let (pairs, []) = bytes.as_chunks() else { return None };
    char::decode_utf16(pairs.iter().copied().map(unit)).collect::<Result<_, _>>().ok()
}
