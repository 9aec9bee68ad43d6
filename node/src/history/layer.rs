//! Refuses calls on the client port that belong to another history.

use std::future::ready;
use std::sync::Arc;
use std::task::{Context, Poll};

use futures::future::{BoxFuture, Either};
use futures::{FutureExt as _, TryFutureExt as _};
use proto::metadata::HISTORY_KEY;
use proto::pb::{Code, Problem};
use tonic::body::Body;
use tonic::codegen::http::{HeaderMap, Request, Response};
use tower::{Layer, Service};

use super::Histories;
use crate::net::until_revoked::UntilRevoked;

/// The request header with the history of a calling node.
pub(crate) const PEER_KEY: &str = "seatgrid-peer-history";

/// Clients learn the history from this call, so it is never refused.
pub(crate) const TOPOLOGY: &str = "/seatgrid.v1.Cluster/GetTopology";

const STREAMS: [&str; 2] = ["/seatgrid.v1.Inventory/Pipeline", "/seatgrid.v1.Changes/Watch"];

/// Checks the history of incoming calls.
#[derive(Clone)]
pub(crate) struct HistoryLayer(pub(crate) Arc<Histories>);

impl<S> Layer<S> for HistoryLayer {
    type Service = HistoryCheck<S>;

    fn layer(&self, inner: S) -> HistoryCheck<S> {
        HistoryCheck { inner, history: Arc::clone(&self.0) }
    }
}

#[derive(Clone)]
pub(crate) struct HistoryCheck<S> {
    inner: S,
    history: Arc<Histories>,
}

impl<S> Service<Request<Body>> for HistoryCheck<S>
where
    S: Service<Request<Body>, Response = Response<Body>>,
    S::Future: Send + 'static,
    S::Error: Send + 'static,
{
    type Response = Response<Body>;
    type Error = S::Error;
    type Future = Either<S::Future, BoxFuture<'static, Result<Response<Body>, S::Error>>>;

    fn poll_ready(&mut self, cx: &mut Context<'_>) -> Poll<Result<(), S::Error>> {
        self.inner.poll_ready(cx)
    }

    fn call(&mut self, request: Request<Body>) -> Self::Future {
        let path = request.uri().path();
        match check(&self.history, request.headers()) {
            Err(problem) if path != TOPOLOGY => {
                Either::Right(ready(Ok(problem.into_status().into_http())).boxed())
            }
            // A survivor of an unsafe recovery can join the new history while it runs.
            Ok(Some(expected)) if STREAMS.contains(&path) => {
                let mut history = self.history.watch();
                let ended = async move {
                    let now = history.wait_for(|it| it.id != expected).await.map(|it| it.id);
                    mismatch(expected, now.unwrap_or(0))
                };
                let limit = |response: Response<Body>| {
                    if response.headers().contains_key("grpc-status") {
                        return response;
                    }
                    response.map(|body| UntilRevoked::body(body, ended.boxed()))
                };
                Either::Right(self.inner.call(request).map_ok(limit).boxed())
            }
            _ => Either::Left(self.inner.call(request)),
        }
    }
}

/// Returns the history to which the client has limited the call.
fn check(history: &Histories, headers: &HeaderMap) -> Result<Option<u64>, Problem> {
    if header(headers, PEER_KEY)?.is_some_and(|peer| peer != history.peer_id()) {
        return Err(Problem::new(Code::Unavailable, "the forwarding node has another history"));
    }
    let expected = header(headers, HISTORY_KEY)?;
    expected.map(|id| history.check(id)).transpose()?;
    Ok(expected)
}

pub(crate) fn header(headers: &HeaderMap, key: &'static str) -> Result<Option<u64>, Problem> {
    let Some(value) = headers.get(key) else { return Ok(None) };
    let id = value.to_str().ok().and_then(|id| id.parse().ok());
    id.map(Some).ok_or_else(|| Problem::invalid(key, "must be a history id in decimal"))
}

pub(super) fn mismatch(expected: u64, own: u64) -> Problem {
    if own < expected {
        let why = format!("this node has history {own}, which is older than {expected}");
        return Problem::new(Code::Unavailable, why);
    }
    let why = format!("a restore or unsafe recovery has replaced history {expected} with {own}");
    Problem::new(Code::HistoryChanged, why)
}
