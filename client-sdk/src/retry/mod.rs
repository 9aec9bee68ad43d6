//! The retry loop: sends attempts until one has a definite reply or the deadline passes.
//!
//! `docs/booking/connections.md` states the policy, which the other SDKs share.

pub(crate) mod attempt;
mod budget;
pub(crate) mod call;
mod latency;
pub(crate) mod refresh;
mod schedule;
#[cfg(test)]
mod tests;
pub(crate) mod unanswered;

use std::future::Future;
use std::sync::Arc;

use futures::future::{BoxFuture, Either, FutureExt as _, ready};
use futures::stream::{FuturesUnordered, StreamExt as _};
use proto::ids::ShardId;
use proto::pb::{Code, Problem};
use tokio::time::{Instant, sleep_until};

use crate::error::Error;
use crate::options::Options;
use crate::retry::budget::RetryBudget;
use crate::retry::call::{Attempt, Call, Progress};
use crate::retry::latency::Latency;
use crate::retry::schedule::{Schedule, Sent};
use crate::retry::unanswered::{Ended, Unanswered};
use crate::topology::Topology;
use crate::topology::member::Member;

/// A source of uniformly distributed random numbers.
pub(crate) type Random = Box<dyn Fn() -> u64 + Send + Sync>;

/// State shared by all clones of a client.
pub struct Shared<N: Member> {
    pub(crate) options: Options,
    pub(crate) topology: Topology<N>,
    pub(crate) unanswered: Unanswered,
    budget: RetryBudget,
    latency: Latency,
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
        let started = Instant::now();
        let random = Box::new(random);
        let unanswered = Unanswered::default();
        let latency = Latency::default();
        Ok(Arc::new(Self { options, topology, unanswered, budget, latency, started, random }))
    }

    /// The client's options.
    pub fn options(&self) -> &Options {
        &self.options
    }

    /// Returns the leader of `shard`, or a node selected by `turn` if the leader is unknown.
    pub fn node_for(&self, shard: ShardId, turn: usize) -> Arc<N> {
        self.topology.direct(shard, turn).node
    }

    fn take_retry_token(&self) -> bool {
        let now_ms = 1 + u64::try_from(self.started.elapsed().as_millis()).unwrap_or(u64::MAX - 1);
        self.budget.withdraw(now_ms)
    }

    /// Calls `send` for each attempt, until the call has a definite result or its deadline passes.
    pub async fn attempts<'a, T, R>(
        &self,
        call: Call,
        send: impl FnMut(Attempt<N>) -> R,
    ) -> Result<T, Error>
    where
        T: Send + 'a,
        R: Future<Output = Progress<'a, T>> + Send + 'a,
    {
        self.run(call, send).await.result
    }

    /// Like [`Self::attempts`], for a caller that tracks unanswered commands.
    pub(crate) async fn run<'a, T, R>(
        &self,
        call: Call,
        mut send: impl FnMut(Attempt<N>) -> R,
    ) -> Ended<T>
    where
        T: Send + 'a,
        R: Future<Output = Progress<'a, T>> + Send + 'a,
    {
        // A node that is too old would execute the command, and ignore fields that it lacks.
        let mut send = move |attempt: Attempt<N>| {
            if attempt.node.health().is_foreign() {
                let problem = Problem::new(Code::Unavailable, "no address leads to the cluster");
                return Either::Left(ready(Progress::Done(Err(problem.into()))));
            }
            Either::Right(send(attempt))
        };
        self.budget.deposit();
        let mut schedule = Schedule::new(self, call);
        let (attempt, sent) = schedule.next_attempt(call.started);
        let result = match schedule.record(sent, send(attempt).await) {
            Step::Finished(result) => result,
            // Boxed, because the timers would make the future of every call several times larger.
            Step::Waiting(open) => Box::pin(overlap(&mut schedule, open, send)).await,
        };
        Ended { result, has_unanswered: schedule.has_unanswered() }
    }
}

/// An attempt that has had no reply yet.
type Open<'a, T> = BoxFuture<'a, (Sent, Progress<'a, T>)>;

/// The state of a call after an attempt has made progress.
enum Step<'a, T> {
    Finished(Result<T, Error>),
    /// Holds that attempt, if it is still open.
    Waiting(Option<Open<'a, T>>),
}

/// Continues a call whose first attempt has failed or is overdue.
async fn overlap<'a, N, T, R>(
    schedule: &mut Schedule<'_, N>,
    first: Option<Open<'a, T>>,
    mut send: impl FnMut(Attempt<N>) -> R,
) -> Result<T, Error>
where
    N: Member,
    T: Send + 'a,
    R: Future<Output = Progress<'a, T>> + Send + 'a,
{
    let mut open = FuturesUnordered::from_iter(first);
    let deadline = sleep_until(schedule.deadline());
    tokio::pin!(deadline);
    while !schedule.is_exhausted() {
        tokio::select! {
            biased;
            Some((sent, progress)) = open.next() => match schedule.record(sent, progress) {
                Step::Finished(result) => return result,
                Step::Waiting(still_open) => open.extend(still_open),
            },
            () = &mut deadline => break,
            () = schedule.due() => {
                let (attempt, sent) = schedule.next_attempt(Instant::now());
                open.push(send(attempt).map(move |progress| (sent, progress)).boxed());
            }
        }
    }
    Err(schedule.give_up())
}
