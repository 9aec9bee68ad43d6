//! Finds one index per shard at which no command for a bundle is half done.
//!
//! All nodes finish the bundles that they coordinate and begin no others. Each leader then appends
//! an audit entry. No node resumes before all have done so, so a step before one of these entries
//! cannot depend on a step after another.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::future::join_all;
use futures::{StreamExt as _, TryStreamExt as _, stream};
use proto::ids::ShardId;
use proto::pb::{self, CutStep, Problem};
use tokio::time::{sleep, timeout};
use tracing::info;

use super::service::{AUDIT_TIMEOUT, unavailable};
use crate::audit::results;
use crate::bundle::pause::{BundlePause, MAX_PAUSE};
use crate::metadata::Metadata;
use crate::peers::Peers;
use crate::shards::ShardTable;

const ATTEMPTS: u32 = 5;

/// Audit results that are fetched at once.
const CONCURRENT_RESULTS: usize = 32;

/// By shard, its leader and the index of its audit entry.
type Marks = BTreeMap<u32, (u64, u64)>;

/// What taking a cut uses.
pub(crate) struct CutTaker {
    pub(crate) shards: ShardTable,
    pub(crate) metadata: Metadata,
    pub(crate) peers: Arc<Peers>,
    pub(crate) pause: Arc<BundlePause>,
}

pub(super) async fn take(taker: &CutTaker) -> Result<pb::TakeCutResponse, Problem> {
    let mut attempts = 1;
    let (marks, metadata) = loop {
        match attempt(taker).await {
            Err(why) if attempts < ATTEMPTS => {
                info!(why = why.message, "repeating the cut of a backup");
            }
            result => break result?,
        }
        attempts += 1;
        // Lets bundles run, and separates two backups that compete.
        sleep(Duration::from_millis(rand::random_range(1_000..3_000))).await;
    };
    let header = |(shard, (leader, last_index))| async move {
        let shard = ShardId::new(shard);
        let audit = results::wait_for(&taker.shards, &taker.peers, leader, shard, last_index).await;
        let pb::GetAuditResponse { digest, trips, fenced_trips, skipped_digest, .. } =
            audit.ok_or_else(|| unavailable(format!("node {leader} does not respond")))?;
        Ok::<_, Problem>(pb::ExportHeader {
            snapshot_index: 0,
            last_index,
            digest,
            trips,
            fenced_trips,
            skipped_digest,
        })
    };
    let shards = stream::iter(marks).map(header).buffered(CONCURRENT_RESULTS).try_collect();
    let shards = timeout(AUDIT_TIMEOUT, shards).await;
    let shards = shards.map_err(|_| unavailable("the audit timed out"))??;
    Ok(pb::TakeCutResponse { shards, metadata })
}

async fn attempt(taker: &CutTaker) -> Result<(Marks, Bytes), Problem> {
    let leaderless = |shard| unavailable(format!("shard {shard} has no stable leader"));
    // A pause that cannot succeed would only delay bundles.
    if let Some(shard) = taker.shards.ids().find(|&id| taker.shards.live_leader(id).is_none()) {
        return Err(leaderless(shard));
    }
    taker.metadata.catch_up().await?;
    let nodes = taker.shards.routing().endpoints.keys().copied().collect();
    let mut cut = Cut { taker, id: rand::random(), nodes };
    for (id, result) in cut.step(CutStep::Unspecified).await {
        if result.is_err() {
            cut.nodes.retain(|&other| other != id);
        }
    }
    let paused = async {
        for step in [CutStep::Pause, CutStep::Mark] {
            cut.step(step).await.into_iter().try_for_each(|(_, result)| result.map(drop))?;
        }
        taker.metadata.catch_up().await?;
        Ok::<_, Problem>(taker.metadata.export())
    };
    let metadata = paused.await;
    let resumed = cut.step(CutStep::Resume).await;
    let metadata = metadata?;
    let mut marks = Marks::new();
    for (leader, result) in resumed {
        marks.extend(result?.marks.iter().map(|mark| (mark.shard, (leader, mark.index))));
    }
    match taker.shards.ids().find(|shard| !marks.contains_key(&shard.get())) {
        Some(shard) => Err(leaderless(shard)),
        None => Ok((marks, metadata)),
    }
}

/// One attempt.
struct Cut<'a> {
    taker: &'a CutTaker,
    id: u64,
    /// The nodes that are up.
    nodes: Vec<u64>,
}

impl Cut<'_> {
    async fn step(&self, step: CutStep) -> Vec<(u64, Result<pb::StepCutResponse, Problem>)> {
        let request = pb::StepCutRequest { id: self.id, step: step.into() };
        let call = |id: u64| async move { (id, self.call(id, request).await) };
        join_all(self.nodes.clone().into_iter().map(call)).await
    }

    async fn call(
        &self,
        id: u64,
        request: pb::StepCutRequest,
    ) -> Result<pb::StepCutResponse, Problem> {
        if id == self.taker.shards.node() {
            return self.taker.pause.step_cut(request).await;
        }
        let silent = || unavailable(format!("node {id} did not respond within {MAX_PAUSE:?}"));
        let mut client = self.taker.peers.client(id).ok_or_else(silent)?.parts();
        match timeout(MAX_PAUSE, client.step_cut(request)).await.map_err(|_| silent())? {
            Ok(response) => Ok(response.into_inner()),
            Err(status) => Err(unavailable(format!("node {id}: {}", status.message()))),
        }
    }
}
