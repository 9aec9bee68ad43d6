//! The middleware around every route: authentication, limits, common headers, logs and metrics.

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::{Duration, Instant};

use axum::body::{Body, HttpBody as _};
use axum::extract::{ConnectInfo, FromRequestParts as _, MatchedPath, Request, State};
use axum::http::{HeaderMap, HeaderValue};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use base::error::{Code, Error, Result};
use base::http::{Cause, header};
use base::spans;
use client_sdk::pb;
use futures::StreamExt as _;
use identity::auth::Caller;
use identity::orgs::{Staff, can};
use ipnet::IpNet;
use tokio::sync::Semaphore;
use tokio::time::timeout;
use tracing::Instrument as _;

use super::client_address;
use super::detach::Detached;
use super::headers::{REQUEST_ID, SecurityHeaders};
use super::rate_limit::RateLimits;
use super::telemetry::RequestMetrics;
use crate::layers::App;

const MAX_REQUEST_ID_BYTES: usize = 128;
/// Uploads are buffered, so this bounds their memory.
const MAX_UPLOADS: usize = 8;

pub(super) struct Gateway {
    app: App,
    proxies: Vec<IpNet>,
    rate_limits: RateLimits,
    uploads: Semaphore,
    detached: Detached,
    security: SecurityHeaders,
    metrics: RequestMetrics,
}

pub(super) async fn handle(
    State(gateway): State<Arc<Gateway>>,
    ConnectInfo(peer): ConnectInfo<SocketAddr>,
    request: Request,
    next: Next,
) -> Response {
    let started = Instant::now();
    let (id, method) = (request_id(request.headers()), request.method().clone());
    let matched = request.extensions().get::<MatchedPath>().cloned();
    let route = matched.as_ref().map_or("unmatched", MatchedPath::as_str);
    let span = spans::request(&request, route, &id);
    let response = gateway.run(peer.ip(), route, request, next).instrument(span.clone());
    let mut response = response.await.into_response();
    let status = response.status().as_u16();
    spans::record_status(&span, status);
    let _entered = span.enter();
    match response.extensions().get() {
        Some(Cause(cause)) => {
            tracing::warn!(request_id = ?id, %method, route, status, cause, "request failed");
        }
        None => tracing::debug!(request_id = ?id, %method, route, status, "request"),
    }
    gateway.security.apply(route, response.headers_mut());
    response.headers_mut().insert(REQUEST_ID, id);
    gateway.metrics.record(&method, route, status, started.elapsed());
    response
}

impl Gateway {
    pub(super) fn new(app: &App, detached: Detached) -> Result<Self> {
        Ok(Self {
            app: app.clone(),
            proxies: client_address::parse_proxies(&app.config.http.trusted_proxies)?,
            rate_limits: RateLimits::new(&app.config.rate_limits, app.manifest.browse.clone()),
            uploads: Semaphore::new(MAX_UPLOADS),
            detached,
            security: SecurityHeaders::new(&app.config),
            metrics: RequestMetrics::new(),
        })
    }

    async fn run(
        &self,
        peer: IpAddr,
        route: &str,
        mut request: Request,
        next: Next,
    ) -> Result<Response> {
        if request.uri().path_and_query().is_some_and(|url| url.as_str().contains("%00")) {
            return Err(Error::invalid("url", "must not contain NUL characters"));
        }
        if route.starts_with("/api/") || route.starts_with("/v1/") {
            let caller = self.app.auth.identify(request.headers()).await;
            let forwarded = request.headers().get_all("x-forwarded-for").into_iter();
            let forwarded = forwarded.map(|value| value.to_str().unwrap_or(""));
            let address = client_address::resolve(peer, forwarded, &self.proxies);
            self.rate_limits.check(request.method(), route, &caller, address)?;
            request.extensions_mut().insert(caller);
        }
        let (max_bytes, time_limit) = limits(&self.app, route, request.extensions().get());
        let has_body = !request.body().is_end_stream();
        let _upload_slot = if has_body && max_bytes > self.app.config.http.max_body_bytes {
            // Checked before the body is read, so that only staff can take up the slots.
            let (mut parts, body) = request.into_parts();
            Box::pin(Staff::<can::View>::from_request_parts(&mut parts, &self.app)).await?;
            request = Request::from_parts(parts, body);
            Some(self.uploads.try_acquire().map_err(|_| Error::overloaded())?)
        } else {
            None
        };
        if has_body {
            let read = buffer(std::mem::take(request.body_mut()), max_bytes);
            *request.body_mut() = timeout(time_limit, read)
                .await
                .map_err(|_| Code::REQUEST_TIMEOUT.error("the body did not arrive in time"))??;
        }
        if request.method().is_safe() {
            return timeout(time_limit, next.run(request)).await.map_err(|_| Error::timed_out());
        }
        // A detached handler has no connection, so the connection limit does not count it.
        if self.detached.count() >= self.app.config.http.max_connections.get() as usize {
            return Err(Error::overloaded());
        }
        let handler = self.detached.on_drop(Box::pin(next.run(request)));
        timeout(time_limit, handler).await.map_err(|_| Error::timed_out())
    }
}

/// The largest body and the timeout of a request. Anonymous callers cannot upload files.
pub(super) fn limits(app: &App, route: &str, caller: Option<&Caller>) -> (usize, Duration) {
    let settings = &app.config.http;
    match app.manifest.uploads.iter().find(|upload| upload.route == route) {
        Some(upload) if caller.and_then(Caller::user).is_some() => {
            (upload.max_bytes, Duration::from_millis(settings.upload_timeout_ms.get().into()))
        }
        _ => (settings.max_body_bytes, settings.timeout()),
    }
}

fn request_id(headers: &HeaderMap) -> HeaderValue {
    match header(headers, REQUEST_ID) {
        Some(id) if (1..=MAX_REQUEST_ID_BYTES).contains(&id.len()) => headers[REQUEST_ID].clone(),
        _ => client_sdk::new_command_id().to_string().try_into().expect("a UUID is ASCII"),
    }
}

async fn buffer(body: Body, limit: usize) -> Result<Body> {
    let too_large =
        || Code::from(pb::Code::TooLarge).error(format!("the body exceeds {limit} bytes"));
    if body.size_hint().lower() > limit as u64 {
        return Err(too_large());
    }
    let (mut chunks, mut bytes) = (body.into_data_stream(), Vec::new());
    while let Some(chunk) = chunks.next().await {
        bytes.extend_from_slice(&chunk.map_err(|error| Error::invalid("body", error))?);
        if bytes.len() > limit {
            return Err(too_large());
        }
    }
    Ok(bytes.into())
}
