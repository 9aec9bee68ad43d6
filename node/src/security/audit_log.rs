//! Records an administrative action before it runs, and again with its result.
//!
//! A tenant's action without an effect is only counted. [`super::audit_store`] says how.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use proto::code::meaning;
use proto::pb::{AuditLog, AuditLogEntry, Code, Problem};
use tls::clock::unix_ms;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::task::JoinSet;
use tokio::time::timeout;
use tracing::warn;

use super::audit_queue::{MAX_QUEUED, Queue};
use super::audit_store::{Change, Record, SUCCESS};
use crate::metadata::Metadata;

/// Running actions of one tenant on a node. Further ones wait.
const MAX_ACTIONS_OF_TENANT: usize = 32;

/// Likewise for all tenants. An action queues at most two changes, so half of the queue remains
/// for the other callers.
const MAX_ACTIONS_OF_TENANTS: usize = MAX_QUEUED / 4;

/// Limits of an entry's actor and detail, which bound the logs' part of the metadata.
const MAX_ACTOR_BYTES: usize = 128;
const MAX_DETAIL_BYTES: usize = 256;

/// How long a reply waits for the entry with its result, which is written later otherwise.
const RESULT_WAIT: Duration = Duration::from_millis(250);

/// A response extension with a detail that only the handler knows, such as a new token's id.
#[derive(Clone)]
pub(crate) struct AuditNote(pub(crate) String);

/// What a node tracks about the actions of one tenant.
pub(super) struct TenantActions {
    room: Arc<Semaphore>,
    refused: AtomicU64,
}

impl Default for TenantActions {
    fn default() -> Self {
        Self { room: Arc::new(Semaphore::new(MAX_ACTIONS_OF_TENANT)), refused: AtomicU64::new(0) }
    }
}

impl TenantActions {
    pub(super) fn refused(&self) -> u64 {
        self.refused.load(Ordering::Relaxed)
    }
}

pub(super) struct AuditWriter {
    node_id: u64,
    cluster: Queue,
    trips: Queue,
    room_for_tenants: Arc<Semaphore>,
}

impl AuditWriter {
    pub(super) fn start(node_id: u64, metadata: &Metadata, tasks: &mut JoinSet<()>) -> Self {
        Self {
            node_id,
            cluster: Queue::start(AuditLog::Cluster, metadata.clone(), tasks),
            trips: Queue::start(AuditLog::Trips, metadata.clone(), tasks),
            room_for_tenants: Arc::new(Semaphore::new(MAX_ACTIONS_OF_TENANTS)),
        }
    }

    /// Records a request, which has its actor, action and detail. It must not run if this fails.
    pub(super) async fn begin(
        &self,
        log: AuditLog,
        mut request: Record,
        tenant: Option<Arc<TenantActions>>,
    ) -> Result<Action, Problem> {
        request.entry.node_id = self.node_id;
        let queue = if log == AuditLog::Trips { &self.trips } else { &self.cluster };
        let mut action = Action { queue: queue.clone(), request, pending: None };
        let change = match tenant {
            None => Change::Append(action.record("REQUESTED")),
            Some(tenant) => {
                let id = rand::random();
                let room = self.wait_for_room(&tenant).await;
                action.pending = Some(Pending { id, tenant, room });
                Change::Announce { id, request: action.record("REQUESTED") }
            }
        };
        let Err(why) = queue.push(change, Vec::new()).await else { return Ok(action) };
        action.withdraw();
        let message = format!("nothing was done, because the audit log is unavailable: {why}");
        Err(Problem::new(Code::Unavailable, message))
    }

    /// A tenant waits for its own room first, so that few of its calls wait ahead of other tenants.
    async fn wait_for_room(&self, tenant: &TenantActions) -> Vec<OwnedSemaphorePermit> {
        let mut room = Vec::new();
        for semaphore in [&tenant.room, &self.room_for_tenants] {
            room.push(Arc::clone(semaphore).acquire_owned().await.expect("it is never closed"));
        }
        room
    }
}

/// An action that may run.
pub(super) struct Action {
    queue: Queue,
    request: Record,
    /// Set while the request of a tenant is outside the chain.
    pending: Option<Pending>,
}

struct Pending {
    id: u64,
    tenant: Arc<TenantActions>,
    room: Vec<OwnedSemaphorePermit>,
}

/// How an action has ended.
pub(super) struct Outcome {
    /// `None` for success.
    pub(super) error: Option<Code>,
    /// Whether the handler has made a change, even if it then failed.
    pub(super) has_changed: bool,
    /// Whether the handler has found everything as the request wants it.
    pub(super) is_no_op: bool,
    pub(super) note: Option<AuditNote>,
}

impl Outcome {
    /// Whether the action is known to have had no effect.
    fn has_no_effect(&self) -> bool {
        use Code::{DeadlineExceeded, Internal, ShuttingDown, TripFenced, Unavailable};
        let Some(code) = self.error else { return self.is_no_op };
        let is_unknown =
            matches!(code, Code::UnknownOutcome | DeadlineExceeded | Unavailable | ShuttingDown);
        let is_bug = matches!(code, Internal | TripFenced | Code::Unspecified);
        !is_unknown && !is_bug && !self.has_changed
    }
}

impl Action {
    pub(super) async fn finish(mut self, outcome: Outcome) {
        if let Some(pending) = &self.pending
            && outcome.has_no_effect()
        {
            pending.tenant.refused.fetch_add(1, Ordering::Relaxed);
            return self.withdraw();
        }
        if let Some(AuditNote(note)) = outcome.note {
            self.request.entry.detail = format!("{note}: {}", self.request.entry.detail);
        }
        let result = self.record(outcome.error.map_or(SUCCESS, |code| meaning(code).name));
        let (change, room) = match self.pending.take() {
            Some(Pending { id, room, .. }) => (Change::Publish { id, result: Some(result) }, room),
            None => (Change::Append(result), Vec::new()),
        };
        if let Ok(Err(why)) = timeout(RESULT_WAIT, self.queue.push(change, room)).await {
            warn!(why, "the result of an action is missing from the audit log");
        }
    }

    fn withdraw(&mut self) {
        if let Some(Pending { id, room, .. }) = self.pending.take() {
            drop(self.queue.push(Change::Withdraw { id }, room));
        }
    }

    fn record(&self, outcome: &str) -> Record {
        let request = self.request.entry.clone();
        let mut entry = AuditLogEntry { time_ms: unix_ms(), outcome: outcome.into(), ..request };
        entry.actor.truncate(entry.actor.floor_char_boundary(MAX_ACTOR_BYTES));
        entry.detail.truncate(entry.detail.floor_char_boundary(MAX_DETAIL_BYTES));
        Record { entry, tenant: self.request.tenant.clone() }
    }
}

impl Drop for Action {
    /// The call was cancelled, and the action may still take effect.
    fn drop(&mut self) {
        if let Some(Pending { id, room, .. }) = self.pending.take() {
            drop(self.queue.push(Change::Publish { id, result: None }, room));
        }
    }
}
