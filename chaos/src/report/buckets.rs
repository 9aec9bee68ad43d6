//! Call counts and latencies in time buckets.

use crate::verify::History;
use crate::verify::call::Outcome;

/// Maximum number of buckets; longer histories get wider ones.
const MAX_BUCKETS: u64 = 240;

/// Calls that completed within one bucket.
#[derive(Clone, Debug, Default)]
pub(super) struct Bucket {
    /// Acknowledged, refused, without an answer, and failed.
    pub(super) counts: [u64; 4],
    /// Latencies of those with an answer, ascending, in microseconds.
    latencies_us: Vec<u64>,
}

/// Labels of a bucket's counts.
pub(super) const OUTCOMES: [&str; 4] = ["acknowledged", "refused", "no answer", "failed"];

/// A history divided into equal buckets.
#[derive(Clone, Debug)]
pub(super) struct Buckets {
    /// Bucket width in microseconds; a whole number of seconds.
    pub(super) bucket_us: u64,
    /// Start of the first bucket.
    pub(super) from_us: u64,
    pub(super) buckets: Vec<Bucket>,
}

impl Buckets {
    pub(super) fn of(history: &History) -> Self {
        let calls = history.calls();
        let from_us = calls.iter().map(|call| call.invoked_us).min().unwrap_or(0);
        let from_us = from_us - from_us % 1_000_000;
        let to_us = calls.iter().map(|call| call.completed_us).max().unwrap_or(from_us);
        let seconds = (to_us - from_us) / 1_000_000 + 1;
        let bucket_us = seconds.div_ceil(MAX_BUCKETS) * 1_000_000;
        let count = (to_us - from_us) / bucket_us + 1;
        let mut buckets = vec![Bucket::default(); count as usize];
        for call in calls {
            let bucket = &mut buckets[((call.completed_us - from_us) / bucket_us) as usize];
            let outcome = match call.outcome {
                Outcome::Ok => 0,
                Outcome::Refused => 1,
                Outcome::Unknown => 2,
                Outcome::Failed | Outcome::Defect => 3,
            };
            bucket.counts[outcome] += 1;
            if outcome < 2 {
                bucket.latencies_us.push(call.completed_us - call.invoked_us);
            }
        }
        buckets.iter_mut().for_each(|bucket| bucket.latencies_us.sort_unstable());
        Self { bucket_us, from_us, buckets }
    }

    /// End of the last bucket, in microseconds.
    pub(super) fn to_us(&self) -> u64 {
        self.from_us + self.bucket_us * self.buckets.len() as u64
    }

    /// Peak calls per second.
    pub(super) fn peak(&self) -> f64 {
        let most = self.buckets.iter().map(|bucket| bucket.counts.iter().sum::<u64>()).max();
        self.per_second(most.unwrap_or(0)).max(1.0)
    }

    /// Converts a bucket's count to a rate.
    pub(super) fn per_second(&self, count: u64) -> f64 {
        count as f64 * 1e6 / self.bucket_us as f64
    }
}

impl Bucket {
    /// A latency percentile in milliseconds.
    pub(super) fn latency_ms(&self, percent: usize) -> Option<f64> {
        let place = (self.latencies_us.len() * percent).div_ceil(100);
        self.latencies_us.get(place.checked_sub(1)?).map(|us| *us as f64 / 1_000.0)
    }
}
