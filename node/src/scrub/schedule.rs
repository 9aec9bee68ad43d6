//! When the scrubber verifies which part, and how fast. Time is an argument.

use std::time::Duration;

/// A background pass takes 2 % of one thread's time, and a requested one 20 %.
const BACKGROUND: Rate = Rate { pause_per_work: 49, bytes_per_s: 8 << 20 };
const REQUESTED: Rate = Rate { pause_per_work: 4, bytes_per_s: 128 << 20 };

/// A longer step has waited for the CPU or the disk, and has not used them all that time.
const MAX_PAUSE: Duration = Duration::from_secs(2);

/// A pass is overdue after this many intervals.
const OVERDUE_INTERVALS: u64 = 2;

struct Rate {
    pause_per_work: u32,
    bytes_per_s: u32,
}

/// The pause after a step that has verified `bytes` in the time `took`.
pub(super) fn pause(is_requested: bool, bytes: u64, took: Duration) -> Duration {
    let rate = if is_requested { REQUESTED } else { BACKGROUND };
    let for_disk = Duration::from_secs(bytes) / rate.bytes_per_s;
    (took * rate.pause_per_work).max(for_disk).min(MAX_PAUSE)
}

/// The progress that survives a restart. Times are Unix milliseconds.
#[derive(Clone, PartialEq, prost::Message)]
pub(super) struct Progress {
    /// The start of the time over which the current pass is spread.
    #[prost(uint64, tag = "1")]
    pub(super) started_at_ms: u64,
    #[prost(uint32, tag = "2")]
    pub(super) parts_done: u32,
    /// Why a part of the current pass could not be read.
    #[prost(string, tag = "3")]
    pub(super) error: String,
    /// When a pass last read every part; 0 if none has.
    #[prost(uint64, tag = "4")]
    pub(super) completed_at_ms: u64,
    /// When the first pass began.
    #[prost(uint64, tag = "5")]
    pub(super) first_started_at_ms: u64,
}

impl Progress {
    pub(super) fn first(now_ms: u64) -> Self {
        Self { started_at_ms: now_ms, first_started_at_ms: now_ms, ..Self::default() }
    }

    /// The wait for the next part. Each part is due at the end of its share of the interval.
    pub(super) fn wait(&self, parts: u32, interval_ms: u64, now_ms: u64) -> Duration {
        let share_ms = interval_ms / u64::from(parts);
        let due_at_ms = self.started_at_ms + share_ms * u64::from(self.parts_done + 1);
        // The clock may have been set back.
        Duration::from_millis(due_at_ms.saturating_sub(now_ms).min(share_ms))
    }

    /// Begins the next pass, and returns the error of the one that has ended.
    pub(super) fn end_pass(&mut self, now_ms: u64) -> String {
        if self.error.is_empty() {
            self.completed_at_ms = now_ms;
        }
        self.restart(now_ms)
    }

    /// Abandons the current pass for a new one, and returns its error.
    pub(super) fn restart(&mut self, now_ms: u64) -> String {
        self.started_at_ms = now_ms;
        self.parts_done = 0;
        std::mem::take(&mut self.error)
    }

    pub(super) fn is_late(&self, interval_ms: u64, now_ms: u64) -> bool {
        let since_ms = self.completed_at_ms.max(self.first_started_at_ms);
        interval_ms > 0 && now_ms.saturating_sub(since_ms) > OVERDUE_INTERVALS * interval_ms
    }
}

/// Each node begins its pass at another part, so that the replicas of a shard are verified at
/// different times. `rank` is the node's position among `nodes`.
pub(super) fn order<T>(mut parts: Vec<T>, rank: usize, nodes: usize) -> Vec<T> {
    let first = (rank * parts.len()).div_ceil(nodes.max(1)) % parts.len();
    parts.rotate_left(first);
    parts
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOUR_MS: u64 = 3_600_000;
    const DAY_MS: u64 = 24 * HOUR_MS;

    #[test]
    fn the_parts_are_spread_over_the_interval() {
        let mut progress = Progress::first(DAY_MS);
        assert_eq!(progress.wait(24, DAY_MS, DAY_MS), Duration::from_hours(1));
        progress.parts_done = 5;
        let wait = |now_ms| progress.wait(24, DAY_MS, now_ms);
        assert_eq!(wait(DAY_MS + 5 * HOUR_MS + HOUR_MS / 2), Duration::from_mins(30));
        assert_eq!(wait(3 * DAY_MS), Duration::ZERO, "a node that was down catches up");
        assert_eq!(wait(0), Duration::from_hours(1), "a clock that was set back delays nothing");
    }

    #[test]
    fn only_a_pass_without_errors_ends_the_lateness() {
        let mut progress = Progress::first(DAY_MS);
        assert!(!progress.is_late(DAY_MS, 3 * DAY_MS));
        progress.error = "input/output error".to_owned();
        assert_eq!(progress.end_pass(3 * DAY_MS), "input/output error");
        assert!(progress.is_late(DAY_MS, 3 * DAY_MS + 1));
        assert!(!progress.is_late(0, 3 * DAY_MS + 1), "background passes are off");
        progress.end_pass(4 * DAY_MS);
        assert!(!progress.is_late(DAY_MS, 6 * DAY_MS));
    }

    #[test]
    fn three_nodes_are_never_at_the_same_part() {
        for parts in 3..40 {
            let [a, b, c] = [0, 1, 2].map(|rank| order(Vec::from_iter(0..parts), rank, 3));
            assert!((0..parts).all(|n| a[n] != b[n] && b[n] != c[n] && a[n] != c[n]), "{parts}");
        }
    }

    #[test]
    fn a_pause_bounds_both_the_share_of_time_and_the_rate_of_reads() {
        let ms = Duration::from_millis;
        assert_eq!(pause(false, 1_000, ms(10)), ms(490));
        assert_eq!(pause(false, 1 << 20, ms(1)), ms(125));
        assert_eq!(pause(true, 1 << 20, ms(10)), ms(40));
    }
}
