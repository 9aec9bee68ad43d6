//! The retry loop: sends attempts to the shard's leader until a final reply or the deadline.

pub(crate) mod attempt;
pub(crate) mod backoff;
mod budget;
pub(crate) mod unanswered;

use std::future::Future;
use std::sync::Arc;
use std::time::Duration;

use proto::ids::ShardId;
use tokio::time::Instant;

use crate::error::Error;
use crate::options::Options;
use crate::retry::attempt::{Attempts, Failure, Verdict};
use crate::retry::backoff::Backoff;
use crate::retry::budget::RetryBudget;
use crate::retry::unanswered::Unanswered;
use crate::topology::member::Member;
use crate::topology::{Route, Topology};

/// Leader hints that one call follows without backoff. Limits loops between nodes with stale hints.
const MAX_REDIRECTS: u32 = 4;

/// A source of uniformly distributed random numbers.
pub(crate) type Random = Box<dyn Fn() -> u64 + Send + Sync>;

/// State shared by all clones of a client.
pub struct Shared<N: Member> {
    pub(crate) options: Options,
    pub(crate) topology: Topology<N>,
    pub(crate) unanswered: Unanswered,
    budget: RetryBudget,
    started: Instant,
    random: Random,
}

impl<N: Member> std::fmt::Debug for Shared<N> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Shared").field("options", &self.options).finish_non_exhaustive()
    }
}

impl<N: Member> Shared<N> {
    /// Starts with the nodes at `endpoints` and no known leaders.
    pub fn new(
        endpoints: &[String],
        setting: N::Setting,
        options: Options,
        random: impl Fn() -> u64 + Send + Sync + 'static,
    ) -> Result<Arc<Self>, Error> {
        let ratio = options.retry_ratio;
        let budget = RetryBudget::new(ratio, options.retries_per_second, options.retry_burst);
        let topology = Topology::new(endpoints, setting)?;
        let (started, random) = (Instant::now(), Box::new(random));
        let unanswered = Unanswered::default();
        Ok(Arc::new(Self { options, topology, unanswered, budget, started, random }))
    }

    /// The client's options.
    pub fn options(&self) -> &Options {
        &self.options
    }

    /// Returns the leader of `shard`, or a node selected by `turn` if the leader is unknown.
    pub fn node_for(&self, shard: ShardId, turn: usize) -> Arc<N> {
        self.topology.route(shard, turn).node
    }

    fn now_ms(&self) -> u64 {
        1 + u64::try_from(self.started.elapsed().as_millis()).unwrap_or(u64::MAX - 1)
    }

    /// Calls `attempt` until it gets a final result or the deadline passes. Its second argument
    /// tells whether an earlier attempt may have executed.
    pub async fn attempts<T, F, R>(
        &self,
        shard: ShardId,
        deadline: Instant,
        attempt: F,
    ) -> Result<T, Error>
    where
        F: FnMut(Arc<N>, bool) -> R,
        R: Future<Output = Result<T, Failure>>,
    {
        self.further_attempts(false, shard, deadline, attempt).await
    }

    /// Like [`Self::attempts`]. Set `maybe_done` if an earlier call with the same request may have
    /// executed.
    pub(crate) async fn further_attempts<T, F, R>(
        &self,
        maybe_done: bool,
        shard: ShardId,
        deadline: Instant,
        mut attempt: F,
    ) -> Result<T, Error>
    where
        F: FnMut(Arc<N>, bool) -> R,
        R: Future<Output = Result<T, Failure>>,
    {
        self.budget.deposit();
        let mut attempts = Attempts::new(maybe_done);
        let mut backoff = Backoff::new(self.options.backoff_base, self.options.backoff_cap);
        let (mut turn, mut redirects) = (usize::from((self.random)() as u16), 0);
        loop {
            let mut route = self.topology.route(shard, turn);
            turn += 1;
            let now = Instant::now();
            let allowed = self.pass_breaker(&mut route, turn, now);
            let (mut after, mut leader) = (Duration::ZERO, None);
            if allowed {
                match attempt(route.node.clone(), attempts.maybe_done()).await {
                    Ok(answer) => return Ok(answer),
                    Err(failure) => match attempts.classify(failure) {
                        Verdict::Final(error) => return Err(error),
                        Verdict::Again { after: wait, leader: hint } => {
                            (after, leader) = (wait, hint);
                        }
                    },
                }
            }
            if leader.is_some_and(|hint| self.topology.learn(&hint)) && redirects < MAX_REDIRECTS {
                redirects += 1;
                continue;
            }
            let wait = after + backoff.next((self.random)());
            // Boxed, because the timers would make the future of every call several times larger.
            let back_off = |wait| Box::pin(self.back_off(&route, wait, deadline));
            let mut outcome = back_off(wait).await;
            // If the retry budget is empty, wait for a token or a new leader.
            while allowed && outcome == WaitOutcome::Elapsed && !self.budget.withdraw(self.now_ms())
            {
                outcome = back_off(backoff.next((self.random)())).await;
            }
            if outcome == WaitOutcome::Deadline {
                return Err(attempts.give_up("no time left to retry"));
            }
        }
    }

    /// Sleeps for an overloaded node's retry delay plus jitter. Returns `false` immediately if that
    /// would pass the deadline or the retry budget is empty.
    pub(crate) async fn wait_for_retry(&self, asked: Duration, deadline: Instant) -> bool {
        let mut backoff = Backoff::new(self.options.backoff_base, self.options.backoff_cap);
        let until = Instant::now() + asked + backoff.next((self.random)());
        let may = until < deadline && self.budget.withdraw(self.now_ms());
        if may {
            tokio::time::sleep_until(until).await;
        }
        may
    }

    /// Whether `route` may be used. If its circuit breaker is open, switches it to another node,
    /// which may know a new leader.
    fn pass_breaker(&self, route: &mut Route<N>, turn: usize, now: Instant) -> bool {
        if route.node.health().allow(now.into_std()) {
            return true;
        }
        match self.topology.another(&route.node, turn) {
            Some(other) if other.health().allow(now.into_std()) => {
                route.node = other;
                true
            }
            _ => false,
        }
    }

    /// Waits before the next attempt, returning early if the leader changes.
    async fn back_off(&self, route: &Route<N>, wait: Duration, deadline: Instant) -> WaitOutcome {
        self.topology.stale.notify_one();
        let until = Instant::now() + wait;
        if until >= deadline {
            return WaitOutcome::Deadline;
        }
        tokio::select! {
            biased;
            () = self.topology.moved_since(route) => WaitOutcome::LeaderChanged,
            () = tokio::time::sleep_until(until) => WaitOutcome::Elapsed,
        }
    }
}

/// How a wait before the next attempt ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum WaitOutcome {
    /// The delay elapsed. The next attempt is charged to the retry budget.
    Elapsed,
    /// The leader changed. The first attempt at the new leader is not charged.
    LeaderChanged,
    /// The delay would pass the deadline.
    Deadline,
}
