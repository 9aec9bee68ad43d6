//! Steps of the scripts that time their faults by the state of replicas.

use std::time::Duration;

use actors::ids::ShardId;
use raft::Replica;
use tokio::time::Instant;

use crate::sim::cluster::Cluster;
use crate::sim::nemesis::Nemesis;
use crate::world::Witness;

/// Time allowed for a move or an election.
const DEADLINE: Duration = Duration::from_secs(60);

/// Long enough for an election or a recovery that must not happen.
const OBSERVATION: Duration = Duration::from_secs(2);

/// Shorter than the delay of a clogged link, so that a script can act between two messages.
const POLL_INTERVAL: Duration = Duration::from_millis(5);

pub(super) struct Steps<'a>(pub(super) &'a mut Nemesis);

impl Steps<'_> {
    pub(super) fn begin(&self, name: &str) {
        self.0.cluster.world.trace.line(format_args!("SCENARIO {name}"));
    }

    /// Heals all faults, and waits until the moves are done and all voters are intact.
    pub(super) async fn settle(&mut self) -> Result<(), String> {
        self.0.rest(Vec::new());
        self.wait("every move is done and every voter is intact", |cluster| {
            cluster.notice_repairs();
            cluster.world.placement.is_done() && cluster.can_bear_damage()
        })
        .await
    }

    /// Makes `node` the leader of shard 0.
    pub(super) async fn elect(&mut self, node: u64) -> Result<(), String> {
        let mut retry_at = Instant::now();
        self.wait(&format!("node {node} leads"), |cluster| {
            let leader = cluster.leader(0);
            if let Some(other) = leader.filter(|&it| it != node && retry_at <= Instant::now())
                && !cluster.world.network.is_cut(other, node)
            {
                retry_at = Instant::now() + OBSERVATION;
                let replica = cluster.running[&other].shards[0].1.clone();
                tokio::spawn(async move { replica.transfer_leadership(node).await });
            }
            leader == Some(node)
        })
        .await
    }

    /// Cuts `apart` off from all other nodes.
    pub(super) fn partition(&self, apart: &[u64]) {
        let links = self.0.links_between(apart);
        links.into_iter().for_each(|(from, to)| self.0.cluster.world.network.cut(from, to));
    }

    pub(super) fn connect(&self, node: u64, others: &[u64]) {
        for &other in others {
            self.0.cluster.world.network.mend_ways(&[(node, other), (other, node)]);
        }
    }

    /// Lets time pass, and samples the replicas even if they apply nothing.
    pub(super) async fn observe(&mut self) {
        self.observe_for(OBSERVATION).await;
    }

    pub(super) async fn observe_for(&mut self, time: Duration) {
        let end = Instant::now() + time;
        while Instant::now() < end {
            self.0.work_until(Instant::now() + 10 * POLL_INTERVAL).await;
            let world = &self.0.cluster.world;
            (0..world.shards).for_each(|shard| world.look_at_all(ShardId::new(shard)));
        }
    }

    pub(super) async fn wait(
        &mut self,
        what: &str,
        mut holds: impl FnMut(&mut Cluster) -> bool,
    ) -> Result<(), String> {
        let deadline = Instant::now() + DEADLINE;
        while !holds(&mut self.0.cluster) {
            if Instant::now() >= deadline {
                return Err(format!("timed out after {DEADLINE:?} waiting until {what}"));
            }
            self.0.work_until(Instant::now() + POLL_INTERVAL).await;
        }
        self.0.cluster.world.trace.line(format_args!("{what}"));
        Ok(())
    }
}

/// Whether `node` runs and its replica of shard 0 satisfies `test`.
pub(super) fn is(cluster: &Cluster, node: u64, test: impl Fn(&Replica<Witness>) -> bool) -> bool {
    cluster.running.get(&node).is_some_and(|process| test(&process.shards[0].1))
}
