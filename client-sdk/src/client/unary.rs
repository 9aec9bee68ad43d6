//! Runs unary RPCs through the retry loop.

use std::any::Any;
use std::future::Future;
use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use proto::ids::{CommandId, ShardId};
use proto::methods::Method;
use tokio::time::{Instant, timeout_at};
use tracing::Instrument as _;

use crate::client::call::Shared;
use crate::credentials::Channel;
use crate::error::Error;
use crate::retry::attempt::Failure;
use crate::retry::call::{Attempt, Call, Progress};
use crate::retry::unanswered::{Ended, TrackedCall};
use crate::spans;
use crate::topology::node::{Connection, Node};

/// The response of any unary RPC.
type AnyResponse = Box<dyn Any + Send>;

/// Starts an attempt.
type UnaryCall<'a> =
    Box<dyn FnMut(Target) -> BoxFuture<'a, Result<AnyResponse, tonic::Status>> + Send + 'a>;

/// Where and how one unary attempt is sent.
pub(crate) struct Target {
    pub(crate) node: Arc<Node>,
    pub(crate) channel: Channel,
    timeout: Duration,
    forward: bool,
    resent: bool,
}

impl Target {
    /// For a call that only `node` itself should answer.
    pub(crate) fn only(node: &Arc<Node>, timeout: Duration) -> Self {
        Self { node: node.clone(), channel: node.channel(), timeout, forward: false, resent: false }
    }

    /// Wraps a message in a request with the attempt's metadata.
    pub(crate) fn request<T>(&self, message: T) -> tonic::Request<T> {
        let mut request = tonic::Request::new(message);
        request.set_timeout(self.timeout);
        // On the direct route, the client learns leaders from `NOT_LEADER` replies.
        if !self.forward {
            proto::metadata::disable_forwarding(request.metadata_mut());
        }
        if self.resent {
            proto::metadata::mark_resent(request.metadata_mut());
        }
        proto::trace::inject(request.metadata_mut());
        request
    }
}

impl Shared {
    /// Makes a unary call to the leader of `shard`.
    pub(crate) async fn unary<T, R>(
        &self,
        method: Method,
        shard: ShardId,
        send: impl FnMut(Target) -> R + Send,
    ) -> Result<T, Error>
    where
        T: Send + 'static,
        R: Future<Output = Result<T, tonic::Status>> + Send,
    {
        self.unary_as(Call::to(method, shard).slow(self.options.attempt_timeout), send).await
    }

    /// Like [`Self::unary`], for a call with its own timing or route.
    pub(crate) async fn unary_as<T, R>(
        &self,
        call: Call,
        send: impl FnMut(Target) -> R + Send,
    ) -> Result<T, Error>
    where
        T: Send + 'static,
        R: Future<Output = Result<T, tonic::Status>> + Send,
    {
        self.run_unary(call, send).await.result
    }

    async fn run_unary<T, R>(
        &self,
        call: Call,
        mut send: impl FnMut(Target) -> R + Send,
    ) -> Ended<T>
    where
        T: Send + 'static,
        R: Future<Output = Result<T, tonic::Status>> + Send,
    {
        let send: UnaryCall<'_> = Box::new(move |target| {
            let response = send(target);
            Box::pin(async move { Ok(Box::new(response.await?) as AnyResponse) })
        });
        let Ended { result, has_unanswered } = self.retry_unary(call, send).await;
        let result =
            result.map(|response| *response.downcast().expect("every attempt returns a T"));
        Ended { result, has_unanswered }
    }

    /// Sends `message` to the leader of the call's shard.
    pub(crate) async fn rpc<M: Clone + Send, T, R>(
        &self,
        call: Call,
        message: M,
        send: impl Fn(Channel, tonic::Request<M>) -> R + Send,
    ) -> Result<T, Error>
    where
        T: Send + 'static,
        R: Future<Output = Result<tonic::Response<T>, tonic::Status>> + Send,
    {
        self.tracked_rpc(call, None, message, send).await
    }

    /// Like [`Self::rpc`]. With the `id` of a command, an unknown outcome also marks later calls.
    pub(crate) async fn tracked_rpc<M: Clone + Send, T, R>(
        &self,
        call: Call,
        id: Option<CommandId>,
        message: M,
        send: impl Fn(Channel, tonic::Request<M>) -> R + Send,
    ) -> Result<T, Error>
    where
        T: Send + 'static,
        R: Future<Output = Result<tonic::Response<T>, tonic::Status>> + Send,
    {
        let tracked = id.map(|id| self.unanswered.track_unary(id));
        let call = tracked.as_ref().map_or(call, |it| begin(call, it));
        let send =
            move |target: Target| send(target.channel.clone(), target.request(message.clone()));
        let ended = self.run_unary(call, send).await;
        let answer = match tracked {
            Some(tracked) => tracked.finish(ended),
            None => ended.result,
        };
        Ok(answer?.into_inner())
    }

    /// Boxed and not generic, so that the retry loop is compiled once, not per RPC and crate.
    fn retry_unary<'a>(
        &'a self,
        call: Call,
        mut send: UnaryCall<'a>,
    ) -> BoxFuture<'a, Ended<AnyResponse>> {
        Box::pin(async move {
            let span = spans::call(call.shard());
            let attempts = self.run(call, |it| attempt(it, &mut send));
            let ended = attempts.instrument(span.clone()).await;
            spans::record_result(&span, &ended.result);
            ended
        })
    }
}

/// Starts the call of a command. If it is cancelled, its outcome is unknown.
pub(super) fn begin(call: Call, tracked: &TrackedCall<'_>) -> Call {
    tracked.set_in_doubt();
    call.after_lost_attempt(tracked.is_retry())
}

/// Runs one unary attempt, and updates the health of its node and connection.
pub(super) fn attempt<'a, T: Send + 'a>(
    attempt: Attempt<Node>,
    send: impl FnOnce(Target) -> BoxFuture<'a, Result<T, tonic::Status>>,
) -> BoxFuture<'a, Progress<'a, T>> {
    let Attempt { node, forward, resent, reconnect_before, sent_at, overdue_at, deadline, .. } =
        attempt;
    let connection = node.connection_since(reconnect_before.map(Instant::into_std));
    let replies = connection.liveness.replies();
    let channel = connection.channel.clone();
    let timeout = deadline - sent_at;
    let response = send(Target { node: node.clone(), channel, timeout, forward, resent });
    let mut reply = Box::pin(receive(response, node.clone(), connection.clone(), forward));
    Box::pin(async move {
        if let Ok(result) = timeout_at(overdue_at, &mut reply).await {
            return Progress::Done(result);
        }
        let is_silent = connection.liveness.check_silence(replies);
        // A forwarded attempt may be waiting for the leader.
        if is_silent && !forward {
            node.health.failure(Instant::now().into_std());
        }
        Progress::Overdue { is_silent, reply }
    })
}

async fn receive<T>(
    response: BoxFuture<'_, Result<T, tonic::Status>>,
    node: Arc<Node>,
    connection: Arc<Connection>,
    forward: bool,
) -> Result<T, Failure> {
    let result = response.await.map_err(Failure::from);
    if matches!(result, Err(Failure::Lost(_))) {
        node.health.failure(Instant::now().into_std());
        return result;
    }
    node.health.success();
    connection.liveness.heard();
    if forward && result.as_ref().is_err_and(Failure::is_without_leader) {
        connection.liveness.set_suspect();
    }
    result
}
