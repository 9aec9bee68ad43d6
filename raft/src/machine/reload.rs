//! Replaces the state of one shard while its group runs, without openraft's knowledge.
//!
//! The log and the vote are not touched. The machine is restored from a snapshot that the log
//! continues, and gets the entries up to the group's applied index again.

use std::io;
use std::time::Duration;

use futures::lock::MutexGuard;

use super::Committed;
use super::adapter::Machines;
use super::snapshots::last_of;
use crate::error::Stopped;
use crate::log::shared::payload_for;
use crate::log::store::LogStore;
use crate::snapshot::SnapshotView;
use crate::types::LogId;

/// How long a staged snapshot waits for the group to apply its last entry. It holds the write lock
/// meanwhile, which a split or the leader's snapshot may need first.
const APPLY_TIMEOUT: Duration = Duration::from_secs(10);

const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// Bytes of the log that are replayed at once.
const REPLAY_BYTES: usize = 256 << 10;

impl Machines {
    /// Commits `staged`, and brings the shard's machine from there to the applied index. The shard
    /// is unchanged if the log cannot be read from there on, and halted after any later error.
    pub(crate) async fn reload(&self, shard: u32, staged: SnapshotView) -> io::Result<()> {
        let store = &self.shards.slot(shard).snapshots;
        let last = last_of(staged.manifest());
        let last = last.ok_or_else(|| io::Error::other("the snapshot has no entries"))?;
        // Since the start, the machine may have been spared the entries of its own snapshot.
        let own = store.current().and_then(|view| last_of(view.manifest()));
        let paused = tokio::time::timeout(APPLY_TIMEOUT, self.pause_after(own.max(Some(last))));
        let late = |_| io::Error::other("the log has not reached the snapshot yet");
        let _paused = paused.await.map_err(late)?;
        if !self.shards.ids().contains(&shard) || *self.shards.stopping.borrow() {
            return Err(io::Error::other(Stopped));
        }
        let log = LogStore::new(self.shards.wal.clone(), self.shards.ids().start);
        if !log.continues(last)? {
            return Err(io::Error::other("the log does not continue the snapshot"));
        }
        // The commit drops a generation, and may supersede one that is newer than `staged`.
        self.check_replay(shard, &log, last.index + 1).await?;

        let _reloading = store.begin_reload();
        let machine = self.get(shard);
        // An entry that is being applied may read records of the old snapshot.
        machine.settle().await.map_err(io::Error::other)?;
        // `staged` keeps the write lock, so that no snapshot is written before the replay has ended.
        let committed = staged.clone().commit().await.map_err(io::Error::other)?;
        machine.restore(Some(committed)).await.map_err(io::Error::other)?;
        store.resume();
        self.replay(shard, &log, last.index + 1).await.inspect_err(|_| store.halt())
    }

    /// Waits until the group has applied `entry`, and keeps it from applying more.
    async fn pause_after(&self, entry: Option<LogId>) -> MutexGuard<'_, ()> {
        loop {
            let paused = self.applying.lock().await;
            if self.state.lock().applied >= entry {
                return paused;
            }
            drop(paused);
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    /// The index of the last entry that the group has applied.
    pub(crate) fn applied_index(&self) -> u64 {
        self.state.lock().applied.map_or(0, |id| id.index)
    }

    /// Fails unless every entry from `next` to the applied index can be read.
    async fn check_replay(&self, shard: u32, log: &LogStore, mut next: u64) -> io::Result<()> {
        while next <= self.applied_index() {
            next = self.read_batch(shard, log, next)?.1;
            tokio::task::yield_now().await;
        }
        Ok(())
    }

    async fn replay(&self, shard: u32, log: &LogStore, mut next: u64) -> io::Result<()> {
        while next <= self.applied_index() {
            let (committed, end) = self.read_batch(shard, log, next)?;
            next = end;
            if !committed.is_empty() {
                self.get(shard).apply(committed).await.map_err(io::Error::other)?;
            }
        }
        self.get(shard).settle().await.map_err(io::Error::other)
    }

    /// Reads applied entries from `first` on. Returns the shard's payloads and the next index.
    fn read_batch(
        &self,
        shard: u32,
        log: &LogStore,
        first: u64,
    ) -> io::Result<(Vec<Committed>, u64)> {
        let entries = log.read(first, self.applied_index() + 1, REPLAY_BYTES)?;
        if entries.first().is_none_or(|entry| entry.log_id.index != first) {
            return Err(io::Error::other(format!("log entry {first} was purged")));
        }
        let end = first + entries.len() as u64;
        let mut committed = Vec::new();
        for entry in entries {
            let index = entry.log_id.index;
            let payload = payload_for(self.shards.ids().start, shard, entry)?;
            committed.extend(payload.map(|payload| Committed { index, payload }));
        }
        Ok((committed, end))
    }
}
