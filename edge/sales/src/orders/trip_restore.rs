//! Frees the places that `seatgrid trip restore` has sold again after the shop gave them up.
//!
//! A booking that is still live needs nothing here: its tickets follow the cluster as always.

use std::collections::HashMap;

use base::crash;
use base::error::Result;
use base::jobs::Payload as _;
use base::store::sql;
use client_sdk::ids::{HoldId, TripId};
use client_sdk::pb::{self, HoldState};

use super::bookings::Booking;
use super::jobs::{FollowBooking, ReleaseSeats};
use super::{driver, follow};
use crate::app::App;
use crate::catalog::{shows, trip_restore};

/// Enqueues a release for each hold of a restored trip that has places without a ticket.
#[base::boxed]
pub(super) async fn release_unticketed(app: &App, show: &str) -> Result<()> {
    let Some(show) = shows::find(&app.store, show).await? else { return Ok(()) };
    let trip = app.trips.find_current(&show.trip_id).await?;
    // The end of a running restore enqueues the show's job again.
    if trip.as_deref().and_then(trip_restore::fence).is_none() {
        return Ok(());
    }
    let select = sql!("SELECT * FROM bookings WHERE show_id = $1", show.id);
    let rows: Vec<Booking> = select.all(&app.store.reader).await?;
    let rows: HashMap<HoldId, &Booking> = rows.iter().map(|row| (row.hold(), row)).collect();
    let (_, holds) = app.cluster.trip_with_holds(&show.trip_id).await?;
    for hold in holds.iter().filter(|hold| hold.state() == HoldState::Confirmed) {
        let row = rows.get(&HoldId::from_slice(&hold.hold_id)?);
        // A restored database can have the start of an exchange without its completion.
        let Some(row) = row.filter(|row| row.owns(hold) && !row.is_stale_exchange()) else {
            continue;
        };
        if row.has_ended() {
            ReleaseSeats(row.id).job(&row.tenant_id).unique().submit(&app.store).await?;
        } else if row.surplus(hold) > 0 {
            let release = FollowBooking::with_release(row.id);
            release.job(&row.tenant_id).unique().submit(&app.store).await?;
        }
    }
    Ok(())
}

/// Opens an issue if the booking was refunded because the cluster had ended it, and is sold again.
/// This must precede the release, after which nothing shows that it had returned.
#[base::boxed]
pub(super) async fn list_if_refunded(
    app: &App,
    booking: &Booking,
    trip: &TripId,
    hold: &pb::GetHoldResponse,
) -> Result<()> {
    if hold.state() == HoldState::Confirmed
        && follow::was_ended_by_cluster(booking)
        && app.trips.find_current(trip).await?.is_some_and(|trip| trip.restore.is_some())
    {
        driver::update(app, booking.order_id(), |it| it.list_refunded_booking(booking)).await?;
        crash::point("refunded_booking_listed");
    }
    Ok(())
}
