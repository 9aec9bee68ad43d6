//! Adaptive client-side throttling of new holds.
//!
//! Rejecting a request costs a node a large part of what serving it costs, so at ten times its
//! capacity a node does little but reject. After an `OVERLOADED` reply, the client limits holds to
//! slightly above the node's recent throughput and rejects the rest locally. This follows "Handling
//! Overload", chapter 21 of *Site Reliability Engineering* (Beyer et al., 2016), but uses a rate
//! instead of a probability, so that rejections stop as soon as demand drops.
//!
//! Confirms and releases are never throttled, since they complete sales or free seats.

use std::time::{Duration, Instant};

/// The sampling interval, about ten round trips to a busy node.
const INTERVAL: Duration = Duration::from_millis(50);

/// Intervals in the sliding window that measures throughput.
const WINDOW_INTERVALS: usize = 6;

/// The peak rate is kept for one to two times this many intervals, so that a brief stall, such as a
/// snapshot or election, does not lower the capacity estimate.
const PEAK_INTERVALS: u64 = 20;

/// The rate limit after a rejection, relative to the peak rate. The excess probes for capacity.
const PROBE: f64 = 1.05;

/// Growth factor of the limit per interval without rejections.
const GROWTH: f64 = 1.1;

/// Growth factor per interval after a full window without rejections or long queues. It ignores the
/// peak rate, since low throughput then reflects demand rather than capacity.
const RECOVERY_GROWTH: f64 = 2.0;

/// Cap on [`GROWTH`], relative to the peak rate. Probing harder would only fill the node's queues.
const CEILING: f64 = 1.3;

/// Minimum holds per interval, so that the client notices when the node recovers.
const MIN_RATE: f64 = 4.0;

/// Maximum burst, as a fraction of one interval's limit. The node would have to queue a larger one.
const BURST: f64 = 0.1;

/// Cap on in-flight commands of all kinds, in intervals of work at the peak rate. It is slightly
/// below the queueing delay at which a node sheds load. A much lower cap would shrink the node's
/// batches, lowering its throughput and in turn the cap.
const IN_FLIGHT_INTERVALS: f64 = 4.0;

/// Lower bound on the in-flight cap.
const MIN_IN_FLIGHT: f64 = 16.0;

/// The retry delay reported for a throttled hold.
pub(crate) const THROTTLED_RETRY_DELAY: Duration = INTERVAL;

/// The throttle of one stream.
#[derive(Debug)]
pub(crate) struct Throttle {
    started: Instant,
    /// The sequence number of the current interval.
    number: u64,
    current: Interval,
    /// A ring buffer of reply counts per interval, with `None` for idle intervals.
    answered: [Option<Answered>; WINDOW_INTERVALS],
    /// Peak rates of the current and previous periods of [`PEAK_INTERVALS`] intervals.
    peak: [Rate; 2],
    /// The most recently reported in-flight count.
    in_flight: usize,
    /// `Some` while throttling is active.
    limit: Option<Limit>,
}

/// Counts of replies, excluding overload rejections.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(crate) struct Answered {
    /// Holds granted or refused by the seat map.
    pub(crate) holds: u64,
    /// Commands of all kinds.
    pub(crate) all: u64,
}

/// [`Answered`], averaged per interval.
#[derive(Clone, Copy, Debug, Default)]
struct Rate {
    holds: f64,
    all: f64,
}

/// The counters of one interval.
#[derive(Debug, Default)]
struct Interval {
    answered: Answered,
    /// Holds that the node rejected with `OVERLOADED`.
    refused: u64,
    /// Holds rejected locally.
    throttled: u64,
    /// Whether the in-flight cap was reached.
    full: bool,
}

#[derive(Debug)]
struct Limit {
    /// Holds allowed per interval.
    rate: f64,
    /// Tokens currently available.
    tokens: f64,
    /// Time of the last refill.
    filled: Instant,
    /// Consecutive intervals without node rejections and below the in-flight cap.
    healthy: usize,
    /// Consecutive intervals that also had no local rejections.
    unthrottled: usize,
}

impl Throttle {
    pub(crate) fn new(now: Instant) -> Self {
        let current = Interval::default();
        Self {
            started: now,
            number: 0,
            current,
            answered: [None; WINDOW_INTERVALS],
            peak: [Rate::default(); 2],
            in_flight: 0,
            limit: None,
        }
    }

    /// Whether new holds must go through [`Self::offer`].
    pub(crate) fn is_engaged(&self) -> bool {
        self.limit.is_some()
    }

    /// Returns whether a new hold may be sent, and takes a token if so.
    pub(crate) fn offer(&mut self, now: Instant, in_flight: usize) -> bool {
        self.advance(now, in_flight);
        let most = (IN_FLIGHT_INTERVALS * self.peak().all).max(MIN_IN_FLIGHT);
        let Some(limit) = &mut self.limit else { return true };
        limit.fill(now);
        let room = (in_flight as f64) < most;
        let passes = room && limit.tokens >= 1.0;
        if passes {
            limit.tokens -= 1.0;
        } else {
            self.current.throttled += 1;
            self.current.full |= !room;
        }
        passes
    }

    /// Records replies and overload rejections. The first rejection activates the throttle.
    pub(crate) fn record(&mut self, now: Instant, new: Answered, refused: u64, in_flight: usize) {
        self.advance(now, in_flight);
        self.current.answered.holds += new.holds;
        self.current.answered.all += new.all;
        self.current.refused += refused;
        if refused > 0 && self.limit.is_none() {
            let rate = (PROBE * self.peak().holds).max(MIN_RATE);
            self.limit = Some(Limit { rate, tokens: 0.0, filled: now, healthy: 0, unthrottled: 0 });
        }
    }

    /// The node's estimated capacity per interval.
    fn peak(&self) -> Rate {
        self.peak[0].max(self.peak[1])
    }

    /// Closes the intervals that have elapsed.
    fn advance(&mut self, now: Instant, in_flight: usize) {
        let since = now.saturating_duration_since(self.started).as_millis() / INTERVAL.as_millis();
        let number = u64::try_from(since).unwrap_or(u64::MAX);
        // Two windows are enough to flush the samples after a long pause.
        for _ in 0..number.saturating_sub(self.number).min(2 * WINDOW_INTERVALS as u64) {
            self.close_interval();
            self.number += 1;
        }
        self.number = self.number.max(number);
        self.in_flight = in_flight;
    }

    fn close_interval(&mut self) {
        let interval = std::mem::take(&mut self.current);
        let busy = self.in_flight > 0 || interval.answered.all > 0;
        self.answered[self.number as usize % WINDOW_INTERVALS] = busy.then_some(interval.answered);
        if self.number.is_multiple_of(PEAK_INTERVALS) {
            self.peak = [Rate::default(), self.peak[0]];
        }
        self.peak[0] = self.peak[0].max(Rate::mean(&self.answered));
        let peak = self.peak().holds;
        let Some(limit) = &mut self.limit else { return };
        let healthy = interval.refused == 0 && !interval.full;
        limit.healthy = if healthy { limit.healthy + 1 } else { 0 };
        if interval.refused > 0 {
            limit.rate = (PROBE * peak).max(MIN_RATE);
        } else if limit.healthy >= WINDOW_INTERVALS {
            limit.rate *= RECOVERY_GROWTH;
        } else if interval.throttled > 0 {
            limit.rate = (GROWTH * limit.rate).min(CEILING * peak).max(limit.rate);
        }
        limit.unthrottled =
            if healthy && interval.throttled == 0 { limit.unthrottled + 1 } else { 0 };
        if limit.unthrottled >= WINDOW_INTERVALS {
            self.limit = None;
        }
    }
}

impl Rate {
    /// The mean over non-idle intervals.
    fn mean(intervals: &[Option<Answered>]) -> Self {
        let busy = intervals.iter().flatten();
        let count = busy.clone().count().max(1) as f64;
        let mean = |of: fn(&Answered) -> u64| busy.clone().map(of).sum::<u64>() as f64 / count;
        Self { holds: mean(|interval| interval.holds), all: mean(|interval| interval.all) }
    }

    /// The field-wise maximum.
    fn max(self, other: Self) -> Self {
        Self { holds: self.holds.max(other.holds), all: self.all.max(other.all) }
    }
}

impl Limit {
    /// Adds tokens for the elapsed time, up to the [`BURST`] limit.
    fn fill(&mut self, now: Instant) {
        let intervals =
            now.saturating_duration_since(self.filled).as_secs_f64() / INTERVAL.as_secs_f64();
        self.tokens = (self.tokens + intervals * self.rate).min((self.rate * BURST).max(1.0));
        self.filled = now;
    }
}

#[cfg(test)]
mod tests {
    use std::collections::VecDeque;

    use super::*;

    /// Simulates a node that serves `capacity` holds per millisecond, queues 10 ms of work and
    /// rejects the rest. Offers `offered` holds per millisecond and returns the totals sent and
    /// served.
    fn simulate(
        throttle: &mut Throttle,
        begin: Instant,
        ms: u64,
        offered: u64,
        capacity: u64,
    ) -> (u64, u64) {
        let mut sent = 0;
        let mut done = 0;
        let mut queue = 0;
        for tick in 0..ms {
            let now = begin + Duration::from_millis(tick);
            let passed =
                (0..offered).filter(|_| throttle.offer(now, queue as usize)).count() as u64;
            let taken = passed.min(10 * capacity - queue);
            let answered = capacity.min(queue + taken);
            queue = queue + taken - answered;
            let all = Answered { holds: answered, all: answered };
            throttle.record(now, all, passed - taken, queue as usize);
            sent += passed;
            done += answered;
        }
        (sent, done)
    }

    #[test]
    fn a_node_within_capacity_is_not_throttled() {
        let now = Instant::now();
        let mut throttle = Throttle::new(now);
        let (sent, _) = simulate(&mut throttle, now, 3_000, 100, 100);
        assert_eq!(sent, 300_000);
        assert!(!throttle.is_engaged());
    }

    #[test]
    fn overload_is_throttled_to_just_above_capacity() {
        for factor in [2, 10, 100] {
            let now = Instant::now();
            let mut throttle = Throttle::new(now);
            simulate(&mut throttle, now, 1_000, 50 * factor, 50);
            let later = now + Duration::from_secs(1);
            let (sent, done) = simulate(&mut throttle, later, 10_000, 50 * factor, 50);
            assert!(done >= 490_000, "{factor} times: {done} of 500,000 were served");
            assert!(sent <= 570_000, "{factor} times: {sent} were sent for 500,000");
        }
    }

    #[test]
    fn throttling_stops_when_demand_drops() {
        let now = Instant::now();
        let mut throttle = Throttle::new(now);
        simulate(&mut throttle, now, 5_000, 500, 50);
        let later = now + Duration::from_secs(5);
        let (sent, done) = simulate(&mut throttle, later, 1_000, 30, 50);
        assert_eq!(sent, 30_000);
        assert!(done >= 29_800 && !throttle.is_engaged());
    }

    #[test]
    fn probes_detect_recovery() {
        let now = Instant::now();
        let mut throttle = Throttle::new(now);
        let (sent, _) = simulate(&mut throttle, now, 10_000, 20, 0);
        assert!(sent < 1_000, "{sent} of 200,000 reached a node that can do nothing");
        let later = now + Duration::from_secs(10);
        simulate(&mut throttle, later, 20_000, 20, 1_000);
        let (sent, _) = simulate(&mut throttle, later + Duration::from_secs(20), 1_000, 20, 1_000);
        assert_eq!(sent, 20_000);
    }

    #[test]
    fn limit_follows_increased_capacity() {
        let now = Instant::now();
        let mut throttle = Throttle::new(now);
        simulate(&mut throttle, now, 2_000, 500, 50);
        let later = now + Duration::from_secs(2);
        simulate(&mut throttle, later, 2_000, 500, 500);
        let (sent, _) = simulate(&mut throttle, later + Duration::from_secs(2), 1_000, 500, 500);
        assert!(sent >= 490_000, "{sent} of 500,000 were sent");
    }

    /// Each hold is released immediately and replies take at least 150 ms. The node serves 20
    /// commands per millisecond, queues for up to 250 ms, and stalls for 200 ms of every second.
    #[test]
    fn brief_stalls_do_not_lower_the_limit() {
        let begin = Instant::now();
        let mut throttle = Throttle::new(Instant::now());
        // Queued commands by arrival time, and executed ones by reply time.
        let mut waiting = VecDeque::new();
        let mut late = VecDeque::new();
        let mut able = 0;
        let mut done = 0;
        for ms in 0..20_000_u64 {
            let now = begin + Duration::from_millis(ms);
            let mut answered = Answered::default();
            let mut refused = 0;
            while let Some((_, is_hold)) = late.pop_front_if(|(at, _): &mut (u64, bool)| *at <= ms)
            {
                answered.all += 1;
                answered.holds += u64::from(is_hold);
                if is_hold {
                    waiting.push_back((ms, false));
                }
            }
            for _ in 0..100 {
                if throttle.offer(now, waiting.len() + late.len()) {
                    let full = waiting.front().is_some_and(|(since, _)| since + 250 <= ms);
                    refused += u64::from(full);
                    if !full {
                        waiting.push_back((ms, true));
                    }
                }
            }
            throttle.record(now, answered, refused, waiting.len() + late.len());
            let now_able = if ms % 1_000 < 200 { 0 } else { 20 };
            for (_, is_hold) in waiting.drain(..waiting.len().min(now_able)) {
                late.push_back((ms + 150, is_hold));
                done += 1;
            }
            able += now_able;
        }
        assert!(done * 100 >= able * 95, "{done} of {able} commands were served");
    }

    /// With bursty traffic, a limit just above the measured rate would throttle some holds forever.
    #[test]
    fn bursty_traffic_is_not_throttled_after_recovery() {
        let begin = Instant::now();
        let mut throttle = Throttle::new(begin);
        let mut throttled = 0;
        for ms in 0..8_000_u64 {
            let now = begin + Duration::from_millis(ms);
            let rush = ms < 5_000;
            // Bursts of three, 83 holds per second.
            let passed =
                (0..3).filter(|_| ms.is_multiple_of(36) && throttle.offer(now, 0)).count() as u64;
            let refused = if rush { passed.div_ceil(2) } else { 0 };
            let done = passed - refused;
            throttle.record(now, Answered { holds: done, all: 2 * done }, refused, 0);
            if ms >= 5_600 && ms.is_multiple_of(36) {
                throttled += 3 - passed;
            }
        }
        assert_eq!(throttled, 0);
        assert!(!throttle.is_engaged());
    }

    #[test]
    fn the_throttle_resets_after_a_long_pause() {
        let now = Instant::now();
        let mut throttle = Throttle::new(now);
        simulate(&mut throttle, now, 1_000, 500, 5);
        simulate(&mut throttle, now + Duration::from_secs(1), 1, 0, 5);
        let later = now + Duration::from_secs(7_200);
        assert!(throttle.offer(later, 0) && !throttle.is_engaged());
        assert_eq!(throttle.answered, [None; WINDOW_INTERVALS]);
    }
}
