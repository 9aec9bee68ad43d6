//! Exposes the manifest and record encodings to the fuzz targets.

use super::heap::Location;
use super::parts::Part;
use super::record::{self, Digest, Manifest};

/// Decodes and re-encodes a manifest.
#[must_use]
pub fn manifest(bytes: &[u8]) -> Option<Vec<u8>> {
    record::decode_manifest(bytes)
        .map(|(manifest, digest)| record::encode_manifest(&manifest, digest))
}

/// Encodes a manifest with the given digest.
#[must_use]
pub fn manifest_of(manifest: &Manifest, keys: u64, sum: u64) -> Vec<u8> {
    record::encode_manifest(manifest, Digest { keys: Some(keys), sum })
}

/// Decodes and re-encodes a stored value or head.
#[must_use]
pub fn value(sled_key: &[u8], stored: &[u8]) -> Option<Vec<u8>> {
    if let Some(place) = record::location_of(stored) {
        return Some(record::encode_head(&record::join_head(stored, &[]), place));
    }
    Some(match record::decode_value(sled_key, stored).ok()? {
        Some(value) if record::has_parts(stored) => {
            record::encode_with_parts(sled_key, value.parts, value.bytes)
        }
        value => record::encode_value(sled_key, value.map(|value| value.bytes)),
    })
}

/// Encodes the head of a value stored in the heap.
#[must_use]
pub fn head(stored: &[u8]) -> Vec<u8> {
    record::encode_head(stored, Location { file: 7, at: 1 << 33, bytes: stored.len() as u32 })
}

/// Whether a sled value says that its record has parts.
#[must_use]
pub fn has_parts(stored: &[u8]) -> bool {
    record::has_parts(stored)
}

/// Encodes the sled key and value of a record with contiguous parts.
#[must_use]
pub fn encode_with_parts(
    key: &[u8],
    generation: u64,
    parts: &[&[u8]],
    value: &[u8],
) -> (Vec<u8>, Vec<u8>) {
    let sled_key = record::version_key(key, generation);
    let bytes = parts.concat().len() as u32;
    let mut rest = Location { file: 1, at: 0, bytes };
    let part =
        |(number, content): (u64, &&[u8])| Part::new(number, rest.split_to(content.len()), content);
    let parts = (1..).zip(parts).map(part).collect();
    let stored = record::encode_with_parts(&sled_key, parts, value);
    (sled_key, stored)
}

/// The sled key and the sled value of a record.
#[must_use]
pub fn encode_value(key: &[u8], generation: u64, value: Option<&[u8]>) -> (Vec<u8>, Vec<u8>) {
    let sled_key = record::version_key(key, generation);
    let stored = record::encode_value(&sled_key, value);
    (sled_key, stored)
}
