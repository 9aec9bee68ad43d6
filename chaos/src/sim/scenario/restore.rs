//! Session reads across a restore, for the `session_reads` invariant.
//!
//! All nodes return to earlier copies of their disks, and start with a new history id. Every shard
//! has one booking that survives, one that is lost, and one from the new history.

use actors::clock::Clock as _;
use actors::ids::TripId;
use actors::seat_map::LatePolicy;
use futures::future::try_join_all;
use raft::disk::MemDisk;
use raft::snapshot::MemSnapshots;

use super::all_nodes::{kill_all, write_snapshots};
use super::script::{Script, confirm, hold};
use super::steps::Steps;
use super::{restart, restart_all, wait_for_stable_leaders};
use crate::sim::cluster::Cluster;
use crate::sim::nemesis::Nemesis;
use crate::trips::TTL_DEFAULT_MS;
use crate::workload::Acknowledged;
use crate::world::timing::Timing;

/// Copies of both disks of each node, in the order of the nodes.
type Backup = Vec<(MemDisk, MemSnapshots)>;

pub(super) async fn run(nemesis: &mut Nemesis, mut script: Script) -> Result<(), String> {
    restart_all(nemesis, Timing::production()).await?;
    let world = nemesis.cluster.world.clone();
    let mut trips = Vec::new();
    for shard in 0..world.shards {
        trips.push(script.open(shard).await?);
    }
    let mut bookings = book(&mut script, &trips).await?;
    let backup = back_up(&mut nemesis.cluster);
    restart_all(nemesis, Timing::production()).await?;
    let lost = book(&mut script, &trips).await?;
    bookings.extend_from_slice(&lost);
    read_all(&script, world.nodes, &bookings).await?;

    let nodes = kill_all(&mut nemesis.cluster);
    restore(&mut nemesis.cluster, backup);
    for command in &lost {
        world.oracle.lost(&command.trip, command.position);
    }
    restart(nemesis, &nodes, Timing::production()).await?;
    // These reads begin before a leader has logged the new history.
    read_all(&script, world.nodes, &bookings).await?;

    wait_for_stable_leaders(nemesis, None).await?;
    // Simulated nodes do not publish their history id, so the old client would keep its terms.
    let mut script = Script::new(&world, script.client.rng().fork("restored"));
    bookings.extend(book(&mut script, &trips).await?);
    read_all(&script, world.nodes, &bookings).await?;

    // The lost positions must also outlast a split, if a group is left to split, and a snapshot.
    world.begin_split(world.shards - 1);
    Steps(nemesis).settle().await?;
    read_all(&script, world.nodes, &bookings).await?;
    write_snapshots(nemesis).await?;
    restart_all(nemesis, Timing::production()).await?;
    read_all(&script, world.nodes, &bookings).await
}

/// Books one place on each trip, and returns the confirms.
async fn book(script: &mut Script, trips: &[TripId]) -> Result<Vec<Acknowledged>, String> {
    let mut confirms = Vec::new();
    for trip in trips {
        let hold = script.execute(trip, hold(1, TTL_DEFAULT_MS)).await?.id.into();
        confirms.push(script.execute_for_position(trip, confirm(hold, LatePolicy::Refuse)).await?);
    }
    Ok(confirms)
}

async fn read_all(script: &Script, nodes: u64, commands: &[Acknowledged]) -> Result<(), String> {
    let reads = commands.iter().map(|command| script.read_on_all(nodes, command));
    try_join_all(reads).await.map(drop)
}

/// Stops all nodes, and copies their disks.
fn back_up(cluster: &mut Cluster) -> Backup {
    kill_all(cluster);
    let mut backup = Backup::new();
    for machine in cluster.machines.values_mut() {
        // Each `kill` returns a copy, and leaves the original unusable.
        backup.push((machine.disk.fork(), machine.trees.kill()));
        machine.trees = machine.trees.kill();
    }
    backup
}

fn restore(cluster: &mut Cluster, backup: Backup) {
    for (machine, (disk, trees)) in cluster.machines.values_mut().zip(backup) {
        machine.disk = disk;
        machine.trees = trees;
    }
    // A history id is the time of its restore.
    let now_ms = cluster.machines.values().map(|machine| machine.clock.wall_ms()).max();
    cluster.world.variant.history = now_ms;
    cluster.world.trace.line(format_args!("RESTORE of all disks"));
}
