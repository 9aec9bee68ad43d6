//! Encodings of snapshot records and manifests.

use bytes::Bytes;
use prost::Message as _;
use proto::pb;

use super::heap::Location;
use super::parts::{Part, PartList};

/// A generation's metadata. Writing it commits the generation.
#[derive(Clone, PartialEq, prost::Message)]
pub struct Manifest {
    /// The last log entry that every record contains; records may be newer.
    #[prost(message, optional, tag = "1")]
    pub last: Option<pb::LogId>,
    /// The log entry of the membership.
    #[prost(message, optional, tag = "2")]
    pub membership_at: Option<pb::LogId>,
    /// The encoded membership.
    #[prost(bytes = "bytes", tag = "3")]
    pub membership: Bytes,
}

/// A digest of the newest version of every key, which detects missing records. It is stored after
/// the manifest in the same value.
///
/// Tombstones are excluded so that they can be deleted. If one is lost early, the removed value
/// reappears and changes the digest.
#[derive(Clone, Copy, PartialEq, Eq, prost::Message)]
pub(super) struct Digest {
    /// Key count. Older stores omit it, or used tags 16 and 17 and included tombstones.
    #[prost(uint64, optional, tag = "18")]
    pub(super) keys: Option<u64>,
    /// The sum of their checksums, which cover key, generation and value.
    #[prost(uint64, tag = "19")]
    pub(super) sum: u64,
}

impl Digest {
    /// The digest of an empty snapshot.
    pub(super) const ZERO: Self = Self { keys: Some(0), sum: 0 };

    pub(super) fn add(&mut self, stored: &[u8]) {
        if is_tombstone(stored) {
            return;
        }
        self.keys = self.keys.map(|keys| keys.wrapping_add(1));
        self.sum = self.sum.wrapping_add(checksum_of(stored));
    }

    pub(super) fn subtract(&mut self, stored: &[u8]) {
        if is_tombstone(stored) {
            return;
        }
        self.keys = self.keys.map(|keys| keys.wrapping_sub(1));
        self.sum = self.sum.wrapping_sub(checksum_of(stored));
    }
}

/// Whether a stored value is a tombstone.
pub(super) fn is_tombstone(stored: &[u8]) -> bool {
    stored.len() == HEADER_BYTES && stored.last() == Some(&REMOVED)
}

/// The checksum that a sled value begins with; 0 where the value is too short to be one.
fn checksum_of(stored: &[u8]) -> u64 {
    stored.first_chunk().map_or(0, |crc| u32::from_le_bytes(*crc).into())
}

/// Encodes a manifest and its digest as one value.
pub(super) fn encode_manifest(manifest: &Manifest, digest: Digest) -> Vec<u8> {
    [manifest.encode_to_vec(), digest.encode_to_vec()].concat()
}

/// The inverse of [`encode_manifest`]. Each message skips the other's fields.
pub(super) fn decode_manifest(bytes: &[u8]) -> Option<(Manifest, Digest)> {
    Some((Manifest::decode(bytes).ok()?, Digest::decode(bytes).ok()?))
}

/// The value follows.
const PRESENT: u8 = 1;
/// The key was removed.
const REMOVED: u8 = 0;
/// A list of parts follows, and then the value.
const WITH_PARTS: u8 = 3;
/// Added to the flag when a heap location follows instead of the value.
const IN_HEAP: u8 = 1;

/// Maximum size of a value stored inline, in bytes.
pub(super) const SHORT_BYTES: usize = 64;

/// Checksum and flag before a record's value.
const HEADER_BYTES: usize = 5;

/// The part of a record's sled key that all versions share: length, then the key.
pub(super) fn key_prefix(key: &[u8]) -> Vec<u8> {
    let length = u16::try_from(key.len()).expect("keys are checked against MAX_KEY_BYTES");
    let mut out = Vec::with_capacity(2 + key.len() + 8);
    out.extend_from_slice(&length.to_be_bytes());
    out.extend_from_slice(key);
    out
}

/// The sled key of one version.
pub(super) fn version_key(key: &[u8], generation: u64) -> Vec<u8> {
    let mut out = key_prefix(key);
    out.extend_from_slice(&generation.to_be_bytes());
    out
}

/// Splits a sled key into the record's key and its generation.
pub(super) fn split_version_key(sled_key: &[u8]) -> Option<(&[u8], u64)> {
    let (length, rest) = sled_key.split_first_chunk::<2>()?;
    let (key, generation) = rest.split_at_checked(usize::from(u16::from_be_bytes(*length)))?;
    Some((key, u64::from_be_bytes(generation.try_into().ok()?)))
}

/// Strips the generation from a sled key.
pub(super) fn prefix_of(sled_key: &[u8]) -> &[u8] {
    &sled_key[..sled_key.len().saturating_sub(8)]
}

/// Whether two sled keys are of versions of one record.
pub(super) fn same_key(a: &[u8], b: &[u8]) -> bool {
    prefix_of(a) == prefix_of(b)
}

/// The sled value of a record; `None` marks a removed key.
pub(super) fn encode_value(sled_key: &[u8], value: Option<&[u8]>) -> Vec<u8> {
    let flag = if value.is_some() { PRESENT } else { REMOVED };
    encode(sled_key, flag, value.unwrap_or_default())
}

/// A sled value that fails its checksum. It is long, so that the damage is in the heap.
pub(super) fn encode_unreadable(sled_key: &[u8]) -> Vec<u8> {
    let mut stored = encode(sled_key, PRESENT, &[0; SHORT_BYTES + 1]);
    stored[HEADER_BYTES] = 1;
    stored
}

/// The sled value of a record that has parts, in the order of their numbers.
pub(super) fn encode_with_parts(sled_key: &[u8], parts: Vec<Part>, value: &[u8]) -> Vec<u8> {
    let mut body = PartList { parts }.encode_length_delimited_to_vec();
    body.extend_from_slice(value);
    encode(sled_key, WITH_PARTS, &body)
}

fn encode(sled_key: &[u8], flag: u8, body: &[u8]) -> Vec<u8> {
    let mut out = Vec::with_capacity(HEADER_BYTES + body.len());
    out.extend_from_slice(&checksum(sled_key, flag, body).to_le_bytes());
    out.push(flag);
    out.extend_from_slice(body);
    out
}

/// A record's value, and its parts in the order of their numbers.
#[derive(Debug)]
pub(super) struct Value<'a> {
    pub(super) parts: Vec<Part>,
    pub(super) bytes: &'a [u8],
}

/// Reads a sled value; `Err` when it does not match its checksum, or is only a head.
pub(super) fn decode_value<'a>(sled_key: &[u8], stored: &'a [u8]) -> Result<Option<Value<'a>>, ()> {
    let (crc, rest) = stored.split_first_chunk::<4>().ok_or(())?;
    let (&flag, body) = rest.split_first().ok_or(())?;
    if checksum(sled_key, flag, body) != u32::from_le_bytes(*crc) {
        return Err(());
    }
    match flag {
        PRESENT => Ok(Some(Value { parts: Vec::new(), bytes: body })),
        WITH_PARTS => {
            let mut bytes = body;
            let list = PartList::decode_length_delimited(&mut bytes).map_err(drop)?;
            Ok(Some(Value { parts: list.parts, bytes }))
        }
        REMOVED if body.is_empty() => Ok(None),
        _ => Err(()),
    }
}

/// Whether a version has parts, by its sled value or its head.
pub(super) fn has_parts(stored: &[u8]) -> bool {
    stored.get(HEADER_BYTES - 1).is_some_and(|flag| *flag >= WITH_PARTS)
}

/// The value of a version that is too long for sled.
pub(super) fn long_value(stored: &[u8]) -> Option<&[u8]> {
    stored.get(HEADER_BYTES..).filter(|value| value.len() > SHORT_BYTES)
}

/// Encodes the head, which replaces in sled a value stored in the heap. It keeps the value's
/// checksum, so a wrong location is detected too.
pub(super) fn encode_head(stored: &[u8], place: Location) -> Vec<u8> {
    let mut head = stored[..HEADER_BYTES].to_vec();
    head[HEADER_BYTES - 1] += IN_HEAP;
    head.extend_from_slice(&place.file.to_le_bytes());
    head.extend_from_slice(&place.at.to_le_bytes());
    head.extend_from_slice(&place.bytes.to_le_bytes());
    head
}

/// The heap location in a head from [`encode_head`].
pub(super) fn location_of(head: &[u8]) -> Option<Location> {
    let (header, rest) = head.split_first_chunk::<HEADER_BYTES>()?;
    let (file, rest) = rest.split_first_chunk()?;
    let (at, rest) = rest.split_first_chunk()?;
    let bytes = u32::from_le_bytes(rest.try_into().ok()?);
    let place = Location { file: u64::from_le_bytes(*file), at: u64::from_le_bytes(*at), bytes };
    let elsewhere = [PRESENT + IN_HEAP, WITH_PARTS + IN_HEAP];
    header.last().is_some_and(|flag| elsewhere.contains(flag)).then_some(place)
}

/// Reassembles a version from its head and its heap value.
pub(super) fn join_head(head: &[u8], value: &[u8]) -> Vec<u8> {
    let mut stored = [&head[..HEADER_BYTES], value].concat();
    stored[HEADER_BYTES - 1] -= IN_HEAP;
    stored
}

/// Covers the key too, so that a value under the wrong key does not pass.
fn checksum(sled_key: &[u8], flag: u8, body: &[u8]) -> u32 {
    let mut crc = crc32fast::Hasher::new();
    crc.update(sled_key);
    crc.update(&[flag]);
    crc.update(body);
    crc.finalize()
}
