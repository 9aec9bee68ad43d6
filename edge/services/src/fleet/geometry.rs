//! Gives trips that were opened without geometry that of their vehicle's layout file.

use base::error::Result;
use base::store::sql;
use base::time::Time;
use client_sdk::{TripView, UpdateTrip, layout_seats, pb};
use sales::catalog::edit;
use sales::catalog::shows::Show;

use super::buses;
use crate::app::App;

pub(super) const INTERVAL_MS: u64 = 3_600_000;

/// Trips that were opened before release 0.2.0 or cluster version 4 have no geometry.
pub(super) async fn backfill(app: App) -> Result<()> {
    let select = "SELECT DISTINCT tenant_id, bus_id FROM shows
        WHERE listed_until > $1 AND trip_state = 'open' AND bus_id IS NOT NULL";
    let vehicles: Vec<(String, String)> = sql!(select, Time::now()).all(&app.store.reader).await?;
    for (org, bus) in vehicles {
        if let Err(error) = backfill_vehicle(&app, &org, &bus).await {
            tracing::warn!(bus, %error, "some of a vehicle's trips still lack their geometry");
        }
    }
    Ok(())
}

async fn backfill_vehicle(app: &App, org: &str, bus: &str) -> Result<()> {
    let layout = buses::get(&app.store.reader, org, bus).await?.wire_layout().await?;
    if layout.geometry.is_none() {
        return Ok(());
    }
    let select =
        "SELECT * FROM shows WHERE bus_id = $1 AND listed_until > $2 AND trip_state = 'open'";
    let mut shows: Vec<Show> = sql!(select, bus, Time::now()).all(&app.store.reader).await?;
    shows.retain(|show| show.terms.geometry_id == 0);
    let mut result = Ok(());
    for show in &shows {
        result = result.and(add(app, show, &layout).await);
    }
    result
}

async fn add(app: &App, show: &Show, layout: &pb::Layout) -> Result<()> {
    let id = &show.trip_id;
    let trip = app.cluster.call(id, |client| client.trip(id, TripView::with_seats())).await?;
    if !show.terms.describe(&trip) || trip.geometry_id != 0 || !has_places_of(&trip, layout) {
        return Ok(());
    }
    let change = pb::TripUpdate { layout: Some(layout.clone()), ..Default::default() };
    edit::update(app, UpdateTrip::new(id, change).if_version(trip.version), None).await
}

/// False if the trip or the vehicle has got another layout since the trip was opened.
fn has_places_of(trip: &pb::GetTripResponse, layout: &pb::Layout) -> bool {
    let free =
        |seat: &pb::SeatInfo| pb::SeatInfo { state: pb::SeatState::Free.into(), ..seat.clone() };
    let zones = trip.zones.iter().map(|it| {
        (&it.zone, it.general_admission.then_some(it.totals.unwrap_or_default().capacity))
    });
    zones.eq(layout.zones.iter().map(|zone| (&zone.name, zone.general_admission_capacity)))
        && trip.seats.iter().map(free).eq(layout_seats(layout))
}
