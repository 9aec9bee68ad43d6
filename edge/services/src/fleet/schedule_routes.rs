//! Routes for recurring schedules.

use std::time::Duration;

use axum::extract::State;
use base::error::{Code, Error, Result};
use base::http::{Created, Data, Empty, Json, Page, Paging, Path, Query};
use base::store::sql;
use base::time::Time;
use base::{ids, validate};
use client_sdk::pb;
use identity::audit;
use identity::orgs::plans::{self, Resource};
use identity::orgs::{self, Member, Staff, can};
use sales::catalog::local::{Day, TimeOfDay};
use sales::catalog::pricing::Price;
use serde::{Deserialize, Serialize};
use serde_json::json;
use utoipa::{IntoParams, ToSchema};
use utoipa_axum::routes;

use super::crew::{self, CrewMember};
use super::lines::{self, Line};
use super::schedules::{self, Definition, Schedule, Weekday};
use super::{buses, horizon, named_in};
use crate::app::{App, Routes};

/// How long a request waits for the trips. The work goes on afterwards.
const WAIT: Duration = Duration::from_secs(10);
/// The background task takes over if the request's own run has not begun by then.
const HANDOVER_S: u32 = 3;
const MAX_EXCEPTIONS: usize = 1000;

pub(super) fn routes() -> Routes {
    Routes::new().routes(routes!(list_schedules, create_schedule)).routes(routes!(
        get_schedule,
        update_schedule,
        delete_schedule
    ))
}

/// Dates and the time are local to the route's first stop.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct ScheduleRequest {
    route_id: String,
    bus_id: String,
    departure: TimeOfDay,
    /// The default is every day.
    weekdays: Option<Vec<Weekday>>,
    /// The default is today.
    first_day: Option<Day>,
    last_day: Option<Day>,
    #[serde(default)]
    except: Vec<Day>,
    #[schema(minimum = 1, maximum = 366, default = 30)]
    horizon_days: Option<u32>,
    /// The default is the organisation's. It cannot be changed.
    currency: Option<String>,
    prices: Vec<Price>,
    #[serde(default)]
    waiting_room: bool,
    #[serde(default)]
    crew: Vec<CrewMember>,
    /// Cancels trips with bookings on days that no longer run, and ends bookings that do not fit.
    #[serde(default)]
    force: bool,
}

impl ScheduleRequest {
    fn definition(&self, line: &Line, currency: &str) -> Result<Definition> {
        let mut weekdays = self.weekdays.clone().unwrap_or_else(|| Weekday::ALL.into());
        weekdays.sort_unstable();
        weekdays.dedup();
        if weekdays.is_empty() {
            return Err(Error::invalid("weekdays", "choose at least one day"));
        }
        let first_day = self.first_day.unwrap_or(line.day_of(Time::now())?);
        if self.last_day.is_some_and(|last| last < first_day) {
            return Err(Error::invalid("last_day", "must not be before the first day"));
        }
        if self.except.len() > MAX_EXCEPTIONS {
            return Err(Error::invalid("except", format!("has at most {MAX_EXCEPTIONS} dates")));
        }
        Ok(Definition {
            departure: self.departure,
            weekdays,
            first_day,
            last_day: self.last_day,
            except: self.except.clone(),
            horizon_days: validate::number(
                "horizon_days",
                self.horizon_days.unwrap_or(30),
                1..=366,
            )?,
            currency: self.currency.as_deref().unwrap_or(currency).to_ascii_uppercase(),
            prices: self.prices.clone(),
            waiting_room: self.waiting_room,
        })
    }
}

#[derive(Serialize, ToSchema)]
#[schema(as = Schedule)]
struct ScheduleView {
    id: String,
    route_id: String,
    route: String,
    bus_id: String,
    #[serde(flatten)]
    definition: Definition,
    crew: Vec<CrewMember>,
    /// Upcoming trips on sale.
    trips: i64,
    /// Whether the trips match the last edit.
    up_to_date: bool,
    /// It is deleted, but still has trips.
    deleted: bool,
    /// Why the last attempt to open or change its trips failed.
    problem: Option<String>,
}

async fn view(app: &App, schedule: Schedule) -> Result<ScheduleView> {
    let (db, Schedule { id, tenant_id, route_id, bus_id, problem, .. }) =
        (&app.store.reader, &schedule);
    let count = "SELECT COUNT(*) FROM shows
        WHERE schedule_id = $1 AND starts_at > $2 AND trip_state = 'open'";
    Ok(ScheduleView {
        id: id.clone(),
        route_id: route_id.clone(),
        route: lines::get(db, tenant_id, route_id).await?.name,
        bus_id: bus_id.clone(),
        crew: crew::of(&app.store, id).await?,
        trips: sql!(count, id, Time::now()).count(db).await?,
        up_to_date: schedule.applied_revision == schedule.revision,
        deleted: schedule.deleted == 1,
        problem: problem.clone(),
        definition: schedule.definition,
    })
}

/// List schedules, oldest first
#[utoipa::path(get, path = "/api/v1/operator/schedules", security(("token" = ["staff:view"])),
    params(Paging), responses((status = 200, body = Page<ScheduleView>)))]
async fn list_schedules(
    State(app): State<App>,
    staff: Staff<can::View>,
    Query(paging): Query<Paging>,
) -> Result<Page<ScheduleView>> {
    let source = "trip_schedules WHERE tenant_id = $1";
    let mut page: Page<Schedule> =
        paging.select(&app.store, source, "id", |statement| statement.bind(&staff.org.id)).await?;
    let mut views = Vec::new();
    for schedule in std::mem::take(&mut page.data) {
        views.push(view(&app, schedule).await?);
    }
    Ok(page.with(views))
}

/// Add a schedule and put its trips on sale
#[utoipa::path(post, path = "/api/v1/operator/schedules", security(("token" = ["staff:catalog"])),
    responses((status = 201, body = Data<ScheduleView>)))]
async fn create_schedule(
    State(app): State<App>,
    staff: Staff<can::Catalog>,
    Json(body): Json<ScheduleRequest>,
) -> Result<Created<ScheduleView>> {
    save(&app, &staff, None, body).await.map(Created)
}

/// Read a schedule
#[utoipa::path(get, path = "/api/v1/operator/schedules/{id}", security(("token" = ["staff:view"])),
    responses((status = 200, body = Data<ScheduleView>)))]
async fn get_schedule(
    State(app): State<App>,
    staff: Staff<can::View>,
    Path(id): Path<String>,
) -> Result<Data<ScheduleView>> {
    Ok(view(&app, schedules::get(&app.store.reader, &staff.org.id, &id).await?).await?.into())
}

/// Replace a schedule. Its upcoming trips follow, and their passengers are notified
#[utoipa::path(put, path = "/api/v1/operator/schedules/{id}",
    security(("token" = ["staff:catalog"])), responses((status = 200, body = Data<ScheduleView>)))]
async fn update_schedule(
    State(app): State<App>,
    staff: Staff<can::Catalog>,
    Path(id): Path<String>,
    Json(body): Json<ScheduleRequest>,
) -> Result<Data<ScheduleView>> {
    let old = schedules::get(&app.store.reader, &staff.org.id, &id).await?;
    Ok(save(&app, &staff, Some(old), body).await?.into())
}

async fn save(
    app: &App,
    staff: &Member,
    old: Option<Schedule>,
    body: ScheduleRequest,
) -> Result<ScheduleView> {
    let (db, org) = (&app.store.reader, &staff.org);
    let line = named_in("route_id", lines::get(db, &org.id, &body.route_id).await)?;
    let bus = named_in("bus_id", buses::get(db, &org.id, &body.bus_id).await)?;
    let currency = old.as_ref().map_or(&org.currency, |old| &old.definition.currency);
    let definition = body.definition(&line, currency)?;
    bus.offer(&definition.currency, &definition.prices, false)?;
    if old.is_some() && definition.currency != *currency {
        return Err(Error::invalid("currency", "cannot be changed"));
    }
    let schedule = Schedule {
        id: old.as_ref().map_or_else(ids::new, |old| old.id.clone()),
        tenant_id: org.id.clone(),
        route_id: line.id.clone(),
        bus_id: bus.id,
        definition,
        revision: old.as_ref().map_or(1, |old| old.revision + 1),
        applied_revision: 0,
        forced: body.force.into(),
        deleted: 0,
        problem: None,
    };
    let shows = schedules::recent_shows(&app.store, &schedule.id).await?;
    let added = horizon::missing_days(&schedule, &line, &shows)?.len();
    let withdrawn = check_withdrawals(app, &schedule).await?;
    plans::check_trips(app, org, added.saturating_sub(withdrawn)).await?;
    write(app, staff, &schedule, &body.crew).await?;
    run_now(app, &schedule.id).await;
    view(app, schedules::get(db, &org.id, &schedule.id).await?).await
}

async fn write(app: &App, staff: &Member, new: &Schedule, crew: &[CrewMember]) -> Result<()> {
    let Schedule { id, tenant_id, route_id, bus_id, definition, revision, forced, .. } = new;
    let upsert = "INSERT INTO trip_schedules
            (id, tenant_id, route_id, bus_id, definition, revision, forced, due_at)
        VALUES ($1, $2, $3, $4, $5, $6, $7, $8) ON CONFLICT (id) DO UPDATE
        SET route_id = $3, bus_id = $4, definition = $5, revision = trip_schedules.revision + 1,
            forced = $7, due_at = $8, deleted = 0";
    let due_at = Time::now().plus_s(HANDOVER_S);
    let mut tx = app.store.begin().await?;
    orgs::lock(&mut tx, tenant_id).await?;
    // Either may have been deleted before the lock was taken.
    named_in("route_id", lines::get(&mut *tx, tenant_id, route_id).await)?;
    named_in("bus_id", buses::get(&mut *tx, tenant_id, bus_id).await)?;
    sql!(upsert, id, tenant_id, route_id, bus_id, definition, revision, forced, due_at)
        .execute(&mut *tx)
        .await?;
    if *revision == 1 {
        let count = sql!("SELECT COUNT(*) FROM trip_schedules WHERE tenant_id = $1", tenant_id);
        plans::check(app, &staff.org, Resource::Schedules, count.count(&mut *tx).await?)?;
    }
    crew::replace(&mut tx, tenant_id, id, crew).await?;
    let action = if *revision == 1 { "schedule.create" } else { "schedule.update" };
    let details = json!({
        "route_id": route_id, "bus_id": bus_id, "definition": definition, "force": *forced == 1
    });
    audit::record(&mut tx, staff.actor(), action, id, details).await?;
    Ok(tx.commit().await?)
}

/// Counts the trips on days that no longer run. Unless forced, fails if they have bookings.
async fn check_withdrawals(app: &App, schedule: &Schedule) -> Result<usize> {
    let count = "SELECT COUNT(*) FROM bookings WHERE show_id = $1
        AND (status IN ('confirming', 'review', 'confirmed')
            OR status IN ('reserved', 'paying') AND expires_at > $2)";
    let (mut trips, mut bookings) = (0, 0);
    for (day, show) in schedules::recent_shows(&app.store, &schedule.id).await? {
        if horizon::is_upcoming(&show) && !schedule.runs_on(day) {
            trips += 1;
            bookings += sql!(count, show.id, Time::now()).count(&app.store.reader).await?;
        }
    }
    if bookings > 0 && schedule.forced == 0 {
        let message = format!("this cancels trips that have bookings: {bookings} in all");
        return Err(Code::from(pb::Code::BookingsAffected)
            .error(message)
            .detail("bookings", bookings));
    }
    Ok(trips)
}

/// A task of its own releases the lease even if the client disconnects.
async fn run_now(app: &App, id: &str) {
    let task = tokio::spawn(horizon::run(app.clone(), id.to_owned()));
    if let Ok(Ok(Err(error))) = tokio::time::timeout(WAIT, task).await {
        tracing::warn!(schedule = id, %error, "cannot run the schedule; will retry");
    }
}

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
struct DeletionQuery {
    /// Cancels and refunds the upcoming trips that have bookings.
    force: Option<bool>,
}

/// Delete a schedule and its upcoming trips
#[utoipa::path(delete, path = "/api/v1/operator/schedules/{id}", params(DeletionQuery),
    security(("token" = ["staff:catalog"])), responses((status = 200, body = Data<Empty>)))]
async fn delete_schedule(
    State(app): State<App>,
    staff: Staff<can::Catalog>,
    Path(id): Path<String>,
    Query(query): Query<DeletionQuery>,
) -> Result<Data<Empty>> {
    let force = query.force.unwrap_or(false);
    let old = schedules::get(&app.store.reader, &staff.org.id, &id).await?;
    check_withdrawals(&app, &Schedule { deleted: 1, forced: force.into(), ..old }).await?;
    let update = "UPDATE trip_schedules
        SET deleted = 1, forced = $2, revision = revision + 1, due_at = $3 WHERE id = $1";
    let mut tx = app.store.begin().await?;
    sql!(update, id, u32::from(force), Time::now().plus_s(HANDOVER_S)).execute(&mut *tx).await?;
    audit::record(&mut tx, staff.actor(), "schedule.delete", &id, json!({"force": force})).await?;
    tx.commit().await?;
    run_now(&app, &id).await;
    Ok(Empty {}.into())
}
