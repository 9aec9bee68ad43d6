//! Entries of a log that several shards share.

use std::io;

use bytes::Bytes;
use prost::Message as _;

use crate::types::{Entry, EntryPayload, Payload};
use crate::wal::GroupId;

/// At most one payload per shard, or a split.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct SharedEntry {
    #[prost(message, repeated, tag = "1")]
    pub(crate) parts: Vec<Part>,
    /// This shard and the later ones form a new group.
    #[prost(uint32, optional, tag = "2")]
    pub(crate) split_at: Option<u32>,
}

#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct Part {
    #[prost(uint32, tag = "1")]
    pub(crate) shard: u32,
    #[prost(bytes = "bytes", tag = "2")]
    pub(crate) payload: Bytes,
}

impl SharedEntry {
    /// Decodes a payload of `group` without copying its parts.
    pub(crate) fn read(group: GroupId, payload: Payload) -> io::Result<Self> {
        if payload.is_shared {
            return Self::decode(payload.into_bytes()).map_err(io::Error::other);
        }
        Ok(Self {
            parts: vec![Part { shard: group, payload: payload.into_bytes() }],
            split_at: None,
        })
    }

    /// A group of one shard gets the plain encoding, which earlier releases read.
    pub(crate) fn to_payload(&self, group: GroupId) -> Payload {
        if let [only] = &self.parts[..]
            && only.shard == group
        {
            return only.payload.clone().into();
        }
        Payload::of_entry(self.encode_to_vec().into(), 0, true)
    }
}

/// The payload that an entry of `group` has for `shard`.
pub(crate) fn payload_for(group: GroupId, shard: u32, entry: Entry) -> io::Result<Option<Bytes>> {
    let EntryPayload::Normal(payload) = entry.payload else { return Ok(None) };
    let mut parts = SharedEntry::read(group, payload)?.parts.into_iter();
    Ok(parts.find(|part| part.shard == shard).map(|part| part.payload))
}
