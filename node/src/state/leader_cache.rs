//! The leaders of shards that this node does not serve, as their replicas report them.
//!
//! The nodes are polled directly, so routing needs neither the metadata group nor the actor
//! network. An outdated entry costs a `NOT_LEADER` reply and nothing else.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use futures::StreamExt as _;
use futures::stream::FuturesUnordered;
use parking_lot::RwLock;
use proto::ids::ShardId;
use proto::metadata::select_shards;
use proto::pb;
use tokio::sync::Notify;
use tokio::time::{sleep, timeout};
use tonic::Request;

use super::NodeState;

const POLL_INTERVAL: Duration = Duration::from_millis(500);

/// Minimum time between polls, so that a burst of failed calls triggers only one.
const MIN_POLL_INTERVAL: Duration = Duration::from_millis(50);

const POLL_TIMEOUT: Duration = Duration::from_secs(2);

/// How long a leader counts as alive after a replica last reported it.
const LEADER_TTL: Duration = Duration::from_secs(3);

#[derive(Default)]
pub(crate) struct LeaderCache {
    shards: RwLock<BTreeMap<u32, Report>>,
    /// Nodes whose last poll failed.
    unreachable: RwLock<BTreeSet<u64>>,
    refresh: Notify,
}

struct Report {
    info: pb::ShardInfo,
    at: Instant,
}

impl Report {
    fn live_leader(&self) -> Option<u64> {
        (self.info.leader != 0 && self.at.elapsed() < LEADER_TTL).then_some(self.info.leader)
    }
}

impl LeaderCache {
    /// Records a replica's view. It replaces a live leader only with one of the same or a later term.
    pub(super) fn record(&self, info: pb::ShardInfo) {
        let mut shards = self.shards.write();
        let live = shards.get(&info.shard).filter(|known| known.live_leader().is_some());
        if live.is_none_or(|known| info.leader != 0 && info.term >= known.info.term) {
            shards.insert(info.shard, Report { info, at: Instant::now() });
        }
    }

    /// Follows a leader hint until the next poll.
    pub(crate) fn redirect(&self, shard: ShardId, leader: u64) {
        if let Some(report) = self.shards.write().get_mut(&shard.get()) {
            report.info.leader = leader;
        }
    }

    pub(super) fn leader(&self, shard: ShardId) -> Option<u64> {
        self.shards.read().get(&shard.get())?.live_leader()
    }

    pub(super) fn info(&self, shard: ShardId) -> Option<pb::ShardInfo> {
        let shards = self.shards.read();
        let report = shards.get(&shard.get())?;
        Some(pb::ShardInfo { leader: report.live_leader().unwrap_or(0), ..report.info.clone() })
    }

    pub(super) fn is_reachable(&self, node: u64) -> bool {
        !self.unreachable.read().contains(&node)
    }

    pub(super) fn set_reachable(&self, node: u64, is_reachable: bool) {
        let mut unreachable = self.unreachable.write();
        if is_reachable {
            unreachable.remove(&node);
        } else {
            unreachable.insert(node);
        }
    }

    /// Starts the next poll early.
    pub(crate) fn request_refresh(&self) {
        self.refresh.notify_one();
    }
}

/// Polls the other nodes while there are shards that this node does not serve. Never returns.
pub(super) async fn keep_fresh(node: NodeState) {
    let (table, cache) = (&node.shards, node.shards.cache());
    // A node has one poll in flight at most, so one that hangs does not delay the others.
    let (mut polls, mut in_flight) = (FuturesUnordered::new(), BTreeSet::new());
    loop {
        let routing = table.routing();
        node.peers.retain(&routing.endpoints);
        let remote: Vec<ShardId> = table.ids().filter(|&id| table.serving(id).is_none()).collect();
        for &peer in routing.endpoints.keys().filter(|&&peer| peer != node.id) {
            if !remote.is_empty() && in_flight.insert(peer) {
                polls.push(poll(&node, peer, remote.clone()));
            }
        }
        let mut pause = std::pin::pin!(async {
            sleep(MIN_POLL_INTERVAL).await;
            let _ = timeout(POLL_INTERVAL - MIN_POLL_INTERVAL, cache.refresh.notified()).await;
        });
        loop {
            tokio::select! {
                Some(peer) = polls.next() => drop(in_flight.remove(&peer)),
                () = &mut pause => break,
            }
        }
    }
}

/// Asks `peer` for the views of its own replicas, and returns its id.
async fn poll(node: &NodeState, peer: u64, shards: Vec<ShardId>) -> u64 {
    let mut request = Request::new(pb::GetTopologyRequest {});
    select_shards(request.metadata_mut(), &shards);
    let view = async {
        let mut cluster = node.client(peer)?.cluster();
        let view = timeout(POLL_TIMEOUT, cluster.get_topology(request)).await.ok()?.ok()?;
        let own = (&*node.cluster_id, node.history().id());
        Some(view.into_inner()).filter(|view| (&*view.cluster_id, view.history) == own)
    };
    let (view, cache) = (view.await, node.shards.cache());
    cache.set_reachable(peer, view.is_some());
    for info in view.into_iter().flat_map(|view| view.shards) {
        // Older nodes also report replicas that have not joined.
        if info.shard < node.shards.count() && !info.voters.is_empty() {
            cache.record(info);
        }
    }
    peer
}

#[cfg(test)]
mod tests {
    use super::*;

    const SHARD: ShardId = ShardId::new(0);

    fn view(leader: u64, term: u64) -> pb::ShardInfo {
        pb::ShardInfo { shard: 0, leader, term, voters: vec![1, 2, 3] }
    }

    #[test]
    fn a_live_leader_is_replaced_only_by_a_newer_one() {
        let cache = LeaderCache::default();
        for (reported, expected) in [
            (view(0, 1), None),
            (view(1, 5), Some(1)),
            (view(2, 4), Some(1)),
            (view(0, 9), Some(1)),
        ] {
            cache.record(reported);
            assert_eq!(cache.leader(SHARD), expected);
        }
        cache.record(view(3, 6));
        assert_eq!(cache.leader(SHARD), Some(3));
    }

    #[test]
    fn a_leader_that_is_no_longer_reported_expires() {
        let cache = LeaderCache::default();
        let at = Instant::now() - LEADER_TTL;
        cache.shards.write().insert(0, Report { info: view(1, 5), at });
        assert_eq!(cache.info(SHARD), Some(view(0, 5)));
        cache.record(view(2, 1));
        assert_eq!(cache.leader(SHARD), Some(2), "terms may restart after a restore");
    }
}
