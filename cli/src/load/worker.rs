//! One task that drives many buyers over one lane.

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::{Duration, Instant};

use benches::pace::Arrivals;
use client_sdk::pb::pipeline_reply::Reply;
use client_sdk::pb::{Code, Position};
use client_sdk::{Advice, Answer, Completion, Lane, Lost};
use rand::RngExt as _;
use rand::rngs::SmallRng;
use tokio::sync::Notify;

use super::args::{Args, Mix, Workload};
use super::buyer::{Buyer, Ids, Stage};
use super::history::{self, Call, Ended};
use super::ledger::{Entry, Op, Pen};
use super::pieces::Piece;
use super::stock::{Stock, Trip};
use super::tally::{Kind, Tally, code_name, success_of};

/// Extra wait after a hold's expected expiry before its seat is requested again.
const EXPIRY_MARGIN: Duration = Duration::from_secs(1);

/// State shared by all workers.
#[derive(Debug)]
pub(crate) struct Course {
    pub(crate) args: Args,
    pub(crate) trips: Vec<Trip>,
    pub(crate) start: Instant,
    /// End of the warm-up.
    pub(crate) measured_from: Instant,
    /// No cycle starts after this time.
    pub(crate) end: Instant,
    /// Timeout per command, including retries.
    pub(crate) patience: Duration,
    /// Set on Ctrl-C to stop the workers.
    pub(crate) interrupted: AtomicBool,
    /// Commands answered so far, for the progress bar.
    pub(crate) answered: AtomicU64,
}

/// One worker.
pub(crate) struct Worker {
    pub(crate) course: Arc<Course>,
    pub(crate) lane: Lane,
    pub(crate) stock: Stock,
    pub(crate) rng: SmallRng,
    pub(crate) buyers: Vec<Buyer>,
    pub(crate) pen: Option<Pen>,
    pub(crate) history: Option<Piece>,
    /// Arrival schedule in open-loop mode.
    pub(crate) arrivals: Option<Arrivals>,
    /// Wakes the worker in open-loop mode.
    pub(crate) tick: Arc<Notify>,
    pub(crate) ids: Ids,
    pub(crate) tally: Tally,
}

/// Maximum cycles started between polls for replies.
const MAX_BEGUN: usize = 64;

/// A full pipeline is treated as an `OVERLOADED` reply.
const FULL: Failed =
    Failed { said: Ok(Code::Overloaded), after: Duration::from_millis(5), maybe_done: false };

/// A failed attempt that may be retried.
struct Failed {
    /// The node's error code, or why no reply arrived.
    said: Result<Code, Lost>,
    /// Minimum delay before the retry.
    after: Duration,
    /// The command may have been applied.
    maybe_done: bool,
}

/// Buyers with no command in flight.
#[derive(Default)]
struct Bench {
    idle: Vec<u32>,
    /// Scheduled retries, earliest first.
    again: BinaryHeap<Reverse<(Instant, u32)>>,
}

impl Worker {
    /// Drives buyers until the run ends and every command has completed or timed out.
    pub(crate) async fn run(mut self) -> Tally {
        let mut bench =
            Bench { idle: (0..self.buyers.len() as u32).rev().collect(), ..Bench::default() };
        let mut done: Vec<Completion> = Vec::with_capacity(self.buyers.len());
        loop {
            let now = Instant::now();
            let over = now >= self.course.end || self.course.interrupted.load(Ordering::Relaxed);
            self.send_again(&mut bench, now).await;
            let more = !over && self.begin_lives(&mut bench, now).await;
            let idle = bench.idle.len() == self.buyers.len();
            if idle && (over || self.stock.is_sold_out_until(self.course.end)) {
                return self.tally;
            }
            // Collect commands that were rejected locally.
            self.lane.completed_now(&mut done);
            if done.is_empty() && !more {
                self.wait(&bench, over, &mut done).await;
            }
            self.course.answered.fetch_add(done.len() as u64, Ordering::Relaxed);
            let now = Instant::now();
            for completion in done.drain(..) {
                self.answer(&mut bench, completion, now).await;
            }
            // Local rejections can keep this loop busy, so yield to the connection tasks.
            tokio::task::yield_now().await;
        }
    }

    /// Starts cycles for idle buyers. Returns whether more may be due.
    async fn begin_lives(&mut self, bench: &mut Bench, now: Instant) -> bool {
        for _ in 0..MAX_BEGUN {
            let Some(&buyer) = bench.idle.last() else { return false };
            let intended = match &mut self.arrivals {
                Some(arrivals) => match arrivals.due(now) {
                    Some(intended) => intended,
                    None => return false,
                },
                None => now,
            };
            let Some(place) = self.stock.take(now, &mut self.rng) else {
                self.tally.starved += 1;
                return false;
            };
            bench.idle.pop();
            let trip = &self.course.trips[place.trip as usize];
            let id = self.ids.next();
            self.buyers[buyer as usize].begin(place, trip, id, intended);
            self.submit(bench, buyer, now).await;
        }
        true
    }

    /// Submits a buyer's command. If the pipeline is full, a closed loop waits; an open loop fails
    /// the attempt, so that other arrivals are not delayed.
    async fn submit(&mut self, bench: &mut Bench, number: u32, now: Instant) {
        let buyer = &mut self.buyers[number as usize];
        if self.arrivals.is_none() {
            self.lane.submit(buyer.shard, buyer.command(), number.into()).await;
            buyer.sent = Instant::now();
        } else if self.lane.try_submit(buyer.shard, buyer.command(), number.into()) {
            buyer.sent = now;
        } else {
            buyer.sent = now;
            self.failed(bench, number, FULL, now);
        }
    }

    async fn send_again(&mut self, bench: &mut Bench, now: Instant) {
        while bench.again.peek().is_some_and(|Reverse((at, _))| *at <= now) {
            if let Some(Reverse((_, buyer))) = bench.again.pop() {
                self.submit(bench, buyer, now).await;
            }
        }
    }

    /// Waits for a reply, a due retry, an arrival or a free seat.
    async fn wait(&mut self, bench: &Bench, over: bool, done: &mut Vec<Completion>) {
        let nothing_due = Duration::from_millis(100);
        let mut sleep = nothing_due;
        if let Some(Reverse((at, _))) = bench.again.peek() {
            sleep = sleep.min(at.saturating_duration_since(Instant::now()));
        }
        if !over && !bench.idle.is_empty() && self.arrivals.is_none() {
            // The pool is empty, so wake when the next seat returns.
            sleep = sleep.min(self.stock.next_unpark().unwrap_or(nothing_due));
        }
        let paced = self.arrivals.is_some() && !over;
        let in_flight = self.lane.in_flight() > 0;
        tokio::select! {
            biased;
            () = self.lane.completed(done), if in_flight => {}
            () = self.tick.notified(), if paced => {}
            () = tokio::time::sleep(sleep.max(Duration::from_millis(1))) => {}
        }
    }

    async fn answer(&mut self, bench: &mut Bench, completion: Completion, now: Instant) {
        let number = completion.token as u32;
        if let Advice::Again { after, maybe_done } = completion.advice() {
            let said = completion
                .outcome
                .map(|answer| answer.refusal().expect("successes are not retried"));
            return self.failed(bench, number, Failed { said, after, maybe_done }, now);
        }
        let buyer = &self.buyers[number as usize];
        let (stage, latency) = (buyer.stage, now.saturating_duration_since(buyer.intended));
        let answer = completion.outcome.expect("lost commands are retryable");
        if let Some(code) = answer.refusal() {
            // The position requires decoding the whole refusal, and only the history needs it.
            let position = self.history.as_ref().and_then(|_| decided_at(answer));
            return self.refused(bench, number, (code, position), latency, now);
        }
        self.measure(success_of(stage), latency, now);
        if let Some(next) = self.succeeded(number, answer.into_reply(), now) {
            let trip = self.buyers[number as usize].place.trip as usize;
            self.buyers[number as usize].turn(next, &self.course.trips[trip], now);
            self.submit(bench, number, now).await;
        } else {
            bench.idle.push(number);
        }
    }

    /// Records a success and returns the buyer's next stage.
    fn succeeded(&mut self, number: u32, reply: Reply, now: Instant) -> Option<Stage> {
        let ttl = self.course.args.ttl;
        match reply {
            Reply::Held(held) => {
                self.buyers[number as usize].fence = held.fence;
                self.note(number, Op::Held, held.position, false);
                let (fence, expires_at_ms) = (held.fence, held.expires_at_ms);
                let ended = Ended { position: held.position, fence, expires_at_ms, ..YES };
                self.tell(number, ended, now);
                let next = self.next_stage();
                if next.is_none() {
                    self.tally.abandoned += 1;
                    let place = self.buyers[number as usize].place;
                    self.stock.put_back(place, Some(now + ttl + EXPIRY_MARGIN));
                }
                next
            }
            Reply::Confirmed(confirmed) => {
                self.buyers[number as usize].fence = confirmed.fence;
                self.note(number, Op::Confirmed, confirmed.position, confirmed.reacquired);
                let (fence, reacquired) = (confirmed.fence, confirmed.reacquired);
                let ended = Ended { position: confirmed.position, fence, reacquired, ..YES };
                self.tell(number, ended, now);
                None
            }
            Reply::Released(released) => {
                self.note(number, Op::Released, released.position, false);
                self.tell(number, Ended { position: released.position, ..YES }, now);
                self.stock.put_back(self.buyers[number as usize].place, None);
                None
            }
            _ => None,
        }
    }

    fn next_stage(&mut self) -> Option<Stage> {
        let Mix { confirm, release } = self.course.args.mix();
        if matches!(self.course.args.workload(), Workload::HoldOnly | Workload::Refusal) {
            return None;
        }
        let dice: u8 = self.rng.random_range(0..100);
        if dice < confirm {
            Some(Stage::Confirm)
        } else {
            (dice < confirm + release).then_some(Stage::Release)
        }
    }

    fn refused(
        &mut self,
        bench: &mut Bench,
        number: u32,
        (code, position): (Code, Option<Position>),
        latency: Duration,
        now: Instant,
    ) {
        let ended =
            Ended { outcome: "refused", code: code_name(code), position, ..Ended::default() };
        self.tell(number, ended, now);
        let buyer = &self.buyers[number as usize];
        let (stage, place) = (buyer.stage, buyer.place);
        if now >= self.course.measured_from {
            self.tally.refused(code);
        } else {
            self.tally.warmup_refusals.insert(code);
        }
        if stage == Stage::Hold {
            self.measure(Kind::Refused, latency, now);
            if code == Code::SeatTaken {
                self.stock.put_back(place, Some(now + self.course.args.ttl + EXPIRY_MARGIN));
            }
        }
        bench.idle.push(number);
    }

    /// Schedules a retry, or records a failed or unknown outcome if the timeout has passed.
    fn failed(&mut self, bench: &mut Bench, number: u32, failed: Failed, now: Instant) {
        let buyer = &mut self.buyers[number as usize];
        buyer.maybe_done |= failed.maybe_done;
        let overloaded = failed.said == Ok(Code::Overloaded);
        if overloaded && now >= self.course.measured_from {
            self.tally.overloaded(now.saturating_duration_since(buyer.sent));
        }
        let may_leave = overloaded && buyer.stage == Stage::Hold && !buyer.maybe_done;
        let patience = self.course.args.patience.filter(|_| may_leave);
        if now + failed.after < buyer.intended + patience.unwrap_or(self.course.patience) {
            self.tally.retried(failed.said.map_or_else(lost_name, code_name));
            bench.again.push(Reverse((now + failed.after, number)));
            return;
        }
        let (stage, maybe_done) = (buyer.stage, buyer.maybe_done);
        if maybe_done {
            self.tally.unknown += 1;
            let op = match stage {
                Stage::Hold => Op::HoldUnknown,
                Stage::Confirm => Op::ConfirmUnknown,
                Stage::Release => Op::ReleaseUnknown,
            };
            self.note(number, op, None, false);
            self.tell(number, Ended { outcome: "unknown", ..Ended::default() }, now);
        } else {
            self.tally.failed += 1;
            self.tell(number, Ended { outcome: "failed", ..Ended::default() }, now);
            if stage == Stage::Hold {
                self.stock.put_back(self.buyers[number as usize].place, None);
            }
        }
        bench.idle.push(number);
    }

    fn measure(&mut self, kind: Kind, latency: Duration, now: Instant) {
        if now >= self.course.measured_from {
            let since = now.saturating_duration_since(self.course.measured_from);
            self.tally.answered(kind, latency, since);
        } else {
            self.tally.warmup_answers += 1;
        }
    }

    fn note(&mut self, number: u32, op: Op, position: Option<Position>, reacquired: bool) {
        let Some(pen) = &mut self.pen else { return };
        let buyer = &self.buyers[number as usize];
        let position = position.unwrap_or_default();
        pen.write(Entry {
            op,
            trip: self.course.trips[buyer.place.trip as usize].id.as_str(),
            hold: &buyer.id,
            seat: buyer.place.seat,
            legs: buyer.place.legs,
            fence: buyer.fence,
            shard: position.shard,
            position: position.index,
            ttl_ms: u64::try_from(self.course.args.ttl.as_millis()).unwrap_or(u64::MAX),
            reacquired,
        });
    }

    fn tell(&mut self, number: u32, ended: Ended, now: Instant) {
        let Some(to) = &mut self.history else { return };
        let (course, buyer) = (&self.course, &self.buyers[number as usize]);
        history::write(
            to,
            Call {
                trip: course.trips[buyer.place.trip as usize].id.as_str(),
                buyer,
                ttl_ms: u64::try_from(course.args.ttl.as_millis()).unwrap_or(u64::MAX),
                invoked: buyer.intended.saturating_duration_since(course.start),
                completed: now.saturating_duration_since(course.start),
                ended,
            },
        );
    }
}

/// The log position of a refusal, if it has one.
fn decided_at(refusal: Answer) -> Option<Position> {
    let Reply::Problem(problem) = refusal.into_reply() else { return None };
    problem.position.filter(|position| position.index > 0)
}

/// The report label for a command without a reply.
fn lost_name(lost: Lost) -> &'static str {
    match lost {
        Lost::NotSent => "NOT_SENT",
        Lost::Broken => "CONNECTION_BROKEN",
        Lost::TimedOut => "NO_ANSWER_IN_TIME",
    }
}

/// Template for a successful call.
const YES: Ended = Ended {
    outcome: "ok",
    code: "",
    position: None,
    fence: 0,
    expires_at_ms: 0,
    reacquired: false,
};
