//! Refuses a call that is meant for another node or cluster. It precedes authentication, so that the
//! caller cannot take this node's refusal of a credential for that of the intended node.

use std::future::{Ready, ready};
use std::sync::Arc;
use std::task::{Context, Poll};

use futures::future::Either;
use proto::metadata::{CLUSTER_KEY, ClusterName, EXPECTED_NODE_KEY, NodeName};
use proto::pb::{Code, Problem};
use tonic::body::Body;
use tonic::codegen::http::{HeaderMap, Request, Response};
use tonic::metadata::MetadataMap;
use tower::Service;

use crate::directory::Directory;
use crate::history::layer::TOPOLOGY;

#[derive(Clone)]
pub(super) struct AddresseeCheck<S> {
    pub(super) inner: S,
    pub(super) own: NodeName,
    pub(super) directory: Arc<Directory>,
    /// Whether a caller without a credential may learn the cluster's id.
    pub(super) reveals_id: bool,
}

impl<S> AddresseeCheck<S> {
    fn check_node(&self, headers: &HeaderMap) -> Result<(), Problem> {
        let Some(expected) = headers.get(EXPECTED_NODE_KEY) else { return Ok(()) };
        let target = match expected.to_str().ok().and_then(NodeName::parse) {
            Some(name) if name == self.own => return Ok(()),
            Some(name) if name.cluster != self.own.cluster => "another cluster".to_owned(),
            _ => format!("node {}", self.own.id),
        };
        Err(Problem::new(Code::Unavailable, format!("its address leads to {target}")))
    }

    fn check_cluster(&self, metadata: &MetadataMap) -> Result<(), Problem> {
        let Some(value) = metadata.get_bin(CLUSTER_KEY) else { return Ok(()) };
        let expected = value.to_bytes().ok().and_then(|value| ClusterName::parse(&value));
        let expected = expected
            .ok_or_else(|| Problem::invalid(CLUSTER_KEY, "must be CLUSTER_UID/CLUSTER_ID"))?;
        let own = self.directory.cluster_name();
        if !own.differs_from(&expected) {
            return Ok(());
        }
        let message = if !self.reveals_id {
            "this node belongs to another cluster".to_owned()
        } else if own.id == expected.id {
            format!("this node belongs to another cluster that is also named `{}`", own.id)
        } else {
            format!("this node belongs to cluster `{}`", own.id)
        };
        Err(Problem { other_cluster: true, ..Problem::new(Code::Unavailable, message) })
    }

    fn check(&self, request: &mut Request<Body>) -> Result<(), Problem> {
        self.check_node(request.headers())?;
        // A client learns from this call that its cluster has been created again.
        if request.uri().path() == TOPOLOGY {
            return Ok(());
        }
        let metadata = MetadataMap::from_headers(std::mem::take(request.headers_mut()));
        let checked = self.check_cluster(&metadata);
        *request.headers_mut() = metadata.into_headers();
        checked
    }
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

    fn call(&mut self, mut request: Request<Body>) -> Self::Future {
        match self.check(&mut request) {
            Ok(()) => Either::Left(self.inner.call(request)),
            Err(refusal) => Either::Right(ready(Ok(refusal.into_status().into_http()))),
        }
    }
}
