//! Turns the bytes of a file into text, in the encodings that editors and spreadsheets save.

#![warn(missing_docs)]

use std::borrow::Cow;

use encoding_rs::{UTF_8, WINDOWS_1252};

/// What `encoding_rs` gives for the five bytes that Windows-1252 does not define.
const UNDEFINED: [char; 5] = ['\u{81}', '\u{8d}', '\u{8f}', '\u{90}', '\u{9d}'];

/// Decodes UTF-8, UTF-16 with a byte order mark, or else Windows-1252. The mark is dropped.
///
/// `None` if the file is not text: it has a NUL, or is invalid in the encoding that its mark names.
#[must_use]
pub fn decode(bytes: &[u8]) -> Option<Cow<'_, str>> {
    let without_mark = if str::from_utf8(bytes).is_ok() { UTF_8 } else { WINDOWS_1252 };
    let (text, encoding, is_malformed) = without_mark.decode(bytes);
    if is_malformed || text.contains('\0') {
        return None;
    }
    if encoding == WINDOWS_1252 {
        // Names must not have control characters, and stored seat names have `?` for these bytes.
        return Some(text.replace(UNDEFINED, "?").into());
    }
    Some(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_encoding_gives_the_same_text() {
        for bytes in [
            "ö€".as_bytes(),
            "\u{feff}ö€".as_bytes(),
            b"\xff\xfe\xf6\x00\xac\x20",
            b"\xfe\xff\x00\xf6\x20\xac",
            b"\xf6\x80",
        ] {
            assert_eq!(decode(bytes).as_deref(), Some("ö€"), "{bytes:x?}");
        }
    }

    #[test]
    fn only_the_undefined_bytes_of_windows_1252_become_question_marks() {
        let bytes = Vec::from_iter(0x80..=0x9f);
        assert_eq!(decode(&bytes).as_deref(), Some("€?‚ƒ„…†‡ˆ‰Š‹Œ?Ž??‘’“”•–—˜™š›œ?žŸ"));
        assert_eq!(decode("\u{81}".as_bytes()).as_deref(), Some("\u{81}"));
    }

    #[test]
    fn binary_and_damaged_files_are_not_text() {
        for bytes in [&b"a\0b\0"[..], b"\xef\xbb\xbfK\xf6ln", b"\xff\xfea\0b", b"\xff\xfe\x00\xd8"]
        {
            assert_eq!(decode(bytes), None, "{bytes:x?}");
        }
    }
}
