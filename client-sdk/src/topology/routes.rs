//! Chooses between the direct route to a leader and a node that forwards.

use std::sync::Arc;

use proto::ids::ShardId;
use tokio::time::Instant;

use super::Topology;
use super::member::Member;

/// The destination of a request to a shard.
#[derive(Debug)]
pub(crate) struct Route<N> {
    pub(crate) node: Arc<N>,
    /// Whether the node may forward the request.
    pub(crate) forward: bool,
    /// The shard's leader change count when the route was chosen.
    pub(crate) moves: u64,
}

impl<N: Member> Topology<N> {
    /// The shard's leader. If it is unknown, `turn` selects a node to get a hint from.
    pub(crate) fn direct(&self, shard: ShardId, turn: usize) -> Route<N> {
        let state = self.state.read();
        let known = state.shards.get(shard.get() as usize);
        let leader = known.and_then(|known| known.leader.as_ref());
        let node = leader.unwrap_or_else(|| &state.nodes[turn % state.nodes.len()]).clone();
        Route { node, forward: false, moves: known.map_or(0, |known| known.moves) }
    }

    /// The direct route, unless the caller avoids it or it is known not to work.
    pub(crate) fn route(
        &self,
        shard: ShardId,
        turn: usize,
        avoids_leader: bool,
        now: Instant,
    ) -> Route<N> {
        let direct = self.direct(shard, turn);
        let health = direct.node.health();
        if health.is_foreign() {
            // Without another address, the caller finds that the node is foreign and sends nothing.
            let other = self.healthiest(None, turn).or_else(|| self.own_seed(turn));
            return Route {
                node: other.unwrap_or(direct.node),
                forward: true,
                moves: direct.moves,
            };
        }
        let is_open = health.is_open();
        // The probe is a topology request, so that no call has to wait for it.
        if is_open && health.allow(now.into_std()) {
            self.refresh.request();
        }
        if (avoids_leader || is_open)
            && let Some(node) = self.healthiest(Some(&direct.node), turn)
        {
            return Route { node, forward: true, moves: direct.moves };
        }
        Route { forward: health.is_shared(), ..direct }
    }

    /// A route for a read that any replica may answer.
    pub(crate) fn any_replica(&self, shard: ShardId, turn: usize) -> Route<N> {
        let direct = self.direct(shard, turn);
        let node = self.healthiest(None, turn).or_else(|| self.own_seed(turn));
        Route { node: node.unwrap_or(direct.node), forward: true, moves: direct.moves }
    }

    /// Picks by `turn` among the configured endpoints that do not lead to another cluster.
    fn own_seed(&self, turn: usize) -> Option<Arc<N>> {
        let mut seeds = self.seeds();
        seeds.retain(|seed| !seed.health().is_foreign());
        seeds.get(turn % seeds.len().max(1)).cloned()
    }

    /// Picks by `turn` among the nodes that have answered and not failed since, or else among all.
    fn healthiest(&self, except: Option<&Arc<N>>, turn: usize) -> Option<Arc<N>> {
        let state = self.state.read();
        let is_other = |node: &&Arc<N>| except.is_none_or(|except| !Arc::ptr_eq(node, except));
        let mut nodes = Vec::from_iter(state.nodes.iter().filter(is_other));
        nodes.retain(|node| !node.health().is_foreign());
        if nodes.iter().any(|node| node.health().is_proven()) {
            nodes.retain(|node| node.health().is_proven());
        }
        nodes.get(turn % nodes.len().max(1)).copied().cloned()
    }
}
