//! Stops the coordinator of a bundle after each of its steps, and kills a leader each time.

use std::sync::Arc;

use actors::ids::{BuyerId, TripId};
use actors::seat_map::{CommandBody, Hold, Seats, Span};
use futures::future::join;

use super::restart;
use super::script::Script;
use super::steps::Steps;
use crate::sim::cluster::Cluster;
use crate::sim::nemesis::Nemesis;
use crate::trips::{PRICED_PREFIX, coach};
use crate::workload::Client;
use crate::workload::inventory::{BundleRequest, Coordinator, best};

const PARTS: u64 = 3;

/// A confirm reads the lead part, pins each part, commits, and confirms each part.
const CONFIRM_CALLS: u64 = 2 * PARTS + 2;

pub(super) async fn run(nemesis: &mut Nemesis, mut script: Script) -> Result<(), String> {
    let nodes = nemesis.cluster.world.nodes;
    let shards = nemesis.cluster.world.shards;
    let timing = nemesis.cluster.machines[&1].timing;
    restart(nemesis, &Vec::from_iter(1..=nodes), timing).await?;
    wait_for_leaders(nemesis).await?;
    let trips = open_trips(&mut script, shards).await?;
    let client = &mut script.client;
    race_for_a_seat(client, trips.clone()).await?;
    let hold = CommandBody::HoldBest(best(BuyerId::default(), 1, Span::Whole, 0));
    for round in 0..2 * CONFIRM_CALLS {
        // The client either releases the bundle afterwards, or is gone as well.
        let calls = round / 2;
        let releases = round % 2 == 0;
        let request = BundleRequest::new(client, &trips, &hold);
        let lead = request.lead_trip();
        let id = request.id;
        Coordinator::new(client).stopping_after(round % PARTS).hold(&request, false).await;
        if Coordinator::new(client).hold(&request, true).await != Some(true) {
            return Err(format!("the retry of bundle {id} did not get free seats"));
        }
        Coordinator::new(client).stopping_after(calls).confirm(lead, id, None).await;
        let shard = client.shard(&trips[(round % PARTS) as usize]).get() as usize;
        let leader = nemesis.cluster.leader(shard);
        restart(nemesis, leader.as_slice(), timing).await?;
        if releases {
            Coordinator::new(client).release(lead, id).await;
        }
        wait_for_leaders(nemesis).await?;
    }
    Ok(())
}

async fn wait_for_leaders(nemesis: &mut Nemesis) -> Result<(), String> {
    let shards = nemesis.cluster.world.shards as usize;
    let leads = |cluster: &mut Cluster| (0..shards).all(|shard| cluster.leader(shard).is_some());
    Steps(nemesis).wait("every shard has a leader", leads).await
}

/// Opens one trip for each part, on different shards if there are enough.
async fn open_trips(script: &mut Script, shards: u32) -> Result<Vec<TripId>, String> {
    let mut trips = Vec::new();
    let mut number = 0;
    while trips.len() < PARTS as usize {
        number += 1;
        let trip =
            TripId::new(&format!("{PRICED_PREFIX}step-{number}")).map_err(|why| why.to_string())?;
        if script.client.shard(&trip).get() == trips.len() as u32 % shards {
            script.execute(&trip, CommandBody::Open(Arc::new(coach(1)))).await?;
            trips.push(trip);
        }
    }
    Ok(trips)
}

/// Of two bundles that want the same seat in opposite trip order, exactly one is held.
async fn race_for_a_seat(client: &mut Client, mut trips: Vec<TripId>) -> Result<(), String> {
    let seats = Seats::Names(["1A".into()].into_iter().collect());
    let hold = Hold { buyer: BuyerId::default(), seats, legs: Span::Whole, ttl_ms: 0 };
    let hold = CommandBody::Hold(hold);
    let one = BundleRequest::new(client, &trips, &hold);
    trips.reverse();
    let other = BundleRequest::new(client, &trips, &hold);
    let first = Coordinator::new(client);
    let second = Coordinator::new(client);
    match join(first.hold(&one, false), second.hold(&other, false)).await {
        (Some(first), Some(second)) if first != second => Ok(()),
        results => Err(format!("two bundles for one seat returned {results:?}")),
    }
}
