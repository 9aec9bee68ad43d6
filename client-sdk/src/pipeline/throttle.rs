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
const PART: Duration = Duration::from_millis(50);

/// Intervals in the sliding window that measures throughput.
const PARTS: usize = 6;

/// The peak rate is kept for one to two times this many intervals, so that a brief stall, such as a
/// snapshot or election, does not lower the capacity estimate.
const BEST_FOR: u64 = 20;

/// The rate limit after a rejection, relative to the peak rate. The excess probes for capacity.
const PROBE: f64 = 1.05;

/// Growth factor of the limit per interval without rejections.
const GROWTH: f64 = 1.1;

/// Growth factor per interval after a full window without rejections or long queues. It ignores the
/// peak rate, since low throughput then reflects demand rather than capacity.
const RETURN: f64 = 2.0;

/// Cap on [`GROWTH`], relative to the peak rate. Probing harder would only fill the node's queues.
const CEILING: f64 = 1.3;

/// Minimum holds per interval, so that the client notices when the node recovers.
const LEAST: f64 = 4.0;

/// Maximum burst, as a fraction of one interval's limit. The node would have to queue a larger one.
const BURST: f64 = 0.1;

/// Cap on in-flight commands of all kinds, in intervals of work at the peak rate. It is slightly
/// below the queueing delay at which a node sheds load. A much lower cap would shrink the node's
/// batches, lowering its throughput and in turn the cap.
const UNDER_WAY: f64 = 4.0;

/// Lower bound on the in-flight cap.
const LEAST_UNDER_WAY: f64 = 16.0;

/// The retry delay reported for a throttled hold.
pub(crate) const HELD_BACK_RETRY: Duration = PART;

/// The throttle of one stream.
#[derive(Debug)]
pub(crate) struct Throttle {
    started: Instant,
    /// The sequence number of the current interval.
    number: u64,
    present: Part,
    /// A ring buffer of reply counts per interval, with `None` for idle intervals.
    answered: [Option<Answered>; PARTS],
    /// Peak rates of the current and previous periods of [`BEST_FOR`] intervals.
    best: [Rate; 2],
    /// The most recently reported in-flight count.
    under_way: usize,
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
struct Part {
    answered: Answered,
    /// Holds that the node rejected with `OVERLOADED`.
    refused: u64,
    /// Holds rejected locally.
    held_back: u64,
    /// Whether the in-flight cap was reached.
    full: bool,
}

#[derive(Debug)]
struct Limit {
    /// Holds allowed per interval.
    rate: f64,
    /// Tokens currently available.
    left: f64,
    /// Time of the last refill.
    filled: Instant,
    /// Consecutive intervals without node rejections and below the in-flight cap.
    well: usize,
    /// Consecutive intervals that also had no local rejections.
    calm: usize,
}

impl Throttle {
    pub(crate) fn new(now: Instant) -> Self {
        let present = Part::default();
        Self {
            started: now,
            number: 0,
            present,
            answered: [None; PARTS],
            best: [Rate::default(); 2],
            under_way: 0,
            limit: None,
        }
    }

    /// Whether new holds must go through [`Self::offer`].
    pub(crate) fn is_engaged(&self) -> bool {
        self.limit.is_some()
    }

    /// Returns whether a new hold may be sent, and takes a token if so.
    pub(crate) fn offer(&mut self, now: Instant, under_way: usize) -> bool {
        self.turn(now, under_way);
        let most = (UNDER_WAY * self.best().all).max(LEAST_UNDER_WAY);
        let Some(limit) = &mut self.limit else { return true };
        limit.fill(now);
        let room = (under_way as f64) < most;
        let passes = room && limit.left >= 1.0;
        if passes {
            limit.left -= 1.0;
        } else {
            self.present.held_back += 1;
            self.present.full |= !room;
        }
        passes
    }

    /// Records replies and overload rejections. The first rejection activates the throttle.
    pub(crate) fn note(&mut self, now: Instant, new: Answered, refused: u64, under_way: usize) {
        self.turn(now, under_way);
        self.present.answered.holds += new.holds;
        self.present.answered.all += new.all;
        self.present.refused += refused;
        if refused > 0 && self.limit.is_none() {
            let rate = (PROBE * self.best().holds).max(LEAST);
            self.limit = Some(Limit { rate, left: 0.0, filled: now, well: 0, calm: 0 });
        }
    }

    /// The node's estimated capacity per interval.
    fn best(&self) -> Rate {
        self.best[0].or(self.best[1])
    }

    /// Closes the intervals that have elapsed.
    fn turn(&mut self, now: Instant, under_way: usize) {
        let since = now.saturating_duration_since(self.started).as_millis() / PART.as_millis();
        let number = u64::try_from(since).unwrap_or(u64::MAX);
        // Two windows are enough to flush the samples after a long pause.
        for _ in 0..number.saturating_sub(self.number).min(2 * PARTS as u64) {
            self.close_part();
            self.number += 1;
        }
        self.number = self.number.max(number);
        self.under_way = under_way;
    }

    fn close_part(&mut self) {
        let part = std::mem::take(&mut self.present);
        let busy = self.under_way > 0 || part.answered.all > 0;
        self.answered[self.number as usize % PARTS] = busy.then_some(part.answered);
        if self.number.is_multiple_of(BEST_FOR) {
            self.best = [Rate::default(), self.best[0]];
        }
        self.best[0] = self.best[0].or(Rate::mean(&self.answered));
        let best = self.best().holds;
        let Some(limit) = &mut self.limit else { return };
        let well = part.refused == 0 && !part.full;
        limit.well = if well { limit.well + 1 } else { 0 };
        if part.refused > 0 {
            limit.rate = (PROBE * best).max(LEAST);
        } else if limit.well >= PARTS {
            limit.rate *= RETURN;
        } else if part.held_back > 0 {
            limit.rate = (GROWTH * limit.rate).min(CEILING * best).max(limit.rate);
        }
        limit.calm = if well && part.held_back == 0 { limit.calm + 1 } else { 0 };
        if limit.calm >= PARTS {
            self.limit = None;
        }
    }
}

impl Rate {
    /// The mean over non-idle intervals.
    fn mean(parts: &[Option<Answered>]) -> Self {
        let busy = parts.iter().flatten();
        let count = busy.clone().count().max(1) as f64;
        let mean = |of: fn(&Answered) -> u64| busy.clone().map(of).sum::<u64>() as f64 / count;
        Self { holds: mean(|part| part.holds), all: mean(|part| part.all) }
    }

    /// The field-wise maximum.
    fn or(self, other: Self) -> Self {
        Self { holds: self.holds.max(other.holds), all: self.all.max(other.all) }
    }
}

impl Limit {
    /// Adds tokens for the elapsed time, up to the [`BURST`] limit.
    fn fill(&mut self, now: Instant) {
        let parts = now.saturating_duration_since(self.filled).as_secs_f64() / PART.as_secs_f64();
        self.left = (self.left + parts * self.rate).min((self.rate * BURST).max(1.0));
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
    fn course(
        throttle: &mut Throttle,
        begin: Instant,
        ms: u64,
        offered: u64,
        capacity: u64,
    ) -> (u64, u64) {
        let (mut sent, mut done, mut queue) = (0, 0, 0);
        for tick in 0..ms {
            let now = begin + Duration::from_millis(tick);
            let passed =
                (0..offered).filter(|_| throttle.offer(now, queue as usize)).count() as u64;
            let taken = passed.min(10 * capacity - queue);
            let answered = capacity.min(queue + taken);
            queue = queue + taken - answered;
            let all = Answered { holds: answered, all: answered };
            throttle.note(now, all, passed - taken, queue as usize);
            sent += passed;
            done += answered;
        }
        (sent, done)
    }

    #[test]
    fn a_node_that_keeps_up_is_never_held_back() {
        let now = Instant::now();
        let mut throttle = Throttle::new(now);
        let (sent, _) = course(&mut throttle, now, 3_000, 100, 100);
        assert_eq!(sent, 300_000);
        assert!(!throttle.is_engaged());
    }

    #[test]
    fn ten_times_too_much_reaches_the_node_as_little_more_than_it_can_do() {
        for factor in [2, 10, 100] {
            let now = Instant::now();
            let mut throttle = Throttle::new(now);
            course(&mut throttle, now, 1_000, 50 * factor, 50);
            let later = now + Duration::from_secs(1);
            let (sent, done) = course(&mut throttle, later, 10_000, 50 * factor, 50);
            assert!(done >= 490_000, "{factor} times: {done} of 500,000 were carried out");
            assert!(sent <= 570_000, "{factor} times: {sent} were sent for 500,000");
        }
    }

    #[test]
    fn when_the_rush_is_over_all_pass_at_once() {
        let now = Instant::now();
        let mut throttle = Throttle::new(now);
        course(&mut throttle, now, 5_000, 500, 50);
        let later = now + Duration::from_secs(5);
        let (sent, done) = course(&mut throttle, later, 1_000, 30, 50);
        assert_eq!(sent, 30_000);
        assert!(done >= 29_800 && !throttle.is_engaged());
    }

    #[test]
    fn a_node_that_refuses_all_is_probed_and_found_well_again() {
        let now = Instant::now();
        let mut throttle = Throttle::new(now);
        let (sent, _) = course(&mut throttle, now, 10_000, 20, 0);
        assert!(sent < 1_000, "{sent} of 200,000 reached a node that can do nothing");
        let later = now + Duration::from_secs(10);
        course(&mut throttle, later, 20_000, 20, 1_000);
        let (sent, _) = course(&mut throttle, later + Duration::from_secs(20), 1_000, 20, 1_000);
        assert_eq!(sent, 20_000);
    }

    #[test]
    fn a_node_that_became_ten_times_as_fast_is_asked_for_ten_times_as_much() {
        let now = Instant::now();
        let mut throttle = Throttle::new(now);
        course(&mut throttle, now, 2_000, 500, 50);
        let later = now + Duration::from_secs(2);
        course(&mut throttle, later, 2_000, 500, 500);
        let (sent, _) = course(&mut throttle, later + Duration::from_secs(2), 1_000, 500, 500);
        assert!(sent >= 490_000, "{sent} of 500,000 were sent");
    }

    /// Each hold is released immediately and replies take at least 150 ms. The node serves 20
    /// commands per millisecond, queues for up to 250 ms, and stalls for 200 ms of every second.
    #[test]
    fn a_node_that_stumbles_is_asked_for_all_that_it_can_do() {
        let (begin, mut throttle) = (Instant::now(), Throttle::new(Instant::now()));
        // Queued commands by arrival time, and executed ones by reply time.
        let (mut waiting, mut late) = (VecDeque::new(), VecDeque::new());
        let (mut able, mut done) = (0, 0);
        for ms in 0..20_000_u64 {
            let now = begin + Duration::from_millis(ms);
            let (mut answered, mut refused) = (Answered::default(), 0);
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
            throttle.note(now, answered, refused, waiting.len() + late.len());
            let now_able = if ms % 1_000 < 200 { 0 } else { 20 };
            for (_, is_hold) in waiting.drain(..waiting.len().min(now_able)) {
                late.push_back((ms + 150, is_hold));
                done += 1;
            }
            able += now_able;
        }
        assert!(done * 100 >= able * 95, "{done} of {able} commands were carried out");
    }

    /// With bursty traffic, a limit just above the measured rate would throttle some holds forever.
    #[test]
    fn after_the_rush_few_who_ask_are_all_served_again() {
        let begin = Instant::now();
        let mut throttle = Throttle::new(begin);
        let mut held_back = 0;
        for ms in 0..8_000_u64 {
            let now = begin + Duration::from_millis(ms);
            let rush = ms < 5_000;
            // Bursts of three, 83 holds per second.
            let passed =
                (0..3).filter(|_| ms.is_multiple_of(36) && throttle.offer(now, 0)).count() as u64;
            let refused = if rush { passed.div_ceil(2) } else { 0 };
            let done = passed - refused;
            throttle.note(now, Answered { holds: done, all: 2 * done }, refused, 0);
            if ms >= 5_600 && ms.is_multiple_of(36) {
                held_back += 3 - passed;
            }
        }
        assert_eq!(held_back, 0);
        assert!(!throttle.is_engaged());
    }

    #[test]
    fn a_pause_of_hours_forgets_everything() {
        let now = Instant::now();
        let mut throttle = Throttle::new(now);
        course(&mut throttle, now, 1_000, 500, 5);
        course(&mut throttle, now + Duration::from_secs(1), 1, 0, 5);
        let later = now + Duration::from_secs(7_200);
        assert!(throttle.offer(later, 0) && !throttle.is_engaged());
        assert_eq!(throttle.answered, [None; PARTS]);
    }
}
