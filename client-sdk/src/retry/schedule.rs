//! Decides when and where a call sends its next attempt.

use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt as _;
use proto::methods::Class;
use proto::pb::{Code, LeaderHint};
use tokio::time::{Instant, sleep_until};

use super::attempt::{Attempts, Failure, Verdict};
use super::call::{Attempt, Call, Progress};
use super::{Shared, Step};
use crate::backoff::Backoff;
use crate::error::Error;
use crate::topology::member::Member;
use crate::topology::refresh::Polling;
use crate::topology::routes::Route;

/// Leader hints that one call follows without backoff. Limits loops between nodes with stale hints.
const MAX_REDIRECTS: u32 = 4;

/// What a call keeps of an attempt.
#[derive(Clone, Copy, Debug)]
pub(super) struct Sent {
    /// Counts the call's attempts from 1.
    number: u32,
    at: Instant,
    resent: bool,
    overlaps: bool,
    forward: bool,
    /// See [`Route::moves`].
    moves: u64,
    /// The address of the [`Member`], which identifies it.
    node: usize,
    was_overdue: bool,
}

/// When the next attempt is sent. A new leader makes a timed one due at once, and free.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Next {
    /// Not before the newest attempt has failed or is overdue.
    Undecided,
    /// At once, without a token of the retry budget.
    Now,
    /// At this time, if the retry budget has a token.
    At(Instant),
}

/// The state of one call.
pub(super) struct Schedule<'a, N: Member> {
    shared: &'a Shared<N>,
    call: Call,
    attempts: Attempts,
    backoff: Backoff,
    sent: u32,
    redirects: u32,
    /// Selects among equal nodes. Starts at a random value.
    turn: usize,
    next: Next,
    /// Whether the next attempt avoids the direct route.
    avoids_leader: bool,
    /// [`Route::moves`] of the newest attempt.
    moves: u64,
    /// See [`Attempt::reconnect_before`].
    reconnect_before: Option<Instant>,
    /// Set once an attempt has been overdue.
    polling: Option<Polling>,
}

impl<'s, N: Member> Schedule<'s, N> {
    pub(super) fn new(shared: &'s Shared<N>, call: Call) -> Self {
        Self {
            shared,
            call,
            attempts: Attempts::new(call.class, call.maybe_done),
            backoff: Backoff::new(shared.options.backoff_base, shared.options.backoff_cap),
            sent: 0,
            redirects: 0,
            turn: usize::from((shared.random)() as u16),
            next: Next::Now,
            avoids_leader: false,
            moves: 0,
            reconnect_before: None,
            polling: None,
        }
    }

    pub(super) fn deadline(&self) -> Instant {
        self.call.started + self.allowed_time()
    }

    fn allowed_time(&self) -> Duration {
        self.call.deadline.unwrap_or(self.shared.options.deadline)
    }

    fn attempt_timeout(&self) -> Duration {
        self.call.slow_timeout.unwrap_or(self.shared.options.attempt_timeout)
    }

    /// Chooses the route of the next attempt, and counts that attempt as open.
    pub(super) fn next_attempt(&mut self, now: Instant) -> (Attempt<N>, Sent) {
        let Route { node, forward, moves } = self.route(now);
        // Direct attempts to a known leader use no turn. Counting them could skip a node for good.
        self.turn += usize::from(forward || moves == 0);
        let deadline = self.deadline();
        let overdue_at = deadline.min(now + self.overdue_delay());
        let overlaps = self.attempts.begin();
        let resent = overlaps || self.call.marks_all;
        self.sent += 1;
        self.next = Next::Undecided;
        self.moves = moves;
        self.avoids_leader = false;
        let sent = Sent {
            number: self.sent,
            at: now,
            resent,
            overlaps,
            forward,
            moves,
            node: Arc::as_ptr(&node).addr(),
            was_overdue: false,
        };
        let attempt = Attempt {
            node,
            forward,
            resent,
            overlaps,
            reconnect_before: self.reconnect_before,
            sent_at: now,
            overdue_at,
            deadline,
        };
        (attempt, sent)
    }

    fn route(&self, now: Instant) -> Route<N> {
        let topology = &self.shared.topology;
        let shard = self.call.shard;
        if self.call.is_for_any_replica {
            return topology.any_replica(shard, self.turn);
        }
        // One lost attempt ends such a call, so it starts at a node that has not just failed.
        let spares_attempt = self.call.class == Class::Once
            && self.sent == 0
            && topology.direct(shard, self.turn).node.health().is_troubled();
        topology.route(shard, self.turn, self.avoids_leader || spares_attempt, now)
    }

    /// How long the next attempt may go without a reply.
    fn overdue_delay(&self) -> Duration {
        if self.call.class == Class::Once {
            // No other attempt follows. A silent connection must still be noticed before the
            // deadline, so that the next call gets a new one.
            return self.attempt_timeout().min(self.allowed_time() / 2);
        }
        self.call.slow_timeout.unwrap_or_else(|| {
            let doubled = self.shared.latency.hedge_delay().saturating_mul(1 << self.sent.min(16));
            doubled.min(self.attempt_timeout())
        })
    }

    /// Takes what has become of an attempt.
    #[inline]
    pub(super) fn record<'a, T: Send + 'a>(
        &mut self,
        sent: Sent,
        progress: Progress<'a, T>,
    ) -> Step<'a, T> {
        match progress {
            Progress::Done(Ok(reply)) => {
                self.measure(sent);
                Step::Finished(Ok(reply))
            }
            Progress::Done(Err(failure)) => match self.failed(sent, failure) {
                Some(error) => Step::Finished(Err(error)),
                None => Step::Waiting(None),
            },
            Progress::Overdue { is_silent, reply } => {
                self.overdue(sent, is_silent);
                let sent = Sent { was_overdue: true, ..sent };
                Step::Waiting(Some(reply.map(move |it| (sent, Progress::Done(it))).boxed()))
            }
        }
    }

    /// The wait for an election is not latency, and would delay the next failover.
    fn measure(&self, sent: Sent) {
        let Shared { latency, topology, .. } = self.shared;
        if self.call.slow_timeout.is_none()
            && (sent.was_overdue || latency.wants_sample(self.turn))
            && topology.moves(self.call.shard) == sent.moves
            && !sent.overlaps
        {
            latency.record(sent.at.elapsed());
        }
    }

    fn overdue(&mut self, sent: Sent, is_silent: bool) {
        self.polling.get_or_insert_with(|| self.shared.topology.refresh.poll());
        if is_silent && self.call.slow_timeout.is_some() {
            // The call has few attempts, and the other connections may have been dropped too.
            self.reconnect_before = Some(sent.at);
        }
        if sent.number == self.sent {
            self.avoids_leader = !sent.forward;
            // A node that answers other calls is busy, and an early attempt would add to its load.
            self.next =
                Next::At(if is_silent { sent.at } else { sent.at + self.attempt_timeout() });
        }
    }

    /// Returns the call's error if the failure is definite.
    fn failed(&mut self, sent: Sent, failure: Failure) -> Option<Error> {
        let is_unreached = match &failure {
            Failure::Lost(_) => true,
            Failure::Problem(problem) => problem.code() == Code::NotLeader,
        };
        let is_foreign = failure.other_cluster().is_some();
        if let Some(message) = failure.other_cluster() {
            self.shared.topology.refused_by_other_cluster(sent.node, message);
        }
        let (after, hint) = match self.attempts.end(failure, sent.resent) {
            Verdict::Final(error) => {
                self.measure(sent);
                return Some(error);
            }
            Verdict::Again { after, leader } => (after, leader),
            Verdict::FollowUp => {
                // A newer attempt is marked too, and serves as the follow-up.
                if sent.number == self.sent {
                    // The route that has just answered works.
                    self.avoids_leader = sent.forward;
                    self.next = Next::Now;
                }
                return None;
            }
        };
        let has_new_leader = hint.is_some_and(|hint| self.follow(sent, &hint));
        let is_redirected = has_new_leader || is_foreign;
        if sent.number != self.sent {
            return None;
        }
        if is_redirected && self.redirects < MAX_REDIRECTS {
            self.redirects += 1;
            self.next = Next::Now;
        } else {
            self.shared.topology.refresh.request();
            self.avoids_leader = is_unreached && !sent.forward;
            self.next = Next::At(Instant::now() + after + self.next_backoff());
        }
        None
    }

    /// Applies a leader hint. Returns whether it changes the route.
    fn follow(&self, sent: Sent, hint: &LeaderHint) -> bool {
        let topology = &self.shared.topology;
        let has_moved = topology.learn(hint);
        // A node never names itself, so this address also leads to other nodes.
        let named = topology.node_at(&hint.endpoint).filter(|_| !sent.forward);
        match named.filter(|node| Arc::as_ptr(node).addr() == sent.node) {
            Some(node) => {
                node.health().set_shared();
                true
            }
            None => has_moved,
        }
    }

    fn next_backoff(&mut self) -> Duration {
        self.backoff.next((self.shared.random)())
    }

    /// Whether no attempt is open, and no other would be sent in time.
    pub(super) fn is_exhausted(&self) -> bool {
        !self.attempts.has_open() && matches!(self.next, Next::At(at) if at >= self.deadline())
    }

    /// Waits until the next attempt should be sent. Cancel-safe.
    pub(super) async fn due(&mut self) {
        loop {
            let at = match self.next {
                Next::Undecided => return std::future::pending().await,
                _ if self.attempts.awaits_open() => return std::future::pending().await,
                Next::Now => return,
                Next::At(at) => at,
            };
            tokio::select! {
                biased;
                () = self.shared.topology.moved_since(self.call.shard, self.moves) => {
                    self.avoids_leader = false;
                    return;
                }
                () = sleep_until(at) => {}
            }
            if self.shared.take_retry_token() {
                return;
            }
            self.shared.topology.refresh.request();
            self.next = Next::At(Instant::now() + self.next_backoff());
        }
    }

    /// Whether an attempt of this call can still arrive.
    pub(super) fn has_unanswered(&self) -> bool {
        self.attempts.has_unanswered()
    }

    pub(super) fn give_up(&self) -> Error {
        self.attempts.give_up(&self.shared.topology.with_foreign_addresses("no time left to retry"))
    }
}
