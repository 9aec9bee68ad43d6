//! Ends and refunds the bookings that the cluster has cancelled.
//!
//! Only a cancellation that the cluster reports counts. A trip that is merely missing can mean a
//! restored or wrong cluster, which reconciliation reports.

use client_sdk::ids::HoldId;
use client_sdk::{TripView, pb};

use super::shows::{self, Show};
use super::time_zones;
use crate::app::App;
use crate::checkout::bookings::{self, Booking, BookingStatus};
use crate::checkout::cancellation::end_booking;
use crate::crash;
use crate::error::Result;
use crate::notifications::Message;
use crate::store::jobs::{Job, JobKind, Progress};
use crate::store::{Transaction, sql};
use crate::time::Time;

/// Enqueues a job for every live booking of a cancelled trip.
pub(super) async fn end_all(tx: &mut Transaction, show: &str) -> Result<()> {
    let select = "SELECT id FROM bookings WHERE show_id = $1
        AND (status IN ('confirming', 'review', 'confirmed')
            OR status IN ('reserved', 'paying') AND expires_at > $2)";
    for (id,) in sql!(select, show, Time::now()).all::<(String,)>(&mut **tx).await? {
        Job::new(JobKind::EndBooking, id).enqueue(tx).await?;
    }
    Ok(())
}

/// Enqueues a job for each of these cancelled holds that the shop still takes for live.
pub(super) async fn end_each(app: &App, holds: Vec<HoldId>) -> Result<()> {
    let select = "SELECT COUNT(*) FROM bookings b JOIN shows ON shows.id = b.show_id
        WHERE b.id = $1 AND b.status NOT IN ('cancelled', 'expired') AND trip_state <> 'cancelled'";
    for hold in holds {
        if sql!(select, hold).count(&app.store.reader).await? > 0 {
            Job::new(JobKind::EndBooking, hold).submit(&app.store).await?;
        }
    }
    Ok(())
}

pub(super) async fn run_job(app: App, job: Job) -> Result<Progress> {
    let booking = bookings::get(&app.store, job.subject.parse()?).await?;
    let show = shows::get(&app.store, &booking.show_id).await?;
    let trip = &show.trip_id;
    // The feed also reports the cancellation of some of a booking's seats.
    let stands = app.cluster.find_hold(trip, booking.id).await?.is_some_and(|hold| {
        use pb::HoldState::{Confirmed, Held, Paying};
        matches!(hold.state(), Held | Paying | Confirmed)
    });
    if stands || booking.has_ended() {
        return Ok(Progress::Done);
    }
    let whole_trip = match app.cluster.call(trip, |c| c.trip(trip, TripView::default())).await {
        Ok(read) if show.terms.describe(&read) => read.cancelled,
        Err(error) if !error.is(pb::Code::TripNotFound) => return Err(error),
        // Deleting a trip that has run only clears it away.
        _ if booking.stops(&show)[0].departure.is_some_and(Time::has_passed) => {
            return Ok(Progress::Done);
        }
        _ => true,
    };
    if !matches!(booking.status, BookingStatus::Reserved | BookingStatus::Paying) {
        notify(&app, &show, &booking, whole_trip).await?;
        crash::point("cancellation_announced");
    }
    let reason = match (whole_trip, &show.event_id) {
        (true, None) => "the trip was cancelled",
        (true, Some(_)) => "the show was cancelled",
        (false, _) => "the operator cancelled the booking",
    };
    end_booking(&app, booking.id, reason).await.map(|()| Progress::Done)
}

async fn notify(app: &App, show: &Show, booking: &Booking, whole_trip: bool) -> Result<()> {
    let insert = "INSERT INTO cancellation_notices (booking_id, tenant_id) VALUES ($1, $2)
        ON CONFLICT DO NOTHING";
    let mut tx = app.store.begin().await?;
    if sql!(insert, booking.id, show.tenant_id).execute(&mut *tx).await? == 0 {
        return Ok(());
    }
    let origin = booking.stops(show)[0];
    Message::to_user("trip_cancelled", &booking.user_id)
        .booking(booking.id)
        .value("whole_trip", whole_trip)
        .value("explanation", show.cancel_reason.as_ref().filter(|_| whole_trip))
        .value("departure", origin.departure)
        .value("time_zone", time_zones::name(&show.time_zone(&origin.name, &app.config)))
        .enqueue(app, &mut tx)
        .await?;
    app.store.commit_jobs(tx).await
}
