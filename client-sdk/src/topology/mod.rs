//! The client's view of the cluster: nodes, their health, and shard leaders.

mod breaker;
pub(crate) mod health;
pub(crate) mod member;
pub(crate) mod node;
pub(crate) mod refresh;

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, AtomicU64, Ordering};

use parking_lot::RwLock;
use proto::ids::{ShardId, TripId};
use proto::pb::{GetTopologyResponse, LeaderHint};
use proto::ring::{MAX_SHARDS, shard_of};
use tokio::sync::Notify;

use crate::error::Error;
use crate::topology::member::Member;
use crate::topology::node::{address, with_scheme};

/// The cached topology, and a connection to every node in it.
pub(crate) struct Topology<N: Member> {
    pub(crate) setting: N::Setting,
    state: RwLock<State<N>>,
    /// The shard count, or 0 until it is known. It never changes afterwards.
    shard_count: AtomicU32,
    /// Incremented on every leader change, to invalidate [`KnownLeaders`].
    version: AtomicU64,
    /// Wakes calls waiting for a leader change.
    moved: Notify,
    /// Wakes the refresh task.
    pub(crate) stale: Notify,
}

struct State<N> {
    cluster_id: String,
    /// In discovery order.
    nodes: Vec<Arc<N>>,
    by_endpoint: HashMap<String, usize>,
    shards: Vec<Shard>,
}

#[derive(Clone, Copy, Debug, Default)]
struct Shard {
    /// The leader's index in `State::nodes`.
    leader: Option<usize>,
    term: u64,
    /// Counts changes of the leader.
    moves: u64,
}

/// The destination of a request to a shard.
pub(crate) struct Route<N> {
    pub(crate) shard: ShardId,
    pub(crate) node: Arc<N>,
    /// The shard's leader change count when the route was chosen.
    pub(crate) moves: u64,
}

impl<N: Member> Topology<N> {
    /// Starts with the configured nodes and no knowledge of shards.
    pub(crate) fn new(endpoints: &[String], setting: N::Setting) -> Result<Self, Error> {
        let mut state = State {
            cluster_id: String::new(),
            nodes: Vec::new(),
            by_endpoint: HashMap::new(),
            shards: Vec::new(),
        };
        for endpoint in endpoints {
            state.node(endpoint, &setting)?;
        }
        if state.nodes.is_empty() {
            return Err(Error::invalid("endpoints", "at least one endpoint is required"));
        }
        Ok(Self {
            setting,
            state: RwLock::new(state),
            shard_count: AtomicU32::new(0),
            version: AtomicU64::new(0),
            moved: Notify::new(),
            stale: Notify::new(),
        })
    }

    /// The shard of a trip.
    pub(crate) fn shard_of(&self, trip: &TripId) -> ShardId {
        shard_of(trip, self.shard_count().max(1))
    }

    /// The number of shards, or 0 before the first refresh.
    pub(crate) fn shard_count(&self) -> u32 {
        self.shard_count.load(Ordering::Relaxed)
    }

    /// The cluster id, or empty before the first refresh.
    pub(crate) fn cluster_id(&self) -> String {
        self.state.read().cluster_id.clone()
    }

    /// Every node that is known.
    pub(crate) fn nodes(&self) -> Vec<Arc<N>> {
        self.state.read().nodes.clone()
    }

    /// Routes to the shard's leader. If it is unknown, `turn` selects a node to get a hint from.
    pub(crate) fn route(&self, shard: ShardId, turn: usize) -> Route<N> {
        let state = self.state.read();
        let known = state.shards.get(shard.get() as usize).copied().unwrap_or_default();
        let at = known.leader.unwrap_or(turn % state.nodes.len());
        Route { shard, node: state.nodes[at].clone(), moves: known.moves }
    }

    /// The shard's leader, if known.
    fn leader(&self, shard: ShardId) -> Option<Arc<N>> {
        let state = self.state.read();
        let leader = state.shards.get(shard.get() as usize)?.leader?;
        Some(state.nodes[leader].clone())
    }

    /// Picks a node other than `not` to get a leader hint from.
    pub(crate) fn another(&self, not: &Arc<N>, turn: usize) -> Option<Arc<N>> {
        let state = self.state.read();
        let others = state.nodes.iter().filter(|node| !Arc::ptr_eq(node, not));
        let count = others.clone().count();
        others.clone().nth(turn % count.max(1)).cloned()
    }

    /// Applies a leader hint and returns whether the leader changed.
    pub(crate) fn learn(&self, hint: &LeaderHint) -> bool {
        if hint.endpoint.is_empty() {
            return false;
        }
        let mut state = self.state.write();
        let Ok(at) = state.node(&hint.endpoint, &self.setting) else { return false };
        let Some(shard) = state.shards.get_mut(hint.shard as usize) else { return false };
        if shard.leader == Some(at) {
            return false;
        }
        *shard = Shard { leader: Some(at), term: shard.term, moves: shard.moves + 1 };
        drop(state);
        self.version.fetch_add(1, Ordering::Release);
        self.moved.notify_waiters();
        true
    }

    /// Merges a node's view, ignoring leaders from older terms.
    pub(crate) fn merge(&self, view: &GetTopologyResponse) -> Result<(), Error> {
        let count = view.shard_count;
        if count == 0 || count > MAX_SHARDS {
            return Err(Error::protocol(format!("invalid shard count {count}")));
        }
        let mut state = self.state.write();
        if state.shards.is_empty() {
            state.shards = vec![Shard::default(); count as usize];
            state.cluster_id.clone_from(&view.cluster_id);
            self.shard_count.store(count, Ordering::Relaxed);
        } else if state.shards.len() != count as usize || state.cluster_id != view.cluster_id {
            return Err(Error::protocol("a node belongs to another cluster"));
        }
        let mut places = HashMap::new();
        for node in view.nodes.iter().filter(|node| !node.endpoint.is_empty()) {
            places.insert(node.node_id, state.node(&node.endpoint, &self.setting)?);
        }
        let mut moved = false;
        for seen in &view.shards {
            let leader = places.get(&seen.leader).copied();
            let Some(shard) = state.shards.get_mut(seen.shard as usize) else { continue };
            if leader.is_some() && seen.term >= shard.term {
                moved |= shard.leader != leader;
                let moves = shard.moves + u64::from(shard.leader != leader);
                *shard = Shard { leader, term: seen.term, moves };
            }
        }
        drop(state);
        if moved {
            self.version.fetch_add(1, Ordering::Release);
            self.moved.notify_waiters();
        }
        Ok(())
    }

    /// Waits for a leader change after `route` was chosen.
    pub(crate) async fn moved_since(&self, route: &Route<N>) {
        loop {
            let notified = self.moved.notified();
            tokio::pin!(notified);
            notified.as_mut().enable();
            let shard = route.shard.get() as usize;
            if self.state.read().shards.get(shard).is_some_and(|now| now.moves != route.moves) {
                return;
            }
            notified.await;
        }
    }
}

/// A per-caller cache of shard leaders, which avoids the shared lock until a leader changes.
#[derive(Debug)]
pub(crate) struct KnownLeaders<N> {
    /// The [`Topology::version`] that the entries belong to.
    version: u64,
    by_shard: Vec<Option<Arc<N>>>,
}

impl<N> Default for KnownLeaders<N> {
    fn default() -> Self {
        Self { version: 0, by_shard: Vec::new() }
    }
}

impl<N: Member> KnownLeaders<N> {
    /// The shard's leader, if known.
    pub(crate) fn of(&mut self, topology: &Topology<N>, shard: ShardId) -> Option<&Arc<N>> {
        let (version, at) = (topology.version.load(Ordering::Acquire), shard.get() as usize);
        if version != self.version {
            self.by_shard.clear();
            self.version = version;
        }
        if self.by_shard.get(at).is_none_or(Option::is_none) {
            // Only existing shards have leaders, which bounds the resize below.
            let leader = topology.leader(shard)?;
            self.by_shard.resize(self.by_shard.len().max(at + 1), None);
            self.by_shard[at] = Some(leader);
        }
        self.by_shard[at].as_ref()
    }
}

impl<N: Member> State<N> {
    /// Returns the index of the node at `endpoint`, adding it if it is new.
    fn node(&mut self, endpoint: &str, setting: &N::Setting) -> Result<usize, Error> {
        let endpoint = with_scheme(endpoint);
        if let Some(&at) = self.by_endpoint.get(address(&endpoint)) {
            return Ok(at);
        }
        self.nodes.push(Arc::new(N::open(&endpoint, setting)?));
        self.by_endpoint.insert(address(&endpoint).to_owned(), self.nodes.len() - 1);
        Ok(self.nodes.len() - 1)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::credentials::Dialer;
    use crate::topology::node::Node;
    use proto::pb::{NodeInfo, ShardInfo};

    type Topology = super::Topology<Node>;

    fn endpoint(node: u64) -> String {
        format!("http://127.0.0.1:{}", 7_000 + node)
    }

    fn view(leaders: &[(u64, u64)]) -> GetTopologyResponse {
        GetTopologyResponse {
            cluster_id: "c".into(),
            shard_count: leaders.len() as u32,
            nodes: (1..=3).map(|n| NodeInfo { node_id: n, endpoint: endpoint(n) }).collect(),
            shards: leaders
                .iter()
                .enumerate()
                .map(|(n, &(leader, term))| ShardInfo {
                    shard: n as u32,
                    leader,
                    term,
                    voters: vec![1, 2, 3],
                })
                .collect(),
        }
    }

    fn leader(topology: &Topology, shard: u32) -> String {
        topology.route(ShardId::new(shard), 0).node.endpoint.clone()
    }

    #[tokio::test]
    async fn the_newest_view_of_each_shard_wins() {
        let topology = Topology::new(&[endpoint(1)], Dialer::default()).unwrap();
        topology.merge(&view(&[(2, 5), (3, 7)])).unwrap();
        assert_eq!((leader(&topology, 0), leader(&topology, 1)), (endpoint(2), endpoint(3)));
        topology.merge(&view(&[(1, 4), (1, 8)])).unwrap();
        assert_eq!((leader(&topology, 0), leader(&topology, 1)), (endpoint(2), endpoint(1)));
        topology.merge(&view(&[(0, 9), (0, 9)])).unwrap();
        assert_eq!(leader(&topology, 0), endpoint(2), "an unknown leader is ignored");
    }

    #[tokio::test]
    async fn a_hint_updates_the_leader_and_wakes_waiters() {
        let topology = Topology::new(&[endpoint(1)], Dialer::default()).unwrap();
        topology.merge(&view(&[(2, 5)])).unwrap();
        let route = topology.route(ShardId::new(0), 0);
        let hint = LeaderHint { shard: 0, node_id: 3, endpoint: endpoint(3) };
        let waiting = topology.moved_since(&route);
        assert!(topology.learn(&hint));
        waiting.await;
        assert!(!topology.learn(&hint), "a repeated hint changes nothing");
        assert_eq!(leader(&topology, 0), endpoint(3));
    }

    #[tokio::test]
    async fn a_leader_change_invalidates_the_cache() {
        let topology = Topology::new(&[endpoint(1)], Dialer::default()).unwrap();
        let mut known = KnownLeaders::default();
        let mut leader = |topology: &Topology, shard| {
            known.of(topology, ShardId::new(shard)).map(|node| node.endpoint.clone())
        };
        assert_eq!(leader(&topology, 1), None);
        topology.merge(&view(&[(0, 5), (2, 5)])).unwrap();
        assert_eq!((leader(&topology, 0), leader(&topology, 1)), (None, Some(endpoint(2))));
        topology.learn(&LeaderHint { shard: 1, node_id: 3, endpoint: endpoint(3) });
        assert_eq!(leader(&topology, 1), Some(endpoint(3)));
        topology.merge(&view(&[(1, 6), (1, 6)])).unwrap();
        assert_eq!(
            (leader(&topology, 0), leader(&topology, 1)),
            (Some(endpoint(1)), Some(endpoint(1)))
        );
        assert_eq!(leader(&topology, u32::MAX), None);
    }

    #[tokio::test]
    async fn another_cluster_is_refused() {
        let topology = Topology::new(&[endpoint(1)], Dialer::default()).unwrap();
        topology.merge(&view(&[(2, 5)])).unwrap();
        let other = GetTopologyResponse { cluster_id: "d".into(), ..view(&[(2, 5)]) };
        assert!(topology.merge(&other).is_err());
        assert!(topology.merge(&view(&[(2, 5), (2, 5)])).is_err());
    }
}
