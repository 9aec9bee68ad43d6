//! The identity of a layout file.

use xxhash_rust::xxh3::xxh3_64;

/// A hash of the file that a command's layout was read from.
///
/// A retry is compared by this hash instead of the layout, because it can reach a node of another
/// release, which may read the same bytes differently.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FileHash(pub(crate) u64);

impl FileHash {
    /// Hashes the bytes of a file. Fingerprints in snapshots depend on the result.
    pub fn of(content: &[u8]) -> Self {
        Self(xxh3_64(content))
    }
}
