//! Splits with faults at the moments that random ones rarely hit.
//!
//! Each script splits the last shard off the first group, with node 1 as its leader, and ends with
//! a session read on every replica.

use std::time::Duration;

use actors::ids::TripId;
use raft::{MembershipTarget, Replica, SplitError};
use tokio::time::Instant;

use super::restart_all;
use super::script::{Script, hold};
use super::steps::{Steps, is};
use crate::sim::nemesis::Nemesis;
use crate::sim::node::End;
use crate::world::Witness;
use crate::world::timing::Timing;

/// A seed that selects this scenario.
pub(in crate::sim) const SEED: u64 = 23;
/// One more than there are scripts that split.
pub(in crate::sim) const SHARDS: u32 = 6;
const SNAPSHOT_TIMEOUT: Duration = Duration::from_secs(20);
/// Less than a leader keeps its role with a hung disk.
const BEFORE_STEP_DOWN: Duration = Duration::from_millis(1_500);

pub(super) async fn run(nemesis: &mut Nemesis, client: Script) -> Result<(), String> {
    let world = &mut nemesis.cluster.world;
    if world.nodes != 3 || world.placement.range_of(0).end < SHARDS {
        return Ok(());
    }
    // The scripts decide when the log is purged.
    world.storage.snapshot_after_bytes = u64::MAX;
    world.variant.snapshot_pause_ms = (0, 5);
    restart_all(nemesis, Timing::production()).await?;
    let mut splits = Splits { steps: Steps(nemesis), client };
    splits.during_a_membership_change().await?;
    splits.leader_forks_last().await?;
    splits.follower_learns_of_the_child_first().await?;
    splits.followers_get_the_parents_snapshot().await?;
    splits.power_cut_during_the_fork().await?;
    splits.disk_of_the_leader_hangs().await
}

struct Splits<'a> {
    steps: Steps<'a>,
    client: Script,
}

impl Splits<'_> {
    async fn during_a_membership_change(&mut self) -> Result<(), String> {
        let (at, _) = self.begin("split during a membership change").await?;
        let leader = self.replica(1)?;
        let step = async |voters: &[u64]| {
            let target = MembershipTarget::new(voters.iter().copied().collect(), 1);
            leader.step_membership(&target).await.map_err(|error| error.to_string())
        };
        step(&[1, 2]).await?;
        let membership = leader.membership();
        let result = leader.split(at).await;
        if result != Err(SplitError::Busy) {
            return Err(format!("a split under {:?} returned {result:?}", membership.voter_sets));
        }
        self.steps.move_to(&[1, 2, 3], false).await
    }

    /// The followers fork and sell while the leader, whose disk hangs, still has its lease and logs
    /// commands behind the split. The wall clocks go back, which log time must not follow.
    async fn leader_forks_last(&mut self) -> Result<(), String> {
        let (at, trip) = self.begin("the leader forks last").await?;
        self.move_clocks(-60_000);
        // The nodes learn of each other's clocks.
        self.steps.observe().await;
        let cluster = &self.steps.0.cluster;
        let actor = cluster.running[&1].shards[at as usize].0.clone();
        cluster.machines[&1].spindle.hang();
        cluster.world.begin_split(at);
        self.steps.observe_for(BEFORE_STEP_DOWN / 2).await;
        let late = tokio::spawn(async move { actor.start_audit().await });
        self.steps.observe_for(BEFORE_STEP_DOWN / 2).await;
        self.move_clocks(60_000);
        self.finish(&trip).await?;
        self.steps.wait("an entry behind the split is redirected", |_| late.is_finished()).await?;
        self.cut_power();
        self.finish(&trip).await
    }

    async fn follower_learns_of_the_child_first(&mut self) -> Result<(), String> {
        let (at, trip) = self.begin("a follower learns of the child first").await?;
        self.steps.partition(&[3]);
        let before = self.client.execute_for_position(&trip, hold(1, 1_000)).await?;
        self.steps.0.cluster.world.begin_split(at);
        self.steps.wait("the split is done", |it| it.world.placement.is_done()).await?;
        let after = self.client.execute_for_position(&trip, hold(1, 1_000)).await?;
        // Node 3 has the trip, but neither hold.
        for command in [&before, &after] {
            self.client.client.session_read(3, command).await;
        }
        self.steps.observe().await;
        if self
            .steps
            .0
            .cluster
            .running
            .get(&3)
            .is_none_or(|it| it.shards[at as usize].1.group() > 0)
        {
            return Err(
                "node 3 replaced its copy of the shard before it applied the split".to_owned()
            );
        }
        self.finish(&trip).await?;
        self.client.read_on_all(3, &before).await
    }

    /// Node 3 misses the split, and node 2 logs it but misses the commit. Both get the parent's
    /// snapshot. Node 1 then loses its disk, so the child exists only if node 2 has forked.
    async fn followers_get_the_parents_snapshot(&mut self) -> Result<(), String> {
        let (at, trip) = self.begin("followers get the parent's snapshot").await?;
        let world = self.steps.0.cluster.world.clone();
        let leader = self.replica(1)?;
        self.disconnect(3);
        let previous = self.snapshot(&leader).await?;
        world.placement.lock().stalled = Some(1);
        world.network.clog(1, 2, 50);
        let splitting = leader.clone();
        tokio::spawn(async move { splitting.split(at).await });
        world.begin_split(at);
        self.pause(1).await;
        let index = Some(leader.status().last_log_index);
        let is_logged =
            || leader.membership().followers.get(&2).is_some_and(|it| it.match_index >= index);
        self.steps.wait("node 2 has logged the split", |_| is_logged()).await?;
        self.disconnect(2);
        let has_split = |replica: &Replica<Witness>| replica.shards().end <= at;
        self.steps
            .wait("node 1 has forked", |_| Some(leader.status().applied_index) >= index)
            .await?;
        self.purge_log(&leader, previous).await?;
        self.steps.connect(1, &[3]);
        self.steps.wait("node 3 has skipped the split", |it| is(it, 3, has_split)).await?;
        // Node 1 knows how far node 2's log matches, so its heartbeats would commit the split
        // there.
        self.steps.elect(3).await?;
        let leader = self.replica(3)?;
        let previous = self.snapshot(&leader).await?;
        self.client.open(0).await?;
        self.purge_log(&leader, previous).await?;
        self.steps.connect(3, &[2]);
        self.steps.wait("node 2 has given up the shard", |it| is(it, 2, has_split)).await?;
        let cluster = &mut self.steps.0.cluster;
        cluster.end(1, End::Kill);
        cluster.machines.entry(1).and_modify(|machine| machine.replace_disks());
        cluster.damaged(1);
        world.placement.lock().stalled = None;
        self.finish(&trip).await
    }

    async fn power_cut_during_the_fork(&mut self) -> Result<(), String> {
        let (at, trip) = self.begin("power cut during the fork").await?;
        let cluster = &self.steps.0.cluster;
        let shard = self.replica(1)?.for_shard(at);
        cluster.machines.values().for_each(|machine| machine.spindle.slow((20, 40)));
        cluster.world.begin_split(at);
        let generation = || shard.snapshots().current().map(|view| view.generation());
        let before = generation();
        self.steps.wait("the leader has stored the shard", |_| generation() > before).await?;
        self.cut_power();
        self.finish(&trip).await
    }

    /// Both groups must sell before the disk returns.
    async fn disk_of_the_leader_hangs(&mut self) -> Result<(), String> {
        let (at, trip) = self.begin("the leader's disk hangs").await?;
        let cluster = &self.steps.0.cluster;
        cluster.machines[&1].spindle.hang();
        cluster.world.begin_split(at);
        self.steps.wait("the parent has a new leader", |it| it.leader(0) > Some(1)).await?;
        self.client.open(0).await?;
        self.client.execute(&trip, hold(1, 1_000)).await?;
        self.finish(&trip).await
    }

    /// Returns the shard to split off, and a new trip on it.
    async fn begin(&mut self, name: &str) -> Result<(u32, TripId), String> {
        self.steps.begin(name);
        self.steps.elect(1).await?;
        let at = self.replica(1)?.shards().end - 1;
        Ok((at, self.client.open(at).await?))
    }

    /// Heals the cluster, sells on the trip, and reads that sale on every replica.
    async fn finish(&mut self, trip: &TripId) -> Result<(), String> {
        self.steps.settle().await?;
        self.steps.wait("every replica has caught up", |it| it.has_caught_up()).await?;
        let command = self.client.execute_for_position(trip, hold(1, 1_000)).await?;
        self.client.read_on_all(3, &command).await
    }

    fn replica(&self, node: u64) -> Result<Replica<Witness>, String> {
        let process = self.steps.0.cluster.running.get(&node).ok_or("a node has stopped")?;
        Ok(process.shards[0].1.clone())
    }

    /// Logs an entry and writes a snapshot. Returns its index.
    async fn snapshot(&mut self, leader: &Replica<Witness>) -> Result<u64, String> {
        self.client.open(0).await?;
        leader.write_snapshot(SNAPSHOT_TIMEOUT).await.map_err(|it| it.to_string())
    }

    /// A snapshot purges the log up to the previous one, once no follower is being sent that part.
    async fn purge_log(&mut self, leader: &Replica<Witness>, previous: u64) -> Result<(), String> {
        leader.write_snapshot(SNAPSHOT_TIMEOUT).await.map_err(|it| it.to_string())?;
        self.steps.wait("the log is purged", |_| leader.status().purged_index >= previous).await
    }

    /// Isolates a follower, and drops the frames that are on their way to it.
    fn disconnect(&self, node: u64) {
        self.steps.partition(&[node]);
        self.steps.0.cluster.world.network.reset(1, node);
    }

    fn move_clocks(&mut self, ms: i64) {
        (1..=3).for_each(|node| self.steps.0.cluster.jump_clock(node, ms));
    }

    fn cut_power(&mut self) {
        for node in 1..=3 {
            self.steps.0.cluster.end(node, End::PowerCut);
        }
    }

    async fn pause(&mut self, ms: u64) {
        self.steps.0.work_until(Instant::now() + Duration::from_millis(ms)).await;
    }
}
