//! Routes that export and erase a user's data.

use axum::extract::State;
use base::error::{Code, Result};
use base::http::{Accepted, Data, Empty, Json, Path};
use serde::Deserialize;
use utoipa::ToSchema;
use utoipa_axum::routes;

use super::erase;
use super::export::{self, Export};
use super::rewrite::{self, EncryptionStatus};
use crate::accounts::users::{self, Role};
use crate::app::{App, Routes};
use crate::auth::{Admin, SignedIn};

pub(super) fn routes() -> Routes {
    Routes::new()
        .routes(routes!(export_own_data))
        .routes(routes!(erase_own_data))
        .routes(routes!(export_user_data))
        .routes(routes!(erase_user_data))
        .routes(routes!(get_encryption_status))
}

/// Export the user's data
#[utoipa::path(get, path = "/api/v1/auth/me/export", security(("token" = [])),
    responses((status = 200, body = Data<Export>)))]
async fn export_own_data(State(app): State<App>, SignedIn(user): SignedIn) -> Result<Data<Export>> {
    Ok(export::run(&app, &user, &user.id).await?.into())
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct EraseRequest {
    /// Not needed for an OIDC account.
    #[serde(default)]
    password: String,
}

/// Delete the account and erase the user's data
#[utoipa::path(post, path = "/api/v1/auth/me/erase", security(("token" = [])),
    responses((status = 202, body = Data<Empty>)))]
async fn erase_own_data(
    State(app): State<App>,
    SignedIn(user): SignedIn,
    Json(body): Json<EraseRequest>,
) -> Result<Accepted> {
    users::get(&app.store, &user.id).await?.check_password(body.password).await?;
    erase_unless_admin(&app, &user.id, &user.id).await
}

/// Export a user's data
#[utoipa::path(get, path = "/api/v1/admin/users/{id}/export", security(("token" = ["admin"])),
    responses((status = 200, body = Data<Export>)))]
async fn export_user_data(
    State(app): State<App>,
    Admin(admin): Admin,
    Path(id): Path<String>,
) -> Result<Data<Export>> {
    Ok(export::run(&app, &admin, &id).await?.into())
}

/// Delete a user's account and erase their data
#[utoipa::path(post, path = "/api/v1/admin/users/{id}/erase", security(("token" = ["admin"])),
    responses((status = 202, body = Data<Empty>)))]
async fn erase_user_data(
    State(app): State<App>,
    Admin(admin): Admin,
    Path(id): Path<String>,
    Json(_body): Json<Empty>,
) -> Result<Accepted> {
    erase_unless_admin(&app, &admin.id, &id).await
}

/// Admins cannot change their own role, so one of them always remains.
async fn erase_unless_admin(app: &App, requester: &str, id: &str) -> Result<Accepted> {
    if users::get(&app.store, id).await?.role == Role::Admin {
        return Err(Code::CONFLICT.error("an admin cannot be erased; change the role first"));
    }
    erase::start(app, requester, id).await.map(|()| Accepted)
}

/// Read the progress of a key rotation
#[utoipa::path(get, path = "/api/v1/admin/encryption", security(("token" = ["admin"])),
    responses((status = 200, body = Data<EncryptionStatus>)))]
async fn get_encryption_status(State(app): State<App>, _: Admin) -> Result<Data<EncryptionStatus>> {
    Ok(rewrite::status(&app).await?.into())
}
