//! The middleware around every route: authentication, limits, common headers, logs and metrics.

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::{Duration, Instant};

use axum::body::{Body, Bytes, HttpBody as _};
use axum::extract::{ConnectInfo, MatchedPath, Request, State};
use axum::http::header::USER_AGENT;
use axum::http::{HeaderMap, HeaderValue};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use base::error::{Code, Error, Result};
use base::http::{Cause, header};
use base::spans;
use client_sdk::pb;
use futures::StreamExt as _;
use identity::audit::Origin;
use identity::auth::Caller;
use tokio::time::timeout;
use tracing::Instrument as _;

use super::account_limits::AccountLimits;
use super::caching::AnonymousRead;
use super::client_address::Proxies;
use super::detach::Detached;
use super::headers::{REQUEST_ID, SecurityHeaders};
use super::rate_limit::RateLimits;
use super::telemetry::RequestMetrics;
use super::uploads::Uploads;
use crate::layers::App;
use crate::shop;

const MAX_REQUEST_ID_BYTES: usize = 128;

pub(super) struct Gateway {
    app: App,
    proxies: Proxies,
    rate_limits: RateLimits,
    account_limits: AccountLimits,
    uploads: Uploads,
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
    let id = request_id(request.headers());
    let method = request.method().clone();
    let matched = request.extensions().get::<MatchedPath>().cloned();
    let route = matched.as_ref().map_or("unmatched", MatchedPath::as_str);
    let span = spans::request(&request, route, &id);
    let anonymous_read = AnonymousRead::of(route, &request);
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
    if let Some(read) = anonymous_read {
        read.allow_storing(&mut response);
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
            proxies: Proxies::new(app.config.http.trusted_proxies.as_deref())?,
            rate_limits: RateLimits::new(&app.config.rate_limits, app.manifest.browse.clone()),
            account_limits: AccountLimits::new(&app.config.rate_limits),
            uploads: Uploads::default(),
            detached,
            security: SecurityHeaders::new(&app.config),
            metrics: RequestMetrics::new(),
        })
    }

    async fn run(
        &self,
        peer: IpAddr,
        route: &str,
        request: Request,
        next: Next,
    ) -> Result<Response> {
        if request.uri().path_and_query().is_some_and(|url| url.as_str().contains("%00")) {
            return Err(Error::invalid("url", "must not contain NUL characters"));
        }
        let app = &self.app;
        let settings = &self.app.config.http;
        let (mut parts, body) = request.into_parts();
        let address = self.proxies.client_address(peer, &parts.headers);
        if route.starts_with("/api/") || route.starts_with("/v1/") {
            let caller = app.auth.identify(&parts.headers).await;
            let picker = route.starts_with("/api/v1/picker/");
            let token = picker.then(|| gateway::picker::token_id(app, &parts.headers)).flatten();
            self.rate_limits.check(&parts.method, route, &caller, token, address)?;
            parts.extensions.insert(caller);
        }
        let is_read = parts.method.is_safe();
        let (slot, max_bytes, time_limit) =
            match app.manifest.uploads.iter().find(|upload| !is_read && upload.route == route) {
                Some(upload) => (
                    Some(Box::pin(self.uploads.admit(app, upload, &mut parts)).await?),
                    upload.max_bytes,
                    Duration::from_millis(settings.upload_timeout_ms.get().into()),
                ),
                None => (None, settings.max_body_bytes, settings.timeout()),
            };
        let body = timeout(time_limit, buffer(body, max_bytes))
            .await
            .map_err(|_| Code::REQUEST_TIMEOUT.error("the body did not arrive in time"))??;
        if let Some(Caller::User(user)) = parts.extensions.get::<Caller>()
            && user.order.is_some()
        {
            let user = user.clone();
            let checked = shop::check_link(&app.store, &user, route, &mut parts, &body);
            if let Err(refusal) = checked.await {
                // Public routes still answer, and all others return the refusal.
                parts.extensions.insert(Caller::Anonymous(refusal));
            }
        }
        let user_agent = parts.headers.get(USER_AGENT).cloned();
        let origin = Origin { address, user_agent, vault: app.store.vault.clone() };
        if is_read {
            let handler = origin.scope(next.run(Request::from_parts(parts, body.into())));
            return timeout(time_limit, handler).await.map_err(|_| Error::timed_out());
        }
        // A detached handler has no connection, so the connection limit does not count it.
        if self.detached.count() >= settings.max_connections.get() as usize {
            return Err(Error::overloaded());
        }
        let attempt = self.account_limits.check(route, &parts, &body, address).await?;
        let handler = Box::pin(origin.scope(async move {
            let response = next.run(Request::from_parts(parts, body.into())).await;
            if let Some(attempt) = attempt.filter(|_| !response.status().is_client_error()) {
                attempt.refund();
            }
            drop(slot);
            response
        }));
        timeout(time_limit, self.detached.on_drop(handler)).await.map_err(|_| Error::timed_out())
    }
}

fn request_id(headers: &HeaderMap) -> HeaderValue {
    match header(headers, REQUEST_ID) {
        Some(id) if (1..=MAX_REQUEST_ID_BYTES).contains(&id.len()) => headers[REQUEST_ID].clone(),
        _ => client_sdk::new_command_id().to_string().try_into().expect("a UUID is ASCII"),
    }
}

async fn buffer(body: Body, limit: usize) -> Result<Bytes> {
    let too_large =
        || Code::from(pb::Code::TooLarge).error(format!("the body exceeds {limit} bytes"));
    if body.size_hint().lower() > limit as u64 {
        return Err(too_large());
    }
    let mut chunks = body.into_data_stream();
    let mut bytes = Vec::new();
    while let Some(chunk) = chunks.next().await {
        bytes.extend_from_slice(&chunk.map_err(|error| Error::invalid("body", error))?);
        if bytes.len() > limit {
            return Err(too_large());
        }
    }
    Ok(bytes.into())
}
