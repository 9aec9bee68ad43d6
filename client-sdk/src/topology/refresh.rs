//! Asks the nodes for the topology.

use std::collections::HashSet;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use futures::StreamExt as _;
use futures::future::join_all;
use futures::stream::FuturesUnordered;
use proto::pb::cluster_client::ClusterClient;
use proto::pb::{Code, GetTopologyRequest, GetTopologyResponse, Problem};
use tokio::sync::Notify;
use tokio::time::{Instant, timeout};

use crate::error::Error;
use crate::topology::member::Member;
use crate::topology::node::{Node, address};
use crate::topology::{Topology, release};

/// Timeout for one node's response.
const TIMEOUT: Duration = Duration::from_millis(500);

/// Asks the refresh task for work.
#[derive(Debug, Default)]
pub(crate) struct Refresh {
    requested: Notify,
    /// Each [`Polling`] holds a reference.
    pollers: Arc<()>,
}

/// While one exists, the topology is refreshed continuously.
#[derive(Debug)]
pub(crate) struct Polling {
    _count: Arc<()>,
}

impl Refresh {
    /// Asks for one refresh soon.
    pub(crate) fn request(&self) {
        self.requested.notify_one();
    }

    /// For a caller whose leader may be gone.
    pub(crate) fn poll(&self) -> Polling {
        self.request();
        Polling { _count: Arc::clone(&self.pollers) }
    }

    /// Waits for a request.
    pub(crate) async fn requested(&self) {
        self.requested.notified().await;
    }

    pub(crate) fn is_polling(&self) -> bool {
        Arc::strong_count(&self.pollers) > 1
    }
}

/// Queries all nodes concurrently and merges their views. Fails if none responds. A node that has
/// not answered the previous request yet is left out.
pub(crate) async fn read<N: Member>(topology: &Topology<N>) -> Result<(), Error> {
    let ask = |node: Arc<N>| async move {
        let view = node.view().await;
        node.health().is_polled.store(false, Ordering::Relaxed);
        match &view {
            Ok(_) => node.health().success(),
            Err(_) => node.health().failure(Instant::now().into_std()),
        }
        (view, node)
    };
    let is_polled = |node: &Arc<N>| node.health().is_polled.swap(true, Ordering::Relaxed);
    let (left_out, sources): (Vec<_>, Vec<_>) = topology.sources().into_iter().partition(is_polled);
    let mut answers: FuturesUnordered<_> = sources.into_iter().map(ask).collect();
    let mut round = Round::default();
    let mut views = Vec::new();
    while let Some((answer, node)) = answers.next().await {
        match answer {
            Ok(view) => {
                round.take(topology, &node, &view);
                views.push((node, view));
            }
            Err(error) => {
                if release::is_refusal(&error) {
                    topology.exclude(Arc::as_ptr(&node).addr(), |_, _| error.to_string());
                }
                round.fail(&node, error);
            }
        }
    }
    if topology.successor(&views).is_some() {
        // A node that is only slow may still answer for the client's cluster.
        views.extend(views_of(&left_out).await.0);
        if topology.adopt_successor(&views) {
            round = Round::default();
            views.iter().for_each(|(node, view)| round.take(topology, node, view));
        }
    }
    topology.prune(&round.responded, &round.silent, &round.listed);
    if round.responded.is_empty() { Err(round.error) } else { Ok(()) }
}

/// What one refresh has found.
struct Round<N> {
    responded: Vec<Arc<N>>,
    /// The nodes that gave no view, or none that the client can use.
    silent: Vec<Arc<N>>,
    /// The addresses in the views.
    listed: HashSet<String>,
    error: Error,
}

impl<N> Default for Round<N> {
    fn default() -> Self {
        Self {
            responded: Vec::new(),
            silent: Vec::new(),
            listed: HashSet::new(),
            error: no_response(),
        }
    }
}

impl<N: Member> Round<N> {
    fn take(&mut self, topology: &Topology<N>, node: &Arc<N>, view: &GetTopologyResponse) {
        if let Err(error) = topology.accept(node, view) {
            return self.fail(node, error);
        }
        self.listed.extend(view.nodes.iter().map(|node| address(&node.endpoint).to_owned()));
        self.responded.push(node.clone());
    }

    fn fail(&mut self, node: &Arc<N>, error: Error) {
        self.silent.push(node.clone());
        // A rejected credential or a node that is too old says more than an unreachable node.
        if !matches!(self.error, Error::Invalid(_)) {
            self.error = error;
        }
    }
}

fn no_response() -> Error {
    Error::Unavailable { message: "no node responded".into() }
}

/// Asks `nodes` side by side. Returns their views, and the error to report if none is of use.
pub(crate) async fn views_of<N: Member>(
    nodes: &[Arc<N>],
) -> (Vec<(Arc<N>, GetTopologyResponse)>, Error) {
    let mut views = Vec::new();
    let mut last_error = no_response();
    for (node, answer) in nodes.iter().zip(join_all(nodes.iter().map(|node| node.view())).await) {
        match answer {
            Ok(view) => views.push((node.clone(), view)),
            Err(error) => last_error = error,
        }
    }
    (views, last_error)
}

/// Fetches one node's view of the topology.
pub(crate) async fn fetch(node: &Node) -> Result<GetTopologyResponse, Error> {
    let connection = node.connection();
    let replies = connection.liveness.replies();
    let mut cluster = ClusterClient::new(connection.channel.clone());
    let ask = async {
        let view = cluster.get_topology(GetTopologyRequest {}).await?.into_inner();
        if release::is_too_old(connection.channel.clone(), &view).await? {
            return Ok(Err(release::refusal(&node.endpoint)));
        }
        Ok::<_, tonic::Status>(Ok(view))
    };
    match timeout(TIMEOUT, ask).await {
        Ok(Ok(view)) => view,
        Ok(Err(status)) if is_access_denied(&status) => Err(Problem::from_status(&status).into()),
        Ok(Err(status)) => Err(Error::Unavailable {
            message: format!("{} is unreachable: {}", node.endpoint, describe(&status)),
        }),
        Err(_) => {
            // A connection that is still being opened would otherwise start over each time.
            if connection.opened_at.elapsed() > node.connect_timeout() + TIMEOUT {
                connection.liveness.check_silence(replies);
            }
            Err(Error::Unavailable { message: format!("{} timed out", node.endpoint) })
        }
    }
}

/// Whether a node has rejected the client's credential.
fn is_access_denied(status: &tonic::Status) -> bool {
    matches!(Problem::from_status(status).code(), Code::Unauthenticated | Code::PermissionDenied)
}

/// The root cause of a transport error. The outer errors are too generic to be useful.
fn describe(status: &tonic::Status) -> String {
    let mut cause: &dyn std::error::Error = status;
    while let Some(inner) = cause.source() {
        cause = inner;
    }
    if std::ptr::addr_eq(cause, status) { status.message().to_owned() } else { cause.to_string() }
}
