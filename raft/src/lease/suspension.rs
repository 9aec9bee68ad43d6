//! Notices that the host has been suspended.
//!
//! The monotonic clock stands still during a suspension, so it would extend a lease. The wall clock
//! does not, and the difference between the two grows. A step of the wall clock looks the same,
//! and costs the leader its lease until the next heartbeat.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use tokio::time::Instant;

/// Shorter suspensions fit in the margin of a lease; see [`crate::config::lease_for`].
pub(super) const TOLERANCE: Duration = Duration::from_millis(2);

#[derive(Debug)]
pub(super) struct Suspensions {
    /// Not tokio's clock, which tests pause.
    origin: std::time::Instant,
    /// An upper bound of the wall clock's lead over the monotonic clock.
    lead: Duration,
    noticed_at: Option<Instant>,
}

impl Suspensions {
    pub(super) fn new() -> Self {
        let origin = std::time::Instant::now();
        Self { origin, lead: wall_clock(), noticed_at: None }
    }

    /// When the latest suspension was noticed. It has ended before that.
    pub(super) fn latest(&mut self) -> Option<Instant> {
        self.latest_by(wall_clock)
    }

    /// Acts as if the host had just been suspended for `duration`.
    #[cfg(test)]
    pub(super) fn pretend(&mut self, duration: Duration) {
        self.lead -= duration;
    }

    fn latest_by(&mut self, mut wall_clock: impl FnMut() -> Duration) -> Option<Instant> {
        // In this order, a delay between the two readings can only shrink the difference.
        let at_least = wall_clock().saturating_sub(self.origin.elapsed());
        if at_least.abs_diff(self.lead) > TOLERANCE {
            let monotonic = self.origin.elapsed();
            let before = std::mem::replace(&mut self.lead, wall_clock().saturating_sub(monotonic));
            // A suspension that began after the first reading shows only in the new lead.
            if self.lead > before + TOLERANCE {
                self.noticed_at = Some(Instant::now());
            }
        }
        self.noticed_at
    }
}

fn wall_clock() -> Duration {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_gain_of_the_wall_clock_is_a_suspension() {
        let mut suspensions = Suspensions::new();
        let second = Duration::from_secs(1);
        std::thread::sleep(5 * TOLERANCE);
        assert_eq!(suspensions.latest(), None);
        suspensions.lead += second;
        assert_eq!(suspensions.latest(), None, "the wall clock was set back");
        suspensions.pretend(second);
        let noticed_at = suspensions.latest();
        assert!(noticed_at.is_some());
        assert_eq!(suspensions.latest(), noticed_at);
    }

    #[test]
    fn a_suspension_between_two_readings_is_noticed() {
        let mut suspensions = Suspensions::new();
        let mut suspended_for = Duration::ZERO;
        let noticed_at = suspensions.latest_by(|| {
            let reading = wall_clock() + suspended_for;
            // The monotonic clock still runs while the host stops and starts its devices.
            std::thread::sleep(5 * TOLERANCE);
            suspended_for = Duration::from_secs(60);
            reading
        });
        assert!(noticed_at.is_some());
    }
}
