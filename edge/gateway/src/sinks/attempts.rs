//! Retries, and the failures that they are waiting out.

use std::collections::BTreeMap;
use std::num::NonZeroU32;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use base::error::{Error, Result};
use base::jobs::worker::retry_delay_ms;
use metrics::counter;
use parking_lot::Mutex;

/// Bounds how long a sink stays idle after its target has recovered.
const MAX_DELAY: Duration = Duration::from_secs(60);

/// Shared by the shards of one sink.
pub(super) struct Attempts {
    sink: String,
    first_delay_ms: NonZeroU32,
    /// The last error of each operation that is being retried.
    errors: Mutex<BTreeMap<u64, String>>,
    next_id: AtomicU64,
}

impl Attempts {
    pub(super) fn new(sink: &str, first_delay_ms: NonZeroU32) -> Self {
        Self { sink: sink.into(), first_delay_ms, errors: Mutex::default(), next_id: 0.into() }
    }

    pub(super) fn begin(&self) -> Operation<'_> {
        Operation { attempts: self, id: self.next_id.fetch_add(1, Ordering::Relaxed), failures: 0 }
    }

    pub(super) async fn until_ok<T, F>(&self, attempt: impl Fn() -> F) -> T
    where
        F: Future<Output = Result<T>>,
    {
        let mut operation = self.begin();
        loop {
            match attempt().await {
                Ok(value) => return value,
                Err(error) => operation.failed(&error),
            }
            operation.back_off(Duration::ZERO).await;
        }
    }

    pub(super) fn delivered(&self, messages: u64) {
        counter!("sink_delivered_total", "sink" => self.sink.clone()).increment(messages);
    }

    /// The error of the oldest operation that is being retried.
    pub(super) fn error(&self) -> Option<String> {
        self.errors.lock().values().next().cloned()
    }
}

/// The sink counts as failing from an operation's first failure until it is dropped.
pub(super) struct Operation<'a> {
    attempts: &'a Attempts,
    id: u64,
    pub(super) failures: u32,
}

impl Operation<'_> {
    pub(super) fn failed(&mut self, error: &Error) {
        let Attempts { sink, errors, .. } = self.attempts;
        self.failures += 1;
        tracing::warn!(sink, %error, "sink attempt failed");
        counter!("sink_failures_total", "sink" => sink.clone()).increment(1);
        errors.lock().insert(self.id, error.to_string());
    }

    pub(super) async fn back_off(&self, at_least: Duration) {
        let delay_ms = retry_delay_ms(self.attempts.first_delay_ms.get(), self.failures);
        tokio::time::sleep(Duration::from_millis(delay_ms).max(at_least).min(MAX_DELAY)).await;
    }
}

impl Drop for Operation<'_> {
    fn drop(&mut self) {
        self.attempts.errors.lock().remove(&self.id);
    }
}
