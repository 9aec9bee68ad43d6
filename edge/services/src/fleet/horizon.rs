//! Makes the upcoming trips of a schedule match it, and opens new days as they come into range.
//!
//! Every step can be repeated, so a run that is interrupted is simply run again.

use std::time::Duration;

use base::error::{Error, Result};
use base::store::sql;
use base::time::Time;
use client_sdk::{DeleteTrip, OpenTrip, UpdateTrip, pb};
use identity::orgs::{self, Org, plans};
use jiff::ToSpan as _;
use sales::catalog::local::Day;
use sales::catalog::publish::{self, Origin};
use sales::catalog::shows::{Offer, Show, TripState};
use sales::catalog::{edit, sync};
use tokio::time::timeout;

use super::buses;
use super::lines::{self, Line};
use super::schedules::{self, Schedule};
use crate::app::App;

const RUN_TIMEOUT: Duration = Duration::from_secs(50);
const LEASE_S: u32 = 60;
/// Delays until the next run: after a success, a refusal and an outage.
const INTERVAL_S: u32 = 3600;
const PROBLEM_RETRY_S: u32 = 300;
const OUTAGE_RETRY_S: u32 = 5;

pub(super) async fn run_due(app: App) -> Result<()> {
    let select = "SELECT id FROM trip_schedules WHERE due_at <= $1 AND leased_until < $1
        ORDER BY due_at LIMIT 100";
    for (id,) in sql!(select, Time::now()).all::<(String,)>(&app.store.reader).await? {
        run(app.clone(), id).await?;
    }
    Ok(())
}

/// Does nothing while another task runs the schedule. A failure is stored as its `problem`.
pub(super) async fn run(app: App, id: String) -> Result<()> {
    let lease = "UPDATE trip_schedules SET leased_until = $3 WHERE id = $1 AND leased_until < $2
        RETURNING *";
    let now = Time::now();
    let lease = sql!(lease, id, now, now.plus_s(LEASE_S));
    let Some(schedule) = lease.optional::<Schedule>(&app.store.writer).await? else {
        return Ok(());
    };
    let work = async { Run::new(&app, &schedule).await?.all().await };
    let result = timeout(RUN_TIMEOUT, Box::pin(work)).await;
    let error = result.unwrap_or_else(|_| Err(Error::timed_out())).err();
    let (delay_s, applied) = match &error {
        None => (INTERVAL_S, schedule.revision),
        Some(error) if error.status() < 500 => (PROBLEM_RETRY_S, schedule.applied_revision),
        Some(error) => {
            tracing::warn!(schedule = id, %error, "cannot update the schedule's trips; will retry");
            (OUTAGE_RETRY_S, schedule.applied_revision)
        }
    };
    let mut tx = app.store.begin().await?;
    if error.is_none() && schedule.deleted == 1 {
        sql!("DELETE FROM crew WHERE subject_id = $1", id).execute(&mut *tx).await?;
        sql!("DELETE FROM trip_schedules WHERE id = $1", id).execute(&mut *tx).await?;
    } else {
        // A revision that was saved during this run stays due.
        let release = "UPDATE trip_schedules SET leased_until = 0, problem = $2,
                applied_revision = $3, due_at = CASE WHEN revision = $4 THEN $5 ELSE due_at END
            WHERE id = $1";
        let (problem, due_at) = (error.map(|error| error.message), Time::now().plus_s(delay_s));
        sql!(release, id, problem, applied, schedule.revision, due_at).execute(&mut *tx).await?;
    }
    Ok(tx.commit().await?)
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

/// Whether the schedule may still change this trip.
pub(super) fn is_upcoming(show: &Show) -> bool {
    matches!(show.trip_state, TripState::Open | TripState::Unpriced) && !show.has_departed(0)
}

struct Run<'a> {
    app: &'a App,
    schedule: &'a Schedule,
    org: Org,
    line: Line,
    layout: pb::Layout,
    offer: Offer,
}

impl<'a> Run<'a> {
    async fn new(app: &'a App, schedule: &'a Schedule) -> Result<Self> {
        let (db, org, terms) = (&app.store.reader, &schedule.tenant_id, &schedule.definition);
        let line = lines::get(db, org, &schedule.route_id).await?;
        let bus = buses::get(db, org, &schedule.bus_id).await?;
        let offer = bus.offer(&terms.currency, &terms.prices, terms.waiting_room)?;
        let (offer, layout) = (offer.time_zones(line.time_zones()), bus.wire_layout().await?);
        Ok(Self { app, schedule, org: orgs::get(&app.store, org).await?, line, layout, offer })
    }

    /// A trip that is refused does not hold up the others.
    async fn all(&self) -> Result<()> {
        let Self { app, schedule, .. } = *self;
        let mut problems = Vec::new();
        let mut note = |day: Option<Day>, result: Result<()>| match result {
            Err(mut error) if error.status() < 500 => {
                if let Some(day) = day {
                    error.message = format!("the trip on {}: {}", day.0, error.message);
                }
                problems.push(error);
                Ok(())
            }
            result => result,
        };
        let shows = schedules::recent_shows(&app.store, &schedule.id).await?;
        // First, because it makes room within the plan.
        for (day, show) in &shows {
            if is_upcoming(show) && !schedule.runs_on(*day) {
                note(Some(*day), self.withdraw(show).await)?;
            }
        }
        note(None, self.open(&missing_days(schedule, &self.line, &shows)?).await)?;
        for (day, show) in &schedules::recent_shows(&app.store, &schedule.id).await? {
            let outdated = show.schedule_revision.is_some_and(|own| own != schedule.revision);
            if outdated && is_upcoming(show) && schedule.runs_on(*day) {
                note(Some(*day), self.update(*day, show).await)?;
            }
        }
        problems.into_iter().next().map_or(Ok(()), Err)
    }

    fn stops(&self, day: Day) -> Result<Vec<pb::Stop>> {
        Ok(self.line.stops_from(self.line.departure(day, self.schedule.definition.departure)?))
    }

    async fn open(&self, days: &[Day]) -> Result<()> {
        let Self { app, schedule, .. } = *self;
        plans::check_trips(app, &self.org, days.len()).await?;
        let (mut opened, mut left_over) = (Vec::new(), Vec::new());
        for &day in days {
            let trip = schedule.trip_id(&self.org, day)?;
            let open = OpenTrip::with_wire_layout(&trip, self.layout.clone());
            let open = open.title(&self.line.name).stops(self.stops(day)?);
            let open = open.rules(super::sale_rules(pb::SaleRules::default()));
            match app.cluster.call(&trip, |client| client.open_trip(open)).await {
                Ok(_) => opened.push(trip),
                // An interrupted run opened it, perhaps from an earlier revision.
                Err(error) if error.is(pb::Code::TripExists) || error.is(pb::Code::IdReused) => {
                    left_over.push(trip);
                }
                Err(error) => return Err(error),
            }
        }
        for (trips, revision) in [(opened, schedule.revision), (left_over, 0)] {
            let bus = (revision != 0).then_some(schedule.bus_id.as_str());
            let origin = Origin { event: None, bus, schedule: Some((&schedule.id, revision)) };
            publish::all(app, &trips, &self.offer, origin).await?;
        }
        Ok(())
    }

    async fn update(&self, day: Day, show: &Show) -> Result<()> {
        let Self { app, schedule, .. } = *self;
        let (trip, mut stops) = (edit::live_trip(app, show).await?, self.stops(day)?);
        // A route has no platforms or expected times, so unchanged stops keep theirs.
        for stop in &mut stops {
            let planned =
                |it: &pb::Stop| (it.arrival_ms, it.departure_ms, it.no_boarding, it.no_alighting);
            if let Some(old) =
                trip.stops.iter().find(|it| it.name == stop.name && planned(it) == planned(stop))
            {
                stop.clone_from(old);
            }
        }
        let swapped = show.bus_id.as_ref() != Some(&schedule.bus_id);
        let change = pb::TripUpdate {
            title: (trip.title != self.line.name).then(|| self.line.name.clone()),
            stops: if trip.stops == stops { Vec::new() } else { stops },
            layout: swapped.then(|| self.layout.clone()),
            ..Default::default()
        };
        let request = UpdateTrip::new(&show.trip_id, change).force(schedule.forced == 1);
        edit::update(app, request, Some(&self.offer)).await?;
        edit::assign_vehicle(app, show, &schedule.bus_id).await?;
        self.set_revision(show, schedule.revision).await
    }

    /// A trip without bookings is deleted, so that its day can be added again.
    async fn withdraw(&self, show: &Show) -> Result<()> {
        let (app, trip) = (self.app, &show.trip_id);
        self.set_revision(show, 0).await?;
        match app.cluster.call(trip, |client| client.delete_trip(DeleteTrip::new(trip))).await {
            Err(error) if error.is(pb::Code::BookingsAffected) && self.schedule.forced == 1 => {
                edit::cancel_trip(app, trip).await
            }
            Err(error) if !error.is(pb::Code::TripNotFound) => Err(error),
            _ => sync::run(app, trip, None).await,
        }
    }

    /// A trip that was edited meanwhile stays detached. Revision 0 means that none applies.
    async fn set_revision(&self, show: &Show, revision: i64) -> Result<()> {
        let update = "UPDATE shows SET schedule_revision = $2
            WHERE id = $1 AND (schedule_revision IS NOT NULL OR $2 = 0)";
        sql!(update, show.id, revision).execute(&self.app.store.writer).await.map(drop)
    }
}
