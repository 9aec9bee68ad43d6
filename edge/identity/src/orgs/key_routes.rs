//! Routes for an organisation's API keys.

use axum::extract::State;
use base::error::{Code, Error, Result};
use base::http::{Created, Data, IdempotencyKey, Json, Path};
use base::store::created;
use serde::Deserialize;
use utoipa::ToSchema;
use utoipa_axum::routes;

use super::{Staff, can};
use crate::app::{App, Routes};
use crate::auth::api_keys::{self, ApiKey, NewApiKey, Scope};

/// Every process keeps all keys in memory, and each key has a rate limit of its own.
const MAX_KEYS: usize = 20;

pub(super) fn routes() -> Routes {
    Routes::new().routes(routes!(delete_org_key))
}

/// The response to a creation has the secret, and so must not be stored.
pub(super) fn create_route() -> Routes {
    Routes::new().routes(routes!(list_org_keys, create_org_key))
}

/// List the organisation's API keys
#[utoipa::path(get, path = "/api/v1/orgs/api-keys", security(("token" = ["staff:settings"])),
    responses((status = 200, body = Data<Vec<ApiKey>>)))]
async fn list_org_keys(
    State(app): State<App>,
    staff: Staff<can::Settings>,
) -> Result<Data<Vec<ApiKey>>> {
    Ok(api_keys::of_org(&app.store.reader, &staff.org.id).await?.into())
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct OrgKeyRequest {
    #[schema(min_length = 1, max_length = 100)]
    name: String,
    scope: Scope,
}

/// Create an API key that reaches only the organisation's trips and tickets
#[utoipa::path(post, path = "/api/v1/orgs/api-keys", security(("token" = ["staff:settings"])),
    responses((status = 201, body = Data<NewApiKey>)))]
async fn create_org_key(
    State(app): State<App>,
    staff: Staff<can::Settings>,
    retry_key: IdempotencyKey,
    Json(body): Json<OrgKeyRequest>,
) -> Result<Created<NewApiKey>> {
    let org = &staff.org.id;
    let mut tx = app.store.begin().await?;
    super::lock(&mut tx, org).await?;
    if api_keys::of_org(&mut *tx, org).await?.len() >= MAX_KEYS {
        let message = format!("an organisation can have {MAX_KEYS} API keys; revoke one first");
        return Err(Code::CONFLICT.error(message));
    }
    let key = api_keys::insert(&mut tx, staff.actor(), org, &body.name, body.scope).await?;
    if let Some(request) = retry_key.command_id(&staff.user.id) {
        created::REQUEST.scope(request.to_string(), created::once(&mut tx, org, &key.id)).await?;
    }
    tx.commit().await?;
    Ok(Created(key))
}

/// Revoke one of the organisation's API keys
#[utoipa::path(delete, path = "/api/v1/orgs/api-keys/{id}",
    security(("token" = ["staff:settings"])), responses((status = 200, body = Data<ApiKey>)))]
async fn delete_org_key(
    State(app): State<App>,
    staff: Staff<can::Settings>,
    Path(id): Path<String>,
) -> Result<Data<ApiKey>> {
    let own = api_keys::of_org(&app.store.reader, &staff.org.id).await?;
    if own.iter().all(|key| key.id != id) {
        return Err(Error::not_found("API key"));
    }
    let key = api_keys::delete(&app.store, staff.actor(), &id).await?;
    app.auth.credentials.reload().await?;
    Ok(key.into())
}
