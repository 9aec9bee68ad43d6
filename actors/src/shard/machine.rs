//! Adapts the shard actor to Raft's state machine interface.

use std::panic::{RefUnwindSafe, UnwindSafe};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use parking_lot::Mutex;
use ractor::ActorRef;
use raft::machine::Repair;
use raft::salvage::Records;
use raft::snapshot::{SnapshotView, SnapshotWriter};
use raft::{Committed, Machine, MachineFailed, runtime};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, oneshot};
use tokio::time::Instant;

use super::restored::{Restored, read};
use super::snapshot::RecordStep;
use super::{Shard, ShardMessage};
use crate::limits::{
    MAX_ENTRIES_IN_FLIGHT, MAX_ENTRY_BYTES, MAX_LARGE_ENTRIES_IN_FLIGHT, SNAPSHOT_STEP_RECORDS,
};

/// A [`Machine`] whose state is a shard's actor.
pub struct ShardMachine {
    actor: ActorRef<ShardMessage>,
    /// Bounds the batches queued for apply.
    permits: Arc<Semaphore>,
    /// When the actor finished a batch, or got one while it had none.
    progressed_at: Arc<Mutex<Instant>>,
    /// Trip records per snapshot step.
    step_records: usize,
    /// The shortest pause between two snapshot steps.
    step_pause: Duration,
}

// The mutex guards a single `Instant`, which a panic cannot leave half written.
impl UnwindSafe for ShardMachine {}
impl RefUnwindSafe for ShardMachine {}

/// Held until a batch is applied.
pub(crate) struct ApplyPermit {
    progressed_at: Arc<Mutex<Instant>>,
    _permit: OwnedSemaphorePermit,
}

impl Drop for ApplyPermit {
    fn drop(&mut self) {
        *self.progressed_at.lock() = Instant::now();
    }
}

impl ShardMachine {
    /// The machine of a shard's actor.
    pub(crate) fn new(actor: ActorRef<ShardMessage>) -> Self {
        Self {
            actor,
            permits: Arc::new(Semaphore::new(APPLY_PERMITS)),
            progressed_at: Arc::new(Mutex::new(Instant::now())),
            step_records: SNAPSHOT_STEP_RECORDS,
            step_pause: Duration::ZERO,
        }
    }

    /// For tests: pauses a snapshot after each trip, so that the records of a small shard differ in
    /// age as those of a large one do.
    #[must_use]
    pub fn with_snapshot_pause(self, step_pause: Duration) -> Self {
        Self { step_records: 1, step_pause, ..self }
    }

    fn is_idle(&self) -> bool {
        self.permits.available_permits() == APPLY_PERMITS
    }

    /// Runs a step of a repair on the actor. `None` if that has stopped.
    pub(super) async fn run<T: Send + 'static>(
        &self,
        step: impl FnOnce(&mut Shard) -> T + Send + 'static,
    ) -> Option<T> {
        let message = |reply: oneshot::Sender<T>| {
            ShardMessage::Repair(Box::new(move |shard| drop(reply.send(step(shard)))))
        };
        self.call(message).await.ok()
    }

    /// Sends the actor a message and waits for its answer.
    async fn call<T>(
        &self,
        message: impl FnOnce(oneshot::Sender<T>) -> ShardMessage,
    ) -> Result<T, MachineFailed> {
        let (reply, answer) = oneshot::channel();
        self.actor.cast(message(reply)).map_err(|_| gone())?;
        answer.await.map_err(|_| gone())
    }
}

/// Bounds the committed batches that wait for the actor. A leader's in-flight entries never need
/// more, so a slow shard does not block the others in its group.
const APPLY_PERMITS: usize = 2 * MAX_ENTRIES_IN_FLIGHT;

/// One permit for a small batch, and up to the share of a full entry for a large one.
fn permits_for(entries: &[Committed]) -> u32 {
    let most = APPLY_PERMITS / MAX_LARGE_ENTRIES_IN_FLIGHT;
    let bytes: usize = entries.iter().map(|entry| entry.payload.len()).sum();
    (1 + bytes / (MAX_ENTRY_BYTES / most)).min(most) as u32
}

fn gone() -> MachineFailed {
    MachineFailed("the shard's actor has stopped".to_owned())
}

impl Machine for ShardMachine {
    const RECORDS: Records = crate::trips::salvage::RECORDS;

    /// Returns without waiting for the actor: waking the log thread for each entry costs more than
    /// many holds do. If apply fails, the actor stops, and so does the node.
    async fn apply(&self, entries: Vec<Committed>) -> Result<(), MachineFailed> {
        if self.is_idle() {
            *self.progressed_at.lock() = Instant::now();
        }
        let permits = Arc::clone(&self.permits).acquire_many_owned(permits_for(&entries));
        let _permit = permits.await.map_err(|_| gone())?;
        let permit = ApplyPermit { progressed_at: Arc::clone(&self.progressed_at), _permit };
        self.actor.cast(ShardMessage::Apply(entries, permit)).map_err(|_| gone())
    }

    fn apply_age(&self) -> Duration {
        if self.is_idle() { Duration::ZERO } else { self.progressed_at.lock().elapsed() }
    }

    async fn settle(&self) -> Result<(), MachineFailed> {
        self.call(ShardMessage::Settle).await
    }

    async fn write_snapshot(
        &self,
        mut writer: SnapshotWriter,
    ) -> Result<SnapshotWriter, MachineFailed> {
        let mut from = 0;
        let max_records = self.step_records;
        loop {
            let step =
                self.call(|reply| ShardMessage::TakeRecords { from, max_records, reply }).await?;
            let RecordStep { records, next, pause } = step;
            let put = runtime::blocking(move || {
                records.iter().try_for_each(|record| record.write(&mut writer)).map(|()| writer)
            });
            let put = put.await.map_err(|e| MachineFailed(e.to_string()))?;
            writer = put.map_err(|e| MachineFailed(e.to_string()))?;
            let Some(next) = next else { return Ok(writer) };
            from = next;
            let pause = pause.max(self.step_pause);
            if !pause.is_zero() {
                tokio::time::sleep(pause).await;
            }
        }
    }

    fn snapshot_done(&self, committed: bool) {
        // The actor may have stopped.
        let _ = self.actor.cast(ShardMessage::SnapshotDone { committed });
    }

    async fn restore(&self, view: Option<SnapshotView>) -> Result<(), MachineFailed> {
        let read = runtime::blocking(move || view.map_or(Ok(Restored::default()), read));
        let restored = read.await.map_err(|e| MachineFailed(e.to_string()))??;
        self.call(|reply| ShardMessage::Restore(Box::new(restored), reply)).await
    }

    async fn repair(&self, repair: Repair<'_>) -> bool {
        self.replace_damaged(repair).await
    }

    async fn serve_piece(&self, request: Bytes) -> Option<Bytes> {
        self.serve_changes(&request).await
    }
}
