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
use super::buyer::{Buyer, IdGenerator, Stage};
use super::history;
use super::history::{Call, CallResult};
use super::seat_pool::{SeatPool, Trip};
use super::stats::{Kind, Stats, code_name, success_of};
use crate::base::ledger::{Entry, LedgerWriter, Op};
use crate::base::line_file::LineBuffer;

/// Extra wait after a hold's expected expiry before its seat is requested again.
const EXPIRY_MARGIN: Duration = Duration::from_secs(1);

/// State shared by all workers.
#[derive(Debug)]
pub(crate) struct RunState {
    pub(crate) args: Args,
    pub(crate) trips: Vec<Trip>,
    pub(crate) start: Instant,
    /// End of the warm-up.
    pub(crate) measured_from: Instant,
    /// No cycle starts after this time.
    pub(crate) end: Instant,
    /// Timeout per command, including retries.
    pub(crate) timeout: Duration,
    /// Set on Ctrl-C to stop the workers.
    pub(crate) interrupted: AtomicBool,
    /// Commands answered so far, for the progress bar.
    pub(crate) answered: AtomicU64,
}

/// One worker.
pub(crate) struct Worker {
    pub(crate) state: Arc<RunState>,
    pub(crate) lane: Lane,
    pub(crate) pool: SeatPool,
    pub(crate) rng: SmallRng,
    pub(crate) buyers: Vec<Buyer>,
    pub(crate) ledger_writer: Option<LedgerWriter>,
    pub(crate) history: Option<LineBuffer>,
    /// Arrival schedule in open-loop mode.
    pub(crate) arrivals: Option<Arrivals>,
    /// Wakes the worker in open-loop mode.
    pub(crate) tick: Arc<Notify>,
    pub(crate) ids: IdGenerator,
    pub(crate) stats: Stats,
}

/// Maximum cycles started between polls for replies.
const MAX_STARTS_PER_POLL: usize = 64;

/// A full pipeline is treated as an `OVERLOADED` reply.
const FULL: Failed =
    Failed { cause: Ok(Code::Overloaded), after: Duration::from_millis(5), maybe_done: false };

/// A failed attempt that may be retried.
struct Failed {
    /// The node's error code, or why no reply arrived.
    cause: Result<Code, Lost>,
    /// Minimum delay before the retry.
    after: Duration,
    /// The command may have been applied.
    maybe_done: bool,
}

/// Buyers with no command in flight.
#[derive(Default)]
struct Waiting {
    idle: Vec<u32>,
    /// Scheduled retries, earliest first.
    retries: BinaryHeap<Reverse<(Instant, u32)>>,
}

impl Worker {
    /// Drives buyers until the run ends and every command has completed or timed out.
    pub(crate) async fn run(mut self) -> Stats {
        let mut waiting =
            Waiting { idle: (0..self.buyers.len() as u32).rev().collect(), ..Waiting::default() };
        let mut done: Vec<Completion> = Vec::with_capacity(self.buyers.len());
        loop {
            let now = Instant::now();
            let over = now >= self.state.end || self.state.interrupted.load(Ordering::Relaxed);
            self.send_retries(&mut waiting, now).await;
            let more = !over && self.start_cycles(&mut waiting, now).await;
            let idle = waiting.idle.len() == self.buyers.len();
            if idle && (over || self.pool.is_sold_out_until(self.state.end)) {
                return self.stats;
            }
            // Collect commands that were rejected locally.
            self.lane.completed_now(&mut done);
            if done.is_empty() && !more {
                self.wait(&waiting, over, &mut done).await;
            }
            self.state.answered.fetch_add(done.len() as u64, Ordering::Relaxed);
            let now = Instant::now();
            for completion in done.drain(..) {
                self.answer(&mut waiting, completion, now).await;
            }
            // Local rejections can keep this loop busy, so yield to the connection tasks.
            tokio::task::yield_now().await;
        }
    }

    /// Starts cycles for idle buyers. Returns whether more may be due.
    async fn start_cycles(&mut self, waiting: &mut Waiting, now: Instant) -> bool {
        for _ in 0..MAX_STARTS_PER_POLL {
            let Some(&buyer) = waiting.idle.last() else { return false };
            let intended = match &mut self.arrivals {
                Some(arrivals) => match arrivals.due(now) {
                    Some(intended) => intended,
                    None => return false,
                },
                None => now,
            };
            let Some(place) = self.pool.take(now, &mut self.rng) else {
                self.stats.starved += 1;
                return false;
            };
            waiting.idle.pop();
            let trip = &self.state.trips[place.trip as usize];
            let id = self.ids.next();
            self.buyers[buyer as usize].begin(place, trip, id, intended);
            self.submit(waiting, buyer, now).await;
        }
        true
    }

    /// Submits a buyer's command. If the pipeline is full, a closed loop waits; an open loop fails
    /// the attempt, so that other arrivals are not delayed.
    async fn submit(&mut self, waiting: &mut Waiting, number: u32, now: Instant) {
        let buyer = &mut self.buyers[number as usize];
        if self.arrivals.is_none() {
            self.lane.submit(buyer.shard, buyer.command(), number.into()).await;
            buyer.sent = Instant::now();
        } else if self.lane.try_submit(buyer.shard, buyer.command(), number.into()) {
            buyer.sent = now;
        } else {
            buyer.sent = now;
            self.failed(waiting, number, FULL, now);
        }
    }

    async fn send_retries(&mut self, waiting: &mut Waiting, now: Instant) {
        while waiting.retries.peek().is_some_and(|Reverse((at, _))| *at <= now) {
            if let Some(Reverse((_, buyer))) = waiting.retries.pop() {
                self.submit(waiting, buyer, now).await;
            }
        }
    }

    /// Waits for a reply, a due retry, an arrival or a free seat.
    async fn wait(&mut self, waiting: &Waiting, over: bool, done: &mut Vec<Completion>) {
        let nothing_due = Duration::from_millis(100);
        let mut sleep = nothing_due;
        if let Some(Reverse((at, _))) = waiting.retries.peek() {
            sleep = sleep.min(at.saturating_duration_since(Instant::now()));
        }
        if !over && !waiting.idle.is_empty() && self.arrivals.is_none() {
            // The pool is empty, so wake when the next seat returns.
            sleep = sleep.min(self.pool.next_unpark().unwrap_or(nothing_due));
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

    async fn answer(&mut self, waiting: &mut Waiting, completion: Completion, now: Instant) {
        let number = completion.token as u32;
        if let Advice::Again { after, maybe_done } = completion.advice() {
            let cause = completion
                .outcome
                .map(|answer| answer.refusal().expect("successes are not retried"));
            return self.failed(waiting, number, Failed { cause, after, maybe_done }, now);
        }
        let buyer = &self.buyers[number as usize];
        let stage = buyer.stage;
        let latency = now.saturating_duration_since(buyer.intended);
        let answer = completion.outcome.expect("lost commands are retryable");
        if let Some(code) = answer.refusal() {
            // The position requires decoding the whole refusal, and only the history needs it.
            let position = self.history.as_ref().and_then(|_| decided_at(answer));
            return self.refused(waiting, number, code, position, latency, now);
        }
        self.measure(success_of(stage), latency, now);
        if let Some(next) = self.succeeded(number, answer.into_reply(), now) {
            let trip = self.buyers[number as usize].place.trip as usize;
            self.buyers[number as usize].advance(next, &self.state.trips[trip], now);
            self.submit(waiting, number, now).await;
        } else {
            waiting.idle.push(number);
        }
    }

    /// Records a success and returns the buyer's next stage.
    fn succeeded(&mut self, number: u32, reply: Reply, now: Instant) -> Option<Stage> {
        let ttl = self.state.args.ttl;
        match reply {
            Reply::Held(held) => {
                self.buyers[number as usize].fence = held.fence;
                self.record_ledger(number, Op::Held, held.position, false);
                let fence = held.fence;
                let expires_at_ms = held.expires_at_ms;
                let ended = CallResult { position: held.position, fence, expires_at_ms, ..SUCCESS };
                self.record_history(number, ended, now);
                let next = self.next_stage();
                if next.is_none() {
                    self.stats.abandoned += 1;
                    let place = self.buyers[number as usize].place;
                    self.pool.put_back(place, Some(now + ttl + EXPIRY_MARGIN));
                }
                next
            }
            Reply::Confirmed(confirmed) => {
                self.buyers[number as usize].fence = confirmed.fence;
                self.record_ledger(number, Op::Confirmed, confirmed.position, confirmed.reacquired);
                let fence = confirmed.fence;
                let reacquired = confirmed.reacquired;
                let ended =
                    CallResult { position: confirmed.position, fence, reacquired, ..SUCCESS };
                self.record_history(number, ended, now);
                None
            }
            Reply::Released(released) => {
                self.record_ledger(number, Op::Released, released.position, false);
                self.record_history(
                    number,
                    CallResult { position: released.position, ..SUCCESS },
                    now,
                );
                self.pool.put_back(self.buyers[number as usize].place, None);
                None
            }
            _ => None,
        }
    }

    fn next_stage(&mut self) -> Option<Stage> {
        let Mix { confirm, release } = self.state.args.mix();
        if matches!(self.state.args.workload(), Workload::HoldOnly | Workload::Refusal) {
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
        waiting: &mut Waiting,
        number: u32,
        code: Code,
        position: Option<Position>,
        latency: Duration,
        now: Instant,
    ) {
        let ended = CallResult {
            outcome: "refused",
            code: code_name(code),
            position,
            ..CallResult::default()
        };
        self.record_history(number, ended, now);
        let buyer = &self.buyers[number as usize];
        let stage = buyer.stage;
        let place = buyer.place;
        if now >= self.state.measured_from {
            self.stats.refused(code);
        } else {
            self.stats.warmup_refusals.insert(code);
        }
        if stage == Stage::Hold {
            self.measure(Kind::Refused, latency, now);
            if code == Code::SeatTaken {
                self.pool.put_back(place, Some(now + self.state.args.ttl + EXPIRY_MARGIN));
            }
        }
        waiting.idle.push(number);
    }

    /// Schedules a retry, or records a failed or unknown outcome if the timeout has passed.
    fn failed(&mut self, waiting: &mut Waiting, number: u32, failed: Failed, now: Instant) {
        let buyer = &mut self.buyers[number as usize];
        buyer.maybe_done |= failed.maybe_done;
        let overloaded = failed.cause == Ok(Code::Overloaded);
        if overloaded && now >= self.state.measured_from {
            self.stats.overloaded(now.saturating_duration_since(buyer.sent));
        }
        let may_leave = overloaded && buyer.stage == Stage::Hold && !buyer.maybe_done;
        let timeout = self.state.args.patience.filter(|_| may_leave);
        if now + failed.after < buyer.intended + timeout.unwrap_or(self.state.timeout) {
            self.stats.retried(failed.cause.map_or_else(lost_name, code_name));
            waiting.retries.push(Reverse((now + failed.after, number)));
            return;
        }
        let stage = buyer.stage;
        let maybe_done = buyer.maybe_done;
        if maybe_done {
            self.stats.unknown += 1;
            let op = match stage {
                Stage::Hold => Op::HoldUnknown,
                Stage::Confirm => Op::ConfirmUnknown,
                Stage::Release => Op::ReleaseUnknown,
            };
            self.record_ledger(number, op, None, false);
            self.record_history(
                number,
                CallResult { outcome: "unknown", ..CallResult::default() },
                now,
            );
        } else {
            self.stats.failed += 1;
            self.record_history(
                number,
                CallResult { outcome: "failed", ..CallResult::default() },
                now,
            );
            if stage == Stage::Hold {
                self.pool.put_back(self.buyers[number as usize].place, None);
            }
        }
        waiting.idle.push(number);
    }

    fn measure(&mut self, kind: Kind, latency: Duration, now: Instant) {
        if now >= self.state.measured_from {
            let since = now.saturating_duration_since(self.state.measured_from);
            self.stats.answered(kind, latency, since);
        } else {
            self.stats.warmup_answers += 1;
        }
    }

    fn record_ledger(&mut self, number: u32, op: Op, position: Option<Position>, reacquired: bool) {
        let Some(ledger_writer) = &mut self.ledger_writer else { return };
        let buyer = &self.buyers[number as usize];
        let position = position.unwrap_or_default();
        ledger_writer.write(Entry {
            op,
            trip: self.state.trips[buyer.place.trip as usize].id.as_str(),
            hold: &buyer.id,
            seat: buyer.place.seat,
            legs: buyer.place.legs,
            fence: buyer.fence,
            shard: position.shard,
            position: position.index,
            ttl_ms: u64::try_from(self.state.args.ttl.as_millis()).unwrap_or(u64::MAX),
            reacquired,
        });
    }

    fn record_history(&mut self, number: u32, ended: CallResult, now: Instant) {
        let Some(to) = &mut self.history else { return };
        let state = &self.state;
        let buyer = &self.buyers[number as usize];
        history::write(
            to,
            Call {
                trip: state.trips[buyer.place.trip as usize].id.as_str(),
                buyer,
                ttl_ms: u64::try_from(state.args.ttl.as_millis()).unwrap_or(u64::MAX),
                invoked: buyer.intended.saturating_duration_since(state.start),
                completed: now.saturating_duration_since(state.start),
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
const SUCCESS: CallResult = CallResult {
    outcome: "ok",
    code: "",
    position: None,
    fence: 0,
    expires_at_ms: 0,
    reacquired: false,
};
