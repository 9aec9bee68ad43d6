//! The limits of an organisation's subscription plan.

use base::config::orgs::Plan;
use base::error::{Code, Error, Result};
use base::store::{sql, text_enum};
use base::time::Time;
use serde::{Deserialize, Serialize};
use sqlx::AnyExecutor;
use utoipa::ToSchema;

use super::Org;
use crate::app::App;

const PLAN_LIMIT_REACHED: Code = Code::new("PLAN_LIMIT_REACHED", 409);

#[derive(Clone, Copy, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Resource {
    Trips,
    Vehicles,
    Schedules,
    PriceRules,
    Staff,
}
text_enum!(Resource);

/// An organisation whose plan was removed from the configuration gets the default plan.
pub(super) fn of(app: &App, org: &Org) -> Result<Plan> {
    let orgs = &app.config.orgs;
    let plan = orgs.plans.get(&org.plan).or_else(|| orgs.plans.get(&orgs.default_plan));
    plan.copied().ok_or_else(|| Error::internal("the default plan does not exist"))
}

/// Fails unless the plan allows `total` of the resource.
pub fn check(app: &App, org: &Org, resource: Resource, total: i64) -> Result<()> {
    let plan = of(app, org)?;
    let (limit, noun) = match resource {
        Resource::Trips => (plan.trips, "trips"),
        Resource::Vehicles => (plan.vehicles, "vehicles"),
        Resource::Schedules => (plan.schedules, "schedules"),
        Resource::PriceRules => (plan.price_rules, "price rules"),
        Resource::Staff => (plan.staff, "staff members and open invitations"),
    };
    let Some(limit) = limit.filter(|&limit| total > limit.into()) else { return Ok(()) };
    let message = format!("the plan {} allows {limit} {noun}, and this needs {total}", org.plan);
    Err(PLAN_LIMIT_REACHED
        .error(message)
        .detail("resource", resource.to_string())
        .detail("limit", limit))
}

/// Fails unless the plan allows `count` more trips.
pub async fn check_trips(app: &App, org: &Org, count: usize) -> Result<()> {
    if count == 0 || of(app, org)?.trips.is_none() {
        return Ok(());
    }
    check(app, org, Resource::Trips, open_trips(app, org).await? + count as i64)
}

async fn open_trips(app: &App, org: &Org) -> Result<i64> {
    Ok(app.cluster.client.usage(&org.trip_prefix()).await?.trips.cast_signed())
}

/// Counts members and open invitations.
pub(super) async fn staff_places(db: impl AnyExecutor<'_>, org: &str) -> Result<i64> {
    let select = "SELECT (SELECT COUNT(*) FROM staff WHERE tenant_id = $1)
        + (SELECT COUNT(*) FROM invitations WHERE tenant_id = $1 AND expires_at > $2)";
    sql!(select, org, Time::now()).count(db).await
}

/// How much the organisation has of everything that plans limit.
#[derive(Serialize, ToSchema)]
#[schema(as = PlanUsage)]
pub(super) struct Used {
    trips: i64,
    vehicles: i64,
    schedules: i64,
    price_rules: usize,
    staff: i64,
}

pub(super) async fn used(app: &App, org: &Org) -> Result<Used> {
    Ok(Used {
        trips: open_trips(app, org).await?,
        vehicles: count(app, org, Resource::Vehicles).await?,
        schedules: count(app, org, Resource::Schedules).await?,
        price_rules: count(app, org, Resource::PriceRules).await? as usize,
        staff: staff_places(&app.store.reader, &org.id).await?,
    })
}

/// Asks the service that owns the resource.
async fn count(app: &App, org: &Org, resource: Resource) -> Result<i64> {
    let found = app.manifest.counts.iter().find(|(name, _)| *name == resource.to_string());
    let (_, count) = found.ok_or_else(|| Error::internal(format!("nothing counts {resource}")))?;
    count(&app.store, &org.id).await
}
