//! Simulated disk latency and hangs. [`raft::disk::MemDisk`] models contents and data loss.

use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use raft::wal::Wal;
use tokio::sync::Notify;

use super::rng::SeededRng;

/// The speed of one node's disk. It survives a restart of the process.
pub struct DiskLatency {
    state: Mutex<State>,
    changed: Notify,
}

struct State {
    rng: SeededRng,
    /// The shortest and the longest flush, in milliseconds.
    flush_ms: (u64, u64),
    hangs: bool,
    /// The longest step of a snapshot, in milliseconds.
    snapshot_step_ms: u64,
}

/// Flush latency range of a healthy disk.
const HEALTHY_FLUSH_MS: (u64, u64) = (0, 2);

impl DiskLatency {
    /// Creates a healthy disk on which a snapshot step takes up to `snapshot_step_ms`.
    #[must_use]
    pub fn new(rng: SeededRng, snapshot_step_ms: u64) -> Arc<Self> {
        let state = State { rng, flush_ms: HEALTHY_FLUSH_MS, hangs: false, snapshot_step_ms };
        Arc::new(Self { state: Mutex::new(state), changed: Notify::new() })
    }

    /// Sets the flush latency range.
    pub fn slow(&self, flush_ms: (u64, u64)) {
        self.state.lock().flush_ms = flush_ms;
    }

    /// Blocks every flush until [`Self::recover`].
    pub fn hang(&self) {
        self.state.lock().hangs = true;
    }

    /// Restores normal latency.
    pub fn recover(&self) {
        {
            let mut state = self.state.lock();
            state.flush_ms = HEALTHY_FLUSH_MS;
            state.hangs = false;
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
            let mut state = self.state.lock();
            let (least, most) = state.flush_ms;
            state.rng.between(least, most)
        };
        self.wait(ms).await;
    }

    /// Takes as long as a step of a snapshot.
    pub async fn take_snapshot_step(&self) {
        let ms = {
            let mut state = self.state.lock();
            let longest = state.snapshot_step_ms.max(state.flush_ms.1);
            state.rng.between(0, longest)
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
            if !self.state.lock().hangs {
                return;
            }
            changed.await;
        }
    }
}
