//! Samples Raft status for the oracle. Sampling neither awaits nor draws random numbers, so it does
//! not affect the simulation.

use std::sync::Arc;

use actors::ids::ShardId;
use parking_lot::Mutex;
use raft::{Leadership, Replica, ShardLog as _};

use super::{Witness, World};
use crate::invariant::ReplicaStatus;

/// The replicas of processes that do not listen yet, with node and incarnation. One can already
/// lead while its process starts the next.
pub(crate) type StartingReplicas = Arc<Mutex<Vec<((u64, u64), Replica<Witness>)>>>;

impl World {
    /// Reports one replica's status, given its node and process incarnation.
    pub fn look_at(&self, (node, life): (u64, u64), replica: &Replica<Witness>) {
        if !replica.shards().contains(&replica.shard()) {
            return;
        }
        let status = replica.status();
        let Leadership { leader, term, leads, .. } = status.leadership;
        self.oracle.stands(&ReplicaStatus {
            node,
            life: self.placement.replica_life(life, replica.shard()),
            shard: ShardId::new(replica.shard()),
            term,
            leader,
            leads,
            last: status.last_log_index,
            applied: status.applied_index,
            snapshot: status.snapshot_index,
            purged: status.purged_index,
            voters: status.voters.len(),
        });
    }

    /// Reports the status of all running replicas of a shard, and any lease that has outlived
    /// its leadership.
    pub fn look_at_all(&self, shard: ShardId) {
        for (process, replica) in self.starting.lock().iter() {
            if replica.shard() == shard.get() {
                self.look_at(*process, replica);
            }
        }
        let mut leaders = Vec::new();
        for node in 1..=self.nodes {
            if let Some((_, endpoint)) = self.network.at(node) {
                let replica = &endpoint.replicas[shard.get() as usize];
                self.look_at((node, endpoint.number), replica);
                let Leadership { term, leads, may_answer, .. } = replica.leadership();
                leaders.extend(leads.then_some((term, node, may_answer)));
            }
        }
        leaders.sort_unstable();
        if let Some((_, latest, _)) = leaders.pop()
            && let Some((_, stale, _)) = leaders.iter().find(|(_, _, may_answer)| *may_answer)
        {
            let what = format!("shard {shard}: node {stale} serves reads, but node {latest} leads");
            self.oracle.violation("one_leader", what);
        }
    }
}
