//! One connection to another node: marks its calls, and notices when it has gone silent.

use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use futures::future::BoxFuture;
use parking_lot::Mutex;
use proto::metadata::CLUSTER_KEY;
use tokio::time::Instant;
use tonic::body::Body;
use tonic::codegen::http::{Request, Response};
use tonic::metadata::MetadataMap;
use tonic::transport::{Channel, Error};
use tower::Service;

use crate::directory::Directory;
use crate::history::layer::PEER_KEY;

/// How long a connection may deliver no response at all before the next call opens a new one. A
/// client's third attempt comes after about this long.
const MAX_SILENCE: Duration = Duration::from_millis(500);

/// The extension of a request that a node of another history should answer too.
#[derive(Clone, Copy)]
pub(crate) struct AnyHistory;

#[derive(Clone)]
pub(crate) struct Connection {
    channel: Channel,
    directory: Arc<Directory>,
    /// When the first call since the last response was sent.
    waiting_since: Arc<Mutex<Option<Instant>>>,
}

impl Connection {
    pub(super) fn new(channel: Channel, directory: Arc<Directory>) -> Self {
        Self { channel, directory, waiting_since: Arc::default() }
    }

    /// Whether a firewall may be dropping its packets. Keepalive pings take far longer to show
    /// that than a client waits.
    pub(super) fn is_silent(&self) -> bool {
        self.waiting_since.lock().is_some_and(|since| since.elapsed() > MAX_SILENCE)
    }

    /// Makes a node of another cluster or history refuse the call.
    fn mark(&self, request: &mut Request<Body>) {
        let mut metadata = MetadataMap::from_headers(std::mem::take(request.headers_mut()));
        if request.extensions().get::<AnyHistory>().is_none() {
            metadata.insert(PEER_KEY, self.directory.history.peer_id().into());
        }
        metadata.insert_bin(CLUSTER_KEY, self.directory.cluster_name().to_value());
        *request.headers_mut() = metadata.into_headers();
    }
}

impl Service<Request<Body>> for Connection {
    type Response = Response<Body>;
    type Error = Error;
    type Future = BoxFuture<'static, Result<Response<Body>, Error>>;

    fn poll_ready(&mut self, cx: &mut Context<'_>) -> Poll<Result<(), Error>> {
        self.channel.poll_ready(cx)
    }

    fn call(&mut self, mut request: Request<Body>) -> Self::Future {
        self.mark(&mut request);
        self.waiting_since.lock().get_or_insert_with(Instant::now);
        let response = self.channel.call(request);
        let waiting_since = Arc::clone(&self.waiting_since);
        Box::pin(async move {
            let response = response.await;
            // After an error, the channel reconnects by itself.
            *waiting_since.lock() = None;
            response
        })
    }
}
