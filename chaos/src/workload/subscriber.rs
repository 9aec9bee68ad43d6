//! A buyer that watches a trip and reconnects to different replicas.

use std::time::Duration;

use actors::ids::TripId;
use tokio::time::Instant;

use super::buyer::Buyer;
use super::call::Client;
use crate::devices::network::Arrival;

/// Maximum consecutive streams per visit.
const STREAMS: u64 = 4;

/// Maximum duration of a stream.
const STREAM_MS: u64 = 8_000;

impl Buyer {
    /// Watches a trip over several streams, each resuming at the last version received.
    pub(super) async fn subscribe(&mut self, trip: &TripId) {
        let mut has = None;
        for _ in 0..self.client.rng().between(1, STREAMS) {
            has = self.client.follow(trip, has).await.or(has);
            self.pause(300).await;
        }
    }
}

impl Client {
    /// Watches from version `has` until the stream breaks or times out. Returns the last version.
    async fn follow(&mut self, trip: &TripId, mut has: Option<u64>) -> Option<u64> {
        let shard = self.shard(trip);
        let node = self.leader_or_any(shard);
        let until = Instant::now() + Duration::from_millis(self.rng().between(0, STREAM_MS));
        let world = self.world().clone();
        let (life, shown) = world.connect(node).await?;
        let handle = shown.shards[shard.get() as usize].clone();
        let opened = tokio::time::timeout_at(until, handle.watch(trip.clone(), has)).await;
        let mut events = opened.ok()?.ok()?;
        let mut last = Arrival::first();
        while let Ok(Some(event)) = tokio::time::timeout_at(until, events.recv()).await {
            let Some(arrived) = world.deliver(node, &life, last).await else { break };
            last = arrived;
            has = Some(world.oracle.watched(shard, trip, has, &event));
        }
        has
    }
}
