//! A process's part in membership changes, through the same calls as a real node.
//!
//! Unlike a real node, a process replaces a deleted replica by an empty one at once. That is the
//! harder case, because the empty replica answers its former peers.

use std::time::Duration;

use actors::shard::ShardHandle;
use raft::{MembershipStep, MembershipTarget, Replica, ShardLog as _};
use tokio::task::JoinSet;

use super::launcher::Launcher;
use super::placement::Move;
use super::rng::SeededRng;
use crate::oracle::Witness;

/// Pause between two steps.
const STEP_INTERVAL: Duration = Duration::from_millis(50);

/// Carries out the moves of one shard in one process.
pub(super) struct Rebalancer {
    pub(super) launcher: Launcher,
    pub(super) handle: ShardHandle,
    pub(super) replica: Replica<Witness>,
    /// The tasks that observe `replica`.
    pub(super) monitors: JoinSet<()>,
    pub(super) rng: SeededRng,
}

impl Rebalancer {
    /// Runs until the process ends or its storage fails.
    pub(super) async fn run(mut self) {
        let (world, shard) = (self.launcher.world.clone(), self.replica.group());
        loop {
            tokio::time::sleep(STEP_INTERVAL).await;
            let membership = self.replica.membership();
            if let Err(what) = world.placement.check(shard, &membership) {
                return world.oracle.violation("log_agreement", what);
            }
            let Some(wanted) = world.placement.lock().moves.get(&shard).cloned() else { continue };
            let is_leaving = !wanted.voters.contains(&self.launcher.node);
            if !wanted.is_done && self.replica.leadership().leads {
                self.step(&wanted).await;
            } else if wanted.is_done
                && wanted.deletes
                && is_leaving
                && !membership.voter_sets.is_empty()
                && let Err(error) = self.replace_replica().await
            {
                return self.launcher.exits.tell(&format!("cannot remove shard {shard}: {error}"));
            }
        }
    }

    async fn step(&self, wanted: &Move) {
        let (world, shard) = (&self.launcher.world, self.replica.group());
        let version = world.oracle.version(self.handle.shard()).get();
        let target = MembershipTarget::new(wanted.voters.clone(), version);
        match self.replica.step_membership(&target).await {
            Ok(MembershipStep::Done) => {
                // `Done` is returned without waiting, so the move is still the latest.
                world.trace.line(format_args!("shard {shard} has moved to {:?}", wanted.voters));
                world.placement.lock().moves.entry(shard).and_modify(|it| it.is_done = true);
            }
            Ok(MembershipStep::Changed) => {
                let membership = self.replica.membership();
                let (voters, learners) = (&membership.voter_sets, &membership.learners);
                world.trace.line(format_args!("shard {shard}: {voters:?}, learners {learners:?}"));
                if membership.is_joint() {
                    tokio::time::sleep(wanted.joint_pause).await;
                }
            }
            // Refusals last only as long as the faults, which the liveness checks verify.
            Ok(_) | Err(_) => {}
        }
    }

    /// Deletes the replica and starts an empty one.
    async fn replace_replica(&mut self) -> Result<(), raft::OpenError> {
        let Launcher { world, raft, node, number, .. } = &self.launcher;
        let shard = self.replica.group();
        world.trace.line(format_args!("node {node} removes its replica of shard {shard}"));
        self.monitors.abort_all();
        self.replica.stop().await;
        self.handle.stop().await;
        raft.remove_replica(shard).await?;
        let life = world.placement.replica_life(*number, shard) + (1 << u32::BITS);
        (self.handle, self.replica) = self.launcher.start(shard, life, self.rng.draw()).await?;
        world.placement.note_replaced(*number, shard);
        self.monitors = JoinSet::new();
        self.launcher.monitor(&self.replica, &mut self.monitors);
        if let Some((life, mut endpoint)) = world.network.at(*node) {
            let (mut shards, mut replicas) = (endpoint.shards.to_vec(), endpoint.replicas.to_vec());
            shards[shard as usize] = self.handle.clone();
            replicas[shard as usize] = self.replica.clone();
            (endpoint.shards, endpoint.replicas) = (shards.into(), replicas.into());
            world.network.listen(*node, life, endpoint);
        }
        Ok(())
    }
}
