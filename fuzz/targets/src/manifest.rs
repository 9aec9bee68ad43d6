//! Snapshot manifests and record values in sled. The first byte is 0 for a manifest, or else the
//! length of a record's key.
//!
//! Manifests and part lists have a canonical encoding; other values re-encode to the same bytes.

use bytes::Bytes;
use proto::pb::LogId;
use raft::fuzzing;
use raft::snapshot::Manifest;

use crate::Seed;

/// Reads a manifest or a value and writes it again.
pub fn run(bytes: &[u8]) {
    let Some((&length, rest)) = bytes.split_first() else { return };
    if length == 0 {
        let Some(again) = fuzzing::manifest(rest) else { return };
        assert_eq!(fuzzing::manifest(&again).as_ref(), Some(&again), "a manifest has one encoding");
        return;
    }
    let Some((key, stored)) = rest.split_at_checked(length.into()) else { return };
    if let Some(again) = fuzzing::value(key, stored) {
        assert_eq!(fuzzing::value(key, &again).as_ref(), Some(&again), "parts have one encoding");
        assert!(fuzzing::has_parts(stored) || again == stored, "a value has one encoding");
    }
}

/// A manifest, a plain record, a multi-part record, the head of a long record and a tombstone.
pub fn seeds() -> Vec<Seed> {
    let at = |index| Some(LogId { term: 3, node_id: 2, index });
    let membership = Bytes::from_static(br#"{"configs":[[1,2,3]],"nodes":{"1":{"addr":""}}}"#);
    let manifest = Manifest { last: at(700), membership_at: at(1), membership };
    let manifest = [&[0][..], &fuzzing::manifest_of(&manifest, 9, 1 << 40)].concat();
    let item = |(key, stored): (Vec<u8>, Vec<u8>)| {
        let length = u8::try_from(key.len()).expect("the key is short");
        [&[length], key.as_slice(), &stored].concat()
    };
    let value = |value| item(fuzzing::encode_value(b"t-coach-101", 3, value));
    let parts =
        item(fuzzing::encode_with_parts(b"t-coach-101", 3, &[b"a page", b"another"], b"a trip"));
    let (key, long) = fuzzing::encode_value(b"t-coach-101", 3, Some(&[b'-'; 600]));
    vec![
        ("manifest", manifest),
        ("record", value(Some(b"a trip"))),
        ("parts", parts),
        ("head", item((key, fuzzing::head(&long)))),
        ("removed", value(None)),
    ]
}
