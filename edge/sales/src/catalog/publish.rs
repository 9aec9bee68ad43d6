//! Puts trips on sale in the shop.

use base::error::{Code, Result};
use base::store::{Transaction, sql};
use base::tenant;
use client_sdk::ids::TripId;
use client_sdk::{TripView, UpdateTrip, pb};
use futures::future::try_join_all;
use identity::orgs::suspension;
use identity::orgs::usage::{self, Meter};

use super::definitions::{self, Definition};
use super::shows::{self, Offer, Show, Terms, TripState};
use super::sync::{self, Listed};
use super::time_zones::TimeZones;
use super::{changes, events, pricing};
use crate::app::App;

/// Trips that are read concurrently and then written in one transaction.
pub const BATCH_TRIPS: usize = 64;

/// What the shows belong to.
#[derive(Clone, Copy, Default)]
pub struct Origin<'a> {
    pub event: Option<&'a str>,
    pub bus: Option<&'a str>,
    pub route: Option<&'a str>,
    /// A schedule and the revision of it that the trips match.
    pub schedule: Option<(&'a str, i64)>,
}

/// Returns `None` if the trip is on sale already.
#[base::boxed]
pub async fn run(
    app: &App,
    trip: &TripId,
    offer: &Offer,
    event: Option<&str>,
) -> Result<Option<Show>> {
    let origin = Origin { event, ..Origin::default() };
    if all(app, std::slice::from_ref(trip), offer, origin).await? == 0 {
        return Ok(None);
    }
    shows::get(&app.store, &shows::id_of(trip.as_str())).await.map(Some)
}

/// Publishes trips of one organisation, and returns how many were not on sale before.
pub async fn all(app: &App, trips: &[TripId], offer: &Offer, origin: Origin<'_>) -> Result<u32> {
    let mut published = 0;
    for batch in trips.chunks(BATCH_TRIPS) {
        let reads = Vec::from_iter(batch.iter().map(|trip| prepare(app, trip, offer)));
        let prepared = Vec::from_iter(try_join_all(reads).await?.into_iter().flatten());
        if prepared.is_empty() {
            continue;
        }
        published += write(app, &prepared, origin).await?;
        try_join_all(Vec::from_iter(prepared.iter().map(|one| catch_up(app, one)))).await?;
        app.shows.invalidate();
    }
    Ok(published)
}

struct Prepared {
    trip: TripId,
    show_id: String,
    history: u64,
    read: pb::GetTripResponse,
    /// With the time zones of this trip.
    offer: Offer,
    /// The show's `tenant_id`, if the trip's id has been on sale before.
    owner: Option<String>,
    /// The event of that show.
    event: Option<String>,
}

/// Returns `None` if the trip is on sale already.
async fn prepare(app: &App, trip: &TripId, offer: &Offer) -> Result<Option<Prepared>> {
    let show_id = shows::id_of(trip.as_str());
    let history = app.cluster.history();
    let read = definitions::read(app, trip).await?;
    if read.cancelled {
        return Err(Code::TRIP_CANCELLED.error("the trip is cancelled"));
    }
    let on_sale = |show: &Show| show.trip_state == TripState::Open && show.terms.describe(&read);
    let existing = shows::find(&app.store, &show_id).await?;
    if existing.as_ref().is_some_and(on_sale) {
        return Ok(None);
    }
    pricing::check_payable(&app.config, &offer.currency, &offer.prices)?;
    pricing::check(&offer.prices, &Vec::from_iter(read.zones.iter().map(|zone| &*zone.zone)))?;
    let mut offer = offer.clone();
    if offer.time_zones.is_empty() {
        offer = offer.time_zones(TimeZones::find(app, trip, &read).await?);
    }
    let rules = read.rules.unwrap_or_default();
    if offer.close_at_departure && !rules.close_at_departure {
        let rules = pb::SaleRules { close_at_departure: true, ..rules };
        let update = pb::TripUpdate::of_all_rules(rules);
        app.cluster.call(trip, |client| client.update_trip(UpdateTrip::new(trip, update))).await?;
        app.trips.record_update(trip).await;
    }
    let (owner, event) = existing.map(|show| (show.tenant_id, show.event_id)).unzip();
    Ok(Some(Prepared {
        trip: trip.clone(),
        show_id,
        history,
        read,
        offer,
        owner,
        event: event.flatten(),
    }))
}

async fn write(app: &App, batch: &[Prepared], origin: Origin<'_>) -> Result<u32> {
    let owner = match (tenant::of_trip(&batch[0].trip), origin.event) {
        (tenant::PLATFORM, Some(event)) => events::get(&app.store, event).await?.tenant_id,
        (named, _) => named.to_owned(),
    };
    // A show that is published again stays with its organisation.
    let owner = batch[0].owner.as_ref().unwrap_or(&owner);
    let mut tx = app.store.begin().await?;
    suspension::lock_active(&mut tx, owner).await?;
    let mut written = Vec::new();
    for one in batch {
        if write_row(&mut tx, owner, one, origin).await? {
            written.push(one.show_id.as_str());
        }
    }
    if let Some(event) = batch[0].event.as_deref().or(origin.event) {
        events::lock(&mut tx, event).await?.copy_to(&mut tx, &written).await?;
    }
    super::refund_policy::copy_to_shows(&mut tx, owner, &written).await?;
    let count = written.len() as u32;
    usage::add(&mut tx, owner, Meter::TripsPublished, count).await?;
    changes::record(&mut tx, &written).await?;
    tx.commit().await?;
    Ok(count)
}

/// Returns false if another task has published the trip meanwhile.
async fn write_row(
    tx: &mut Transaction,
    tenant: &str,
    Prepared { trip, show_id, history, read, offer, owner, .. }: &Prepared,
    origin: Origin<'_>,
) -> Result<bool> {
    let (schedule, revision) = origin.schedule.unzip();
    let statement = if owner.is_some() {
        // The sync replaces the terms, because it compares them with the old ones.
        let update = "UPDATE shows SET bus_id = $2, schedule_id = COALESCE($3, schedule_id),
            schedule_revision = $4, cancel_reason = NULL, route_id = $5 WHERE id = $1";
        sql!(update, show_id, origin.bus, schedule, revision, origin.route)
    } else {
        let insert = "INSERT INTO shows (id, tenant_id, trip_id, event_id, bus_id, schedule_id,
                schedule_revision, terms, title, search_text, starts_at, listed_until, starts_on,
                route_id, venue, status)
            VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13, $14, '', 'published')
            ON CONFLICT DO NOTHING";
        let terms = Terms::new(read, offer);
        let Listed { title, search_text, starts_at, until } = Listed::new(read, &terms);
        let Origin { event, bus, .. } = origin;
        sql!(insert, show_id, tenant, trip, event, bus, schedule, revision, terms)
            .bind(&title)
            .bind(&search_text)
            .bind(&starts_at)
            .bind(&until)
            .bind(&terms.starts_on())
            .bind(&origin.route)
    };
    let is_written = statement.execute(&mut **tx).await? == 1;
    if is_written && owner.is_none() {
        definitions::save(tx, show_id, &Definition::new(*history, read.clone())).await?;
    }
    Ok(is_written)
}

/// The follower skips a change that it sees before the row exists, so the trip is read again.
async fn catch_up(app: &App, prepared: &Prepared) -> Result<()> {
    let Prepared { trip, read, offer, owner, .. } = prepared;
    if owner.is_some() {
        return sync::run(app, trip, Some(offer)).await;
    }
    match app.cluster.call(trip, |client| client.trip(trip, TripView::default())).await {
        Ok(now) if (now.incarnation, now.version) == (read.incarnation, read.version) => Ok(()),
        _ => sync::run(app, trip, None).await,
    }
}
