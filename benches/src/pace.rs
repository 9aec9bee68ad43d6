//! Pacing for open-loop load.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use rand::rngs::SmallRng;
use rand::{RngExt as _, SeedableRng as _};
use tokio::sync::Notify;

/// Minimum and maximum tick interval in seconds. Tokio's 1 ms timers are too coarse for
/// sub-millisecond latencies.
const TICK: (f64, f64) = (250e-6, 500e-6);

/// Target arrivals per wake-up. Batching saves CPU, which the client shares with the servers.
const ARRIVALS_PER_TICK: f64 = 25.0;

/// One worker's arrivals: a Poisson process.
#[derive(Debug)]
pub struct Arrivals {
    start: Instant,
    /// Time of the next arrival, relative to `start`.
    next_ns: f64,
    mean_ns: f64,
    rng: SmallRng,
}

impl Arrivals {
    /// Schedules `per_second` arrivals on average, beginning at `start`.
    #[must_use]
    pub fn new(start: Instant, per_second: f64, seed: u64) -> Self {
        Self { start, next_ns: 0.0, mean_ns: 1e9 / per_second, rng: SmallRng::seed_from_u64(seed) }
    }

    /// Takes the next arrival due by `now` and returns its scheduled time. Call until `None`.
    pub fn due(&mut self, now: Instant) -> Option<Instant> {
        let intended_ns = self.due_ns(nanos(now.checked_duration_since(self.start)?))?;
        Some(self.start + Duration::from_nanos(intended_ns))
    }

    /// Like [`Arrivals::due`], in nanoseconds since the start to avoid `Instant` arithmetic.
    pub(crate) fn due_ns(&mut self, now_ns: u64) -> Option<u64> {
        let intended_ns = self.next_ns as u64;
        if intended_ns > now_ns {
            return None;
        }
        let even: f64 = self.rng.random();
        self.next_ns -= self.mean_ns * (1.0 - even).ln();
        Some(intended_ns)
    }
}

/// Converts to nanoseconds, saturating at about 584 years.
pub(crate) fn nanos(time: Duration) -> u64 {
    u64::try_from(time.as_nanos()).unwrap_or(u64::MAX)
}

/// A thread that wakes workers at every tick.
#[derive(Debug)]
pub struct Ticker {
    stop: Arc<AtomicBool>,
    thread: Option<JoinHandle<()>>,
}

impl Ticker {
    /// Starts the thread. `per_second` is the total arrival rate of all workers.
    #[must_use]
    pub fn start(workers: Vec<Arc<Notify>>, per_second: f64) -> Self {
        let tick = Duration::from_secs_f64((ARRIVALS_PER_TICK / per_second).clamp(TICK.0, TICK.1));
        let stop = Arc::new(AtomicBool::new(false));
        let stopped = stop.clone();
        let thread = std::thread::spawn(move || {
            while !stopped.load(Ordering::Relaxed) {
                std::thread::sleep(tick);
                workers.iter().for_each(|worker| worker.notify_one());
            }
        });
        Self { stop, thread: Some(thread) }
    }
}

impl Drop for Ticker {
    fn drop(&mut self) {
        self.stop.store(true, Ordering::Relaxed);
        if let Some(thread) = self.thread.take() {
            let _ = thread.join();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn arrivals_come_at_their_rate_and_never_ahead_of_time() {
        let start = Instant::now();
        let mut arrivals = Arrivals::new(start, 1_000.0, 7);
        let end = start + Duration::from_secs(10);
        let mut count = 0;
        while let Some(intended) = arrivals.due(end) {
            assert!(intended <= end);
            count += 1;
        }
        assert!((9_500..10_500).contains(&count), "{count}");
    }
}
