//! The limits of an organisation's subscription plan.

use std::time::Duration;

use base::config::orgs::PlanLimits;
use base::error::{Code, Error, Result};
use base::store::{Executor, sql, text_enum};
use base::time::Time;
use client_sdk::ids::TripId;
use client_sdk::{TripView, pb};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::trip_claims::Claim;
use super::{Org, tenants};
use crate::app::App;

const PLAN_LIMIT_REACHED: Code = Code::new("PLAN_LIMIT_REACHED", 409);
const CLAIM_POLL_INTERVAL: Duration = Duration::from_millis(100);

#[derive(Clone, Copy, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Resource {
    Trips,
    /// Of one trip or vehicle.
    Places,
    Vehicles,
    Halls,
    Schedules,
    PriceRules,
    Staff,
}
text_enum!(Resource);

/// An organisation whose plan was removed from the configuration gets the default plan.
pub fn of(app: &App, org: &Org) -> Result<PlanLimits> {
    let orgs = &app.config.orgs;
    let plan = orgs.plans.get(&org.plan).or_else(|| orgs.plans.get(&orgs.default_plan));
    plan.copied().ok_or_else(|| Error::internal("the default plan does not exist"))
}

/// Fails unless the plan allows `total` of the resource.
pub fn check(app: &App, org: &Org, resource: Resource, total: i64) -> Result<()> {
    let plan = of(app, org)?;
    let (limit, noun) = match resource {
        Resource::Trips => (plan.trips, "trips"),
        Resource::Places => (plan.places, "places per trip"),
        Resource::Vehicles => (plan.vehicles, "vehicles"),
        Resource::Halls => (plan.halls, "halls"),
        Resource::Schedules => (plan.schedules, "schedules"),
        Resource::PriceRules => (plan.price_rules, "price rules"),
        Resource::Staff => (plan.staff, "staff members and open invitations"),
    };
    let Some(limit) = limit.filter(|&limit| total > limit.into()) else { return Ok(()) };
    // A layout is not expanded beyond the limit, so its size is unknown.
    let needed =
        if matches!(resource, Resource::Places) { "more".into() } else { total.to_string() };
    let message = format!("the plan {} allows {limit} {noun}, and this needs {needed}", org.plan);
    Err(PLAN_LIMIT_REACHED
        .error(message)
        .detail("resource", resource.to_string())
        .detail("limit", limit))
}

/// Fails unless the plan allows `count` more trips at present. [`with_trips`] keeps that room.
pub async fn check_trips(app: &App, org: &Org, count: usize) -> Result<()> {
    if count == 0 || of(app, org)?.trips.is_none() {
        return Ok(());
    }
    check(app, org, Resource::Trips, open_trips(app, org).await? + count as i64)
}

/// Runs `open`, which opens up to `count` trips, if the plan has room for them. The limit holds
/// across tasks and processes. Must not be nested or called inside a transaction.
pub async fn with_trips<T>(
    app: &App,
    org: &Org,
    count: usize,
    open: impl Future<Output = Result<T>>,
) -> Result<T> {
    let open = Box::pin(open);
    org.ensure_active()?;
    tenants::ensure_connected(app, org).await;
    if count == 0 || of(app, org)?.trips.is_none() {
        return open.await;
    }
    let claim = Claim::new(&app.store, &org.id, count as i64).await?;
    let admitted = async {
        wait_for_room(app, org, &claim, count as i64).await?;
        open.await
    };
    Box::pin(claim.during(admitted)).await
}

/// Like [`with_trips`]. A trip that exists needs no room, so a retry gets its first answer.
pub async fn with_trip<T>(
    app: &App,
    org: &Org,
    trip: &TripId,
    open: impl Future<Output = Result<T>>,
) -> Result<T> {
    let count = match app.cluster.call(trip, |client| client.trip(trip, TripView::default())).await
    {
        Ok(_) => 0,
        Err(error) if error.is(pb::Code::TripNotFound) => 1,
        Err(error) => return Err(error),
    };
    with_trips(app, org, count, open).await
}

/// Earlier claims may fail, or be partly in the cluster's count. If they decide the outcome, this
/// waits for them.
async fn wait_for_room(app: &App, org: &Org, claim: &Claim<'_>, count: i64) -> Result<()> {
    loop {
        // Read first, so that a claim that ends meanwhile is in one of the two numbers.
        let ahead = claim.trips_ahead().await?;
        let total = open_trips(app, org).await? + count;
        check(app, org, Resource::Trips, total)?;
        if check(app, org, Resource::Trips, total + ahead).is_ok() {
            return Ok(());
        }
        tokio::time::sleep(CLAIM_POLL_INTERVAL).await;
    }
}

/// Trips without the organisation's prefix may never be archived, so they count until they start.
async fn open_trips(app: &App, org: &Org) -> Result<i64> {
    let select = "SELECT COUNT(*) FROM shows WHERE tenant_id = $1 AND listed_until > $2
        AND trip_state IN ('open', 'unpriced') AND trip_id NOT LIKE 'org.%'";
    let unprefixed = sql!(select, org.id, Time::now()).count(&app.store.reader).await?;
    Ok(app.cluster.client.usage(&org.trip_prefix()).await?.trips.cast_signed() + unprefixed)
}

/// Counts members and open invitations.
pub(super) async fn staff_places(db: impl Executor, org: &str) -> Result<i64> {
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
    halls: i64,
    schedules: i64,
    price_rules: usize,
    staff: i64,
}

pub(super) async fn used(app: &App, org: &Org) -> Result<Used> {
    Ok(Used {
        trips: open_trips(app, org).await?,
        vehicles: count(app, org, Resource::Vehicles).await?,
        halls: count(app, org, Resource::Halls).await?,
        schedules: count(app, org, Resource::Schedules).await?,
        price_rules: count(app, org, Resource::PriceRules).await? as usize,
        staff: staff_places(&app.store.reader, &org.id).await?,
    })
}

async fn count(app: &App, org: &Org, resource: Resource) -> Result<i64> {
    count_named(app, org, &resource.to_string()).await
}

/// Asks the service that owns the resource.
pub(super) async fn count_named(app: &App, org: &Org, resource: &str) -> Result<i64> {
    if app.manifest.undeclared_data.is_some() {
        // Only the shop has such resources.
        return app.manifest.ensure_covers(&app.store).await.map(|()| 0);
    }
    let found = app.manifest.counts.iter().find(|(name, _)| *name == resource);
    let (_, count) = found.ok_or_else(|| Error::internal(format!("nothing counts {resource}")))?;
    count(&app.store, &org.id).await
}
