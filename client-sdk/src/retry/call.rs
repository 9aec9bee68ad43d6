//! The interface between the retry loop and the code that sends an attempt.

use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use proto::ids::ShardId;
use proto::methods::{Class, Method};
use proto::pb::GroupAction;
use tokio::time::Instant;

use crate::retry::attempt::Failure;

/// What the retry loop must know about a call.
#[derive(Clone, Copy, Debug)]
pub struct Call {
    pub(super) shard: ShardId,
    pub(super) started: Instant,
    pub(super) class: Class,
    /// Whether even the first attempt is marked as resent, so that a node stores its refusal.
    pub(super) marks_all: bool,
    /// Whether an earlier call with the same request may have executed.
    pub(super) maybe_done: bool,
    /// The attempt timeout of a call that gets no early attempt.
    pub(super) slow_timeout: Option<Duration>,
    /// The total time of a call that does not use the one in the options.
    pub(super) deadline: Option<Duration>,
    pub(super) is_for_any_replica: bool,
}

impl Call {
    /// Starts a call of `method`, which is retried as its class allows.
    #[must_use]
    pub fn to(method: Method, shard: ShardId) -> Self {
        Self::of_class(method.class(), shard)
    }

    /// Starts an `UpdateGroup` call, whose class depends on its action.
    #[must_use]
    pub fn to_group(action: GroupAction, shard: ShardId) -> Self {
        Self::of_class(Class::of_group_action(action), shard)
    }

    fn of_class(class: Class, shard: ShardId) -> Self {
        Self {
            shard,
            started: Instant::now(),
            class,
            marks_all: false,
            maybe_done: false,
            slow_timeout: None,
            deadline: None,
            is_for_any_replica: false,
        }
    }

    /// Set `maybe_done` if an attempt of an earlier call with the same request was lost.
    #[must_use]
    pub fn after_lost_attempt(self, maybe_done: bool) -> Self {
        Self { maybe_done, ..self }
    }

    /// Asks the node to store a refusal, if `is_wanted`.
    #[must_use]
    pub fn with_final_refusal(self, is_wanted: bool) -> Self {
        Self { marks_all: is_wanted, ..self }
    }

    /// Makes attempts overdue only after `timeout`.
    pub(crate) fn slow(self, timeout: Duration) -> Self {
        Self { slow_timeout: Some(timeout), ..self }
    }

    /// Allows `deadline` for the call, including retries.
    pub(crate) fn with_deadline(self, deadline: Duration) -> Self {
        Self { deadline: Some(deadline), ..self }
    }

    /// Lets the attempts go to any node.
    pub(crate) fn on_any_replica(self, is_for_any_replica: bool) -> Self {
        Self { is_for_any_replica, ..self }
    }

    pub(crate) fn shard(&self) -> ShardId {
        self.shard
    }
}

/// One attempt to send.
pub struct Attempt<N> {
    /// The node to send it to.
    pub node: Arc<N>,
    /// Whether that node may forward it to the leader.
    pub forward: bool,
    /// Whether to mark it as resent, so that a node stores its refusal.
    pub resent: bool,
    /// Whether an earlier attempt is open or may have executed.
    pub overlaps: bool,
    /// A connection from before this time must be replaced first.
    pub reconnect_before: Option<Instant>,
    /// When it was created.
    pub sent_at: Instant,
    /// When to report [`Progress::Overdue`].
    pub overdue_at: Instant,
    /// The deadline of the call, until which the attempt stays open.
    pub deadline: Instant,
}

/// What has become of an attempt by [`Attempt::overdue_at`].
pub enum Progress<'a, T> {
    /// It has ended.
    Done(Result<T, Failure>),
    /// It is still open.
    Overdue {
        /// Whether its connection has delivered no reply to any call since it was sent.
        is_silent: bool,
        /// Its result.
        reply: BoxFuture<'a, Result<T, Failure>>,
    },
}
