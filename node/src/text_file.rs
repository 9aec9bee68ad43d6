//! Size-limited file reads, since a mistyped path may point at a huge or endless file.

use std::fs::File;
use std::io::{self, Read as _};
use std::path::Path;

/// Reads a text file of at most `max_bytes`, without its byte order mark.
///
/// # Errors
/// If the file is unreadable, too large or not text.
pub fn read(path: &Path, max_bytes: u64) -> io::Result<String> {
    let mut bytes = Vec::new();
    // Read one extra byte to detect an oversized file.
    File::open(path)?.take(max_bytes + 1).read_to_end(&mut bytes)?;
    if bytes.len() as u64 > max_bytes {
        return Err(io::Error::other(format!("the file has more than {max_bytes} bytes")));
    }
    let text = text_encoding::decode(&bytes)
        .ok_or_else(|| io::Error::other("the file is not text; save it as UTF-8"))?;
    // A file without any line feed may end its lines with carriage returns.
    Ok(if text.contains('\n') { text.into_owned() } else { text.replace('\r', "\n") })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn other_encodings_are_read_or_named() {
        let file = tempfile::NamedTempFile::new().unwrap();
        for (bytes, expected) in [
            (&b"\xef\xbb\xbfa\r\n"[..], "a\r\n"),
            (b"a\rb\r", "a\nb\n"),
            (b"\xff\xfea\0", "a"),
            (b"a\nK\xf6ln", "a\nKöln"),
            (b"a\0b\0", "the file is not text; save it as UTF-8"),
        ] {
            std::fs::write(&file, bytes).unwrap();
            assert_eq!(read(file.path(), 99).unwrap_or_else(|error| error.to_string()), expected);
        }
    }

    #[test]
    fn the_size_limit_is_inclusive_and_stops_endless_files() {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, "four").unwrap();
        assert_eq!(read(file.path(), 4).unwrap(), "four");
        assert!(read(file.path(), 3).unwrap_err().to_string().contains("more than 3 bytes"));
        assert!(read(Path::new("/dev/zero"), 1 << 10).is_err());
    }
}
