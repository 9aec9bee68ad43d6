//! The shards on this node, and routing to all shards.
//!
//! [`Shards`] is a fixed table for programs that assemble their own.

pub(crate) mod contact;
mod leader_cache;
mod local;
mod problems;
mod routing;
pub(crate) mod supervisor;
mod table;
mod totals;

use std::collections::BTreeMap;
use std::sync::Arc;

use actors::machine::ShardMachine;
use actors::shard::ShardHandle;
use proto::ids::{ShardId, TripId};
use proto::pb::LeaderHint;
use proto::ring;
use raft::{Replica, ShardLog as _};

pub(crate) use self::local::LocalShard;
pub(crate) use self::routing::Routing;
pub(crate) use self::table::ShardTable;
pub(crate) use self::totals::Totals;

/// One shard on this node: its actor and its replica.
#[derive(Clone, Debug)]
pub struct Shard {
    /// The actor.
    pub handle: ShardHandle,
    /// The replica.
    pub replica: Replica<ShardMachine>,
}

/// A fixed table of all shards, indexed by shard id. A [`Node`](crate::Node) does not use it,
/// because its shards change while it runs.
#[derive(Clone, Debug)]
pub struct Shards {
    /// The local node id.
    node: u64,
    shards: Arc<[Shard]>,
    endpoints: Arc<BTreeMap<u64, String>>,
}

impl Shards {
    /// Creates the table for the local `node`. `endpoints` maps node ids to client endpoints.
    #[must_use]
    pub fn new(node: u64, shards: Vec<Shard>, endpoints: BTreeMap<u64, String>) -> Self {
        Self { node, shards: shards.into(), endpoints: Arc::new(endpoints) }
    }

    /// The shard that owns a trip.
    #[must_use]
    pub fn of(&self, trip: &TripId) -> &Shard {
        let count = u32::try_from(self.shards.len()).expect("shards are bounded by the config");
        &self.shards[ring::shard_of(trip, count).get() as usize]
    }

    /// Looks up a shard by id.
    #[must_use]
    pub fn get(&self, shard: u32) -> Option<&Shard> {
        self.shards.get(shard as usize)
    }

    /// Every shard.
    pub fn iter(&self) -> impl Iterator<Item = &Shard> {
        self.shards.iter()
    }

    /// The number of shards.
    #[must_use]
    pub fn count(&self) -> usize {
        self.shards.len()
    }

    /// The client endpoint of a node.
    #[must_use]
    pub fn endpoint(&self, node: u64) -> Option<&str> {
        self.endpoints.get(&node).map(String::as_str)
    }

    /// The client endpoints of all nodes.
    #[must_use]
    pub fn endpoints(&self) -> &BTreeMap<u64, String> {
        &self.endpoints
    }

    /// Builds a hint for `leader`, falling back to the leader known to the local replica.
    #[must_use]
    pub fn leader(&self, shard: ShardId, leader: Option<u64>) -> Option<LeaderHint> {
        let known = || self.get(shard.get())?.replica.leadership().leader;
        let node_id = leader.or_else(known)?;
        let endpoint = self.endpoint(node_id)?.to_owned();
        Some(LeaderHint { shard: shard.get(), node_id, endpoint })
    }

    /// Like [`Self::leader`], but never points at this node, which would cause a redirect loop.
    #[must_use]
    pub fn hint(&self, shard: ShardId, leader: Option<u64>) -> Option<LeaderHint> {
        self.leader(shard, leader).filter(|leader| leader.node_id != self.node)
    }
}
