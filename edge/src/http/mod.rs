//! The router and the middleware around every route.

mod account_limits;
mod assets;
mod caching;
pub(crate) mod client_address;
mod detach;
mod headers;
mod health;
mod history;
mod idempotency;
mod middleware;
mod openapi;
mod rate_limit;
pub(crate) mod readiness;
pub(crate) mod starting;
mod telemetry;
mod uploads;

use std::sync::Arc;

use axum::Router;
use axum::extract::DefaultBodyLimit;
use axum::http::Uri;
use axum::middleware::{from_fn, from_fn_with_state};
use base::error::{Code, Error, Result};

use crate::layers::{App, ServiceRoutes};

pub(crate) use self::detach::Detached;

/// Paths that are also served without the prefix `/api`.
const ALIASED: [&str; 4] = ["/v1/orgs", "/v1/operator", "/v1/catalog", "/v1/search"];

/// Rewrites an alias to its route. Middleware runs after routing, so the server calls this.
pub(crate) fn resolve_alias(uri: &mut Uri) {
    if ALIASED.iter().any(|prefix| uri.path().starts_with(prefix))
        && let Some(Ok(full)) = uri.path_and_query().map(|rest| format!("/api{rest}").parse())
    {
        *uri = full;
    }
}

pub(crate) fn router(app: &App, detached: Detached) -> Result<Router> {
    let ServiceRoutes { mut stored, mut direct } = app.routes();
    if app.shop.is_some() {
        let state: &identity::app::App = app;
        stored = stored.merge(identity::auth::stored_shop_routes().with_state(state.clone()));
        direct = direct.merge(identity::auth::shop_routes().with_state(state.clone()));
    }
    let (api, document) = stored
        .layer(from_fn_with_state(app.clone(), idempotency::replay))
        .merge(direct)
        .layer(from_fn_with_state(app.clone(), history::bind))
        .merge(health::routes())
        .split_for_parts();
    let mut router = api
        .merge(openapi::routes(document))
        .merge(assets::picker_routes())
        .merge(if app.shop.is_some() { assets::shop_routes() } else { Router::new() })
        .fallback(async || Error::not_found("route"))
        .method_not_allowed_fallback(async || Code::METHOD_NOT_ALLOWED.error("method not allowed"))
        .layer((
            from_fn_with_state(
                Arc::new(middleware::Gateway::new(app, detached)?),
                middleware::handle,
            ),
            // The gateway enforces the configured limit.
            DefaultBodyLimit::disable(),
        ));
    if let Some(cors) = headers::cors(&app.config.http.cors_origins)? {
        router = router.layer(cors);
    }
    Ok(router.layer(from_fn(headers::allow_any_origin)).with_state(app.clone()))
}
