//! The shards that this node hosts, and routing to all shards. Both change while the node runs.

use std::collections::BTreeSet;
use std::sync::Arc;

use actors::clock::Clock;
use actors::ids::Timestamp;
use actors::request::Failure;
use actors::shard::{CommandBatch, TripBudget};
use arc_swap::{ArcSwap, ArcSwapOption};
use parking_lot::Mutex;
use proto::ids::{ShardId, TripId};
use proto::pb::{self, LeaderHint, Problem};
use proto::ring;
use raft::{ShardLog as _, Stall};

use super::leader_cache::LeaderCache;
use super::{LocalShard, Routing, Shard, Totals};

/// A cheaply cloneable handle to the table. Lookups of local shards take no lock.
#[derive(Clone)]
pub(crate) struct ShardTable(Arc<Inner>);

struct Inner {
    /// The local node id.
    node: u64,
    /// Indexed by shard id.
    local: Box<[ArcSwapOption<LocalShard>]>,
    routing: Arc<ArcSwap<Routing>>,
    cache: LeaderCache,
    /// The counters of removed shards, so that the node's totals never decrease.
    removed_totals: Mutex<Totals>,
    trip_budget: TripBudget,
}

impl ShardTable {
    /// Creates the table of `node`, with no local shards.
    pub(crate) fn new(node: u64, shard_count: u32, routing: Routing) -> Self {
        Self(Arc::new(Inner {
            node,
            local: (0..shard_count).map(|_| ArcSwapOption::empty()).collect(),
            routing: Arc::new(ArcSwap::from_pointee(routing)),
            cache: LeaderCache::default(),
            removed_totals: Mutex::default(),
            trip_budget: TripBudget::default(),
        }))
    }

    /// The local node id.
    pub(crate) fn node(&self) -> u64 {
        self.0.node
    }

    pub(crate) fn routing(&self) -> Arc<Routing> {
        self.0.routing.load_full()
    }

    pub(crate) fn set_routing(&self, routing: Routing) {
        if **self.0.routing.load() != routing {
            self.0.routing.store(Arc::new(routing));
            self.0.cache.request_refresh();
        }
    }

    /// The memory budget that the trips of all local shards share.
    pub(crate) fn trip_budget(&self) -> &TripBudget {
        &self.0.trip_budget
    }

    /// What other nodes have reported about the shards.
    pub(crate) fn cache(&self) -> &LeaderCache {
        &self.0.cache
    }

    /// Starts routing calls to a shard whose replica is attached.
    pub(crate) fn insert(&self, shard: Shard) {
        let slot = &self.0.local[shard.handle.shard().get() as usize];
        let local = LocalShard::new(shard, self.0.node, Arc::clone(&self.0.routing));
        // After a split, streams on the earlier entry end and are opened again.
        if let Some(previous) = slot.swap(Some(Arc::new(local))) {
            self.0.removed_totals.lock().add(
                &Default::default(),
                &Default::default(),
                previous.replica.status().snapshots_written,
            );
            previous.mark_removed();
        }
    }

    /// Stops a shard's replica and actor. Every call in flight ends with a retryable error.
    pub(crate) async fn remove(&self, shard: u32) -> Option<Shard> {
        let slot = self.0.local.get(shard as usize)?;
        let measured = slot.load_full()?.handle.measure().await;
        let local = slot.swap(None)?;
        if let Some((counts, metrics)) = measured {
            let snapshots = local.replica.status().snapshots_written;
            self.0.removed_totals.lock().add(&counts, &metrics, snapshots);
        }
        let last_view = local.live_info();
        if last_view.leader != self.0.node {
            self.0.cache.record(last_view);
        }
        self.0.cache.request_refresh();
        local.mark_removed();
        if local.replica.shards().contains(&shard) {
            local.replica.stop().await;
        }
        local.handle.stop().await;
        Some(Shard::clone(&local))
    }

    pub(crate) fn removed_totals(&self) -> Totals {
        self.0.removed_totals.lock().clone()
    }

    /// The number of shards in the cluster.
    pub(crate) fn count(&self) -> u32 {
        u32::try_from(self.0.local.len()).expect("the table was created from a u32")
    }

    /// Every shard of the cluster.
    pub(crate) fn ids(&self) -> impl Iterator<Item = ShardId> + use<> {
        (0..self.count()).map(ShardId::new)
    }

    pub(crate) fn shard_of(&self, trip: &TripId) -> ShardId {
        ring::shard_of(trip, self.count())
    }

    /// Validates the `shard` field of a request.
    pub(crate) fn id(&self, shard: u32) -> Result<ShardId, Problem> {
        let count = self.count();
        if shard >= count {
            let why = format!("there is no shard {shard}; the shard count is {count}");
            return Err(Problem::invalid("shard", why));
        }
        Ok(ShardId::new(shard))
    }

    /// The shard, if this node hosts it.
    pub(crate) fn get(&self, shard: u32) -> Option<Arc<LocalShard>> {
        self.0.local.get(shard as usize)?.load_full()
    }

    /// The shards that this node hosts.
    pub(crate) fn local(&self) -> Vec<Arc<LocalShard>> {
        self.0.local.iter().filter_map(ArcSwapOption::load_full).collect()
    }

    /// The first shard of each group that this node hosts.
    pub(crate) fn groups(&self) -> Vec<Arc<LocalShard>> {
        let mut local = self.local();
        local.retain(|it| it.replica.group() == it.replica.shard());
        local
    }

    /// The shard, if its local replica [is serving](LocalShard::is_serving).
    pub(crate) fn serving(&self, shard: ShardId) -> Option<Arc<LocalShard>> {
        self.get(shard.get()).filter(|local| local.is_serving())
    }

    /// Like [`Self::serving`], with the error that redirects the caller.
    pub(crate) fn readable(&self, shard: ShardId) -> Result<Arc<LocalShard>, Problem> {
        self.serving(shard).ok_or_else(|| self.not_here(shard))
    }

    /// Submits commands to a shard. If this node does not host it, each is redirected.
    pub(crate) fn admit(&self, shard: ShardId, batch: CommandBatch) {
        if let Some(local) = &*self.0.local[shard.get() as usize].load() {
            return local.handle.admit_batch(batch);
        }
        batch.refuse(Failure::NotLeader { leader: self.0.cache.leader(shard) });
    }

    /// The shard's leader, if it was alive a moment ago.
    pub(crate) fn live_leader(&self, shard: ShardId) -> Option<u64> {
        match self.get(shard.get()) {
            Some(local) if local.replica.has_live_leader() => local.replica.leadership().leader,
            Some(local) if local.is_serving() => None,
            _ => self.0.cache.leader(shard),
        }
    }

    /// The shard's last known leader, term and voters.
    pub(crate) fn info(&self, shard: ShardId) -> pb::ShardInfo {
        if let Some(local) = self.serving(shard) {
            return local.info();
        }
        let local = || Some(self.get(shard.get())?.info());
        let mut info = self.0.cache.info(shard).or_else(local).unwrap_or_default();
        if info.voters.is_empty() {
            let routing = self.0.routing.load();
            info.voters = routing.placement.get(shard.get() as usize).cloned().unwrap_or_default();
        }
        pb::ShardInfo { shard: shard.get(), ..info }
    }

    /// The other nodes that may serve the shard, starting with its leader. Nodes that did not
    /// answer the last poll are left out.
    pub(crate) fn candidates(&self, shard: ShardId) -> Vec<u64> {
        let mut others = self.0.cache.info(shard).map(|info| info.voters).unwrap_or_default();
        others.extend(self.0.routing.load().holders(shard));
        others.retain(|&node| self.0.cache.is_reachable(node));
        let mut seen = BTreeSet::from([self.0.node]);
        self.live_leader(shard)
            .into_iter()
            .chain(others)
            .filter(|&node| seen.insert(node))
            .collect()
    }

    /// The client endpoint of a node.
    pub(crate) fn endpoint(&self, node: u64) -> Option<String> {
        self.0.routing.load().endpoints.get(&node).cloned()
    }

    /// Builds a hint for `leader`, or else for the last known leader. It never points at this node,
    /// which would cause a redirect loop.
    pub(crate) fn hint(&self, shard: ShardId, leader: Option<u64>) -> Option<LeaderHint> {
        let known = || match self.serving(shard) {
            Some(local) => local.replica.leadership().leader,
            None => self.live_leader(shard),
        };
        let Some(node_id) = leader.or_else(known) else {
            self.0.cache.request_refresh();
            return None;
        };
        let endpoint = self.endpoint(node_id).filter(|_| node_id != self.0.node)?;
        Some(LeaderHint { shard: shard.get(), node_id, endpoint })
    }

    /// The log time of a local shard, because this node's own `clock` may be wrong.
    pub(crate) fn now(&self, clock: &dyn Clock) -> Timestamp {
        let log_time = (0..self.count()).find_map(|n| self.get(n)?.handle.log_time());
        log_time.unwrap_or_else(|| Timestamp::from_unix_ms(clock.wall_ms()))
    }

    /// Why a local replica makes no progress.
    pub(crate) fn stall(&self) -> Option<Stall> {
        self.groups().iter().find_map(|shard| shard.replica.stall())
    }

    /// The configured nodes that are not members.
    pub(crate) fn non_members(&self) -> BTreeSet<u64> {
        let routing = self.routing();
        if !routing.placement.is_empty() {
            return routing.non_members.clone();
        }
        let mut nodes: BTreeSet<u64> = routing.endpoints.keys().copied().collect();
        for shard in self.ids() {
            let voters = self.info(shard).voters;
            nodes.retain(|node| !voters.is_empty() && !voters.contains(node));
        }
        nodes
    }
}

#[cfg(test)]
mod tests {
    use proto::pb::Code;

    use super::*;

    const SHARD: ShardId = ShardId::new(0);

    /// Node 4 of five, which does not hold the only shard.
    fn table() -> ShardTable {
        let endpoints = (1..=5).map(|id| (id, format!("http://n{id}"))).collect();
        let routing = Routing { placement: vec![vec![1, 2, 3]], ..Routing::everywhere(endpoints) };
        ShardTable::new(4, 1, routing)
    }

    #[test]
    fn a_remote_shard_is_found_from_placement_and_reports() {
        let table = table();
        assert_eq!(table.candidates(SHARD), [1, 2, 3]);
        assert_eq!(table.info(SHARD).voters, [1, 2, 3]);
        assert_eq!(table.hint(SHARD, None), None);

        // The shard has moved, and this node's placement is outdated.
        table.cache().record(pb::ShardInfo { shard: 0, leader: 3, term: 2, voters: vec![2, 3, 5] });
        table.cache().set_reachable(1, false);
        assert_eq!(table.candidates(SHARD), [3, 2, 5]);
        let problem = table.readable(SHARD).unwrap_err();
        assert_eq!(problem.code(), Code::NotLeader);
        assert_eq!(problem.leader.unwrap().endpoint, "http://n3");
    }

    #[test]
    fn hints_follow_a_changed_address() {
        let table = table();
        let mut routing = Routing::clone(&table.routing());
        routing.endpoints.insert(2, "http://moved".into());
        table.set_routing(routing);
        assert_eq!(table.hint(SHARD, Some(2)).unwrap().endpoint, "http://moved");
        assert_eq!(table.hint(SHARD, Some(4)), None, "a node never redirects to itself");
    }
}
