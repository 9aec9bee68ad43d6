//! What the nodes and clients of one simulation share.
//!
//! The types of this folder refer to each other: the network delivers to endpoints, whose replicas
//! report to the world's oracle.

pub(crate) mod placement;
pub(crate) mod replica_status;
pub(crate) mod timing;
pub mod transport;
pub(crate) mod variant;
mod witness;

use std::collections::BTreeMap;
use std::sync::Arc;

use actors::shard::ShardHandle;
use raft::Replica;
use raft::network::peer::PeerHandler;
use serde::{Deserialize, Serialize};
use tokio::sync::mpsc;

use self::placement::{MIN_VOTERS, Placement};
use self::replica_status::StartingReplicas;
use self::timing::Timing;
use self::transport::{Network, address};
use self::variant::Variant;
pub(crate) use self::witness::Witness;
use crate::devices::clock::NodeClock;
use crate::devices::network::{Arrival, CLIENTS, Incarnation, KEEP_ALIVE};
use crate::devices::trace::Trace;
use crate::oracle::Oracle;

/// An idempotency budget that no simulation reaches.
pub(crate) const AMPLE_MEMORY_BYTES: usize = 1 << 30;

/// Storage settings, kept small so that short runs rotate segments and write snapshots.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Storage {
    /// Log segment size.
    pub segment_bytes: u32,
    /// Log cache size; other entries are read from disk.
    pub cache_bytes: usize,
    /// Log growth between snapshots.
    pub snapshot_after_bytes: u64,
    /// Maximum duration of a snapshot step, in milliseconds.
    pub snapshot_step_ms: u64,
    /// Idle time before a trip is passivated, in milliseconds.
    pub passivate_after_ms: u64,
    /// Memory budget per shard for finished holds and outcomes; at the limit, holds are shed.
    pub remember_bytes: usize,
}

/// The services that a process exposes to the network.
#[derive(Clone)]
pub struct Endpoint {
    /// Process incarnation, unique across nodes.
    pub number: u64,
    /// Answers peers.
    pub peers: Arc<PeerHandler<Witness>>,
    /// Answers clients.
    pub shards: Arc<[ShardHandle]>,
    /// The shards' replicas, for topology and status queries.
    pub replicas: Arc<[Replica<Witness>]>,
    /// The clock by which it measures deadlines.
    pub clock: Arc<NodeClock>,
}

/// What all nodes share.
#[derive(Clone)]
pub struct World {
    /// The network.
    pub network: Arc<Network>,
    /// The event trace.
    pub trace: Trace,
    /// The test oracle.
    pub oracle: Oracle,
    /// How many nodes there are; they count from 1.
    pub nodes: u64,
    /// How many shards there are.
    pub shards: u32,
    /// Storage settings.
    pub storage: Storage,
    /// The initial timing of all nodes.
    pub(crate) timing: Timing,
    pub(crate) variant: Variant,
    pub(crate) placement: Placement,
    pub(crate) starting: StartingReplicas,
    /// Fatal errors of processes: node, incarnation and reason.
    pub exits: mpsc::Sender<(u64, u64, String)>,
}

impl World {
    /// Opens a client stream to a node; `None` if it is down or times out.
    pub async fn connect(&self, node: u64) -> Option<(Incarnation, Endpoint)> {
        let at = self.network.send_in_order(CLIENTS, node, Arrival::first());
        self.network.arrived(CLIENTS, node, at).await;
        if !self.network.passable(CLIENTS, node).await {
            return None;
        }
        tokio::time::timeout(KEEP_ALIVE, self.network.awake(node)).await.ok()?;
        self.network.at(node)
    }

    /// Delivers a frame to a client and returns its arrival; `None` if the stream broke.
    pub async fn deliver(&self, node: u64, life: &Incarnation, before: Arrival) -> Option<Arrival> {
        tokio::time::timeout(KEEP_ALIVE, self.network.awake(node)).await.ok()?;
        let at = self.network.send_in_order(node, CLIENTS, before);
        self.network.arrived(node, CLIENTS, at).await;
        let arrives = self.network.passable(node, CLIENTS).await && life.goes_on();
        arrives.then_some(at)
    }

    /// The voters with which every shard is created, and their addresses.
    pub(crate) fn initial_voters(&self) -> BTreeMap<u64, String> {
        let voters = if self.variant.has_moves { MIN_VOTERS } else { self.nodes };
        self.peers().into_iter().take(voters as usize).collect()
    }

    pub(crate) fn peers(&self) -> BTreeMap<u64, String> {
        (1..=self.nodes).map(|node| (node, address(node))).collect()
    }
}
