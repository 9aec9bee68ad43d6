//! The HTTP/1 server of the admin port. Unlike axum's, it closes connections that send no request.

use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use axum::Router;
use axum::extract::ConnectInfo;
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::server::graceful::{GracefulShutdown, Watcher};
use tls::{Listener, Stream};
use tokio::sync::watch;
use tokio::time::timeout;
use tower::ServiceExt as _;
use tracing::debug;

use super::connection::ClientInfo;
use super::{FIRST_REQUEST_TIMEOUT, closed};

/// The time from a response to the next request's headers. A scrape each minute keeps its
/// connection.
const IDLE_TIMEOUT: Duration = Duration::from_secs(65);

/// Serves until `closing`, and then waits for the open requests.
pub(super) async fn serve(mut listener: Listener, routes: Router, closing: watch::Receiver<bool>) {
    let connections = GracefulShutdown::new();
    let mut stop = pin!(closed(closing));
    loop {
        let (stream, _) = tokio::select! {
            accepted = listener.accept() => accepted,
            () = &mut stop => break,
        };
        tokio::spawn(serve_connection(stream, routes.clone(), connections.watcher()));
    }
    drop(listener);
    connections.shutdown().await;
}

async fn serve_connection(stream: Stream, routes: Router, shutdown: Watcher) {
    let info = ClientInfo::of(&stream);
    let is_used = Arc::new(AtomicBool::new(false));
    let mark_used = Arc::clone(&is_used);
    let service = service_fn(move |mut request: hyper::Request<Incoming>| {
        mark_used.store(true, Ordering::Relaxed);
        request.extensions_mut().insert(ConnectInfo(info.clone()));
        routes.clone().oneshot(request)
    });
    let connection = http1::Builder::new()
        .timer(TokioTimer::new())
        .header_read_timeout(IDLE_TIMEOUT)
        .serve_connection(TokioIo::new(stream), service);
    let mut connection = pin!(shutdown.watch(connection));
    let ended = match timeout(FIRST_REQUEST_TIMEOUT, &mut connection).await {
        Ok(ended) => ended,
        Err(_) if is_used.load(Ordering::Relaxed) => connection.await,
        Err(_) => return,
    };
    if let Err(error) = ended {
        debug!(%error, "admin connection failed");
    }
}
