//! Previews and applies uploaded timetables in the background.
//!
//! If a process dies during a run, another one runs it again from the start.

use std::sync::Arc;
use std::time::Duration;

use base::crash;
use base::error::{Error, Result};
use base::store::sql;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use client_sdk::ids::TripId;
use client_sdk::{Client, pb, source_tag};
use gtfs::Feed;
use gtfs::sync::{Mode, Outcome, Status};
use identity::orgs::plans;
use identity::orgs::{self, Org, tenants};
use sales::catalog::publish::{self, Origin};
use sales::catalog::shows::{self, Offer};
use sales::catalog::sync;
use sales::catalog::time_zones::{self, TimeZones};

use super::import_rules::{Rules, Sale};
use super::imports::{self, Difference, Import, ImportSettings, ImportState};
use crate::app::App;

const PUBLISH_RETRY_DELAY: Duration = Duration::from_secs(3);
const PUBLISH_ATTEMPTS: u32 = 10;
const MAX_TRIPS: u64 = 250_000;

base::job!(
    /// The import waits for its preview, or to be applied.
    pub(super) RunImport(String) = "run_import"
);

pub(super) async fn run(app: App, RunImport(id): RunImport) -> Result<()> {
    let select = "SELECT * FROM imports WHERE id = $1 AND state IN ('previewing', 'applying')";
    let store = &app.store;
    let Some(import) = sql!(select, id).optional::<Import>(&store.reader).await? else {
        return Ok(());
    };
    let (state, difference, error) = match Box::pin(execute(&app, &import)).await {
        Err(error) if error.status() >= 503 || error.status() == 429 => return Err(error),
        Err(error) => {
            tracing::info!(import = import.id, %error, "the import has failed");
            (ImportState::Failed, None, Some(error.message))
        }
        Ok(done) if import.state == ImportState::Applying => {
            (ImportState::Applied, Some(done), None)
        }
        Ok(done) => (ImportState::Previewed, Some(done), None),
    };
    let finish = "UPDATE imports SET state = $3, difference = $4, error = $5,
        run = run + 1 WHERE id = $1 AND run = $2";
    sql!(finish, import.id, import.run, state, difference, error).execute(&store.writer).await?;
    Ok(())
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

async fn execute(app: &App, import: &Import) -> Result<Difference> {
    let settings = import.settings.as_ref().ok_or_else(|| Error::internal("no settings"))?;
    let org = orgs::get(&app.store, &import.tenant_id).await?;
    org.ensure_active()?;
    let rules = Rules::load(app, &org, settings).await?;
    let fleet = rules.fleet().await?;
    let feed = load(app, &org, import, settings).await?;
    let from = settings.from.0;
    let days = settings.days;
    let prefix = imports::trip_prefix(&org, &import.name);
    let mut job = gtfs::sync::Import::new(&feed, from, days, pb::Layout::default(), Mode::Preview);
    job.fleet = Some(&fleet);
    job.discard_changes = settings.discard_changes;
    job.shorten_rides = settings.shorten_rides;
    job.first_day = settings.shift_to.map_or(from, |day| day.0);
    job.source = source_tag(&prefix);
    job.scope = org.trip_prefix();
    job.sell_anyway = settings.sell_anyway.iter().map(|&cause| cause.into()).collect();
    job.displace = import.forced == 1;
    job.rename_stops = settings.rename_stops;
    // The preview stays stored until the import has finished, so it also binds a repeated run.
    job.plan = import.difference.as_ref().map(|preview| &preview.plan);
    let id = |given: &String| format!("{prefix}{}", given.strip_prefix(&prefix).unwrap_or(given));
    job.matches = settings.matches.iter().map(|(trip, key)| (id(trip), id(key))).collect();
    job.rules = &super::sale_rules;

    // The stored preview does not tell how many trips an interrupted run has left to open.
    let client = tenants::client(app, &org).await?;
    app.cluster.ensure_unblocked(&prefix)?;
    let mut preview = preview(app, &client, &job, &prefix).await?;
    preview.unreadable_rows = feed.count_unreadable(from, days) as u64;
    if !settings.rules().is_empty() {
        let matched = fleet.coverage(&feed, from, days).rules;
        preview.rules = matched.into_iter().map(Into::into).collect();
    }
    if import.state != ImportState::Applying {
        return Ok(preview);
    }
    job.mode = Mode::Sync;
    let mut difference = Difference::default();
    difference.unreadable_rows = preview.unreadable_rows;
    difference.rules = std::mem::take(&mut preview.rules);
    let mut on_sale_by_rule = vec![Vec::new(); rules.sales.len()];
    let mut changed = Vec::new();
    let record = |outcome: Outcome| {
        let trip = TripId::new(&outcome.trip).ok().filter(|_| outcome.error.is_none());
        // An interrupted run may have opened trips without publishing them.
        if matches!(outcome.status, Status::New | Status::Unchanged | Status::Changed)
            && let Some(rule) = outcome.rule
        {
            on_sale_by_rule[rule].extend(trip.clone());
        }
        changed.extend(trip.filter(|_| outcome.status == Status::Changed));
        difference.record(outcome, &prefix, settings.shorten_rides);
    };
    let missing = preview.counts.get("new").map_or(0, |&new| new as usize);
    let apply = async { Ok(job.run(&client, record).await?) };
    plans::with_trips(app, &org, missing, Box::pin(apply)).await?;
    difference.finish();
    crash::point("timetable_opened");
    let zones = Arc::new(stop_time_zones(&feed));
    for (sale, trips) in rules.sales.into_iter().zip(on_sale_by_rule) {
        let Some(Sale { bus, offer }) = sale else { continue };
        let origin = Origin { bus: Some(&bus.id), ..Origin::default() };
        publish_all(app, &trips, &offer.time_zones(zones.clone()), origin).await?;
    }
    update_time_zones(app, &changed, zones).await?;
    Ok(difference)
}

/// Fails if the feed would move a trip with bookings into the past.
async fn preview(
    app: &App,
    client: &Client,
    job: &gtfs::sync::Import<'_>,
    prefix: &str,
) -> Result<Difference> {
    let mut difference = Difference::default();
    let mut past = Vec::new();
    let record = |outcome: Outcome| {
        if outcome.departed && !outcome.retimed.is_empty() {
            past.push(outcome.trip.clone());
        }
        difference.record(outcome, prefix, job.shorten_rides);
    };
    job.run(client, record).await?;
    difference.finish();
    for trip in past {
        let show = shows::find(&app.store, &shows::id_of(&trip)).await?;
        if show.is_some_and(|show| !show.has_departed(0)) {
            let trip = trip.trim_start_matches(prefix);
            let reason = format!("{trip} has bookings and would move into the past; start later");
            return Err(Error::invalid("from", reason));
        }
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
            tokio::time::sleep(PUBLISH_RETRY_DELAY).await;
        }
    }
    Ok(())
}

fn stop_time_zones(feed: &Feed) -> TimeZones {
    let ids = feed.stop_time_zones().into_iter().map(|(id, zone)| (id, time_zones::name(zone)));
    TimeZones { ids: ids.collect(), ..TimeZones::default() }
}

/// A changed trip may have new stops.
async fn update_time_zones(app: &App, trips: &[TripId], zones: Arc<TimeZones>) -> Result<()> {
    for trip in trips {
        let show = shows::get(&app.store, &shows::id_of(trip.as_str())).await?;
        // A stop that the feed lacks, such as one that staff have added, keeps its zone.
        let mut own = TimeZones::default();
        for stop in &show.terms.stops {
            let of_feed = stop.id.as_ref().and_then(|id| zones.ids.get(id)).cloned();
            let zone =
                of_feed.unwrap_or_else(|| time_zones::name(&show.time_zone(stop, &app.config)));
            own.ids.extend(stop.id.clone().map(|id| (id, zone.clone())));
            own.stops.entry(stop.name.clone()).or_insert(zone);
        }
        let offer = show.terms.offer().time_zones(own);
        sync::run(app, trip, Some(&offer)).await?;
    }
    Ok(())
}
