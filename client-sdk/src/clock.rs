//! A coarse clock, updated once per kernel tick. Reading the precise clock accounts for about a
//! fifth of the caller's CPU time per command.

use std::time::{Duration, Instant};

/// The precise time on tokio's clock, which a test may have paused.
#[inline]
pub(crate) fn now() -> Instant {
    tokio::time::Instant::now().into_std()
}

/// The deadline of one attempt.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Deadline {
    pub(crate) at: Instant,
    /// The timeout sent to the node. Never 0, which would disable it.
    pub(crate) timeout_ms: u32,
}

impl Deadline {
    pub(crate) fn new(at: Instant, now: Instant) -> Self {
        let left = at.saturating_duration_since(now).as_millis();
        Self { at, timeout_ms: u32::try_from(left).unwrap_or(u32::MAX).max(1) }
    }
}

/// Computes deadlines for a fixed timeout, reading the precise clock once per tick.
#[derive(Debug)]
pub(crate) struct DeadlineCache {
    length: Duration,
    /// The last deadline, and the tick in which it was set.
    last: Option<(Duration, Deadline)>,
}

impl DeadlineCache {
    pub(crate) fn new(length: Duration) -> Self {
        Self { length, last: None }
    }

    /// The deadline for a command submitted now. May be early by one tick, about 10 ms.
    #[inline]
    pub(crate) fn deadline(&mut self) -> Deadline {
        // Ticks are only compared for equality, so wall-clock adjustments are harmless.
        self.deadline_in(coarse_unix_time(), now)
    }

    #[inline]
    fn deadline_in(&mut self, tick: Duration, now: impl FnOnce() -> Instant) -> Deadline {
        match self.last {
            Some((set_in, deadline)) if set_in == tick => deadline,
            _ => {
                let now = now();
                self.last.insert((tick, Deadline::new(now + self.length, now))).1
            }
        }
    }
}

/// Approximate time since the Unix epoch.
pub(crate) fn coarse_unix_time() -> Duration {
    #[cfg(target_os = "linux")]
    {
        use rustix::time::{ClockId, clock_gettime};
        Duration::try_from(clock_gettime(ClockId::RealtimeCoarse)).unwrap_or_default()
    }
    #[cfg(not(target_os = "linux"))]
    {
        use std::time::{SystemTime, UNIX_EPOCH};
        SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use std::time::{SystemTime, UNIX_EPOCH};

    use super::*;

    /// A tick is at most 10 ms. The rest allows for scheduling delays on a busy machine.
    const ABOUT: Duration = Duration::from_millis(500);

    #[test]
    fn coarse_clock_tracks_the_precise_clock() {
        let exact = SystemTime::now().duration_since(UNIX_EPOCH).unwrap();
        assert!(exact.abs_diff(coarse_unix_time()) < ABOUT);
    }

    #[test]
    fn a_deadline_is_set_once_in_a_tick_wherever_the_clock_is_set_to() {
        let start = Instant::now();
        let ms = Duration::from_millis;
        let mut deadlines = DeadlineCache::new(ms(100));
        for (tick, now, at) in [(50, 0, 100), (50, 3, 100), (54, 4, 104), (1, 8, 108)] {
            let deadline = deadlines.deadline_in(ms(tick), || start + ms(now));
            assert_eq!(deadline, Deadline { at: start + ms(at), timeout_ms: 100 });
        }
    }

    #[test]
    fn a_past_deadline_is_not_treated_as_no_deadline() {
        let at = Instant::now();
        assert_eq!(Deadline::new(at, at + ABOUT).timeout_ms, 1);
    }
}
