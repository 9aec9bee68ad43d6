//! Waits for a condition, with a deadline and backoff.

use std::fmt::{Debug, Display};
use std::time::Duration;

use tokio::time::Instant;

/// Timeout for a condition within the test process.
pub const DEADLINE: Duration = Duration::from_secs(30);

const MIN_INTERVAL: Duration = Duration::from_millis(5);
const MAX_INTERVAL: Duration = Duration::from_millis(200);

/// Paces a polling loop. Follows tokio's clock, which a test may have paused.
#[derive(Debug)]
pub struct Poller {
    started: Instant,
    timeout: Duration,
}

impl Poller {
    /// Starts the timeout.
    pub fn new(timeout: Duration) -> Self {
        Self { started: Instant::now(), timeout }
    }

    /// The pause before the next attempt; `None` after the timeout. It grows, so that polling
    /// leaves the CPU to the work that the test waits for.
    pub fn interval(&self) -> Option<Duration> {
        let elapsed = self.started.elapsed();
        (elapsed < self.timeout).then(|| (elapsed / 8).clamp(MIN_INTERVAL, MAX_INTERVAL))
    }

    /// Sleeps until the next attempt, or fails the test with `state`.
    #[track_caller]
    pub fn pause(&self, state: impl Display) -> tokio::time::Sleep {
        let Some(interval) = self.interval() else { panic!("timed out: {state}") };
        tokio::time::sleep(interval)
    }
}

/// Repeats `attempt` until it succeeds. A timeout shows the last error.
pub async fn retry<T, E: Debug>(what: &str, mut attempt: impl AsyncFnMut() -> Result<T, E>) -> T {
    let poller = Poller::new(DEADLINE);
    loop {
        match attempt().await {
            Ok(value) => return value,
            Err(error) => poller.pause(format!("{what}: {error:?}")).await,
        }
    }
}

/// Polls until `probe` returns a value.
pub async fn eventually<T>(what: &str, mut probe: impl AsyncFnMut() -> Option<T>) -> T {
    retry(what, async || probe().await.ok_or("not yet")).await
}

/// Polls until `condition` holds.
pub async fn until(what: &str, mut condition: impl AsyncFnMut() -> bool) {
    eventually(what, async || condition().await.then_some(())).await;
}
