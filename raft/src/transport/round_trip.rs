//! Warns when a peer's round-trip time is too long for the election timeouts.

use std::time::Duration;

use tokio::time::Instant;

/// Consecutive slow heartbeats before a warning, so that a single stall causes none.
const SLOW_SAMPLES: u32 = 5;

/// Minimum interval between warnings about one peer.
const WARNING_INTERVAL: Duration = Duration::from_secs(60);

/// A heartbeat that is unanswered for this long is no longer timed.
const SAMPLE_TIMEOUT: Duration = Duration::from_secs(10);

/// Times one heartbeat at a time on a connection, including those that have timed out.
#[derive(Debug, Default)]
pub(super) struct RoundTripMonitor {
    /// The session and send time of the heartbeat being timed.
    sample: Option<(u64, Instant)>,
    slow_samples: u32,
    warned_at: Option<Instant>,
}

impl RoundTripMonitor {
    pub(super) fn heartbeat_sent(&mut self, session: u64) {
        if self.sample.is_none_or(|(_, sent_at)| sent_at.elapsed() > SAMPLE_TIMEOUT) {
            self.sample = Some((session, Instant::now()));
        }
    }

    /// Records a response, and returns a warning if one is due.
    pub(super) fn received(&mut self, session: u64, limit: Duration) -> Option<String> {
        let (_, sent_at) = self.sample.take_if(|(timed, _)| *timed == session)?;
        let round_trip = sent_at.elapsed();
        self.slow_samples =
            if round_trip > limit { self.slow_samples.saturating_add(1) } else { 0 };
        let warned = self.warned_at.is_some_and(|at| at.elapsed() < WARNING_INTERVAL);
        if self.slow_samples < SLOW_SAMPLES || warned {
            return None;
        }
        self.warned_at = Some(Instant::now());
        let ms = round_trip.as_millis();
        Some(format!(
            "heartbeat round trips take {ms} ms, but the election timeouts allow {} ms; on all \
             nodes, set raft.election_timeout_min_ms to at least {} and \
             raft.election_timeout_max_ms to at least {}",
            limit.as_millis(),
            ms * 2,
            ms * 4
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn only_sustained_slow_round_trips_cause_a_warning() {
        let mut monitor = RoundTripMonitor::default();
        let mut warnings = Vec::new();
        for (session, ms) in (0..).zip([[100, 900].repeat(10), vec![200; 20]].concat()) {
            monitor.heartbeat_sent(session);
            tokio::time::advance(Duration::from_millis(ms)).await;
            warnings.extend(monitor.received(session, Duration::from_millis(122)));
        }
        assert_eq!(warnings.len(), 1);
        assert!(warnings[0].ends_with("raft.election_timeout_max_ms to at least 800"));
    }
}
