//! Reads what the cluster has of a booking.

use std::collections::BTreeMap;
use std::sync::Arc;

use base::error::Result;
use base::time::Time;
use client_sdk::TripView;
use client_sdk::pb::{self, HoldState};

use super::Order;
use super::bookings::{Booking, BookingStatus};
use super::disruption::record::{RideState, Zone};
use super::follow::{Hold, Observation};
use super::issues::questions::Question;
use super::live_hold::LiveHold;
use super::restore;
use super::tickets::MAX_CODES;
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
            // Its confirm would cancel the old places, so it waits for the end of the review.
            BookingStatus::Review if booking.is_exchange_in_cluster() => is_live(hold),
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

    /// The zones of the trip, with their fares for the ride. Empty if the booking has ended.
    pub(super) async fn zones(
        &self,
        app: &App,
        booking: &Booking,
    ) -> Result<BTreeMap<String, Zone>> {
        match self.live_hold(booking) {
            Some(hold) => LiveHold { app, show: &self.show, booking, hold }.zones().await,
            None => Ok(BTreeMap::new()),
        }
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
        let mut state = RideState::default();
        let hold = match (self.live_hold(booking), trip) {
            (Some(hold), _) if !booking.owns(hold) => Hold::Transferred,
            // Its ride was over when it lost its places or its stops, so its tickets are a record.
            (Some(hold), _) if is_record(hold) => Hold::Missing,
            (Some(hold), _) => {
                let live = LiveHold { app, show, booking, hold };
                let legs = live.legs();
                ride = live.ride().await?;
                state = live.state(&ride, trip.is_some_and(|trip| trip.cancelled)).await?;
                state.are_fares_left_to_staff = order.has_asked(booking.id, Question::UnknownFare);
                // A returned seat that is not free yet can hide a cancellation from the count.
                let may_be_hidden = order.tickets_of(booking.id).any(|ticket| ticket.is_void())
                    && booking.seats.iter().any(|seat| !hold.seats.contains(seat));
                let has_shrunk = hold.party_size() < booking.quantity && !booking.seats.is_empty();
                if has_shrunk || may_be_hidden {
                    cancelled_seats = cancellations(app, show, booking, hold).await?;
                }
                Hold::Live {
                    places: live.places(&ride).await?,
                    seat_changes: live.seat_changes().await?,
                    from_stop: legs[0],
                    to_stop: legs[1],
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
        Ok(Observation { hold, ride, cancelled_seats, state, is_event, at, is_database_in_doubt })
    }
}

pub(crate) fn is_live(hold: &pb::GetHoldResponse) -> bool {
    matches!(hold.state(), HoldState::Held | HoldState::Paying | HoldState::Confirmed)
}

fn is_record(hold: &pb::GetHoldResponse) -> bool {
    let is_over = |ride: &pb::Ride| hold.former_places || ride.legs.is_none() && !ride.displaced;
    hold.ride.as_deref().is_some_and(is_over)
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
