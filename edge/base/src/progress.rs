//! Tells the readiness check whether a background loop gets its work done.

use std::time::{Duration, Instant};

use parking_lot::Mutex;

use crate::error::{Code, Error, Result};

#[derive(Default)]
pub struct Progress {
    running_since: Mutex<Option<Instant>>,
    failure: Mutex<Option<(Instant, Error)>>,
}

impl Progress {
    /// Runs one round of the loop. A round that panics counts as still running.
    pub async fn run<T>(&self, round: impl Future<Output = T>) -> T {
        *self.running_since.lock() = Some(Instant::now());
        let output = round.await;
        *self.running_since.lock() = None;
        output
    }

    /// Remembers an outage until the next result.
    pub fn record<T>(&self, result: Result<T>) -> Result<T> {
        let outage = result.as_ref().err().filter(|error| error.is_outage());
        *self.failure.lock() = outage.map(|error| (Instant::now(), error.clone()));
        result
    }

    /// A failure is forgotten after `limit`, because a process that is not ready gets no requests
    /// that could succeed.
    pub fn check(&self, limit: Duration) -> Result<()> {
        if self.running_since.lock().is_some_and(|since| since.elapsed() > limit) {
            return Err(Code::UNAVAILABLE.error(format!("no progress for more than {limit:?}")));
        }
        match &*self.failure.lock() {
            Some((at, error)) if at.elapsed() < limit => Err(error.clone()),
            _ => Ok(()),
        }
    }
}
