//! Starts the shards of a simulated process.

use std::sync::Arc;
use std::time::Duration;

use actors::ids::{Fence, ShardId};
use actors::shard::{ShardHandle, ShardScheduler, ShardSettings, TripBudget};
use ractor::ActorCell;
use raft::runtime::Gate;
use raft::{Leadership, OpenError, RaftNode, Replica, ReplicaOrigin, ShardLog as _};
use tokio::task::JoinSet;

use super::exits::Exits;
use crate::devices::clock::NodeClock;
use crate::devices::disk::DiskLatency;
use crate::devices::network::Incarnation;
use crate::world::{Witness, World};

/// What the shards of one process share.
#[derive(Clone)]
pub(super) struct Launcher {
    pub(super) world: World,
    pub(super) raft: RaftNode<Witness>,
    pub(super) node: u64,
    /// The process's incarnation number.
    pub(super) number: u64,
    pub(super) life: Incarnation,
    pub(super) gate: Gate,
    pub(super) clock: Arc<NodeClock>,
    pub(super) spindle: Arc<DiskLatency>,
    pub(super) supervisor: ActorCell,
    pub(super) scheduler: ShardScheduler,
    pub(super) trip_budget: Option<TripBudget>,
    pub(super) exits: Exits,
}

impl Launcher {
    pub(super) async fn spawn_actor(&self, shard: u32, first_proposal: u64) -> ShardHandle {
        let Self { world, raft, number, .. } = self;
        world.oracle.note_time(|timeline, now_ms| timeline.time_is_unknown(now_ms..now_ms));
        let settings = ShardSettings {
            shard: ShardId::new(shard),
            clock: self.clock.clone(),
            snapshots: raft.snapshots(shard),
            first_proposal,
            passivate_after: Duration::from_millis(world.storage.passivate_after_ms),
            remember_bytes: world.storage.remember_bytes,
        };
        let retention = world.variant.retention(*number);
        let scheduler = self.scheduler.clone();
        let supervisor = self.supervisor.clone();
        let handle = ShardHandle::spawn_in(scheduler, settings, retention, supervisor).await;
        let handle = handle.expect("the supervisor runs as long as the process");
        if let Some(budget) = &self.trip_budget {
            handle.set_trip_budget(budget.clone());
        }
        if let Some(history) = world.variant.history {
            handle.set_closed(world.variant.is_closed);
            handle.set_history(history, Fence::new(0));
        }
        handle
    }

    /// Starts the replica of a group with the actors of its shards.
    pub(super) async fn start(
        &self,
        handles: &[ShardHandle],
        is_forked: bool,
    ) -> Result<Replica<Witness>, OpenError> {
        let Self { world, raft, number, .. } = self;
        let machine = |handle: &ShardHandle| {
            Arc::new(Witness {
                machine: handle
                    .machine()
                    .with_snapshot_pause(world.variant.snapshot_pause(*number)),
                world: world.clone(),
                spindle: Arc::clone(&self.spindle),
                node: self.node,
                shard: handle.shard(),
                life: self.life.clone(),
                life_number: world.placement.replica_life(*number, handle.shard().get())
                    + (1 << u32::BITS),
            })
        };
        let group = handles[0].shard().get();
        let machines = handles.iter().map(machine).collect();
        let origin = match group {
            _ if is_forked => ReplicaOrigin::Forked,
            1.. if world.variant.has_shared_log => ReplicaOrigin::Joining,
            // A real node knows from its metadata when a shard exists. Here Raft alone must keep
            // the initial voters from creating it again.
            _ => ReplicaOrigin::Initial(world.initial_voters().into_keys().collect()),
        };
        // Tasks that openraft spawns during startup inherit the gate, as do their children.
        self.gate.guard(raft.start_group(group, machines, origin)).await
    }

    /// Spawns the tasks that report a replica's failure and trace its leadership.
    pub(super) fn monitor(&self, replica: &Replica<Witness>, tasks: &mut JoinSet<()>) {
        let watched = replica.clone();
        let exits = self.exits.clone();
        let shard = replica.group();
        tasks.spawn(async move {
            exits.tell(&format!("shard {shard} stopped: {}", watched.failed().await));
        });
        let process = (self.node, self.number);
        let is_starting = self.life.goes_on() && self.world.network.at(self.node).is_none();
        for shard in replica.shards() {
            if is_starting {
                self.world.starting.lock().push((process, replica.for_shard(shard)));
            }
            let world = self.world.clone();
            tasks.spawn(trace_leadership(world, self.node, self.number, replica.for_shard(shard)));
        }
    }
}

/// Traces a replica's view of leadership.
async fn trace_leadership(world: World, node: u64, life: u64, replica: Replica<Witness>) {
    let shard = replica.shard();
    let mut before = Leadership::default();
    loop {
        let changes = replica.changes();
        let now = replica.leadership();
        world.look_at((node, life), &replica);
        if (now.leader, now.term, now.leads) != (before.leader, before.term, before.leads) {
            let leader = now.leader.unwrap_or(0);
            let term = now.term;
            let line = format_args!("node {node} shard {shard}: {leader} leads in term {term}");
            world.trace.line(line);
            world.oracle.believes(node, shard, now.leads);
            before = now;
        }
        if !changes.await || !replica.shards().contains(&shard) {
            return;
        }
    }
}
