//! Which calls may sell while the cluster is closed.
//!
//! A shard refuses the commands of a booking service, unless they come from an exempt call. A bundle
//! or season has commands on several shards, so it is checked once, before its first step.

use std::future::ready;
use std::sync::Arc;
use std::task::{Context, Poll};

use futures::FutureExt as _;
use futures::future::{BoxFuture, Either};
use proto::metadata::WHILE_CLOSED_KEY;
use proto::pb::{Code, Problem};
use tonic::body::Body;
use tonic::codegen::http::{Request, Response};
use tonic::metadata::{MetadataMap, MetadataValue};
use tower::Service;

use super::Histories;

const BUNDLE_CALLS: &str = "/seatgrid.v1.Bundles/";
const BUNDLE_READ: &str = "/seatgrid.v1.Bundles/GetBundle";
/// A new date of a season is booked for every holder of a ticket.
const SEASON_SALES: [&str; 2] =
    ["/seatgrid.v1.Seasons/HoldSeason", "/seatgrid.v1.Seasons/AddSeasonTrip"];

tokio::task_local! {
    static EXEMPT: ();
}

/// Whether the commands of the current call run although the cluster is closed.
pub(crate) fn is_exempt() -> bool {
    EXEMPT.try_with(|()| ()).is_ok()
}

/// Runs `work` as an exempt call.
pub(crate) async fn exempt<T>(work: impl Future<Output = T>) -> T {
    EXEMPT.scope((), work).await
}

/// Passes the exemption of the current call on to the leader.
pub(crate) fn forward(metadata: &mut MetadataMap) {
    if is_exempt() {
        metadata.insert(WHILE_CLOSED_KEY, MetadataValue::from_static("1"));
    }
}

pub(crate) fn refusal() -> Problem {
    let why = "the cluster is closed, because a restore or unsafe recovery may have lost sales; \
               load the lost bookings, then run `seatgrid cluster reopen`";
    Problem::new(Code::ClusterClosed, why)
}

fn sells_several_trips(path: &str) -> bool {
    (path.starts_with(BUNDLE_CALLS) && path != BUNDLE_READ) || SEASON_SALES.contains(&path)
}

/// Exempts the calls that ask for it, and refuses the other calls for bundles and season tickets.
#[derive(Clone)]
pub(crate) struct ClosedCheck<S> {
    pub(crate) inner: S,
    pub(crate) history: Arc<Histories>,
    /// Refuses a caller that may not ask for the exemption.
    pub(crate) authorize: fn() -> Result<(), Problem>,
}

impl<S> Service<Request<Body>> for ClosedCheck<S>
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
        let refuse = |why: Problem| Either::Right(ready(Ok(why.into_status().into_http())).boxed());
        if request.headers().get(WHILE_CLOSED_KEY).is_some_and(|value| value == "1") {
            return match (self.authorize)() {
                Ok(()) => Either::Right(exempt(self.inner.call(request)).boxed()),
                Err(denied) => refuse(denied),
            };
        }
        if sells_several_trips(request.uri().path()) && self.history.is_closed() {
            return refuse(refusal());
        }
        Either::Left(self.inner.call(request))
    }
}
