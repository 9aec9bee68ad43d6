//! Makes the upcoming trips of a schedule match it, and opens new days as they come into range.
//!
//! Every step can be repeated, so a run that is interrupted is simply run again.

use base::crash;
use base::error::{Error, Result};
use base::jobs::Payload as _;
use base::store::{Transaction, sql};
use base::time::Time;
use client_sdk::{OpenTrip, TripView, new_command_id, pb};
use identity::orgs;
use identity::orgs::plans::{self, Resource};
use jiff::ToSpan as _;
use sales::catalog::edit::overrides::{self, Aspect};
use sales::catalog::local::Day;
use sales::catalog::publish::{self, Origin};
use sales::catalog::shows::{Show, TripState};
use sales::catalog::sync;

use super::lines::{self, Line};
use super::schedules::{self, Schedule};
use super::template::{self, Template, Trips};
use super::withdrawal;
use crate::app::App;

/// Delays until the next run: after a success and after a refusal.
const INTERVAL_S: u32 = 3600;
const PROBLEM_RETRY_S: u32 = 300;

base::job!(
    /// The schedule's trips may differ from it.
    pub(super) ApplySchedule(String) = "apply_schedule"
);

pub(super) async fn enqueue(tx: &mut Transaction, org: &str, id: &str) -> Result<()> {
    let update = "UPDATE trip_schedules SET due_at = $2 WHERE id = $1";
    sql!(update, id, Time::now().plus_s(INTERVAL_S)).execute(&mut **tx).await?;
    ApplySchedule(id.to_owned()).job(org).unique().enqueue(tx).await
}

pub(super) async fn enqueue_due(app: App) -> Result<()> {
    let select =
        "SELECT tenant_id, id FROM trip_schedules WHERE due_at <= $1 ORDER BY due_at LIMIT 100";
    for (org, id) in sql!(select, Time::now()).all::<(String, String)>(&app.store.reader).await? {
        let mut tx = app.store.begin().await?;
        enqueue(&mut tx, &org, &id).await?;
        app.store.commit_jobs(tx).await?;
    }
    Ok(())
}

/// A failure is stored as the schedule's `problem`. Only a transient one fails the job.
pub(super) async fn run(app: App, ApplySchedule(id): ApplySchedule) -> Result<()> {
    crash::point("schedule_saved");
    let select = sql!("SELECT * FROM trip_schedules WHERE id = $1", id);
    let Some(schedule) = select.optional::<Schedule>(&app.store.reader).await? else {
        return Ok(());
    };
    let result = Box::pin(apply(&app, &schedule)).await;
    // A revision that was saved during this run gets a run of its own.
    let mut tx = app.store.begin().await?;
    let revision = schedule.revision;
    if let Err(error) = &result {
        let update =
            "UPDATE trip_schedules SET problem = $3, due_at = $4 WHERE id = $1 AND revision = $2";
        let due_at = Time::now().plus_s(PROBLEM_RETRY_S);
        sql!(update, id, revision, error.message, due_at).execute(&mut *tx).await?;
    } else if schedule.deleted == 1 {
        let delete = "DELETE FROM trip_schedules WHERE id = $1 AND revision = $2";
        if sql!(delete, id, revision).execute(&mut *tx).await? == 1 {
            sql!("DELETE FROM crew WHERE subject_id = $1", id).execute(&mut *tx).await?;
            sales::catalog::refund_policy::delete(&mut tx, &schedule.id).await?;
        }
    } else {
        let update = "UPDATE trip_schedules SET problem = NULL, applied_revision = $2,
            consent = '{}' WHERE id = $1 AND revision = $2";
        sql!(update, id, revision).execute(&mut *tx).await?;
    }
    tx.commit().await?;
    result.err().filter(is_transient).map_or(Ok(()), Err)
}

fn is_transient(error: &Error) -> bool {
    error.status() >= 500 || error.status() == 429 || error.is(pb::Code::VersionMismatch)
}

/// A trip that is refused does not hold up the others.
async fn apply(app: &App, schedule: &Schedule) -> Result<()> {
    let org = orgs::get(&app.store, &schedule.tenant_id).await?;
    let line = lines::get(&app.store.reader, &org.id, &schedule.route_id).await?;
    let template = Template::new(app, &org, schedule, &line).await?;
    // First, because it makes room within the plan.
    let mut problems = change_all(&template, Trips::Withdrawn).await?;
    problems.extend(open_missing(&template).await.err());
    problems.extend(change_all(&template, Trips::Running).await?);
    problems.into_iter().min_by_key(|error| !is_transient(error)).map_or(Ok(()), Err)
}

/// Returns the refusals.
async fn change_all(template: &Template<'_>, trips: Trips) -> Result<Vec<Error>> {
    let Template { app, schedule, .. } = *template;
    let current = "SELECT COUNT(*) FROM trip_schedules WHERE id = $1 AND revision = $2";
    let mut problems = Vec::new();
    for (day, show) in template.shows(trips).await? {
        if trips == Trips::Running && show.schedule_revision == Some(schedule.revision) {
            continue;
        }
        if sql!(current, schedule.id, schedule.revision).count(&app.store.reader).await? == 0 {
            break;
        }
        let change = async {
            template.find_overrides(day, &show).await?;
            match trips {
                Trips::Withdrawn => withdrawal::run(app, &show, &schedule.consent).await,
                Trips::Running => template.apply_if_free(day, &show, &[]).await,
            }
        };
        match Box::pin(change).await {
            Err(error) if template::is_gone(&error) => sync::run(app, &show.trip_id, None).await?,
            Err(mut error) if error.status() < 500 => {
                error.message = format!("the trip on {}: {}", day.0, error.message);
                problems.push(error);
            }
            result => result?,
        }
    }
    Ok(problems)
}

/// The days within the horizon that need a trip to be opened.
pub(super) fn missing_days(
    schedule: &Schedule,
    line: &Line,
    shows: &[(Day, Show)],
) -> Result<Vec<Day>> {
    let today = line.day_of(Time::now())?;
    let mut missing = Vec::new();
    for day in today.0.series(1.day()).take(schedule.definition.horizon_days as usize).map(Day) {
        // A trip that was deleted by hand stays away until the schedule is edited.
        let exists = shows.iter().any(|(own, show)| {
            *own == day
                && (show.trip_state != TripState::Removed
                    || show.schedule_revision.is_none_or(|own| own == schedule.revision))
        });
        if schedule.runs_on(day)
            && !exists
            && !line.departure(day, schedule.definition.departure)?.has_passed()
        {
            missing.push(day);
        }
    }
    Ok(missing)
}

async fn open_missing(template: &Template<'_>) -> Result<()> {
    let Template { app, org, schedule, line, ref bus, ref layout } = *template;
    let shows = schedules::recent_shows(&app.store, &schedule.id).await?;
    let days = missing_days(schedule, line, &shows)?;
    if days.is_empty() {
        return Ok(());
    }
    org.ensure_active()?;
    plans::check(app, org, Resource::Places, bus.capacity.into())?;
    let mut new = Vec::new();
    let mut left_over = Vec::new();
    for day in days {
        if let Some((_, deleted)) = shows.iter().find(|(own, _)| *own == day) {
            overrides::remove(&app.store, deleted, &Aspect::ALL).await?;
        }
        let trip = schedule.trip_id(org, day)?;
        match app.cluster.call(&trip, |client| client.trip(&trip, TripView::default())).await {
            Err(error) if error.is(pb::Code::TripNotFound) => new.push((day, trip)),
            Err(error) => return Err(error),
            Ok(found) if found.cancelled => {}
            // An interrupted run opened it, perhaps from an earlier revision.
            Ok(_) => left_over.push(trip),
        }
    }
    let terms = &schedule.definition;
    let offer = bus.offer(&app.config, &terms.currency, &terms.prices, terms.waiting_room)?;
    let offer = offer.time_zones(line.time_zones());
    let origin =
        Origin { schedule: Some((&schedule.id, 0)), route: Some(&line.id), ..Origin::default() };
    let open_all = async {
        let mut opened = Vec::new();
        for (day, trip) in &new {
            let mut open = OpenTrip::with_wire_layout(trip, layout.clone()).title(&line.name);
            // The default is derived from the trip's id, which a deleted trip may have used.
            open.id = Some(new_command_id());
            super::open_trip(app, open.stops(template.stops(*day)?)).await?;
            opened.push(trip.clone());
        }
        Ok(opened)
    };
    publish::all(app, &left_over, &offer, origin).await?;
    let opened = plans::with_trips(app, org, new.len(), Box::pin(open_all)).await?;
    // Fare classes are set by the update that follows.
    let revision = if terms.classes.is_empty() { schedule.revision } else { 0 };
    let schedule = Some((schedule.id.as_str(), revision));
    let origin = Origin { bus: Some(&bus.id), schedule, ..origin };
    publish::all(app, &opened, &offer, origin).await.map(drop)
}
