//! Counts a trip's tickets in the cluster, whichever interface sold them.

use std::time::Duration;

use base::error::Result;
use client_sdk::pb;
use futures::TryStreamExt as _;
use futures::future::ready;
use sales::catalog::edit;
use sales::catalog::shows::{Show, TripState};

use crate::app::App;

/// The console stays usable while a shard is down.
const TIMEOUT: Duration = Duration::from_secs(3);

/// The trip with its count. `None` if it has ended in the cluster, or the cluster does not answer.
pub(super) async fn read(app: &App, show: &Show) -> Option<(pb::GetTripResponse, i64)> {
    if matches!(show.trip_state, TripState::Cancelled | TripState::Removed) {
        return None;
    }
    let read = async {
        let trip = edit::live_trip(app, show).await?;
        count(app, show, &trip).await.map(|tickets| (trip, tickets))
    };
    tokio::time::timeout(TIMEOUT, read).await.ok()?.ok()
}

/// The passengers whose bookings have outlived the cancellation of their trip. `None` if there are
/// none, or the cluster does not answer.
pub(super) async fn stranded(app: &App, show: &Show) -> Option<u32> {
    if show.trip_state != TripState::Cancelled {
        return None;
    }
    let trip = tokio::time::timeout(TIMEOUT, edit::own_trip(app, show)).await.ok()?.ok()?;
    trip.displaced.map(|displaced| displaced.passengers)
}

async fn count(app: &App, show: &Show, trip: &pb::GetTripResponse) -> Result<i64> {
    let totals = trip.totals.unwrap_or_default();
    // The totals count a place once, even if several passengers use it on different legs.
    let has_one_ticket_per_place =
        trip.stops.len() <= 2 || totals.sold + totals.blocked == 0 && trip.live_holds == 0;
    if has_one_ticket_per_place && trip.displaced.is_none() {
        return Ok(totals.sold.into());
    }
    let request = pb::ListHoldsRequest {
        trip_id: trip.trip_id.clone(),
        states: vec![pb::HoldState::Confirmed.into()],
        page_size: 1000,
        ..Default::default()
    };
    let add = |sum: i64, hold: pb::GetHoldResponse| {
        // The first segment of a split booking has all its passengers.
        let places = hold.party_size();
        ready(Ok(if hold.split_of.is_empty() { sum + i64::from(places) } else { sum }))
    };
    app.cluster.call(&show.trip_id, |client| client.list_holds(request).try_fold(0, add)).await
}
