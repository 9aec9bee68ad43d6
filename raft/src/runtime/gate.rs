//! Pauses groups of tasks while time advances, to simulate a stopped process.

use std::cell::{Cell, RefCell};
use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};

use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::time::Instant;

/// Polls between livelock checks.
const POLLS_PER_CHECK: u32 = 1 << 14;

/// Consecutive checks without clock progress that indicate a livelock. A busy cluster polls a few
/// hundred times per millisecond.
const MAX_STALLED_CHECKS: u32 = 64;

thread_local! {
    /// The gate of the running task.
    static CURRENT: RefCell<Option<Gate>> = const { RefCell::new(None) };
    /// Polls since the last check.
    static POLLS: Cell<u32> = const { Cell::new(0) };
    /// The time at the last check, and how often it has repeated.
    static SEEN: Cell<Option<(Instant, u32)>> = const { Cell::new(None) };
}

/// Pauses and resumes the tasks of one simulated process. Tasks that openraft spawns inherit the
/// gate.
#[derive(Clone, Debug, Default)]
pub struct Gate(Arc<Mutex<State>>, Arc<Notify>);

#[derive(Debug, Default)]
struct State {
    closed: bool,
    /// Tasks woken while the gate was closed.
    stopped: Vec<Waker>,
}

impl Gate {
    /// An open gate.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// Pauses all guarded tasks. Time keeps advancing, so their timers may expire meanwhile.
    pub fn close(&self) {
        self.0.lock().closed = true;
    }

    /// Resumes the guarded tasks.
    pub fn open(&self) {
        let stopped = {
            let mut state = self.0.lock();
            state.closed = false;
            std::mem::take(&mut state.stopped)
        };
        stopped.into_iter().for_each(Waker::wake);
    }

    /// Completes when guarded tasks livelock, polling endlessly while virtual time stands still.
    /// The gate is closed at that point.
    pub async fn spun(&self) {
        self.1.notified().await;
    }

    /// Closes the gate when the clock stands still for too many polls.
    fn watch(&self) {
        let polls = POLLS.get() + 1;
        POLLS.set(polls % POLLS_PER_CHECK);
        if polls < POLLS_PER_CHECK {
            return;
        }
        let now = Instant::now();
        let looks = SEEN.get().filter(|(at, _)| *at == now).map_or(0, |(_, looks)| looks + 1);
        SEEN.set(Some((now, looks)));
        if looks >= MAX_STALLED_CHECKS {
            self.close();
            self.1.notify_one();
        }
    }

    /// Puts a future behind the gate.
    pub fn guard<F: Future>(&self, future: F) -> Gated<F> {
        Gated { gate: self.clone(), future: Box::pin(future) }
    }

    /// The gate of the running task.
    pub(super) fn current() -> Option<Self> {
        CURRENT.with_borrow(Clone::clone)
    }
}

/// A future behind a [`Gate`].
#[derive(Debug)]
pub struct Gated<F> {
    gate: Gate,
    future: Pin<Box<F>>,
}

impl<F: Future> Future for Gated<F> {
    type Output = F::Output;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<F::Output> {
        self.gate.watch();
        let mut state = self.gate.0.lock();
        if state.closed {
            state.stopped.push(context.waker().clone());
            return Poll::Pending;
        }
        drop(state);
        let _before = RestoreGate(CURRENT.replace(Some(self.gate.clone())));
        self.future.as_mut().poll(context)
    }
}

/// Restores the caller's gate, even if the future panics.
struct RestoreGate(Option<Gate>);

impl Drop for RestoreGate {
    fn drop(&mut self) {
        CURRENT.set(self.0.take());
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use openraft::AsyncRuntime as _;

    use super::super::Runtime;
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_closed_gate_pauses_a_task_and_the_tasks_that_it_spawned() {
        let gate = Gate::new();
        let nap = || tokio::time::sleep(Duration::from_secs(1));
        let outer = tokio::spawn(gate.guard(async move { Runtime::spawn(nap()).await }));
        tokio::task::yield_now().await;
        gate.close();
        tokio::time::sleep(Duration::from_secs(60)).await;
        assert!(!outer.is_finished());
        let asked = tokio::time::Instant::now();
        gate.open();
        outer.await.unwrap().unwrap();
        assert!(asked.elapsed() < Duration::from_secs(1), "its second was over long ago");
        assert!(Gate::current().is_none());
    }

    #[tokio::test(start_paused = true)]
    async fn tasks_that_wake_each_other_without_end_are_stopped() {
        let gate = Gate::new();
        let began = Instant::now();
        let endless = tokio::spawn(gate.guard(async {
            loop {
                tokio::task::yield_now().await;
            }
        }));
        gate.spun().await;
        assert_eq!(began.elapsed(), Duration::ZERO);
        endless.abort();
    }
}
