//! The client of a scenario. It uses trips of its own, so buyers never take its places.

use std::sync::Arc;
use std::time::Duration;

use actors::ids::{BuyerId, HoldId, TripId};
use actors::seat_map::{Command, CommandBody, Confirm, HoldQuantity, LatePolicy, Span, ZoneRef};
use tokio::time::{Instant, sleep};

use crate::devices::rng::SeededRng;
use crate::oracle::Called;
use crate::trips::{coach, trip_id};
use crate::workload::{Acknowledged, Client, start_service};
use crate::world::World;

/// Above the trip numbers of any plan. Its coach has no per-buyer limit.
const FIRST_TRIP: u64 = 1_000;

/// Time allowed for a healthy replica to serve a session read.
const READ_WITHIN: Duration = Duration::from_secs(30);

const READ_INTERVAL: Duration = Duration::from_millis(20);

pub(super) struct Script {
    /// Sends each request once.
    pub(super) client: Client,
    /// Marks each request as a retry, so that refusals reach the log too.
    resender: Client,
    opened: Vec<TripId>,
}

impl Script {
    pub(super) fn new(world: &World, mut rng: SeededRng) -> Self {
        let service = start_service(world, rng.fork("service"));
        let client = Client::new(Arc::clone(&service), world.clone(), rng.fork("client"), 0);
        let resender = Client::new(service, world.clone(), rng.fork("resender"), 1_000);
        Self { client, resender, opened: Vec::new() }
    }

    /// Opens a new trip on `shard`.
    pub(super) async fn open(&mut self, shard: u32) -> Result<TripId, String> {
        self.open_with(shard, CommandBody::Open(Arc::new(coach(FIRST_TRIP)))).await
    }

    /// Like [`Script::open`], with another definition.
    pub(super) async fn open_with(
        &mut self,
        shard: u32,
        open: CommandBody,
    ) -> Result<TripId, String> {
        let trip = (FIRST_TRIP..u64::MAX)
            .map(trip_id)
            .find(|trip| self.client.shard(trip).get() == shard && !self.opened.contains(trip));
        let trip = trip.expect("trip ids hash to every shard");
        self.opened.push(trip.clone());
        self.execute(&trip, open).await?;
        Ok(trip)
    }

    /// Gives `body` a new id.
    pub(super) fn command(&mut self, body: CommandBody) -> Command {
        Command { id: self.client.new_id(), body }
    }

    /// Sends a command that must succeed, and returns it for retries.
    pub(super) async fn execute(
        &mut self,
        trip: &TripId,
        body: CommandBody,
    ) -> Result<Command, String> {
        let command = self.command(body);
        match self.client.call_with(trip, command.clone()).await {
            Called::Decided(Ok(_)) => Ok(command),
            called => Err(format!("{} on trip {trip} failed: {called:?}", command.id)),
        }
    }

    /// Sends a command that must succeed, and returns it for session reads.
    pub(super) async fn execute_for_position(
        &mut self,
        trip: &TripId,
        body: CommandBody,
    ) -> Result<Acknowledged, String> {
        let command = self.client.call_for_position(trip, body).await;
        command.ok_or_else(|| format!("a command on trip {trip} failed"))
    }

    /// Repeats a session read on each node until it is served. `session_reads` checks the answers.
    pub(super) async fn read_on_all(
        &self,
        nodes: u64,
        command: &Acknowledged,
    ) -> Result<(), String> {
        let deadline = Instant::now() + READ_WITHIN;
        for node in 1..=nodes {
            while self.client.session_read(node, command).await.is_none() {
                if Instant::now() >= deadline {
                    return Err(format!("node {node} serves no session read of {command:?}"));
                }
                sleep(READ_INTERVAL).await;
            }
        }
        Ok(())
    }

    /// Sends a command as a retry. The invariants check its outcome.
    pub(super) async fn resend(&mut self, trip: &TripId, command: &Command) -> Result<(), String> {
        match self.resender.call_with(trip, command.clone()).await {
            Called::Decided(_) => Ok(()),
            called => Err(format!("{} on trip {trip} was not answered: {called:?}", command.id)),
        }
    }
}

/// A hold of standing places.
pub(super) fn hold(quantity: u32, ttl_ms: u64) -> CommandBody {
    let buyer = BuyerId::default();
    let zone = ZoneRef::Name("standing".into());
    CommandBody::HoldQuantity(HoldQuantity { buyer, zone, quantity, legs: Span::Whole, ttl_ms })
}

pub(super) fn confirm(hold: HoldId, late: LatePolicy) -> CommandBody {
    CommandBody::Confirm(Confirm { hold, fence: None, late: Some(late) })
}
