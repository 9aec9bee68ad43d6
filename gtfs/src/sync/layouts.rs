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
//! A trip that keeps its vehicle is closed in three cases: the fleet has no vehicle for it, rule 5
//! reports it and the layout lacks some of its places, or the feed has another kind of vehicle.
//!
//! For example, a trip is imported with a coach of 50 seats, which the operator replaces with a
//! minibus. The minibus stays while the fleet has that coach. Once the fleet has a double-decker
//! for the trip, each sync reports it until `--swap-vehicles` gives it the double-decker.

use client_sdk::ids::TripId;
use client_sdk::{Error, OpenTrip, TripView, pb};

use super::baseline::LayoutHash;
use super::closures::{Cause, Closure};
use super::progress::has_past_departures;
use super::source_key::KnownVehicle;
use super::vehicles::Template;
use super::{Importer, Outcome, Refusal, Status, difference};
use crate::TripInstance;
use crate::fleet::Transport;

/// What a sync does about a trip's layout.
pub(super) struct LayoutChange<'a> {
    /// The new vehicle.
    pub(super) swap: Option<&'a Template<'a>>,
    /// What the trip's key is to have afterwards.
    pub(super) known: KnownVehicle,
    /// Why the trip's places are in doubt.
    pub(super) closure: Option<Closure>,
}

impl LayoutChange<'_> {
    pub(super) fn keep(known: KnownVehicle) -> Self {
        Self { swap: None, known, closure: None }
    }

    fn close(&mut self, reason: String) {
        self.closure = Some(Closure::whole(Cause::Vehicle, reason));
    }
}

impl Importer<'_> {
    /// What the import says of a departure's vehicle.
    pub(super) fn vehicle_of(&self, departure: &TripInstance) -> KnownVehicle {
        let template = self.vehicles.choice(departure.trip).template();
        KnownVehicle {
            layout: template.map(|it| it.layout_hash).unwrap_or_default(),
            transport: self.import.feed.trips[departure.trip].route_type.and_then(Transport::of),
        }
    }

    /// Says so if the feed has another kind of vehicle than the trip got its seats for.
    pub(super) fn other_transport(
        &self,
        current: &pb::GetTripResponse,
        departure: &TripInstance,
    ) -> Option<String> {
        let old = KnownVehicle::of(current).transport?;
        let new = self.vehicle_of(departure).transport?;
        (old != new).then(|| format!("route type: {} (was {})", new.name(), old.name()))
    }

    pub(super) async fn compare_vehicle(
        &self,
        trip: &TripId,
        current: &pb::GetTripResponse,
        departure: &TripInstance,
        outcome: &mut Outcome,
    ) -> Result<LayoutChange<'_>, Error> {
        let last = KnownVehicle::of(current);
        let Some(template) = self.vehicles.choice(departure.trip).template() else {
            let mut change = LayoutChange::keep(last);
            change.close("the rules of the fleet give it no vehicle".into());
            return Ok(change);
        };
        let mut change = self.compare_layout(trip, current, template, outcome).await?;
        // The fleet has chosen another layout for the new kind of vehicle, and the trip gets it.
        let is_replaced =
            last.layout != LayoutHash::default() && change.known.layout != last.layout;
        match self.other_transport(current, departure) {
            Some(line) if !is_replaced => change.close(format!("{line}, but it has the old seats")),
            _ => change.known.transport = self.vehicle_of(departure).transport.or(last.transport),
        }
        Ok(change)
    }

    async fn compare_layout<'t>(
        &self,
        trip: &TripId,
        current: &pb::GetTripResponse,
        template: &'t Template<'t>,
        outcome: &mut Outcome,
    ) -> Result<LayoutChange<'t>, Error> {
        let last = KnownVehicle::of(current);
        let mut change = LayoutChange::keep(last);
        // A departure settles no doubt about the vehicle, so a closure needs the comparison.
        let has_departed = has_past_departures(current);
        if has_departed && !outcome.closed.iter().any(|it| it.cause == Cause::Vehicle) {
            return Ok(change);
        }
        let is_as_last_time = last.layout == template.layout_hash;
        if is_as_last_time && !self.import.discard_changes {
            return Ok(change);
        }
        let with_seats = self.client.trip(trip, TripView::with_seats()).await?;
        if difference::has_layout(&with_seats, template.layout) {
            change.known.layout = template.layout_hash;
            return Ok(change);
        }
        let may_be_own_swap = last.layout == LayoutHash::default() && !self.import.discard_changes;
        if self.import.swap_vehicles && !may_be_own_swap && !has_departed {
            change.swap = Some(template);
            change.known.layout = template.layout_hash;
            return Ok(change);
        }
        let name = &template.layout.name;
        outcome.other_layout = Some(name.clone());
        outcome.may_be_own_vehicle = may_be_own_swap;
        let is_own_swap = may_be_own_swap || is_as_last_time;
        if !is_own_swap && difference::exceeds_layout(&with_seats, template.layout) {
            change.close(format!("it has places that its new layout {name:?} lacks"));
        }
        Ok(change)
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
        let current = self.client.trip(&wanted.trip, TripView::with_seats()).await?;
        if !difference::has_layout(&current, &wanted.layout) {
            outcome.status = Status::Conflict;
            outcome.refuse(Refusal::OtherLayout);
        }
        Ok(())
    }
}
