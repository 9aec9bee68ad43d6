//! Puts a live hold into the shop's terms: its ride, and the places of each passenger.

use std::collections::BTreeMap;
use std::sync::Arc;

use base::error::Result;
use base::time::Time;
use client_sdk::ids::Legs;
use client_sdk::pb;

use super::assignment::Place;
use super::bookings::Booking;
use super::disruption::record::{RideState, Zone};
use super::disruption::{self, Stretch};
use super::ride::Ride;
use super::split::{self, SeatChange};
use crate::app::App;
use crate::catalog::base_fares::BaseFares;
use crate::catalog::cache::SeatZones;
use crate::catalog::seat_labels::SeatLabels;
use crate::catalog::shows::Show;

pub(super) struct LiveHold<'a> {
    pub(super) app: &'a App,
    /// It has the stops that the hold's legs refer to.
    pub(super) show: &'a Show,
    pub(super) booking: &'a Booking,
    pub(super) hold: &'a pb::GetHoldResponse,
}

impl LiveHold<'_> {
    /// The first and the last stop. A booking whose ride is not served keeps its own.
    pub(super) fn legs(&self) -> [u16; 2] {
        let own = [self.booking.from_stop, self.booking.to_stop];
        self.hold.ride_legs().map_or(own, |legs| [legs.from as u16, legs.to as u16])
    }

    fn has_seats(&self) -> bool {
        !self.hold.seats.is_empty() || self.hold.segments.iter().any(|it| !it.seats.is_empty())
    }

    async fn labels(&self) -> Result<Arc<SeatLabels>> {
        if !self.has_seats() {
            return Ok(Arc::default());
        }
        self.app.shows.seat_labels(&self.app.cluster, self.show).await
    }

    /// With the labels of its seats, and without a disruption, which following it records.
    pub(super) async fn ride(&self) -> Result<Ride> {
        let Self { app, show, booking, hold } = *self;
        if hold.ride_legs().is_none() {
            let booked_to = booking.ride.booked_to.clone();
            let ride = booking.present_ride(show, &app.config);
            let seat_labels = SeatLabels::default();
            return Ok(Ride { booked_to, disruption: None, seat_labels, ..ride });
        }
        let [from, to] = self.legs();
        let mut ride = Ride::new(show, from, to, &app.config);
        ride.booked_to = booked_destination(booking, hold, &ride);
        // The labels of the present vehicle say nothing about the seats of an earlier one.
        if hold.former_places {
            ride.seat_labels.clone_from(&booking.ride.seat_labels);
            return Ok(ride);
        }
        // A party with general admission too has its first seats in any segment.
        let segments = if hold.has_plain_places() { &[][..] } else { &hold.segments[..] };
        let seats = hold.seats.iter().chain(segments.iter().flat_map(|segment| &segment.seats));
        ride.seat_labels = self.labels().await?.only(seats);
        Ok(ride)
    }

    /// Empty if its places have gaps or differ.
    pub(super) async fn seat_changes(&self) -> Result<Vec<SeatChange>> {
        if self.hold.segments.is_empty() || !self.hold.has_plain_places() {
            return Ok(Vec::new());
        }
        let mut changes = split::changes(self.show, &self.hold.segments);
        split::label(&mut changes, &*self.labels().await?);
        Ok(changes)
    }

    pub(super) async fn places(&self, ride: &Ride) -> Result<Vec<Place>> {
        let mut zones = None;
        if self.has_seats() && !self.hold.former_places {
            zones = Some(self.app.shows.seat_zones(&self.app.cluster, self.show).await?);
        }
        self.places_in(ride, zones.as_deref()).await
    }

    /// `zones` are those of the layout that has the hold's seats.
    pub(super) async fn places_in(
        &self,
        ride: &Ride,
        zones: Option<&SeatZones>,
    ) -> Result<Vec<Place>> {
        let Self { show, hold, .. } = *self;
        let party = hold.party_size() as usize;
        if hold.ride_legs().is_none() {
            let [from_stop, to_stop] = self.legs();
            let stretch = Stretch {
                from_stop,
                to_stop,
                origin: ride.origin.name.clone(),
                destination: ride.destination.name.clone(),
                seat: None,
                seat_label: None,
                zone: None,
            };
            return Ok(vec![Place { stretches: vec![stretch], ..Place::default() }; party]);
        }
        let zone_of = |seat: &String| zones?.name(&show.terms, seat).cloned();
        if hold.ride.is_some() {
            let labels = self.labels().await?;
            let passengers = disruption::places::of_passengers(show, hold, &labels, zone_of);
            return Ok(Vec::from_iter(passengers.into_iter().map(|stretches| Place {
                seat: stretches.first().and_then(|first| first.seat.clone()),
                zone: stretches.iter().find_map(|stretch| stretch.zone.clone()),
                stretches,
            })));
        }
        if hold.seats.is_empty() {
            return Ok(vec![Place { zone: Some(hold.zone.clone()), ..Place::default() }; party]);
        }
        let place = |seat: &String| Place {
            seat: Some(seat.clone()),
            zone: zone_of(seat),
            ..Place::default()
        };
        Ok(hold.seats.iter().map(place).collect())
    }

    pub(super) async fn state(&self, ride: &Ride, is_trip_cancelled: bool) -> Result<RideState> {
        let Self { booking, hold, .. } = *self;
        let may_have_other_zone = hold.ride.is_some()
            || booking.ride.disruption.is_some()
            || booking.ride.was_swapped_for(ride);
        let mut state = RideState::default();
        if may_have_other_zone {
            state.past_legs = Box::pin(self.legs_before_move()).await?;
            state.zones = Box::pin(self.zones()).await?;
        }
        let Some(sold) = &hold.ride else { return Ok(state) };
        let begins_elsewhere = sold.shortened && sold.from_stop != ride.origin.name;
        Ok(RideState {
            is_shortened: sold.shortened,
            booked_from: begins_elsewhere.then(|| sold.from_stop.clone()),
            has_no_legs: sold.legs.is_none(),
            is_trip_cancelled: is_trip_cancelled && !hold.has_plain_places(),
            is_displaced: sold.displaced,
            signature: disruption::places::signature(hold),
            ..state
        })
    }

    /// A leg is past once the trip has left the stop at which it ends.
    pub(super) fn past_legs(&self) -> usize {
        let [from, to] = self.legs();
        (from + 1..=to).take_while(|&stop| self.show.has_departed(stop)).count()
    }

    /// The legs that were past when the booking got places that the shop does not know yet. The
    /// shop can learn of a move late, and the legs since then were travelled on the new places.
    async fn legs_before_move(&self) -> Result<usize> {
        let past_legs = self.past_legs();
        // The seats of an earlier vehicle have no history in the present one.
        if past_legs == 0 || self.hold.former_places {
            return Ok(past_legs);
        }
        let Some(moved_at) = self.moved_at().await? else { return Ok(past_legs) };
        let terms = &self.show.terms;
        let was_left = |&stop: &u16| terms.left_at(stop).is_some_and(|left| left < moved_at);
        let [from, to] = self.legs();
        Ok((from + 1..=to).take(past_legs).take_while(was_left).count())
    }

    /// When the booking got those places, if a seat's history or the trip's tells.
    async fn moved_at(&self) -> Result<Option<Time>> {
        let Self { show, booking, hold, .. } = *self;
        if let Some(new_seat) = hold.seats.iter().find(|seat| !booking.seats.contains(seat)) {
            return self.last_change(new_seat, pb::ChangeKind::SwappedIn).await;
        }
        if booking.ride.vehicle != show.vehicle() {
            let swap = show.terms.late_swap.filter(|it| it.former_vehicle == booking.ride.vehicle);
            return Ok(swap.map(|it| it.done_by));
        }
        let is_standing_throughout = hold.quantity > 0 && hold.segments.is_empty();
        match booking.seats.first() {
            Some(old_seat) if is_standing_throughout => {
                self.last_change(old_seat, pb::ChangeKind::SwappedOut).await
            }
            _ => Ok(None),
        }
    }

    /// The time of the booking's last change of this kind on the seat.
    async fn last_change(&self, seat: &str, kind: pb::ChangeKind) -> Result<Option<Time>> {
        let trip = &self.show.trip_id;
        let read = self.app.cluster.call(trip, |client| client.explain_seat(trip, seat, None));
        let history = read.await?.story;
        let is_wanted = |it: &&pb::Change| it.hold_id == self.hold.hold_id && it.kind() == kind;
        Ok(history.iter().rfind(is_wanted).and_then(|it| Time::from_wire(it.at_ms)))
    }

    pub(super) async fn zones(&self) -> Result<BTreeMap<String, Zone>> {
        let [from, to] = self.legs();
        let legs = Legs::new(from, to)?;
        let terms = &self.show.terms;
        let fares = BaseFares::load(self.app, self.show, legs).await?;
        let mut zones = BTreeMap::new();
        let unpriced = terms.unpriced.iter().map(|name| (name, None));
        let priced = terms.present_and_dropped_zones().map(|zone| (&zone.name, fares.known(zone)));
        for (name, fare) in unpriced.chain(priced) {
            let zone = || Zone { fare, former_names: terms.former_names(name).to_vec() };
            zones.entry(name.clone()).or_insert_with(zone);
        }
        Ok(zones)
    }
}

/// The stop that a shortened ride was booked to.
fn booked_destination(
    booking: &Booking,
    hold: &pb::GetHoldResponse,
    ride: &Ride,
) -> Option<String> {
    let booked = if !hold.booked_to_stop.is_empty() {
        Some(hold.booked_to_stop.clone())
    } else if booking.ride.destination.name == ride.destination.name {
        // A booking that reconciliation has made again was never longer in the cluster.
        booking.ride.booked_to.clone()
    } else {
        None
    };
    booked.filter(|name| *name != ride.destination.name)
}
