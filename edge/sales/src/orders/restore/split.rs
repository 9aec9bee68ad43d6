//! Books paid rides with seat changes again.
//!
//! The batch that holds on a frozen trip cannot ask for seat changes, so the trip is thawed for
//! these holds. After a crash, the next attempt freezes it again and confirms a hold that it finds.

use base::error::Result;
use base::{crash, ids};
use client_sdk::ids::HoldId;
use client_sdk::{HoldWith, TripView, pb};

use super::findings::Findings;
use super::obstacles::{Obstacles, Places, contains};
use super::rebook::{
    as_booked, confirm, entitlements, legs_of, other_seats, payment_times, record_fence, segments,
};
use super::trip::{Trip, refusal, unless_closed};
use crate::catalog::shows::Show;
use crate::orders::bookings::Booking;
use crate::orders::locked;

/// The refusals that follow if another client stops the sale just before a hold.
const NOT_ON_SALE: [pb::Code; 3] =
    [pb::Code::TripFrozen, pb::Code::SaleClosed, pb::Code::SaleNotOpen];

/// The trip must be frozen, and have its channels back. `rules` are those that it will get back.
pub(super) async fn rebook(
    trip: Trip<'_>,
    show: &Show,
    rules: pb::SaleRules,
    mut bookings: Vec<Booking>,
    obstacles: &Obstacles<'_>,
    findings: &mut Findings,
) -> Result<()> {
    let read = trip.read(TripView::with_seats()).await?;
    if read.cancelled {
        return Ok(());
    }
    let paid_at = payment_times(trip, show).await?;
    bookings.sort_by_key(|booking| paid_at.get(&booking.id).copied());
    let mut rides = Vec::new();
    for booking in bookings {
        if trip.hold(booking.hold()).await?.is_none() {
            rides.extend(LostRide::new(trip, booking, &read, rules)?);
        }
    }
    if rides.is_empty() {
        return Ok(());
    }
    let result = book_all(trip, rules, &rides, obstacles, findings).await;
    trip.freeze().await?;
    result
}

async fn book_all(
    trip: Trip<'_>,
    rules: pb::SaleRules,
    rides: &[LostRide],
    obstacles: &Obstacles<'_>,
    findings: &mut Findings,
) -> Result<()> {
    trip.thaw_without_limits(rules).await?;
    crash::point("sale_thawed");
    for ride in rides {
        obstacles.release_holds(&ride.segments, findings).await?;
        ride.book(trip).await?;
    }
    Ok(())
}

struct LostRide {
    booking: Booking,
    /// The seats on its tickets.
    segments: Vec<Places>,
    hold: HoldWith,
}

impl LostRide {
    /// `None` if the booking is owed no seats, or the trip lacks its stops.
    fn new(
        trip: Trip<'_>,
        booking: Booking,
        read: &pb::GetTripResponse,
        rules: pb::SaleRules,
    ) -> Result<Option<Self>> {
        let Some(legs) = legs_of(&booking, read) else { return Ok(None) };
        let Some(hold) = other_seats(trip, &booking, legs)? else { return Ok(None) };
        let segments = segments(&booking, &Places::of_booking(&booking, legs), read);
        let segments = segments.unwrap_or_default();
        let is_own =
            |seat: &&pb::SeatInfo| segments.iter().any(|it| contains(&it.seats, &seat.name));
        let attributes =
            read.seats.iter().filter(is_own).fold(0, |all, seat| all | seat.attributes);
        let stated = entitlements(&booking, attributes & rules.entitlements);
        let hold = as_booked(hold, &booking, read).entitlements(stated);
        let hold = hold.split_seats(true).after_departure(true).override_rules(true);
        let hold = hold.after_close(read.closed);
        Ok(Some(Self { booking, segments, hold }))
    }

    async fn book(&self, trip: Trip<'_>) -> Result<()> {
        let id = self.booking.hold();
        let hold = self.hold.clone();
        let held = trip.call(|client| client.send(hold)).await.map(drop);
        if held.as_ref().is_err_and(|error| NOT_ON_SALE.iter().any(|&code| error.is(code))) {
            // The cluster repeats its refusal for this id, so the next attempt needs another.
            let next = HoldId::from(ids::derive(&["split again", &id.to_string()]));
            locked::set_hold(trip.app, &self.booking, next).await?;
        }
        if unless_closed(refusal(held)?)?.is_none() {
            crash::point("split_held");
            refusal(trip.call(|client| client.confirm(confirm(trip, id))).await)?;
        }
        record_fence(trip, &self.booking).await
    }
}
