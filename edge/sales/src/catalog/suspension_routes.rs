//! Routes that suspend an organisation, which takes its shows off sale in the same transaction.

use axum::extract::State;
use base::error::Result;
use base::http::{Data, Json, Path};
use base::validate;
use identity::auth::Admin;
use identity::orgs::{self, Org, suspension};
use serde::Deserialize;
use utoipa::ToSchema;
use utoipa_axum::routes;

use super::changes;
use crate::app::{App, Routes};

pub(super) fn routes() -> Routes {
    Routes::new().routes(routes!(suspend_org, lift_suspension))
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct SuspensionRequest {
    /// Shown to the organisation's staff.
    #[schema(min_length = 1, max_length = 500)]
    reason: String,
}

/// Suspend an organisation. Its sales stop, and sold tickets stay valid
#[utoipa::path(put, path = "/api/v1/admin/orgs/{id}/suspension", security(("token" = ["admin"])),
    responses((status = 200, body = Data<Org>)))]
async fn suspend_org(
    State(app): State<App>,
    Admin(admin): Admin,
    Path(id): Path<String>,
    Json(body): Json<SuspensionRequest>,
) -> Result<Data<Org>> {
    let reason = validate::line("reason", &body.reason, 1..=500)?;
    set(&app, &admin.id, &id, Some(&reason)).await
}

/// Lift an organisation's suspension
#[utoipa::path(delete, path = "/api/v1/admin/orgs/{id}/suspension",
    security(("token" = ["admin"])), responses((status = 200, body = Data<Org>)))]
async fn lift_suspension(
    State(app): State<App>,
    Admin(admin): Admin,
    Path(id): Path<String>,
) -> Result<Data<Org>> {
    set(&app, &admin.id, &id, None).await
}

async fn set(app: &App, admin: &str, id: &str, reason: Option<&str>) -> Result<Data<Org>> {
    let mut tx = app.store.begin().await?;
    // Other transactions lock the organisation, then shows, and the audit log last.
    orgs::lock(&mut tx, id).await?;
    changes::set_suspended(&mut tx, id, reason.is_some()).await?;
    let org = suspension::set(&mut tx, admin, id, reason).await?;
    tx.commit().await?;
    app.shows.invalidate();
    app.auth.credentials.reload().await?;
    Ok(org.into())
}
