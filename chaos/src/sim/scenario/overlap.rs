//! Calls with several open attempts. A refused call must never run, which `refused_calls` checks,
//! and a granted hold must not run twice.

use std::time::Duration;

use actors::ids::TripId;
use actors::seat_map::limits::MIN_TTL_MS;
use actors::seat_map::{Cancel, Command, CommandBody, LatePolicy, Part, Release, derived_id};
use tokio::time::{Instant, sleep};

use super::restart_all;
use super::script::{Script, confirm, hold};
use crate::devices::network::CLIENTS;
use crate::oracle::Called;
use crate::sim::nemesis::Nemesis;
use crate::trips::STANDING_PLACES;
use crate::world::World;
use crate::world::timing::Timing;

/// The delay of a first attempt. It makes the attempt overdue.
const FIRST_DELAY_MS: u64 = 400;

/// The delay of the attempts that follow it.
const LATER_DELAY_MS: u64 = 1_500;

/// The delay of a first attempt that the later ones overtake.
const OVERTAKEN_DELAY_MS: u64 = 3_000;

/// Outlasts all attempts.
const TTL_MS: u64 = 10_000;

const HALF: u32 = STANDING_PLACES / 2;

pub(super) async fn run(nemesis: &mut Nemesis, mut script: Script) -> Result<(), String> {
    restart_all(nemesis, Timing::production()).await?;
    holds(nemesis, &mut script).await?;
    commands_without_ids(nemesis, &mut script).await
}

/// The later attempt arrives after the reply to the first.
async fn holds(nemesis: &mut Nemesis, script: &mut Script) -> Result<(), String> {
    let world = nemesis.cluster.world.clone();
    let late = Duration::from_millis(2 * LATER_DELAY_MS);

    // The first attempt finds the zone full, and the second finds free places.
    let trip = script.open(0).await?;
    script.execute(&trip, hold(HALF, TTL_MS)).await?;
    let rest = script.execute(&trip, hold(HALF, TTL_MS)).await?.id.into();
    let call = call_with_overlap(&world, script, &trip).await;
    script.execute(&trip, CommandBody::Release(Release { hold: rest })).await?;
    call.await.map_err(|error| error.to_string())?;
    nemesis.work_until(Instant::now() + late).await;

    // Both attempts find free places. The last hold fits unless the command has run twice.
    let trip = script.open(0).await?;
    call_with_overlap(&world, script, &trip).await.await.map_err(|error| error.to_string())?;
    nemesis.work_until(Instant::now() + late).await;
    let last = script.execute(&trip, hold(HALF, TTL_MS)).await;
    last.map(drop).map_err(|why| format!("a hold has run twice: {why}"))
}

/// A node does not store the refusals of these commands, so their first attempts can still run.
async fn commands_without_ids(nemesis: &mut Nemesis, script: &mut Script) -> Result<(), String> {
    let trip = script.open(0).await?;
    let cancel = |hold| CommandBody::Cancel(Cancel { hold, part: Part::All });

    // A cancel finds only a hold, which is then confirmed.
    let held = script.execute(&trip, hold(1, TTL_MS)).await?.id.into();
    let change = script.command(confirm(held, LatePolicy::Refuse));
    overtake(nemesis, script, &trip, cancel(held), change).await?;

    // A cancel finds an expired hold, which a late confirm then turns into a booking.
    let expired = script.execute(&trip, hold(1, MIN_TTL_MS)).await?.id.into();
    nemesis.work_until(Instant::now() + Duration::from_millis(2 * MIN_TTL_MS)).await;
    let change = script.command(confirm(expired, LatePolicy::Reacquire));
    overtake(nemesis, script, &trip, cancel(expired), change).await?;

    // A confirm and a release find no hold, which is then granted.
    let change = script.command(hold(1, TTL_MS));
    let body = confirm(change.id.into(), LatePolicy::Refuse);
    overtake(nemesis, script, &trip, body, change).await?;
    let change = script.command(hold(1, TTL_MS));
    let body = CommandBody::Release(Release { hold: change.id.into() });
    overtake(nemesis, script, &trip, body, change).await
}

/// Sends `body` without an id, and delays its first attempt. The later attempts are refused.
/// Another client then sends `change`, which lets the first attempt succeed.
async fn overtake(
    nemesis: &mut Nemesis,
    script: &mut Script,
    trip: &TripId,
    body: CommandBody,
    change: Command,
) -> Result<(), String> {
    let world = nemesis.cluster.world.clone();
    let id = derived_id::of(&body).ok_or("the command has no derived id")?;
    let mut client = script.client.fork();
    let own_trip = trip.clone();
    delay_requests(&world, OVERTAKEN_DELAY_MS);
    let call = tokio::spawn(async move { client.call_with(&own_trip, Command { id, body }).await });
    sleep(Duration::from_millis(1)).await;
    delay_requests(&world, 0);

    nemesis.work_until(Instant::now() + Duration::from_millis(OVERTAKEN_DELAY_MS / 2)).await;
    let changed = script.client.call_with(trip, change).await;
    nemesis.work_until(Instant::now() + Duration::from_millis(OVERTAKEN_DELAY_MS)).await;
    match (changed, call.await.map_err(|error| error.to_string())?) {
        (Called::Decided(Ok(_)), Called::Decided(Ok(_))) => Ok(()),
        (changed, called) => Err(format!("{id} ended with {called:?} after {changed:?}")),
    }
}

fn delay_requests(world: &World, ms: u64) {
    (1..=world.nodes).for_each(|node| world.network.clog(CLIENTS, node, ms));
}

/// Starts a hold of half the places. Returns when only its first attempt has been answered.
async fn call_with_overlap(
    world: &World,
    script: &mut Script,
    trip: &TripId,
) -> tokio::task::JoinHandle<()> {
    let mut client = script.client.fork();
    let trip = trip.clone();
    delay_requests(world, FIRST_DELAY_MS);
    let call = tokio::spawn(async move { drop(client.call(&trip, hold(HALF, TTL_MS)).await) });
    sleep(Duration::from_millis(1)).await;
    delay_requests(world, LATER_DELAY_MS);
    sleep(Duration::from_millis(FIRST_DELAY_MS + 100)).await;
    delay_requests(world, 0);
    call
}
