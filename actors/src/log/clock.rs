//! The clock interface and the log time derived from it.

use std::sync::Arc;

use mutants::{Mutant, planted};

use crate::ids::Timestamp;

/// Smaller offsets are ignored: they may be replication latency, which would add up over elections.
const MIN_OFFSET_MS: i64 = 2_000;

/// Offsets that differ by at most this agree.
const JITTER_MS: i64 = 250;

/// Time between the two entries that confirm an offset.
const CONFIRM_AFTER_MS: u64 = 900;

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
/// no effect. Log time never falls behind an observed timestamp. A follower whose clock is far ahead
/// of its leader's keeps that offset when elected. A delayed entry looks just like a fast clock, so
/// an offset counts only once entries that arrived at different times agree on it.
pub(crate) struct LogClock {
    clock: Arc<dyn Clock>,
    /// Wall-clock time at `started_monotonic`.
    started_wall: u64,
    started_monotonic: u64,
    /// Local time minus log time.
    offset_ms: i64,
    /// The smallest offset from a leader's timestamps, and the local time when it was first seen.
    candidate: Option<(i64, u64)>,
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
            offset_ms: 0,
            candidate: None,
            newest: Timestamp::default(),
        }
    }

    /// Forgets every timestamp, for a planted bug.
    pub(crate) fn reset(&mut self) {
        *self = Self::new(Arc::clone(&self.clock));
    }

    /// Records an entry's timestamp. `live` means that it came from the current, remote leader.
    pub(crate) fn observe(&mut self, stamp: Timestamp, live: bool) {
        self.newest = self.newest.max(stamp);
        let own_ms = self.own_ms();
        let ahead = own_ms.cast_signed() - stamp.as_unix_ms().cast_signed();
        self.offset_ms = self.offset_ms.min(ahead);
        if live {
            self.candidate.get_or_insert((ahead, own_ms));
        }
        let Some((least, since_ms)) = &mut self.candidate else { return };
        if ahead < *least - JITTER_MS {
            *since_ms = own_ms;
        }
        *least = ahead.min(*least);
        let agrees = live && ahead <= *least + JITTER_MS && own_ms - *since_ms >= CONFIRM_AFTER_MS;
        if agrees && *least >= MIN_OFFSET_MS || planted(Mutant::TrustsDelayedEntries) {
            self.offset_ms = *least;
        }
    }

    /// How far [`LogClock::now`] may be ahead of the previous leader's time.
    pub(crate) fn uncertainty_ms(&self) -> u64 {
        self.candidate.map_or(0, |(least, _)| (least - self.offset_ms).max(0).cast_unsigned())
    }

    /// The log time now.
    pub(crate) fn now(&self) -> Timestamp {
        let offset_ms = if planted(Mutant::StampsByItsOwnClock) { 0 } else { self.offset_ms };
        let now = self.own_ms().saturating_add_signed(-offset_ms);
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
        assert_eq!(clock.uncertainty_ms(), 3_595_000);
        time.monotonic.store(1_000, Relaxed);
        clock.observe(at(6_000), true);
        time.monotonic.store(1_250, Relaxed);
        assert_eq!((clock.stamp(), clock.uncertainty_ms()), (at(6_250), 0));
    }

    #[test]
    fn entries_delayed_by_an_outage_do_not_set_the_clock_back() {
        let time = Arc::new(ManualClock::default());
        time.wall.store(20_000, Relaxed);
        let mut clock = LogClock::new(time.clone());
        for (elapsed, stamp) in [(0, 9_000), (1, 10_000), (2, 10_001), (3_000, 10_002)] {
            time.monotonic.store(elapsed, Relaxed);
            clock.observe(at(stamp), true);
        }
        assert_eq!(clock.stamp(), at(23_000));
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
