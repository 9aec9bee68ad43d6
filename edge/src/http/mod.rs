//! The router and everything that routes have in common.

mod assets;
pub(crate) mod client;
pub(crate) mod client_address;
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
use axum::middleware::from_fn_with_state;
use utoipa_axum::router::OpenApiRouter;

pub(crate) use self::envelope::{Accepted, Created, Data, Empty, Tagged};
pub(crate) use self::extract::{Json, Path, Query, header};
pub(crate) use self::idempotency::{IdempotencyKey, mark_replayed};
pub(crate) use self::paging::{Page, Paging};
use crate::app::App;
use crate::error::{Code, Error, Result};
use crate::{auth, catalog, checkout, inventory, notifications, payments, sinks, waiting_room};

pub(crate) type Routes = OpenApiRouter<App>;

pub(crate) fn router(app: &App) -> Result<Router> {
    let stored_responses = catalog::routes()
        .merge(checkout::routes())
        .merge(waiting_room::routes())
        .layer(from_fn_with_state(app.clone(), idempotency::replay));
    let (api, document) = stored_responses
        .merge(checkout::self_replaying_routes())
        .merge(inventory::routes())
        .merge(auth::routes())
        .merge(payments::webhook::routes())
        .merge(notifications::log::routes())
        .merge(sinks::routes())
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
