//! Polling for synchronous tests.

use std::fmt::Debug;
use std::time::Duration;

use crate::Poller;

/// Longer than [`crate::DEADLINE`], because these tests wait for whole commands and replica moves.
const DEADLINE: Duration = Duration::from_secs(120);

/// Repeats `attempt` until it succeeds. A timeout shows the last error.
#[track_caller]
pub fn retry<T, E: Debug>(what: &str, mut attempt: impl FnMut() -> Result<T, E>) -> T {
    let poller = Poller::new(DEADLINE);
    loop {
        match (attempt(), poller.interval()) {
            (Ok(value), _) => return value,
            (Err(_), Some(interval)) => std::thread::sleep(interval),
            (Err(error), None) => panic!("timed out: {what}: {error:?}"),
        }
    }
}

/// Polls until `condition` holds.
#[track_caller]
pub fn until(what: &str, mut condition: impl FnMut() -> bool) {
    retry(what, || condition().then_some(()).ok_or("not yet"));
}
