//! Waits for single nodes to confirm an effect, and names those that do not, with the cause.

use std::fmt;
use std::time::Duration;

use client_sdk::{Client, Error, pb};
use futures::future::join_all;
use proto::code::meaning;
use serde::Serialize;
use tokio::time::{Instant, sleep, timeout, timeout_at};

use super::escape;
use super::failure::{Exit, Failure};

const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// Time limit for the status call that only adds to a known symptom.
const EXPLAIN_TIMEOUT: Duration = Duration::from_secs(1);

/// What was observed on a node.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct NodeProblem {
    pub(crate) node: u64,
    pub(crate) cause: String,
}

impl NodeProblem {
    /// The problem that a reply to `GetStatus` shows, if any.
    pub(crate) fn of(node: u64, status: &Result<pb::GetStatusResponse, Error>) -> Option<Self> {
        let cause = match status {
            Ok(status) => impairment(status)?,
            Err(error) => cause(error),
        };
        Some(Self { node, cause })
    }

    /// `symptom`, with its reason if the node reports one.
    pub(crate) async fn explained(client: &Client, node: &pb::NodeInfo, symptom: String) -> Self {
        let status = timeout(EXPLAIN_TIMEOUT, client.status(&node.endpoint)).await;
        let reason = status.ok().and_then(Result::ok).as_ref().and_then(impairment);
        let cause = match reason {
            Some(reason) => format!("{symptom}, and {reason}"),
            None => symptom,
        };
        Self { node: node.node_id, cause }
    }
}

impl fmt::Display for NodeProblem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "node {}: {}", self.node, self.cause)
    }
}

/// The topology, with retries, because the SDK allows each node only a moment.
pub(crate) async fn topology(client: &Client) -> Result<pb::GetTopologyResponse, Error> {
    let deadline = Instant::now() + client.options().deadline;
    loop {
        match client.node_topology().await {
            Err(error) if error.is_retryable() && Instant::now() < deadline => {
                sleep(POLL_INTERVAL).await;
            }
            result => return result,
        }
    }
}

/// Asks all nodes concurrently, allowing each one `limit`.
pub(crate) async fn read_all(
    client: &Client,
    nodes: &[pb::NodeInfo],
    limit: Duration,
) -> Vec<NodeProblem> {
    let read = |node: &pb::NodeInfo| {
        let endpoint = node.endpoint.clone();
        let node = node.node_id;
        async move {
            match timeout(limit, client.status(&endpoint)).await {
                Ok(status) => NodeProblem::of(node, &status),
                Err(_) => Some(NodeProblem { node, cause: silence(limit) }),
            }
        }
    };
    join_all(nodes.iter().map(read)).await.into_iter().flatten().collect()
}

/// Why a node that answers cannot keep up with the cluster.
pub(crate) fn impairment(status: &pb::GetStatusResponse) -> Option<String> {
    if let Some(stall) = stall(status) {
        return Some(stall);
    }
    let mut joined = status.replicas.iter().filter(|replica| !replica.catching_up);
    if let Some(replica) = joined.find(|replica| replica.has_live_leader == Some(false)) {
        return Some(format!("it is not in contact with a leader of shard {}", replica.shard));
    }
    let is_cut_off = status.metadata.as_ref().is_some_and(|metadata| metadata.leader == 0);
    is_cut_off.then(|| "it is not in contact with a leader of the metadata group".to_owned())
}

/// Why a node cannot write.
pub(crate) fn stall(status: &pb::GetStatusResponse) -> Option<String> {
    if !status.missing_file.is_empty() {
        return Some(format!("its file {} was deleted", status.missing_file));
    }
    let stalled = status.replicas.iter().find(|replica| !replica.stall.is_empty())?;
    Some(format!("it is stalled, because {}", stalled.stall))
}

/// The cause of a failed call to one node. The error's own text speaks of the whole cluster.
pub(crate) fn cause(error: &Error) -> String {
    match error {
        Error::Unavailable { message }
        | Error::Unknown { message }
        | Error::DeadlineExceeded { message } => message.clone(),
        other => other.to_string(),
    }
}

pub(crate) fn silence(limit: Duration) -> String {
    format!("no answer within {limit:?}")
}

/// Repeats `probe` until it succeeds. After `limit`, returns the last cause.
pub(crate) async fn poll<T, F: Future<Output = Result<T, String>>>(
    limit: Duration,
    mut probe: impl FnMut() -> F,
) -> Result<T, String> {
    let deadline = Instant::now() + limit;
    let mut cause = silence(limit);
    while let Ok(result) = timeout_at(deadline, probe()).await {
        match result {
            Ok(value) => return Ok(value),
            Err(observed) => cause = observed,
        }
        if Instant::now() + POLL_INTERVAL >= deadline {
            break;
        }
        sleep(POLL_INTERVAL).await;
    }
    Err(cause)
}

/// The failure of a command whose effect is missing on some nodes. `outcome` says what is known.
pub(crate) fn failure(outcome: &str, problems: &[NodeProblem]) -> Failure {
    let parts = [outcome.to_owned()].into_iter().chain(problems.iter().map(ToString::to_string));
    Failure::with_exit(Exit::Unavailable, escape::inline(&Vec::from_iter(parts).join("; ")))
        .with_field("code", &meaning(pb::Code::Unavailable).name)
        .with_field("retryable", &true)
        .with_field("nodes", &problems)
}
