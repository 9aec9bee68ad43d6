//! Refuses every call of an SDK that is too old, including the opening of a pipeline.
//!
//! The code is `PERMISSION_DENIED`, because of how those SDKs treat it. They report it at once,
//! also while they connect. They also know that a node sends it without looking for an earlier
//! attempt, so a command whose first attempt was lost still ends with an unknown outcome.

use std::future::{Ready, ready};
use std::task::{Context, Poll};

use futures::future::Either;
use proto::metadata::{OLDEST_RELEASE, is_from_unsupported_release};
use proto::pb::{Code, Problem};
use tonic::body::Body;
use tonic::codegen::http::{Request, Response};
use tonic::metadata::MetadataMap;
use tower::Service;

#[derive(Clone)]
pub(super) struct ReleaseCheck<S> {
    pub(super) inner: S,
}

impl<S: Service<Request<Body>, Response = Response<Body>>> Service<Request<Body>>
    for ReleaseCheck<S>
{
    type Response = Response<Body>;
    type Error = S::Error;
    type Future = Either<S::Future, Ready<Result<Response<Body>, S::Error>>>;

    fn poll_ready(&mut self, cx: &mut Context<'_>) -> Poll<Result<(), S::Error>> {
        self.inner.poll_ready(cx)
    }

    fn call(&mut self, mut request: Request<Body>) -> Self::Future {
        let metadata = MetadataMap::from_headers(std::mem::take(request.headers_mut()));
        if is_from_unsupported_release(&metadata) {
            let message = format!(
                "the call did not run, because this client is too old; upgrade it to Seatgrid \
                 {OLDEST_RELEASE} or later"
            );
            let refusal = Problem::new(Code::PermissionDenied, message);
            return Either::Right(ready(Ok(refusal.into_status().into_http())));
        }
        *request.headers_mut() = metadata.into_headers();
        Either::Left(self.inner.call(request))
    }
}
