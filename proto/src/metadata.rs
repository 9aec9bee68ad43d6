//! Request metadata of unary calls.

use tonic::metadata::{BinaryMetadataValue, MetadataMap, MetadataValue};

use crate::ids::ShardId;

/// The oldest release whose nodes and SDKs work with those of this one.
pub const OLDEST_RELEASE: &str = "0.5.0";

/// Marks a retry of a command whose outcome is unknown.
pub const RESENT_KEY: &str = "seatgrid-resent";

/// Makes a node that is not the leader reply `NOT_LEADER` instead of forwarding the call.
pub const NO_FORWARD_KEY: &str = "seatgrid-no-forward";

/// Limits a call that spans all shards to the node's own replicas of some. The value is a bitmap in
/// which shard `n` is bit `n % 8` of byte `n / 8`.
pub const SHARDS_KEY: &str = "seatgrid-shards-bin";

/// The history id, in decimal, to which a request is limited or to which a watch belongs.
pub const HISTORY_KEY: &str = "seatgrid-history";

/// Lets a call of the role `inventory-admin` hold, confirm and cancel while the cluster is closed.
pub const WHILE_CLOSED_KEY: &str = "seatgrid-while-closed";

/// The id of the node that is to answer a call about one node. Any other node relays the call.
#[doc(hidden)]
pub const NODE_KEY: &str = "seatgrid-for-node";

/// The [`NodeName`] that an address is meant to lead to. Any other node refuses the call.
#[doc(hidden)]
pub const EXPECTED_NODE_KEY: &str = "seatgrid-expected-node";

/// Tells a node from those of its own and of other clusters.
#[doc(hidden)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct NodeName {
    /// A hash of the cluster's id.
    pub cluster: u64,
    pub id: u64,
}

impl NodeName {
    pub fn new(cluster_id: &str, id: u64) -> Self {
        Self { cluster: xxhash_rust::xxh3::xxh3_64(cluster_id.as_bytes()), id }
    }

    pub fn parse(value: &str) -> Option<Self> {
        let (cluster, id) = value.split_once('/')?;
        Some(Self { cluster: cluster.parse().ok()?, id: id.parse().ok()? })
    }

    /// Makes any other node refuse the call.
    pub fn expect_in(self, metadata: &mut MetadataMap) {
        let value = format!("{}/{}", self.cluster, self.id).parse();
        metadata.insert(EXPECTED_NODE_KEY, value.expect("digits and a slash are ASCII"));
    }
}

/// The [`ClusterName`] that a call is meant for. A node of another cluster refuses the call.
#[doc(hidden)]
pub const CLUSTER_KEY: &str = "seatgrid-cluster-bin";

/// Tells a cluster from others, including those with the same configured id.
#[doc(hidden)]
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct ClusterName {
    /// `GetTopologyResponse.cluster_id`.
    pub id: String,
    /// `GetTopologyResponse.cluster_uid`, which is empty while it is not known.
    pub uid: String,
}

impl ClusterName {
    pub fn new(id: impl Into<String>, uid: impl Into<String>) -> Self {
        Self { id: id.into(), uid: uid.into() }
    }

    /// Reads the decoded value of [`CLUSTER_KEY`].
    pub fn parse(value: &[u8]) -> Option<Self> {
        let (uid, id) = std::str::from_utf8(value).ok()?.split_once('/')?;
        Some(Self::new(id, uid))
    }

    /// The value of [`CLUSTER_KEY`].
    pub fn to_value(&self) -> BinaryMetadataValue {
        MetadataValue::from_bytes(format!("{}/{}", self.uid, self.id).as_bytes())
    }

    /// Whether the two names prove that they belong to different clusters.
    pub fn differs_from(&self, other: &Self) -> bool {
        // A node that is starting has no uid to compare.
        let has_both_uids = !self.uid.is_empty() && !other.uid.is_empty();
        self.id != other.id || (has_both_uids && self.uid != other.uid)
    }
}

/// Makes `GetStatus` start a write, so that a later status shows whether an idle disk hangs.
#[doc(hidden)]
pub const PROBE_DISK_KEY: &str = "seatgrid-probe-disk";

/// SDKs and forwarding nodes send it since 0.3.0. Without it, a node of 0.5.0 can send other codes.
const EXACT_CODES_KEY: &str = "seatgrid-exact-codes";

/// They send it since 0.5.0. Without it, a node of 0.5.0 hides the refusals that are not final.
const FINALITY_KEY: &str = "seatgrid-finality";

/// Set by gRPC libraries on automatic retries. The C core strips it if the application sets it.
const ATTEMPTS_KEY: &str = "grpc-previous-rpc-attempts";

/// Whether the call is marked as a retry.
#[must_use]
pub fn is_resent(metadata: &MetadataMap) -> bool {
    is_set(metadata, RESENT_KEY) || is_set(metadata, ATTEMPTS_KEY)
}

/// Marks the call as a retry.
pub fn mark_resent(metadata: &mut MetadataMap) {
    metadata.insert(RESENT_KEY, MetadataValue::from_static("1"));
}

/// Whether a node may forward the call to the leader.
#[must_use]
pub fn allows_forwarding(metadata: &MetadataMap) -> bool {
    !is_set(metadata, NO_FORWARD_KEY)
}

/// Sets [`NO_FORWARD_KEY`].
pub fn disable_forwarding(metadata: &mut MetadataMap) {
    metadata.insert(NO_FORWARD_KEY, MetadataValue::from_static("1"));
}

/// Says that the caller is an SDK or a node of [`OLDEST_RELEASE`] or later.
#[doc(hidden)]
pub fn declare_release(metadata: &mut MetadataMap) {
    for key in [EXACT_CODES_KEY, FINALITY_KEY] {
        metadata.insert(key, MetadataValue::from_static("1"));
    }
}

/// Whether the caller is an SDK or a node of 0.3.0 or 0.4.0. Those of earlier releases send
/// nothing that a plain gRPC client does not send too.
#[doc(hidden)]
#[must_use]
pub fn is_from_unsupported_release(metadata: &MetadataMap) -> bool {
    is_set(metadata, EXACT_CODES_KEY) && !is_set(metadata, FINALITY_KEY)
}

/// Sets [`SHARDS_KEY`].
pub fn select_shards(metadata: &mut MetadataMap, shards: &[ShardId]) {
    let mut bitmap = Vec::new();
    for shard in shards.iter().map(|shard| shard.get() as usize) {
        bitmap.resize(bitmap.len().max(shard / 8 + 1), 0_u8);
        bitmap[shard / 8] |= 1 << (shard % 8);
    }
    metadata.insert_bin(SHARDS_KEY, MetadataValue::from_bytes(&bitmap));
}

/// The shards below `count` that [`SHARDS_KEY`] selects, or `None` for a call to all shards.
#[must_use]
pub fn selected_shards(metadata: &MetadataMap, count: u32) -> Option<Vec<ShardId>> {
    let bitmap = metadata.get_bin(SHARDS_KEY)?.to_bytes().ok()?;
    let is_selected = |shard: &u32| {
        bitmap.get(*shard as usize / 8).is_some_and(|byte| byte >> (shard % 8) & 1 == 1)
    };
    Some((0..count).filter(is_selected).map(ShardId::new).collect())
}

fn is_set(metadata: &MetadataMap, key: &str) -> bool {
    metadata.get(key).is_some_and(|value| value != "0" && value != "false")
}
