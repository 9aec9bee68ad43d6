//! Notices when a majority of the clocks jumps. No node contradicts another then, so this compares
//! the majority's time with the time that has passed.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use raft::{QuorumTime, ShardLog as _};

use super::Monitor;

const POLL_INTERVAL: Duration = Duration::from_millis(500);

/// Smaller steps are drift or latency.
const MIN_STEP_MS: u64 = 5_000;

/// How long a jump is reported.
const REPORT_MS: u64 = 3_600_000;

#[derive(Default)]
struct Jumps {
    /// The majority's time at the last reading, and the uptime then.
    last: Option<Reading>,
    /// The sum of the recent steps, so that a corrected jump no longer counts.
    total_ms: i64,
    /// The uptime at the last step.
    stepped_at_ms: u64,
}

#[derive(Clone, Copy)]
struct Reading {
    unix_ms: u64,
    uptime_ms: u64,
}

impl Jumps {
    /// Takes the bounds that the voters' clocks put on the time. Returns the forward jump.
    fn observe(&mut self, time: QuorumTime, uptime_ms: u64) -> u64 {
        if uptime_ms.saturating_sub(self.stepped_at_ms) >= REPORT_MS {
            self.total_ms = 0;
        }
        match (time, self.last) {
            (QuorumTime::Between(earliest_ms, latest_ms), Some(last)) => {
                let expected_ms = last.unix_ms + uptime_ms.saturating_sub(last.uptime_ms);
                let unix_ms = expected_ms.min(latest_ms).max(earliest_ms);
                let step_ms = unix_ms.wrapping_sub(expected_ms).cast_signed();
                if step_ms.unsigned_abs() >= MIN_STEP_MS {
                    self.total_ms += step_ms;
                    self.stepped_at_ms = uptime_ms;
                }
                self.last = Some(Reading { unix_ms, uptime_ms });
            }
            // Wider bounds may include a wrong clock.
            (QuorumTime::Between(unix_ms, latest_ms), None)
                if latest_ms - unix_ms < MIN_STEP_MS =>
            {
                self.last = Some(Reading { unix_ms, uptime_ms });
            }
            _ => {}
        }
        self.total_ms.max(0).unsigned_abs()
    }
}

/// Unlike the monotonic clock, this includes the time for which the machine was suspended.
fn machine_uptime_ms() -> Option<u64> {
    let text = std::fs::read_to_string("/proc/uptime").ok()?;
    Some((text.split(' ').next()?.parse::<f64>().ok()? * 1e3) as u64)
}

/// Never returns.
pub(crate) async fn watch(monitor: Arc<Monitor>) {
    let mut jumps = Jumps::default();
    let has_uptime = machine_uptime_ms().is_some();
    loop {
        let uptime_ms =
            if has_uptime { machine_uptime_ms() } else { Some(monitor.clock.monotonic_ms()) };
        if let Some(uptime_ms) = uptime_ms {
            let group = monitor.shards.groups().into_iter().next();
            let time = group.map(|it| it.replica.quorum_time(monitor.clock.wall_ms()));
            let jump_ms = jumps.observe(time.unwrap_or(QuorumTime::Unknown), uptime_ms);
            monitor.clock_jump_ms.store(jump_ms, Ordering::Relaxed);
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The jump after each reading of the two bounds and the uptime, in seconds.
    fn jumps(readings: &[[u64; 3]]) -> Vec<u64> {
        let mut jumps = Jumps::default();
        let observe = |&[earliest, latest, uptime]: &[u64; 3]| {
            let time = QuorumTime::Between(earliest * 1_000, latest * 1_000);
            jumps.observe(time, uptime * 1_000) / 1_000
        };
        readings.iter().map(observe).collect()
    }

    #[test]
    fn a_jump_is_reported_for_an_hour_or_until_it_is_corrected() {
        let start = [100, 100, 0];
        let jump = [901, 901, 1];
        assert_eq!(
            jumps(&[start, jump, [4_500, 4_500, 3_600], [4_501, 4_501, 3_601]]),
            [0, 800, 800, 0]
        );
        assert_eq!(jumps(&[start, jump, [102, 102, 2]]), [0, 800, 0]);
        assert_eq!(
            jumps(&[start, [101, 901, 1], [902, 902, 2]]),
            [0, 0, 800],
            "one after the other"
        );
    }

    #[test]
    fn a_suspension_or_one_wrong_clock_is_no_jump() {
        // After a suspension, the peers' last responses are outdated for a moment.
        assert_eq!(jumps(&[[100, 100, 0], [100, 100, 9_000], [9_101, 9_101, 9_001]]), [0; 3]);
        assert_eq!(jumps(&[[1, 900, 0], [901, 901, 1], [902, 5_000, 2]]), [0; 3]);
    }
}
