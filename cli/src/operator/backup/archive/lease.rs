//! Renews the archiver's lease, so that a restore can tell that the archive is still growing.

use std::time::Duration;

use backup::archive::Archive;
use backup::lease::Lease;
use tokio::time::Instant;

use crate::operator::backup::now_ms;

/// Each renewal is a write to the store.
const MIN_INTERVAL: Duration = Duration::from_secs(1);

/// Allows for a slow round, and for a restoring machine whose clock is a little ahead.
const MARGIN: Duration = Duration::from_secs(5);

pub(super) struct LeaseWriter<'a> {
    archive: &'a Archive,
    /// The pause between two rounds.
    interval: Duration,
    renewed_at: Option<Instant>,
}

impl<'a> LeaseWriter<'a> {
    pub(super) fn new(archive: &'a Archive, interval: Duration) -> Self {
        Self { archive, interval, renewed_at: None }
    }

    /// Follows a round that took `round_time`.
    pub(super) async fn renew(&mut self, round_time: Duration) -> Result<(), backup::Error> {
        if self.renewed_at.is_some_and(|at| at.elapsed() < MIN_INTERVAL) {
            return Ok(());
        }
        let duration = self.interval.saturating_add(MIN_INTERVAL + 2 * round_time + MARGIN);
        let duration_ms = u64::try_from(duration.as_millis()).unwrap_or(u64::MAX);
        Lease::new(now_ms(), duration_ms).write(self.archive).await?;
        self.renewed_at = Some(Instant::now());
        Ok(())
    }
}
