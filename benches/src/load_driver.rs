//! Generates load over lanes and records throughput and latency.
//!
//! In a closed loop, each lane keeps a fixed number of requests in flight. In an open loop,
//! requests arrive as a Poisson process and latency counts from the scheduled arrival. To avoid
//! coordinated omission, the driver waits for every request that arrived before the end.

use std::io;
use std::num::NonZeroUsize;
use std::sync::Arc;
use std::time::{Duration, Instant};

use hdrhistogram::Histogram;
use tokio::sync::Notify;
use tokio::task::JoinSet;

use crate::lane::{Answer, Lane};
use crate::pace::{self, Ticker, nanos};
use crate::workload::{Kind, RequestGenerator, SeatRequest, Workload};

/// Upper bound of the latency histograms.
const MAX_LATENCY_NS: u64 = 60_000_000_000;

/// Default warm-up time.
const WARMUP: Duration = Duration::from_millis(300);

/// How long an open loop waits for outstanding requests before counting them as failed.
const MAX_DRAIN: Duration = Duration::from_secs(60);

/// Maximum number of intervals in a run. Each costs about 30 KiB per lane.
pub const MAX_SLICES: u32 = 1_000;

/// Worker threads for the client runtime: half the cores, at least one. The servers need the rest,
/// and even idle workers cost wake-ups.
#[must_use]
pub fn threads() -> NonZeroUsize {
    let processors = std::thread::available_parallelism().map_or(1, usize::from);
    NonZeroUsize::new(processors / 2).unwrap_or(NonZeroUsize::MIN)
}

/// The arrival model.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Arrivals {
    /// Closed loop: each reply triggers the next request.
    Closed,
    /// Open loop at this many arrivals per second.
    Open(f64),
}

/// A configured load generator.
#[derive(Clone, Copy, Debug)]
pub struct LoadDriver {
    /// The inventory and request pattern.
    pub workload: Workload,
    /// Maximum in-flight requests per lane.
    pub depth: u32,
    /// The arrival model. A rate is the total over all lanes.
    pub arrivals: Arrivals,
    /// Idle time before the first request, during which Seatgrid may evict trips.
    pub rest: Duration,
    /// Initial period that is not measured.
    pub warmup: Duration,
    /// Measurement time. The run ends early if the inventory sells out.
    pub duration: Duration,
    /// Length of the reporting intervals, of which there may be [`MAX_SLICES`].
    pub slice: Option<Duration>,
    /// Seed for the request order.
    pub seed: u64,
}

/// The measurements of one interval.
#[derive(Clone, Debug)]
pub struct Slice {
    /// Requests that were answered.
    pub answered: u64,
    /// Like [`Measured::latency_ns`], with lower precision.
    pub latency_ns: Histogram<u64>,
}

impl Slice {
    fn empty() -> Self {
        let latency_ns = Histogram::new_with_bounds(1, MAX_LATENCY_NS, 2);
        Self { answered: 0, latency_ns: latency_ns.expect("the bounds are in order") }
    }

    fn add(&mut self, other: &Self) {
        self.answered += other.answered;
        self.latency_ns.add(&other.latency_ns).expect("all histograms have the same bounds");
    }
}

/// The measurements of one run.
#[derive(Clone, Debug)]
pub struct Measured {
    /// Length of the measurement window.
    pub time: Duration,
    /// Whether everything was sold before the end.
    pub sold_out: bool,
    /// Replies received within the window. This can differ from [`Measured::answered`], which
    /// includes late replies and, in an open loop, excludes warm-up arrivals.
    pub in_time: u64,
    /// All replies, including those before and after the window.
    pub in_all: u64,
    /// All granted holds, including those before and after the window.
    pub held_in_all: u64,
    /// Holds that were granted.
    pub held: u64,
    /// Holds that were refused: a seat was taken.
    pub taken: u64,
    /// Holds that were ended.
    pub ended: u64,
    /// Failed requests.
    pub failed: u64,
    /// Latency from the send (closed loop) or the scheduled arrival (open loop).
    pub latency_ns: Histogram<u64>,
    /// Per-interval measurements, excluding replies after the window.
    pub slices: Vec<Slice>,
}

impl Measured {
    pub(crate) fn empty() -> Self {
        let latency_ns = Histogram::new_with_bounds(1, MAX_LATENCY_NS, 3);
        Self {
            time: Duration::ZERO,
            sold_out: false,
            in_time: 0,
            in_all: 0,
            held_in_all: 0,
            held: 0,
            taken: 0,
            ended: 0,
            failed: 0,
            latency_ns: latency_ns.expect("the bounds are in order"),
            slices: Vec::new(),
        }
    }

    /// Requests with a recorded latency: those answered (closed loop) or scheduled (open loop)
    /// after the warm-up.
    #[must_use]
    pub fn answered(&self) -> u64 {
        self.held + self.taken + self.ended
    }

    /// Replies per second, including refusals.
    #[must_use]
    pub fn per_second(&self) -> f64 {
        self.in_time as f64 / self.time.as_secs_f64().max(1e-9)
    }

    /// A quantile of the latency.
    #[must_use]
    pub fn latency(&self, quantile: f64) -> Duration {
        Duration::from_nanos(self.latency_ns.value_at_quantile(quantile))
    }

    /// Records `count` replies with the same outcome and latency.
    fn record(&mut self, answer: Answer, count: u64, ns: u64, slice: Option<usize>) {
        match answer {
            Answer::Held => self.held += count,
            Answer::Taken => self.taken += count,
            Answer::Ended => self.ended += count,
            Answer::Failed => {
                self.failed += count;
                return;
            }
        }
        self.latency_ns.saturating_record_n(ns.max(1), count);
        if let Some(slice) = slice {
            let slice = self.slice(slice);
            slice.answered += count;
            slice.latency_ns.saturating_record_n(ns.max(1), count);
        }
    }

    fn slice(&mut self, number: usize) -> &mut Slice {
        if self.slices.len() <= number {
            self.slices.resize_with(number + 1, Slice::empty);
        }
        &mut self.slices[number]
    }

    /// Merges the measurements of a concurrent lane.
    fn add(&mut self, other: &Self) {
        let time = self.time.max(other.time);
        self.append(other);
        self.time = time;
    }

    /// Merges the measurements of a later run.
    pub(crate) fn append(&mut self, other: &Self) {
        self.time += other.time;
        self.sold_out |= other.sold_out;
        self.in_time += other.in_time;
        self.in_all += other.in_all;
        self.held_in_all += other.held_in_all;
        self.held += other.held;
        self.taken += other.taken;
        self.ended += other.ended;
        self.failed += other.failed;
        self.latency_ns.add(&other.latency_ns).expect("all histograms have the same bounds");
        for (number, slice) in other.slices.iter().enumerate() {
            self.slice(number).add(slice);
        }
    }
}

impl LoadDriver {
    /// An unsliced closed loop with `depth` requests in flight per lane.
    #[must_use]
    pub fn closed(workload: Workload, depth: u32, duration: Duration) -> Self {
        let arrivals = Arrivals::Closed;
        let rest = Duration::ZERO;
        let warmup = WARMUP;
        Self { workload, depth, arrivals, rest, warmup, duration, slice: None, seed: 1 }
    }

    /// A variant that requests every seat once, to sell out the inventory.
    pub(crate) fn selling_out(&self) -> Self {
        let workload = Workload { kind: Kind::Spread, ..self.workload };
        let arrivals = Arrivals::Closed;
        let warmup = Duration::ZERO;
        let duration = MAX_DRAIN;
        Self { workload, arrivals, warmup, duration, slice: None, ..*self }
    }

    /// Whether this is an unsliced closed loop.
    pub(crate) fn is_unsliced_closed_loop(&self) -> bool {
        self.slice.is_none() && self.arrivals == Arrivals::Closed
    }

    /// The interval containing `since`, or `None` after the window.
    fn slice_at(&self, since: Duration) -> Option<usize> {
        let slice = self.slice.filter(|_| since < self.duration)?;
        Some(since.div_duration_f64(slice) as usize)
    }

    /// Creates a request generator per lane. Shuffling tens of millions of seats takes seconds, so
    /// do this before measuring.
    #[must_use]
    pub fn generators(&self, count: u32) -> Vec<RequestGenerator> {
        (0..count)
            .map(|number| RequestGenerator::new(self.workload, (number, count), self.seed))
            .collect()
    }

    /// Runs the load with one task per lane.
    ///
    /// # Errors
    /// When a connection breaks.
    pub async fn run<L: Lane>(&self, lanes: Vec<L>) -> io::Result<Measured> {
        let requests = self.generators(lanes.len() as u32);
        self.run_with(lanes, requests).await.map(|(measured, _)| measured)
    }

    /// Like [`LoadDriver::run`], with generators from [`LoadDriver::generators`]. Returns the lanes
    /// too, because closing one may end a server process whose usage has yet to be read.
    ///
    /// # Errors
    /// When a connection breaks.
    pub async fn run_with<L: Lane>(
        &self,
        lanes: Vec<L>,
        requests: Vec<RequestGenerator>,
    ) -> io::Result<(Measured, Vec<L>)> {
        let begin = Instant::now();
        let count = lanes.len() as u32;
        let ticks: Vec<Arc<Notify>> = lanes.iter().map(|_| Arc::default()).collect();
        let mut tasks = JoinSet::new();
        for (((number, lane), requests), tick) in (0..count).zip(lanes).zip(requests).zip(&ticks) {
            let pace = match self.arrivals {
                Arrivals::Closed => None,
                Arrivals::Open(rate) => {
                    let seed = self.seed.wrapping_add(u64::from(number));
                    let arrivals = pace::Arrivals::new(begin, rate / f64::from(count), seed);
                    Some((arrivals, Arc::clone(tick)))
                }
            };
            tasks.spawn(self.drive(lane, requests, begin, pace));
        }
        let _ticker = match self.arrivals {
            Arrivals::Closed => None,
            Arrivals::Open(rate) => Some(Ticker::start(ticks, rate)),
        };
        let mut all = Measured::empty();
        let mut lanes = Vec::new();
        while let Some(done) = tasks.join_next().await {
            let (measured, lane) = done.expect("no lane panics")?;
            all.add(&measured);
            lanes.push(lane);
        }
        Ok((all, lanes))
    }

    /// Drives one lane until the run ends.
    fn drive<L: Lane>(
        &self,
        mut lane: L,
        mut requests: RequestGenerator,
        begin: Instant,
        mut pace: Option<(pace::Arrivals, Arc<Notify>)>,
    ) -> impl Future<Output = io::Result<(Measured, L)>> + Send + use<L> {
        let driver = *self;
        async move {
            // All times are nanoseconds since `begin`.
            let clock = || nanos(begin.elapsed());
            let from = nanos(driver.warmup);
            let end = nanos(driver.warmup + driver.duration);
            let mut measured = Measured::empty();
            let mut idle: Vec<u32> = (0..driver.depth).rev().collect();
            let mut pending = vec![(0, SeatRequest::default()); driver.depth as usize];
            let mut answers = Vec::new();
            let mut sold_out = false;
            let mut last = from;
            loop {
                let now = clock();
                while !sold_out && !idle.is_empty() {
                    let since = match &mut pace {
                        None if now < end => now,
                        None => break,
                        Some((arrivals, _)) => match arrivals.due_ns(now.min(end)) {
                            Some(arrived) => arrived,
                            None => break,
                        },
                    };
                    let Some(ask) = requests.next() else {
                        sold_out = true;
                        break;
                    };
                    let Some(token) = idle.pop() else { break };
                    pending[token as usize] = (since, ask);
                    lane.ask(&ask, token);
                }
                // If a token is idle, no arrival is queued.
                let waiting = driver.depth as usize - idle.len();
                if waiting == 0 && (now >= end || sold_out) {
                    break;
                }
                if let Some((arrivals, _)) = &mut pace
                    && now >= end.saturating_add(nanos(MAX_DRAIN))
                {
                    let unasked = std::iter::from_fn(|| arrivals.due_ns(end)).count();
                    measured.failed += (waiting + unasked) as u64;
                    break;
                }
                match &pace {
                    None => lane.answers(&mut answers).await?,
                    Some((_, tick)) => tokio::select! {
                        biased;
                        answered = lane.answers(&mut answers), if waiting > 0 => answered?,
                        () = tick.notified() => {}
                    },
                }
                let now = clock();
                let in_time = now >= from && now < end;
                let slice = driver.slice_at(Duration::from_nanos(now.saturating_sub(from)));
                let kind = |&(token, answer): &(u32, Answer)| (pending[token as usize].0, answer);
                for alike in answers.chunk_by(|a, b| kind(a) == kind(b)) {
                    let (since, answer) = kind(&alike[0]);
                    // Record late replies too: omitting them would understate latency.
                    if if pace.is_some() { since >= from } else { now >= from } {
                        measured.record(answer, alike.len() as u64, now - since, slice);
                        last = now;
                    }
                }
                for (token, answer) in answers.drain(..) {
                    let (_, ask) = pending[token as usize];
                    if answer != Answer::Failed {
                        requests.answered(&ask);
                        measured.in_all += 1;
                        measured.held_in_all += u64::from(answer == Answer::Held);
                    }
                    let next = match answer {
                        Answer::Held if now < end => driver.workload.follow_up(&ask),
                        _ => None,
                    };
                    match next {
                        Some(next) => {
                            pending[token as usize] = (now, next);
                            lane.ask(&next, token);
                        }
                        None => idle.push(token),
                    }
                    measured.in_time += u64::from(in_time && answer != Answer::Failed);
                }
            }
            let until = if sold_out { last.min(end) } else { end };
            measured.time = Duration::from_nanos((until - from).max(1));
            measured.sold_out = sold_out;
            Ok((measured, lane))
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::VecDeque;

    use super::*;

    /// Grants requests one at a time, with a delay.
    struct Slow {
        pending: VecDeque<u32>,
        pause: Duration,
        /// When the next is granted.
        due: Option<tokio::time::Instant>,
    }

    impl Lane for Slow {
        fn ask(&mut self, _: &SeatRequest, token: u32) {
            self.pending.push_back(token);
        }

        async fn answers(&mut self, into: &mut Vec<(u32, Answer)>) -> io::Result<()> {
            let pause = self.pause;
            let due = *self.due.get_or_insert_with(|| tokio::time::Instant::now() + pause);
            tokio::time::sleep_until(due).await;
            self.due = None;
            into.extend(self.pending.pop_front().map(|token| (token, Answer::Held)));
            Ok(())
        }
    }

    fn slow(pause: Duration) -> Slow {
        Slow { pending: VecDeque::new(), pause, due: None }
    }

    #[tokio::test]
    async fn an_open_loop_counts_late_replies() {
        let duration = Duration::from_millis(100);
        let closed = LoadDriver::closed(Workload::spread(1), 2, duration);
        let rate = 1_000.0;
        let driver =
            LoadDriver { arrivals: Arrivals::Open(rate), warmup: Duration::ZERO, ..closed };
        // Ten times as many arrive as are answered.
        let measured = driver.run(vec![slow(Duration::from_millis(10))]).await.expect("it answers");
        let begin = Instant::now();
        let mut expected = 0;
        let mut arrivals = pace::Arrivals::new(begin, rate, driver.seed);
        while arrivals.due(begin + duration).is_some() {
            expected += 1;
        }
        assert!(expected > 50 && measured.failed == 0, "{expected}");
        assert_eq!((measured.answered(), measured.in_all), (expected, expected));
        assert!(measured.in_time < expected / 3, "{}", measured.in_time);
        assert!(measured.latency(0.9) > duration * 3, "{:?}", measured.latency(0.9));
    }

    /// Replies to all requests at once, granting only the first five seats.
    struct Together(Vec<(u32, Answer)>);

    impl Lane for Together {
        fn ask(&mut self, ask: &SeatRequest, token: u32) {
            self.0.push((token, if ask.first < 5 { Answer::Held } else { Answer::Taken }));
        }

        async fn answers(&mut self, into: &mut Vec<(u32, Answer)>) -> io::Result<()> {
            into.append(&mut self.0);
            Ok(())
        }
    }

    #[tokio::test]
    async fn every_reply_of_a_batch_is_counted() {
        let workload = Workload { trips: 1, ..Workload::spread(1) };
        let long = MAX_DRAIN;
        let driver = LoadDriver::closed(workload, 16, long);
        let driver = LoadDriver { warmup: Duration::ZERO, slice: Some(long), ..driver };
        let measured = driver.run(vec![Together(Vec::new())]).await.expect("it answers");
        assert_eq!((measured.held, measured.taken, measured.latency_ns.len()), (5, 45, 50));
        assert_eq!((measured.slices[0].answered, measured.slices[0].latency_ns.len()), (50, 50));
    }

    #[tokio::test]
    async fn a_stall_until_the_end_is_part_of_the_time() {
        let driver = LoadDriver::closed(Workload::spread(1), 1, Duration::from_millis(200));
        let driver = LoadDriver { warmup: Duration::ZERO, ..driver };
        let measured =
            driver.run(vec![slow(Duration::from_millis(150))]).await.expect("it answers");
        assert_eq!((measured.in_time, measured.in_all, measured.sold_out), (1, 2, false));
        assert_eq!(measured.time, Duration::from_millis(200));
    }

    #[tokio::test]
    async fn a_sold_out_run_ends_at_its_last_reply() {
        let workload = Workload { trips: 1, seats: 4, ..Workload::spread(1) };
        let driver = LoadDriver::closed(workload, 8, Duration::from_secs(600));
        let driver = LoadDriver { warmup: Duration::ZERO, ..driver };
        let measured = driver.run(vec![slow(Duration::from_millis(1))]).await.expect("it answers");
        assert_eq!((measured.held, measured.in_time, measured.sold_out), (4, 4, true));
        assert!(measured.time < Duration::from_secs(60), "{:?}", measured.time);
    }
}
