//! The format version of a shard's snapshots: manifests, blocks, records and heap files.
//!
//! The version is field 20 of the manifest value, and version 1 omits it. A later format must keep
//! the manifest's key and checksum framing, and must store a manifest with its version before it
//! changes other data. Older builds then refuse the store instead of treating it as damaged.

use std::io;

use prost::Message as _;
use thiserror::Error;

use super::record;
use super::tree::Map;

/// The newest format that this build reads.
const FORMAT_VERSION: u32 = 1;

/// The version field, decoded independently of the rest of the manifest.
#[derive(prost::Message)]
struct Format {
    #[prost(uint32, tag = "20")]
    version: u32,
}

/// A snapshot in a newer format. It is wrapped in [`super::SnapshotError::Store`], because a new
/// variant would break exhaustive matches on that public enum.
#[derive(Debug, Error)]
#[error("shard {group} has snapshot format {found}, this program reads format {FORMAT_VERSION}")]
pub(super) struct UnsupportedFormat {
    pub(super) group: u32,
    pub(super) found: u32,
}

/// A manifest that has a valid checksum and cannot be decoded. It is wrapped in the same way.
#[derive(Debug, Error)]
#[error(
    "the manifest of snapshot generation {generation} of shard {group} has a valid checksum, but \
     cannot be decoded"
)]
pub(super) struct UndecodableManifest {
    group: u32,
    generation: u64,
}

/// Fails if any manifest of `group` with a valid checksum has a newer format, or does not decode.
pub(super) fn check(manifests: &Map, group: u32) -> sled::Result<()> {
    for pair in manifests.scan_prefix(record::key_prefix(&group.to_be_bytes())) {
        let (key, stored) = pair?;
        let Ok(Some(value)) = record::decode_value(&key, &stored) else { continue };
        if let Ok(Format { version: found }) = Format::decode(value.bytes)
            && found > FORMAT_VERSION
        {
            return Err(io::Error::other(UnsupportedFormat { group, found }).into());
        }
        if let Some((_, generation)) = record::split_version_key(&key)
            && record::decode_manifest(value.bytes).is_none()
        {
            return Err(io::Error::other(UndecodableManifest { group, generation }).into());
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::snapshot::{Opened, SnapshotStore, tests};

    #[test]
    fn a_manifest_that_does_not_decode_is_named_and_not_taken_for_damage() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("snapshots");
        let open = || SnapshotStore::open_and_read(&path, |it| Ok(vec![it.shard(1, |_| true)?]));
        let shard = open().unwrap().1.remove(0);
        tests::write(&shard, 10, &[("a", "1")], &[]);
        let key = shard.manifest_key(1);
        shard.manifests.insert(&key, record::encode_value(&key, Some(&[0xff]))).unwrap();
        shard.sync().unwrap();
        drop(shard);
        let error = open().unwrap_err();
        assert!(error.to_string().contains("generation 1 of shard 1"), "{error}");
        assert_eq!(SnapshotStore::open(&path).unwrap().1, Opened::Kept);
    }

    #[test]
    fn a_newer_version_is_refused_without_fallback_or_quarantine() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("snapshots");
        let open = || SnapshotStore::open_and_read(&path, |it| Ok(vec![it.shard(1, |_| true)?]));
        let shard = open().unwrap().1.remove(0);
        tests::write(&shard, 10, &[("a", "1")], &[]);
        tests::write(&shard, 20, &[("a", "2")], &[]);
        let key = shard.manifest_key(2);
        let newer = record::encode_value(&key, Some(&Format { version: 2 }.encode_to_vec()));
        let original = shard.manifests.insert(&key, newer).unwrap().unwrap();
        shard.sync().unwrap();
        drop(shard);

        let error = open().unwrap_err();
        assert!(error.to_string().contains("snapshot format 2"), "{error}");
        assert!(error.is_unsupported_format());

        let (store, opened) = SnapshotStore::open(&path).unwrap();
        assert_eq!(opened, Opened::Kept);
        store.db.open_map("manifests").unwrap().insert(&key, original.to_vec()).unwrap();
        assert_eq!(store.shard(1, |_| true).unwrap().get(b"a").unwrap().unwrap().0, b"2");
    }
}
