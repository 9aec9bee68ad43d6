//! The state machine trait and its openraft adapter.

mod erased;

use std::fmt;
use std::future::Future;
use std::io;
use std::sync::Arc;

use bytes::Bytes;
use futures::{Stream, StreamExt as _};
use openraft::storage::{EntryResponder, RaftSnapshotBuilder, RaftStateMachine};
use openraft::type_config::alias::SnapshotOf;
use parking_lot::Mutex;
use tokio::sync::watch;

use crate::log::codec;
use crate::mutant::{Mutant, planted};
use crate::snapshot::{Manifest, ShardSnapshots, SnapshotView, SnapshotWriter};
use crate::types::{EntryPayload, LogId, SnapshotMeta, StoredMembership, TypeConfig};

/// Maximum entries per `apply` call.
const MAX_APPLY_BATCH: usize = 64;

/// Payload bytes that end an `apply` batch: about a millisecond of work.
const MAX_APPLY_BYTES: usize = 64 << 10;

/// A committed entry.
#[derive(Clone, Debug)]
pub struct Committed {
    /// Its index in the log of the shard.
    pub index: u64,
    /// The proposed payload.
    pub payload: Bytes,
}

/// A fatal state machine error. The replica stops and is rebuilt from its peers.
#[derive(Debug)]
pub struct MachineFailed(pub String);

impl fmt::Display for MachineFailed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl std::error::Error for MachineFailed {}

/// A replicated state machine, which applies committed entries in order and deterministically.
///
/// Snapshot records may be newer than the snapshot's index. On replay, the machine must skip
/// entries that a record already includes.
pub trait Machine: Send + Sync + 'static {
    /// Accepts entries in log order. They may be applied after this returns, but must be applied
    /// before any later request to the machine.
    fn apply(
        &self,
        entries: Vec<Committed>,
    ) -> impl Future<Output = Result<(), MachineFailed>> + Send;

    /// Waits until all accepted entries are applied.
    fn settle(&self) -> impl Future<Output = Result<(), MachineFailed>> + Send;

    /// Writes the records changed since the last call, without pausing the machine. Each record
    /// must include at least the entries accepted before this call.
    fn write_snapshot(
        &self,
        writer: SnapshotWriter,
    ) -> impl Future<Output = Result<SnapshotWriter, MachineFailed>> + Send;

    /// Reports whether the records last written were committed or discarded.
    fn snapshot_done(&self, committed: bool);

    /// Replaces the whole state with the records of `view`, or clears it.
    fn restore(
        &self,
        view: Option<SnapshotView>,
    ) -> impl Future<Output = Result<(), MachineFailed>> + Send;
}

/// The last applied log id and membership.
#[derive(Clone, Debug, Default)]
struct AppliedState {
    applied: Option<LogId>,
    membership: StoredMembership,
}

/// A snapshot passed to openraft. Boxed because openraft embeds it in a command type that is moved
/// dozens of times per entry.
pub(crate) type OpenSnapshot = Box<SnapshotView>;

/// Adapts a [`Machine`] and its snapshot store to openraft.
pub(crate) struct StateMachine {
    machine: Arc<dyn erased::ErasedMachine>,
    snapshots: ShardSnapshots,
    state: Arc<Mutex<AppliedState>>,
    stopping: watch::Sender<bool>,
}

impl StateMachine {
    /// Starts from the newest snapshot, which openraft asks to install before it replays the log.
    pub(crate) fn new<M: Machine>(machine: Arc<M>, snapshots: ShardSnapshots) -> Self {
        Self { machine, snapshots, state: Arc::default(), stopping: watch::Sender::new(false) }
    }

    /// The flag that the replica sets when it stops. No snapshot begins after that.
    pub(crate) fn stopping(&self) -> watch::Sender<bool> {
        self.stopping.clone()
    }

    async fn flush(&self, batch: &mut Vec<Committed>) -> io::Result<()> {
        if batch.is_empty() {
            return Ok(());
        }
        self.machine.apply(std::mem::take(batch)).await.map_err(io::Error::other)
    }
}

impl RaftStateMachine<TypeConfig> for StateMachine {
    type SnapshotData = OpenSnapshot;
    type SnapshotBuilder = SnapshotBuilder;

    async fn applied_state(&mut self) -> Result<(Option<LogId>, StoredMembership), io::Error> {
        let state = self.state.lock();
        Ok((state.applied, state.membership.clone()))
    }

    async fn apply<S>(&mut self, entries: S) -> Result<(), io::Error>
    where
        S: Stream<Item = Result<EntryResponder<TypeConfig>, io::Error>> + Unpin + Send,
    {
        let mut chunks = entries.ready_chunks(MAX_APPLY_BATCH);
        let (mut batch, mut bytes) = (Vec::new(), 0);
        while let Some(chunk) = chunks.next().await {
            let (mut responders, mut settles) = (Vec::new(), false);
            let mut state = self.state.lock().clone();
            for item in chunk {
                let (entry, responder) = item?;
                state.applied = Some(entry.log_id);
                match entry.payload {
                    // A new leader serves lease reads once its no-op entry is applied, so all
                    // earlier entries must really be applied by then.
                    EntryPayload::Blank => settles = true,
                    EntryPayload::Normal(payload) => {
                        let payload = payload.into_bytes();
                        bytes += payload.len();
                        batch.push(Committed { index: entry.log_id.index, payload });
                    }
                    EntryPayload::Membership(membership) => {
                        state.membership = StoredMembership::new(Some(entry.log_id), membership);
                    }
                }
                responders.extend(responder);
                if bytes >= MAX_APPLY_BYTES {
                    bytes = 0;
                    self.flush(&mut batch).await?;
                }
            }
            bytes = 0;
            self.flush(&mut batch).await?;
            if settles {
                self.machine.settle().await.map_err(io::Error::other)?;
            }
            *self.state.lock() = state;
            for responder in responders {
                responder.send(());
            }
        }
        Ok(())
    }

    async fn get_snapshot_builder(&mut self) -> Self::SnapshotBuilder {
        SnapshotBuilder {
            machine: Arc::clone(&self.machine),
            snapshots: self.snapshots.clone(),
            state: Arc::clone(&self.state),
            stopping: self.stopping.subscribe(),
        }
    }

    async fn install_snapshot(
        &mut self,
        meta: &SnapshotMeta,
        snapshot: OpenSnapshot,
    ) -> Result<(), io::Error> {
        // Entries that are still being applied may read records of the old snapshot.
        self.machine.settle().await.map_err(io::Error::other)?;
        let committed = self.snapshots.adopt(&snapshot).await.map_err(io::Error::other)?;
        self.machine.restore(Some(committed)).await.map_err(io::Error::other)?;
        let membership = meta.last_membership.clone();
        *self.state.lock() = AppliedState { applied: meta.last_log_id, membership };
        // Held until now: its write lock prevents a local snapshot of the old state.
        drop(snapshot);
        Ok(())
    }

    async fn get_current_snapshot(
        &mut self,
    ) -> Result<Option<SnapshotOf<TypeConfig, OpenSnapshot>>, io::Error> {
        self.snapshots.current().map(|view| open_view(view).map_err(io::Error::other)).transpose()
    }
}

/// Writes a snapshot while the machine keeps running.
pub(crate) struct SnapshotBuilder {
    machine: Arc<dyn erased::ErasedMachine>,
    snapshots: ShardSnapshots,
    state: Arc<Mutex<AppliedState>>,
    stopping: watch::Receiver<bool>,
}

impl RaftSnapshotBuilder<TypeConfig> for SnapshotBuilder {
    type SnapshotData = OpenSnapshot;

    async fn build_snapshot(&mut self) -> Result<SnapshotOf<TypeConfig, OpenSnapshot>, io::Error> {
        let writer = self.snapshots.begin().await.map_err(io::Error::other)?;
        // openraft's worker outlives its core, and the shard's data may have been deleted since.
        if *self.stopping.borrow() {
            return Err(io::Error::other("the replica has stopped"));
        }
        // Read first, so that records can be newer than the manifest but never older.
        let state = self.state.lock().clone();
        let written = self.write(writer, state).await;
        self.machine.snapshot_done(written.is_ok());
        open_view(written?).map_err(io::Error::other)
    }
}

impl SnapshotBuilder {
    async fn write(&self, writer: SnapshotWriter, state: AppliedState) -> io::Result<SnapshotView> {
        let AppliedState { applied, membership } = state;
        let writer = self.machine.write_snapshot(writer).await.map_err(io::Error::other)?;
        let now = planted(Mutant::StampsSnapshotsLate).then(|| self.state.lock().applied);
        let applied = now.unwrap_or(applied);
        let manifest = Manifest {
            last: applied.map(codec::log_id_to_wire),
            membership_at: (*membership.log_id()).map(codec::log_id_to_wire),
            membership: codec::encode_membership(membership.membership()),
        };
        writer.commit(manifest).await.map_err(io::Error::other)
    }
}

/// Wraps a view with openraft's snapshot metadata.
pub(crate) fn open_view(
    view: SnapshotView,
) -> Result<SnapshotOf<TypeConfig, OpenSnapshot>, codec::CodecError> {
    let manifest = view.manifest();
    let membership = codec::decode_membership(&manifest.membership)?;
    let meta = SnapshotMeta {
        last_log_id: manifest.last.map(codec::log_id_from_wire),
        last_membership: StoredMembership::new(
            manifest.membership_at.map(codec::log_id_from_wire),
            membership,
        ),
    };
    Ok(openraft::storage::Snapshot { meta, snapshot: Box::new(view) })
}

#[cfg(test)]
pub(crate) mod tests;
