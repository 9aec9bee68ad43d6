//! The cluster of a run: its trips, its change feed and its faults.

use std::path::Path;
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use client_sdk::ids::{ShardId, TripId};
use client_sdk::pb::order_fault_request::Effect;
use client_sdk::pb::{self, ChangeKind, FeedChange};
use client_sdk::{Block, Client, Error, FeedStart, OpenTrip, Options, UpdateTrip};
use parking_lot::Mutex;

use super::phase::{Call, Gate};
use crate::real::cluster::Cluster;
use crate::real::{Hardware, Plan, Site, trips};
use crate::shop::wait::{TIMEOUT, until};

/// With one shard, there is one leader to change and one feed to read.
const SHARD: u32 = 0;
const SEATS: u64 = 40;
/// A seat of every new trip.
pub(super) const SEAT: &str = "1";
/// The longest fault that a node accepts. Each gate is ended explicitly.
const GATE_MS: u64 = 600_000;

/// The nodes are killed when this is dropped.
pub(super) struct Inventory {
    pub(super) cluster: Cluster,
    client: Client,
    feed: Mutex<(u64, Vec<FeedChange>)>,
}

impl Inventory {
    pub(super) async fn start(program: &Path, dir: &Path) -> Result<Self> {
        let text = "proves = 'service'\nduration_s = 2\ncluster.shards = 1\n\
                    step = [{ at_ms = 1000, fault = 'kill' }]";
        let plan = Plan::parse(Path::new("service"), text)?;
        let site = Site::Own { program: program.to_owned(), other: None };
        let cluster = Cluster::start_on(&plan, Hardware::with_long_timeouts(), &site, dir).await?;
        let options = Options::default().deadline(TIMEOUT);
        let client = Client::connect(cluster.endpoints(), options).await?;
        Ok(Self { cluster, client, feed: Mutex::default() })
    }

    pub(super) async fn open(&self, trip: &TripId) -> Result<()> {
        self.client.open_trip(OpenTrip::with_wire_layout(trip, trips::layout(SEATS))).await?;
        Ok(())
    }

    /// All changes so far.
    pub(super) async fn feed(&self) -> Result<Vec<FeedChange>> {
        loop {
            let from = FeedStart::Offset(self.feed.lock().0);
            let batch = self.client.read_feed(ShardId::new(SHARD), from, 0, Duration::ZERO).await?;
            let mut feed = self.feed.lock();
            feed.0 = batch.next_offset;
            feed.1.extend(batch.changes);
            if batch.next_offset >= batch.end_offset {
                return Ok(feed.1.clone());
            }
        }
    }

    /// The seats of a trip's changes of one kind.
    pub(super) async fn seats(&self, trip: &TripId, kind: ChangeKind) -> Result<Vec<String>> {
        let is_wanted = |it: &FeedChange| {
            it.trip_id == trip.as_str() && it.change.as_ref().is_some_and(|it| it.kind() == kind)
        };
        Ok(self.feed().await?.into_iter().filter(is_wanted).flat_map(|it| it.seat_names).collect())
    }

    /// Injects an API fault on every node, so that it survives a change of leader.
    pub(super) async fn close_gate(
        &self,
        trip: &TripId,
        (gate, call): (Gate, Call),
        delay: Duration,
    ) -> Result<()> {
        let effect = match gate {
            Gate::Lose => Effect::LoseAnswers(pb::LoseAnswers {}),
            Gate::Delay => Effect::DelayAnswers(pb::DelayAnswers { ms: delay.as_millis() as u64 }),
            Gate::Overload => Effect::RefuseOverloaded(pb::RefuseOverloaded {}),
        };
        for command in call.commands() {
            let (trip_id, command) = (trip.to_string(), (*command).to_owned());
            let scope = Some(pb::FaultScope { trip_id, command, ..Default::default() });
            let order = pb::OrderFaultRequest { scope, effect: Some(effect), for_ms: GATE_MS };
            self.on_each_node(async |node| self.cluster.faults.order(node, order.clone()).await)
                .await?;
        }
        Ok(())
    }

    /// Whether a command has met the gate.
    pub(super) async fn is_gate_met(&self) -> Result<bool> {
        let lists = self.on_each_node(async |node| self.cluster.faults.list(node).await).await?;
        Ok(lists.iter().flat_map(|list| &list.faults).any(|fault| fault.met > 0))
    }

    pub(super) async fn open_gate(&self) -> Result<()> {
        self.on_each_node(async |node| self.cluster.faults.end(node, None).await).await.map(drop)
    }

    /// The number of holds that were refused with `SEAT_TAKEN`. The feed has no refusals.
    pub(super) async fn collisions(&self) -> Result<u64> {
        let pages = self.on_each_node(async |node| self.client.node_metrics(node).await).await?;
        let counter = r#"seatgrid_commands_total{command="hold",outcome="SEAT_TAKEN"} "#;
        let lines = pages.iter().flat_map(|page| page.lines());
        Ok(lines.filter_map(|line| line.strip_prefix(counter)?.parse::<u64>().ok()).sum())
    }

    async fn on_each_node<T>(
        &self,
        call: impl AsyncFn(&str) -> Result<T, Error>,
    ) -> Result<Vec<T>> {
        let mut results = Vec::new();
        for id in self.cluster.ids() {
            let result = until(async || Ok(call(self.cluster.direct(id)).await?)).await;
            results.push(result.with_context(|| format!("node {id} does not answer"))?);
        }
        Ok(results)
    }

    /// Expires the trip's holds and blocks their seats against a late confirm. Returns whether
    /// there was a hold.
    pub(super) async fn expire(&self, trip: &TripId) -> Result<bool> {
        until(async || Ok(self.cluster.faults.expire_now(trip, None).await?)).await?;
        let seats = self.seats(trip, ChangeKind::Expired).await?;
        for seat in &seats {
            match self.client.block(Block::seats(trip, [seat]).reason("another buyer")).await {
                // The service has held the seat again.
                Ok(_) | Err(Error::Refused(_)) => {}
                Err(error) => return Err(error.into()),
            }
        }
        Ok(!seats.is_empty())
    }

    /// Moves the trip to a vehicle with other seat names. Returns whether a party was reseated.
    pub(super) async fn swap_vehicle(&self, trip: &TripId) -> Result<bool> {
        let mut layout = trips::layout(SEATS);
        let places = layout.rows.iter_mut().flat_map(|row| &mut row.places);
        places.for_each(|place| place.seat.insert(0, 'B'));
        let update = pb::TripUpdate { layout: Some(layout), ..Default::default() };
        Ok(self.client.update_trip(UpdateTrip::new(trip, update)).await?.moved > 0)
    }

    /// Waits for a leader other than `old`.
    pub(super) async fn leader(&self, old: Option<u64>) -> Result<u64> {
        until(async || {
            let leader = self.cluster.leaders().await.remove(&SHARD);
            leader.filter(|id| Some(*id) != old).context("no leader was elected")
        })
        .await
    }

    pub(super) async fn hand_over(&self, old: u64) -> Result<()> {
        until(async || {
            self.cluster.hand_over(SHARD).await?;
            ensure!(self.leader(None).await? != old, "the leader did not change");
            Ok(())
        })
        .await
    }

    /// Kills a leader, and starts it again once it has a successor.
    pub(super) async fn kill_leader(&self, old: u64) -> Result<()> {
        self.cluster.process(old).await.kill().await?;
        self.leader(Some(old)).await?;
        self.cluster.process(old).await.start()?;
        until(async || self.cluster.wait_until_led().await.map_err(anyhow::Error::msg)).await
    }
}
