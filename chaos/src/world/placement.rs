//! The groups and the voters that they should have, in seeds with splits or membership changes.
//! It also has the reserved stops.
//!
//! This stands in for the metadata group, and is always consistent and available. The changes
//! themselves are production code; see [`crate::sim::rebalancer`].

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use node::simulation::{awaited_by_target, awaited_stops};
use parking_lot::{Mutex, MutexGuard};
use proto::pb;
use raft::MembershipStatus;

use super::World;
use crate::devices::rng::SeededRng;

/// The number of initial voters, and the fewest that a shard ever has.
pub(crate) const MIN_VOTERS: u64 = 3;

/// Range of the pause between two random moves, in milliseconds.
const MOVE_EVERY_MS: (u64, u64) = (100, 6_000);

/// A change of one shard's voters.
#[derive(Clone, Debug, Default)]
pub(crate) struct Move {
    pub(crate) voters: BTreeSet<u64>,
    /// Whether the replicas that leave are deleted. Otherwise they keep running with stale data.
    pub(crate) deletes: bool,
    /// How long a leader rests in the joint configuration, so that faults can interrupt it.
    pub(crate) joint_pause: Duration,
    /// Whether a leader has reported it as complete.
    pub(crate) is_done: bool,
    /// The voters before it, and its revision of the map. [`World::begin_move`] sets both.
    pub(crate) from: Vec<u64>,
    pub(crate) revision: u64,
}

/// Clones share state.
#[derive(Clone, Debug, Default)]
pub(crate) struct Placement(Arc<Mutex<State>>);

#[derive(Debug, Default)]
pub(crate) struct State {
    /// The shards that are in the group of the previous one.
    sharing: BTreeSet<u32>,
    /// Those of them at which the group is to be split.
    pub(crate) splitting: BTreeSet<u32>,
    /// A node that starts no further replicas for now.
    pub(crate) stalled: Option<u64>,
    /// The latest move of each group.
    pub(crate) moves: BTreeMap<u32, Move>,
    /// The revision of the latest move of any group.
    revision: u64,
    /// By group, the revision of the move for which a leader has begun its latest step.
    pub(crate) stepped: BTreeMap<u32, u64>,
    /// The stops whose lease has not ended.
    pub(crate) stops: pb::StopReservations,
    /// Whether some nodes may not be voters of every shard.
    pub(crate) is_partial: bool,
    /// How often each process has replaced its replica of a shard.
    replaced: BTreeMap<(u64, u32), u64>,
    /// The voter sets of committed memberships, by shard and log index.
    committed: BTreeMap<(u32, u64), Vec<BTreeSet<u64>>>,
}

impl Placement {
    pub(crate) fn new(is_partial: bool, sharing: BTreeSet<u32>) -> Self {
        Self(Arc::new(Mutex::new(State { is_partial, sharing, ..State::default() })))
    }

    pub(crate) fn lock(&self) -> MutexGuard<'_, State> {
        self.0.lock()
    }

    pub(crate) fn is_partial(&self) -> bool {
        self.lock().is_partial
    }

    pub(crate) fn is_done(&self) -> bool {
        let state = self.lock();
        state.splitting.is_empty() && state.moves.values().all(|it| it.is_done)
    }

    /// The shards that share a group with `shard`.
    pub(crate) fn range_of(&self, shard: u32) -> Range<u32> {
        let state = self.lock();
        let is_first = |shard: &u32| !state.sharing.contains(shard);
        (0..=shard).rfind(is_first).unwrap_or(0)..(shard + 1..u32::MAX).find(is_first).unwrap_or(0)
    }

    /// Records that a group has a leader. Returns whether that completes a split.
    pub(crate) fn note_led(&self, group: u32) -> bool {
        let parent = self.range_of(group).start;
        let mut state = self.lock();
        if let Some(inherited) = state.moves.get(&parent).cloned() {
            state.moves.insert(group, inherited);
        }
        state.splitting.remove(&group);
        state.sharing.remove(&group)
    }

    /// Identifies a replica to the invariants. A replaced replica begins a new life, as it does in
    /// a new process.
    pub(crate) fn replica_life(&self, process: u64, shard: u32) -> u64 {
        process + (self.lock().replaced.get(&(process, shard)).unwrap_or(&0) << u32::BITS)
    }

    pub(crate) fn note_replaced(&self, process: u64, shard: u32) {
        *self.lock().replaced.entry((process, shard)).or_default() += 1;
    }

    /// The newest membership that a group is known to have committed, with its log index.
    pub(crate) fn committed(&self, group: u32) -> Option<(u64, Vec<BTreeSet<u64>>)> {
        let state = self.lock();
        let newest = state.committed.range((group, 0)..=(group, u64::MAX)).next_back();
        newest.map(|(&(_, index), voter_sets)| (index, voter_sets.clone()))
    }

    /// Checks that replicas commit the same membership at an index.
    pub(crate) fn check(&self, shard: u32, status: &MembershipStatus) -> Result<(), String> {
        if !status.committed {
            return Ok(());
        }
        let mut state = self.lock();
        let index = status.log_index;
        let voters = &status.voter_sets;
        let first = state.committed.entry((shard, index)).or_insert_with(|| voters.clone());
        if first == voters {
            return Ok(());
        }
        Err(format!("shard {shard}: both {first:?} and {voters:?} were committed at {index}"))
    }
}

impl World {
    /// The entry that the cluster map would have for a shard.
    pub(crate) fn placement_of(&self, shard: u32) -> pb::Placement {
        let group = self.placement.range_of(shard).start;
        let mut placement = pb::Placement { shard, ..Default::default() };
        match self.placement.lock().moves.get(&group) {
            None => placement.voters.extend(self.initial_voters().into_keys()),
            Some(last) if last.is_done => placement.voters.extend(&last.voters),
            Some(running) => {
                placement.voters.extend(&running.from);
                placement.target.extend(&running.voters);
                placement.target_revision = running.revision;
            }
        }
        placement
    }

    /// The reserved nodes that have not restarted since, and the ends of their leases.
    pub(crate) fn reserved_stops(&self) -> BTreeMap<u64, u64> {
        let running = |node: u64| self.network.at(node).map(|(_, endpoint)| endpoint.number);
        awaited_stops(&self.placement.lock().stops, running)
    }

    /// Starts moving a shard's group, unless it is splitting or the node's rule makes it wait for a
    /// reserved stop. This replaces any unfinished move.
    pub(crate) fn begin_move(&self, shard: u32, next: Move) {
        let shards = self.placement.range_of(shard);
        let group = shards.start;
        let placement = self.placement_of(group);
        let to = Vec::from_iter(next.voters.iter().copied());
        let reserved = self.reserved_stops().into_keys().collect();
        let awaited = awaited_by_target(&placement, &to, &reserved);
        if !awaited.is_empty() {
            self.trace.line(format_args!("shard {group} cannot move to {to:?} before {awaited:?}"));
            return;
        }
        let mut state = self.placement.lock();
        if state.splitting.range(shards).next().is_none() {
            self.trace.line(format_args!("MOVE shard {group} to {:?}", next.voters));
            state.revision += 1;
            let revision = state.revision;
            state.moves.insert(group, Move { from: placement.voters, revision, ..next });
        }
    }

    /// Starts splitting a group before `shard`, unless it is moving.
    pub(crate) fn begin_split(&self, shard: u32) {
        let group = self.placement.range_of(shard).start;
        let mut state = self.placement.lock();
        if group != shard && state.moves.get(&group).is_none_or(|it| it.is_done) {
            self.trace.line(format_args!("SPLIT at shard {shard}"));
            state.splitting.insert(shard);
        }
    }
}

/// Splits at random shards, about once per shard within `faults_ms`.
pub(crate) async fn keep_splitting(world: World, faults_ms: u64, mut rng: SeededRng) {
    loop {
        let pause = rng.between(1, 1 + faults_ms / u64::from(world.shards));
        tokio::time::sleep(Duration::from_millis(pause)).await;
        world.begin_split(rng.below(world.shards.into()) as u32);
    }
}

/// Grows, shrinks and replaces the voters of random shards, often before the last move is done.
pub(crate) async fn keep_moving(world: World, mut rng: SeededRng) {
    loop {
        let pause = rng.between(MOVE_EVERY_MS.0, MOVE_EVERY_MS.1);
        tokio::time::sleep(Duration::from_millis(pause)).await;
        let size =
            if rng.per_mille(600) { MIN_VOTERS } else { rng.between(MIN_VOTERS, world.nodes) };
        let mut voters = BTreeSet::new();
        while (voters.len() as u64) < size {
            voters.insert(rng.between(1, world.nodes));
        }
        let joint_pause = Duration::from_millis(rng.skewed(4_000));
        let next = Move { voters, deletes: rng.per_mille(600), joint_pause, ..Move::default() };
        world.begin_move(rng.below(world.shards.into()) as u32, next);
    }
}
