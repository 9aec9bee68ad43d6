//! Simulated disk latency and hangs. [`raft::disk::MemDisk`] models contents and data loss.

use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use raft::wal::Wal;
use tokio::sync::Notify;

use super::chance::Chance;

/// The speed of one node's disk. It survives a restart of the process.
pub struct Spindle {
    mood: Mutex<Mood>,
    changed: Notify,
}

struct Mood {
    chance: Chance,
    /// The shortest and the longest flush, in milliseconds.
    flush_ms: (u64, u64),
    hangs: bool,
    /// The longest step of a snapshot, in milliseconds.
    snapshot_step_ms: u64,
}

/// Flush latency range of a healthy disk.
const WELL_MS: (u64, u64) = (0, 2);

impl Spindle {
    /// Creates a healthy disk on which a snapshot step takes up to `snapshot_step_ms`.
    #[must_use]
    pub fn new(chance: Chance, snapshot_step_ms: u64) -> Arc<Self> {
        let mood = Mood { chance, flush_ms: WELL_MS, hangs: false, snapshot_step_ms };
        Arc::new(Self { mood: Mutex::new(mood), changed: Notify::new() })
    }

    /// Sets the flush latency range.
    pub fn slow(&self, flush_ms: (u64, u64)) {
        self.mood.lock().flush_ms = flush_ms;
    }

    /// Blocks every flush until [`Self::recover`].
    pub fn hang(&self) {
        self.mood.lock().hangs = true;
    }

    /// Restores normal latency.
    pub fn recover(&self) {
        {
            let mut mood = self.mood.lock();
            (mood.flush_ms, mood.hangs) = (WELL_MS, false);
        }
        self.changed.notify_waiters();
    }

    /// Drives a WAL forever, writing queued records after the simulated latency.
    pub async fn drive(&self, wal: Wal) {
        loop {
            wal.queued().await;
            self.take_time().await;
            // The second step finds an empty queue and writes the end marker.
            while wal.step() {}
        }
    }

    async fn take_time(&self) {
        let ms = {
            let mut mood = self.mood.lock();
            let (least, most) = mood.flush_ms;
            mood.chance.between(least, most)
        };
        self.wait(ms).await;
    }

    /// Takes as long as a step of a snapshot.
    pub async fn take_snapshot_step(&self) {
        let ms = {
            let mut mood = self.mood.lock();
            let longest = mood.snapshot_step_ms.max(mood.flush_ms.1);
            mood.chance.between(0, longest)
        };
        self.wait(ms).await;
    }

    /// Sleeps for `ms`, then waits while the disk is hung.
    async fn wait(&self, ms: u64) {
        if ms > 0 {
            tokio::time::sleep(Duration::from_millis(ms)).await;
        }
        loop {
            let changed = self.changed.notified();
            if !self.mood.lock().hangs {
                return;
            }
            changed.await;
        }
    }
}
