//! Answers probes while the database is migrated, which may take longer than a startup probe waits.

use std::convert::Infallible;
use std::time::Duration;

use axum::response::{IntoResponse as _, Response};
use base::error::Code;
use base::http::{Data, Empty};
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::TokioIo;
use tls::Listener;

/// During a start that is shorter than this, requests wait instead of being refused.
const GRACE: Duration = Duration::from_secs(3);
const CONNECTION_TIMEOUT: Duration = Duration::from_secs(5);

/// Runs `work`. Meanwhile `/healthz` answers 200 and every other path 503.
pub(crate) async fn serve_during<T>(listener: &mut Listener, work: impl Future<Output = T>) -> T {
    tokio::select! {
        output = work => output,
        never = serve(listener) => match never {},
    }
}

async fn serve(listener: &mut Listener) -> Infallible {
    tokio::time::sleep(GRACE).await;
    let service = service_fn(|request: hyper::Request<_>| {
        std::future::ready(Ok::<_, Infallible>(respond(request.uri().path())))
    });
    loop {
        let stream = TokioIo::new(listener.accept().await.0);
        let connection = http1::Builder::new().keep_alive(false).serve_connection(stream, service);
        tokio::spawn(tokio::time::timeout(CONNECTION_TIMEOUT, connection));
    }
}

fn respond(path: &str) -> Response {
    match path {
        "/healthz" => Data::from(Empty {}).into_response(),
        _ => Code::UNAVAILABLE.error("the database is being opened or migrated").into_response(),
    }
}
