//! A low-overhead submit-and-complete API.

use std::future::poll_fn;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use proto::code::{Retry, meaning};
use proto::ids::ShardId;
use proto::pb::pipeline_reply::Reply;
use proto::pb::{Code, Problem};
pub use proto::pipeline::replies::{Answer, Taken};

use crate::client::call::Shared;
use crate::clock::DeadlineCache;
pub use crate::pipeline::{Completion, Lost, Sendable};
use crate::pipeline::{LaneQueue, Pipe, SubmitError};
use crate::retry::attempt::{throttled, too_large};
use crate::spans;
use crate::topology::KnownLeaders;
use crate::topology::node::Node;

/// Submits commands directly to the pipelines and collects their replies in one queue. Intended for
/// load generators, importers and gateways with thousands of commands in flight.
///
/// A lane does not retry, and it needs a direct route to each leader. Keep each command until
/// [`Completion::advice`] says that its result is final. When resubmitting one that may have
/// executed, mark it with [`Sendable::sent_before`], and trust its refusal only if that has
/// `is_final` or `replayed`. Replies are passed on unchanged, so check their `superseded` field.
#[derive(Debug)]
pub struct Lane {
    shared: Arc<Shared>,
    leaders: KnownLeaders<Node>,
    deadlines: DeadlineCache,
    queue: Arc<LaneQueue>,
    /// Per shard, the stream that was used last.
    streams: Vec<Option<UsedStream>>,
    number: usize,
    in_flight: usize,
}

/// Saves the lookup of a node's stream for each command.
#[derive(Debug)]
struct UsedStream {
    node: Arc<Node>,
    pipe: Arc<Pipe>,
    /// This lane's last known index in the stream's lane table.
    index: u32,
}

/// The recommended action for a [`Completion`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Advice {
    /// This attempt has a result: a success or a refusal.
    Final,
    /// Resubmit the command with the same id.
    Again {
        /// Minimum delay before resubmitting.
        after: Duration,
        /// Whether the command may have executed. Only a retry with the same id can tell.
        maybe_done: bool,
    },
}

impl Lane {
    pub(crate) fn new(shared: Arc<Shared>) -> Self {
        static NEXT: AtomicUsize = AtomicUsize::new(0);
        let number = NEXT.fetch_add(1, Ordering::Relaxed);
        Self {
            deadlines: DeadlineCache::new(shared.options.attempt_timeout),
            shared,
            leaders: KnownLeaders::default(),
            queue: Arc::default(),
            streams: Vec::new(),
            number,
            in_flight: 0,
        }
    }

    /// The number of commands whose completions have not been collected.
    #[must_use]
    pub fn in_flight(&self) -> usize {
        self.in_flight
    }

    /// Submits a command to the shard's leader, waiting if the pipeline's window is full. `token`
    /// is returned in the [`Completion`].
    pub async fn submit<'a>(
        &mut self,
        shard: ShardId,
        command: impl Into<Sendable<'a>>,
        token: u64,
    ) {
        let command = command.into();
        while !self.try_submit(shard, command, token) {
            // Pick the same node as `try_submit`, also when the leader is unknown.
            let route = self.shared.topology.direct(shard, self.number + self.in_flight);
            route.node.pipe_of(self.number).room().await;
        }
    }

    /// Like [`Lane::submit`], but returns `false` if the window is full.
    #[must_use]
    pub fn try_submit<'a>(
        &mut self,
        shard: ShardId,
        command: impl Into<Sendable<'a>>,
        token: u64,
    ) -> bool {
        let command = command.into();
        let topology = &self.shared.topology;
        let deadline = self.deadlines.deadline();
        let any;
        let (node, at) = match self.leaders.of(topology, shard) {
            Some(leader) => (leader, shard.get() as usize),
            None => {
                any = topology.direct(shard, self.number + self.in_flight).node;
                (&any, 0)
            }
        };
        spans::lane_submit(shard, command);
        if node.health.is_foreign() {
            let message = topology.with_foreign_addresses("the command was not sent");
            self.in_flight += 1;
            self.queue.refuse(token, Problem::new(Code::Unavailable, message));
            return true;
        }
        if at >= self.streams.len() {
            self.streams.resize_with(at + 1, || None);
        }
        let used = &mut self.streams[at];
        used.take_if(|it| !Arc::ptr_eq(&it.node, node) || it.pipe.is_retired());
        let UsedStream { pipe, index, .. } = used.get_or_insert_with(|| UsedStream {
            node: node.clone(),
            pipe: node.pipe_of(self.number),
            index: 0,
        });
        match pipe.submit_to_lane(command, deadline, &self.queue, index, token) {
            Ok(()) => {
                self.in_flight += 1;
                true
            }
            Err(SubmitError::Full) => false,
            Err(SubmitError::TooLarge { bytes }) => {
                self.in_flight += 1;
                self.queue.refuse(token, too_large(bytes));
                true
            }
            Err(SubmitError::Throttled) => {
                self.in_flight += 1;
                self.queue.refuse(token, throttled());
                true
            }
        }
    }

    /// Waits for at least one completion and appends all available ones to `into`. Returns
    /// immediately if nothing is in flight.
    pub async fn completed(&mut self, into: &mut Vec<Completion>) {
        if self.in_flight == 0 {
            return;
        }
        // Locally rejected commands complete immediately. Without a yield point, a submit loop
        // could starve the connection tasks.
        tokio::task::consume_budget().await;
        let before = into.len();
        poll_fn(|cx| self.queue.poll_drain(into, cx)).await;
        self.record(&into[before..]);
    }

    /// Appends the available completions to `into` without waiting.
    pub fn completed_now(&mut self, into: &mut Vec<Completion>) {
        let before = into.len();
        self.queue.drain(into);
        self.record(&into[before..]);
    }

    /// Updates the in-flight count and applies leader hints.
    fn record(&mut self, completions: &[Completion]) {
        self.in_flight -= completions.len();
        for completion in completions {
            match &completion.outcome {
                Ok(Answer::Reply(Reply::Problem(problem))) => {
                    if let Some(leader) = &problem.leader {
                        self.shared.topology.learn(leader);
                    } else if meaning(problem.code()).retry == Retry::SameId {
                        self.shared.topology.refresh.request();
                    }
                }
                Ok(_) => {}
                Err(_) => self.shared.topology.refresh.request(),
            }
        }
    }
}

impl Completion {
    /// Whether the result is final or the command should be resubmitted.
    #[must_use]
    pub fn advice(&self) -> Advice {
        /// Approximate time needed to reconnect.
        const PAUSE: Duration = Duration::from_millis(20);
        match &self.outcome {
            Ok(Answer::Reply(Reply::Problem(problem))) => {
                let row = meaning(problem.code());
                if row.retry != Retry::SameId {
                    return Advice::Final;
                }
                let asked = Duration::from_millis(problem.retry_after_ms);
                let after = if problem.leader.is_some() { asked } else { asked.max(PAUSE) };
                let maybe_done = matches!(row.code, Code::UnknownOutcome | Code::DeadlineExceeded);
                Advice::Again { after, maybe_done }
            }
            Ok(_) => Advice::Final,
            Err(lost) => Advice::Again { after: PAUSE, maybe_done: *lost != Lost::NotSent },
        }
    }
}
