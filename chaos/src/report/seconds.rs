//! Call counts and latencies in time buckets.

use crate::verify::History;
use crate::verify::call::Outcome;

/// Maximum number of buckets; longer histories get wider ones.
const MAX_SPANS: u64 = 240;

/// Calls that completed within one bucket.
#[derive(Clone, Debug, Default)]
pub(super) struct Span {
    /// Acknowledged, refused, without an answer, and failed.
    pub(super) counts: [u64; 4],
    /// Latencies of those with an answer, ascending, in microseconds.
    latencies_us: Vec<u64>,
}

/// Labels of a bucket's counts.
pub(super) const OUTCOMES: [&str; 4] = ["acknowledged", "refused", "no answer", "failed"];

/// A history divided into equal buckets.
#[derive(Clone, Debug)]
pub(super) struct Seconds {
    /// Bucket width in microseconds; a whole number of seconds.
    pub(super) span_us: u64,
    /// Start of the first bucket.
    pub(super) from_us: u64,
    pub(super) spans: Vec<Span>,
}

impl Seconds {
    pub(super) fn of(history: &History) -> Self {
        let calls = history.calls();
        let from_us = calls.iter().map(|call| call.invoked_us).min().unwrap_or(0);
        let from_us = from_us - from_us % 1_000_000;
        let to_us = calls.iter().map(|call| call.completed_us).max().unwrap_or(from_us);
        let seconds = (to_us - from_us) / 1_000_000 + 1;
        let span_us = seconds.div_ceil(MAX_SPANS) * 1_000_000;
        let count = (to_us - from_us) / span_us + 1;
        let mut spans = vec![Span::default(); count as usize];
        for call in calls {
            let span = &mut spans[((call.completed_us - from_us) / span_us) as usize];
            let outcome = match call.outcome {
                Outcome::Ok => 0,
                Outcome::Refused => 1,
                Outcome::Unknown => 2,
                Outcome::Failed | Outcome::Defect => 3,
            };
            span.counts[outcome] += 1;
            if outcome < 2 {
                span.latencies_us.push(call.completed_us - call.invoked_us);
            }
        }
        spans.iter_mut().for_each(|span| span.latencies_us.sort_unstable());
        Self { span_us, from_us, spans }
    }

    /// End of the last bucket, in microseconds.
    pub(super) fn to_us(&self) -> u64 {
        self.from_us + self.span_us * self.spans.len() as u64
    }

    /// Peak calls per second.
    pub(super) fn peak(&self) -> f64 {
        let most = self.spans.iter().map(|span| span.counts.iter().sum::<u64>()).max();
        self.per_second(most.unwrap_or(0)).max(1.0)
    }

    /// Converts a bucket's count to a rate.
    pub(super) fn per_second(&self, count: u64) -> f64 {
        count as f64 * 1e6 / self.span_us as f64
    }
}

impl Span {
    /// A latency percentile in milliseconds.
    pub(super) fn latency_ms(&self, percent: usize) -> Option<f64> {
        let place = (self.latencies_us.len() * percent).div_ceil(100);
        self.latencies_us.get(place.checked_sub(1)?).map(|us| *us as f64 / 1_000.0)
    }
}
