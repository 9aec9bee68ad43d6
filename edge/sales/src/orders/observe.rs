//! Reads what the cluster has of a booking.

use std::sync::Arc;

use base::error::Result;
use base::time::Time;
use client_sdk::TripView;
use client_sdk::pb::{self, HoldState};
use unicode_normalization::UnicodeNormalization as _;

use super::Order;
use super::bookings::{Booking, BookingStatus};
use super::follow::{Hold, Observation, Place};
use super::ride::Ride;
use super::tickets::MAX_CODES;
use super::{restore, split};
use crate::app::App;
use crate::catalog::shows::{self, Show};
use crate::catalog::{names, sync, trip_restore};

/// A hold with its trip, and a show that has the same stops.
pub(super) struct Read {
    pub(super) show: Arc<Show>,
    pub(super) trip: Option<Arc<pb::GetTripResponse>>,
    pub(super) hold: Option<pb::GetHoldResponse>,
}

impl Read {
    /// `show` must not be older than the booking, as a cached one can be. Fails while the trip is
    /// being restored, because a missing booking may still return.
    pub(super) async fn new(app: &App, mut show: Arc<Show>, booking: &Booking) -> Result<Self> {
        let mut synced = false;
        loop {
            let id = &show.trip_id;
            let hold = app.cluster.find_hold(id, booking.hold()).await?;
            let trip = app.trips.find_current(id).await?;
            if trip.as_deref().is_some_and(trip_restore::is_running) {
                return Err(trip_restore::unfinished());
            } else if trip.as_ref().is_some_and(|trip| trip_restore::is_ahead_of(&show, trip)) {
                // The hold may have been read before it returned.
                sync::run(app, id, None).await?;
                show = shows::get(&app.store, &booking.show_id).await?.into();
                continue;
            }
            let Some(own) = trip.as_ref().filter(|trip| show.terms.describe(trip)) else {
                // A restore may have opened the trip again since the show was read.
                let latest = Arc::new(shows::get(&app.store, &booking.show_id).await?);
                if latest.terms.incarnation == show.terms.incarnation {
                    return Ok(Self { show: latest, trip, hold: None });
                }
                show = latest;
                continue;
            };
            // Other seats can mean a vehicle swap that the catalog has not seen yet.
            let is_unexplained = booking.ride.vehicle == show.vehicle()
                && hold.as_ref().is_some_and(|hold| is_live(hold) && !booking.matches(hold));
            let is_current = show.terms.stops == shows::stops_of(own)
                && show.terms.has_correction_of(own)
                && !names::is_behind(app, &show, own);
            if is_current && (synced || !is_unexplained) {
                return Ok(Self { show, trip, hold });
            }
            sync::run(app, id, None).await?;
            show = shows::get(&app.store, &booking.show_id).await?.into();
            synced = true;
        }
    }

    /// The booking's hold, if it is live. Once the cluster has forgotten an id, a request with the
    /// same key can obtain another hold with it.
    pub(super) fn live_hold(&self, booking: &Booking) -> Option<&pb::GetHoldResponse> {
        let is_restored = self.trip.as_ref().is_some_and(|trip| trip.restore.is_some());
        self.hold.as_ref().filter(|hold| match booking.status {
            BookingStatus::Review | BookingStatus::Confirmed => {
                hold.state() == HoldState::Confirmed
            }
            // It may have been sold just before its trip was deleted.
            BookingStatus::Confirming if is_restored && hold.state() == HoldState::Confirmed => {
                true
            }
            _ => {
                let is_first = Time::from_wire(hold.granted_at_ms) < Some(booking.expires_at);
                is_live(hold) && !self.is_replaced(booking) && (is_first || booking.matches(hold))
            }
        })
    }

    /// Whether the trip's id now stands for another trip than the booking's.
    pub(super) fn is_replaced(&self, booking: &Booking) -> bool {
        !booking.ride.is_on(self.trip.as_ref().map(|trip| trip.incarnation))
    }

    /// For a booking without a live hold: whether a restore has undone the deletion of its trip.
    fn is_lost_in_restore(&self, booking: &Booking) -> bool {
        let Some(trip) = &self.trip else { return false };
        let has_tickets = booking.status == BookingStatus::Confirmed;
        // The holds of a trip that the show does not describe have not been read.
        let was_read = self.show.terms.describe(trip);
        has_tickets && was_read && trip_restore::has_reopened(trip, booking.ride.incarnation)
    }

    /// `ended_at` is the feed's report that the booking lost places.
    pub(super) async fn observe(
        &self,
        app: &App,
        order: &Order,
        booking: &Booking,
        ended_at: Option<Time>,
    ) -> Result<Observation> {
        let show = &self.show;
        let mut ride = booking.present_ride(show, &app.config);
        let trip = self.trip.as_ref().filter(|_| !self.is_replaced(booking));
        let is_cancelled = self.hold.as_ref().is_some_and(|it| it.state() == HoldState::Cancelled);
        let mut cancelled_seats = Vec::new();
        let hold = match (self.live_hold(booking), trip) {
            (Some(hold), _) if !booking.owns(hold) => Hold::Transferred,
            (Some(hold), _) => {
                let legs = split::whole_ride(hold);
                let from_stop = legs.from as u16;
                let to_stop = legs.to as u16;
                ride = Ride::new(show, from_stop, to_stop, &app.config);
                ride.booked_to = booked_destination(booking, hold, &ride);
                let mut seat_changes = split::changes(show, &hold.segments);
                if !hold.seats.is_empty() {
                    let labels = app.shows.seat_labels(&app.cluster, show).await?;
                    ride.seat_labels = labels.only(&hold.seats);
                    split::label(&mut seat_changes, &labels);
                }
                // The labels of the present vehicle say nothing about the seats of an earlier one.
                if hold.former_places {
                    ride.seat_labels.clone_from(&booking.ride.seat_labels);
                }
                // A returned seat that is not free yet can hide a cancellation from the count.
                let may_be_hidden = order.tickets_of(booking.id).any(|ticket| ticket.is_void())
                    && booking.seats.iter().any(|seat| !hold.seats.contains(seat));
                if hold.seats.len() < booking.seats.len() || may_be_hidden {
                    cancelled_seats = cancellations(app, show, booking, hold).await?;
                }
                Hold::Live {
                    places: places(app, show, hold).await?,
                    seat_changes,
                    from_stop,
                    to_stop,
                }
            }
            (None, Some(trip)) if trip.cancelled => {
                let explanation = shows::get(&app.store, &show.id).await?.cancel_reason;
                Hold::TripCancelled { explanation }
            }
            (None, Some(_)) if is_cancelled || ended_at.is_some() => Hold::Cancelled,
            (None, None) if self.is_lost_in_restore(booking) => Hold::LostInRestore,
            (None, None) if ended_at.is_some() => Hold::TripDeleted,
            (None, _) => Hold::Missing,
        };
        let is_event = show.event_id.is_some();
        let at = ended_at.unwrap_or_else(Time::now);
        let is_database_in_doubt = restore::is_database_in_doubt();
        Ok(Observation { hold, ride, cancelled_seats, is_event, at, is_database_in_doubt })
    }
}

pub(crate) fn is_live(hold: &pb::GetHoldResponse) -> bool {
    matches!(hold.state(), HoldState::Held | HoldState::Paying | HoldState::Confirmed)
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

async fn places(app: &App, show: &Show, hold: &pb::GetHoldResponse) -> Result<Vec<Place>> {
    if hold.seats.is_empty() {
        return Ok(vec![
            Place { seat: None, zone: Some(hold.zone.clone()) };
            hold.quantity as usize
        ]);
    }
    if hold.former_places {
        let place = |seat: &String| Place { seat: Some(seat.clone()), zone: None };
        return Ok(hold.seats.iter().map(place).collect());
    }
    let zones = app.shows.seat_zones(&app.cluster, show).await?;
    let place = |seat: &String| {
        let zone =
            zones.get(&String::from_iter(seat.nfc())).map(|&at| &show.terms.zone_at(at).name);
        Place { seat: Some(seat.clone()), zone: zone.cloned() }
    };
    Ok(hold.seats.iter().map(place).collect())
}

/// After a cancel and a swap, the hold alone does not tell which ticket has lost its seat. A group
/// with one code is not looked up.
async fn cancellations(
    app: &App,
    show: &Show,
    booking: &Booking,
    hold: &pb::GetHoldResponse,
) -> Result<Vec<String>> {
    if booking.seats.len() > MAX_CODES {
        return Ok(Vec::new());
    }
    let trip = &show.trip_id;
    let mut found = Vec::new();
    let layout = app.cluster.call(trip, |it| it.trip(trip, TripView::with_seats())).await?.seats;
    for (seat, number) in layout.into_iter().zip(0_u32..) {
        if !booking.seats.contains(&seat.name) {
            continue;
        }
        let mut history =
            app.cluster.call(trip, |it| it.explain_seat(trip, &seat.name, None)).await?.story;
        // It also has what the seat's present owners did with their other seats.
        history.retain(|it| it.hold_id == hold.hold_id && it.seats.contains(&number));
        let came_back = history.iter().any(|it| it.kind() == pb::ChangeKind::SwappedIn);
        if came_back || !hold.seats.contains(&seat.name) {
            history.retain(|it| it.kind() == pb::ChangeKind::Cancelled);
            found.extend(history.iter().map(|change| (change.version, seat.name.clone())));
        }
    }
    found.sort();
    Ok(found.into_iter().map(|(_, seat)| seat).collect())
}
