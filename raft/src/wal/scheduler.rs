//! Decides whether the WAL thread or a host thread flushes.
//!
//! Two thread wake-ups can cost more than a fast fsync, so the host, which runs replication, may
//! flush between its tasks ([`Scheduler::host`]). A slow disk must not block the host's heartbeats,
//! so the WAL thread acts as a watchdog and drives the host's runtime while a flush hangs. After a
//! hang or many slow flushes, it takes over flushing for a while.

use super::limits::{
    MARK_AFTER, MAX_SLOW_FLUSHES, MAX_STALLED_CHECKS, SLOW_FLUSH_THRESHOLD, TAKEOVER_PERIOD,
};
use super::shared::Shared;
use super::writer::Writer;
use parking_lot::Mutex;
use std::future::Future;
use std::pin::pin;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Weak};
use std::time::{Duration, Instant};
use tokio::runtime::Runtime;
use tokio::sync::Notify;

/// Owns the writer and coordinates the threads that run it.
pub(super) struct Scheduler {
    shared: Arc<Shared>,
    /// `None` once the log has ended.
    writer: Mutex<Option<Writer>>,
    /// Incremented before and after each flush, so it is odd during one.
    steps: AtomicU64,
    /// Notified when a flush ends.
    ended: Notify,
    /// The host's runtime, if any.
    runtime: Mutex<Weak<Runtime>>,
}

impl Scheduler {
    pub(super) fn new(shared: Arc<Shared>, writer: Writer) -> Self {
        Self {
            shared,
            writer: Mutex::new(Some(writer)),
            steps: AtomicU64::new(0),
            ended: Notify::new(),
            runtime: Mutex::default(),
        }
    }

    /// Flushes the queue, runs the callbacks and returns whether there was work. Does nothing
    /// during another flush, including from its callbacks.
    pub(super) fn flush_queued(&self) -> bool {
        let Some(mut writer) = self.writer.try_lock() else { return false };
        let Some(writer) = writer.as_mut() else { return false };
        self.steps.fetch_add(1, Ordering::SeqCst);
        let worked = writer.step();
        self.steps.fetch_add(1, Ordering::SeqCst);
        self.ended.notify_one();
        worked
    }

    /// Writes a mark after the last batch.
    pub(super) fn mark(&self) {
        if let Some(mut writer) = self.writer.try_lock()
            && let Some(writer) = writer.as_mut()
        {
            writer.mark();
        }
    }

    /// Closes a manually driven log, unless called from a callback.
    pub(super) fn finish(&self) {
        let writer = self.writer.try_lock().and_then(|mut writer| writer.take());
        writer.into_iter().for_each(Writer::finish);
    }

    /// The main loop of the WAL thread.
    pub(super) fn run(&self) {
        loop {
            let state = self.shared.state.lock();
            let closing = state.closing;
            let hosted = state.hosted;
            drop(state);
            match hosted {
                _ if closing => break,
                true => self.watch_host(),
                false => self.work(),
            }
        }
        // Waits for any flush on the host.
        let writer = self.writer.lock().take();
        writer.into_iter().for_each(Writer::finish);
    }

    /// Flushes until the log closes or a host takes over.
    fn work(&self) {
        let since = Instant::now();
        loop {
            while self.flush_queued() {
                if since.elapsed() > TAKEOVER_PERIOD && self.runtime.lock().strong_count() > 0 {
                    return self.set_hosted(true);
                }
            }
            if self.is_quiet_after(Some(MARK_AFTER)) {
                self.mark();
                self.is_quiet_after(None);
            }
            let state = self.shared.state.lock();
            if state.closing || state.hosted {
                return;
            }
        }
    }

    /// Waits for work, the timeout, a close or a host. Returns whether the queue is empty.
    fn is_quiet_after(&self, at_most: Option<Duration>) -> bool {
        let mut state = self.shared.state.lock();
        while state.queue.is_empty() && !state.closing && !state.hosted {
            match at_most {
                Some(at_most) if self.shared.wake.wait_for(&mut state, at_most).timed_out() => {
                    break;
                }
                Some(_) => {}
                None => self.shared.wake.wait(&mut state),
            }
        }
        state.queue.is_empty()
    }

    /// Monitors the host until the log closes or the WAL thread must take over.
    fn watch_host(&self) {
        let mut seen = u64::MAX;
        let mut stuck = 0;
        loop {
            let mut state = self.shared.state.lock();
            if state.hosted && !state.closing {
                self.shared.wake.wait_for(&mut state, MARK_AFTER);
            }
            if !state.hosted || state.closing {
                return;
            }
            let steps = self.steps.load(Ordering::SeqCst);
            let is_idle = state.queue.is_empty() && steps.is_multiple_of(2);
            drop(state);
            if steps != seen {
                seen = steps;
                stuck = 0;
            } else if is_idle {
                self.mark();
                self.park(steps);
            } else {
                stuck += 1;
                if stuck == MAX_STALLED_CHECKS {
                    self.set_hosted(false);
                    return self.drive_host_runtime();
                }
            }
        }
    }

    /// Sleeps until work is queued or the flush counter moves past `steps`.
    fn park(&self, steps: u64) {
        let mut state = self.shared.state.lock();
        let is_new = || self.steps.load(Ordering::SeqCst) != steps;
        while state.queue.is_empty() && !is_new() && state.hosted && !state.closing {
            state.parked = true;
            self.shared.wake.wait(&mut state);
        }
        state.parked = false;
    }

    /// Drives the host's runtime until its flush ends.
    fn drive_host_runtime(&self) {
        let Some(runtime) = self.runtime.lock().upgrade() else { return };
        runtime.block_on(async {
            while !self.steps.load(Ordering::SeqCst).is_multiple_of(2) {
                self.ended.notified().await;
            }
        });
        end(runtime);
    }

    /// Assigns flushing to the host or to the WAL thread.
    fn set_hosted(&self, hosted: bool) {
        self.shared.state.lock().hosted = hosted;
        self.shared.wake.notify_one();
        self.shared.asked.notify_one();
    }

    /// See [`Wal::host`](super::Wal::host).
    pub(super) fn host(&self, runtime: Arc<Runtime>, until: impl Future<Output = ()>) {
        *self.runtime.lock() = Arc::downgrade(&runtime);
        self.set_hosted(true);
        let mut until = pin!(until);
        let mut slow = 0;
        let mut is_asked = || {
            runtime.block_on(async {
                tokio::select! {
                    biased;
                    () = &mut until => false,
                    () = self.is_asked() => true,
                }
            })
        };
        while is_asked() {
            let began = Instant::now();
            self.flush_queued();
            slow = if began.elapsed() > SLOW_FLUSH_THRESHOLD { slow + 1 } else { 0 };
            if slow == MAX_SLOW_FLUSHES {
                slow = 0;
                self.set_hosted(false);
            }
        }
        *self.runtime.lock() = Weak::new();
        self.set_hosted(false);
        end(runtime);
    }

    /// Completes when the host should flush. Yields first, so that entries are sent to followers
    /// before the local fsync.
    async fn is_asked(&self) {
        while !self.is_due() {
            self.shared.asked.notified().await;
        }
        tokio::task::yield_now().await;
    }

    fn is_due(&self) -> bool {
        let state = self.shared.state.lock();
        state.hosted && !state.closing && !state.queue.is_empty()
    }
}

/// Shuts the runtime down in the background if this is the last reference.
fn end(runtime: Arc<Runtime>) {
    if let Some(runtime) = Arc::into_inner(runtime) {
        runtime.shutdown_background();
    }
}
