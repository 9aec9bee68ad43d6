//! The background task that refreshes the topology.

use std::collections::HashSet;
use std::sync::{Arc, Weak};
use std::time::Duration;

use futures::StreamExt as _;
use futures::stream::FuturesUnordered;
use proto::pb::cluster_client::ClusterClient;
use proto::pb::{GetTopologyRequest, GetTopologyResponse, Problem};

use crate::error::Error;
use crate::retry::Shared;
use crate::retry::attempt::is_access_denied;
use crate::topology::member::Member;
use crate::topology::node::{Node, address};

/// Minimum time between refreshes, so that a burst of failures triggers only one.
const MIN_INTERVAL: Duration = Duration::from_millis(50);

/// Timeout for one node's response.
const TIMEOUT: Duration = Duration::from_millis(500);

/// Refreshes the topology periodically and on demand, until the last client is dropped.
pub async fn keep_fresh<N: Member>(shared: Weak<Shared<N>>) {
    loop {
        let Some(pause) = shared.upgrade().map(|shared| shared.options.topology_refresh) else {
            return;
        };
        tokio::time::sleep(MIN_INTERVAL).await;
        // Wake every second to check whether the client has been dropped.
        let asked = async {
            let mut waited = MIN_INTERVAL;
            while waited < pause {
                let Some(strong) = shared.upgrade() else { return };
                let step = Duration::from_secs(1);
                if tokio::time::timeout(step, strong.topology.stale.notified()).await.is_ok() {
                    return;
                }
                waited += step;
            }
        };
        asked.await;
        let Some(shared) = shared.upgrade() else { return };
        if let Err(error) = read(&shared).await {
            tracing::debug!(%error, "topology refresh failed");
        }
    }
}

/// Queries all nodes concurrently and merges their views. Fails if none responds.
pub async fn read<N: Member>(shared: &Arc<Shared<N>>) -> Result<(), Error> {
    let ask = |node: Arc<N>| async move { (node.view().await, node) };
    let mut answers: FuturesUnordered<_> = shared.topology.sources().into_iter().map(ask).collect();
    let mut outcome = Err(Error::Unavailable { message: "no node responded".into() });
    let (mut responded, mut silent, mut listed) = (Vec::new(), Vec::new(), HashSet::new());
    while let Some((answer, node)) = answers.next().await {
        match answer.and_then(|view| shared.topology.merge(&view).map(|()| view)) {
            Ok(view) => {
                listed.extend(view.nodes.iter().map(|node| address(&node.endpoint).to_owned()));
                responded.push(node);
                outcome = Ok(());
            }
            Err(error) => {
                silent.push(node);
                // A rejected credential says more than an unreachable node.
                if !matches!(outcome, Ok(()) | Err(Error::Invalid(_))) {
                    outcome = Err(error);
                }
            }
        }
    }
    shared.topology.prune(&responded, &silent, &listed);
    outcome
}

/// Fetches one node's view of the topology.
pub(crate) async fn fetch(node: &Node) -> Result<GetTopologyResponse, Error> {
    let mut cluster = ClusterClient::new(node.channel.clone());
    let call = cluster.get_topology(GetTopologyRequest {});
    match tokio::time::timeout(TIMEOUT, call).await {
        Ok(Ok(view)) => Ok(view.into_inner()),
        Ok(Err(status)) if is_access_denied(&status) => Err(Problem::from_status(&status).into()),
        Ok(Err(status)) => Err(Error::Unavailable {
            message: format!("{} is unreachable: {}", node.endpoint, describe(&status)),
        }),
        Err(_) => Err(Error::Unavailable { message: format!("{} timed out", node.endpoint) }),
    }
}

/// The root cause of a transport error. The outer errors are too generic to be useful.
fn describe(status: &tonic::Status) -> String {
    let mut cause: &dyn std::error::Error = status;
    while let Some(inner) = cause.source() {
        cause = inner;
    }
    if std::ptr::addr_eq(cause, status) { status.message().to_owned() } else { cause.to_string() }
}
