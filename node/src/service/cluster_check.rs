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

/// The services that sell. Operators need the others to inspect a node that is starting.
const SELLING_SERVICES: [&str; 5] = [
    "/seatgrid.v1.Inventory/",
    "/seatgrid.v1.Management/",
    "/seatgrid.v1.Bundles/",
    "/seatgrid.v1.Seasons/",
    "/seatgrid.v1.Waitlist/",
];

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
        // A client learns from this call that its cluster has been restored.
        if request.uri().path() == TOPOLOGY {
            return Either::Left(self.inner.call(request));
        }
        let metadata = MetadataMap::from_headers(std::mem::take(request.headers_mut()));
        let checked = check(&self.directory.cluster_name(), request.uri().path(), &metadata);
        *request.headers_mut() = metadata.into_headers();
        match checked {
            Ok(()) => Either::Left(self.inner.call(request)),
            Err(refusal) => Either::Right(ready(Ok(refusal.into_status().into_http()))),
        }
    }
}

fn check(own: &ClusterName, path: &str, metadata: &MetadataMap) -> Result<(), Problem> {
    let Some(value) = metadata.get_bin(CLUSTER_KEY) else { return Ok(()) };
    let expected = value.to_bytes().ok().and_then(|value| ClusterName::parse(&value));
    let expected =
        expected.ok_or_else(|| Problem::invalid(CLUSTER_KEY, "must be CLUSTER_UID/CLUSTER_ID"))?;
    // A node on an empty directory serves calls before it has a uid. It may be founding a new
    // cluster, which would sell the seats of the caller's cluster again.
    let cannot_compare = own.uid.is_empty() && !expected.uid.is_empty();
    let is_selling = || SELLING_SERVICES.iter().any(|service| path.starts_with(service));
    let message = if own.id != expected.id {
        format!("this node belongs to cluster `{}`", own.id)
    } else if own.differs_from(&expected) {
        format!(
            "this node belongs to another cluster that is also named `{}`; a client follows only \
             a restore of its cluster, so create a new client if the change is intended",
            own.id
        )
    } else if cannot_compare && is_selling() {
        "this node is starting, and does not know yet which cluster it belongs to".to_owned()
    } else {
        return Ok(());
    };
    Err(Problem { other_cluster: true, ..Problem::new(Code::Unavailable, message) })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_without_a_uid_sells_nothing_to_a_caller_that_names_one() {
        let starting = ClusterName::new("test", "");
        let is_served = |uid: &str, path: &str| {
            let mut metadata = MetadataMap::new();
            metadata.insert_bin(CLUSTER_KEY, ClusterName::new("test", uid).to_value());
            check(&starting, path, &metadata).is_ok()
        };
        assert!(!is_served("1", "/seatgrid.v1.Inventory/Hold"));
        assert!(is_served("", "/seatgrid.v1.Inventory/Hold"));
        assert!(is_served("1", "/seatgrid.v1.Cluster/GetStatus"));
    }
}
