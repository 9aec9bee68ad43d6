//! Puts a trip on sale in the shop.

use client_sdk::ids::TripId;
use client_sdk::{TripView, UpdateTrip, pb};

use super::shows::{self, Offer, Show, Terms, TripState};
use super::{events, pricing, sync};
use crate::app::App;
use crate::error::{Code, Result};
use crate::orgs;
use crate::store::sql;

/// Returns `None` if the trip is on sale already.
pub(crate) async fn run(
    app: &App,
    trip: &TripId,
    offer: &Offer,
    event: Option<&str>,
) -> Result<Option<Show>> {
    let id = shows::id_of(trip.as_str());
    let read = app.cluster.call(trip, |client| client.trip(trip, TripView::default())).await?;
    if read.cancelled {
        return Err(Code::TRIP_CANCELLED.error("the trip is cancelled"));
    }
    let on_sale = |show: &Show| show.trip_state == TripState::Open && show.terms.describe(&read);
    let existing = shows::find(&app.store, &id).await?;
    if existing.as_ref().is_some_and(on_sale) {
        return Ok(None);
    }
    pricing::check(&offer.prices, &Vec::from_iter(read.zones.iter().map(|zone| &*zone.zone)))?;
    let rules = read.rules.unwrap_or_default();
    if offer.close_at_departure && !rules.close_at_departure {
        let rules = pb::SaleRules { close_at_departure: true, ..rules };
        let update = pb::TripUpdate { rules: Some(rules), ..Default::default() };
        app.cluster.call(trip, |client| client.update_trip(UpdateTrip::new(trip, update))).await?;
        app.trips.record_update(trip).await;
    }
    // The row is hidden until the sync has completed it.
    let insert = "INSERT INTO shows
        (id, trip_id, event_id, title, venue, status, search_text, trip_state, terms, tenant_id)
        VALUES ($1, $2, $3, '', '', 'published', '', 'unpriced', $4, $5) ON CONFLICT DO NOTHING";
    let mut tx = app.store.begin().await?;
    let insert = sql!(insert, id, trip, event, Terms::new(&read, offer), orgs::of_trip(trip));
    if insert.execute(&mut *tx).await? == 0 && existing.is_none() {
        return Ok(None);
    }
    if let Some(event) = event {
        events::lock(&mut tx, event).await?.copy_to_shows(&mut tx).await?;
    }
    tx.commit().await?;
    sync::run(app, trip, Some(offer)).await?;
    shows::get(&app.store, &id).await.map(Some)
}
