//! The clock interface and the log time derived from it.

use std::sync::Arc;

use mutants::{Mutant, planted};

use crate::ids::Timestamp;

/// A time source: system clocks in a node, virtual time in the simulator.
pub trait Clock: Send + Sync + 'static {
    /// Wall-clock time in Unix milliseconds. May jump.
    fn wall_ms(&self) -> u64;

    /// Monotonic time in milliseconds, from an arbitrary origin.
    fn monotonic_ms(&self) -> u64;

    /// The same clock in microseconds, for measuring.
    fn monotonic_micros(&self) -> u64 {
        self.monotonic_ms().saturating_mul(1_000)
    }
}

/// A shard's log time, which the leader writes into each entry.
///
/// A node reads the wall clock once and then follows the monotonic clock, so wall-clock jumps have
/// no effect. A follower tracks its offset from the leader's timestamps and keeps it when elected,
/// so failover to a node with a fast clock expires nothing early. Entries can only arrive late,
/// which makes the smallest offset the best estimate. Log time never falls behind an applied
/// timestamp, and a new leader also observes the last entry in its log, applied or not.
pub(crate) struct LogClock {
    clock: Arc<dyn Clock>,
    /// Wall-clock time at `started_monotonic`.
    started_wall: u64,
    started_monotonic: u64,
    /// Smallest observed offset of local time from a leader's time.
    ahead_ms: Option<i64>,
    /// The latest timestamp applied or issued.
    newest: Timestamp,
}

impl LogClock {
    pub(crate) fn new(clock: Arc<dyn Clock>) -> Self {
        let (started_wall, started_monotonic) = (clock.wall_ms(), clock.monotonic_ms());
        Self {
            clock,
            started_wall,
            started_monotonic,
            ahead_ms: None,
            newest: Timestamp::default(),
        }
    }

    /// Records an entry's timestamp. `live` means that another leader issued it recently; it is
    /// false during replay and for local proposals.
    pub(crate) fn observe(&mut self, stamp: Timestamp, live: bool) {
        self.newest = self.newest.max(stamp);
        let ahead = self.own_ms().cast_signed() - stamp.as_unix_ms().cast_signed();
        if live || ahead < self.ahead_ms.unwrap_or(0) {
            self.ahead_ms = Some(self.ahead_ms.map_or(ahead, |least| least.min(ahead)));
        }
    }

    /// The log time now.
    pub(crate) fn now(&self) -> Timestamp {
        let ahead_ms = self.ahead_ms.filter(|_| !planted(Mutant::StampsByItsOwnClock));
        let now = self.own_ms().saturating_add_signed(-ahead_ms.unwrap_or(0));
        Timestamp::from_unix_ms(now).max(self.newest)
    }

    /// Issues a timestamp for an entry. Timestamps never decrease.
    pub(crate) fn stamp(&mut self) -> Timestamp {
        self.newest = self.now();
        self.newest
    }

    /// The latest timestamp applied or issued.
    pub(crate) fn newest(&self) -> Timestamp {
        self.newest
    }

    /// See [`Clock::monotonic_ms`].
    pub(crate) fn monotonic_ms(&self) -> u64 {
        self.clock.monotonic_ms()
    }

    /// Monotonic microseconds. Must not affect replicated state.
    pub(crate) fn micros(&self) -> u64 {
        self.clock.monotonic_micros()
    }

    fn own_ms(&self) -> u64 {
        self.started_wall + self.clock.monotonic_ms().saturating_sub(self.started_monotonic)
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

    use super::*;

    #[derive(Default)]
    struct ManualClock {
        wall: AtomicU64,
        monotonic: AtomicU64,
    }

    impl Clock for ManualClock {
        fn wall_ms(&self) -> u64 {
            self.wall.load(Relaxed)
        }

        fn monotonic_ms(&self) -> u64 {
            self.monotonic.load(Relaxed)
        }
    }

    fn at(ms: u64) -> Timestamp {
        Timestamp::from_unix_ms(ms)
    }

    #[test]
    fn a_jump_of_the_wall_clock_changes_nothing() {
        let time = Arc::new(ManualClock::default());
        time.wall.store(1_000_000, Relaxed);
        let mut clock = LogClock::new(time.clone());
        assert_eq!(clock.stamp(), at(1_000_000));
        time.wall.store(4_600_000, Relaxed);
        time.monotonic.store(10, Relaxed);
        assert_eq!(clock.stamp(), at(1_000_010));
        time.wall.store(0, Relaxed);
        assert_eq!(clock.stamp(), at(1_000_010));
    }

    #[test]
    fn a_new_leader_goes_on_from_the_stamps_it_followed() {
        // This node's wall clock is an hour ahead of the old leader's.
        let time = Arc::new(ManualClock::default());
        time.wall.store(3_600_000, Relaxed);
        let mut clock = LogClock::new(time.clone());
        // An old entry arrives during catch-up, followed by a recent one.
        clock.observe(at(1_000), true);
        clock.observe(at(5_000), true);
        time.monotonic.store(250, Relaxed);
        assert_eq!(clock.stamp(), at(5_250), "an hour ahead would expire every hold");
    }

    /// Otherwise a wall clock that is an hour slow would stop expiry for an hour.
    #[test]
    fn log_time_goes_on_where_the_own_clock_is_behind_it() {
        let time = Arc::new(ManualClock::default());
        time.wall.store(1_000, Relaxed);
        let mut clock = LogClock::new(time.clone());
        clock.observe(at(3_600_000), false);
        assert_eq!(clock.stamp(), at(3_600_000));
        time.monotonic.store(250, Relaxed);
        assert_eq!(clock.stamp(), at(3_600_250));
    }

    #[test]
    fn log_time_never_runs_backwards() {
        let time = Arc::new(ManualClock::default());
        time.wall.store(1_000, Relaxed);
        let mut clock = LogClock::new(time);
        clock.observe(at(9_000), false);
        assert_eq!(clock.stamp(), at(9_000), "replayed stamps bound it from below");
    }
}
