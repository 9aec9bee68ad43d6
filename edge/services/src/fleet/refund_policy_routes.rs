//! Routes for the refund policies of organisations, events and schedules.

use axum::extract::State;
use base::error::Result;
use base::http::{Json, Path, Query};
use base::version::Version;
use identity::orgs::{Member, Staff, can};
use sales::catalog::events;
use sales::catalog::refund_policy::{self, RefundPolicy};
use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};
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

type Reply = axum::Json<AppliedRefundPolicy>;

/// The policy that applies. Its source and version are outside `data`, which is a valid request.
#[derive(Serialize, ToSchema)]
struct AppliedRefundPolicy {
    success: bool,
    data: RefundPolicy,
    meta: RefundPolicySource,
}

#[derive(Serialize, ToSchema)]
struct RefundPolicySource {
    /// Whether an event or a schedule has no policy of its own, and follows the organisation's
    /// default.
    inherited: bool,
    version: Version,
}

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
struct Condition {
    /// The `meta.version` that was edited. Any other fails with `VERSION_MISMATCH`.
    #[param(inline)]
    if_version: Option<Version>,
}

/// `owner` is the id of an event or a schedule. Without one, this is the organisation's default.
async fn read(app: &App, staff: &Member, owner: Option<&str>) -> Result<Reply> {
    let own = refund_policy::own(&app.store.reader, &staff.org.id, owner).await?;
    reply(app, staff, owner, own).await
}

async fn save(
    app: &App,
    staff: &Member,
    owner: Option<&str>,
    policy: Option<RefundPolicy>,
    condition: Condition,
) -> Result<Reply> {
    refund_policy::set(app, staff, owner, policy, condition.if_version).await?;
    reply(app, staff, owner, policy).await
}

async fn reply(
    app: &App,
    staff: &Member,
    owner: Option<&str>,
    own: Option<RefundPolicy>,
) -> Result<Reply> {
    let inherited = owner.is_some() && own.is_none();
    let policy = match inherited {
        true => refund_policy::own(&app.store.reader, &staff.org.id, None).await?,
        false => own,
    };
    let meta = RefundPolicySource { inherited, version: Version::of(&own) };
    Ok(axum::Json(AppliedRefundPolicy { success: true, data: policy.unwrap_or_default(), meta }))
}

/// Read the organisation's default refund policy
#[utoipa::path(get, path = "/api/v1/operator/refund-policy",
    security(("token" = ["staff:view"])), responses((status = 200, body = AppliedRefundPolicy)))]
async fn get_default_refund_policy(
    State(app): State<App>,
    staff: Staff<can::View>,
) -> Result<Reply> {
    read(&app, &staff, None).await
}

/// Set the organisation's default refund policy for new reservations
#[utoipa::path(put, path = "/api/v1/operator/refund-policy",
    params(Condition), security(("token" = ["staff:settings"])),
    responses((status = 200, body = AppliedRefundPolicy)))]
async fn set_default_refund_policy(
    State(app): State<App>,
    staff: Staff<can::Settings>,
    Query(condition): Query<Condition>,
    Json(policy): Json<RefundPolicy>,
) -> Result<Reply> {
    save(&app, &staff, None, Some(policy), condition).await
}

/// Read an event's refund policy
#[utoipa::path(get, path = "/api/v1/catalog/events/{slug}/refund-policy",
    security(("token" = ["staff:view"])),
    responses((status = 200, body = AppliedRefundPolicy)))]
async fn get_event_refund_policy(
    State(app): State<App>,
    staff: Staff<can::View>,
    Path(slug): Path<String>,
) -> Result<Reply> {
    let owner = events::of_org(&app.store, &staff.org.id, &slug).await?.id;
    read(&app, &staff, Some(&owner)).await
}

/// Set an event's refund policy for new reservations
#[utoipa::path(put, path = "/api/v1/catalog/events/{slug}/refund-policy",
    params(Condition), security(("token" = ["staff:pricing"])),
    responses((status = 200, body = AppliedRefundPolicy)))]
async fn set_event_refund_policy(
    State(app): State<App>,
    staff: Staff<can::Pricing>,
    Path(slug): Path<String>,
    Query(condition): Query<Condition>,
    Json(policy): Json<RefundPolicy>,
) -> Result<Reply> {
    let owner = events::of_org(&app.store, &staff.org.id, &slug).await?.id;
    save(&app, &staff, Some(&owner), Some(policy), condition).await
}

/// Make an event follow the organisation's default refund policy again
#[utoipa::path(delete, path = "/api/v1/catalog/events/{slug}/refund-policy",
    params(Condition), security(("token" = ["staff:pricing"])),
    responses((status = 200, body = AppliedRefundPolicy)))]
async fn remove_event_refund_policy(
    State(app): State<App>,
    staff: Staff<can::Pricing>,
    Path(slug): Path<String>,
    Query(condition): Query<Condition>,
) -> Result<Reply> {
    let owner = events::of_org(&app.store, &staff.org.id, &slug).await?.id;
    save(&app, &staff, Some(&owner), None, condition).await
}

/// Read a schedule's refund policy
#[utoipa::path(get, path = "/api/v1/operator/schedules/{id}/refund-policy",
    security(("token" = ["staff:view"])),
    responses((status = 200, body = AppliedRefundPolicy)))]
async fn get_schedule_refund_policy(
    State(app): State<App>,
    staff: Staff<can::View>,
    Path(id): Path<String>,
) -> Result<Reply> {
    let owner = schedules::get(&app.store.reader, &staff.org.id, &id).await?.id;
    read(&app, &staff, Some(&owner)).await
}

/// Set a schedule's refund policy for new reservations
#[utoipa::path(put, path = "/api/v1/operator/schedules/{id}/refund-policy",
    params(Condition), security(("token" = ["staff:pricing"])),
    responses((status = 200, body = AppliedRefundPolicy)))]
async fn set_schedule_refund_policy(
    State(app): State<App>,
    staff: Staff<can::Pricing>,
    Path(id): Path<String>,
    Query(condition): Query<Condition>,
    Json(policy): Json<RefundPolicy>,
) -> Result<Reply> {
    let owner = schedules::get(&app.store.reader, &staff.org.id, &id).await?.id;
    save(&app, &staff, Some(&owner), Some(policy), condition).await
}

/// Make a schedule follow the organisation's default refund policy again
#[utoipa::path(delete, path = "/api/v1/operator/schedules/{id}/refund-policy",
    params(Condition), security(("token" = ["staff:pricing"])),
    responses((status = 200, body = AppliedRefundPolicy)))]
async fn remove_schedule_refund_policy(
    State(app): State<App>,
    staff: Staff<can::Pricing>,
    Path(id): Path<String>,
    Query(condition): Query<Condition>,
) -> Result<Reply> {
    let owner = schedules::get(&app.store.reader, &staff.org.id, &id).await?.id;
    save(&app, &staff, Some(&owner), None, condition).await
}
