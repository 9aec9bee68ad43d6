//! Counters and latency histograms.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use client_sdk::pb::Code;
use hdrhistogram::Histogram;
use proto::code::meaning;

use super::buyer::Stage;

/// Upper bound of the histograms. Longer latencies are clamped.
const MAX_LATENCY_US: u64 = 60_000_000;

/// Reply categories, each with its own histogram.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Kind {
    Held,
    Refused,
    Confirmed,
    Released,
}

impl Kind {
    pub(crate) const ALL: [Self; 4] = [Self::Held, Self::Refused, Self::Confirmed, Self::Released];

    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Held => "hold",
            Self::Refused => "hold refused",
            Self::Confirmed => "confirm",
            Self::Released => "release",
        }
    }
}

/// Statistics of one worker, or merged across workers.
#[derive(Clone, Debug)]
pub(crate) struct Stats {
    latency_us: [Histogram<u64>; 4],
    /// Latency of `OVERLOADED` replies, measured from submission.
    overloaded_us: Histogram<u64>,
    /// Refusals by code, of every kind of command.
    pub(crate) refusals: BTreeMap<Code, u64>,
    /// Retries by cause.
    pub(crate) retries: BTreeMap<&'static str, u64>,
    /// Commands with an unknown outcome.
    pub(crate) unknown: u64,
    /// Commands that ran out of retries and were not applied.
    pub(crate) failed: u64,
    /// Holds that were left to expire.
    pub(crate) abandoned: u64,
    /// Number of times the seat pool was empty.
    pub(crate) starved: u64,
    /// Commands answered during the warm-up.
    pub(crate) warmup_answers: u64,
    /// Refusal codes seen during the warm-up.
    pub(crate) warmup_refusals: BTreeSet<Code>,
    /// Replies in each second of the measurement.
    pub(crate) per_second: Vec<u64>,
}

impl Default for Stats {
    fn default() -> Self {
        let histogram =
            || Histogram::new_with_bounds(1, MAX_LATENCY_US, 3).expect("the bounds are in order");
        Self {
            latency_us: [histogram(), histogram(), histogram(), histogram()],
            overloaded_us: histogram(),
            refusals: BTreeMap::new(),
            retries: BTreeMap::new(),
            unknown: 0,
            failed: 0,
            abandoned: 0,
            starved: 0,
            warmup_answers: 0,
            warmup_refusals: BTreeSet::new(),
            per_second: Vec::new(),
        }
    }
}

impl Stats {
    /// Records a success or refusal.
    pub(crate) fn answered(&mut self, kind: Kind, latency: Duration, since_start: Duration) {
        let us = u64::try_from(latency.as_micros()).unwrap_or(MAX_LATENCY_US);
        self.latency_us[kind as usize].saturating_record(us.max(1));
        let second = usize::try_from(since_start.as_secs()).unwrap_or(usize::MAX).min(86_400);
        if self.per_second.len() <= second {
            self.per_second.resize(second + 1, 0);
        }
        self.per_second[second] += 1;
    }

    /// Records an `OVERLOADED` reply.
    pub(crate) fn overloaded(&mut self, latency: Duration) {
        let us = u64::try_from(latency.as_micros()).unwrap_or(MAX_LATENCY_US);
        self.overloaded_us.saturating_record(us.max(1));
    }

    /// Latency of `OVERLOADED` replies, in microseconds.
    pub(crate) fn overloaded_us(&self) -> &Histogram<u64> {
        &self.overloaded_us
    }

    /// Counts a refusal of any command.
    pub(crate) fn refused(&mut self, code: Code) {
        *self.refusals.entry(code).or_default() += 1;
    }

    /// Counts a retry and its cause.
    pub(crate) fn retried(&mut self, why: &'static str) {
        *self.retries.entry(why).or_default() += 1;
    }

    /// Latencies of one kind, in microseconds.
    pub(crate) fn latency_us(&self, kind: Kind) -> &Histogram<u64> {
        &self.latency_us[kind as usize]
    }

    /// Adds another worker's counts.
    pub(crate) fn add(&mut self, other: &Self) {
        for (own, more) in self.latency_us.iter_mut().zip(&other.latency_us) {
            own.add(more).expect("all histograms have the same bounds");
        }
        self.overloaded_us.add(&other.overloaded_us).expect("all histograms have the same bounds");
        for (code, count) in &other.refusals {
            *self.refusals.entry(*code).or_default() += count;
        }
        for (why, count) in &other.retries {
            *self.retries.entry(why).or_default() += count;
        }
        self.unknown += other.unknown;
        self.failed += other.failed;
        self.abandoned += other.abandoned;
        self.starved += other.starved;
        self.warmup_answers += other.warmup_answers;
        self.warmup_refusals.extend(&other.warmup_refusals);
        if self.per_second.len() < other.per_second.len() {
            self.per_second.resize(other.per_second.len(), 0);
        }
        for (own, more) in self.per_second.iter_mut().zip(&other.per_second) {
            *own += more;
        }
    }
}

/// The reply category for a successful stage.
pub(crate) fn success_of(stage: Stage) -> Kind {
    match stage {
        Stage::Hold => Kind::Held,
        Stage::Confirm => Kind::Confirmed,
        Stage::Release => Kind::Released,
    }
}

/// A code's name.
pub(crate) fn code_name(code: Code) -> &'static str {
    meaning(code).name
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn workers_add_up() {
        let second = Duration::from_secs(1);
        let mut one = Stats::default();
        let mut two = Stats::default();
        one.answered(Kind::Held, Duration::from_micros(100), Duration::ZERO);
        two.answered(Kind::Held, Duration::from_micros(300), second);
        two.refused(Code::SeatTaken);
        two.overloaded(Duration::from_micros(200));
        one.add(&two);
        assert_eq!(one.latency_us(Kind::Held).len(), 2);
        assert_eq!(one.per_second, [1, 1], "overloaded replies do not count");
        assert_eq!(one.overloaded_us().len(), 1);
        assert_eq!(one.refusals[&Code::SeatTaken], 1);
    }

    #[test]
    fn long_latencies_are_clamped() {
        let mut stats = Stats::default();
        stats.answered(Kind::Held, Duration::from_secs(3_600), Duration::ZERO);
        assert!(stats.latency_us(Kind::Held).max() >= MAX_LATENCY_US);
    }
}
