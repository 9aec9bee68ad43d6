//! Starts and deletes the replicas of a simulated process, through the same calls as a real node.
//!
//! Unlike a real node, a process replaces a deleted replica by an empty one at once. That is the
//! harder case, because the empty replica answers its former peers.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

use actors::shard::ShardHandle;
use raft::{OpenError, Replica};
use tokio::task::JoinSet;

use super::launcher::Launcher;
use super::rebalancer::{Rebalancer, STEP_INTERVAL};
use crate::devices::rng::SeededRng;
use crate::world::Witness;

pub(super) struct Host {
    launcher: Launcher,
    rng: SeededRng,
    /// A stopped replica stays until it is replaced.
    pub(super) shards: BTreeMap<u32, (ShardHandle, Replica<Witness>)>,
    /// The tasks of each running group.
    tasks: BTreeMap<u32, JoinSet<()>>,
}

impl Host {
    pub(super) fn new(launcher: Launcher, rng: SeededRng) -> Self {
        Self { launcher, rng, shards: BTreeMap::new(), tasks: BTreeMap::new() }
    }

    /// Follows the placement until the process ends or its storage fails.
    pub(super) async fn run(mut self) {
        while self.launcher.world.variant.replaces_replicas() {
            tokio::time::sleep(STEP_INTERVAL).await;
            let is_stalled =
                self.launcher.world.placement.lock().stalled == Some(self.launcher.node);
            if !is_stalled && let Err(error) = self.follow_placement().await {
                return self.launcher.exits.tell(&format!("cannot replace a replica: {error}"));
            }
        }
        std::future::pending().await
    }

    pub(super) async fn follow_placement(&mut self) -> Result<(), OpenError> {
        let Launcher { world, raft, node, .. } = self.launcher.clone();
        for group in Vec::from_iter(self.tasks.keys().copied()) {
            let replica = self.shards[&group].1.clone();
            // Until a new group has a leader, the placement lists its shards under the parent.
            let placed = world.placement.range_of(group);
            let differs = replica.shards() != placed;
            let is_leftover = match world.placement.lock().moves.get(&placed.start) {
                Some(last) => {
                    let deletes = last.deletes && !replica.membership().voter_sets.is_empty();
                    last.is_done && !last.voters.contains(&node) && (deletes || differs)
                }
                None => differs && !world.initial_voters().contains_key(&node),
            };
            if is_leftover || differs && replica.is_provisional() {
                self.tasks.remove(&group);
                replica.stop().await;
            }
            if is_leftover {
                world.trace.line(format_args!("node {node} removes its replica of shard {group}"));
                self.shards[&group].0.stop().await;
                raft.remove_replica(group).await?;
            }
        }
        let placed = (0..world.shards).map(|shard| world.placement.range_of(shard));
        for shards in raft.groups_to_start(placed) {
            if !self.tasks.contains_key(&shards.start) {
                self.start(shards).await?;
            }
        }
        // Every shard needs a replica here, even while the placement lags behind the stored groups.
        for shard in 0..world.shards {
            if !self.shards.contains_key(&shard) {
                self.start(shard..shard + 1).await?;
            }
        }
        Ok(())
    }

    async fn start(&mut self, shards: Range<u32>) -> Result<(), OpenError> {
        let Launcher { world, node, number, gate, .. } = &self.launcher;
        let parent = self.shards.get(&shards.start).map(|(_, replica)| replica);
        let is_forked = parent.is_some_and(|it| it.has_forked(&shards));
        let mut handles = Vec::new();
        for shard in shards.clone() {
            match self.shards.get(&shard) {
                Some((handle, _)) if is_forked => handles.push(handle.clone()),
                earlier => {
                    if let Some((handle, _)) = earlier {
                        handle.stop().await;
                    }
                    handles.push(self.launcher.spawn_actor(shard, self.rng.draw()).await);
                }
            }
        }
        let replica = self.launcher.start(&handles, is_forked).await?;
        for (shard, handle) in shards.zip(handles) {
            handle.attach(Arc::new(replica.for_shard(shard)));
            world.placement.note_replaced(*number, shard);
            self.shards.insert(shard, (handle, replica.for_shard(shard)));
        }
        let tasks = self.tasks.entry(replica.group()).or_default();
        self.launcher.monitor(&replica, tasks);
        if world.variant.replaces_replicas() {
            tasks.spawn(gate.guard(Rebalancer { world: world.clone(), replica }.run()));
        }
        if let Some((life, mut endpoint)) = world.network.at(*node) {
            let (handles, replicas): (Vec<_>, Vec<_>) = self.shards.values().cloned().unzip();
            endpoint.shards = handles.into();
            endpoint.replicas = replicas.into();
            world.network.listen(*node, life, endpoint);
        }
        Ok(())
    }
}
