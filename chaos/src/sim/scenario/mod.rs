//! Scenarios that run under load once the random faults have healed.
//!
//! Random faults overlap, so no deadline can be put on an election among them. A scenario has the
//! cluster to itself, and requires that the default settings elect a leader and keep it.

mod all_nodes;
mod bad_node;
mod bundles;
mod failover;
mod latent_damage;
pub(super) mod membership;
mod outage;
mod overlap;
mod restore;
mod retries;
mod script;
pub(super) mod splits;
mod steps;

use std::time::Duration;

use tokio::time::Instant;

use super::nemesis::Nemesis;
use super::node::End;
use crate::devices::rng::SeededRng;
use crate::world::AMPLE_MEMORY_BYTES;
use crate::world::timing::Timing;
use crate::world::variant::{INVENTORY_SEEDS, has_shared_log};
use script::Script;

/// Time allowed for every shard to elect a leader.
const ELECTION_DEADLINE: Duration = Duration::from_secs(15);

/// How long the leaders must then hold their leases without interruption.
const STABLE_PERIOD: Duration = Duration::from_secs(5);

const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// A scripted sequence of faults and requests.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Scenario {
    /// The followers restart with shorter election timeouts, and then the leader is isolated.
    LowerTimeoutsThenIsolate,
    /// The leader is isolated, and then the followers restart with shorter election timeouts.
    IsolateThenLowerTimeouts,
    /// All disks and peer links become slow, and then the leader is killed.
    Slow {
        /// The duration of every fsync.
        fsync_ms: u64,
        /// The latency added to a round trip between nodes.
        round_trip_ms: u64,
    },
    /// All nodes are down for longer than a hold lasts, and afterwards each leader is killed.
    ClusterOutage,
    /// The same with a majority of the nodes.
    MajorityOutage,
    /// Commands are retried late on a trip that exceeds a tiny idempotency budget.
    RetriesWithLittleMemory,
    /// Commands are retried after 33,000 other holds on their trip.
    RetriesAfterRush,
    /// A group splits with faults at each step. It needs the plan of a seed that selects it, like
    /// 23.
    Splits,
    /// The coordinator of a bundle stops after each step, and a leader is killed. It needs the plan
    /// of one of the [`INVENTORY_SEEDS`].
    BundleSteps,
    /// A node whose clock is ahead or behind leads after a step, a restart and an outage.
    WrongClock,
    /// The disks of a minority hang, including that of a leader.
    HungDisk,
    /// All disks fill, and the nodes are started again and again until there is space.
    AllDisksFull,
    /// The newest snapshot generation is damaged on all nodes.
    AllSnapshotsDamaged,
    /// All clocks jump past the archiving of a trip, and the nodes restart from a snapshot.
    AllClocksJump,
    /// The attempts of calls with and without ids overlap, while another client changes the trip.
    OverlappingAttempts,
    /// All nodes return to earlier copies of their disks, and clients make session reads.
    Restore,
    /// The snapshots and the log of running nodes are damaged, and a scrub or a command finds it.
    LatentDamage,
}

impl Scenario {
    /// The scenario of a seed, if it has one.
    pub(super) fn of(seed: u64) -> Option<Self> {
        let slow = |fsync_ms, round_trip_ms| Some(Self::Slow { fsync_ms, round_trip_ms });
        match seed % 12 {
            7 if seed % 24 == 19 => Some(Self::AllDisksFull),
            8 if seed % 48 == 20 => Some(Self::AllSnapshotsDamaged),
            8 if seed % 48 == 32 => Some(Self::AllClocksJump),
            8 if seed % 48 == 44 => Some(Self::Restore),
            7 => Some(Self::ClusterOutage),
            8 => Some(Self::MajorityOutage),
            _ if INVENTORY_SEEDS.contains(&seed) => (seed % 2 == 1).then_some(Self::BundleSteps),
            0 if seed % 24 == 12 => Some(Self::LatentDamage),
            1 => slow(500, 100),
            2 => Some(Self::LowerTimeoutsThenIsolate),
            3 => Some(Self::IsolateThenLowerTimeouts),
            4 if seed % 24 == 16 => Some(Self::HungDisk),
            4 => slow(500, 0),
            5 if seed % 24 == 17 => Some(Self::WrongClock),
            5 => slow(1, 100),
            6 if seed % 24 == 18 => Some(Self::OverlappingAttempts),
            6 => slow(seed % 499, seed % 101),
            // A rush takes as long to simulate as several other seeds.
            9 if seed % 96 == 21 => Some(Self::RetriesAfterRush),
            9 => Some(Self::RetriesWithLittleMemory),
            11 if has_shared_log(seed) => Some(Self::Splits),
            11 if seed % 48 < 24 => Some(Self::WrongClock),
            11 => Some(Self::HungDisk),
            _ => None,
        }
    }

    /// Runs the scenario on a healthy cluster. The caller heals the cluster afterwards.
    pub(super) async fn run(self, nemesis: &mut Nemesis, rng: SeededRng) {
        let world = nemesis.cluster.world.clone();
        world.trace.line(format_args!("SCENARIO {self:?}"));
        // Scripts rely on their holds not being shed. Every scenario begins with a restart.
        nemesis.cluster.world.storage.remember_bytes = AMPLE_MEMORY_BYTES;
        // They also rely on their reads, and choose when snapshots are written.
        nemesis.cluster.world.variant.trip_budget_bytes = None;
        let script = || Script::new(&world, rng);
        let result = match self {
            Self::LowerTimeoutsThenIsolate => failover::lower_then_isolate(nemesis).await,
            Self::IsolateThenLowerTimeouts => failover::isolate_then_lower(nemesis).await,
            Self::Slow { fsync_ms, round_trip_ms } => {
                failover::slow(nemesis, fsync_ms, round_trip_ms).await
            }
            Self::ClusterOutage => outage::run(nemesis, script(), world.nodes).await,
            Self::MajorityOutage => outage::run(nemesis, script(), world.nodes / 2 + 1).await,
            Self::RetriesWithLittleMemory => retries::with_little_memory(nemesis, script()).await,
            Self::BundleSteps => bundles::run(nemesis, script()).await,
            Self::WrongClock => bad_node::wrong_clock(nemesis, script()).await,
            Self::HungDisk => bad_node::hung_disk(nemesis, script()).await,
            Self::AllDisksFull => all_nodes::full_disks(nemesis, script()).await,
            Self::AllSnapshotsDamaged => all_nodes::damaged_snapshots(nemesis, script()).await,
            Self::AllClocksJump => all_nodes::clock_jump(nemesis, script()).await,
            Self::OverlappingAttempts => overlap::run(nemesis, script()).await,
            Self::Restore => restore::run(nemesis, script()).await,
            Self::LatentDamage => latent_damage::run(nemesis, script()).await,
            Self::Splits => splits::run(nemesis, script()).await,
            Self::RetriesAfterRush => retries::after_rush(nemesis, script()).await,
        };
        match result {
            Ok(()) => world.oracle.came_about(),
            Err(why) => world.oracle.stuck(&format!("{self:?}: {why}")),
        }
    }
}

/// Restarts all nodes, and returns the leader and the followers of shard 0.
async fn restart_all(nemesis: &mut Nemesis, timing: Timing) -> Result<(u64, Vec<u64>), String> {
    let mut nodes: Vec<u64> = nemesis.cluster.machines.keys().copied().collect();
    restart(nemesis, &nodes, timing).await?;
    let leader = wait_for_stable_leaders(nemesis, None).await?;
    nodes.retain(|&node| node != leader);
    Ok((leader, nodes))
}

async fn restart(nemesis: &mut Nemesis, nodes: &[u64], timing: Timing) -> Result<(), String> {
    let cluster = &mut nemesis.cluster;
    for &node in nodes {
        cluster.end(node, End::Kill);
        cluster.machines.entry(node).and_modify(|machine| machine.timing = timing);
        cluster.start(node).await.map_err(|_| format!("node {node} failed to start"))?;
    }
    Ok(())
}

/// Waits until every shard has kept a leader other than `failed` for [`STABLE_PERIOD`], and returns
/// that of shard 0.
async fn wait_for_stable_leaders(
    nemesis: &mut Nemesis,
    failed: Option<u64>,
) -> Result<u64, String> {
    let started_at = Instant::now();
    let mut previous = None;
    let mut since = started_at;
    while since < started_at + ELECTION_DEADLINE {
        let cluster = &nemesis.cluster;
        let leader = |shard| cluster.leader(shard).filter(|&node| Some(node) != failed);
        let leaders: Option<Vec<u64>> = (0..cluster.world.shards as usize).map(leader).collect();
        match &leaders {
            Some(nodes) if leaders == previous => {
                if since.elapsed() >= STABLE_PERIOD {
                    let took = since - started_at;
                    cluster.world.trace.line(format_args!("leaders were stable after {took:?}"));
                    return Ok(nodes[0]);
                }
            }
            _ => {
                previous = leaders;
                since = Instant::now();
            }
        }
        nemesis.work_until(Instant::now() + POLL_INTERVAL).await;
    }
    Err(format!("a shard has no stable leader after {ELECTION_DEADLINE:?}"))
}
