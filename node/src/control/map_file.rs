//! The node's copy of the cluster map, with which it starts without the metadata group.
//!
//! The file is a `ClusterMap` followed by its little-endian CRC-32.

use std::path::Path;
use std::{fs, io};

use prost::Message as _;
use proto::pb::ClusterMap;
use tracing::warn;

use crate::lifecycle::durable_file;

const FILE: &str = "CLUSTER_MAP";

/// `None` if there is no usable copy. The metadata group or a peer then provides the map.
pub(super) fn load(data_dir: &Path) -> Option<ClusterMap> {
    let path = data_dir.join(FILE);
    let read = fs::read(&path).and_then(|bytes| match bytes.split_last_chunk() {
        Some((map, &crc)) if crc32fast::hash(map) == u32::from_le_bytes(crc) => {
            Ok(ClusterMap::decode(map)?)
        }
        _ => Err(io::Error::other("checksum mismatch")),
    });
    if let Err(error) = &read
        && error.kind() != io::ErrorKind::NotFound
    {
        warn!(path = %path.display(), %error, "ignoring an unreadable cluster map");
    }
    read.ok()
}

pub(super) fn save(data_dir: &Path, map: &ClusterMap) -> io::Result<()> {
    let mut bytes = map.encode_to_vec();
    bytes.extend(crc32fast::hash(&bytes).to_le_bytes());
    durable_file::replace(&data_dir.join(FILE), &bytes)
}

#[cfg(test)]
mod tests {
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
        }
    }
}
