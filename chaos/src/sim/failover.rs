//! Failover scenarios that run under load once the random faults have healed.
//!
//! Random faults overlap, so no deadline can be put on an election among them. A scenario has the
//! cluster to itself, and requires that the default settings elect a leader and keep it.

use std::time::Duration;

use tokio::time::Instant;

use super::nemesis::Nemesis;
use super::node::End;
use super::timing::Timing;

/// Time allowed for every shard to elect a leader.
const ELECTION_DEADLINE: Duration = Duration::from_secs(15);

/// How long the leaders must then hold their leases without interruption.
const STABLE_PERIOD: Duration = Duration::from_secs(5);

const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// The conditions under which a leader fails.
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
}

impl Scenario {
    /// The scenario of a seed; half of the seeds have one.
    pub(super) fn of(seed: u64) -> Option<Self> {
        let slow = |fsync_ms, round_trip_ms| Some(Self::Slow { fsync_ms, round_trip_ms });
        match seed % 12 {
            1 => slow(500, 100),
            2 => Some(Self::LowerTimeoutsThenIsolate),
            3 => Some(Self::IsolateThenLowerTimeouts),
            4 => slow(500, 0),
            5 => slow(1, 100),
            6 => slow(seed % 499, seed % 101),
            _ => None,
        }
    }

    /// Runs the scenario on a healthy cluster. The caller heals the cluster afterwards.
    pub(super) async fn run(self, nemesis: &mut Nemesis) {
        let world = nemesis.cluster.world.clone();
        world.trace.line(format_args!("SCENARIO {self:?}"));
        match self.fail_over(nemesis).await {
            Ok(()) => world.oracle.came_about(),
            Err(why) => world.oracle.stuck(&format!("{self:?}: {why}")),
        }
    }

    async fn fail_over(self, nemesis: &mut Nemesis) -> Result<(), String> {
        let nodes: Vec<u64> = nemesis.cluster.machines.keys().copied().collect();
        let network = nemesis.cluster.world.network.clone();
        let defaults = Timing::production();
        let initial = if matches!(self, Self::Slow { .. }) { defaults } else { Timing::LONG };
        restart(nemesis, &nodes, initial).await?;
        let leader = wait_for_stable_leaders(nemesis, None).await?;
        let followers: Vec<u64> = nodes.iter().copied().filter(|&node| node != leader).collect();
        let isolate = || {
            for &follower in &followers {
                network.cut(leader, follower);
                network.cut(follower, leader);
            }
        };
        match self {
            Self::LowerTimeoutsThenIsolate => {
                restart(nemesis, &followers, defaults).await?;
                wait_for_stable_leaders(nemesis, None).await?;
                isolate();
            }
            Self::IsolateThenLowerTimeouts => {
                isolate();
                restart(nemesis, &followers, defaults).await?;
            }
            Self::Slow { fsync_ms, round_trip_ms } => {
                for (&from, machine) in &nemesis.cluster.machines {
                    machine.spindle.slow((fsync_ms, fsync_ms));
                    nodes.iter().for_each(|&to| network.clog(from, to, round_trip_ms / 2));
                }
                nemesis.work_until(Instant::now() + Duration::from_secs(1)).await;
                nemesis.cluster.end(leader, End::Kill);
            }
        }
        wait_for_stable_leaders(nemesis, Some(leader)).await.map(drop)
    }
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
    let (mut previous, mut since) = (None, started_at);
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
            _ => (previous, since) = (leaders, Instant::now()),
        }
        nemesis.work_until(Instant::now() + POLL_INTERVAL).await;
    }
    Err(format!("a shard has no stable leader after {ELECTION_DEADLINE:?}"))
}
