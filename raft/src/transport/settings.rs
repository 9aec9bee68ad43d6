//! Settings that peers compare.
//!
//! * A different shard count maps trips to different groups, so every request is rejected.
//! * The initial voters determine the first membership. Only `Recall`, which precedes it, is
//!   rejected.
//! * Election timeouts may differ; see [`crate::lease::grants`].

use std::time::Duration;

use proto::pb;

use super::LinkError;
use crate::config::{RaftConfig, millis};

/// One node's settings. Zero or empty means unknown, and matches any value.
#[derive(Clone, Debug, Default)]
pub(crate) struct PeerSettings {
    pub(crate) shards: u32,
    /// The maximum election timeout.
    pub(crate) election_timeout_ms: u64,
    /// See [`RaftConfig::max_round_trip`]. Not sent to peers.
    pub(crate) max_round_trip: Option<Duration>,
}

impl PeerSettings {
    pub(crate) fn of(config: &RaftConfig) -> Self {
        let election_timeout_ms = millis(config.election_timeout_max);
        let max_round_trip = Some(config.max_round_trip());
        Self { shards: config.shards, election_timeout_ms, max_round_trip }
    }

    pub(crate) fn check_shards(&self, envelope: &pb::Envelope) -> Result<(), LinkError> {
        let pb::Envelope { from, to, shards, .. } = envelope;
        let ours = self.shards;
        if *shards == 0 || ours == 0 || *shards == ours {
            return Ok(());
        }
        Err(LinkError(format!(
            "cluster.shards must be the same on all nodes, but is {shards} on node {from} and \
             {ours} on node {to}"
        )))
    }
}

/// Compares two ascending lists of voters. An empty one matches any.
pub(crate) fn check_nodes(ours: &[u64], theirs: &[u64]) -> Result<(), LinkError> {
    if theirs.is_empty() || ours.is_empty() || theirs == ours {
        return Ok(());
    }
    Err(LinkError(format!(
        "cluster.nodes must list the same ids on all nodes, but has {theirs:?} on the sender and \
         {ours:?} on the receiver"
    )))
}
