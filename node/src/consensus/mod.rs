//! What the Raft nodes of the shards and of the metadata group share.

mod settings;
pub(crate) mod thread;

use std::collections::BTreeMap;
use std::time::Duration;

use raft::{Machine, OldestRelease, Replica};
use tracing::warn;

pub(crate) use self::settings::raft_config;

/// A peer of an older release is refused.
pub(crate) const OLDEST_PEER: OldestRelease =
    OldestRelease { name: proto::metadata::OLDEST_RELEASE, cluster_version: 7 };

/// How often a replica is checked for whether it may bootstrap its group.
const BOOTSTRAP_POLL_INTERVAL: Duration = Duration::from_millis(20);

/// Initializes a group, once recovery has established that it does not exist yet.
pub(crate) async fn bootstrap<M: Machine>(replica: Replica<M>, voters: BTreeMap<u64, String>) {
    while !replica.may_vote() {
        tokio::time::sleep(BOOTSTRAP_POLL_INTERVAL).await;
    }
    if replica.initialize(voters).await.is_err() {
        warn!(shard = replica.group(), "failed to bootstrap a shard");
    }
}
