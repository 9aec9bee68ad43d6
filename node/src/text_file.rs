//! Size-limited file reads, since a mistyped path may point at a huge or endless file.

use std::fs::File;
use std::io::{self, Read as _};
use std::path::Path;

/// Reads a text file of at most `max_bytes`, without its byte order mark.
///
/// # Errors
/// If the file is unreadable, too large or not UTF-8.
pub fn read(path: &Path, max_bytes: u64) -> io::Result<String> {
    let mut bytes = Vec::new();
    // Read one extra byte to detect an oversized file.
    File::open(path)?.take(max_bytes + 1).read_to_end(&mut bytes)?;
    if bytes.len() as u64 > max_bytes {
        return Err(io::Error::other(format!("the file has more than {max_bytes} bytes")));
    }
    if matches!(bytes[..], [0xff, 0xfe, ..] | [0xfe, 0xff, ..]) {
        return Err(io::Error::other("the file is UTF-16; save it as UTF-8"));
    }
    let text = str::from_utf8(&bytes).map_err(|error| {
        let line = bytes[..error.valid_up_to()].split(|byte| *byte == b'\n').count();
        io::Error::other(format!("line {line} is not UTF-8; save the file as UTF-8"))
    })?;
    let text = text.trim_start_matches('\u{feff}');
    // A file without any line feed may end its lines with carriage returns.
    Ok(if text.contains('\n') { text.to_owned() } else { text.replace('\r', "\n") })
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
            (b"\xff\xfea\0", "the file is UTF-16; save it as UTF-8"),
            (b"a\nK\xf6ln", "line 2 is not UTF-8; save the file as UTF-8"),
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
