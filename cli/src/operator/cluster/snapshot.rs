//! `seatgrid cluster snapshot`.

use std::time::{Duration, Instant};

use client_sdk::{Client, Error, pb};
use futures::future::join_all;
use indicatif::ProgressBar;
use serde_json::json;
use tokio::time::sleep;

use crate::base::failure::Failure;
use crate::base::node_problem;
use crate::base::node_problem::{NodeProblem, poll};
use crate::base::output::progress;
use crate::context::Context;

/// Polling interval for snapshot progress.
const POLL_INTERVAL: Duration = Duration::from_millis(500);

/// Snapshots all nodes concurrently and shows progress.
pub(crate) async fn run(context: &Context, client: &Client) -> Result<(), Failure> {
    let nodes = node_problem::topology(client).await?.nodes;
    let bar = progress(0, "{wide_bar} {pos}/{len} replicas");
    let writers =
        Vec::from_iter(nodes.iter().map(|node| Writer { context, client, node, bar: &bar }));
    let results = join_all(writers.iter().map(Writer::run)).await;
    bar.finish_and_clear();
    let mut replicas = 0;
    let mut problems = Vec::new();
    let mut warnings = Vec::new();
    for (&pb::NodeInfo { node_id: node, .. }, result) in nodes.iter().zip(results) {
        match result {
            Ok(written) => {
                replicas += written.len();
                if written.iter().any(|replica| replica.has_live_leader == Some(false)) {
                    warnings.push(format!(
                        "node {node} is not in contact with a leader, so its snapshots may lack \
                         recent commands"
                    ));
                }
            }
            Err(error) if error.is_retryable() => {
                problems.push(NodeProblem { node, cause: node_problem::cause(&error) });
            }
            Err(error) => return Err(error.into()),
        }
    }
    if !problems.is_empty() {
        let outcome = format!("only {replicas} replicas have written their snapshots");
        return Err(node_problem::failure(&outcome, &problems)
            .hint("run it again once those nodes work, or raise --timeout"));
    }
    warnings.iter().for_each(|warning| context.output.status(&format!("warning: {warning}")));
    let message = format!("snapshots of {replicas} replicas are written");
    context.output.done(&message, &json!({ "replicas": replicas, "warnings": warnings }))
}

/// Writes the snapshots of one node.
struct Writer<'a> {
    context: &'a Context,
    client: &'a Client,
    node: &'a pb::NodeInfo,
    bar: &'a ProgressBar,
}

impl Writer<'_> {
    /// A large snapshot may take longer than `--timeout`, as long as the node shows that it works.
    async fn run(&self) -> Result<Vec<pb::ReplicaStatus>, Error> {
        let before = self.working_replicas().await?;
        self.bar.inc_length(before.len() as u64);
        tokio::select! {
            written = self.write(&before) => written,
            error = self.watch(&before) => Err(error),
        }
    }

    /// Retries an unavailable node until the timeout, because it may still be starting.
    async fn write(&self, before: &[pb::ReplicaStatus]) -> Result<Vec<pb::ReplicaStatus>, Error> {
        let deadline = Instant::now() + self.context.timeout;
        let mut is_first = true;
        loop {
            match self.client.snapshot_now(&self.node.endpoint).await {
                Err(Error::Unavailable { .. }) if Instant::now() + POLL_INTERVAL < deadline => {
                    sleep(POLL_INTERVAL).await;
                }
                // The node also returns when a snapshot ends that it had begun earlier.
                Ok(written) if is_first && covered(before, &written.replicas) < before.len() => {
                    is_first = false;
                }
                result => return result.map(|written| written.replicas),
            }
        }
    }

    /// Shows the progress, and returns once the node has stopped working.
    async fn watch(&self, before: &[pb::ReplicaStatus]) -> Error {
        let mut shown = 0;
        loop {
            sleep(POLL_INTERVAL).await;
            let done = match self.working_replicas().await {
                Ok(now) => covered(before, &now).max(shown),
                Err(error) => return error,
            };
            self.bar.inc((done - shown) as u64);
            shown = done;
        }
    }

    /// Waits until the node answers and is not stalled.
    async fn working_replicas(&self) -> Result<Vec<pb::ReplicaStatus>, Error> {
        let read = || async {
            match self.client.status(&self.node.endpoint).await {
                Ok(status) => node_problem::stall(&status).map_or(Ok(Ok(status.replicas)), Err),
                Err(error) if error.is_retryable() => Err(node_problem::cause(&error)),
                Err(error) => Ok(Err(error)),
            }
        };
        poll(self.context.timeout, read).await.map_err(|message| Error::Unavailable { message })?
    }
}

/// The replicas of `before` whose snapshot now has all that they had applied.
fn covered(before: &[pb::ReplicaStatus], now: &[pb::ReplicaStatus]) -> usize {
    let is_covered = |old: &&pb::ReplicaStatus| {
        now.iter().any(|new| new.shard == old.shard && new.snapshot_index >= old.applied_index)
    };
    before.iter().filter(is_covered).count()
}
