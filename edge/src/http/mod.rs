//! The router and everything that routes have in common.

mod assets;
pub(crate) mod client;
pub(crate) mod client_address;
mod csv;
mod envelope;
mod extract;
mod gateway;
mod headers;
mod health;
mod idempotency;
mod openapi;
mod paging;
mod rate_limit;
mod telemetry;

use std::sync::Arc;

use axum::Router;
use axum::extract::DefaultBodyLimit;
use axum::http::Uri;
use axum::middleware::from_fn_with_state;
use utoipa_axum::router::OpenApiRouter;

pub(crate) use self::csv::{Cell, Csv};
pub(crate) use self::envelope::{Accepted, Created, Data, Empty, Tagged};
pub(crate) use self::extract::{Json, Path, Query, header};
pub(crate) use self::idempotency::{IdempotencyKey, mark_replayed};
pub(crate) use self::paging::{Page, Paging};
use crate::app::App;
use crate::error::{Code, Error, Result};
use crate::service;

pub(crate) type Routes = OpenApiRouter<App>;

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

pub(crate) fn router(app: &App) -> Result<Router> {
    let stored_responses = service::ALL
        .iter()
        .fold(Routes::new(), |all, service| all.merge((service.routes)()))
        .layer(from_fn_with_state(app.clone(), idempotency::replay));
    let (api, document) = service::ALL
        .iter()
        .fold(stored_responses, |all, service| all.merge((service.direct_routes)()))
        .merge(health::routes())
        .split_for_parts();
    let mut router = api
        .merge(openapi::routes(document))
        .merge(assets::routes())
        .fallback(async || Error::not_found("route"))
        .method_not_allowed_fallback(async || Code::METHOD_NOT_ALLOWED.error("method not allowed"))
        .layer((
            from_fn_with_state(Arc::new(gateway::Gateway::new(app)?), gateway::handle),
            // The gateway enforces the configured limit.
            DefaultBodyLimit::disable(),
        ));
    if let Some(cors) = headers::cors(&app.config.http.cors_origins)? {
        router = router.layer(cors);
    }
    Ok(router.with_state(app.clone()))
}
