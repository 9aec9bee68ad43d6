//! Session reads across a restore, for the `session_reads` invariant.
//!
//! All nodes return to earlier copies of their disks, and start with a new history id. Every shard
//! has one booking that survives, one that is lost, and one from the new history.
//!
//! The restored shards are closed. Each has also lost the sale of a seat, which is loaded again.
//! Nobody else may get that seat, before or after the shards are reopened.

use actors::clock::Clock as _;
use actors::ids::{BuyerId, CommandId, TripId};
use actors::seat_map::{
    Command, CommandBody, Hold, LatePolicy, Load, LoadSegment, Manage, Refusal, Reply, Seats, Span,
};
use futures::future::try_join_all;
use raft::disk::MemDisk;
use raft::snapshot::MemSnapshots;

use super::all_nodes::{kill_all, write_snapshots};
use super::script::{Script, confirm, hold};
use super::steps::Steps;
use super::{restart, restart_all, wait_for_stable_leaders};
use crate::oracle::Called;
use crate::sim::cluster::Cluster;
use crate::sim::nemesis::Nemesis;
use crate::trips::TTL_DEFAULT_MS;
use crate::workload::Acknowledged;
use crate::world::timing::Timing;

/// Copies of both disks of each node, in the order of the nodes.
type Backup = Vec<(MemDisk, MemSnapshots)>;

/// The seat of each trip whose sale is lost and loaded again.
const SEAT: &str = "1A";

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
    let sales = sell_seats(&mut script, &trips).await?;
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
    for (trip, id) in &sales {
        load_while_closed(&mut script, trip, *id).await?;
    }
    nemesis.cluster.world.variant.is_closed = false;
    restart_all(nemesis, Timing::production()).await?;
    for (trip, id) in &sales {
        check_sold_once(&mut script, trip, *id).await?;
    }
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

fn hold_seat() -> CommandBody {
    let seats = Seats::Names([SEAT.into()].into());
    CommandBody::Hold(Hold { buyer: BuyerId::default(), seats, legs: Span::Whole, ttl_ms: 0 })
}

/// Sells [`SEAT`] on each trip, and returns the ids of the bookings.
async fn sell_seats(
    script: &mut Script,
    trips: &[TripId],
) -> Result<Vec<(TripId, CommandId)>, String> {
    let mut sales = Vec::new();
    for trip in trips {
        let id = script.execute(trip, hold_seat()).await?.id;
        script.execute(trip, confirm(id.into(), LatePolicy::Refuse)).await?;
        sales.push((trip.clone(), id));
    }
    Ok(sales)
}

async fn load_while_closed(
    script: &mut Script,
    trip: &TripId,
    id: CommandId,
) -> Result<(), String> {
    if let Called::Decided(outcome) = script.client.call(trip, hold_seat()).await {
        return Err(format!("the closed trip {trip} answered a hold with {outcome:?}"));
    }
    let mut load = Load::default();
    load.segments = vec![LoadSegment::new(vec![SEAT.to_owned()], Span::Whole)];
    let command = Command { id, body: Manage::Load(Box::new(load)).into() };
    match script.client.call_with(trip, command).await {
        // A second copy of the load finds the booking.
        Called::Decided(Ok(_) | Err(Refusal::HoldConfirmed { .. })) => Ok(()),
        called => Err(format!("the booking {id} of trip {trip} was not loaded: {called:?}")),
    }
}

/// Another buyer is refused the seat, and a retry of the lost hold gets its grant.
async fn check_sold_once(script: &mut Script, trip: &TripId, id: CommandId) -> Result<(), String> {
    let rival = script.client.call(trip, hold_seat()).await;
    let retry = script.client.call_with(trip, Command { id, body: hold_seat() }).await;
    match (&rival, &retry) {
        (Called::Decided(Err(Refusal::SeatsTaken(_))), Called::Decided(Ok(Reply::Held(_)))) => {
            Ok(())
        }
        _ => {
            Err(format!("after reopening trip {trip}, a rival got {rival:?} and a retry {retry:?}"))
        }
    }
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
    cluster.world.variant.is_closed = true;
    cluster.world.trace.line(format_args!("RESTORE of all disks"));
}
