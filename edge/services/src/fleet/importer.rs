//! Previews and applies uploaded timetables in the background.
//!
//! A run can take minutes, so it renews a lease instead of being a job with a timeout. If its
//! process dies, another one runs it again from the start.

use std::sync::Arc;
use std::time::Duration;

use base::crash;
use base::error::{Error, Result};
use base::store::sql;
use base::time::Time;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use client_sdk::ids::TripId;
use client_sdk::source_tag;
use gtfs::Feed;
use gtfs::sync::{Mode, Outcome, Status};
use identity::orgs::{self, Org};
use sales::catalog::publish::{self, Origin};
use sales::catalog::shows::{self, Offer};
use sales::catalog::sync;
use sales::catalog::time_zones::{self, TimeZones};

use super::buses;
use super::imports::{self, Difference, Import, ImportSettings, ImportState};
use crate::app::App;

const LEASE_S: u32 = 15;
const RENEW_INTERVAL: Duration = Duration::from_secs(3);
const PUBLISH_ATTEMPTS: u32 = 10;
const MAX_TRIPS: u64 = 250_000;

pub(super) async fn run_due(app: App) -> Result<()> {
    let select = "SELECT id FROM imports WHERE state IN ('previewing', 'applying')
        AND leased_until < $1 ORDER BY leased_until, created_at LIMIT 1";
    let lease = "UPDATE imports SET run = run + 1, leased_until = $3
        WHERE id = $1 AND state IN ('previewing', 'applying') AND leased_until < $2 RETURNING *";
    let (store, now) = (&app.store, Time::now());
    let Some((id,)) = sql!(select, now).optional::<(String,)>(&store.reader).await? else {
        return Ok(());
    };
    let lease = sql!(lease, id, now, now.plus_s(LEASE_S));
    let Some(import) = lease.optional::<Import>(&store.writer).await? else { return Ok(()) };
    // A task of its own, because it waits for connections that the run may hold.
    let mut renewal = tokio::task::JoinSet::new();
    renewal.spawn(renew(app.clone(), id, import.run));
    let result = tokio::select! {
        result = Box::pin(run(&app, &import)) => result,
        _ = renewal.join_next() => return Err(Error::internal("the import's lease was lost")),
    };
    let (state, difference, error) = match result {
        // The lease runs out, and the import is tried again.
        Err(error) if error.status() >= 503 => return Err(error),
        Err(error) => {
            tracing::info!(import = import.id, %error, "the import has failed");
            (ImportState::Failed, None, Some(error.message))
        }
        Ok(done) if import.state == ImportState::Applying => {
            (ImportState::Applied, Some(done), None)
        }
        Ok(done) => (ImportState::Previewed, Some(done), None),
    };
    let finish = "UPDATE imports SET state = $3, difference = $4, error = $5, leased_until = 0,
        run = run + 1 WHERE id = $1 AND run = $2";
    sql!(finish, import.id, import.run, state, difference, error).execute(&store.writer).await?;
    Ok(())
}

/// Returns once another run has the lease. A busy database only delays a renewal.
async fn renew(app: App, id: String, run: i64) {
    let update = "UPDATE imports SET leased_until = $3 WHERE id = $1 AND run = $2";
    loop {
        tokio::time::sleep(RENEW_INTERVAL).await;
        let update = sql!(update, id, run, Time::now().plus_s(LEASE_S));
        if matches!(update.execute(&app.store.writer).await, Ok(0)) {
            return;
        }
    }
}

async fn load(app: &App, org: &Org, import: &Import, settings: &ImportSettings) -> Result<Feed> {
    let select = sql!("SELECT archive_base64 FROM import_files WHERE import_id = $1", import.id);
    let (text,): (String,) = select.one(&app.store.reader).await?;
    let archive = STANDARD.decode(text).map_err(Error::internal)?;
    let prefix = imports::trip_prefix(org, &import.name);
    let feed = imports::read(archive, prefix, import.time_zone.as_deref()).await?;
    let trips = feed.count(settings.from.0, settings.days);
    if trips > MAX_TRIPS {
        let reason = format!("{trips} trips run on these days, and the limit is {MAX_TRIPS}");
        return Err(Error::invalid("days", reason));
    }
    Ok(feed)
}

async fn run(app: &App, import: &Import) -> Result<Difference> {
    let settings = import.settings.as_ref().ok_or_else(|| Error::internal("no settings"))?;
    let org = orgs::get(&app.store, &import.tenant_id).await?;
    let bus = buses::get(&app.store.reader, &org.id, &settings.bus_id).await?;
    let offer =
        bus.offer(settings.currency.as_ref().unwrap_or(&org.currency), &settings.prices, false)?;
    let feed = load(app, &org, import, settings).await?;
    let mode = if import.state == ImportState::Applying { Mode::Sync } else { Mode::Preview };
    let (from, days, prefix) =
        (settings.from.0, settings.days, imports::trip_prefix(&org, &import.name));
    let mut job = gtfs::sync::Import::new(&feed, from, days, bus.wire_layout().await?, mode);
    job.first_day = settings.shift_to.map_or(from, |day| day.0);
    job.source = source_tag(&prefix);
    (job.force, job.rename_stops) = (import.forced == 1, settings.rename_stops);
    // The preview stays stored until the import has finished, so it also binds a repeated run.
    job.plan = import.difference.as_ref().map(|preview| &preview.plan);
    let id = |given: &String| format!("{prefix}{}", given.strip_prefix(&prefix).unwrap_or(given));
    job.matches = settings.matches.iter().map(|(trip, key)| (id(trip), id(key))).collect();
    job.rules = &super::sale_rules;

    let mut difference = Difference::default();
    difference.unreadable_rows = feed.count_unreadable(from, days) as u64;
    let (mut on_sale, mut changed) = (Vec::new(), Vec::new());
    let record = |outcome: Outcome| {
        let trip = TripId::new(&outcome.trip).ok().filter(|_| outcome.error.is_none());
        // An interrupted run may have opened trips without publishing them.
        if matches!(outcome.status, Status::New | Status::Unchanged | Status::Changed) {
            on_sale.extend(trip.clone());
        }
        changed.extend(trip.filter(|_| outcome.status == Status::Changed));
        difference.record(outcome, &prefix);
    };
    job.run(&app.cluster.client, record).await?;
    difference.finish();
    if mode == Mode::Sync {
        crash::point("timetable_opened");
        let zones = Arc::new(stop_time_zones(&feed, &org));
        let origin = Origin { bus: Some(&bus.id), ..Origin::default() };
        publish_all(app, &on_sale, &offer.time_zones(zones.clone()), origin).await?;
        update_time_zones(app, &changed, zones).await?;
    }
    Ok(difference)
}

/// Retries after a short outage, which is cheaper than running the whole import again.
async fn publish_all(app: &App, trips: &[TripId], offer: &Offer, origin: Origin<'_>) -> Result<()> {
    for batch in trips.chunks(publish::BATCH_TRIPS) {
        let mut attempts = 1;
        while let Err(error) = publish::all(app, batch, offer, origin).await {
            if error.status() < 503 || attempts == PUBLISH_ATTEMPTS {
                return Err(error);
            }
            attempts += 1;
            tokio::time::sleep(RENEW_INTERVAL).await;
        }
    }
    Ok(())
}

fn stop_time_zones(feed: &Feed, org: &Org) -> TimeZones {
    let mut zones = TimeZones::all(&org.time_zone);
    for (stop, zone) in feed.stop_time_zones() {
        zones.stops.insert(stop.to_owned(), time_zones::name(zone));
    }
    zones
}

/// A changed trip may have new stops.
async fn update_time_zones(app: &App, trips: &[TripId], zones: Arc<TimeZones>) -> Result<()> {
    for trip in trips {
        let show = shows::get(&app.store, &shows::id_of(trip.as_str())).await?;
        let offer = show.terms.offer().time_zones(zones.clone());
        sync::run(app, trip, Some(&offer)).await?;
    }
    Ok(())
}
