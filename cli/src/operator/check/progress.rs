//! Shows how far the audits of all shards are, and decides how long to wait for a replica.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use indicatif::ProgressBar;

use crate::base::output;

/// The length of the bar for one shard.
const SHARD_STEPS: u64 = 1_000;

pub(super) struct Progress {
    bar: ProgressBar,
    /// How long the replicas may go without progress.
    wait: Duration,
    shard: u32,
    /// By endpoint, the trips of that shard that its replica has checked.
    checked: BTreeMap<String, u64>,
    advanced_at: Instant,
}

impl Progress {
    pub(super) fn new(shards: usize, wait: Duration) -> Self {
        let bar = output::progress(shards as u64 * SHARD_STEPS, "{bar:30} {percent} %  {msg}");
        Self { bar, wait, shard: 0, checked: BTreeMap::new(), advanced_at: Instant::now() }
    }

    /// Notes that the audit of a shard has started.
    pub(super) fn begin(&mut self, shard: u32) {
        self.shard = shard;
        self.checked.clear();
        self.advanced_at = Instant::now();
        self.bar.set_position(u64::from(shard) * SHARD_STEPS);
        self.bar.set_message(format!("shard {shard}"));
    }

    /// Notes how many trips a replica has checked.
    pub(super) fn report(&mut self, endpoint: &str, checked: u64, total: u64) {
        let before = self.checked.insert(endpoint.to_owned(), checked);
        if before != Some(checked) {
            self.advanced_at = Instant::now();
        }
        let within_shard = checked.min(total).saturating_mul(SHARD_STEPS) / total.max(1);
        self.bar.set_position(u64::from(self.shard) * SHARD_STEPS + within_shard);
        self.bar.set_message(format!("shard {}: {checked} of {total} trips", self.shard));
    }

    /// When to give up on the replicas of the shard that have not finished.
    pub(super) fn deadline(&self) -> Instant {
        self.advanced_at + self.wait
    }
}

impl Drop for Progress {
    fn drop(&mut self) {
        self.bar.finish_and_clear();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_further_trip_extends_the_deadline() {
        let mut progress = Progress::new(2, Duration::from_secs(30));
        progress.begin(1);
        progress.report("a", 5, 10);
        assert_eq!(progress.bar.position(), 1_500);
        progress.advanced_at -= Duration::from_secs(1);
        let deadline = progress.deadline();
        progress.report("a", 5, 10);
        assert_eq!(progress.deadline(), deadline);
        progress.report("a", 6, 10);
        assert!(progress.deadline() > deadline);
    }
}
