//! Writes the changes to one audit log in batches. Each log has a queue of its own, so that calls
//! about trips never delay a revocation.

use std::time::Duration;

use proto::pb::{AuditLog, AuditLogEntry, Problem};
use tls::clock::unix_ms;
use tokio::sync::{OwnedSemaphorePermit, mpsc, oneshot};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout};
use tracing::info;

use super::audit_store::{Change, Draft, name};
use crate::metadata::{Metadata, ProposeError};

/// Changes that wait to be written; further actions are rejected.
pub(super) const MAX_QUEUED: usize = 1_024;

/// Changes per transaction, which must stay under 256 KiB.
const MAX_BATCH: usize = 64;

/// How often an idle node looks for abandoned requests.
const IDLE_INTERVAL: Duration = Duration::from_secs(15);

/// Longest pause between the appends of a busy node.
const MAX_PAUSE: Duration = Duration::from_millis(250);

struct Queued {
    change: Change,
    written: oneshot::Sender<Result<(), String>>,
    /// Released once the change is written.
    _room: Vec<OwnedSemaphorePermit>,
}

#[derive(Clone)]
pub(super) struct Queue(mpsc::Sender<Queued>);

impl Queue {
    pub(super) fn start(log: AuditLog, metadata: Metadata, tasks: &mut JoinSet<()>) -> Self {
        let (queue, queued) = mpsc::channel(MAX_QUEUED);
        tasks.spawn(write_all(log, metadata, queued));
        Self(queue)
    }

    /// Queues `change` at once. The future, which may be dropped, waits until it is written.
    pub(super) fn push(
        &self,
        change: Change,
        room: Vec<OwnedSemaphorePermit>,
    ) -> impl Future<Output = Result<(), String>> + use<> {
        let (written, result) = oneshot::channel();
        let is_queued = self.0.try_send(Queued { change, written, _room: room }).is_ok();
        async move {
            if !is_queued {
                return Err("too many entries are waiting".to_owned());
            }
            result.await.map_err(|_| "the node is stopping".to_owned())?
        }
    }
}

/// A committed transaction.
#[derive(Default)]
struct Written {
    appended: Vec<AuditLogEntry>,
    took: Duration,
}

async fn write_all(log: AuditLog, metadata: Metadata, mut queue: mpsc::Receiver<Queued>) {
    let mut batch = Vec::new();
    loop {
        let received = timeout(IDLE_INTERVAL, queue.recv_many(&mut batch, MAX_BATCH)).await;
        if received == Ok(0) {
            return;
        }
        let result = write(log, &metadata, &batch).await;
        // A log collector then has a copy that the cluster cannot change.
        for entry in result.iter().flat_map(|written| &written.appended) {
            let AuditLogEntry { sequence, actor, action, detail, outcome, hash, .. } = entry;
            let log = name(log);
            let hash = hex::encode(hash);
            info!(log, sequence, actor, action, detail, outcome, hash, "audit log entry");
        }
        for queued in batch.drain(..) {
            // The caller may have stopped waiting.
            drop(queued.written.send(result.as_ref().map(drop).map_err(String::clone)));
        }
        // An append conflicts with any other one in flight. Without a pause, a busy node near the
        // metadata leader would win every time.
        if let Ok(Written { appended, took }) = result
            && !appended.is_empty()
            && !queue.is_empty()
        {
            sleep(took.mul_f64(rand::random_range(1.0..3.0)).min(MAX_PAUSE)).await;
        }
    }
}

async fn write(log: AuditLog, metadata: &Metadata, batch: &[Queued]) -> Result<Written, String> {
    loop {
        let state = metadata.state();
        let mut draft = Draft::new(&state, log);
        batch.iter().for_each(|queued| draft.apply(&queued.change));
        draft.publish_abandoned(unix_ms());
        let Some((transaction, appended)) = draft.finish() else { return Ok(Written::default()) };
        let started = Instant::now();
        match metadata.transact(transaction).await {
            // Another node has appended first.
            Err(ProposeError::Conflict) => {}
            Err(error) => return Err(Problem::from(error).message),
            Ok(()) => return Ok(Written { appended, took: started.elapsed() }),
        }
    }
}
