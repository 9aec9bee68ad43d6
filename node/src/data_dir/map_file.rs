//! The node's copy of the cluster map, with which it starts without the metadata group.
//!
//! The file is a `ClusterMap` followed by its little-endian CRC-32.

use std::io;
use std::path::Path;

use proto::pb::ClusterMap;
use tracing::warn;

use super::durable_file;

pub(crate) const FILE: &str = "CLUSTER_MAP";

/// `None` if there is no usable copy. The metadata group or a peer then provides the map.
pub(crate) fn load(data_dir: &Path) -> Option<ClusterMap> {
    let path = data_dir.join(FILE);
    durable_file::read_message(&path).unwrap_or_else(|error| {
        warn!(path = %path.display(), %error, "ignoring an unreadable cluster map");
        None
    })
}

/// See [`durable_file::ensure_decodable`].
pub(crate) fn ensure_decodable(data_dir: &Path) -> Result<(), String> {
    durable_file::ensure_decodable::<ClusterMap>(&data_dir.join(FILE))
}

pub(crate) fn save(data_dir: &Path, map: &ClusterMap) -> io::Result<()> {
    durable_file::write_message(&data_dir.join(FILE), map)
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;
    use crate::placement::map::tests::cluster;

    #[test]
    fn a_damaged_copy_is_ignored() {
        let dir = tempfile::tempdir().unwrap();
        save(dir.path(), &cluster(3)).unwrap();
        assert_eq!(load(dir.path()), Some(cluster(3)));
        let mut bytes = fs::read(dir.path().join(FILE)).unwrap();
        bytes[1] ^= 2;
        for damaged in [&bytes[..], &bytes[..3]] {
            fs::write(dir.path().join(FILE), damaged).unwrap();
            assert_eq!(load(dir.path()), None);
            assert_eq!(ensure_decodable(dir.path()), Ok(()));
        }
    }

    #[test]
    fn a_copy_with_a_valid_checksum_that_does_not_decode_is_named() {
        let dir = tempfile::tempdir().unwrap();
        let bytes = [&[0xff][..], &crc32fast::hash(&[0xff]).to_le_bytes()].concat();
        fs::write(dir.path().join(FILE), bytes).unwrap();
        assert!(ensure_decodable(dir.path()).unwrap_err().contains(FILE));
    }
}
