//! A per-node circuit breaker.

use std::time::{Duration, Instant};

/// Opens after consecutive failures and allows one probe after a cooldown.
#[derive(Debug)]
pub(crate) struct Breaker {
    threshold: u32,
    cooldown: Duration,
    state: State,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum State {
    /// Requests are allowed. `failures` counts consecutive failures.
    Closed { failures: u32 },
    /// Requests are rejected before `until`.
    Open { until: Instant },
    /// Half-open: one probe is in flight. Another is allowed at `until` if it has not finished.
    Probing { until: Instant },
}

impl Breaker {
    /// Opens for `cooldown` after `threshold` consecutive failures.
    pub(crate) fn new(threshold: u32, cooldown: Duration) -> Self {
        Self { threshold: threshold.max(1), cooldown, state: State::Closed { failures: 0 } }
    }

    /// Whether a request is allowed. The first one after the cooldown becomes the probe.
    pub(crate) fn allow(&mut self, now: Instant) -> bool {
        match self.state {
            State::Closed { .. } => true,
            State::Open { until } | State::Probing { until } if now >= until => {
                self.state = State::Probing { until: now + self.cooldown };
                true
            }
            State::Open { .. } | State::Probing { .. } => false,
        }
    }

    /// Records a reply. A refusal also counts as success.
    pub(crate) fn success(&mut self) {
        self.state = State::Closed { failures: 0 };
    }

    /// Records a connection failure or timeout.
    pub(crate) fn failure(&mut self, now: Instant) {
        self.state = match self.state {
            State::Closed { failures } if failures + 1 < self.threshold => {
                State::Closed { failures: failures + 1 }
            }
            _ => State::Open { until: now + self.cooldown },
        };
    }

    pub(crate) fn is_closed(&self) -> bool {
        matches!(self.state, State::Closed { .. })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const COOLDOWN: Duration = Duration::from_millis(100);

    fn opened(now: Instant) -> Breaker {
        let mut breaker = Breaker::new(3, COOLDOWN);
        for _ in 0..3 {
            assert!(breaker.allow(now));
            breaker.failure(now);
        }
        breaker
    }

    #[test]
    fn the_circuit_breaker_opens_only_after_consecutive_failures() {
        let now = Instant::now();
        let mut breaker = Breaker::new(3, COOLDOWN);
        for _ in 0..10 {
            breaker.failure(now);
            breaker.failure(now);
            breaker.success();
        }
        assert!(breaker.is_closed());
        assert!(!opened(now).allow(now));
    }

    #[test]
    fn one_probe_passes_after_the_cooldown() {
        let now = Instant::now();
        let mut breaker = opened(now);
        assert!(!breaker.allow(now + COOLDOWN / 2));
        assert!(breaker.allow(now + COOLDOWN));
        assert!(!breaker.allow(now + COOLDOWN), "a second probe must wait for the first");
        breaker.success();
        assert!(breaker.is_closed());
    }

    #[test]
    fn a_failed_probe_reopens_the_circuit_breaker() {
        let now = Instant::now();
        let mut breaker = opened(now);
        assert!(breaker.allow(now + COOLDOWN));
        breaker.failure(now + COOLDOWN);
        assert!(!breaker.allow(now + COOLDOWN + COOLDOWN / 2));
        assert!(breaker.allow(now + COOLDOWN + COOLDOWN));
    }

    #[test]
    fn a_lost_probe_does_not_block_forever() {
        let now = Instant::now();
        let mut breaker = opened(now);
        assert!(breaker.allow(now + COOLDOWN));
        assert!(breaker.allow(now + COOLDOWN + COOLDOWN));
    }
}
