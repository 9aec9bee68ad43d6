//! Previews and applies changes to trips that are on sale.

use client_sdk::ids::TripId;
use client_sdk::pb::{self, Code};
use client_sdk::{CancelTrip, Error, OpenTrip, SetSale, UpdateTrip};
use futures::TryStreamExt as _;

use super::{AffectedBooking, Importer, Mode, Outcome, Refusal};

/// How often to preview an update while new bookings keep outdating the preview.
const MAX_PREVIEWS: usize = 10;

impl Importer<'_> {
    /// Updates a trip and lists the bookings that do not fit.
    pub(super) async fn update(
        &self,
        current: &pb::GetTripResponse,
        wanted: OpenTrip,
        outcome: &mut Outcome,
    ) -> Result<(), Error> {
        let update = pb::TripUpdate {
            rules: (current.rules != Some(wanted.rules)).then_some(wanted.rules),
            rename_stops: self.import.rename_stops && wanted.stops.len() == current.stops.len(),
            title: Some(wanted.title),
            stops: wanted.stops,
            source: Some(self.import.source),
            ..Default::default()
        };
        let outdated =
            |error: &Error| matches!(error.code(), Code::VersionMismatch | Code::BookingsAffected);
        for _ in 1..MAX_PREVIEWS {
            match self.try_update(&wanted.trip, &update, outcome).await {
                Err(error) if outdated(&error) => {}
                result => return result,
            }
        }
        self.try_update(&wanted.trip, &update, outcome).await
    }

    async fn try_update(
        &self,
        trip: &TripId,
        update: &pb::TripUpdate,
        outcome: &mut Outcome,
    ) -> Result<(), Error> {
        let preview = self.client.preview_update(trip, update).await?;
        outcome.kept = preview.kept;
        outcome.bookings = preview.moves.into_iter().map(affected).collect();
        if self.import.mode == Mode::Preview {
            return Ok(());
        }
        if preview.unfit > 0 && !self.import.force {
            outcome.refuse(Refusal::BookingsAffected);
            return Ok(());
        }
        let mut request = UpdateTrip::new(trip, update.clone());
        if !outcome.bookings.is_empty() {
            // The version check ensures that only the listed bookings are affected.
            request = request.force(self.import.force).if_version(preview.version);
        }
        self.client.update_trip(request).await?;
        outcome.applied = true;
        Ok(())
    }

    /// Cancels a trip and lists its holds and bookings.
    pub(super) async fn cancel(
        &self,
        trip: &TripId,
        current: &pb::GetTripResponse,
        outcome: &mut Outcome,
    ) -> Result<(), Error> {
        if self.import.mode != Mode::Preview && !current.closed {
            // Otherwise a hold could be granted between the listing and the cancellation.
            self.client.set_sale(SetSale::new(trip, pb::SaleAction::Close)).await?;
        }
        let holds = self
            .client
            .list_holds(pb::ListHoldsRequest { trip_id: trip.to_string(), ..Default::default() });
        let ended = |hold| AffectedBooking::new(hold, "ends with the trip".into());
        outcome.bookings = holds.map_ok(ended).try_collect().await?;
        if self.import.mode != Mode::Preview {
            self.client.cancel_trip(CancelTrip::new(trip)).await?;
            outcome.applied = true;
        }
        Ok(())
    }
}

fn affected(change: pb::Move) -> AffectedBooking {
    let reason = match change.unfit_reason.as_str() {
        "" => format!("moves to {}", change.new_seats.join(" ")),
        why => format!("ends with the update: {why}"),
    };
    AffectedBooking::new(change.hold.unwrap_or_default(), reason)
}
