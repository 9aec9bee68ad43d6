//! Routes for an organisation's fraud policy and its review queue.

use axum::extract::State;
use base::error::{Code, Error, Result};
use base::http::{Data, Empty, Json, Page, Paging, Path, Query};
use base::store::Statement;
use base::time::Time;
use identity::accounts::users;
use identity::audit;
use identity::orgs::can;
use sales::admission::limits::BuyerLimits;
use sales::orders::bookings::Booking;
use sales::orders::{self, BookingView};
use sales::rules::{RuleOwner, Saved, Variable, VariableView};
use serde::{Deserialize, Serialize};
use serde_json::json;
use utoipa::{IntoParams, ToSchema};
use utoipa_axum::routes;

use super::checks::{self, Check, Status};
use super::facts::{Facts, VARIABLES};
use super::policy::{Policy, RiskRule};
use super::reviews;
use crate::app::{App, Routes};

type Owner = RuleOwner<can::Fraud>;

pub(super) fn routes() -> Routes {
    Routes::new()
        .routes(routes!(get_fraud_policy, save_fraud_policy))
        .routes(routes!(list_reviews))
        .routes(routes!(approve_review))
        .routes(routes!(reject_review))
}

#[derive(Serialize, ToSchema)]
#[schema(as = FraudPolicy)]
struct PolicyView {
    /// How often the policy was saved.
    version: i64,
    limits: BuyerLimits,
    rules: Vec<RiskRule>,
    /// What the rules can read.
    variables: Vec<VariableView>,
    /// Whether the edge also asks an external risk service.
    has_hook: bool,
    /// The limit that applies while `limits` has no `unpaid_tickets`.
    unpaid_places_per_trip: u32,
}

fn policy_view(app: &App, Saved { version, set }: Saved<Policy>) -> Data<PolicyView> {
    let Policy { limits, rules } = set;
    let has_hook = app.fraud.hook.is_some();
    let variables = VARIABLES.iter().map(Variable::view).collect();
    let unpaid_places_per_trip = app.config.fraud.unpaid_places_per_trip.get();
    PolicyView { version, limits, rules, variables, has_hook, unpaid_places_per_trip }.into()
}

/// Read the organisation's buyer limits and risk rules
#[utoipa::path(get, path = "/api/v1/operator/fraud", security(("token" = ["staff:fraud"])),
    responses((status = 200, body = Data<PolicyView>)))]
async fn get_fraud_policy(State(app): State<App>, owner: Owner) -> Result<Data<PolicyView>> {
    Ok(policy_view(&app, app.fraud.policies.read(owner.tenant()).await?))
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct SaveFraudPolicy {
    #[serde(default)]
    limits: BuyerLimits,
    /// The first rule that matches decides.
    #[serde(default)]
    rules: Vec<RiskRule>,
    /// Refuses the change if the saved policy has another version.
    if_version: Option<u32>,
}

/// Replace the organisation's buyer limits and risk rules
#[utoipa::path(put, path = "/api/v1/operator/fraud", security(("token" = ["staff:fraud"])),
    responses((status = 200, body = Data<PolicyView>)))]
async fn save_fraud_policy(
    State(app): State<App>,
    owner: Owner,
    Json(body): Json<SaveFraudPolicy>,
) -> Result<Data<PolicyView>> {
    let sets = &app.fraud.policies;
    let tenant = owner.tenant();
    let set = Policy { limits: body.limits, rules: body.rules };
    let (mut tx, version) = sets.stage(tenant, &set, body.if_version).await?;
    let details = json!({"version": version, "limits": set.limits, "rules": set.rules});
    audit::record(&mut tx, owner.actor(), "fraud.update", tenant, details).await?;
    sets.commit(tenant, tx).await?;
    Ok(policy_view(&app, Saved { version, set }))
}

#[derive(Serialize, ToSchema)]
#[schema(as = Review)]
struct ReviewView {
    id: String,
    order_id: String,
    status: Status,
    /// The rule or the risk service's answer that led to the status.
    reasons: Vec<String>,
    facts: Facts,
    buyer_name: String,
    buyer_email: Option<String>,
    /// The organisation's part of the order, or the new booking of an exchange.
    bookings: Vec<BookingView>,
    created_at: Time,
    /// When a pending review times out and the order is refunded.
    due_at: Time,
    decided_at: Option<Time>,
}

async fn review_view(app: &App, check: &Check) -> Result<ReviewView> {
    let first = check.booking(&app.store).await?;
    let mut order = orders::get(&app.store, first.order_id()).await?;
    let buyer = users::get(&app.store, order.user_id()).await?;
    let is_checked = |it: &Booking| first.exchange.is_none() || it.id == first.id;
    order.bookings.retain(|booking| booking.tenant_id == check.tenant_id && is_checked(booking));
    Ok(ReviewView {
        id: check.id.clone(),
        order_id: order.id().to_string(),
        status: check.status,
        reasons: check.reasons.clone(),
        facts: check.facts.clone(),
        buyer_name: buyer.full_name,
        buyer_email: buyer.email,
        bookings: order.views(app).await?,
        created_at: check.created_at,
        due_at: check.due_at,
        decided_at: check.decided_at,
    })
}

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
struct ReviewFilter {
    /// Without it, all orders that were not allowed at once.
    #[param(inline)]
    status: Option<Status>,
}

/// List screened orders: pending ones by deadline, others newest first
#[utoipa::path(get, path = "/api/v1/operator/reviews", security(("token" = ["staff:fraud"])),
    params(ReviewFilter, Paging), responses((status = 200, body = Page<ReviewView>)))]
async fn list_reviews(
    State(app): State<App>,
    owner: Owner,
    Query(ReviewFilter { status }): Query<ReviewFilter>,
    Query(paging): Query<Paging>,
) -> Result<Page<ReviewView>> {
    let source = match status {
        Some(_) => "risk_checks WHERE tenant_id = $1 AND status = $2",
        None => "risk_checks WHERE tenant_id = $1 AND status <> 'allowed'",
    };
    let order = if status == Some(Status::Pending) { "due_at, id" } else { "created_at DESC, id" };
    let bind =
        |statement: Statement| status.iter().fold(statement.bind(&owner.tenant()), Statement::bind);
    let page: Page<Check> = paging.select(&app.store, source, order, bind).await?;
    let mut views = Vec::new();
    for check in &page.data {
        views.push(review_view(&app, check).await?);
    }
    Ok(page.with(views))
}

/// Approve an order under review; the buyer gets the tickets
#[utoipa::path(post, path = "/api/v1/operator/reviews/{id}/approve",
    security(("token" = ["staff:fraud"])), responses((status = 200, body = Data<ReviewView>)))]
async fn approve_review(
    State(app): State<App>,
    owner: Owner,
    Path(id): Path<String>,
    Json(_body): Json<Empty>,
) -> Result<Data<ReviewView>> {
    decide(&app, &owner, &id, Status::Approved).await
}

/// Reject an order under review; its seats are freed and the buyer is refunded
#[utoipa::path(post, path = "/api/v1/operator/reviews/{id}/reject",
    security(("token" = ["staff:fraud"])), responses((status = 200, body = Data<ReviewView>)))]
async fn reject_review(
    State(app): State<App>,
    owner: Owner,
    Path(id): Path<String>,
    Json(_body): Json<Empty>,
) -> Result<Data<ReviewView>> {
    decide(&app, &owner, &id, Status::Rejected).await
}

/// Repeating a decision succeeds; contradicting one does not.
async fn decide(app: &App, owner: &Owner, id: &str, status: Status) -> Result<Data<ReviewView>> {
    let check = checks::get(&app.store, id).await?;
    if check.tenant_id != owner.tenant() {
        return Err(Error::not_found("review"));
    }
    reviews::close(app, &check, status, owner.actor()).await?;
    let check = checks::get(&app.store, id).await?;
    if check.status != status {
        let message = format!("the review is closed; its status is {}", check.status);
        return Err(Code::CONFLICT.error(message).detail("status", check.status.to_string()));
    }
    Ok(review_view(app, &check).await?.into())
}
