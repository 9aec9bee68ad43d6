//! Waiting for a condition.

use std::time::Duration;

use anyhow::{Context as _, Result};
use tokio::time::{Instant, sleep};

/// Time allowed for starting, recovering and settling. It suits debug builds on a loaded machine.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(90);
pub(crate) const POLL: Duration = Duration::from_millis(100);
const MAX_PAUSE: Duration = Duration::from_secs(8);

/// Repeats `attempt` until it succeeds, or until one that began after [`TIMEOUT`] has failed.
pub(crate) async fn until<T>(mut attempt: impl AsyncFnMut() -> Result<T>) -> Result<T> {
    let started = Instant::now();
    loop {
        let is_last = started.elapsed() > TIMEOUT;
        let result = attempt().await;
        if result.is_ok() || is_last {
            return result.with_context(|| format!("after {TIMEOUT:?}"));
        }
        sleep((started.elapsed() / 6).clamp(POLL, MAX_PAUSE)).await;
    }
}
