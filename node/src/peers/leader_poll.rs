//! Asks the other nodes who leads the shards that this node does not serve.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt as _;
use futures::stream::FuturesUnordered;
use proto::ids::ShardId;
use proto::metadata::{ClusterName, select_shards};
use proto::pb;
use tokio::time::{sleep, timeout};
use tonic::Request;

use super::Peers;

const POLL_INTERVAL: Duration = Duration::from_millis(500);

/// Minimum time between polls, so that a burst of failed calls triggers only one.
const MIN_POLL_INTERVAL: Duration = Duration::from_millis(50);

const POLL_TIMEOUT: Duration = Duration::from_secs(2);

/// Polls the other nodes while there are shards that this node does not serve. Never returns.
pub(crate) async fn run(peers: Arc<Peers>) {
    let table = &peers.shards;
    let cache = peers.shards.cache();
    // A node has one poll in flight at most, so one that hangs does not delay the others.
    let mut polls = FuturesUnordered::new();
    let mut in_flight = BTreeSet::new();
    loop {
        let routing = table.routing();
        peers.retain(&routing.endpoints);
        let remote: Vec<ShardId> = table.ids().filter(|&id| table.serving(id).is_none()).collect();
        for &peer in routing.endpoints.keys().filter(|&&peer| peer != table.node()) {
            if !remote.is_empty() && in_flight.insert(peer) {
                polls.push(poll(&peers, peer, remote.clone()));
            }
        }
        let mut pause = std::pin::pin!(async {
            sleep(MIN_POLL_INTERVAL).await;
            let _ = timeout(POLL_INTERVAL - MIN_POLL_INTERVAL, cache.refresh_requested()).await;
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
async fn poll(peers: &Peers, peer: u64, shards: Vec<ShardId>) -> u64 {
    let mut request = Request::new(pb::GetTopologyRequest {});
    select_shards(request.metadata_mut(), &shards);
    let view = async {
        let mut cluster = peers.client(peer)?.cluster();
        let view = timeout(POLL_TIMEOUT, cluster.get_topology(request)).await.ok()?.ok()?;
        let view = view.into_inner();
        let theirs = ClusterName::new(&view.cluster_id, &view.cluster_uid);
        let is_other_cluster = theirs.differs_from(&peers.directory.cluster_name());
        if is_other_cluster || view.history != peers.directory.history.id() {
            return None;
        }
        Some(view)
    };
    let view = view.await;
    let cache = peers.shards.cache();
    cache.set_reachable(peer, view.is_some());
    for info in view.into_iter().flat_map(|view| view.shards) {
        if info.shard < peers.shards.count() {
            cache.record(info);
        }
    }
    peer
}
