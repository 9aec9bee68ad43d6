//! Who does the log's turns: its own thread, or one that runs other things between them.
//!
//! A thread that is woken for each flush, and wakes another one when it is done, costs more than some flushes do. So a
//! host, the thread on which entries come in and answers go out, can do the turns itself ([`Turns::host`]). What it must
//! not do is wait for a disk that takes long, because others want to hear from it. So the log's own thread looks on. While a turn
//! hangs it runs what the host runs, and then, as after many slow turns, it does them itself for a while.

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

/// The log's writer, and whoever lets it work.
pub(super) struct Scheduler {
    shared: Arc<Shared>,
    /// `None` once the log has ended.
    writer: Mutex<Option<Writer>>,
    /// Goes up when a turn begins and when it ends: odd while there is one.
    steps: AtomicU64,
    /// Told when a turn ends.
    ended: Notify,
    /// What the host runs, if there is one.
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

    /// Writes, flushes and tells what is queued. Returns whether there was anything. Does nothing
    /// while another turn goes on, not even in a callback of that turn.
    pub(super) fn flush_queued(&self) -> bool {
        let Some(mut writer) = self.writer.try_lock() else { return false };
        let Some(writer) = writer.as_mut() else { return false };
        self.steps.fetch_add(1, Ordering::SeqCst);
        let worked = writer.step();
        self.steps.fetch_add(1, Ordering::SeqCst);
        self.ended.notify_one();
        worked
    }

    /// Writes behind the last batch that it was flushed.
    pub(super) fn mark(&self) {
        if let Some(mut writer) = self.writer.try_lock()
            && let Some(writer) = writer.as_mut()
        {
            writer.mark();
        }
    }

    /// Ends a log that has no thread, unless this is a callback of its turn.
    pub(super) fn finish(&self) {
        let writer = self.writer.try_lock().and_then(|mut writer| writer.take());
        writer.into_iter().for_each(Writer::finish);
    }

    /// What the log's own thread does until the log closes.
    pub(super) fn run(&self) {
        loop {
            let state = self.shared.state.lock();
            let (closing, hosted) = (state.closing, state.hosted);
            drop(state);
            match hosted {
                _ if closing => break,
                true => self.watch_host(),
                false => self.work(),
            }
        }
        // Waits for the turn of a host.
        let writer = self.writer.lock().take();
        writer.into_iter().for_each(Writer::finish);
    }

    /// Does the turns until the log closes or a host does them.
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

    /// Waits until something is queued, no longer than this, or until the log closes or a host does the turns;
    /// says whether nothing is queued.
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

    /// Sees to it that a host's turns go on, until the log closes or its own thread has to do them.
    fn watch_host(&self) {
        let (mut seen, mut stuck) = (u64::MAX, 0);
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
                (seen, stuck) = (steps, 0);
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

    /// Waits until something is queued or was since this many steps.
    fn park(&self, steps: u64) {
        let mut state = self.shared.state.lock();
        let is_new = || self.steps.load(Ordering::SeqCst) != steps;
        while state.queue.is_empty() && !is_new() && state.hosted && !state.closing {
            state.parked = true;
            self.shared.wake.wait(&mut state);
        }
        state.parked = false;
    }

    /// Runs what the host runs for as long as its turn takes.
    fn drive_host_runtime(&self) {
        let Some(runtime) = self.runtime.lock().upgrade() else { return };
        runtime.block_on(async {
            while !self.steps.load(Ordering::SeqCst).is_multiple_of(2) {
                self.ended.notified().await;
            }
        });
        end(runtime);
    }

    /// Says who does the turns from now on: a host or the log's own thread.
    fn set_hosted(&self, hosted: bool) {
        self.shared.state.lock().hosted = hosted;
        self.shared.wake.notify_one();
        self.shared.asked.notify_one();
    }

    /// See [`Wal::host`](super::Wal::host).
    pub(super) fn host(&self, runtime: Arc<Runtime>, until: impl Future<Output = ()>) {
        *self.runtime.lock() = Arc::downgrade(&runtime);
        self.set_hosted(true);
        let (mut until, mut slow) = (pin!(until), 0);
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

    /// Completes when a turn of the host is due, and everything else that was has had its own: who
    /// sends an entry to others does so before he flushes it.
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

/// Ends a runtime with the last one who runs it, without waiting for what it still does.
fn end(runtime: Arc<Runtime>) {
    if let Some(runtime) = Arc::into_inner(runtime) {
        runtime.shutdown_background();
    }
}
