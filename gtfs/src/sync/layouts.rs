//! Decides what an import does about a trip on sale that has another layout than its own.
//!
//! A plain import refuses the trip. For a sync, the first rule that applies decides:
//!
//! 1. A trip that has departed keeps its vehicle.
//! 2. If the import has the same layout for the trip as last time, the trip keeps its vehicle. Any
//!    difference is then the operator's own swap.
//! 3. If the trip already sells the places of the layout, nothing differs.
//! 4. If the last layout is not known, as after an earlier release, the operator may have swapped
//!    the vehicle. The sync reports the trip. It swaps only if it may also discard changes.
//! 5. Otherwise the sync reports the trip, or swaps its vehicle if it is asked to.
//!
//! For example, a trip is imported with a coach of 50 seats, which the operator replaces with a
//! minibus. The minibus stays while the fleet has that coach. Once the fleet has a double-decker
//! for the trip, each sync reports it until `--swap-vehicles` gives it the double-decker.

use client_sdk::ids::TripId;
use client_sdk::{Error, OpenTrip, TripView, pb};

use super::baseline::LayoutHash;
use super::progress::has_past_departures;
use super::source_key::SourceKey;
use super::vehicles::Template;
use super::{Importer, Outcome, Refusal, Status, difference};

/// What a sync does about a trip's layout.
pub(super) struct LayoutChange<'a> {
    /// The new vehicle.
    pub(super) swap: Option<&'a Template<'a>>,
    /// What the trip's baseline is to have afterwards.
    pub(super) hash: LayoutHash,
}

impl LayoutChange<'_> {
    pub(super) fn none(trip: &pb::GetTripResponse) -> Self {
        let baseline = SourceKey::of(trip).and_then(|key| key.baseline());
        Self { swap: None, hash: baseline.map(|it| it.layout).unwrap_or_default() }
    }
}

impl Importer<'_> {
    pub(super) async fn compare_layout<'t>(
        &self,
        trip: &TripId,
        current: &pb::GetTripResponse,
        template: &'t Template<'t>,
        outcome: &mut Outcome,
    ) -> Result<LayoutChange<'t>, Error> {
        let none = LayoutChange::none(current);
        if has_past_departures(current) {
            return Ok(none);
        }
        let is_as_last_time = none.hash == template.layout_hash;
        if is_as_last_time && !self.import.discard_changes {
            return Ok(none);
        }
        if self.has_layout(trip, template.layout).await? {
            return Ok(LayoutChange { swap: None, hash: template.layout_hash });
        }
        let may_be_own_swap = none.hash == LayoutHash::default() && !self.import.discard_changes;
        if self.import.swap_vehicles && !may_be_own_swap {
            return Ok(LayoutChange { swap: Some(template), hash: template.layout_hash });
        }
        outcome.other_layout = Some(template.layout.name.clone());
        outcome.may_be_own_vehicle = may_be_own_swap;
        Ok(none)
    }

    /// Refuses a trip that is on sale with another layout than that of `wanted`.
    pub(super) async fn check_layout(
        &self,
        wanted: OpenTrip,
        outcome: &mut Outcome,
    ) -> Result<(), Error> {
        // Replaying the original request is cheaper than listing the seats.
        match self.client.open_trip(wanted.clone()).await {
            Err(Error::Refused(_)) => {}
            replayed => return replayed.map(drop),
        }
        if !self.has_layout(&wanted.trip, &wanted.layout).await? {
            outcome.status = Status::Conflict;
            outcome.refuse(Refusal::OtherLayout);
        }
        Ok(())
    }

    async fn has_layout(&self, trip: &TripId, layout: &pb::Layout) -> Result<bool, Error> {
        let current = self.client.trip(trip, TripView::with_seats()).await?;
        Ok(difference::has_layout(&current, layout))
    }
}
