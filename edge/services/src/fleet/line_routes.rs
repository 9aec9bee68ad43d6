//! The API of transport routes.

use std::collections::HashMap;

use axum::extract::State;
use base::error::{Code, Result};
use base::http::{Created, Data, Json, Page, Paging, Path, Query};
use base::ids;
use base::store::{Executor, created, sql};
use base::version::{Version, Versioned};
use identity::audit;
use identity::orgs::{self, Member, Org, Staff, can};
use sales::catalog::fare_tables;
use sales::pricing::{RenamedStops, StopName};
use serde_json::json;
use utoipa_axum::routes;

use super::endings::{Announcement, Endings, TimetablePlan};
use super::lines::{Line, RouteRequest, get};
use super::overlaps::Demand;
use super::schedules::Schedule;
use super::template::{Template, Trips};
use super::{fares, horizon};
use crate::app::{App, Routes};

const MAX_LINES: i64 = 10_000;

pub(super) fn routes() -> Routes {
    Routes::new()
        .routes(routes!(list_routes, create_route))
        .routes(routes!(get_route, update_route, delete_route))
        .routes(routes!(preview_route_update))
}

/// List routes by name
#[utoipa::path(get, path = "/api/v1/operator/routes", security(("token" = ["staff:view"])),
    params(Paging), responses((status = 200, body = Page<Versioned<Line>>)))]
async fn list_routes(
    State(app): State<App>,
    staff: Staff<can::View>,
    Query(paging): Query<Paging>,
) -> Result<Page<Versioned<Line>>> {
    let source = "routes WHERE tenant_id = $1";
    let page = paging.select(&app.store, source, "name, id", |it| it.bind(&staff.org.id)).await?;
    Ok(page.map(Versioned::new))
}

/// Add a route
#[utoipa::path(post, path = "/api/v1/operator/routes", security(("token" = ["staff:catalog"])),
    responses((status = 201, body = Data<Versioned<Line>>)))]
async fn create_route(
    State(app): State<App>,
    staff: Staff<can::Catalog>,
    Json(body): Json<RouteRequest>,
) -> Result<Created<Versioned<Line>>> {
    let line = body.into_line(&app, ids::new(), &staff.org, &[])?;
    let org = &staff.org.id;
    let insert = "INSERT INTO routes (id, tenant_id, name, stops, default_time_zone)
        VALUES ($1, $2, $3, $4, $5)";
    let mut tx = app.store.begin().await?;
    created::once(&mut tx, org, &line.id).await?;
    let count = sql!("SELECT COUNT(*) FROM routes WHERE tenant_id = $1", org);
    if count.count(&mut *tx).await? >= MAX_LINES {
        return Err(Code::CONFLICT.error(format!("an organisation has at most {MAX_LINES} routes")));
    }
    sql!(insert, line.id, org, line.name, line.stops, line.default_time_zone)
        .execute(&mut *tx)
        .await?;
    let details = json!({"name": line.name});
    audit::record(&mut tx, staff.actor(), "route.create", &line.id, details).await?;
    tx.commit().await?;
    Ok(Created(Versioned::new(line)))
}

/// Read a route
#[utoipa::path(get, path = "/api/v1/operator/routes/{id}", security(("token" = ["staff:view"])),
    responses((status = 200, body = Data<Versioned<Line>>)))]
async fn get_route(
    State(app): State<App>,
    staff: Staff<can::View>,
    Path(id): Path<String>,
) -> Result<Data<Versioned<Line>>> {
    Ok(Versioned::new(get(&app.store.reader, &staff.org.id, &id).await?).into())
}

/// Replace a route. The upcoming trips of its schedules follow
#[utoipa::path(put, path = "/api/v1/operator/routes/{id}", security(("token" = ["staff:catalog"])),
    responses((status = 200, body = Data<Versioned<Line>>)))]
async fn update_route(
    State(app): State<App>,
    staff: Staff<can::Catalog>,
    Path(id): Path<String>,
    Json(body): Json<RouteRequest>,
) -> Result<Data<Versioned<Line>>> {
    let old = get(&app.store.reader, &staff.org.id, &id).await?;
    // `replace` decides. This check keeps a stale request from being asked for consent first.
    Version::of(&old).require(body.if_version)?;
    Ok(Versioned::new(replace(&app, &staff, old, body).await?).into())
}

async fn replace(app: &App, staff: &Member, old: Line, body: RouteRequest) -> Result<Line> {
    let org = &staff.org;
    let old_stops = old.stop_names();
    let force = body.force;
    let if_version = body.if_version;
    let plan_id = body.plan_id.clone();
    let allows_overlap = body.if_vehicle_free == Some(false);
    let line = body.into_line(app, old.id, org, &old.stops)?;
    let announcement = Announcement::new(&app.store, staff, &json!(line));
    let mut consents = HashMap::new();
    if force {
        let (all, by_schedule) = endings(app, org, &line).await?;
        announcement.confirm(&all, plan_id.as_deref()).await?;
        consents = by_schedule;
    }
    let new_stops = line.stop_names();
    let [before, after] = [&old_stops, &new_stops]
        .map(|stops| Vec::from_iter(stops.iter().map(|(id, name)| StopName { scope: id, name })));
    let renamed_stops = RenamedStops::between(app, &org.id, &before, &after).await?;
    let update = "UPDATE routes SET name = $2, stops = $3, default_time_zone = $4 WHERE id = $1";
    let revise = "UPDATE trip_schedules SET revision = revision + 1, problem = NULL, consent = $2
        WHERE id = $1";
    let mut tx = app.store.begin().await?;
    orgs::lock(&mut tx, &org.id).await?;
    let before = get(&mut *tx, &org.id, &line.id).await?;
    Version::of(&before).require(if_version)?;
    sql!(update, line.id, line.name, line.stops, line.default_time_zone).execute(&mut *tx).await?;
    fares::follow_route(&mut tx, &org.id, &line).await?;
    renamed_stops.save(&mut tx, &org.id).await?;
    for Schedule { id, mut consent, .. } in schedules_of(&mut *tx, &line).await? {
        consent.add(consents.remove(&id).unwrap_or_default());
        sql!(revise, id, consent).execute(&mut *tx).await?;
        horizon::enqueue(&mut tx, &org.id, &id).await?;
    }
    if !allows_overlap {
        for schedule in schedules_of(&mut *tx, &line).await? {
            Demand::of_route(&schedule, &line, &before).ensure_free(&mut tx).await?;
        }
    }
    announcement.delete(&mut tx).await?;
    let details = json!({"name": line.name, "force": force});
    audit::record(&mut tx, staff.actor(), "route.update", &line.id, details).await?;
    app.store.commit_jobs(tx).await?;
    fare_tables::invalidate(app, &line.id).await;
    Ok(line)
}

async fn schedules_of(db: impl Executor, line: &Line) -> Result<Vec<Schedule>> {
    sql!("SELECT * FROM trip_schedules WHERE route_id = $1 AND deleted = 0", line.id).all(db).await
}

/// What this version of the route would end: in all, and by schedule.
async fn endings(app: &App, org: &Org, line: &Line) -> Result<(Endings, HashMap<String, Endings>)> {
    let mut all = Endings::default();
    let mut by_schedule = HashMap::new();
    for schedule in schedules_of(&app.store.reader, line).await? {
        let own = Template::new(app, org, &schedule, line).await?.endings(Trips::Running).await?;
        all.add(own.clone());
        by_schedule.insert(schedule.id, own);
    }
    Ok((all, by_schedule))
}

/// Count the bookings that replacing a route would end (dry run)
#[utoipa::path(post, path = "/api/v1/operator/routes/{id}/preview",
    security(("token" = ["staff:catalog"])), responses((status = 200, body = Data<TimetablePlan>)))]
async fn preview_route_update(
    State(app): State<App>,
    staff: Staff<can::Catalog>,
    Path(id): Path<String>,
    Json(body): Json<RouteRequest>,
) -> Result<Data<TimetablePlan>> {
    let old = get(&app.store.reader, &staff.org.id, &id).await?;
    let line = body.into_line(&app, id, &staff.org, &old.stops)?;
    let (all, _) = endings(&app, &staff.org, &line).await?;
    Ok(Announcement::new(&app.store, &staff, &json!(line)).record(&all).await?.into())
}

/// Delete a route that has no schedule. Its trips stay on sale
#[utoipa::path(delete, path = "/api/v1/operator/routes/{id}",
    security(("token" = ["staff:catalog"])), responses((status = 200, body = Data<Versioned<Line>>)))]
async fn delete_route(
    State(app): State<App>,
    staff: Staff<can::Catalog>,
    Path(id): Path<String>,
) -> Result<Data<Versioned<Line>>> {
    let mut tx = app.store.begin().await?;
    orgs::lock(&mut tx, &staff.org.id).await?;
    let line = get(&mut *tx, &staff.org.id, &id).await?;
    let schedules = sql!("SELECT COUNT(*) FROM trip_schedules WHERE route_id = $1", id);
    if schedules.count(&mut *tx).await? > 0 {
        return Err(Code::CONFLICT.error("a schedule uses this route; delete it first"));
    }
    sql!("DELETE FROM routes WHERE id = $1", id).execute(&mut *tx).await?;
    fare_tables::delete(&mut tx, &id).await?;
    audit::record(&mut tx, staff.actor(), "route.delete", &id, json!({"name": line.name})).await?;
    tx.commit().await?;
    Ok(Versioned::new(line).into())
}
