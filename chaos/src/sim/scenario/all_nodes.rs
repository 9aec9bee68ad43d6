//! Faults that hit all nodes at once, because hosts share a disk size, a release and a time server.

use std::sync::Arc;
use std::time::Duration;

use actors::clock::Clock as _;
use actors::ids::{Timestamp, TripId};
use actors::seat_map::{Command, CommandBody, LatePolicy, Manage, Release, TripPolicy};
use tokio::time::Instant;

use super::script::{Script, confirm, hold};
use super::steps::Steps;
use super::{restart_all, wait_for_stable_leaders};
use crate::sim::cluster::Cluster;
use crate::sim::nemesis::Nemesis;
use crate::sim::node::End;
use crate::trips::{TTL_DEFAULT_MS, coach};
use crate::world::timing::Timing;

const DAY_MS: u64 = 86_400_000;

/// The delay after which the systemd unit starts a node again.
const RESTART_DELAY: Duration = Duration::from_secs(2);

pub(super) async fn full_disks(nemesis: &mut Nemesis, mut script: Script) -> Result<(), String> {
    let bookings = book_with_snapshots(nemesis, &mut script).await?;
    for machine in nemesis.cluster.machines.values() {
        machine.disk.set_capacity(Some(machine.disk.used()));
    }
    for _ in 0..3 {
        nemesis.cluster.write_snapshots();
        nemesis.work_until(Instant::now() + RESTART_DELAY).await;
        for node in kill_all(&mut nemesis.cluster) {
            let _may_fail = nemesis.cluster.start(node).await;
        }
    }
    nemesis.cluster.machines.values().for_each(|machine| machine.disk.set_capacity(None));
    restart_and_resend(nemesis, &mut script, &bookings).await
}

pub(super) async fn damaged_snapshots(
    nemesis: &mut Nemesis,
    mut script: Script,
) -> Result<(), String> {
    let bookings = book_with_snapshots(nemesis, &mut script).await?;
    kill_all(&mut nemesis.cluster);
    nemesis.cluster.machines.values().for_each(|machine| machine.trees.damage_newest_generations());
    restart_and_resend(nemesis, &mut script, &bookings).await
}

/// An operator has an hour to react to such a jump, and a retry gets its first outcome. Both also
/// hold if the nodes restart. The jump exceeds the retention of the feed, which the final check
/// reads.
pub(super) async fn clock_jump(nemesis: &mut Nemesis, mut script: Script) -> Result<(), String> {
    let (leader, _) = restart_all(nemesis, Timing::production()).await?;
    let mut open = coach(1);
    let mut policy = TripPolicy::default();
    let arrival_ms = nemesis.cluster.machines[&leader].clock.wall_ms() + DAY_MS;
    let last_stop = open.stops.last_mut().expect("a coach has stops");
    last_stop.arrives_at = Some(Timestamp::from_unix_ms(arrival_ms));
    policy.archive_after_ms = 1;
    let trip = script
        .open_with(0, CommandBody::Manage(Manage::Open(Arc::new(open), policy).into()))
        .await?;
    let other = script.open(0).await?;
    let held = script.execute(&other, hold(1, TTL_DEFAULT_MS)).await?;
    script.resend(&other, &held).await?;
    script.execute(&other, CommandBody::Release(Release { hold: held.id.into() })).await?;
    for node in 1..=nemesis.cluster.world.nodes {
        nemesis.cluster.jump_clock(node, (30 * DAY_MS).cast_signed());
    }
    Steps(nemesis).observe().await;
    // Two snapshots, so that no log entry from before the jump is left.
    for _ in 0..2 {
        script.execute(&other, hold(1, TTL_DEFAULT_MS)).await?;
        write_snapshots(nemesis).await?;
    }
    restart_all(nemesis, Timing::production()).await?;
    script.execute(&other, hold(1, TTL_DEFAULT_MS)).await?;
    script.resend(&other, &held).await?;
    wait_for_stable_leaders(nemesis, None).await?;
    let delete = CommandBody::Manage(Manage::Delete { archive: false, force: true }.into());
    script.execute(&trip, delete).await.map(drop).map_err(|why| format!("archived too soon: {why}"))
}

/// Books on every shard before each of three snapshots, and returns the confirms.
pub(super) async fn book_with_snapshots(
    nemesis: &mut Nemesis,
    script: &mut Script,
) -> Result<Vec<(TripId, Command)>, String> {
    restart_all(nemesis, Timing::production()).await?;
    let mut trips = Vec::new();
    let mut bookings = Vec::new();
    for shard in 0..nemesis.cluster.world.shards {
        trips.push(script.open(shard).await?);
    }
    for _ in 0..3 {
        for trip in &trips {
            let hold = script.execute(trip, hold(1, TTL_DEFAULT_MS)).await?.id.into();
            let booking = script.execute(trip, confirm(hold, LatePolicy::Refuse)).await?;
            bookings.push((trip.clone(), booking));
        }
        write_snapshots(nemesis).await?;
    }
    Ok(bookings)
}

/// Waits until every replica has a snapshot of all that has been acknowledged.
pub(super) async fn write_snapshots(nemesis: &mut Nemesis) -> Result<(), String> {
    let mut steps = Steps(nemesis);
    steps.observe_for(Duration::from_millis(200)).await;
    let indexes = |cluster: &Cluster| {
        let shards = cluster.running.values().flat_map(|process| &process.shards);
        Vec::from_iter(shards.map(|(_, replica)| replica.status()))
    };
    let wanted = indexes(&steps.0.cluster);
    let mut retry_at = Instant::now();
    let has_all = |cluster: &mut Cluster| {
        // A snapshot that is being written makes a replica ignore the request.
        if retry_at <= Instant::now() {
            cluster.write_snapshots();
            retry_at += RESTART_DELAY;
        }
        let mut pairs = indexes(cluster).into_iter().zip(&wanted);
        pairs.all(|(now, before)| now.snapshot_index >= before.applied_index)
    };
    steps.wait("every replica has a new snapshot", has_all).await
}

pub(super) fn kill_all(cluster: &mut Cluster) -> Vec<u64> {
    let nodes = Vec::from_iter(cluster.machines.keys().copied());
    for &node in &nodes {
        cluster.end(node, End::Kill);
    }
    nodes
}

pub(super) async fn restart_and_resend(
    nemesis: &mut Nemesis,
    script: &mut Script,
    bookings: &[(TripId, Command)],
) -> Result<(), String> {
    restart_all(nemesis, Timing::production()).await?;
    for (trip, confirm) in bookings {
        script.resend(trip, confirm).await?;
    }
    Ok(())
}
