//! Damage to the files of running nodes, which stays unseen until something reads it.

use std::time::Duration;

use actors::ids::{CommandId, TripId};
use actors::seat_map::LatePolicy;
use raft::disk::SECTOR_BYTES;

use super::all_nodes::{book_with_snapshots, restart_and_resend, write_snapshots};
use super::script::{Script, confirm, hold};
use super::steps::Steps;
use super::wait_for_stable_leaders;
use crate::sim::cluster::Cluster;
use crate::sim::nemesis::Nemesis;
use crate::sim::node::End;
use crate::trips::TTL_DEFAULT_MS;

/// Holds are left to expire.
const TTL_MS: u64 = 1_000;

/// Longer than a hold lasts and its trip then stays in memory, in any plan.
const IDLE_TIME: Duration = Duration::from_secs(10);

pub(super) async fn run(nemesis: &mut Nemesis, mut script: Script) -> Result<(), String> {
    let bookings = book_with_snapshots(nemesis, &mut script).await?;
    let trip = &bookings[0].0;
    let idle_trip = script.open(0).await?;
    let booking = script.execute(&idle_trip, hold(1, TTL_DEFAULT_MS)).await?.id;
    script.execute(&idle_trip, confirm(booking.into(), LatePolicy::Refuse)).await?;
    let mut steps = Steps(nemesis);

    for (what, damage) in
        [("snapshots", damage_snapshots as fn(&Cluster, u64)), ("log", damage_log)]
    {
        let leader = wait_for_stable_leaders(steps.0, None).await?;
        steps.begin(&format!("the scrubber finds damage in the {what} of the leader"));
        let repairs = steps.0.cluster.running[&leader].damage_counts().repaired;
        damage(&steps.0.cluster, leader);
        steps.0.cluster.running[&leader].scrub();
        let has_moved = |cluster: &mut Cluster| cluster.leader(0).is_some_and(|it| it != leader);
        steps.wait("the damaged leader has stepped down", has_moved).await?;
        script.execute(trip, hold(1, TTL_MS)).await?;
        wait_for_repair(&mut steps, leader, repairs).await?;
    }

    steps.observe_for(IDLE_TIME).await;
    write_snapshots(steps.0).await?;
    steps.observe_for(IDLE_TIME).await;
    lose_the_only_intact_replica(&mut steps, &mut script, &idle_trip, booking).await?;

    steps.begin("a follower needs a damaged record to apply a command");
    let leader = wait_for_stable_leaders(steps.0, None).await?;
    let voters = steps.0.cluster.running[&leader].shards[0].1.status().voters;
    let follower = voters.into_keys().find(|&node| node != leader).ok_or("there is no follower")?;
    let repairs = steps.0.cluster.running[&follower].damage_counts().repaired;
    damage_snapshots(&steps.0.cluster, follower);
    script.execute(trip, hold(1, TTL_MS)).await?;
    wait_for_repair(&mut steps, follower, repairs).await?;
    // The other shards may not have read theirs.
    steps.0.cluster.running[&follower].scrub();
    steps.observe().await;
    wait_for_repair(&mut steps, follower, repairs).await?;

    restart_and_resend(nemesis, &mut script, &bookings).await
}

/// The followers skip a command on `trip`, and one of them then leads the other trips.
async fn lose_the_only_intact_replica(
    steps: &mut Steps<'_>,
    script: &mut Script,
    trip: &TripId,
    booking: CommandId,
) -> Result<(), String> {
    steps.begin("only the leader can read a trip, and stops after a command on it");
    let leader = wait_for_stable_leaders(steps.0, None).await?;
    let cluster = &steps.0.cluster;
    let mut followers = cluster.running[&leader].shards[0].1.status().voters;
    followers.remove(&leader);
    for &node in followers.keys() {
        damage_records_with(cluster, node, booking.as_bytes());
    }
    script.execute(trip, hold(1, TTL_MS)).await?;
    steps.0.cluster.end(leader, End::Kill);
    let other = script.open(0).await?;
    script.execute(&other, hold(1, TTL_MS)).await?;

    steps.0.cluster.start(leader).await.map_err(|_| format!("node {leader} did not start"))?;
    let is_intact = |cluster: &mut Cluster| {
        let mut shards = cluster.running.values().flat_map(|process| &process.shards);
        shards.all(|(_, replica)| !replica.is_damaged())
    };
    steps.wait("the followers have the trip again", is_intact).await?;
    script.execute(trip, hold(1, TTL_MS)).await.map(drop)
}

/// Waits until `node`, without a restart, has made more than `repairs` and is intact.
async fn wait_for_repair(steps: &mut Steps<'_>, node: u64, repairs: u64) -> Result<(), String> {
    let number = steps.0.cluster.running.get(&node).map(|process| process.number);
    let is_repaired = |cluster: &mut Cluster| {
        cluster.running.get(&node).is_some_and(|process| {
            Some(process.number) == number
                && process.damage_counts().repaired > repairs
                && process.shards.iter().all(|(_, replica)| !replica.is_damaged())
        })
    };
    steps.wait(&format!("node {node} has repaired itself"), is_repaired).await
}

/// Changes every long value, each of which has more than 64 bytes.
fn damage_snapshots(cluster: &Cluster, node: u64) {
    let machine = &cluster.machines[&node];
    for path in machine.long_records(cluster.world.shards) {
        machine.disk.damage(&path, |bytes| bytes.iter_mut().step_by(64).for_each(|it| *it ^= 1));
    }
}

/// Changes the long values that contain `id`.
fn damage_records_with(cluster: &Cluster, node: u64, id: &[u8]) {
    let machine = &cluster.machines[&node];
    for path in machine.long_records(cluster.world.shards) {
        machine.disk.damage(&path, |bytes| {
            while let Some(at) = bytes.windows(id.len()).position(|window| window == id) {
                bytes[at] ^= 1;
            }
        });
    }
}

/// Changes the header of the first batch in each segment.
fn damage_log(cluster: &Cluster, node: u64) {
    let machine = &cluster.machines[&node];
    for path in machine.segments() {
        machine.disk.damage(&path, |bytes| bytes[SECTOR_BYTES] ^= 1);
    }
}
