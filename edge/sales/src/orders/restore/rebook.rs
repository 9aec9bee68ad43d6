//! Gives bookings the places that the database records, on a trip whose sale is suspended.

use std::collections::HashMap;
use std::time::Duration;

use base::error::{Error, Result};
use base::store::sql;
use base::time::Time;
use base::{crash, ids};
use client_sdk::ids::{HoldId, Legs};
use client_sdk::pb::{self, HoldState, LatePolicy};
use client_sdk::{
    Cancel, Confirm, Hold, HoldBest, HoldQuantity, HoldWith, LeaveWaitlist, Swap, TripView,
    new_command_id,
};
use gateway::inventory::views::Entitlement;

use super::exchanges;
use super::findings::Findings;
use super::obstacles::{Obstacles, Places, contains, without};
use super::target::Target;
use super::trip::{Trip, refusal, unless_closed};
use crate::catalog::shows::Show;
use crate::orders::bookings::{Booking, BookingStatus};
use crate::orders::locked;
use crate::orders::tickets;

pub(super) struct Rebooking<'a> {
    pub(super) trip: Trip<'a>,
    pub(super) target: &'a Target,
    pub(super) obstacles: Obstacles<'a>,
    pub(super) findings: &'a mut Findings,
    /// Whether the sale has been closed since the restore.
    pub(super) is_closed: bool,
}

impl Rebooking<'_> {
    /// Takes the live bookings that differ from the cluster. Each step frees places for the next.
    pub(super) async fn run(&mut self, show: &Show, bookings: &[&Booking]) -> Result<()> {
        let fences = fences(self.trip, show).await?;
        let fence = |booking: &Booking| fences.get(&booking.id).copied().unwrap_or(0);
        let (unpaid, mut paid): (Vec<&Booking>, Vec<&Booking>) =
            bookings.iter().copied().partition(|booking| booking.is_unpaid());
        // Of two sales of one seat, the earlier one was cancelled without the shop noticing.
        paid.sort_by_key(|booking| std::cmp::Reverse(fence(booking)));
        for booking in &paid {
            self.confirm(booking, fence(booking)).await?;
        }
        let paid_at = payment_times(self.trip, show).await?;
        let rank =
            |it: &Booking| (it.status == BookingStatus::Confirming, paid_at.get(&it.id).copied());
        if paid.iter().any(|booking| booking.ride.is_worse()) {
            let mut by_payment = paid.clone();
            by_payment.sort_by_key(|booking| rank(booking));
            Box::pin(self.book_as_sold(&by_payment)).await?;
        }
        let shortens = bookings.iter().any(|booking| booking.ride.booked_to.is_some());
        self.trip.redefine(&self.target.definition, shortens, self.findings).await?;
        self.trip.restore_classes(&self.target.definition.trip.classes, self.findings).await?;
        let read = self.trip.read(TripView::with_seats()).await?;
        let vehicle = show.vehicle_of(&read);
        // Seat names of another vehicle prove nothing.
        let sold_at = |booking: &Booking| match booking.ride.vehicle {
            Some(own) if own != vehicle => 0,
            _ => fence(booking),
        };
        let mut has_moved = true;
        while std::mem::take(&mut has_moved) {
            for booking in &paid {
                has_moved |= self.move_back(booking, sold_at(booking)).await?;
            }
        }
        // Standing places and other seats can run out, so the earlier payment gets them first.
        paid.sort_by_key(|booking| booking.seats.is_empty().then(|| rank(booking)));
        let mut unseated = Vec::new();
        for booking in paid {
            let Some(places) = self.missing(booking, &read).await? else { continue };
            let has_places = if !booking.has_plain_places() {
                // Its seats are only a part of its places, and would count as a partial cancel.
                false
            } else if booking.is_split() {
                self.clear_segments(booking, &places, sold_at(booking), &read).await?
            } else {
                self.book(booking, &places, sold_at(booking)).await?
            };
            if !has_places {
                unseated.push((booking, places));
            }
        }
        unseated.sort_by_key(|(booking, _)| rank(booking));
        for (booking, places) in unseated {
            self.reseat(booking, &places).await?;
        }
        for booking in unpaid.into_iter().filter(|it| !self.is_closed && it.has_plain_places()) {
            if let Some(places) = self.missing(booking, &read).await? {
                self.reserve(booking, &places, read.rules.unwrap_or_default()).await?;
            }
        }
        Ok(())
    }

    /// No command makes a displaced booking. If the cluster has also lost the update that displaced
    /// it, the lost bookings get any places of the older trip, and the update is repeated.
    async fn book_as_sold(&self, paid: &[&Booking]) -> Result<()> {
        let trip = self.trip;
        let present = trip.definition().await?;
        let wanted = &self.target.definition;
        if present.layout == wanted.layout && present.trip.stops == wanted.trip.stops {
            return Ok(());
        }
        for booking in paid {
            let [origin, destination] = booking.ride.booked_stops();
            let from = find_stop(&present.trip, origin, booking.from_stop);
            let stops = from.zip(find_stop(&present.trip, destination, booking.to_stop));
            let Some(legs) = stops.and_then(|(from, to)| Legs::new(from, to).ok()) else {
                continue;
            };
            let is_lost = trip.hold(booking.hold()).await?.is_none();
            if is_lost && let Some(hold) = any_places(trip, booking, legs, &present.layout)? {
                self.grant_between(booking, hold, [origin, destination]).await?;
            }
        }
        Ok(())
    }

    /// Repeats the confirm and the partial cancellations of a hold that the cluster has.
    async fn confirm(&mut self, booking: &Booking, sold_at: u64) -> Result<()> {
        let trip = self.trip;
        let id = booking.hold();
        let Some(hold) = trip.hold(id).await?.filter(|it| booking.owns(it)) else { return Ok(()) };
        if hold.state() == HoldState::Expired {
            let sold_at = if booking.matches(&hold) { sold_at } else { 0 };
            for segment in Places::of_segments(&hold)? {
                self.obstacles.clear(&segment, sold_at, self.findings).await?;
            }
        }
        if hold.state() != HoldState::Confirmed {
            refusal(trip.call(|client| client.confirm(confirm(trip, id))).await)?;
        }
        let surplus = hold.party_size().saturating_sub(booking.quantity);
        if surplus > 0 {
            let mut seats = without(&hold.seats, &booking.seats);
            seats.truncate(if hold.has_plain_places() { surplus as usize } else { 0 });
            let quantity = if seats.is_empty() { surplus } else { 0 };
            // A cancel by quantity must not run twice.
            let key =
                ids::derive(&[&trip.gate.run, &id.to_string(), &booking.quantity.to_string()]);
            let cancel = Cancel { id: Some(key), seats, quantity, ..Cancel::all(trip.id, id) };
            refusal(trip.call(|client| client.cancel(cancel)).await)?;
        }
        Ok(())
    }

    /// Repeats lost swaps. Returns whether a seat has moved.
    async fn move_back(&mut self, booking: &Booking, sold_at: u64) -> Result<bool> {
        let trip = self.trip;
        let Some(hold) = trip.hold(booking.hold()).await? else { return Ok(false) };
        let is_newer = sold_at == 0 || (sold_at + 1..=self.target.position).contains(&hold.fence);
        let is_split = booking.is_split() || !hold.segments.is_empty() || !hold.has_plain_places();
        if is_newer || is_split || hold.state() != HoldState::Confirmed || !booking.owns(&hold) {
            return Ok(false);
        }
        let give = without(&hold.seats, &booking.seats);
        let take = without(&booking.seats, &hold.seats);
        let mut has_moved = false;
        for (give, take) in give.into_iter().zip(take) {
            let places = Places { seats: vec![take.clone()], ..Places::of_hold(&hold)? };
            self.obstacles.clear(&places, sold_at, self.findings).await?;
            let swap = Swap::new(trip.id, booking.hold(), [give], [take]);
            has_moved |= trip.thawed(|batch| batch.swap(swap)).await?.is_none();
        }
        Ok(has_moved)
    }

    /// The places to take, if the cluster lacks the booking and the trip serves its stops.
    async fn missing(
        &self,
        booking: &Booking,
        read: &pb::GetTripResponse,
    ) -> Result<Option<Places>> {
        if self.trip.hold(booking.hold()).await?.is_some() {
            return Ok(None);
        }
        Ok(legs_of(booking, read).map(|legs| Places::of_booking(booking, legs)))
    }

    /// Returns whether the booking has its places.
    async fn book(&mut self, booking: &Booking, places: &Places, sold_at: u64) -> Result<bool> {
        let hold = self.hold(booking, places, None)?;
        if self.grant(booking, hold.clone()).await?.is_none() {
            return Ok(true);
        }
        self.obstacles.clear(places, sold_at, self.findings).await?;
        Ok(self.grant(booking, hold).await?.is_none())
    }

    /// The seats of a split booking cannot be held by name. This frees them for `split.rs`.
    /// Returns whether that has succeeded.
    async fn clear_segments(
        &mut self,
        booking: &Booking,
        whole: &Places,
        sold_at: u64,
        read: &pb::GetTripResponse,
    ) -> Result<bool> {
        let Some(segments) = segments(booking, whole, read) else { return Ok(false) };
        let mut has_all = true;
        for places in &segments {
            self.obstacles.clear(places, sold_at, self.findings).await?;
            has_all &= self.obstacles.are_free(places).await?;
        }
        Ok(has_all)
    }

    /// Books other seats, in the zone of the dearest ticket.
    async fn reseat(&self, booking: &Booking, places: &Places) -> Result<()> {
        let hold = match booking.has_plain_places() {
            true => other_seats(self.trip, booking, places.legs)?,
            false => any_places(self.trip, booking, places.legs, &self.target.definition.layout)?,
        };
        if let Some(hold) = hold {
            self.grant(booking, hold).await?;
        }
        Ok(())
    }

    /// Holds the places of an unpaid booking for the rest of its time, if they are free.
    async fn reserve(
        &self,
        booking: &Booking,
        places: &Places,
        rules: pb::SaleRules,
    ) -> Result<()> {
        let left_ms = (booking.expires_at.0 - Time::now().0).max(0).cast_unsigned();
        let ttl =
            Duration::from_millis(left_ms.clamp(rules.min_hold_ttl_ms, rules.max_hold_ttl_ms));
        self.grant(booking, self.hold(booking, places, Some(ttl))?).await.map(drop)
    }

    fn hold(&self, booking: &Booking, places: &Places, ttl: Option<Duration>) -> Result<HoldWith> {
        let trip = self.trip.id;
        let id = booking.hold();
        let legs = Some(places.legs);
        let buyer = booking.user_id.parse()?;
        Ok(if places.seats.is_empty() {
            let hold = HoldQuantity::new(trip, &places.zone, places.quantity);
            HoldQuantity { id, buyer, legs, ttl, ..hold }.into()
        } else {
            Hold { id, buyer, legs, ttl, ..Hold::seats(trip, &places.seats) }.into()
        })
    }

    /// The attributes of the booking's seats that need an entitlement on this trip.
    fn kept_attributes(&self, booking: &Booking) -> u32 {
        let definition = &self.target.definition;
        let kept = definition.trip.rules.unwrap_or_default().entitlements;
        let places = definition.layout.rows.iter().flat_map(|row| &row.places);
        let own =
            places.filter(|it| it.attributes & kept != 0 && contains(&booking.seats, &it.seat));
        own.fold(0, |all, place| all | place.attributes) & kept
    }

    /// Holds the places, and confirms them if they are paid. Returns the refusal, if any.
    async fn grant(&self, booking: &Booking, hold: HoldWith) -> Result<Option<Error>> {
        let ride = &booking.ride;
        self.grant_between(booking, hold, [&ride.origin.name, &ride.destination.name]).await
    }

    async fn grant_between(
        &self,
        booking: &Booking,
        hold: HoldWith,
        [origin, destination]: [&str; 2],
    ) -> Result<Option<Error>> {
        let trip = self.trip;
        let id = booking.hold();
        let hold =
            as_booked(hold, booking, &self.target.definition.trip).between(origin, destination);
        let hold = hold.entitlements(entitlements(booking, self.kept_attributes(booking)));
        // A paid booking returns even if its ride is over by now.
        let hold = hold.after_close(self.is_closed).after_departure(!booking.is_unpaid());
        let send = |hold: HoldWith| {
            trip.thawed(move |batch| match booking.is_unpaid() {
                true => batch.hold(hold),
                false => batch.hold(hold).confirm(confirm(trip, id)),
            })
        };
        let mut refused = send(hold.clone()).await?;
        // The booking may come from a waitlist entry, which has its id and is waiting again.
        if refused.as_ref().is_some_and(|error| error.is(pb::Code::IdReused)) {
            refusal(trip.call(|it| it.leave_waitlist(LeaveWaitlist::new(trip.id, id))).await)?;
            refused = send(hold).await?;
        }
        crash::point("booking_restored");
        record_fence(trip, booking).await?;
        if self.is_closed { unless_closed(refused) } else { Ok(refused) }
    }
}

/// The booking's ride, if the trip serves its stops.
pub(super) fn legs_of(booking: &Booking, trip: &pb::GetTripResponse) -> Option<Legs> {
    let from = find_stop(trip, &booking.ride.origin.name, booking.from_stop)?;
    Legs::new(from, find_stop(trip, &booking.ride.destination.name, booking.to_stop)?).ok()
}

fn find_stop(trip: &pb::GetTripResponse, name: &str, former: u16) -> Option<u16> {
    let visits = trip.stops.iter().zip(0_u16..).filter(|(stop, _)| stop.name == name);
    visits.map(|(_, index)| index).min_by_key(|index| index.abs_diff(former))
}

/// `None` if the trip lacks the stop of a change.
pub(super) fn segments(
    booking: &Booking,
    whole: &Places,
    trip: &pb::GetTripResponse,
) -> Option<Vec<Places>> {
    let part = |seats: &[String], from, to| {
        let legs = Legs::new(from, to).ok()?;
        Some(Places { seats: seats.to_vec(), zone: whole.zone.clone(), legs, ..*whole })
    };
    let mut all = Vec::new();
    let mut seats = &whole.seats;
    let mut from = whole.legs.from();
    for change in &booking.seat_changes {
        let to = find_stop(trip, &change.stop_name, change.stop)?;
        all.push(part(seats, from, to)?);
        seats = &change.seats;
        from = to;
    }
    all.push(part(seats, from, whole.legs.to())?);
    Some(all)
}

/// The best seats in the zone of the dearest ticket, if the booking is owed any.
pub(super) fn other_seats(
    trip: Trip<'_>,
    booking: &Booking,
    legs: Legs,
) -> Result<Option<HoldWith>> {
    // A late payment may never have had its seats.
    let is_owed = booking.status != BookingStatus::Confirming && !booking.seats.is_empty();
    let dearest = tickets::issue(booking).into_iter().max_by_key(|ticket| ticket.price);
    let Some(ticket) = dearest.filter(|_| is_owed && !booking.ride.is_over(Time::now())) else {
        return Ok(None);
    };
    let hold = HoldBest::new(trip.id, booking.quantity).zone(ticket.zone);
    Ok(Some(hold.id(booking.hold()).buyer(booking.user_id.parse()?).legs(legs).into()))
}

/// Places for the whole party, in the zone that was sold to its dearest ticket. `None` if the trip
/// lacks that zone, or the booking is owed no places.
fn any_places(
    trip: Trip<'_>,
    booking: &Booking,
    legs: Legs,
    layout: &pb::Layout,
) -> Result<Option<HoldWith>> {
    if booking.status == BookingStatus::Confirming {
        return Ok(None);
    }
    let dearest = tickets::issue(booking).into_iter().max_by_key(|ticket| ticket.price);
    let Some(ticket) = dearest else { return Ok(None) };
    let name = booking.ride.booked_zone(ticket.id.number).unwrap_or(&ticket.zone);
    let Some(zone) = layout.zones.iter().find(|zone| zone.name == *name) else { return Ok(None) };
    let id = booking.hold();
    let buyer = booking.user_id.parse()?;
    Ok(Some(if zone.general_admission_capacity.is_some() {
        let hold = HoldQuantity::new(trip.id, name, booking.quantity);
        HoldQuantity { id, buyer, legs: Some(legs), ..hold }.into()
    } else {
        HoldBest::new(trip.id, booking.quantity).zone(name).id(id).buyer(buyer).legs(legs).into()
    }))
}

/// Names the booking's stops, counts the hold against its class even above the limit, and marks an
/// exchange.
pub(super) fn as_booked(
    mut hold: HoldWith,
    booking: &Booking,
    trip: &pb::GetTripResponse,
) -> HoldWith {
    hold = hold.between(&booking.ride.origin.name, &booking.ride.destination.name);
    if let Some(exchange) = &booking.exchange {
        hold = hold.reference(exchanges::reference(exchange.from));
    }
    match trip.classes.iter().find(|class| Some(&class.name) == booking.fare_class.as_ref()) {
        Some(class) => hold.fare_class(&class.name).override_rules(true),
        None => hold,
    }
}

/// The needs that the booking has stated. Earlier releases did not store them, but seats with
/// `kept` attributes could not be booked without.
pub(super) fn entitlements(booking: &Booking, kept: u32) -> u32 {
    if booking.wheelchair { kept | Entitlement::to_wire(Entitlement::WHEELCHAIR) } else { kept }
}

pub(super) async fn record_fence(trip: Trip<'_>, booking: &Booking) -> Result<()> {
    if let Some(hold) = trip.hold(booking.hold()).await? {
        // A repeated reserve releases a hold whose fence it does not know. Other seats are no
        // new claim on the booked ones, which a repair after a crash would take back.
        let update = match booking.matches(&hold) {
            true => "UPDATE bookings SET fence = $2, followed_fence = NULL WHERE id = $1",
            false => {
                "UPDATE bookings SET fence = $2,
                    followed_fence = COALESCE(followed_fence, fence) WHERE id = $1"
            }
        };
        let update = sql!(update, booking.id, hold.fence.cast_signed());
        locked::update_row(trip.app, booking, update).await?;
    }
    Ok(())
}

pub(super) fn confirm(trip: Trip<'_>, id: HoldId) -> Confirm {
    Confirm { id: Some(new_command_id()), ..Confirm::new(trip.id, id).late(LatePolicy::Reacquire) }
}

/// The last fence at which each sold booking is known to have had its places.
async fn fences(trip: Trip<'_>, show: &Show) -> Result<HashMap<HoldId, u64>> {
    let select = "SELECT id, COALESCE(followed_fence, fence) FROM bookings
        WHERE show_id = $1 AND status IN ('review', 'confirmed')";
    let rows: Vec<(String, i64)> = sql!(select, show.id).all(&trip.app.store.reader).await?;
    rows.into_iter().map(|(id, fence)| Ok((id.parse()?, fence.cast_unsigned()))).collect()
}

/// When the payment of each booking began.
pub(super) async fn payment_times(trip: Trip<'_>, show: &Show) -> Result<HashMap<HoldId, i64>> {
    let select = "SELECT b.id, COALESCE(p.created_at, b.created_at) FROM bookings b
        LEFT JOIN payments p ON p.id = b.payment_id WHERE b.show_id = $1";
    let rows: Vec<(String, i64)> = sql!(select, show.id).all(&trip.app.store.reader).await?;
    rows.into_iter().map(|(id, at)| Ok((id.parse()?, at))).collect()
}
