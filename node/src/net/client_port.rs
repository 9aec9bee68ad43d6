//! The HTTP/2 server of the client port. Unlike tonic's, it runs a connection and its pipelines as
//! one [`TaskGroup`].

use std::convert::Infallible;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use hyper::body::Incoming;
use hyper::server::conn::http2;
use hyper::service::service_fn;
use hyper_util::rt::{TokioIo, TokioTimer};
use proto::limits::{CONNECTION_WINDOW_BYTES, FRAME_BYTES, STREAM_WINDOW_BYTES};
use tls::{Listener, Stream};
use tokio::sync::{mpsc, watch};
use tonic::body::Body;
use tonic::codegen::http::{Request, Response};
use tonic::transport::server::Connected as _;
use tower::ServiceExt as _;
use tower::util::BoxCloneSyncService;
use tracing::debug;

use super::connection::Connection;
use super::task_group::{Spawner, TaskGroup};
use crate::net::{KEEP_ALIVE_INTERVAL, MAX_CANCELLED_UNSTARTED_CALLS, closed};

/// HTTP/2 stream limit. Each pipeline and each unary call uses one stream.
const MAX_STREAMS_PER_CONNECTION: u32 = 16_384;

/// Only these calls join their connection's task. Others can take long, such as opening a stadium.
const PIPELINE_PATH: &str = "/seatgrid.v1.Inventory/Pipeline";

/// All services of the port, with their layers.
pub(crate) type Services = BoxCloneSyncService<Request<Body>, Response<Body>, Infallible>;

/// Serves until `closing`, and then waits for the open calls. A pipeline's request has the
/// [`Spawner`] of its connection as an extension.
pub(super) async fn serve(
    mut listener: Listener,
    services: Services,
    poll_for: Duration,
    closing: watch::Receiver<bool>,
) {
    // Each connection holds a sender, so that this task can wait for the last one.
    let (open, mut all_closed) = mpsc::channel::<Infallible>(1);
    let mut stop = pin!(closed(closing.clone()));
    loop {
        let (stream, _) = tokio::select! {
            accepted = listener.accept() => accepted,
            () = &mut stop => break,
        };
        let (group, spawner) = TaskGroup::new();
        let open = open.clone();
        let served = serve_connection(stream, services.clone(), spawner.clone(), closing.clone());
        spawner.spawn(async move {
            served.await;
            drop(open);
        });
        tokio::spawn(group.run(poll_for));
    }
    drop((listener, open));
    all_closed.recv().await;
}

async fn serve_connection(
    stream: Stream,
    services: Services,
    group: Spawner,
    closing: watch::Receiver<bool>,
) {
    let socket = Connection::new(stream);
    let executor = Executor::new(group);
    let info = socket.connect_info();
    let own = info.clone();
    let stop = async {
        tokio::select! {
            () = closed(closing) => {}
            () = own.closing() => {}
        }
    };
    let next = executor.clone();
    let service = service_fn(move |mut request: Request<Incoming>| {
        let is_pipeline = request.uri().path() == PIPELINE_PATH;
        next.is_pipeline.store(is_pipeline, Ordering::Relaxed);
        if is_pipeline {
            request.extensions_mut().insert(next.group.clone());
        }
        request.extensions_mut().insert(info.clone());
        services.clone().oneshot(request.map(Body::new))
    });
    let mut connection = pin!(
        http2::Builder::new(executor)
            .timer(TokioTimer::new())
            .initial_stream_window_size(STREAM_WINDOW_BYTES)
            .initial_connection_window_size(CONNECTION_WINDOW_BYTES)
            .max_frame_size(FRAME_BYTES)
            .max_concurrent_streams(MAX_STREAMS_PER_CONNECTION)
            .max_pending_accept_reset_streams(MAX_CANCELLED_UNSTARTED_CALLS)
            // The count never falls, so a limit would close a proxy's long-lived connection.
            .max_local_error_reset_streams(None)
            // No gRPC client reads it, and each response would encode it.
            .auto_date_header(false)
            .keep_alive_interval(KEEP_ALIVE_INTERVAL)
            .serve_connection(TokioIo::new(socket), service)
    );
    let ended = tokio::select! {
        biased;
        ended = &mut connection => ended,
        () = stop => {
            connection.as_mut().graceful_shutdown();
            connection.await
        }
    };
    if let Err(error) = ended {
        debug!(%error, "client connection failed");
    }
}

/// Starts the task of each call. hyper does so right after it has called the service.
#[derive(Clone)]
struct Executor {
    group: Spawner,
    /// Whether the last call was a pipeline.
    is_pipeline: Arc<AtomicBool>,
}

impl Executor {
    fn new(group: Spawner) -> Self {
        Self { group, is_pipeline: Arc::default() }
    }
}

impl<F: Future<Output = ()> + Send + 'static> hyper::rt::Executor<F> for Executor {
    fn execute(&self, call: F) {
        match self.is_pipeline.swap(false, Ordering::Relaxed) {
            true => self.group.spawn(call),
            false => drop(tokio::spawn(call)),
        }
    }
}
