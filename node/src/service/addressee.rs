//! Refuses a call that is meant for another node. It precedes authentication, so that the caller
//! cannot take this node's refusal of a credential for that node's.

use std::future::{Ready, ready};
use std::task::{Context, Poll};

use futures::future::Either;
use proto::metadata::{EXPECTED_NODE_KEY, NodeName};
use proto::pb::{Code, Problem};
use tonic::body::Body;
use tonic::codegen::http::{Request, Response};
use tower::Service;

#[derive(Clone)]
pub(super) struct AddresseeCheck<S> {
    pub(super) inner: S,
    pub(super) own: NodeName,
}

impl<S: Service<Request<Body>, Response = Response<Body>>> Service<Request<Body>>
    for AddresseeCheck<S>
{
    type Response = Response<Body>;
    type Error = S::Error;
    type Future = Either<S::Future, Ready<Result<Response<Body>, S::Error>>>;

    fn poll_ready(&mut self, cx: &mut Context<'_>) -> Poll<Result<(), S::Error>> {
        self.inner.poll_ready(cx)
    }

    fn call(&mut self, request: Request<Body>) -> Self::Future {
        let expected = request.headers().get(EXPECTED_NODE_KEY);
        let target = match expected.map(|value| value.to_str().ok().and_then(NodeName::parse)) {
            Some(Some(name)) if name.cluster != self.own.cluster => "another cluster".to_owned(),
            Some(name) if name != Some(self.own) => format!("node {}", self.own.id),
            _ => return Either::Left(self.inner.call(request)),
        };
        let refusal = Problem::new(Code::Unavailable, format!("its address leads to {target}"));
        Either::Right(ready(Ok(refusal.into_status().into_http())))
    }
}
