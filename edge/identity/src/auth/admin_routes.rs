//! Routes for managing users and keys.

use axum::extract::State;
use base::error::{Code, Result};
use base::http::{Created, Data, Empty, Json, Page, Paging, Path, Query};
use base::tenant::PLATFORM;
use serde::Deserialize;
use serde_json::json;
use utoipa::{IntoParams, ToSchema};
use utoipa_axum::routes;

use super::api_keys::{self, ApiKey, NewApiKey, Scope};
use super::{Admin, sessions, signing};
use crate::accounts::users::{self, Role, User};
use crate::app::{App, Routes};
use crate::audit::{self, Actor};

pub(super) fn routes() -> Routes {
    Routes::new()
        .routes(routes!(list_users))
        .routes(routes!(set_role))
        .routes(routes!(revoke_sessions))
        .routes(routes!(list_api_keys, create_api_key))
        .routes(routes!(delete_api_key))
        .routes(routes!(rotate_signing_key))
}

#[derive(Deserialize, IntoParams)]
struct UserFilter {
    /// Only accounts with this address.
    email: Option<String>,
}

/// List users
#[utoipa::path(get, path = "/api/v1/admin/users", security(("token" = ["admin"])),
    params(UserFilter, Paging), responses((status = 200, body = Page<User>)))]
async fn list_users(
    State(app): State<App>,
    _: Admin,
    Query(filter): Query<UserFilter>,
    Query(paging): Query<Paging>,
) -> Result<Page<User>> {
    users::list(&app.store, filter.email.as_deref(), paging).await
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct RoleRequest {
    role: Role,
}

/// Change a user's role and revoke their sessions
#[utoipa::path(put, path = "/api/v1/admin/users/{id}/role", security(("token" = ["admin"])),
    responses((status = 200, body = Data<User>)))]
async fn set_role(
    State(app): State<App>,
    Admin(admin): Admin,
    Path(id): Path<String>,
    Json(body): Json<RoleRequest>,
) -> Result<Data<User>> {
    if admin.id == id {
        return Err(Code::CONFLICT.error("admins cannot change their own role"));
    }
    let mut tx = app.store.begin().await?;
    let user = users::set_role(&mut tx, &id, body.role).await?;
    sessions::revoke_all(&id).execute(&mut *tx).await?;
    let actor = Actor::user(PLATFORM, &admin.id);
    audit::record(&mut tx, actor, "user.change_role", &id, json!({"role": body.role})).await?;
    tx.commit().await?;
    app.auth.credentials.reload().await?;
    Ok(user.decrypt(&app.store)?.into())
}

/// Revoke a user's sessions
#[utoipa::path(delete, path = "/api/v1/admin/users/{id}/sessions", security(("token" = ["admin"])),
    responses((status = 200, body = Data<Empty>)))]
async fn revoke_sessions(
    State(app): State<App>,
    Admin(admin): Admin,
    Path(id): Path<String>,
) -> Result<Data<Empty>> {
    let user = users::get(&app.store, &id).await?;
    let mut tx = app.store.begin().await?;
    sessions::revoke_all(&user.id).execute(&mut *tx).await?;
    let actor = Actor::user(PLATFORM, &admin.id);
    audit::record(&mut tx, actor, "user.revoke_sessions", &id, json!({})).await?;
    tx.commit().await?;
    app.auth.credentials.reload().await?;
    Ok(Empty {}.into())
}

/// List API keys
#[utoipa::path(get, path = "/api/v1/admin/api-keys", security(("token" = ["admin"])),
    responses((status = 200, body = Data<Vec<ApiKey>>)))]
async fn list_api_keys(State(app): State<App>, _: Admin) -> Result<Data<Vec<ApiKey>>> {
    Ok(api_keys::list(&app.store).await?.into())
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct ApiKeyRequest {
    #[schema(min_length = 1, max_length = 100)]
    name: String,
    scope: Scope,
}

/// Create an API key
#[utoipa::path(post, path = "/api/v1/admin/api-keys", security(("token" = ["admin"])),
    responses((status = 201, body = Data<NewApiKey>)))]
async fn create_api_key(
    State(app): State<App>,
    Admin(admin): Admin,
    Json(body): Json<ApiKeyRequest>,
) -> Result<Created<NewApiKey>> {
    api_keys::create(&app.store, Actor::user(PLATFORM, &admin.id), &body.name, body.scope)
        .await
        .map(Created)
}

/// Revoke an API key
#[utoipa::path(delete, path = "/api/v1/admin/api-keys/{id}", security(("token" = ["admin"])),
    responses((status = 200, body = Data<ApiKey>)))]
async fn delete_api_key(
    State(app): State<App>,
    Admin(admin): Admin,
    Path(id): Path<String>,
) -> Result<Data<ApiKey>> {
    let key = api_keys::delete(&app.store, Actor::user(PLATFORM, &admin.id), &id).await?;
    app.auth.credentials.reload().await?;
    Ok(key.into())
}

/// Sign new tokens with a new key
#[utoipa::path(post, path = "/api/v1/admin/signing-keys/rotate", security(("token" = ["admin"])),
    responses((status = 200, body = Data<Empty>)))]
async fn rotate_signing_key(State(app): State<App>, Admin(admin): Admin) -> Result<Data<Empty>> {
    signing::rotate(&app.store, &app.config, Actor::user(PLATFORM, &admin.id)).await?;
    app.auth.credentials.reload().await?;
    Ok(Empty {}.into())
}
