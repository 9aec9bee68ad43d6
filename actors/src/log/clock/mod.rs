//! The clock interface and the log time derived from it.

#[cfg(feature = "mutants")]
mod planted;

use std::ops::Range;
use std::sync::Arc;

use mutants::{FaultMutant, hook};

use crate::ids::Timestamp;

/// Smaller differences from the clocks are ignored. Each step visits every live hold.
const TOLERANCE_MS: u64 = 50;

/// Log time that is ahead of the clocks loses one millisecond in this many.
const SLEW_PERIOD_MS: u64 = 20;

/// How far a node's own clock may be ahead of the leader that it followed and still be used.
const MAX_OWN_LEAD_MS: u64 = 60_000;

/// After a jump of more than this, irreversible work waits for as long.
const LARGE_JUMP_MS: u64 = 3_600_000;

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

    /// How far a test has moved log time ahead of the wall clock. It is the same on all nodes, and
    /// never decreases.
    fn advanced_ms(&self) -> u64 {
        0
    }
}

/// A time, and the monotonic reading at which it was current.
#[derive(Clone, Copy)]
struct Anchor {
    unix_ms: u64,
    monotonic_ms: u64,
}

impl Anchor {
    fn at(self, monotonic_ms: u64) -> u64 {
        self.unix_ms.saturating_add(monotonic_ms.saturating_sub(self.monotonic_ms))
    }
}

/// A shard's log time, which the leader writes into each entry.
///
/// It continues from the last timestamp by the monotonic clock, and never goes back. A leader steps
/// it forward to a time that a majority of the voters' wall clocks has reached. Anchors do not
/// include [`Clock::advanced_ms`], and timestamps do.
pub(crate) struct LogClock {
    clock: Arc<dyn Clock>,
    /// The wall clock at startup.
    own: Anchor,
    running: Anchor,
    /// The time that the clocks support; `None` until they have been compared.
    supported: Option<Anchor>,
    /// Whether `running` is ahead of a majority of the clocks, and therefore slowed down.
    is_slewing: bool,
    /// Whether an entry has come from a live leader.
    has_followed: bool,
    /// Whether this process has written a timestamp.
    has_stamped: bool,
    /// Steps that the next entry must add to live holds.
    stepped_ms: u64,
    /// The monotonic time at which the wait after the last large jump ends.
    waits_until_ms: u64,
    /// The latest timestamp applied or issued.
    newest: Timestamp,
    /// The last reading of [`Clock::advanced_ms`].
    advanced_ms: u64,
    /// The log time that the last advance has skipped.
    skipped: Range<Timestamp>,
}

impl LogClock {
    pub(crate) fn new(clock: Arc<dyn Clock>) -> Self {
        let own = Anchor { unix_ms: clock.wall_ms(), monotonic_ms: clock.monotonic_ms() };
        let running = Anchor { unix_ms: 0, ..own };
        hook!(let running = planted::start_from_own_clock(running, own));
        Self {
            advanced_ms: clock.advanced_ms(),
            skipped: Range::default(),
            clock,
            own,
            running,
            supported: None,
            is_slewing: false,
            has_followed: false,
            has_stamped: false,
            stepped_ms: 0,
            waits_until_ms: 0,
            newest: Timestamp::default(),
        }
    }

    /// Records an entry's timestamp. `live` means that it came from the current, remote leader.
    pub(crate) fn observe(&mut self, stamp: Timestamp, live: bool) {
        if stamp <= self.newest {
            return;
        }
        self.follow_advance();
        let unix_ms = stamp.as_unix_ms().saturating_sub(self.advanced_ms);
        let monotonic_ms = self.monotonic_ms();
        if live || unix_ms > self.running_at(monotonic_ms) {
            self.continue_from(Anchor { unix_ms, monotonic_ms });
        }
        if live {
            self.has_followed = true;
            self.stepped_ms = 0;
        }
        self.newest = stamp;
    }

    /// Takes the bounds that a majority of the clocks puts on the present time.
    pub(crate) fn follow_quorum(&mut self, earliest_ms: u64, latest_ms: u64) {
        let monotonic_ms = self.monotonic_ms();
        let unix_ms = match self.supported {
            None => earliest_ms,
            Some(known) => known.at(monotonic_ms).min(latest_ms).max(earliest_ms),
        };
        self.supported = Some(Anchor { unix_ms, monotonic_ms });
        self.running = Anchor { unix_ms: self.running_at(monotonic_ms), monotonic_ms };
        self.is_slewing = self.running.unix_ms > latest_ms.saturating_add(TOLERANCE_MS);
    }

    /// For a leader that has no other clock to compare. Jumps after startup have no effect.
    pub(crate) fn follow_own_clock(&mut self) {
        let monotonic_ms = self.monotonic_ms();
        self.running = Anchor { unix_ms: self.running_at(monotonic_ms), monotonic_ms };
        self.is_slewing = false;
        let lead_ms = self.own.at(monotonic_ms).saturating_sub(self.running.unix_ms);
        let is_contradicted = self.has_followed && lead_ms > MAX_OWN_LEAD_MS;
        self.supported.get_or_insert(if is_contradicted { self.running } else { self.own });
    }

    /// Whether the clocks have been compared.
    pub(crate) fn is_set(&self) -> bool {
        self.supported.is_some()
    }

    /// On the leader, steps forward to the supported time.
    pub(crate) fn catch_up(&mut self) {
        let monotonic_ms = self.monotonic_ms();
        let Some(unix_ms) = self.supported.map(|it| it.at(monotonic_ms)) else { return };
        let step_ms = unix_ms.saturating_sub(self.running_at(monotonic_ms));
        hook!(return planted::trust_delayed_entries(self));
        if step_ms <= TOLERANCE_MS {
            return;
        }
        // The first step after a restart is the downtime, which has its own limit.
        if self.has_followed || self.has_stamped {
            self.stepped_ms += step_ms;
        }
        self.continue_from(Anchor { unix_ms, monotonic_ms });
    }

    /// How far log time has stepped since the last entry, beyond the time that has passed.
    pub(crate) fn take_steps_ms(&mut self) -> u64 {
        std::mem::take(&mut self.stepped_ms)
    }

    /// Makes timestamps include the latest advance. Returns the time that it has skipped.
    pub(crate) fn follow_advance(&mut self) -> Range<Timestamp> {
        let advanced_ms = self.clock.advanced_ms();
        if advanced_ms > self.advanced_ms {
            // Advances without an entry between them are one.
            if self.newest >= self.skipped.end {
                self.skipped.start = self.now_with(self.advanced_ms);
            }
            self.advanced_ms = advanced_ms;
            self.skipped.end = self.now_with(advanced_ms);
        }
        self.skipped.clone()
    }

    /// The log time now.
    pub(crate) fn now(&self) -> Timestamp {
        self.now_with(self.clock.advanced_ms())
    }

    fn now_with(&self, advanced_ms: u64) -> Timestamp {
        hook!(return planted::stamp_by_own_clock(self, advanced_ms));
        let now_ms = self.running_at(self.monotonic_ms());
        Timestamp::from_unix_ms(now_ms).plus_ms(advanced_ms).max(self.newest)
    }

    /// The time up to which irreversible work is due. `None` for a while after a large jump, so
    /// that an operator can react if the clocks are wrong.
    pub(crate) fn trusted_now(&self) -> Option<Timestamp> {
        self.supported_now().filter(|_| self.wait_ms() == 0)
    }

    /// Log time, but no later than the clocks. `None` until they have been compared.
    pub(crate) fn supported_now(&self) -> Option<Timestamp> {
        let supported = Timestamp::from_unix_ms(self.supported?.at(self.monotonic_ms()));
        Some(self.now().min(supported.plus_ms(self.advanced_ms)))
    }

    /// What is left of the wait after a large jump.
    pub(crate) fn wait_ms(&self) -> u64 {
        self.waits_until_ms.saturating_sub(self.monotonic_ms())
    }

    /// Continues the wait that a snapshot has recorded. Downtime does not count.
    pub(crate) fn resume_wait(&mut self, wait_ms: u64) {
        if wait_ms > 0 && !FaultMutant::ForgetsJumpOnRestart.is_planted() {
            let until_ms = self.monotonic_ms() + wait_ms.min(LARGE_JUMP_MS);
            self.waits_until_ms = self.waits_until_ms.max(until_ms);
        }
    }

    /// The time that this replica would stamp, less the monotonic time; 0 if it is not set.
    pub(crate) fn origin_ms(&self) -> u64 {
        let now = self.monotonic_ms();
        self.supported.map_or(0, |it| it.at(now).max(self.running_at(now)).wrapping_sub(now))
    }

    /// Issues a timestamp for an entry. Timestamps never decrease.
    pub(crate) fn stamp(&mut self) -> Timestamp {
        self.newest = self.now_with(self.advanced_ms);
        self.has_stamped = true;
        self.newest
    }

    /// See [`Clock::wall_ms`].
    pub(crate) fn wall_ms(&self) -> u64 {
        self.clock.wall_ms()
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

    fn running_at(&self, monotonic_ms: u64) -> u64 {
        let periods = |ms: u64| if self.is_slewing { ms / SLEW_PERIOD_MS } else { 0 };
        let lost_ms = periods(monotonic_ms).saturating_sub(periods(self.running.monotonic_ms));
        self.running.at(monotonic_ms) - lost_ms
    }

    fn continue_from(&mut self, next: Anchor) {
        let jump_ms = next.unix_ms.saturating_sub(self.running_at(next.monotonic_ms));
        if jump_ms > LARGE_JUMP_MS && self.newest > Timestamp::default() {
            self.waits_until_ms = next.monotonic_ms + LARGE_JUMP_MS;
        }
        self.running = next;
    }
}

#[cfg(test)]
mod tests {
    use std::ops::RangeInclusive;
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

    const DAY_MS: u64 = 86_400_000;

    /// A restarted replica whose log ends at `last_ms`.
    fn restarted(wall_ms: u64, last_ms: u64) -> (Arc<ManualClock>, LogClock) {
        let time = Arc::new(ManualClock { wall: wall_ms.into(), monotonic: 0.into() });
        let mut clock = LogClock::new(time.clone());
        clock.observe(at(last_ms), false);
        (time, clock)
    }

    /// A leader's next timestamp, and the step that holds are owed.
    fn lead(clock: &mut LogClock, quorum: Option<RangeInclusive<u64>>) -> (u64, u64) {
        match quorum {
            Some(bounds) => clock.follow_quorum(*bounds.start(), *bounds.end()),
            None => clock.follow_own_clock(),
        }
        clock.catch_up();
        (clock.stamp().as_unix_ms(), clock.take_steps_ms())
    }

    #[test]
    fn a_single_node_ignores_jumps_of_its_wall_clock() {
        let (time, mut clock) = restarted(9_000, 1_000);
        assert_eq!(lead(&mut clock, None), (9_000, 0));
        time.monotonic.store(10, Relaxed);
        for wall_ms in [DAY_MS, 0] {
            time.wall.store(wall_ms, Relaxed);
            assert_eq!(lead(&mut clock, None), (9_010, 0));
        }
    }

    #[test]
    fn without_other_clocks_a_new_leader_continues_from_the_entries_that_it_followed() {
        let (time, mut clock) = restarted(DAY_MS, 1_000);
        clock.observe(at(6_000), true);
        time.monotonic.store(250, Relaxed);
        assert_eq!(lead(&mut clock, None), (6_250, 0));
    }

    #[test]
    fn delayed_entries_do_not_set_the_clock_back() {
        let (time, mut clock) = restarted(20_000, 0);
        for elapsed in [0, 1_000, 2_000] {
            time.monotonic.store(elapsed, Relaxed);
            clock.observe(at(9_000 + elapsed), true);
        }
        assert_eq!(lead(&mut clock, Some(22_000..=22_001)).0, 22_000);
    }

    #[test]
    fn disagreeing_clocks_delay_a_jump_and_holds_are_owed_all_of_it() {
        let (time, mut clock) = restarted(5, 9_000);
        assert_eq!(lead(&mut clock, Some(5..=DAY_MS)), (9_000, 0));
        time.monotonic.store(1_000, Relaxed);
        let now = DAY_MS + 1_000;
        assert_eq!(lead(&mut clock, Some(now..=now)), (now, DAY_MS - 9_000));
    }

    #[test]
    fn irreversible_work_waits_after_a_long_outage() {
        let (time, mut clock) = restarted(DAY_MS, 9_000);
        assert_eq!(lead(&mut clock, Some(DAY_MS..=DAY_MS)), (DAY_MS, 0));
        assert_eq!(clock.trusted_now(), None);
        time.monotonic.store(LARGE_JUMP_MS, Relaxed);
        assert_eq!(clock.trusted_now(), Some(at(DAY_MS + LARGE_JUMP_MS)));
    }

    /// If it stood still, no hold would expire for a day.
    #[test]
    fn log_time_that_is_ahead_runs_slower_and_is_not_trusted() {
        let (time, mut clock) = restarted(1_000, DAY_MS);
        assert_eq!(lead(&mut clock, Some(1_000..=1_000)), (DAY_MS, 0));
        time.monotonic.store(1_000, Relaxed);
        assert_eq!((clock.stamp(), clock.trusted_now()), (at(DAY_MS + 950), Some(at(2_000))));
    }
}
