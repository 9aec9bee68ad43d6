//! Copies a trip's present definition into its show and its bookings.

use client_sdk::ids::TripId;
use client_sdk::pb;

use super::shows::{self, Offer, Show, Terms, TripState};
use crate::app::App;
use crate::checkout::reseat;
use crate::error::Result;
use crate::store::sql;

/// Does nothing if the trip has no show. An `offer` replaces the show's.
pub(crate) async fn run(app: &App, trip: &TripId, offer: Option<&Offer>) -> Result<()> {
    while let Some(show) = shows::find(&app.store, &shows::id_of(trip.as_str())).await? {
        if try_sync(app, &show, offer).await? {
            app.shows.invalidate();
            break;
        }
    }
    Ok(())
}

/// Returns false if another task has written the show since it was read.
async fn try_sync(app: &App, show: &Show, offer: Option<&Offer>) -> Result<bool> {
    let id = &show.trip_id;
    let (trip, holds) = match app.cluster.trip_with_holds(id).await {
        Ok((trip, holds)) if offer.is_some() || show.terms.describe(&trip) => (trip, holds),
        Err(error) if !error.is(pb::Code::TripNotFound) => return Err(error),
        _ => {
            let update = "UPDATE shows SET revision = revision + 1, trip_state = 'removed'
                WHERE id = $1 AND revision = $2";
            return Ok(sql!(update, show.id, show.revision).execute(&app.store.writer).await? == 1);
        }
    };
    let terms = Terms::new(&trip, offer.unwrap_or(&show.terms.offer()));
    let state = if trip.cancelled {
        TripState::Cancelled
    } else if terms.zones.len() < trip.zones.len() {
        tracing::warn!(trip = %id, "a new zone has no price; publish the trip again to sell it");
        TripState::Unpriced
    } else {
        TripState::Open
    };
    let update = "UPDATE shows SET revision = revision + 1, trip_state = $3, terms = $4,
            starts_at = $5, listed_until = $6,
            title = CASE WHEN event_id IS NULL THEN $7 ELSE title END,
            search_text = CASE WHEN event_id IS NULL THEN $8 ELSE search_text END
        WHERE id = $1 AND revision = $2";
    let (start, until) = (terms.boarding_ends(0), terms.boarding_ends(terms.leg_count() - 1));
    let title = if trip.title.is_empty() { id.as_str() } else { &trip.title };
    let title = title.replace(char::is_control, " ");
    let search = shows::search_text(terms.stops.iter().map(|stop| &stop.name).chain([&title]));
    let update = sql!(update, show.id, show.revision, state, terms, start, until, title, search);
    let mut tx = app.store.begin().await?;
    if update.execute(&mut *tx).await? == 0 {
        return Ok(false);
    }
    reseat::apply(&mut tx, show, &terms, &holds).await?;
    tx.commit().await?;
    Ok(true)
}
