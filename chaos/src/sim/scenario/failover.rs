//! Failover with mixed settings or slow hardware.

use std::time::Duration;

use tokio::time::Instant;

use super::{restart, restart_all, wait_for_stable_leaders};
use crate::sim::nemesis::Nemesis;
use crate::sim::node::End;
use crate::world::timing::Timing;

pub(super) async fn lower_then_isolate(nemesis: &mut Nemesis) -> Result<(), String> {
    let (leader, followers) = restart_all(nemesis, Timing::LONG).await?;
    restart(nemesis, &followers, Timing::production()).await?;
    wait_for_stable_leaders(nemesis, None).await?;
    isolate(nemesis, leader, &followers);
    wait_for_stable_leaders(nemesis, Some(leader)).await.map(drop)
}

pub(super) async fn isolate_then_lower(nemesis: &mut Nemesis) -> Result<(), String> {
    let (leader, followers) = restart_all(nemesis, Timing::LONG).await?;
    isolate(nemesis, leader, &followers);
    restart(nemesis, &followers, Timing::production()).await?;
    wait_for_stable_leaders(nemesis, Some(leader)).await.map(drop)
}

pub(super) async fn slow(
    nemesis: &mut Nemesis,
    fsync_ms: u64,
    round_trip_ms: u64,
) -> Result<(), String> {
    let (leader, _) = restart_all(nemesis, Timing::production()).await?;
    let world = &nemesis.cluster.world;
    for (&from, machine) in &nemesis.cluster.machines {
        machine.spindle.slow((fsync_ms, fsync_ms));
        (1..=world.nodes).for_each(|to| world.network.clog(from, to, round_trip_ms / 2));
    }
    nemesis.work_until(Instant::now() + Duration::from_secs(1)).await;
    nemesis.cluster.end(leader, End::Kill);
    wait_for_stable_leaders(nemesis, Some(leader)).await.map(drop)
}

fn isolate(nemesis: &Nemesis, leader: u64, followers: &[u64]) {
    let network = &nemesis.cluster.world.network;
    for &follower in followers {
        network.cut(leader, follower);
        network.cut(follower, leader);
    }
}
