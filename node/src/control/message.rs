//! The messages of node actors.

use prost::Message as _;
use ractor::BytesConvertable;

use crate::placement::survey::Report;

/// A message that ractor_cluster can carry. One that cannot be decoded arrives empty.
#[derive(Clone, PartialEq, prost::Message)]
pub(super) struct Packet {
    #[prost(oneof = "Body", tags = "1, 2, 3, 4, 5")]
    pub(super) body: Option<Body>,
}

#[derive(Clone, PartialEq, prost::Oneof)]
pub(super) enum Body {
    #[prost(message, tag = "1")]
    Report(Report),
    /// Asks the leader to change its shard's voters to the target in the map.
    #[prost(message, tag = "2")]
    Move(Order),
    /// Asks a node to delete a replica whose removal is committed.
    #[prost(message, tag = "3")]
    Delete(Order),
    /// Asks the leader to transfer leadership, to drain its node or to spread the leaders.
    #[prost(message, tag = "4")]
    HandOver(Order),
    /// Asks a voter to prepare for the splits in the map, and the leader to propose them.
    #[prost(message, tag = "5")]
    Split(Order),
}

/// The conditions under which an order was given. A node ignores an order that is out of date.
#[derive(Clone, Copy, PartialEq, prost::Message)]
pub(super) struct Order {
    #[prost(uint32, tag = "1")]
    pub(super) shard: u32,
    /// The revision of the map.
    #[prost(uint64, tag = "2")]
    pub(super) revision: u64,
    /// The term of the shard's leader.
    #[prost(uint64, tag = "3")]
    pub(super) term: u64,
    /// The next leader, for a handover.
    #[prost(uint64, tag = "4")]
    pub(super) to: u64,
}

impl BytesConvertable for Packet {
    fn into_bytes(self) -> Vec<u8> {
        self.encode_to_vec()
    }

    fn from_bytes(bytes: Vec<u8>) -> Self {
        Self::decode(&bytes[..]).unwrap_or_default()
    }
}
