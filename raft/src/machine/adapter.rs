//! Passes a group's committed entries and received snapshots on to the machines of its shards.

use std::io;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use futures::{Stream, StreamExt as _};
use openraft::storage::{EntryResponder, RaftStateMachine};
use openraft::type_config::alias::SnapshotOf;
use parking_lot::Mutex;
use tokio::time::Instant;

use super::erased::ErasedMachine;
use super::snapshots::{GroupSnapshot, OpenSnapshot, last_of};
use super::{Committed, Machine};
use crate::log::shared::{Part, SharedEntry};
use crate::machine::shards::GroupShards;
use crate::types::{EntryPayload, LogId, SnapshotMeta, StoredMembership, TypeConfig};

/// Maximum entries per `apply` call.
const MAX_APPLY_BATCH: usize = 64;
/// Payload bytes that end a shard's batch: about a millisecond of work.
const MAX_APPLY_BYTES: usize = 64 << 10;

/// The last applied log id and membership.
#[derive(Clone, Debug, Default)]
pub(super) struct AppliedState {
    pub(super) applied: Option<LogId>,
    pub(super) membership: StoredMembership,
}

impl From<&SnapshotMeta> for AppliedState {
    fn from(meta: &SnapshotMeta) -> Self {
        Self { applied: meta.last_log_id, membership: meta.last_membership.clone() }
    }
}

/// The machines of a group. A clone writes snapshots while they keep running.
#[derive(Clone)]
pub(crate) struct Machines {
    machines: Arc<[Arc<dyn ErasedMachine>]>,
    pub(super) shards: Arc<GroupShards>,
    pub(super) state: Arc<Mutex<AppliedState>>,
    /// Held while entries or a snapshot are passed on, and until `state` includes them.
    pub(super) applying: Arc<futures::lock::Mutex<()>>,
    /// When the running fork began. The group applies nothing until it ends.
    forking_since: Arc<Mutex<Option<Instant>>>,
}

impl Machines {
    pub(super) fn get(&self, shard: u32) -> &dyn ErasedMachine {
        &*self.machines[(shard - self.shards.ids().start) as usize]
    }

    pub(crate) fn apply_age(&self) -> Duration {
        let fork = self.forking_since.lock().map_or(Duration::ZERO, |at| at.elapsed());
        self.shards.ids().map(|shard| self.get(shard).apply_age()).fold(fork, Duration::max)
    }

    async fn settle(&self) -> io::Result<()> {
        for shard in self.shards.ids() {
            self.get(shard).settle().await.map_err(io::Error::other)?;
        }
        Ok(())
    }
}

/// Adapts the [`Machine`]s of a group and their snapshot stores to openraft.
pub(crate) struct StateMachine {
    pub(crate) machines: Machines,
    /// One per shard.
    batches: Vec<Batch>,
}

/// The entries that are about to be passed to one machine.
#[derive(Clone, Default)]
struct Batch {
    entries: Vec<Committed>,
    bytes: usize,
    /// The last entry in the snapshot that the machine was restored from. Replay begins at the
    /// oldest snapshot in the group.
    restored: Option<LogId>,
}

impl StateMachine {
    /// `machines` has one element per shard.
    pub(crate) fn new<M: Machine>(machines: Vec<Arc<M>>, shards: Arc<GroupShards>) -> Self {
        let batches = vec![Batch::default(); machines.len()];
        let machines = machines.into_iter().map(|it| it as Arc<dyn ErasedMachine>).collect();
        Self {
            machines: Machines {
                machines,
                shards,
                state: Default::default(),
                applying: Default::default(),
                forking_since: Default::default(),
            },
            batches,
        }
    }

    /// Starts from the newest snapshots. `is_loaded` means that the machines have that state.
    pub(crate) async fn open(&mut self, is_loaded: bool) -> io::Result<Option<LogId>> {
        let Self { machines, batches } = self;
        for (shard, batch) in machines.shards.ids().zip(batches).filter(|_| !is_loaded) {
            if let Some(view) = machines.shards.slot(shard).snapshots.current() {
                batch.restored = last_of(view.manifest());
                machines.get(shard).restore(Some(view)).await.map_err(io::Error::other)?;
                machines.shards.slot(shard).snapshots.resume();
            }
        }
        let Some(snapshot) = machines.shards.snapshot() else { return Ok(None) };
        let meta = snapshot.open()?.meta;
        *machines.state.lock() = AppliedState::from(&meta);
        Ok(meta.last_log_id)
    }

    /// Adds a part to its shard's batch, unless the shard has left. Returns whether that is full.
    fn push(&mut self, log_id: LogId, Part { shard, payload }: Part) -> bool {
        let shards = &self.machines.shards;
        let ids = self.machines.shards.ids();
        if !ids.contains(&shard) {
            return false;
        }
        let batch = &mut self.batches[(shard - ids.start) as usize];
        shards.slot(shard).last_payload.store(log_id.index, Ordering::Release);
        if Some(log_id) > batch.restored {
            batch.bytes += payload.len();
            batch.entries.push(Committed { index: log_id.index, payload });
        }
        batch.bytes >= MAX_APPLY_BYTES
    }

    async fn flush(&mut self) -> io::Result<()> {
        for (shard, batch) in self.machines.shards.ids().zip(&mut self.batches) {
            if !batch.entries.is_empty() {
                batch.bytes = 0;
                let entries = std::mem::take(&mut batch.entries);
                self.machines.get(shard).apply(entries).await.map_err(io::Error::other)?;
            }
        }
        Ok(())
    }
}

impl RaftStateMachine<TypeConfig> for StateMachine {
    type SnapshotData = OpenSnapshot;
    type SnapshotBuilder = Machines;

    async fn applied_state(&mut self) -> Result<(Option<LogId>, StoredMembership), io::Error> {
        let state = self.machines.state.lock();
        Ok((state.applied, state.membership.clone()))
    }

    async fn apply<S>(&mut self, entries: S) -> Result<(), io::Error>
    where
        S: Stream<Item = Result<EntryResponder<TypeConfig>, io::Error>> + Unpin + Send,
    {
        let mut chunks = entries.ready_chunks(MAX_APPLY_BATCH);
        let applying = Arc::clone(&self.machines.applying);
        while let Some(chunk) = chunks.next().await {
            let _applying = applying.lock().await;
            let mut responders = Vec::new();
            let mut settles = false;
            let mut applied = None;
            let mut membership = None;
            for item in chunk {
                let (entry, responder) = item?;
                applied = Some(entry.log_id);
                responders.extend(responder);
                match entry.payload {
                    // A new leader serves lease reads once its no-op entry is applied, so all
                    // earlier entries must really be applied by then.
                    EntryPayload::Blank => settles = true,
                    EntryPayload::Membership(new) => {
                        membership = Some(StoredMembership::new(applied, new))
                    }
                    EntryPayload::Normal(payload) => {
                        let shared = SharedEntry::read(self.machines.shards.ids().start, payload)?;
                        let mut is_full = false;
                        for part in shared.parts {
                            is_full |= self.push(entry.log_id, part);
                        }
                        if is_full || shared.split_at.is_some() {
                            self.flush().await?;
                        }
                        if let Some(at) = shared.split_at {
                            let earlier = || self.machines.state.lock().membership.clone();
                            let members = membership.clone().unwrap_or_else(earlier);
                            *self.machines.forking_since.lock() = Some(Instant::now());
                            Box::pin(self.machines.fork(at, entry.log_id, members.membership()))
                                .await?;
                            *self.machines.forking_since.lock() = None;
                        }
                    }
                }
            }
            self.flush().await?;
            if settles {
                self.machines.settle().await?;
            }
            let mut state = self.machines.state.lock();
            state.applied = applied;
            if let Some(membership) = membership {
                state.membership = membership;
            }
            drop(state);
            responders.into_iter().for_each(|responder| responder.send(()));
        }
        Ok(())
    }

    async fn get_snapshot_builder(&mut self) -> Machines {
        self.machines.clone()
    }

    async fn install_snapshot(
        &mut self,
        meta: &SnapshotMeta,
        snapshot: OpenSnapshot,
    ) -> Result<(), io::Error> {
        let Self { machines, batches } = self;
        let _applying = machines.applying.lock().await;
        // Entries that are still being applied may read records of the old snapshot.
        machines.settle().await?;
        machines.skip_splits(&snapshot.range).await?;
        for ((shard, view), batch) in machines.shards.ids().zip(&snapshot.views).zip(batches) {
            let committed = machines.shards.slot(shard).snapshots.adopt(view).await;
            let committed = committed.map_err(io::Error::other)?;
            batch.restored = last_of(committed.manifest());
            machines.get(shard).restore(Some(committed)).await.map_err(io::Error::other)?;
            machines.shards.slot(shard).snapshots.resume();
        }
        *machines.state.lock() = meta.into();
        // Held until now: its write locks prevent a local snapshot of the old state.
        drop(snapshot);
        Ok(())
    }

    async fn get_current_snapshot(
        &mut self,
    ) -> Result<Option<SnapshotOf<TypeConfig, OpenSnapshot>>, io::Error> {
        self.machines.shards.snapshot().map(GroupSnapshot::open).transpose()
    }
}
