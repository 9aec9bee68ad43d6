//! Routes for the refund policies of events and schedules.

use axum::extract::State;
use base::error::{Error, Result};
use base::http::{Data, Json, Path};
use identity::orgs::{Member, Staff, can};
use sales::catalog::events;
use sales::catalog::refund_policy::{self, RefundPolicy};
use utoipa_axum::routes;

use super::schedules;
use crate::app::{App, Routes};

pub(super) fn routes() -> Routes {
    Routes::new()
        .routes(routes!(get_event_refund_policy, set_event_refund_policy))
        .routes(routes!(get_schedule_refund_policy, set_schedule_refund_policy))
}

async fn event_id(app: &App, staff: &Member, slug: &str) -> Result<String> {
    let event = events::by_slug(&app.store, slug).await?;
    if event.tenant_id == staff.org.id { Ok(event.id) } else { Err(Error::not_found("event")) }
}

/// Read an event's refund policy
#[utoipa::path(get, path = "/api/v1/catalog/events/{slug}/refund-policy",
    security(("token" = ["staff:view"])), responses((status = 200, body = Data<RefundPolicy>)))]
async fn get_event_refund_policy(
    State(app): State<App>,
    staff: Staff<can::View>,
    Path(slug): Path<String>,
) -> Result<Data<RefundPolicy>> {
    let owner = event_id(&app, &staff, &slug).await?;
    Ok(refund_policy::get(&app.store, &owner).await?.into())
}

/// Set an event's refund policy for new reservations
#[utoipa::path(put, path = "/api/v1/catalog/events/{slug}/refund-policy",
    security(("token" = ["staff:catalog"])), responses((status = 200, body = Data<RefundPolicy>)))]
async fn set_event_refund_policy(
    State(app): State<App>,
    staff: Staff<can::Catalog>,
    Path(slug): Path<String>,
    Json(policy): Json<RefundPolicy>,
) -> Result<Data<RefundPolicy>> {
    let owner = event_id(&app, &staff, &slug).await?;
    refund_policy::set(&app, &staff, &owner, policy).await?;
    Ok(policy.into())
}

/// Read a schedule's refund policy
#[utoipa::path(get, path = "/api/v1/operator/schedules/{id}/refund-policy",
    security(("token" = ["staff:view"])), responses((status = 200, body = Data<RefundPolicy>)))]
async fn get_schedule_refund_policy(
    State(app): State<App>,
    staff: Staff<can::View>,
    Path(id): Path<String>,
) -> Result<Data<RefundPolicy>> {
    let owner = schedules::get(&app.store.reader, &staff.org.id, &id).await?.id;
    Ok(refund_policy::get(&app.store, &owner).await?.into())
}

/// Set a schedule's refund policy for new reservations
#[utoipa::path(put, path = "/api/v1/operator/schedules/{id}/refund-policy",
    security(("token" = ["staff:catalog"])), responses((status = 200, body = Data<RefundPolicy>)))]
async fn set_schedule_refund_policy(
    State(app): State<App>,
    staff: Staff<can::Catalog>,
    Path(id): Path<String>,
    Json(policy): Json<RefundPolicy>,
) -> Result<Data<RefundPolicy>> {
    let owner = schedules::get(&app.store.reader, &staff.org.id, &id).await?.id;
    refund_policy::set(&app, &staff, &owner, policy).await?;
    Ok(policy.into())
}
