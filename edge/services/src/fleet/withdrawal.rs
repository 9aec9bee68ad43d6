//! Takes a trip off sale because its schedule no longer runs on that day.

use base::error::Result;
use client_sdk::{CancelTrip, DeleteTrip, pb};
use sales::catalog::edit::{self, overrides};
use sales::catalog::shows::Show;
use sales::catalog::sync;

use super::endings::Endings;
use crate::app::App;

pub(super) async fn endings(app: &App, show: &Show) -> Result<Endings> {
    let (trip, holds) = app.cluster.trip_with_holds(&show.trip_id).await?;
    Ok(Endings::of_holds(&trip, &holds))
}

/// A trip without bookings is deleted, so that its day can be added again.
pub(super) async fn run(app: &App, show: &Show, consent: &Endings) -> Result<()> {
    let id = &show.trip_id;
    let trip = edit::live_trip(app, show).await?;
    overrides::set_revision(&app.store, show, 0).await?;
    match app.cluster.call(id, |client| client.delete_trip(DeleteTrip::new(id))).await {
        Ok(_) => return sync::run(app, id, None).await,
        Err(error) if error.is(pb::Code::BookingsAffected) => {}
        Err(error) => return Err(error),
    }
    let version = check(app, show, consent).await?;
    let request = CancelTrip::new(id).if_version(version).if_incarnation(trip.incarnation);
    edit::send_cancellation(app, request).await
}

/// Returns a version of the trip at which all of its bookings may end.
async fn check(app: &App, show: &Show, consent: &Endings) -> Result<u64> {
    let (trip, holds) = app.cluster.trip_with_holds(&show.trip_id).await?;
    let holds = holds.iter().filter(|hold| hold.granted_at_ms >= consent.granted_until_ms);
    Endings::of_holds(&trip, holds).check(consent)?;
    Ok(trip.version)
}
