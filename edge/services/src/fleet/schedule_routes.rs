//! Routes for recurring schedules.

use std::time::{Duration, Instant};

use axum::extract::State;
use base::error::{Error, Result};
use base::http::{Created, Data, Empty, Json, Page, Paging, Path, Query};
use base::store::{Transaction, created, sql};
use base::time::Time;
use base::version::Version;
use base::{ids, validate};
use identity::audit;
use identity::orgs::plans::{self, Resource};
use identity::orgs::{self, Member, Staff, can};
use sales::catalog::local::{Day, TimeOfDay};
use sales::catalog::pricing::Price;
use sales::catalog::schedule_classes::{self, ScheduleClass};
use serde::{Deserialize, Serialize};
use serde_json::json;
use utoipa::{IntoParams, ToSchema};
use utoipa_axum::routes;

use super::crew::{self, CrewMember};
use super::endings::{Announcement, Endings, TimetablePlan};
use super::lines::{self, Line};
use super::overlaps::{Demand, Runs};
use super::schedules::{self, Definition, Schedule, Weekday};
use super::template::{Template, Trips};
use super::{buses, horizon, named_in, schedule_prices};
use crate::app::{App, Routes};

/// How long a request waits for the trips. The work goes on afterwards.
const WAIT: Duration = Duration::from_secs(10);
const POLL_INTERVAL: Duration = Duration::from_millis(25);
const MAX_EXCEPTIONS: usize = 1000;

pub(super) fn routes() -> Routes {
    Routes::new()
        .routes(routes!(list_schedules, create_schedule))
        .routes(routes!(get_schedule, update_schedule, delete_schedule))
        .routes(routes!(preview_schedule_update))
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
    /// Without the permission `pricing`: the present ones, or for a new schedule or route those of
    /// an upcoming trip of that route.
    prices: Vec<Price>,
    /// Fare classes of every trip. Without this field, they stay as they are. A change needs the
    /// permission `pricing`.
    #[schema(max_items = 8)]
    classes: Option<Vec<ScheduleClass>>,
    #[serde(default)]
    waiting_room: bool,
    #[serde(default)]
    crew: Vec<CrewMember>,
    /// Fails with `VEHICLE_BUSY` if the vehicle has another trip at the same time.
    /// False allows that.
    #[schema(default = true)]
    if_vehicle_free: Option<bool>,
    /// Cancels trips with bookings on days that no longer run, and ends bookings that do not fit.
    #[serde(default)]
    force: bool,
    /// The `plan_id` of a preview or refusal. `force` is refused if it would end other bookings.
    plan_id: Option<String>,
    /// A preview does not check it.
    if_version: Option<Version>,
}

impl ScheduleRequest {
    fn definition(
        &self,
        line: &Line,
        currency: &str,
        classes: &[ScheduleClass],
    ) -> Result<Definition> {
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
            classes: self.classes.as_deref().unwrap_or(classes).to_vec(),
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
    version: Version,
    /// Upcoming trips on sale.
    trips: i64,
    /// Whether the trips match the last edit.
    up_to_date: bool,
    /// It is deleted, but still has trips.
    deleted: bool,
    /// Why the last attempt to open or change its trips failed.
    problem: Option<String>,
    /// Only in the response to a save: another trip that needs the vehicle at the same time.
    #[serde(skip_serializing_if = "Option::is_none")]
    vehicle_conflict: Option<String>,
}

async fn view(app: &App, schedule: Schedule) -> Result<ScheduleView> {
    let db = &app.store.reader;
    let Schedule { id, tenant_id, route_id, bus_id, problem, .. } = &schedule;
    let count = "SELECT COUNT(*) FROM shows
        WHERE schedule_id = $1 AND starts_at > $2 AND trip_state = 'open'";
    let crew = crew::of(db, id).await?;
    Ok(ScheduleView {
        id: id.clone(),
        route_id: route_id.clone(),
        route: lines::get(db, tenant_id, route_id).await?.name,
        bus_id: bus_id.clone(),
        version: schedule.version(&crew),
        crew,
        trips: sql!(count, id, Time::now()).count(db).await?,
        up_to_date: schedule.applied_revision == schedule.revision,
        deleted: schedule.deleted == 1,
        problem: problem.clone(),
        vehicle_conflict: None,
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
    // `write` decides. This check keeps a stale request from being asked for consent first.
    old.version(&crew::of(&app.store.reader, &id).await?).require(body.if_version)?;
    Ok(save(&app, &staff, Some(old), body).await?.into())
}

/// Count the bookings that replacing a schedule would end (dry run)
#[utoipa::path(post, path = "/api/v1/operator/schedules/{id}/preview",
    security(("token" = ["staff:catalog"])), responses((status = 200, body = Data<TimetablePlan>)))]
async fn preview_schedule_update(
    State(app): State<App>,
    staff: Staff<can::Catalog>,
    Path(id): Path<String>,
    Json(body): Json<ScheduleRequest>,
) -> Result<Data<TimetablePlan>> {
    let old = schedules::get(&app.store.reader, &staff.org.id, &id).await?;
    let (schedule, line) = revise(&app, &staff, Some(old), &body).await?;
    let mut tx = app.store.begin().await?;
    check_vehicle(&mut tx, &schedule, &body).await?;
    tx.commit().await?;
    let template = Template::new(&app, &staff.org, &schedule, &line).await?;
    let mut endings = template.endings(Trips::Withdrawn).await?;
    endings.add(template.endings(Trips::Running).await?);
    Ok(announcement(&app, &staff, &schedule).record(&endings).await?.into())
}

/// Checks the request, and returns the next revision with its route.
async fn revise(
    app: &App,
    staff: &Member,
    old: Option<Schedule>,
    body: &ScheduleRequest,
) -> Result<(Schedule, Line)> {
    let db = &app.store.reader;
    let org = &staff.org;
    let line = named_in("route_id", lines::get(db, &org.id, &body.route_id).await)?;
    let bus = named_in("bus_id", buses::get(db, &org.id, &body.bus_id).await)?;
    let currency = old.as_ref().map_or(&org.currency, |old| &old.definition.currency);
    let classes = old.as_ref().map(|old| old.definition.classes.as_slice());
    let mut definition = body.definition(&line, currency, classes.unwrap_or_default())?;
    bus.offer(&app.config, &definition.currency, &definition.prices, false)?;
    let kept_classes = classes.unwrap_or_default();
    schedule_classes::check_zones(
        &definition.prices,
        &bus.zones,
        &definition.classes,
        kept_classes,
    )?;
    schedule_classes::check(
        &app.config,
        &definition.currency,
        &bus.zones,
        &mut definition.classes,
    )?;
    if old.is_some() && definition.currency != *currency {
        return Err(Error::invalid("currency", "cannot be changed"));
    }
    if old.as_ref().is_none_or(|old| old.bus_id != bus.id) {
        plans::check(app, org, Resource::Places, bus.capacity.into())?;
    }
    let mut schedule = Schedule {
        id: old.as_ref().map_or_else(ids::new, |old| old.id.clone()),
        tenant_id: org.id.clone(),
        route_id: line.id.clone(),
        bus_id: bus.id,
        definition,
        revision: old.as_ref().map_or(1, |old| old.revision + 1),
        applied_revision: 0,
        consent: Endings::default(),
        deleted: 0,
        problem: None,
    };
    schedule.definition.prices =
        schedule_prices::allowed(app, staff, old.as_ref(), &schedule, &bus.zones).await?;
    if let Some(old) = &old {
        schedule_prices::check_new_route(app, old, &schedule, &bus.zones).await?;
    }
    if old.as_ref().is_none_or(|old| old.route_id != line.id) {
        line.check_time_zones(org)?;
    }
    Ok((schedule, line))
}

/// Compares the next revision with the stored one, and refuses an overlap that it adds unless the
/// request allows that. Returns any overlap that the schedule will have.
async fn check_vehicle(
    tx: &mut Transaction,
    schedule: &Schedule,
    body: &ScheduleRequest,
) -> Result<Option<String>> {
    let org = &schedule.tenant_id;
    // The route may have been edited or deleted since the request read it.
    let line = named_in("route_id", lines::get(&mut **tx, org, &schedule.route_id).await)?;
    let new = Runs { schedule, line: &line };
    let conflict = Demand::of_schedule(new, None).conflict(tx).await?;
    if conflict.is_none() || body.if_vehicle_free == Some(false) {
        return Ok(conflict);
    }
    let select = sql!("SELECT * FROM trip_schedules WHERE id = $1", schedule.id);
    let mut stored = None;
    if let Some(old) = select.optional::<Schedule>(&mut **tx).await? {
        stored = Some((lines::get(&mut **tx, org, &old.route_id).await?, old));
    }
    let old = stored.as_ref().map(|(line, schedule)| Runs { schedule, line });
    Demand::of_schedule(new, old).ensure_free(tx).await?;
    Ok(conflict)
}

async fn save(
    app: &App,
    staff: &Member,
    old: Option<Schedule>,
    body: ScheduleRequest,
) -> Result<ScheduleView> {
    let (schedule, line) = revise(app, staff, old, &body).await?;
    let template = Template::new(app, &staff.org, &schedule, &line).await?;
    let consent = consent(&template, staff, body.force, body.plan_id.as_deref()).await?;
    let shows = schedules::recent_shows(&app.store, &schedule.id).await?;
    let added = horizon::missing_days(&schedule, &line, &shows)?.len();
    let withdrawn = template.shows(Trips::Withdrawn).await?.len();
    plans::check_trips(app, &staff.org, added.saturating_sub(withdrawn)).await?;
    let schedule = Schedule { consent, ..schedule };
    let vehicle_conflict = write(app, staff, &schedule, &body).await?;
    await_job(app, &schedule.id).await?;
    let saved = schedules::get(&app.store.reader, &staff.org.id, &schedule.id).await?;
    Ok(ScheduleView { vehicle_conflict, ..view(app, saved).await? })
}

/// Returns an overlap that the request has allowed, or that the schedule had before.
async fn write(
    app: &App,
    staff: &Member,
    new: &Schedule,
    body: &ScheduleRequest,
) -> Result<Option<String>> {
    let Schedule { id, tenant_id, route_id, bus_id, definition, revision, consent, .. } = new;
    let upsert = "INSERT INTO trip_schedules
            (id, tenant_id, route_id, bus_id, definition, revision, consent, due_at)
        VALUES ($1, $2, $3, $4, $5, $6, $7, 0) ON CONFLICT (id) DO UPDATE
        SET route_id = $3, bus_id = $4, definition = $5, revision = trip_schedules.revision + 1,
            consent = $7, deleted = 0, problem = NULL";
    let mut tx = app.store.begin().await?;
    orgs::lock(&mut tx, tenant_id).await?;
    // First, because a retry would conflict with the schedule that it has created.
    if *revision == 1 {
        created::once(&mut tx, tenant_id, id).await?;
    } else {
        let stored = schedules::get(&mut *tx, tenant_id, id).await?;
        stored.version(&crew::of(&mut *tx, id).await?).require(body.if_version)?;
    }
    // It may have been deleted before the lock was taken.
    named_in("bus_id", buses::get(&mut *tx, tenant_id, bus_id).await)?;
    let conflict = check_vehicle(&mut tx, new, body).await?;
    sql!(upsert, id, tenant_id, route_id, bus_id, definition, revision, consent)
        .execute(&mut *tx)
        .await?;
    if *revision == 1 {
        let count = sql!("SELECT COUNT(*) FROM trip_schedules WHERE tenant_id = $1", tenant_id);
        plans::check(app, &staff.org, Resource::Schedules, count.count(&mut *tx).await?)?;
    }
    crew::replace(&mut tx, tenant_id, id, &body.crew).await?;
    horizon::enqueue(&mut tx, tenant_id, id).await?;
    announcement(app, staff, new).delete(&mut tx).await?;
    let action = if *revision == 1 { "schedule.create" } else { "schedule.update" };
    let details = json!({
        "route_id": route_id, "bus_id": bus_id, "definition": definition, "force": body.force
    });
    audit::record(&mut tx, staff.actor(), action, id, details).await?;
    app.store.commit_jobs(tx).await?;
    Ok(conflict)
}

fn announcement<'a>(app: &'a App, staff: &'a Member, new: &Schedule) -> Announcement<'a> {
    let change = json!([new.id, new.route_id, new.bus_id, new.definition, new.deleted]);
    Announcement::new(&app.store, staff, &change)
}

/// What the job may end. Without `force` that is nothing, and a withdrawn trip must be empty.
async fn consent(
    template: &Template<'_>,
    staff: &Member,
    force: bool,
    plan_id: Option<&str>,
) -> Result<Endings> {
    let mut endings = template.endings(Trips::Withdrawn).await?;
    if !force && endings.is_empty() {
        return Ok(endings);
    }
    endings.add(template.endings(Trips::Running).await?);
    let announcement = announcement(template.app, staff, template.schedule);
    if !force {
        return Err(announcement.record(&endings).await?.into_refusal());
    }
    announcement.confirm(&endings, plan_id).await?;
    Ok(endings)
}

/// Polls, because another process may run the job.
async fn await_job(app: &App, id: &str) -> Result<()> {
    let pending = "SELECT COUNT(*) FROM trip_schedules
        WHERE id = $1 AND applied_revision <> revision AND problem IS NULL";
    let start = Instant::now();
    let limit = WAIT.min(app.config.http.timeout() / 2);
    while start.elapsed() < limit && sql!(pending, id).count(&app.store.reader).await? > 0 {
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    Ok(())
}

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
struct DeletionQuery {
    /// Cancels and refunds the upcoming trips that have bookings.
    force: Option<bool>,
    /// The `plan_id` of a preview or refusal. `force` is refused if it would end other bookings.
    plan_id: Option<String>,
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
    let line = lines::get(&app.store.reader, &staff.org.id, &old.route_id).await?;
    let deleted = Schedule { deleted: 1, ..old };
    let template = Template::new(&app, &staff.org, &deleted, &line).await?;
    let consent = consent(&template, &staff, force, query.plan_id.as_deref()).await?;
    let update = "UPDATE trip_schedules
        SET deleted = 1, consent = $2, revision = revision + 1, problem = NULL WHERE id = $1";
    let mut tx = app.store.begin().await?;
    orgs::lock(&mut tx, &staff.org.id).await?;
    sql!(update, id, consent).execute(&mut *tx).await?;
    horizon::enqueue(&mut tx, &staff.org.id, &id).await?;
    audit::record(&mut tx, staff.actor(), "schedule.delete", &id, json!({"force": force})).await?;
    app.store.commit_jobs(tx).await?;
    await_job(&app, &id).await?;
    Ok(Empty {}.into())
}
