//! A steady-state sale, and the search for the highest rate that a system sustains in it.
//!
//! A quarter of the seats are booked beforehand. Buyers arrive in an open loop. Each reads a trip's
//! totals and asks for a random seat on it, so about a quarter are refused. Of 16 holds, ten are
//! confirmed, five released and one expires. Each confirm is followed by a cancel of the oldest
//! booking, so the sale never sells out.

mod buyers;

use std::collections::BTreeMap;

use serde::Serialize;

pub(crate) use self::buyers::Buyers;

/// The p99 that every kind of request must stay under, in microseconds.
pub const P99_LIMIT_US: u64 = 10_000;

/// The first and the lowest rate of a search.
const FIRST_RATE: f64 = 2_000.0;
const MIN_RATE: f64 = 125.0;

/// A search ends when a missed rate is within this factor of a sustained one.
const PRECISION: f64 = 1.1;

/// The result of a sale at one rate.
#[derive(Clone, Debug, Default, Serialize)]
#[non_exhaustive]
pub struct SaleTrial {
    /// Offered buyers per second.
    pub rate: f64,
    /// Buyers that arrived.
    pub buyers: u64,
    /// Answered requests by kind: `read`, `hold`, `refusal`, `confirm`, `release` and `cancel`.
    pub requests: BTreeMap<&'static str, Latencies>,
    /// Failed requests, including those for snapshots.
    pub failed: u64,
    /// Whether the trial ended early because too many buyers were waiting.
    pub overloaded: bool,
    /// Holds that were left to expire.
    pub abandoned: u64,
    /// Expired holds, as counted by the servers.
    pub expired: u64,
    /// Snapshots or AOF rewrites, as counted by the servers.
    pub snapshots: u64,
    /// Server CPU time per buyer.
    pub server_us: f64,
    /// Client CPU time per buyer.
    pub client_us: f64,
    /// CPU steal as a fraction of all CPU time.
    pub stolen: f64,
}

/// The latency of one kind of request.
#[derive(Clone, Copy, Debug, Default, Serialize)]
#[non_exhaustive]
pub struct Latencies {
    /// Number of requests.
    pub count: u64,
    /// The median, in microseconds.
    pub p50_us: u64,
    /// The 99th percentile, in microseconds.
    pub p99_us: u64,
}

impl SaleTrial {
    /// The p99 of the slowest kind of request, so that fast reads cannot hide slow holds.
    #[must_use]
    pub fn p99_us(&self) -> u64 {
        self.requests.values().map(|kind| kind.p99_us).max().unwrap_or(0)
    }

    /// Whether every request was answered, with a p99 under [`P99_LIMIT_US`].
    #[must_use]
    pub fn is_sustained(&self) -> bool {
        self.failed == 0 && !self.overloaded && self.p99_us() < P99_LIMIT_US
    }
}

/// The highest sustained rate, if any.
#[must_use]
pub fn highest_rate(trials: &[SaleTrial]) -> Option<f64> {
    trials.iter().filter(|trial| trial.is_sustained()).map(|trial| trial.rate).reduce(f64::max)
}

/// The rate to try after `trials`, or `None` when the search is over. It doubles or halves the rate
/// until the outcome changes, and then bisects.
#[must_use]
pub fn next_rate(trials: &[SaleTrial]) -> Option<f64> {
    let missed = trials.iter().filter(|trial| !trial.is_sustained());
    match (highest_rate(trials), missed.map(|trial| trial.rate).reduce(f64::min)) {
        (None, None) => Some(FIRST_RATE),
        (Some(low), None) => Some(low * 2.0),
        (None, Some(high)) => (high > MIN_RATE).then_some(high / 2.0),
        (Some(low), Some(high)) => (high > low * PRECISION).then(|| (low * high).sqrt().round()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Searches a system whose holds become slow above `limit`.
    fn search(limit: f64) -> Option<f64> {
        let mut trials = Vec::new();
        while let Some(rate) = next_rate(&trials) {
            let fast = Latencies::default();
            let hold = Latencies { p99_us: P99_LIMIT_US - u64::from(rate <= limit), ..fast };
            let requests = [("hold", hold), ("read", fast)].into();
            trials.push(SaleTrial { rate, requests, ..SaleTrial::default() });
            assert!(trials.len() <= 10, "{trials:?}");
        }
        highest_rate(&trials)
    }

    #[test]
    fn the_search_ends_just_below_the_limit() {
        for limit in [130.0, 1_999.0, 2_000.0, 77_000.0] {
            let found = search(limit).expect("a rate is sustained");
            assert!((limit / PRECISION..=limit).contains(&found), "{found} for {limit}");
        }
        assert_eq!(search(100.0), None);
    }

    #[test]
    fn a_failure_or_an_early_end_misses_the_rate() {
        assert!(!SaleTrial { failed: 1, ..SaleTrial::default() }.is_sustained());
        assert!(!SaleTrial { overloaded: true, ..SaleTrial::default() }.is_sustained());
    }
}
