//! A minority with a wrong clock or a hung disk, made leader.

use std::time::Duration;

use actors::ids::TripId;
use tokio::time::Instant;

use super::script::{Script, hold};
use super::steps::Steps;
use super::{restart, restart_all, wait_for_stable_leaders};
use crate::sim::nemesis::Nemesis;
use crate::sim::node::End;
use crate::world::timing::Timing;

const MONTH_MS: i64 = 30 * 86_400_000;

/// The last one is too small for its correction to look like an outage.
const OFFSETS_MS: [i64; 3] = [MONTH_MS, -MONTH_MS, -700];

/// Holds are left to expire, which measures their whole life.
const TTL_MS: u64 = 3_000;

/// The time within which a stalled leader steps down.
const STEP_DOWN: Duration = Duration::from_secs(3);

pub(super) async fn wrong_clock(nemesis: &mut Nemesis, mut script: Script) -> Result<(), String> {
    let (leader, _) = restart_all(nemesis, Timing::production()).await?;
    let node = nemesis.cluster.within_minority(leader);
    let nodes = nemesis.cluster.world.nodes;
    let all = Vec::from_iter((node..node + nodes).map(|n| (n - 1) % nodes + 1));
    let (majority, late) = all.split_at(all.len() / 2 + 1);
    let trip = script.open(0).await?;
    let mut steps = Steps(nemesis);
    for offset_ms in OFFSETS_MS {
        steps.begin(&format!("the leader's clock steps by {offset_ms} ms"));
        sell_on(node, &mut steps, &mut script, &trip).await?;
        steps.0.cluster.jump_clock(node, offset_ms);
        steps.observe().await;

        steps.begin("a node starts with that clock");
        restart(steps.0, &[node], Timing::production()).await?;
        sell_on(node, &mut steps, &mut script, &trip).await?;

        steps.begin("after an outage, it is part of a bare majority");
        for &node in &all {
            steps.0.cluster.end(node, End::Kill);
        }
        steps.observe().await;
        restart(steps.0, majority, Timing::production()).await?;
        sell_on(node, &mut steps, &mut script, &trip).await?;
        restart(steps.0, late, Timing::production()).await?;
        wait_for_stable_leaders(steps.0, None).await?;
        sell_on(node, &mut steps, &mut script, &trip).await?;
        steps.0.cluster.jump_clock(node, -offset_ms);
    }
    Ok(())
}

async fn sell_on(
    node: u64,
    steps: &mut Steps<'_>,
    script: &mut Script,
    trip: &TripId,
) -> Result<(), String> {
    steps.elect(node).await?;
    script.execute(trip, hold(1, TTL_MS)).await.map(drop)
}

/// Hangs the disks of the largest minority that includes a leader. Every shard must keep selling,
/// under a leader that can write.
pub(super) async fn hung_disk(nemesis: &mut Nemesis, mut script: Script) -> Result<(), String> {
    let (leader, followers) = restart_all(nemesis, Timing::production()).await?;
    let mut trips = Vec::new();
    for shard in 0..nemesis.cluster.world.shards {
        trips.push(script.open(shard).await?);
    }
    for node in [leader].iter().chain(&followers).take(followers.len() / 2) {
        nemesis.cluster.machines[node].spindle.hang();
    }
    for _ in 0..2 {
        for trip in &trips {
            script.execute(trip, hold(1, TTL_MS)).await?;
        }
        nemesis.work_until(Instant::now() + STEP_DOWN).await;
        wait_for_stable_leaders(nemesis, Some(leader)).await?;
    }
    Ok(())
}
