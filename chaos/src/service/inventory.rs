//! The cluster of a run: its change feed, its counters and the faults of its nodes.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use client_sdk::ids::{ShardId, TripId};
use client_sdk::pb::{Code, FeedChange};
use client_sdk::{Client, Error, FeedStart, OpenTrip, Options};
use parking_lot::Mutex;
use tokio::time::{sleep, timeout};

use super::command_line::CommandLine;
use super::coverage::Outcomes;
use super::outcome::Outcome;
use super::step::Call;
use crate::real::cluster::Cluster;
use crate::real::{Hardware, Plan, Site, trips};
use crate::shop::wait::{TIMEOUT, until};

/// With one shard, there is one leader to change and one feed to read.
const SHARD: u32 = 0;
/// A slower cluster can make every call of a service time out.
const RESPONSIVE_WITHIN: Duration = Duration::from_secs(1);

/// The nodes are killed when this is dropped.
pub(super) struct Inventory {
    pub(super) cluster: Cluster,
    pub(super) client: Client,
    pub(super) command_line: CommandLine,
    /// A trip that the service does not use.
    probe: TripId,
    /// The next offset of the feed. It is locked during a read.
    offset: tokio::sync::Mutex<u64>,
    /// The changes so far, by trip.
    changes: Mutex<BTreeMap<String, Vec<FeedChange>>>,
    /// The refusals that were read from the counters, which a killed node loses.
    refusals: Mutex<Outcomes>,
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
        let probe = TripId::new("probe")?;
        client.open_trip(OpenTrip::with_wire_layout(&probe, trips::layout(1))).await?;
        Ok(Self {
            cluster,
            client,
            command_line: CommandLine::new(program, dir),
            probe,
            offset: Default::default(),
            changes: Default::default(),
            refusals: Default::default(),
        })
    }

    /// Whether a command that changes nothing is committed promptly.
    pub(super) async fn is_responsive(&self) -> bool {
        let command = self.cluster.faults.expire_now(&self.probe, None);
        matches!(timeout(RESPONSIVE_WITHIN, command).await, Ok(Ok(_)))
    }

    /// Reads the feed to its end.
    pub(super) async fn read_feed(&self) -> Result<()> {
        let mut offset = self.offset.lock().await;
        loop {
            let from = FeedStart::Offset(*offset);
            let batch = self.client.read_feed(ShardId::new(SHARD), from, 0, Duration::ZERO).await?;
            *offset = batch.next_offset;
            for record in batch.changes {
                self.changes.lock().entry(record.trip_id.clone()).or_default().push(record);
            }
            if batch.next_offset >= batch.end_offset {
                return Ok(());
            }
        }
    }

    /// Forgets the changes so far, some of which a restore has lost, and reads the feed anew.
    pub(super) async fn read_feed_again(&self) -> Result<()> {
        let mut offset = self.offset.lock().await;
        *offset = 0;
        self.changes.lock().clear();
        drop(offset);
        self.read_feed().await
    }

    /// A trip's changes up to the last read.
    pub(super) fn known_changes(&self, trip: &TripId) -> Vec<FeedChange> {
        self.changes.lock().get(trip.as_str()).cloned().unwrap_or_default()
    }

    pub(super) async fn changes(&self, trip: &TripId) -> Result<Vec<FeedChange>> {
        self.read_feed().await?;
        Ok(self.known_changes(trip))
    }

    /// The number of holds that were refused with `SEAT_TAKEN`.
    pub(super) async fn collisions(&self) -> Result<u64> {
        Ok(self.count_refusals().await?.remove(&(Call::Hold, Code::SeatTaken)).unwrap_or(0))
    }

    /// Every kind of refusal so far.
    pub(super) async fn refusals(&self) -> Result<Outcomes> {
        let counts = self.count_refusals().await?;
        let mut refusals = self.refusals.lock();
        refusals.extend(counts.into_keys().map(|(call, code)| (call, Outcome::Refused(code))));
        Ok(refusals.clone())
    }

    /// The feed has no refusals, so they are read from the metrics.
    async fn count_refusals(&self) -> Result<BTreeMap<(Call, Code), u64>> {
        let pages = self.on_each_node(async |node| self.client.node_metrics(node).await).await?;
        let mut counts = BTreeMap::new();
        for (key, count) in pages.iter().flat_map(|page| page.lines()).filter_map(refusal_count) {
            *counts.entry(key).or_default() += count;
        }
        Ok(counts)
    }

    pub(super) async fn on_each_node<T>(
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

    /// Waits for a leader other than `old`.
    async fn leader(&self, old: Option<u64>) -> Result<u64> {
        until(async || {
            let leader = self.cluster.leaders().await.remove(&SHARD);
            leader.filter(|id| Some(*id) != old).context("no leader was elected")
        })
        .await
    }

    pub(super) async fn hand_over(&self) -> Result<()> {
        let old = self.leader(None).await?;
        until(async || {
            self.cluster.hand_over(SHARD).await?;
            ensure!(self.leader(None).await? != old, "the leader did not change");
            Ok(())
        })
        .await
    }

    /// Kills the leader, and starts it again once it has a successor.
    pub(super) async fn kill_leader(&self) -> Result<()> {
        self.refusals().await?;
        let old = self.leader(None).await?;
        self.cluster.process(old).await.kill().await?;
        self.leader(Some(old)).await?;
        self.cluster.process(old).await.start()?;
        self.wait_until_led().await
    }

    /// Stops all nodes for a time. Their connections stay open.
    pub(super) async fn pause(&self, time: Duration) -> Result<()> {
        for id in self.cluster.own() {
            self.cluster.process(id).await.pause()?;
        }
        sleep(time).await;
        for id in self.cluster.own() {
            self.cluster.process(id).await.resume()?;
        }
        self.wait_until_led().await
    }

    pub(super) async fn wait_until_led(&self) -> Result<()> {
        until(async || self.cluster.wait_until_led().await.map_err(anyhow::Error::msg)).await
    }
}

/// Parses a line of the metrics, if it counts refusals.
fn refusal_count(line: &str) -> Option<((Call, Code), u64)> {
    let rest = line.strip_prefix(r#"seatgrid_commands_total{command=""#)?;
    let (command, rest) = rest.split_once(r#"",outcome=""#)?;
    let (outcome, count) = rest.split_once(r#""} "#)?;
    let call = Call::ALL.into_iter().find(|call| call.commands().contains(&command))?;
    let code = Code::from_str_name(&format!("CODE_{outcome}"))?;
    let count = count.parse().ok()?;
    (count > 0 && code < Code::Overloaded).then_some(((call, code), count))
}
