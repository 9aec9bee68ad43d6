//! WAL write latency over the last minute. The lifetime figures hide a disk that has become slow.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use raft::wal::{Wal, WalStats};

const SAMPLE_INTERVAL: Duration = Duration::from_secs(5);

/// Samples in the window.
const SAMPLES: usize = 12;

/// Samples of the WAL's counters, oldest first.
#[derive(Default)]
pub(crate) struct RecentFlushes(Mutex<VecDeque<WalStats>>);

#[derive(Debug, PartialEq, Eq)]
pub(super) struct Latency {
    pub(super) flushes: u64,
    pub(super) mean_us: u64,
    /// Rounded down to a power of two.
    pub(super) p99_us: u64,
}

impl RecentFlushes {
    fn push(&self, sample: WalStats) {
        let mut samples = self.0.lock();
        if samples.len() == SAMPLES {
            samples.pop_front();
        }
        samples.push_back(sample);
    }

    /// The latency between the oldest sample and `now`.
    pub(super) fn until(&self, now: &WalStats) -> Latency {
        let first = self.0.lock().front().cloned().unwrap_or_default();
        let flushes = now.flushes.saturating_sub(first.flushes);
        let sum_us = now.flush_time_sum.saturating_sub(first.flush_time_sum).as_micros();
        let mut slower = 0;
        let step = (1..now.flush_time_steps.len()).rev().find(|&step| {
            slower += now.flush_time_steps[step].saturating_sub(first.flush_time_steps[step]);
            slower > flushes / 100
        });
        Latency {
            flushes,
            mean_us: u64::try_from(sum_us).unwrap_or(u64::MAX).checked_div(flushes).unwrap_or(0),
            p99_us: step.map_or(0, |step| 1 << (step - 1)),
        }
    }
}

/// Never returns.
pub(crate) async fn sample(recent: Arc<RecentFlushes>, wal: Wal) {
    loop {
        recent.push(wal.stats());
        tokio::time::sleep(SAMPLE_INTERVAL).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn flush(stats: &mut WalStats, count: u32, micros: u64) {
        stats.flushes += u64::from(count);
        stats.flush_time_sum += Duration::from_micros(micros) * count;
        stats.flush_time_steps[micros.ilog2() as usize + 1] += u64::from(count);
    }

    #[test]
    fn only_the_window_counts() {
        let recent = RecentFlushes::default();
        let mut stats = WalStats::default();
        flush(&mut stats, 1_000_000, 100);
        recent.push(stats.clone());
        flush(&mut stats, 10, 300_000);
        assert_eq!(
            recent.until(&stats),
            Latency { flushes: 10, mean_us: 300_000, p99_us: 262_144 }
        );

        (0..SAMPLES).for_each(|_| recent.push(stats.clone()));
        assert_eq!(recent.until(&stats), Latency { flushes: 0, mean_us: 0, p99_us: 0 });
        flush(&mut stats, 199, 100);
        flush(&mut stats, 1, 300_000);
        assert_eq!(recent.until(&stats).p99_us, 64);
    }
}
