//! Relays a call about one node to that node, for operators who reach only a load balancer.

use std::convert::Infallible;
use std::error::Error;
use std::sync::Arc;
use std::task::{Context, Poll};

use futures::FutureExt as _;
use futures::future::{BoxFuture, Either};
use proto::metadata::{NODE_KEY, NodeName};
use proto::methods::{Method, Route};
use proto::pb::{Code, Problem};
use tonic::body::Body;
use tonic::codegen::http::{HeaderValue, Request, Response};
use tonic::metadata::MetadataMap;
use tonic::service::Routes;
use tower::{Service, ServiceExt as _};

use crate::peers::Peers;
use crate::security::scope;

/// Serves a call from `routes`, unless its headers name another node.
#[derive(Clone)]
pub(super) struct Relay {
    pub(super) routes: Routes,
    pub(super) own: NodeName,
    pub(super) peers: Arc<Peers>,
}

impl Service<Request<Body>> for Relay {
    type Response = Response<Body>;
    type Error = Infallible;
    type Future = Either<
        <Routes as Service<Request<Body>>>::Future,
        BoxFuture<'static, Result<Response<Body>, Infallible>>,
    >;

    fn poll_ready(&mut self, cx: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        Service::<Request<Body>>::poll_ready(&mut self.routes, cx)
    }

    fn call(&mut self, mut request: Request<Body>) -> Self::Future {
        // Without the header, the call takes no second hop.
        let Some(target) = request.headers_mut().remove(NODE_KEY) else {
            return Either::Left(self.routes.call(request));
        };
        let answer = self.clone().answer(target, request);
        let respond = |problem: Problem| problem.into_status().into_http();
        Either::Right(answer.map(move |it| Ok(it.unwrap_or_else(respond))).boxed())
    }
}

impl Relay {
    /// The response repeats the header, which shows the caller that it was not ignored.
    async fn answer(
        self,
        target: HeaderValue,
        request: Request<Body>,
    ) -> Result<Response<Body>, Problem> {
        let route = Method::of_path(request.uri().path()).map(Method::route);
        if route != Some(Route::NamedNode) {
            return Err(Problem::invalid(NODE_KEY, "does not apply to this call"));
        }
        let node = target.to_str().ok().and_then(|id| id.parse::<u64>().ok());
        let node = node.ok_or_else(|| Problem::invalid(NODE_KEY, "must be a node id"))?;
        let Ok(mut response) = match node == self.own.id {
            true => self.routes.oneshot(request).await,
            false => Ok(self.send(node, request).await?),
        };
        // The Rust SDK of 0.5.0 rejects a response without it.
        response.headers_mut().insert(NODE_KEY, target);
        Ok(response)
    }

    async fn send(self, node: u64, request: Request<Body>) -> Result<Response<Body>, Problem> {
        let unreached = |cause: &str| {
            let message = format!("node {} cannot reach node {node}: {cause}", self.own.id);
            Problem::new(Code::Unavailable, message)
        };
        let client = self.peers.client(node).ok_or_else(|| unreached("its address is unknown"))?;
        let (mut head, body) = request.into_parts();
        let mut headers = MetadataMap::from_headers(head.headers);
        scope::forward(&mut headers);
        let mut name = self.own;
        name.id = node;
        name.expect_in(&mut headers);
        head.headers = headers.into_headers();
        head.extensions = Default::default();
        client.send(Request::from_parts(head, body)).await.map_err(|error| {
            let causes = std::iter::successors(Some(&error as &dyn Error), |&it| it.source());
            unreached(&causes.last().unwrap_or(&error).to_string())
        })
    }
}
