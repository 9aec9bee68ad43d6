//! Serves the metadata group's `Peer` service below a path of its own. A node without the group
//! answers UNIMPLEMENTED there, and cannot mistake the requests for those of shard 0.

use std::task::{Context, Poll};

use tonic::codegen::http::{Request, Uri};
use tonic::server::NamedService;
use tower::Service;

/// Precedes the usual path of each RPC.
pub(super) const PREFIX: &str = "/seatgrid.v1.Metadata";

/// Passes requests to a service without [`PREFIX`].
#[derive(Clone)]
pub(crate) struct Mounted<S>(pub(super) S);

impl<S> NamedService for Mounted<S> {
    const NAME: &'static str = PREFIX.split_at(1).1;
}

impl<S: Service<Request<B>>, B> Service<Request<B>> for Mounted<S> {
    type Response = S::Response;
    type Error = S::Error;
    type Future = S::Future;

    fn poll_ready(&mut self, cx: &mut Context<'_>) -> Poll<Result<(), S::Error>> {
        self.0.poll_ready(cx)
    }

    fn call(&mut self, mut request: Request<B>) -> S::Future {
        if let Some(Ok(uri)) = request.uri().path().strip_prefix(PREFIX).map(str::parse::<Uri>) {
            *request.uri_mut() = uri;
        }
        self.0.call(request)
    }
}
