//! Keeps the SDKs of 0.3.0 and 0.4.0 from trusting a refusal that is not final.
//!
//! Those SDKs do not read `Problem.is_final`. They assume that a node stores the refusal of every
//! attempt that is marked as resent, and report it although an earlier attempt can still run. So a
//! node answers such an attempt with `UNAVAILABLE` instead, which says that nothing was executed.
//!
//! Example: the first attempt of a cancel is delayed, and the second finds the hold unconfirmed.
//! The SDK retries while the first attempt is open. If that gets its reply, the next attempt is
//! unmarked and gets the refusal. If it never does, the call ends with an unknown outcome.

use std::task::{Context, Poll};

use futures::future::{BoxFuture, Either};
use futures::{FutureExt as _, TryFutureExt as _};
use proto::code::{Actor, Retry, meaning};
use proto::metadata::{is_resent, reads_finality, wants_exact_codes};
use proto::methods::{Class, Method};
use proto::pb::{Code, Problem};
use tonic::Status;
use tonic::body::Body;
use tonic::codegen::http::{Request, Response};
use tonic::metadata::MetadataMap;
use tower::Service;

/// Long enough for the open attempts of a slow call to end before the next one is sent.
const RETRY_AFTER_MS: u64 = 200;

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
pub(super) struct RefusalMask<S>(pub(super) S);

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
        self.0.poll_ready(cx)
    }

    fn call(&mut self, mut request: Request<Body>) -> Self::Future {
        let metadata = MetadataMap::from_headers(std::mem::take(request.headers_mut()));
        let is_masked = needs_mask(&metadata)
            && is_resent(&metadata)
            && class_of(request.uri().path()) == Some(Class::Id);
        *request.headers_mut() = metadata.into_headers();
        let response = self.0.call(request);
        if is_masked {
            Either::Right(response.map_ok(mask_response).boxed())
        } else {
            Either::Left(response)
        }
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
