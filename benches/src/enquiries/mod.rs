//! A load of enquiries about random rides, in a closed or an open loop.

mod seatgrid;
#[cfg(feature = "comparison")]
pub mod trial;

use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures::StreamExt as _;
use futures::future::{BoxFuture, join_all};
use futures::stream::FuturesUnordered;
use hdrhistogram::Histogram;
use rand::rngs::SmallRng;
use rand::{RngExt as _, SeedableRng as _};
use serde::Serialize;
use tokio::sync::Notify;

pub use self::seatgrid::{ClusterEnquiries, read_leg_counts};
use crate::pace::{Arrivals, Ticker};

/// An arrival that has waited this long for a free caller counts as not sent.
const MAX_BACKLOG: Duration = Duration::from_secs(5);

/// A range of legs on the trip with this index.
#[derive(Clone, Copy, Debug)]
pub struct Ride {
    pub trip: usize,
    pub from: u16,
    pub to: u16,
}

impl Ride {
    pub(crate) fn random(leg_counts: &[u16], rng: &mut SmallRng) -> Self {
        let trip = rng.random_range(0..leg_counts.len());
        let from = rng.random_range(0..leg_counts[trip]);
        Self { trip, from, to: rng.random_range(from + 1..=leg_counts[trip]) }
    }
}

/// Why a ride has no answer.
#[derive(Clone, Copy, Debug)]
pub enum Miss {
    /// The system has decided against it, such as a ride from a stop without boarding.
    Refused(&'static str),
    Failed(&'static str),
}

/// Sends one kind of call to a system.
pub trait Target: Send + Sync {
    /// Returns one entry for each ride without an answer. A caller has one call at a time.
    fn call(&self, caller: usize, rides: Vec<Ride>) -> BoxFuture<'_, Vec<Miss>>;
}

/// How the calls arrive.
#[derive(Clone, Copy, Debug)]
pub struct Plan {
    /// The most calls in flight.
    pub callers: usize,
    pub trips_per_call: usize,
    /// Trips per second in an open loop. Without it, each caller calls again at once.
    pub rate: Option<f64>,
    pub warmup: Duration,
    pub duration: Duration,
    pub seed: u64,
}

/// The calls that have arrived after the warm-up. Latencies count from the scheduled arrival.
#[derive(Clone, Debug, Serialize)]
pub struct Measured {
    pub trips_per_call: usize,
    pub calls: u64,
    /// Trips that were answered or refused.
    pub trips: u64,
    pub trips_per_second: f64,
    pub p50_us: u64,
    pub p99_us: u64,
    pub p999_us: u64,
    pub max_us: u64,
    /// Trips, by error code.
    pub refused: BTreeMap<&'static str, u64>,
    pub failed: BTreeMap<&'static str, u64>,
    /// Trips of an open loop for which no caller became free.
    pub not_sent: u64,
}

struct Tally {
    latency_us: Histogram<u64>,
    refused: BTreeMap<&'static str, u64>,
    failed: BTreeMap<&'static str, u64>,
    calls_not_sent: u64,
}

impl Tally {
    fn new() -> Self {
        let latency_us = Histogram::new(3).expect("three digits are supported");
        Self { latency_us, refused: BTreeMap::new(), failed: BTreeMap::new(), calls_not_sent: 0 }
    }

    fn record(&mut self, latency: Duration, misses: Vec<Miss>) {
        self.latency_us.record(latency.as_micros() as u64).expect("the histogram grows");
        for miss in misses {
            match miss {
                Miss::Refused(code) => *self.refused.entry(code).or_default() += 1,
                Miss::Failed(code) => *self.failed.entry(code).or_default() += 1,
            }
        }
    }

    fn add(&mut self, other: Self) {
        self.latency_us.add(other.latency_us).expect("the histogram grows");
        for (code, count) in other.refused {
            *self.refused.entry(code).or_default() += count;
        }
        for (code, count) in other.failed {
            *self.failed.entry(code).or_default() += count;
        }
        self.calls_not_sent += other.calls_not_sent;
    }
}

/// Runs a load on trips that have these numbers of legs.
pub async fn run(target: Arc<dyn Target>, leg_counts: Arc<[u16]>, plan: Plan) -> Measured {
    let cores = std::thread::available_parallelism().map_or(1, usize::from);
    let count = cores.min(plan.callers);
    let start = Instant::now();
    let calls_per_second = plan.rate.map(|rate| rate / plan.trips_per_call as f64);
    let ticks = Vec::from_iter((0..count).map(|_| Arc::new(Notify::new())));
    let _ticker = calls_per_second.map(|rate| Ticker::start(ticks.clone(), rate));
    let mut workers = Vec::new();
    for (number, tick) in ticks.into_iter().enumerate() {
        let seed = plan.seed.wrapping_mul(0x9e37_79b9_7f4a_7c15).wrapping_add(number as u64);
        let worker = Worker {
            leg_counts: Arc::clone(&leg_counts),
            trips_per_call: plan.trips_per_call,
            measured: start + plan.warmup..start + plan.warmup + plan.duration,
            idle: (number..plan.callers).step_by(count).collect(),
            arrivals: calls_per_second.map(|rate| Arrivals::new(start, rate / count as f64, seed)),
            backlog: VecDeque::new(),
            tick,
            rng: SmallRng::seed_from_u64(!seed),
            tally: Tally::new(),
        };
        workers.push(tokio::spawn(worker.run(Arc::clone(&target))));
    }
    let mut all = Tally::new();
    for tally in join_all(workers).await {
        all.add(tally.expect("a worker does not panic"));
    }
    let calls = all.latency_us.len();
    let trips = calls * plan.trips_per_call as u64 - all.failed.values().sum::<u64>();
    Measured {
        trips_per_call: plan.trips_per_call,
        calls,
        trips,
        trips_per_second: trips as f64 / plan.duration.as_secs_f64().max(0.001),
        p50_us: all.latency_us.value_at_quantile(0.5),
        p99_us: all.latency_us.value_at_quantile(0.99),
        p999_us: all.latency_us.value_at_quantile(0.999),
        max_us: all.latency_us.max(),
        refused: all.refused,
        failed: all.failed,
        not_sent: all.calls_not_sent * plan.trips_per_call as u64,
    }
}

/// Runs a share of the callers on one task.
struct Worker {
    leg_counts: Arc<[u16]>,
    trips_per_call: usize,
    measured: Range<Instant>,
    /// The callers without a call.
    idle: Vec<usize>,
    /// `None` in a closed loop.
    arrivals: Option<Arrivals>,
    /// The arrivals that wait for a caller, oldest first.
    backlog: VecDeque<Instant>,
    tick: Arc<Notify>,
    rng: SmallRng,
    tally: Tally,
}

impl Worker {
    async fn run(mut self, target: Arc<dyn Target>) -> Tally {
        let mut calls = FuturesUnordered::new();
        let mut now = Instant::now();
        while now < self.measured.end || !calls.is_empty() {
            while let Some((caller, arrived)) = self.next_call(now) {
                let rides = (0..self.trips_per_call)
                    .map(|_| Ride::random(&self.leg_counts, &mut self.rng))
                    .collect();
                let call = target.call(caller, rides);
                calls.push(async move { (caller, arrived, call.await) });
            }
            let ended = tokio::select! {
                biased;
                Some(ended) = calls.next() => Some(ended),
                () = self.tick.notified() => None,
            };
            now = Instant::now();
            if let Some((caller, arrived, misses)) = ended {
                self.idle.push(caller);
                if arrived >= self.measured.start {
                    self.tally.record(now - arrived, misses);
                }
            }
        }
        self.tally.calls_not_sent += self.backlog.len() as u64;
        self.tally
    }

    /// A free caller, and when its next call has arrived.
    fn next_call(&mut self, now: Instant) -> Option<(usize, Instant)> {
        if now >= self.measured.end {
            return None;
        }
        let Some(arrivals) = &mut self.arrivals else { return Some((self.idle.pop()?, now)) };
        while let Some(arrived) = arrivals.due(now) {
            self.backlog.push_back(arrived);
        }
        while self.backlog.front().is_some_and(|&arrived| now - arrived > MAX_BACKLOG) {
            self.backlog.pop_front();
            self.tally.calls_not_sent += 1;
        }
        if self.idle.is_empty() {
            return None;
        }
        let arrived = self.backlog.pop_front()?;
        Some((self.idle.pop()?, arrived))
    }
}
