//! Gives a new metadata group its first map: the configured nodes and the shards' actual voters.

use std::path::PathBuf;
use std::time::Duration;

use proto::pb::{ClusterMap, Member, MemberState};
use raft::ShardLog as _;
use tracing::{info, warn};

use super::state::{Adopt, Command};
use super::{Metadata, ProposeError};
use crate::placement::map;
use crate::shards::ShardTable;

const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// The interval once the group has a map, or while it does not run.
const IDLE_INTERVAL: Duration = Duration::from_millis(500);

/// Proposes a map whenever the group lacks one. Every node does; the first proposal wins.
pub(crate) async fn run(metadata: Metadata, shards: ShardTable, factor: u32, data_dir: PathBuf) {
    let mut is_seeded = false;
    loop {
        let is_urgent = metadata.replica().is_some() && !metadata.state().is_adopted();
        tokio::time::sleep(if is_urgent { POLL_INTERVAL } else { IDLE_INTERVAL }).await;
        if metadata.live_leader().is_none() {
            continue;
        }
        if !is_seeded && let Err(error) = metadata.load_seed(&data_dir).await {
            warn!(%error, "cannot load the restored metadata; retrying");
            tokio::time::sleep(IDLE_INTERVAL).await;
            continue;
        }
        is_seeded = true;
        let Some(map) = missing_map(&metadata, &shards, factor) else { continue };
        let members = map.members.len();
        let factor = map.replication_factor;
        if members > 1 && !(2..=members).contains(&(factor as usize)) {
            warn!(members, factor, "the replication factor is 1 or exceeds the number of members");
        }
        let cookie = format!("{:032x}{:032x}", rand::random::<u128>(), rand::random::<u128>());
        match metadata.propose(Command::Adopt(Adopt { map, cookie })).await {
            Ok(_) => info!(members, replication_factor = factor, "adopted the metadata group"),
            Err(ProposeError::Conflict | ProposeError::Unavailable(_)) => {}
            Err(error) => warn!(%error, "cannot store the cluster map"),
        }
    }
}

fn missing_map(metadata: &Metadata, shards: &ShardTable, factor: u32) -> Option<ClusterMap> {
    let known = metadata.directory.map();
    if !map::is_adopted(&known) {
        return first_map(ClusterMap::clone(&known), shards, factor);
    }
    // A group that was created again, or recovered from a lost quorum, is behind its nodes' copies.
    let stored = metadata.state().map.as_ref().map_or(0, |map| map.revision);
    let is_current = metadata.replica()?.leadership().may_answer;
    (is_current && known.revision > stored).then(|| ClusterMap::clone(&known))
}

/// `None` until every local replica knows its voters.
fn first_map(mut map: ClusterMap, shards: &ShardTable, factor: u32) -> Option<ClusterMap> {
    for placement in &mut map.placements {
        let Some(shard) = shards.get(placement.shard) else { continue };
        let voters = shard.replica.status().voters;
        placement.voters = voters.keys().copied().collect();
        // A voter that the configuration omits stays a member until it is removed.
        for (node_id, peer) in voters {
            if let Err(at) = map.members.binary_search_by_key(&node_id, |member| member.node_id) {
                let state = MemberState::Active.into();
                map.members
                    .insert(at, Member { node_id, peer, weight: 1, state, ..Member::default() });
            }
        }
    }
    let widths = map.placements.iter().map(|placement| placement.voters.len() as u32);
    let widest = widths.clone().max().filter(|_| widths.min() > Some(0))?;
    let revision = 1;
    let cluster_uid = rand::random::<u64>().max(1);
    Some(ClusterMap { revision, cluster_uid, replication_factor: factor.max(widest), ..map })
}
