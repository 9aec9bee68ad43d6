//! The client's view of the cluster: nodes, their health, and shard leaders.

mod identity;
pub(crate) mod member;
pub(crate) mod node;
pub(crate) mod refresh;
mod release;
pub(crate) mod routes;

use std::collections::{BTreeMap, HashMap, HashSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, AtomicU64, Ordering};

use parking_lot::RwLock;
use proto::ids::{ShardId, TripId};
use proto::metadata::ClusterName;
use proto::pb::{GetTopologyResponse, LeaderHint};
use proto::ring::shard_of;
use tokio::sync::Notify;

use crate::error::Error;
use crate::topology::identity::Lineage;
use crate::topology::member::Member;
use crate::topology::node::{address, with_scheme};
use crate::topology::refresh::Refresh;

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
    pub(crate) refresh: Refresh,
}

struct State<N> {
    cluster: ClusterName,
    /// For each address that leads to another cluster, a sentence that names both clusters.
    foreign: BTreeMap<String, String>,
    lineage: Lineage,
    /// The greatest history id that a node has reported.
    history: u64,
    /// The nodes that calls are routed to, in discovery order. Never empty.
    nodes: Vec<Arc<N>>,
    /// The configured endpoints. They are asked for the topology even after they have left `nodes`,
    /// because a DNS name or a load balancer may lead to other nodes later.
    seeds: Vec<Arc<N>>,
    /// Has `nodes` and `seeds`.
    by_endpoint: HashMap<String, Arc<N>>,
    shards: Vec<Shard<N>>,
}

struct Shard<N> {
    leader: Option<Arc<N>>,
    /// Behind a load balancer, only this changes with the leader.
    leader_id: u64,
    term: u64,
    /// Counts changes of the leader.
    moves: u64,
}

impl<N> Shard<N> {
    /// Returns whether the leader changed.
    fn set_leader(&mut self, leader: Option<&Arc<N>>, id: u64) -> bool {
        let moved = self.leader.as_ref().map(Arc::as_ptr) != leader.map(Arc::as_ptr)
            || self.leader_id != id;
        self.leader = leader.cloned();
        self.leader_id = id;
        self.moves += u64::from(moved);
        moved
    }
}

fn contains<N>(nodes: &[Arc<N>], node: &Arc<N>) -> bool {
    nodes.iter().any(|other| Arc::ptr_eq(other, node))
}

impl<N: Member> Topology<N> {
    /// Starts with the configured nodes and no knowledge of shards.
    pub(crate) fn new(endpoints: &[String], setting: N::Setting) -> Result<Self, Error> {
        let mut state = State {
            cluster: ClusterName::default(),
            foreign: BTreeMap::new(),
            lineage: Lineage::default(),
            history: 0,
            nodes: Vec::new(),
            seeds: Vec::new(),
            by_endpoint: HashMap::new(),
            shards: Vec::new(),
        };
        for endpoint in endpoints {
            state.node(endpoint, &setting)?;
        }
        state.seeds = state.nodes.clone();
        if state.nodes.is_empty() {
            return Err(Error::invalid("endpoints", "at least one endpoint is required"));
        }
        Ok(Self {
            setting,
            state: RwLock::new(state),
            shard_count: AtomicU32::new(0),
            version: AtomicU64::new(0),
            moved: Notify::new(),
            refresh: Refresh::default(),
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
        self.state.read().cluster.id.clone()
    }

    /// The greatest history id that a node has reported.
    pub(crate) fn history(&self) -> u64 {
        self.state.read().history
    }

    /// Every node that is known.
    pub(crate) fn nodes(&self) -> Vec<Arc<N>> {
        self.state.read().nodes.clone()
    }

    /// The nodes to ask for the topology.
    pub(crate) fn sources(&self) -> Vec<Arc<N>> {
        let state = self.state.read();
        let former = state.seeds.iter().filter(|seed| !contains(&state.nodes, seed));
        state.nodes.iter().chain(former).cloned().collect()
    }

    /// The known node at `endpoint`.
    pub(crate) fn node_at(&self, endpoint: &str) -> Option<Arc<N>> {
        self.state.read().by_endpoint.get(address(endpoint)).cloned()
    }

    /// How often the shard's leader has changed.
    pub(crate) fn moves(&self, shard: ShardId) -> u64 {
        self.state.read().shards.get(shard.get() as usize).map_or(0, |known| known.moves)
    }

    /// The shard's leader, if known.
    fn leader(&self, shard: ShardId) -> Option<Arc<N>> {
        self.state.read().shards.get(shard.get() as usize)?.leader.clone()
    }

    /// Applies a leader hint and returns whether the leader changed.
    pub(crate) fn learn(&self, hint: &LeaderHint) -> bool {
        if hint.endpoint.is_empty() {
            return false;
        }
        let mut state = self.state.write();
        let Ok(node) = state.node(&hint.endpoint, &self.setting) else { return false };
        let Some(shard) = state.shards.get_mut(hint.shard as usize) else { return false };
        let moved = shard.set_leader(Some(&node), hint.node_id);
        drop(state);
        self.announce(moved);
        moved
    }

    fn announce(&self, moved: bool) {
        if moved {
            self.version.fetch_add(1, Ordering::Release);
            self.moved.notify_waiters();
        }
    }

    /// Merges the view of `node`, unless that belongs to another cluster.
    pub(crate) fn accept(&self, node: &Arc<N>, view: &GetTopologyResponse) -> Result<(), Error> {
        self.identify(node, view)?;
        self.merge(view)
    }

    /// Merges a node's view, ignoring leaders from older terms.
    fn merge(&self, view: &GetTopologyResponse) -> Result<(), Error> {
        let mut state = self.state.write();
        self.begin_with(&mut state, view)?;
        if let Some(other) = state.other_cluster(view) {
            return Err(Error::Unavailable { message: format!("a node belongs to {other}") });
        }
        if view.history < state.history {
            let message = "a node predates a restore or unsafe recovery".to_owned();
            return Err(Error::Unavailable { message });
        }
        if std::mem::replace(&mut state.history, view.history) < view.history {
            // Terms of different histories are not comparable.
            state.shards.iter_mut().for_each(|shard| shard.term = 0);
        }
        let mut places = HashMap::new();
        for node in view.nodes.iter().filter(|node| !node.endpoint.is_empty()) {
            let place = state.node(&node.endpoint, &self.setting)?;
            if places.values().any(|other| Arc::ptr_eq(other, &place)) {
                place.health().set_shared();
            }
            places.insert(node.node_id, place);
        }
        let mut moved = false;
        for seen in &view.shards {
            let Some(shard) = state.shards.get_mut(seen.shard as usize) else { continue };
            if seen.term < shard.term {
                continue;
            }
            if let Some(leader) = places.get(&seen.leader) {
                moved |= shard.set_leader(Some(leader), seen.leader);
                shard.term = seen.term;
            }
        }
        drop(state);
        self.announce(moved);
        Ok(())
    }

    /// Ends a refresh. A node that is `silent` and at none of the `listed` addresses has left the
    /// cluster or changed its address, and is forgotten.
    pub(crate) fn prune(&self, responded: &[Arc<N>], silent: &[Arc<N>], listed: &HashSet<String>) {
        let mut state = self.state.write();
        let State { nodes, seeds, by_endpoint, shards, foreign, .. } = &mut *state;
        for seed in seeds.iter().filter(|seed| contains(responded, seed)) {
            if !contains(nodes, seed) {
                nodes.push(seed.clone());
            }
        }
        let has_left = |(endpoint, node): &(&String, &Arc<N>)| {
            contains(silent, node) && !listed.contains(*endpoint)
        };
        let left: Vec<_> =
            by_endpoint.iter().filter(has_left).map(|(_, node)| node.clone()).collect();
        // During an outage nothing is listed, and every node may come back.
        if !nodes.iter().any(|node| contains(responded, node)) {
            return;
        }
        nodes.retain(|node| !contains(&left, node));
        by_endpoint.retain(|_, node| !contains(&left, node) || contains(seeds, node));
        foreign.retain(|address, _| by_endpoint.contains_key(address));
        let mut moved = false;
        for shard in shards {
            if shard.leader.as_ref().is_some_and(|leader| contains(&left, leader)) {
                moved |= shard.set_leader(None, 0);
                shard.term = 0;
            }
        }
        drop(state);
        self.announce(moved);
    }

    /// Waits until [`Self::moves`] differs from `moves`.
    pub(crate) async fn moved_since(&self, shard: ShardId, moves: u64) {
        loop {
            let notified = self.moved.notified();
            tokio::pin!(notified);
            notified.as_mut().enable();
            if self.moves(shard) != moves {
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
        let version = topology.version.load(Ordering::Acquire);
        let at = shard.get() as usize;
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
    /// Returns the node at `endpoint`, adding it if it is new.
    fn node(&mut self, endpoint: &str, setting: &N::Setting) -> Result<Arc<N>, Error> {
        let endpoint = with_scheme(endpoint);
        let node = match self.by_endpoint.get(address(&endpoint)) {
            Some(node) => node.clone(),
            None => Arc::new(N::open(&endpoint, setting)?),
        };
        if !contains(&self.nodes, &node) {
            self.nodes.push(node.clone());
            self.by_endpoint.insert(address(&endpoint).to_owned(), node.clone());
        }
        Ok(node)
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
            drill: false,
            closed: false,
            cluster_uid: String::new(),
            origin_uid: String::new(),
            tenant_prefix: String::new(),
            history: 0,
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
        topology.direct(ShardId::new(shard), 0).node.endpoint.clone()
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
        let route = topology.direct(ShardId::new(0), 0);
        let hint = LeaderHint { shard: 0, node_id: 3, endpoint: endpoint(3) };
        let waiting = topology.moved_since(ShardId::new(0), route.moves);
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
    async fn nodes_that_have_left_are_forgotten_but_seeds_are_still_asked() {
        let endpoints =
            |nodes: Vec<Arc<Node>>| Vec::from_iter(nodes.iter().map(|it| it.endpoint.clone()));
        let topology = Topology::new(&[endpoint(1)], Dialer::default()).unwrap();
        topology.merge(&view(&[(2, 5)])).unwrap();
        let nodes = topology.nodes();
        topology.prune(&[], &nodes, &HashSet::new());
        assert_eq!(topology.nodes().len(), 3, "an outage removes nothing");

        topology.prune(
            &nodes[2..],
            &nodes[..2],
            &HashSet::from([address(&endpoint(3)).to_owned()]),
        );
        assert_eq!(endpoints(topology.nodes()), [endpoint(3)]);
        assert_eq!(endpoints(topology.sources()), [endpoint(3), endpoint(1)]);
        assert_eq!(leader(&topology, 0), endpoint(3));

        topology.prune(&nodes[..1], &nodes[2..], &HashSet::new());
        assert_eq!(endpoints(topology.nodes()), [endpoint(1)]);
    }

    #[tokio::test]
    async fn an_unreachable_leader_is_avoided_through_a_node_that_has_answered() {
        let topology = Topology::new(&[endpoint(1)], Dialer::default()).unwrap();
        topology.merge(&view(&[(2, 5)])).unwrap();
        let nodes = topology.nodes();
        let now = tokio::time::Instant::now();
        let route = |turn, avoids| {
            let route = topology.route(ShardId::new(0), turn, avoids, now);
            (route.node.endpoint.clone(), route.forward)
        };
        nodes[2].health.success();
        assert_eq!(route(0, false), (endpoint(2), false));
        assert_eq!([route(0, true), route(1, true)], [(endpoint(3), true), (endpoint(3), true)]);
        (0..5).for_each(|_| nodes[1].health.failure(now.into_std()));
        assert_eq!(route(0, false), (endpoint(3), true), "the breaker is open");
        nodes[1].health.success();
        assert_eq!(route(0, false), (endpoint(2), false));
    }

    #[tokio::test]
    async fn one_address_for_all_nodes_forwards_and_still_shows_a_new_leader() {
        let topology = Topology::new(&[endpoint(1)], Dialer::default()).unwrap();
        let balanced = |leader| {
            let mut view = view(&[leader]);
            view.nodes.iter_mut().for_each(|node| node.endpoint = endpoint(1));
            view
        };
        topology.merge(&balanced((2, 5))).unwrap();
        let route = topology.route(ShardId::new(0), 0, false, tokio::time::Instant::now());
        assert!(route.forward);
        topology.merge(&balanced((3, 6))).unwrap();
        topology.moved_since(ShardId::new(0), route.moves).await;
    }

    #[tokio::test]
    async fn a_later_history_wins_over_higher_terms() {
        let topology = Topology::new(&[endpoint(1)], Dialer::default()).unwrap();
        topology.merge(&view(&[(2, 9)])).unwrap();
        topology.merge(&GetTopologyResponse { history: 7, ..view(&[(3, 1)]) }).unwrap();
        assert!(topology.merge(&view(&[(2, 10)])).is_err());
        assert_eq!(leader(&topology, 0), endpoint(3));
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
