//! Runs pipelined commands and unary RPCs through the retry loop.

use std::any::Any;
use std::future::Future;
use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use proto::ids::{CommandId, ShardId};
use proto::pb::pipeline_command::Command;
use proto::pb::pipeline_reply::Reply;
use proto::pipeline::replies::Answer;
use tokio::time::Instant;
use tracing::Instrument as _;

use crate::credentials::Channel;
use crate::error::Error;
use crate::pipeline::{Lost, SubmitError};
use crate::retry;
use crate::retry::attempt::{Failure, throttled, too_large};
use crate::retry::unanswered::TrackedCall;
use crate::spans;
use crate::topology::node::Node;

/// State shared by all clones of a client.
pub(crate) type Shared = retry::Shared<Node>;

/// The response of any unary RPC.
type AnyResponse = Box<dyn Any + Send>;

/// Starts an attempt, given the node, the time left and whether an earlier one may have executed.
type UnaryCall<'a> = Box<
    dyn FnMut(Arc<Node>, Duration, bool) -> BoxFuture<'a, Result<AnyResponse, tonic::Status>>
        + Send
        + 'a,
>;

impl Shared {
    /// Sends a command to the leader of `shard`, retrying until the deadline. Also returns whether
    /// an earlier attempt may have executed.
    pub(crate) async fn execute(
        &self,
        shard: ShardId,
        command: &Command,
    ) -> Result<(Reply, bool), Error> {
        let deadline = Instant::now() + self.options.deadline;
        let timeout = self.options.attempt_timeout;
        let tracked = self.unanswered.track(command);
        let mut was_resent = false;
        let attempt = |node, resent| {
            was_resent = resent;
            send(node, command, &tracked, resent, deadline.min(Instant::now() + timeout))
        };
        let is_retry = tracked.is_retry();
        let span = spans::command(shard, command);
        let attempts = self.further_attempts(is_retry, shard, deadline, attempt);
        let answer = attempts.instrument(span.clone()).await;
        spans::record_result(&span, &answer);
        if !answer.as_ref().is_err_and(Error::may_have_executed) {
            tracked.answered();
        }
        answer.map(|reply| (reply, was_resent))
    }

    /// Makes a unary call to the leader of `shard`. `call` receives the attempt's timeout and
    /// should forward it to the node.
    pub(crate) async fn unary<T, F, R>(&self, shard: ShardId, call: F) -> Result<T, Error>
    where
        F: FnMut(Arc<Node>, Duration) -> R + Send,
        T: Send + 'static,
        R: Future<Output = Result<T, tonic::Status>> + Send,
    {
        self.unary_within(self.options.attempt_timeout, shard, call).await
    }

    /// Like [`Self::unary`], with a custom attempt timeout.
    pub(crate) async fn unary_within<T, F, R>(
        &self,
        timeout: Duration,
        shard: ShardId,
        mut call: F,
    ) -> Result<T, Error>
    where
        F: FnMut(Arc<Node>, Duration) -> R + Send,
        T: Send + 'static,
        R: Future<Output = Result<T, tonic::Status>> + Send,
    {
        self.unary_attempts(timeout, shard, None, |node, left, _| call(node, left)).await
    }

    /// Sends `message` to the leader of `shard`, and marks attempts after a lost reply as resent.
    pub(crate) async fn rpc<M: Clone + Send, T, R>(
        &self,
        timeout: Duration,
        shard: ShardId,
        message: M,
        call: impl Fn(Channel, tonic::Request<M>) -> R + Send,
    ) -> Result<T, Error>
    where
        T: Send + 'static,
        R: Future<Output = Result<tonic::Response<T>, tonic::Status>> + Send,
    {
        self.tracked_rpc(timeout, shard, None, message, call).await
    }

    /// Like [`Self::rpc`]. With the `id` of a command, an unknown outcome also marks later calls.
    pub(crate) async fn tracked_rpc<M: Clone + Send, T, R>(
        &self,
        timeout: Duration,
        shard: ShardId,
        id: Option<CommandId>,
        message: M,
        call: impl Fn(Channel, tonic::Request<M>) -> R + Send,
    ) -> Result<T, Error>
    where
        T: Send + 'static,
        R: Future<Output = Result<tonic::Response<T>, tonic::Status>> + Send,
    {
        let attempt = move |node: Arc<Node>, left, resent| {
            let mut request = timed(message.clone(), left);
            if resent {
                proto::metadata::mark_resent(request.metadata_mut());
            }
            call(node.channel.clone(), request)
        };
        Ok(self.unary_attempts(timeout, shard, id, attempt).await?.into_inner())
    }

    async fn unary_attempts<T, R>(
        &self,
        timeout: Duration,
        shard: ShardId,
        id: Option<CommandId>,
        mut call: impl FnMut(Arc<Node>, Duration, bool) -> R + Send,
    ) -> Result<T, Error>
    where
        T: Send + 'static,
        R: Future<Output = Result<T, tonic::Status>> + Send,
    {
        let call: UnaryCall<'_> = Box::new(move |node, left, resent| {
            let response = call(node, left, resent);
            Box::pin(async move { Ok(Box::new(response.await?) as AnyResponse) })
        });
        let response = self.retry_unary(timeout, shard, id, call).await?;
        Ok(*response.downcast().expect("every attempt returns a T"))
    }

    /// Boxed and not generic, so that the retry loop is compiled once, not per RPC and crate.
    fn retry_unary<'a>(
        &'a self,
        timeout: Duration,
        shard: ShardId,
        id: Option<CommandId>,
        mut call: UnaryCall<'a>,
    ) -> BoxFuture<'a, Result<AnyResponse, Error>> {
        Box::pin(async move {
            let deadline = Instant::now() + self.options.deadline;
            let attempt = |node: Arc<Node>, resent| {
                let until = deadline.min(Instant::now() + timeout);
                let left = until.saturating_duration_since(Instant::now());
                bounded(call(node.clone(), left, resent), node, until)
            };
            let span = spans::call(shard);
            let tracked = id.map(|id| self.unanswered.track_unary(id));
            let is_retry = tracked.as_ref().is_some_and(TrackedCall::is_retry);
            tracked.iter().for_each(|tracked| tracked.set_in_doubt(true));
            let answer = self
                .further_attempts(is_retry, shard, deadline, attempt)
                .instrument(span.clone())
                .await;
            if let Some(tracked) = tracked
                && !answer.as_ref().is_err_and(Error::may_have_executed)
            {
                tracked.answered();
            }
            spans::record_result(&span, &answer);
            answer
        })
    }
}

/// One attempt over a pipeline.
async fn send(
    node: Arc<Node>,
    command: &Command,
    tracked: &TrackedCall<'_>,
    resent: bool,
    until: Instant,
) -> Result<Reply, Failure> {
    let pending = loop {
        let pipe = node.pipe(resent);
        match pipe.submit(command, resent, until.into_std()) {
            Ok(pending) => break pending,
            Err(SubmitError::TooLarge { bytes }) => return Err(too_large(bytes).into()),
            Err(SubmitError::Throttled) => return Err(throttled().into()),
            Err(SubmitError::Full) => {
                let room = Box::pin(tokio::time::timeout_at(until, pipe.room()));
                room.await.map_err(|_| Failure::Lost(Lost::NotSent))?;
            }
        }
    };
    tracked.set_in_doubt(true);
    let failure = match pending.await.map(Answer::into_reply) {
        Ok(Reply::Problem(problem)) => (*problem).into(),
        Ok(reply) => {
            node.accepts_pipeline.get_or_init(|| ());
            return Ok(reply);
        }
        Err(lost) => Failure::Lost(lost),
    };
    tracked.set_in_doubt(resent || failure.may_have_executed());
    Err(failure)
}

/// One attempt at a read over a pipeline. `None` if it needs a unary call instead.
pub(crate) async fn pipelined_read(
    node: &Node,
    read: &Command,
    until: Instant,
) -> Result<Option<Reply>, Failure> {
    if node.accepts_pipeline.get().is_none() || node.needs_unary_reads.get().is_some() {
        return Ok(None);
    }
    let Ok(pending) = node.pipe(false).submit(read, false, until.into_std()) else {
        return Ok(None);
    };
    match pending.await.map_err(Failure::Lost)?.into_reply() {
        Reply::Problem(problem) if problem.field == "command" => {
            node.needs_unary_reads.get_or_init(|| ());
            Ok(None)
        }
        Reply::Problem(problem) => Err(Failure::Problem(problem)),
        reply => Ok(Some(reply)),
    }
}

/// Wraps a message in a request with a `grpc-timeout` header. Forwarding is disabled, because the
/// client learns leaders from `NOT_LEADER` replies.
pub(crate) fn timed<T>(message: T, timeout: Duration) -> tonic::Request<T> {
    let mut request = tonic::Request::new(message);
    request.set_timeout(timeout);
    proto::metadata::disable_forwarding(request.metadata_mut());
    proto::trace::inject(request.metadata_mut());
    request
}

/// Runs one unary attempt with a deadline and updates the node's health.
pub(crate) async fn bounded<T>(
    call: BoxFuture<'_, Result<T, tonic::Status>>,
    node: Arc<Node>,
    until: Instant,
) -> Result<T, Failure> {
    let failure = match tokio::time::timeout_at(until, call).await {
        Ok(Ok(answer)) => {
            if node.health.is_troubled() {
                node.health.success();
            }
            return Ok(answer);
        }
        Ok(Err(status)) => Failure::from(status),
        Err(_) => Failure::Lost(Lost::TimedOut),
    };
    if matches!(failure, Failure::Lost(_)) {
        node.health.failure(Instant::now().into_std());
    }
    Err(failure)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unary_calls_opt_out_of_forwarding() {
        assert!(!proto::metadata::allows_forwarding(timed((), Duration::ZERO).metadata()));
    }
}
