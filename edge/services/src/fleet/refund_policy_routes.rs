//! Routes for the refund policies of organisations, events and schedules.

use axum::extract::State;
use base::error::Result;
use base::http::{Data, Json, Path};
use identity::orgs::{Member, Staff, can};
use sales::catalog::events;
use sales::catalog::refund_policy::{self, RefundPolicy};
use serde::Serialize;
use utoipa::ToSchema;
use utoipa_axum::routes;

use super::schedules;
use crate::app::{App, Routes};

pub(super) fn routes() -> Routes {
    Routes::new()
        .routes(routes!(get_default_refund_policy, set_default_refund_policy))
        .routes(routes!(
            get_event_refund_policy,
            set_event_refund_policy,
            remove_event_refund_policy
        ))
        .routes(routes!(
            get_schedule_refund_policy,
            set_schedule_refund_policy,
            remove_schedule_refund_policy
        ))
}

/// Read the organisation's default refund policy
#[utoipa::path(get, path = "/api/v1/operator/refund-policy",
    security(("token" = ["staff:view"])), responses((status = 200, body = Data<RefundPolicy>)))]
async fn get_default_refund_policy(
    State(app): State<App>,
    staff: Staff<can::View>,
) -> Result<Data<RefundPolicy>> {
    Ok(refund_policy::default_of(&app.store, &staff.org.id).await?.into())
}

/// Set the organisation's default refund policy for new reservations
#[utoipa::path(put, path = "/api/v1/operator/refund-policy",
    security(("token" = ["staff:settings"])), responses((status = 200, body = Data<RefundPolicy>)))]
async fn set_default_refund_policy(
    State(app): State<App>,
    staff: Staff<can::Settings>,
    Json(policy): Json<RefundPolicy>,
) -> Result<Data<RefundPolicy>> {
    refund_policy::set(&app, &staff, None, Some(policy)).await?;
    Ok(policy.into())
}

/// The policy of an event or a schedule. Its source is outside `data`, which is a valid request.
#[derive(Serialize, ToSchema)]
struct AppliedRefundPolicy {
    success: bool,
    data: RefundPolicy,
    meta: RefundPolicySource,
}

#[derive(Serialize, ToSchema)]
struct RefundPolicySource {
    /// Whether it has no policy of its own, and follows the organisation's default.
    inherited: bool,
}

async fn applied(
    app: &App,
    staff: &Member,
    owner: &str,
) -> Result<axum::Json<AppliedRefundPolicy>> {
    let (data, inherited) = match refund_policy::own(&app.store, owner).await? {
        Some(policy) => (policy, false),
        None => (refund_policy::default_of(&app.store, &staff.org.id).await?, true),
    };
    let meta = RefundPolicySource { inherited };
    Ok(axum::Json(AppliedRefundPolicy { success: true, data, meta }))
}

/// Read an event's refund policy
#[utoipa::path(get, path = "/api/v1/catalog/events/{slug}/refund-policy",
    security(("token" = ["staff:view"])), responses((status = 200, body = AppliedRefundPolicy)))]
async fn get_event_refund_policy(
    State(app): State<App>,
    staff: Staff<can::View>,
    Path(slug): Path<String>,
) -> Result<axum::Json<AppliedRefundPolicy>> {
    let owner = events::of_org(&app.store, &staff.org.id, &slug).await?.id;
    applied(&app, &staff, &owner).await
}

/// Set an event's refund policy for new reservations
#[utoipa::path(put, path = "/api/v1/catalog/events/{slug}/refund-policy",
    security(("token" = ["staff:pricing"])), responses((status = 200, body = Data<RefundPolicy>)))]
async fn set_event_refund_policy(
    State(app): State<App>,
    staff: Staff<can::Pricing>,
    Path(slug): Path<String>,
    Json(policy): Json<RefundPolicy>,
) -> Result<Data<RefundPolicy>> {
    let owner = events::of_org(&app.store, &staff.org.id, &slug).await?.id;
    refund_policy::set(&app, &staff, Some(&owner), Some(policy)).await?;
    Ok(policy.into())
}

/// Make an event follow the organisation's default refund policy again
#[utoipa::path(delete, path = "/api/v1/catalog/events/{slug}/refund-policy",
    security(("token" = ["staff:pricing"])), responses((status = 200, body = Data<RefundPolicy>)))]
async fn remove_event_refund_policy(
    State(app): State<App>,
    staff: Staff<can::Pricing>,
    Path(slug): Path<String>,
) -> Result<Data<RefundPolicy>> {
    let owner = events::of_org(&app.store, &staff.org.id, &slug).await?.id;
    refund_policy::set(&app, &staff, Some(&owner), None).await?;
    Ok(refund_policy::default_of(&app.store, &staff.org.id).await?.into())
}

/// Read a schedule's refund policy
#[utoipa::path(get, path = "/api/v1/operator/schedules/{id}/refund-policy",
    security(("token" = ["staff:view"])), responses((status = 200, body = AppliedRefundPolicy)))]
async fn get_schedule_refund_policy(
    State(app): State<App>,
    staff: Staff<can::View>,
    Path(id): Path<String>,
) -> Result<axum::Json<AppliedRefundPolicy>> {
    let owner = schedules::get(&app.store.reader, &staff.org.id, &id).await?.id;
    applied(&app, &staff, &owner).await
}

/// Set a schedule's refund policy for new reservations
#[utoipa::path(put, path = "/api/v1/operator/schedules/{id}/refund-policy",
    security(("token" = ["staff:pricing"])), responses((status = 200, body = Data<RefundPolicy>)))]
async fn set_schedule_refund_policy(
    State(app): State<App>,
    staff: Staff<can::Pricing>,
    Path(id): Path<String>,
    Json(policy): Json<RefundPolicy>,
) -> Result<Data<RefundPolicy>> {
    let owner = schedules::get(&app.store.reader, &staff.org.id, &id).await?.id;
    refund_policy::set(&app, &staff, Some(&owner), Some(policy)).await?;
    Ok(policy.into())
}

/// Make a schedule follow the organisation's default refund policy again
#[utoipa::path(delete, path = "/api/v1/operator/schedules/{id}/refund-policy",
    security(("token" = ["staff:pricing"])), responses((status = 200, body = Data<RefundPolicy>)))]
async fn remove_schedule_refund_policy(
    State(app): State<App>,
    staff: Staff<can::Pricing>,
    Path(id): Path<String>,
) -> Result<Data<RefundPolicy>> {
    let owner = schedules::get(&app.store.reader, &staff.org.id, &id).await?.id;
    refund_policy::set(&app, &staff, Some(&owner), None).await?;
    Ok(refund_policy::default_of(&app.store, &staff.org.id).await?.into())
}
