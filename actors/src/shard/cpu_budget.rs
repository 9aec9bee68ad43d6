//! Limits the CPU time that all shards of a node spend on one kind of background work.
//!
//! The work runs in steps on the shard actors. A shard reserves a start time for each step, and
//! reports afterwards how long it took. Start times are handed out in order, so the shards take
//! turns, and a shard that is slow to use its turn does not hold up the others.

use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

use super::{Shard, ShardMessage};

/// A longer step has measured a suspended process, and must not delay the work for minutes.
const MAX_STEP: Duration = Duration::from_millis(500);

pub(super) struct CpuBudget {
    /// The expected duration of a step.
    step: Duration,
    /// The share of one core.
    percent: u32,
    next_start: Mutex<Instant>,
}

impl CpuBudget {
    pub(super) fn new(step_micros: u64, percent: u32) -> Self {
        let step = Duration::from_micros(step_micros);
        Self { step, percent, next_start: Mutex::new(Instant::now()) }
    }

    /// Reserves a step, and returns how long it must wait.
    pub(super) fn reserve(&self, now: Instant) -> Duration {
        let mut next_start = self.next_start.lock();
        let start = now.max(*next_start);
        *next_start = start + self.period_of(self.step);
        start - now
    }

    /// Replaces the expected duration of a reserved step with the measured one.
    pub(super) fn settle(&self, took: Duration) {
        let mut next_start = self.next_start.lock();
        *next_start += self.period_of(took.min(MAX_STEP));
        *next_start -= self.period_of(self.step);
    }

    /// The time of which `work` is the allowed share.
    fn period_of(&self, work: Duration) -> Duration {
        work * 100 / self.percent
    }
}

impl Shard {
    /// Queues `step` at the back of the mailbox after `delay`.
    pub(super) fn queue_step(&self, delay: Duration, step: ShardMessage) {
        // The actor may have stopped by then.
        if delay.is_zero() {
            let _ = self.myself.cast(step);
            return;
        }
        let actor = self.myself.clone();
        tokio::spawn(async move {
            tokio::time::sleep(delay).await;
            let _ = actor.cast(step);
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS: Duration = Duration::from_millis(1);

    #[test]
    fn shards_take_turns_and_a_long_step_delays_the_later_ones() {
        let budget = CpuBudget::new(1_000, 20);
        let now = Instant::now();
        assert_eq!([(); 3].map(|()| budget.reserve(now)), [0, 5, 10].map(|it| MS * it));
        budget.settle(21 * MS);
        assert_eq!(budget.reserve(now), 115 * MS);
    }

    #[test]
    fn idle_time_is_not_saved_up_and_a_suspension_is_not_charged() {
        let budget = CpuBudget::new(1_000, 20);
        let later = Instant::now() + 60_000 * MS;
        assert_eq!(budget.reserve(later), Duration::ZERO);
        budget.settle(60_000 * MS);
        assert_eq!(budget.reserve(later), 5 * MAX_STEP);
    }
}
