//! How fast a queue may move, and how often its users need to ask.

use base::config::WaitingRoom;
use base::time::Time;
use serde::Serialize;
use utoipa::ToSchema;

const MINUTE_US: u64 = 60_000_000;
/// The unused rate that carries over, so that a late round of admission loses nothing.
const BURST_US: i64 = 1_000_000;
const MIN_POLL_MS: u64 = 2000;
const MAX_POLL_MS: u64 = 60_000;

/// A token bucket whose whole state is the time up to which the rate has been used.
pub(super) struct Allowance {
    pub(super) users: i64,
    from_us: i64,
    interval_us: i64,
}

impl Allowance {
    pub(super) fn new(per_minute: Option<u32>, used_until_us: i64, now: Time) -> Self {
        let Some(per_minute) = per_minute.filter(|&rate| rate > 0) else {
            return Self { users: i64::MAX, from_us: used_until_us, interval_us: 0 };
        };
        let interval_us = MINUTE_US.div_ceil(per_minute.into()).cast_signed();
        let now_us = now.0 * 1000;
        let from_us = used_until_us.max(now_us - interval_us - BURST_US);
        Self { users: ((now_us - from_us) / interval_us).max(0), from_us, interval_us }
    }

    pub(super) fn used_until_us(&self, admitted: usize) -> i64 {
        self.from_us + self.interval_us * admitted as i64
    }
}

/// When to ask again: after `ms_per_thousand` for each 1,000 buyers ahead, within both bounds.
#[derive(Clone, Copy, Serialize, ToSchema)]
pub(super) struct PollPace {
    ms_per_thousand: u64,
    min_ms: u64,
    max_ms: u64,
}

impl PollPace {
    /// Gives the time until a position's turn if the queue moved twice as fast as it recently did.
    /// A buyer that waits that long loses at most a fifth of the pass.
    ///
    /// `turnover_ms` is how long the last `max_active` admissions took, or 0 if that is unknown.
    pub(super) fn new(settings: &WaitingRoom, per_minute: Option<u32>, turnover_ms: u64) -> Self {
        let turnover_ms = (turnover_ms.min(MAX_POLL_MS) / 2).max(MIN_POLL_MS);
        let by_passes = 1000 * turnover_ms / u64::from(settings.max_active.get());
        let by_rate = per_minute.and_then(|rate| MINUTE_US.checked_div(rate.into()));
        let longest = u64::from(settings.pass_ttl_s.get()) * 1000 / 5;
        Self {
            ms_per_thousand: by_passes.max(by_rate.unwrap_or(0)),
            min_ms: MIN_POLL_MS,
            max_ms: longest.clamp(MIN_POLL_MS, MAX_POLL_MS),
        }
    }

    pub(super) fn after_ms(self, position: i64) -> u64 {
        let ahead = (position - 1).max(0).cast_unsigned();
        (ahead * self.ms_per_thousand / 1000).clamp(self.min_ms, self.max_ms)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_rate_does_not_depend_on_the_number_of_rounds() {
        for (rate, step_ms) in [(1, 500), (90, 500), (90, 20), (6000, 750)] {
            let (mut used_until_us, mut admitted) = (0, 0);
            for now in (0..=600_000).step_by(step_ms) {
                let allowance = Allowance::new(Some(rate), used_until_us, Time(now + 1));
                used_until_us = allowance.used_until_us(allowance.users as usize);
                admitted += allowance.users;
            }
            assert_eq!(admitted, i64::from(rate) * 10);
        }
    }

    #[test]
    fn an_idle_queue_saves_one_second_of_its_rate() {
        assert_eq!(Allowance::new(Some(600), 0, Time(3_600_000)).users, 11);
    }

    #[test]
    fn users_further_back_ask_less_often() {
        let after =
            |rate, position| PollPace::new(&WaitingRoom::default(), rate, 0).after_ms(position);
        assert_eq!([0, 5001, 100_000].map(|at| after(None, at)), [2000, 10_000, 60_000]);
        assert_eq!(after(Some(60), 31), 30_000);
    }

    #[test]
    fn a_slow_queue_is_asked_less_often_except_at_its_front() {
        let after =
            |position, ms| PollPace::new(&WaitingRoom::default(), None, ms).after_ms(position);
        assert_eq!([1000, 20_000, 3_600_000].map(|ms| after(1001, ms)), [2000, 10_000, 30_000]);
        assert_eq!(after(50, 3_600_000), 2000);
    }
}
