//! Decides how often proposal rounds may overlap, from the commit time and their CPU cost.
//!
//! A command that waits for the running commit loses half a commit time on average. A round of its
//! own saves that time, but costs CPU. So rounds overlap only while a commit mostly waits for the
//! network or the disk, and only as often as the CPU can afford. When the load grows, so does the
//! cost of a round, until rounds stop overlapping.

use std::time::Duration;

use tokio::time::Instant;

use crate::limits::MAX_ENTRIES_IN_FLIGHT;

/// Commits per window of the shortest commit time.
const COMMIT_WINDOW: u32 = 32;

/// Rounds per reading of the CPU clock, which takes a system call.
const COST_WINDOW: u32 = 16;

/// The cost of a round until it has been measured, and in simulations.
const ASSUMED_COST: Duration = Duration::from_micros(250);

/// If the CPU affords fewer rounds per commit time, the commit does not mostly wait.
const MIN_ROUNDS_PER_COMMIT: u32 = 2;

/// Leaves some of a shard's entries in flight for commits that are slower than the shortest.
const MAX_ROUNDS_PER_COMMIT: u32 = MAX_ENTRIES_IN_FLIGHT as u32 * 3 / 4;

/// Reads the CPU time that has been used, divided by the cores that overlapping rounds may use.
pub(crate) type CpuClock = Box<dyn Fn() -> Option<Duration> + Send>;

/// The measurements of one node, and the rate limit for its rounds.
pub(crate) struct Overlap {
    commit_time: WindowedMin,
    cost: RoundCost,
    /// The earliest start of an overlapping round.
    next_at: Instant,
}

impl Overlap {
    pub(crate) fn new(cpu_clock: CpuClock, now: Instant) -> Self {
        let cost = RoundCost { cpu_clock, last_reading: None, rounds: 0, average: ASSUMED_COST };
        Self { commit_time: WindowedMin::default(), cost, next_at: now }
    }

    /// Records the time from proposing an entry to applying it.
    pub(crate) fn committed(&mut self, commit_time: Duration) {
        self.commit_time.record(commit_time);
    }

    /// When a round may begin although others are running. `None` if the CPU is the limit.
    pub(super) fn allowed_at(&self) -> Option<Instant> {
        (self.commit_time.get() >= MIN_ROUNDS_PER_COMMIT * self.interval()).then_some(self.next_at)
    }

    /// Charges a round to the rate limit. Up to half a commit time is saved for a burst.
    pub(super) fn began(&mut self, now: Instant) {
        self.cost.count_round();
        let saved_since = now.checked_sub(self.commit_time.get() / 2).unwrap_or(now);
        self.next_at = self.next_at.clamp(saved_since, now) + self.interval();
    }

    /// The average time between overlapping rounds.
    fn interval(&self) -> Duration {
        self.cost.average.max(self.commit_time.get() / MAX_ROUNDS_PER_COMMIT)
    }
}

/// The shortest recent commit time. An average would include the wait for a busy CPU, which more
/// rounds make longer.
#[derive(Default)]
struct WindowedMin {
    previous: Duration,
    current: Duration,
    samples: u32,
}

impl WindowedMin {
    fn record(&mut self, sample: Duration) {
        if self.samples == COMMIT_WINDOW {
            self.previous = self.current;
            self.samples = 0;
        }
        self.current = if self.samples == 0 { sample } else { self.current.min(sample) };
        self.samples += 1;
    }

    /// Zero until one window is complete.
    fn get(&self) -> Duration {
        self.previous.min(self.current)
    }
}

/// The CPU time of the whole process per round, so that reads and refusals count as load too.
struct RoundCost {
    cpu_clock: CpuClock,
    last_reading: Option<Duration>,
    rounds: u32,
    average: Duration,
}

impl RoundCost {
    fn count_round(&mut self) {
        self.rounds = (self.rounds + 1) % COST_WINDOW;
        if self.rounds == 0
            && let Some(reading) = (self.cpu_clock)()
            && let Some(last) = self.last_reading.replace(reading)
        {
            let cost = reading.saturating_sub(last) / COST_WINDOW;
            // An idle period makes one window look very expensive.
            self.average = (self.average + cost.min(self.average * 3 + ASSUMED_COST)) / 2;
        }
    }
}
