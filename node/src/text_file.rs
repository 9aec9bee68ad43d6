//! Size-limited file reads, since a mistyped path may point at a huge or endless file.

use std::fs::File;
use std::io::{self, Read as _};
use std::path::Path;

/// Reads a text file of at most `max_bytes`.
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
    String::from_utf8(bytes).map_err(io::Error::other)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_size_limit_is_inclusive_and_stops_endless_files() {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, "four").unwrap();
        assert_eq!(read(file.path(), 4).unwrap(), "four");
        assert!(read(file.path(), 3).unwrap_err().to_string().contains("more than 3 bytes"));
        assert!(read(Path::new("/dev/zero"), 1 << 10).is_err());
    }
}
