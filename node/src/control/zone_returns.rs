//! Paces the return of leaderships to the preferred zone.
//!
//! A node there can be well enough to report and still lose its leadership again and again, for
//! example over a bad link. Each return pauses the group, so the next one waits twice as long.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

/// How long a node must have been able to lead before the first return, and before any later one.
const FIRST_DELAY: Duration = Duration::from_secs(5);
const MAX_DELAY: Duration = Duration::from_secs(300);

/// The delay starts over if a group has needed no return for this long.
const RESET_AFTER: Duration = Duration::from_secs(600);

/// The timers of the groups, by their first shard.
#[derive(Default)]
pub(super) struct ZoneReturns {
    possible_since: BTreeMap<u32, Instant>,
    /// The time of the last return, and the delay of the next one.
    last: BTreeMap<u32, (Instant, Duration)>,
}

impl ZoneReturns {
    /// Records which groups could return now.
    pub(super) fn observe(&mut self, groups: impl Iterator<Item = u32>, now: Instant) {
        let since = |group| (group, self.possible_since.get(&group).copied().unwrap_or(now));
        self.possible_since = groups.map(since).collect();
        self.last.retain(|_, (at, _)| now - *at < RESET_AFTER);
    }

    /// Whether the group returns now. If so, its next return waits longer.
    pub(super) fn take(&mut self, group: u32, is_spreading: bool, now: Instant) -> bool {
        let is_due = self.remaining(group, is_spreading, now).is_some_and(|left| left.is_zero());
        if is_due {
            self.possible_since.remove(&group);
            self.last.insert(group, (now, MAX_DELAY.min(2 * self.delay(group))));
        }
        is_due
    }

    /// How long each group that could return still waits.
    pub(super) fn delays_ms(&self, is_spreading: bool, now: Instant) -> BTreeMap<u32, u64> {
        let delay = |&group: &u32| {
            Some((group, self.remaining(group, is_spreading, now)?.as_millis() as u64))
        };
        self.possible_since.keys().filter_map(delay).collect()
    }

    /// While leaders are being spread, the delay may count from the last return instead.
    fn remaining(&self, group: u32, is_spreading: bool, now: Instant) -> Option<Duration> {
        let after = |start: Instant| self.delay(group).saturating_sub(now - start);
        let after_last = self.last.get(&group).map_or(Duration::ZERO, |&(at, _)| after(at));
        let after_possible = self.possible_since.get(&group).copied().map(after);
        after_possible.into_iter().chain(is_spreading.then_some(after_last)).min()
    }

    fn delay(&self, group: u32) -> Duration {
        self.last.get(&group).map_or(FIRST_DELAY, |&(_, delay)| delay)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The seconds at which group 0 returns, if `is_possible` says when it could.
    fn returns(seconds: u64, is_spreading: bool, is_possible: impl Fn(u64) -> bool) -> Vec<u64> {
        let mut returns = ZoneReturns::default();
        let start = Instant::now();
        let returns_at = |&second: &u64| {
            let now = start + Duration::from_secs(second);
            returns.observe(is_possible(second).then_some(0).into_iter(), now);
            returns.take(0, is_spreading, now)
        };
        (0..seconds).filter(returns_at).collect()
    }

    #[test]
    fn a_node_that_keeps_losing_its_leadership_gets_it_less_and_less_often() {
        assert_eq!(returns(1_000, false, |_| true), [5, 16, 37, 78, 159, 320, 621, 922]);
        assert_eq!(returns(1_000, true, |_| true), [0, 10, 30, 70, 150, 310, 610, 910]);
    }

    #[test]
    fn a_node_that_keeps_restarting_gets_no_leadership() {
        assert_eq!(returns(100, false, |second| second % 5 != 0), [0_u64; 0]);
    }

    #[test]
    fn the_delay_starts_over_after_a_quiet_period() {
        assert_eq!(returns(800, false, |second| !(17..700).contains(&second))[..3], [5, 16, 705]);
    }
}
