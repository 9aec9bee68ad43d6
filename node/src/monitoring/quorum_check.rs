//! Asks all nodes for their status, and lets [`crate::quorum`] judge it.

use std::collections::{BTreeMap, BTreeSet};
use std::error::Error;
use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use proto::metadata::{NodeName, PROBE_DISK_KEY};
use proto::pb::{self, Code, Problem};
use tokio::time::{Instant, sleep_until, timeout};

use super::Monitor;
use crate::control::stop_reservations;
use crate::health::MAX_STOP_CHECK_TIME;
use crate::metadata::State;
use crate::peers::{AnyHistory, Peers};
use crate::placement::stops;
use crate::quorum::{self, Baseline, Statuses};

/// A node that takes longer to report its status counts as down. A yes takes two rounds of calls,
/// which must fit into a caller's usual timeout of five seconds while a node hangs.
const STATUS_TIMEOUT: Duration = Duration::from_secs(2);

/// Just above the interval of the nodes' probes.
const POLL_INTERVAL: Duration = Duration::from_millis(600);

/// How long a check waits for evidence. A busy node or an election takes less.
const EVIDENCE_WAIT: Duration =
    MAX_STOP_CHECK_TIME.saturating_sub(POLL_INTERVAL).saturating_sub(STATUS_TIMEOUT);

/// Whether a status call starts a write on a disk that is idle.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Disks {
    Untouched,
    Probed,
}

/// The answer to whether some nodes can stop.
pub(crate) struct Verdict {
    /// Empty if they can.
    pub(crate) blockers: Vec<pb::QuorumBlocker>,
    /// The statuses that decided.
    pub(crate) statuses: Arc<Statuses>,
    /// The state of the metadata group that they were judged with.
    pub(crate) state: Arc<State>,
    /// The revision of the reservations in that state.
    pub(crate) revision: u64,
}

pub(crate) struct QuorumCheck {
    pub(crate) monitor: Arc<Monitor>,
    pub(crate) peers: Arc<Peers>,
}

impl QuorumCheck {
    /// Judges the present state at once, allowing each node at most `limit`.
    pub(crate) async fn health(&self, limit: Duration) -> Result<pb::GetQuorumResponse, Problem> {
        let (statuses, _) = self.read_all(limit.min(STATUS_TIMEOUT), Disks::Untouched).await;
        off_thread(move || quorum::health(&statuses)).await
    }

    /// Says yes only on evidence from after its start: probes of links and disks that began since,
    /// and replicas that have applied what any had applied then. So it sees every earlier fault.
    /// The nodes that have reserved their stop count as down, and running moves as made.
    pub(crate) async fn stop(&self, nodes: &BTreeSet<u64>) -> Result<Verdict, Problem> {
        let started = Instant::now();
        let (mut statuses, mut probed_at) = self.read_all(STATUS_TIMEOUT, Disks::Probed).await;
        let mut baseline = Baseline::after(&statuses);
        loop {
            sleep_until(probed_at + POLL_INTERVAL).await;
            baseline.max_probe_age = started.elapsed().min(EVIDENCE_WAIT);
            baseline.require_writes(&statuses, POLL_INTERVAL);
            // A node whose lease ends during the calls may stop after it has responded.
            let now_ms = self.monitor.majority_time_ms();
            (statuses, probed_at) = self.read_all(STATUS_TIMEOUT, Disks::Probed).await;

            let metadata = &self.monitor.control.metadata;
            let state = metadata.state();
            let stored = stop_reservations::read(&state, now_ms);
            baseline.reserved = stop_reservations::awaited(&stored, |id| statuses.process_id(id));
            if let Some(map) = &state.map {
                let reserved = baseline.reserved.keys().copied().collect();
                baseline.placements.clone_from(&map.placements);
                baseline.metadata_target =
                    stops::metadata_target(map, metadata.chosen_voters(), &reserved);
            }
            let judge = {
                let statuses = Arc::clone(&statuses);
                let nodes = nodes.clone();
                let baseline = baseline.clone();
                move || quorum::blockers(&statuses, &nodes, &baseline)
            };
            let blockers = off_thread(judge).await?;
            let may_change = blockers.iter().any(|blocker| !blocker.permanent);
            if !may_change || started.elapsed() >= EVIDENCE_WAIT {
                return Ok(Verdict { blockers, statuses, state, revision: stored.revision });
            }
        }
    }

    /// Also returns when the last response arrived. Every probe of a disk had started by then.
    async fn read_all(&self, limit: Duration, disks: Disks) -> (Arc<Statuses>, Instant) {
        let mut last_response = Instant::now();
        let read = |node: u64| async move {
            let status = timeout(limit, self.read(node, disks)).await;
            let status = status.unwrap_or_else(|_| Err(format!("no answer within {limit:?}")));
            (node, status, Instant::now())
        };
        let nodes = Vec::from_iter(self.monitor.shards.routing().endpoints.keys().copied());
        let mut by_node = BTreeMap::new();
        for (node, status, at) in join_all(nodes.into_iter().map(read)).await {
            if status.is_ok() {
                last_response = last_response.max(at);
            }
            by_node.insert(node, status);
        }
        (Arc::new(Statuses::new(self.monitor.shards.count(), by_node)), last_response)
    }

    async fn read(&self, node: u64, disks: Disks) -> Result<pb::GetStatusResponse, String> {
        if node == self.monitor.shards.node() {
            let status = self.monitor.status().await;
            if disks == Disks::Probed {
                self.monitor.wal.probe();
            }
            return Ok(status);
        }
        let mut client = self.peers.client(node).ok_or("its address is unknown")?.cluster();
        let mut request = tonic::Request::new(pb::GetStatusRequest {});
        // An address that leads to another node must not make that node count twice.
        let name = NodeName::new(&self.monitor.control.directory.cluster_id, node);
        name.expect_in(request.metadata_mut());
        request.extensions_mut().insert(AnyHistory);
        if disks == Disks::Probed {
            request.metadata_mut().insert(PROBE_DISK_KEY, 1.into());
        }
        let response = client.get_status(request).await;
        response.map(tonic::Response::into_inner).map_err(|status| root_cause(&status))
    }
}

fn root_cause(status: &tonic::Status) -> String {
    let causes = std::iter::successors(status.source(), |&cause| cause.source());
    causes.last().map_or_else(|| Problem::from_status(status).message, ToString::to_string)
}

/// Judging thousands of shards would delay the commands that share the thread.
async fn off_thread<T: Send + 'static>(
    judge: impl FnOnce() -> T + Send + 'static,
) -> Result<T, Problem> {
    let judged = tokio::task::spawn_blocking(judge).await;
    judged.map_err(|error| Problem::new(Code::Unavailable, format!("the check ended: {error}")))
}
