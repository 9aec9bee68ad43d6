//! Completes the commands whose coordinator has stopped.

use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt as _;
use futures::stream::FuturesUnordered;
use tokio::time::{MissedTickBehavior, interval};
use tracing::{debug, info};

use super::coordinator::{self, Trips};
use super::pause::BundlePause;
use super::stuck::{PartId, StuckParts};
use crate::shards::ShardTable;
use crate::telemetry::traffic::Traffic;

const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// Maximum parts that are being recovered at once.
const MAX_RUNNING: usize = 64;

/// Maximum parts that wait for their turn. A part that is dropped is reported again.
const MAX_WAITING: usize = 4_096;

/// What the recovery reads and reports to.
pub(crate) struct Recovery {
    pub(crate) shards: ShardTable,
    pub(crate) pause: Arc<BundlePause>,
    pub(crate) stuck_parts: Arc<StuckParts>,
    pub(crate) traffic: Arc<Traffic>,
}

/// Recovers the stalled parts of the shards that this node leads.
pub(crate) async fn run(recovery: Recovery, trips: impl Trips) {
    let mut polls = interval(POLL_INTERVAL);
    polls.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let mut waiting = VecDeque::new();
    let mut running = FuturesUnordered::new();
    // The parts that are waiting or running.
    let mut known = BTreeSet::<PartId>::new();
    loop {
        tokio::select! {
            _ = polls.tick() => {
                recovery.stuck_parts.forget_old(&known);
                let shards = recovery.shards.local();
                for part in shards.iter().flat_map(|shard| shard.handle.take_stalled_parts()) {
                    if waiting.len() < MAX_WAITING && known.insert(part.clone()) {
                        waiting.push_back(part);
                    }
                }
            }
            Some(part) = running.next() => {
                known.remove(&part);
            }
        }
        while running.len() < MAX_RUNNING
            && let Some(part) = waiting.pop_front()
        {
            running.push(recover(&recovery, &trips, part));
        }
    }
}

async fn recover(recovery: &Recovery, trips: &impl Trips, part: PartId) -> PartId {
    let (trip, bundle) = &part;
    let _running = recovery.pause.coordinators.read().await;
    let result = coordinator::recover(trips, trip, *bundle).await;
    recovery.stuck_parts.record(&part, result.as_ref().err());
    match result {
        Ok(true) => {
            recovery.traffic.recovered_bundle();
            info!(%trip, %bundle, "settled the interrupted command of a bundle");
        }
        Ok(false) => {}
        Err(why) => debug!(%trip, %bundle, why = why.sentence(), "cannot recover a bundle yet"),
    }
    part
}
