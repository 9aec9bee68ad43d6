//! Requests to a shard and their replies.

use std::sync::Arc;

use crate::ids::{LogPosition, TripId};
use crate::seat_map::{ClusterVersion, Command, Layout, Outcome, Refusal, ReplyStatus};

/// A command addressed to a trip.
pub struct CommandRequest {
    /// The trip.
    pub trip: TripId,
    /// The command.
    pub command: Command,
    /// The recipient of the reply.
    pub waiter: Waiter,
    /// Whether this may be a retry. A duplicate could still be in flight, so the outcome is stored
    /// even if it is a refusal.
    pub resent: bool,
    /// The client's deadline in [`Clock::monotonic_ms`](crate::clock::Clock) time, or
    /// [`NEVER`].
    pub wanted_until_ms: u64,
}

/// No deadline.
pub const NEVER: u64 = u64::MAX;

/// The recipient of a reply.
#[derive(Clone)]
pub struct Waiter {
    /// Receives the reply.
    pub sink: Arc<dyn AnswerSink>,
    /// Identifies the request to the sink.
    pub tag: u32,
}

impl Waiter {
    pub(crate) fn answer(self, answer: Answer) {
        self.sink.answer(self.tag, answer);
    }
}

/// Receives replies. Runs on the shard actor and must not block.
pub trait AnswerSink: Send + Sync + 'static {
    /// Delivers the reply to request `tag`.
    fn answer(&self, tag: u32, answer: Answer);

    /// Delivers a reply that was replayed, or that does not imply the state of its hold.
    #[expect(clippy::boxed_local, reason = "implementations keep the box")]
    fn answer_with_status(&self, tag: u32, answer: Answer, _status: Box<ReplyStatus>) {
        self.answer(tag, answer);
    }

    /// Reports that a request was proposed in an entry of `commands` commands. Called only while
    /// [tracing](proto::trace) is on.
    fn proposed(&self, _commands: usize) {}

    /// Delivers a batch of tagged replies. Must consume the whole iterator.
    fn answer_all(&self, answers: &mut dyn Iterator<Item = (u32, Answer)>) {
        answers.for_each(|(tag, answer)| self.answer(tag, answer));
    }

    /// Like [`AnswerSink::answer_all`], for replies that may have a status.
    #[doc(hidden)]
    fn answer_batch(&self, answers: &mut dyn Iterator<Item = (u32, Answered)>) {
        let mut answers = answers.peekable();
        while let Some((tag, (answer, status))) = answers.next() {
            if let Some(status) = status {
                self.answer_with_status(tag, answer, status);
                continue;
            }
            let plain = std::iter::from_fn(|| answers.next_if(|(_, (_, status))| status.is_none()));
            let plain = plain.map(|(tag, (answer, _))| (tag, answer));
            self.answer_all(&mut std::iter::once((tag, answer)).chain(plain));
        }
    }
}

/// An answer and, unless the answer implies it, its status.
#[doc(hidden)]
pub type Answered = (Answer, Option<Box<ReplyStatus>>);

/// The result of a command.
#[derive(Clone, Debug)]
pub enum Answer {
    /// The seat map decided.
    Decided {
        /// The reply or refusal.
        outcome: Outcome,
        /// The log position of the outcome.
        position: LogPosition,
        /// The trip's layout, if needed to resolve seat names.
        layout: Option<Arc<Layout>>,
    },
    /// No outcome is available.
    Failed(Failure),
}

impl Answer {
    /// `OK`, or the refusal or failure code.
    #[must_use]
    pub fn code(&self) -> &'static str {
        match self {
            Self::Decided { outcome, .. } => outcome.as_ref().map_or_else(Refusal::code, |_| "OK"),
            Self::Failed(failure) => failure.code(),
        }
    }
}

/// Why a shard returned no outcome for a command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Failure {
    /// This replica is not the leader. The command was not executed.
    NotLeader {
        /// The leader, if known.
        leader: Option<u64>,
    },
    /// A queue limit was reached. The command was not executed.
    Overloaded,
    /// The command exceeds the size limit and was not executed.
    TooLarge,
    /// Leadership was lost after the proposal. The command may still commit.
    Unknown,
    /// The trip was disabled after a panic.
    Fenced,
    /// The replica has stopped.
    Stopped,
    /// The deadline passed before admission. The command was not executed.
    Late,
    /// The command needs a cluster version that is not active yet. It was not executed.
    VersionInactive {
        /// The version that it needs.
        required: ClusterVersion,
    },
    /// The cluster is closed after a restore or unsafe recovery. The command was not executed.
    Closed,
    /// No repair has brought the trip's record back. The command was not executed.
    TripDamaged,
}

impl Failure {
    /// The codes of all failures, indexed by [`Failure::number`].
    pub(crate) const ALL_CODES: [&str; 10] = [
        "NOT_LEADER",
        "OVERLOADED",
        "TOO_LARGE",
        "UNKNOWN_OUTCOME",
        "TRIP_FENCED",
        "SHUTTING_DOWN",
        "DEADLINE_EXCEEDED",
        "UNAVAILABLE",
        "CLUSTER_CLOSED",
        "TRIP_DAMAGED",
    ];

    /// The stable, upper-case error code.
    #[must_use]
    pub fn code(self) -> &'static str {
        Self::ALL_CODES[self.number()]
    }

    /// Index into [`Failure::ALL_CODES`], for metrics.
    pub(crate) fn number(self) -> usize {
        match self {
            Self::NotLeader { .. } => 0,
            Self::Overloaded => 1,
            Self::TooLarge => 2,
            Self::Unknown => 3,
            Self::Fenced => 4,
            Self::Stopped => 5,
            Self::Late => 6,
            Self::VersionInactive { .. } => 7,
            Self::Closed => 8,
            Self::TripDamaged => 9,
        }
    }
}

/// Why a read failed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ReadFailure {
    /// The replica is a follower or has no valid lease.
    NotLeader {
        /// The leader, if known.
        leader: Option<u64>,
        /// This replica is the leader but cannot serve reads at the moment.
        leads: bool,
    },
    /// There is no such trip.
    NotFound,
    /// The trip was disabled after a panic.
    Fenced,
    /// No repair has brought the trip's record back.
    TripDamaged,
    /// Stored data cannot be decoded, or a read has failed for another reason.
    Damaged(String),
    /// The trip's watcher limit was reached.
    TooManyWatchers,
    /// The read queue is full, or there is no memory for loading the trip.
    Overloaded,
    /// The replica has stopped.
    Stopped,
}
