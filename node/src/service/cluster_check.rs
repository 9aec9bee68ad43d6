//! Refuses a call that is meant for another cluster.
//!
//! It follows authentication. A restored cluster has a new uid, and may have lost the client's
//! token. That client cannot learn the uid, so it must be told about its token instead.

use std::future::{Ready, ready};
use std::sync::Arc;
use std::task::{Context, Poll};

use futures::future::Either;
use proto::metadata::{CLUSTER_KEY, ClusterName};
use proto::pb::{Code, Problem};
use tonic::body::Body;
use tonic::codegen::http::{Request, Response};
use tonic::metadata::MetadataMap;
use tower::Service;

use crate::directory::Directory;
use crate::history::layer::TOPOLOGY;

#[derive(Clone)]
pub(super) struct ClusterCheck<S> {
    pub(super) inner: S,
    pub(super) directory: Arc<Directory>,
}

impl<S: Service<Request<Body>, Response = Response<Body>>> Service<Request<Body>>
    for ClusterCheck<S>
{
    type Response = Response<Body>;
    type Error = S::Error;
    type Future = Either<S::Future, Ready<Result<Response<Body>, S::Error>>>;

    fn poll_ready(&mut self, cx: &mut Context<'_>) -> Poll<Result<(), S::Error>> {
        self.inner.poll_ready(cx)
    }

    fn call(&mut self, mut request: Request<Body>) -> Self::Future {
        // A client learns from this call that its cluster has been created again.
        if request.uri().path() == TOPOLOGY {
            return Either::Left(self.inner.call(request));
        }
        let metadata = MetadataMap::from_headers(std::mem::take(request.headers_mut()));
        let checked = check(&self.directory, &metadata);
        *request.headers_mut() = metadata.into_headers();
        match checked {
            Ok(()) => Either::Left(self.inner.call(request)),
            Err(refusal) => Either::Right(ready(Ok(refusal.into_status().into_http()))),
        }
    }
}

fn check(directory: &Directory, metadata: &MetadataMap) -> Result<(), Problem> {
    let Some(value) = metadata.get_bin(CLUSTER_KEY) else { return Ok(()) };
    let expected = value.to_bytes().ok().and_then(|value| ClusterName::parse(&value));
    let expected =
        expected.ok_or_else(|| Problem::invalid(CLUSTER_KEY, "must be CLUSTER_UID/CLUSTER_ID"))?;
    let own = directory.cluster_name();
    if !own.differs_from(&expected) {
        return Ok(());
    }
    let message = if own.id == expected.id {
        format!("this node belongs to another cluster that is also named `{}`", own.id)
    } else {
        format!("this node belongs to cluster `{}`", own.id)
    };
    Err(Problem { other_cluster: true, ..Problem::new(Code::Unavailable, message) })
}
