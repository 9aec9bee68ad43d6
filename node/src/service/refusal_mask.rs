//! Keeps the SDKs of 0.3.0 and 0.4.0 from trusting a refusal that is not final.
//!
//! Those SDKs do not read `Problem.is_final`. They assume that a node stores the refusal of every
//! attempt that is marked as resent, and report it although an earlier attempt can still run. So a
//! node answers such an attempt with `UNAVAILABLE` instead, which says that nothing was executed.
//!
//! Example: the first attempt of a cancel is delayed, and the second finds the hold unconfirmed.
//! The SDK retries while the first attempt is open. If that gets its reply, the next attempt is
//! unmarked and gets the refusal. If it never does, the call ends with an unknown outcome.
//!
//! Those SDKs mark every resend of such a command, without a time limit. A node therefore masks the
//! refusals of one request only for [`MASK_TIME`], so that a service's retry loop ends.

use std::collections::HashMap;
use std::hash::{Hash, Hasher as _};
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use futures::future::{BoxFuture, Either};
use futures::{FutureExt as _, TryFutureExt as _, TryStreamExt as _};
use parking_lot::Mutex;
use proto::code::{Actor, Retry, meaning};
use proto::metadata::{is_resent, reads_finality, wants_exact_codes};
use proto::methods::{Class, Method};
use proto::pb::{Code, Problem};
use tokio::time::Instant;
use tonic::Status;
use tonic::body::Body;
use tonic::codegen::http::{Request, Response};
use tonic::metadata::MetadataMap;
use tower::Service;

/// Long enough for the open attempts of a slow call to end before the next one is sent.
const RETRY_AFTER_MS: u64 = 200;

/// Far longer than a call's deadline. By then, an SDK has closed the connection of a lost attempt.
const MASK_TIME: Duration = Duration::from_secs(60);

/// Requests in one generation of [`MarkedRequests`]. Both generations take about 4 MiB.
const MAX_REQUESTS: usize = 1 << 16;

/// When this node first got a marked attempt of each recent request, by the request's hash.
#[derive(Default)]
pub(crate) struct MarkedRequests(Mutex<[HashMap<u64, Instant>; 2]>);

impl MarkedRequests {
    /// Records a marked attempt. Returns whether its refusal is still to be masked.
    pub(super) fn is_recent(&self, request: impl Hash) -> bool {
        let mut hasher = std::hash::DefaultHasher::new();
        request.hash(&mut hasher);
        let key = hasher.finish();
        let mut generations = self.0.lock();
        let [young, old] = &mut *generations;
        let first_seen = young.get(&key).or(old.get(&key)).copied().unwrap_or_else(Instant::now);
        if young.len() >= MAX_REQUESTS {
            *old = std::mem::take(young);
        }
        young.insert(key, first_seen);
        first_seen.elapsed() < MASK_TIME
    }
}

/// Whether the caller is one of those SDKs. Other gRPC clients get every refusal as it is.
pub(super) fn needs_mask(metadata: &MetadataMap) -> bool {
    wants_exact_codes(metadata) && !reads_finality(metadata)
}

/// The reply that such an SDK gets for a marked attempt.
pub(super) fn mask(problem: Problem) -> Problem {
    let row = meaning(problem.code());
    let is_refusal = row.retry != Retry::SameId && row.actor != Actor::Us;
    // The SDKs already know that a node does not store these, and wait for their open attempts.
    let is_distrusted = matches!(
        problem.code(),
        Code::TripNotFound
            | Code::QuotaExceeded
            | Code::Unauthenticated
            | Code::PermissionDenied
            | Code::HistoryChanged
    );
    if !is_refusal || is_distrusted || problem.is_final || problem.replayed {
        return problem;
    }
    let message = format!("{}, but an earlier attempt can still run", problem.sentence());
    Problem { retry_after_ms: RETRY_AFTER_MS, ..Problem::new(Code::Unavailable, message) }
}

/// Masks the errors of unary commands. A pipeline masks its own replies.
#[derive(Clone)]
pub(super) struct RefusalMask<S> {
    pub(super) inner: S,
    pub(super) marked: Arc<MarkedRequests>,
}

impl<S> Service<Request<Body>> for RefusalMask<S>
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

    fn call(&mut self, mut request: Request<Body>) -> Self::Future {
        let metadata = MetadataMap::from_headers(std::mem::take(request.headers_mut()));
        let is_masked = needs_mask(&metadata)
            && is_resent(&metadata)
            && class_of(request.uri().path()) == Some(Class::Id);
        *request.headers_mut() = metadata.into_headers();
        if !is_masked {
            return Either::Left(self.inner.call(request));
        }
        // The request is known by its bytes, which are hashed as the handler reads them.
        let hasher = Arc::new(Mutex::new(std::hash::DefaultHasher::new()));
        hasher.lock().write(request.uri().path().as_bytes());
        let reading = Arc::clone(&hasher);
        let request = request.map(|body| {
            let chunks = axum::body::Body::new(body).into_data_stream();
            let chunks = chunks.inspect_ok(move |chunk| reading.lock().write(chunk));
            Body::new(axum::body::Body::from_stream(chunks))
        });
        let marked = Arc::clone(&self.marked);
        let mask_if_recent = move |response| {
            let is_recent = marked.is_recent(hasher.lock().finish());
            if is_recent { mask_response(response) } else { response }
        };
        Either::Right(self.inner.call(request).map_ok(mask_if_recent).boxed())
    }
}

fn class_of(path: &str) -> Option<Class> {
    let (service, method) = path.strip_prefix("/seatgrid.v1.")?.split_once('/')?;
    Method::of_rpc(service, method).map(Method::class)
}

fn mask_response(response: Response<Body>) -> Response<Body> {
    match Status::from_header_map(response.headers()) {
        Some(status) if status.metadata().contains_key(proto::problem::PROBLEM_KEY) => {
            mask(Problem::from_status(&status)).into_status().into_http()
        }
        _ => response,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn the_mask_of_a_request_ends_although_it_is_resent_all_the_time() {
        let marked = MarkedRequests::default();
        for _ in 0..MASK_TIME.as_secs() {
            assert!(marked.is_recent("cancel 1"));
            tokio::time::advance(Duration::from_secs(1)).await;
        }
        assert!(!marked.is_recent("cancel 1"));
        assert!(marked.is_recent("cancel 2"));
    }
}
