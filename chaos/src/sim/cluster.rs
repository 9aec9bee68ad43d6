//! Starts, stops and inspects simulated nodes.

use std::collections::{BTreeMap, BTreeSet};

use raft::ShardLog as _;

use super::node::{End, Hardware, Process};
use crate::devices::rng::SeededRng;
use crate::world::World;
use crate::world::placement::MIN_VOTERS;

/// The cluster.
pub struct Cluster {
    /// What all nodes share.
    pub world: World,
    /// The machines.
    pub machines: BTreeMap<u64, Hardware>,
    /// The processes that run.
    pub running: BTreeMap<u64, Process>,
    /// The nodes whose clock has ever been wrong.
    pub(super) wrong_clocks: BTreeSet<u64>,
    damaged: Option<Damaged>,
    lives: u64,
}

/// The node that has lost data and not yet recovered it. There is at most one, because data lost by
/// a quorum is unrecoverable.
#[derive(Clone, Copy, Debug)]
struct Damaged {
    node: u64,
    /// Latest incarnation at the time of the damage; only a later one can detect it.
    lives: u64,
}

/// Startup failed on a disk error; a retry may succeed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NotStarted;

impl Cluster {
    /// Machines without processes.
    #[must_use]
    pub fn new(world: World, rng: &mut SeededRng) -> Self {
        let machine = |node| (node, Hardware::new(node, &world, rng.fork("machine")));
        let machines = (1..=world.nodes).map(machine).collect();
        Self {
            world,
            machines,
            running: BTreeMap::new(),
            wrong_clocks: BTreeSet::new(),
            damaged: None,
            lives: 0,
        }
    }

    /// Starts a node's process.
    ///
    /// # Errors
    /// If it did not start.
    pub async fn start(&mut self, node: u64) -> Result<(), NotStarted> {
        let restores_quorum = self.running.len() as u64 >= self.most_without_quorum();
        let Some(hardware) = self.machines.get_mut(&node) else { return Ok(()) };
        if self.running.contains_key(&node) {
            return Ok(());
        }
        self.lives += 1;
        // The first shards of a process can vote while its others are still starting.
        if restores_quorum {
            self.world.oracle.note_time(|timeline, now_ms| timeline.quorum_restored(now_ms));
        }
        match Process::start(&self.world, hardware, self.lives).await {
            Ok(process) => {
                if process.damage.is_some() && !self.is_damaged(node) {
                    let what = format!("node {node} found log corruption that was not injected");
                    self.world.oracle.stuck(&what);
                }
                self.running.insert(node, process);
                Ok(())
            }
            Err(error) => {
                self.world.trace.line(format_args!("node {node} failed to start: {error}"));
                // Treat the failed start as a kill, which releases its disk handles.
                hardware.disk = hardware.disk.kill();
                hardware.trees = hardware.trees.kill();
                Err(NotStarted)
            }
        }
    }

    /// Ends a node's process; false when none runs.
    pub fn end(&mut self, node: u64, how: End) -> bool {
        let Some(process) = self.running.remove(&node) else { return false };
        let Some(hardware) = self.machines.get_mut(&node) else { return false };
        self.world.trace.line(format_args!("node {node} stopped: {how:?}"));
        process.end(&self.world, hardware, how);
        if self.running.len() as u64 <= self.most_without_quorum() {
            let lease_ms = self.longest_lease_ms();
            self.world.oracle.note_time(|timeline, now_ms| timeline.quorum_lost(now_ms + lease_ms));
        }
        true
    }

    /// The most running nodes with which certainly no shard has a quorum.
    pub(super) fn most_without_quorum(&self) -> u64 {
        if self.world.placement.is_partial() { MIN_VOTERS / 2 } else { self.world.nodes / 2 }
    }

    /// Picks up the replicas that processes have replaced.
    pub(super) fn refresh(&mut self) {
        for (node, process) in &mut self.running {
            process.refresh(&self.world, *node);
        }
    }

    /// Whether every replica of a running node may vote, or is known to be outside its group.
    fn is_intact(&self, node: u64) -> bool {
        let is_outside = |shard: usize| {
            let leader = self.leader(shard).filter(|_| self.world.placement.is_partial());
            let membership = leader.map(|it| self.running[&it].shards[shard].1.membership());
            membership.is_some_and(|it| it.committed && !it.contains(node))
        };
        let mut shards = self.running[&node].shards.iter().enumerate();
        shards.all(|(shard, (_, replica))| replica.may_vote() || is_outside(shard))
    }

    /// How long a running leader may still answer after losing its quorum.
    fn longest_lease_ms(&self) -> u64 {
        let timeouts = self.running.iter().map(|(node, process)| {
            self.machines[node].timing.for_process(process.number).election_ms.1
        });
        timeouts.max().unwrap_or(0)
    }

    /// The node that leads a shard and may answer.
    #[must_use]
    pub fn leader(&self, shard: usize) -> Option<u64> {
        let leads = |process: &Process| process.shards[shard].1.leadership().may_answer;
        self.running.iter().find(|(_, process)| leads(process)).map(|(node, _)| *node)
    }

    /// Whether every replica of every running node may vote, and has what its leader has.
    #[must_use]
    pub fn has_caught_up(&self) -> bool {
        (0..self.world.shards as usize).all(|shard| {
            let Some(leader) = self.leader(shard) else { return false };
            let last = self.running[&leader].shards[shard].1.status().last_log_index;
            self.running.values().all(|process| {
                let replica = &process.shards[shard].1;
                replica.may_vote() && replica.status().applied_index == last
            })
        })
    }

    /// Marks a node as having lost or corrupt data.
    pub fn damaged(&mut self, node: u64) {
        self.damaged = Some(Damaged { node, lives: self.lives });
    }

    /// Whether a node has yet to recover from lost or corrupt data.
    #[must_use]
    pub fn is_damaged(&self, node: u64) -> bool {
        self.damaged.is_some_and(|damaged| damaged.node == node)
    }

    /// Clears the mark once the damaged node has recovered.
    pub fn notice_repairs(&mut self) {
        let Some(damaged) = self.damaged else { return };
        let Some(process) = self.running.get(&damaged.node) else { return };
        if process.number > damaged.lives && self.is_intact(damaged.node) {
            self.damaged = None;
        }
    }

    /// Counts partitioned leaders for coverage, by whether they still reach a majority.
    pub fn notice_cut_leaders(&self) {
        let world = &self.world;
        let network = &self.world.network;
        for leader in (0..world.shards as usize).filter_map(|shard| self.leader(shard)) {
            let apart = |node| network.is_cut(leader, node) || network.is_cut(node, leader);
            let cut_off = (1..=world.nodes).filter(|node| *node != leader && apart(*node)).count();
            if cut_off > 0 {
                let left = world.nodes - cut_off as u64;
                world.oracle.covered(|coverage| match left > world.nodes / 2 {
                    true => coverage.leaders_with_majority += 1,
                    false => coverage.leaders_with_minority += 1,
                });
            }
        }
    }

    /// Makes every replica that runs write a snapshot, in the background.
    pub fn write_snapshots(&self) {
        self.running.values().for_each(Process::write_snapshots);
    }

    /// Whether a node may safely lose data: all nodes are running and all members may vote.
    #[must_use]
    pub fn can_bear_damage(&self) -> bool {
        self.damaged.is_none()
            && self.running.len() as u64 == self.world.nodes
            && self.running.keys().all(|node| self.is_intact(*node))
    }
}
