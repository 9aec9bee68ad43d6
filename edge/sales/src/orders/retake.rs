//! Takes a new hold for a late payment whose own hold cannot be confirmed.
//!
//! That is so if the cluster has forgotten the hold, or if the ride's times have changed since it
//! expired. The new hold is for the same places, so the trip must still have the same stops and
//! seats. While the trip is frozen, the payment waits.
//!
//! For example, Ann starts a transfer for 1A, her hold expires, and staff delay the coach by ten
//! minutes. When the money arrives, the shop holds 1A again, and her ticket has the new time.

use std::sync::Arc;

use base::error::{Error, Result};
use base::ids;
use client_sdk::ids::HoldId;
use client_sdk::pb;
use client_sdk::pb::pipeline_command::Command;
use gateway::inventory::holds::HoldRequest;
use gateway::inventory::views::Entitlement;

use super::bookings::Booking;
use super::observe::Read;
use super::ride::Ride;
use super::unsold::Unsold;
use super::{holds, locked, tickets};
use crate::app::App;
use crate::catalog::classes::REGULAR;
use crate::catalog::names;
use crate::catalog::shows::Show;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Retake {
    /// A bank debit takes days, and the cluster remembers an expired hold for less.
    IfForgotten,
    /// The cluster has refused the late confirm.
    Lost,
}

/// Returns why the booking cannot have its places, if that is known.
pub(super) async fn run(
    app: &App,
    show: Arc<Show>,
    booking: &mut Booking,
    when: Retake,
) -> Result<Option<Unsold>> {
    let read = Read::new(app, show, booking).await?;
    if when == Retake::IfForgotten && read.hold.is_some() {
        return Ok(None);
    }
    if booking.is_split() {
        return Ok(Some(Unsold::SplitRideExpired));
    }
    if !has_same_ride_and_places(app, &read, booking).await? {
        return Ok(Some(Unsold::TripChanged));
    }
    if booking.is_bundled() {
        holds::unbundle(app, booking).await?;
    } else if when == Retake::Lost {
        // The cluster still knows the id of the lost hold.
        let hold = HoldId::from(ids::derive(&["retaken", &booking.id.to_string()]));
        if booking.hold() == hold {
            return Ok(Some(Unsold::PlacesTaken));
        }
        locked::set_hold(app, booking, hold).await?;
        booking.hold_id = Some(hold);
    }
    hold_again(app, &read, booking).await
}

pub(super) async fn has_same_ride_and_places(
    app: &App,
    read: &Read,
    booking: &Booking,
) -> Result<bool> {
    let ride = Ride::new(&read.show, booking.from_stop, booking.to_stop, &app.config);
    let has_same_ride = booking.ride.has_stops_of(&ride) && !read.is_replaced(booking);
    Ok(has_same_ride
        && booking.has_plain_places()
        && has_same_places(app, &read.show, booking).await?)
}

/// Asks for the places that the booking has paid for.
pub(super) fn request(read: &Read, booking: &Booking) -> HoldRequest {
    // The buyer has stated the need for any kept seats when they were first held.
    let rules = read.trip.as_ref().and_then(|trip| trip.rules).unwrap_or_default();
    let entitlements =
        Entitlement::from_wire(rules.entitlements & Entitlement::to_wire(Entitlement::WHEELCHAIR));
    // A class price needs a place of the class, and overriding the rules would skip its limit.
    let fare_class = booking.fare_class.clone().filter(|class| class != REGULAR);
    let override_rules = fare_class.is_none() && read.show.terms.has_selection_rules;
    let if_names = read.show.terms.names_id;
    // The ride has not departed, but its sale can close earlier. The payment was made before that.
    let after_departure = rules.close_at_departure;
    let is_standing = booking.seats.is_empty();
    HoldRequest {
        seats: booking.seats.clone(),
        zone: if is_standing { booking.zone.clone() } else { None },
        quantity: is_standing.then_some(booking.quantity),
        buyer_id: Some(booking.user_id.clone()),
        from_stop: Some(booking.from_stop),
        to_stop: Some(booking.to_stop),
        entitlements,
        fare_class,
        override_rules,
        if_names,
        after_departure,
        ..HoldRequest::default()
    }
}

async fn hold_again(app: &App, read: &Read, booking: &Booking) -> Result<Option<Unsold>> {
    let trip = &read.show.trip_id;
    let hold = request(read, booking);
    let mut hold = hold.into_command(trip, booking.hold(), booking.seats.is_empty())?;
    // As with a late confirm, a closed sale does not bind a buyer that has paid.
    let is_closed = read.trip.as_ref().is_some_and(|it| it.closed);
    match &mut hold {
        Command::Hold(hold) => hold.after_close = is_closed,
        Command::HoldQuantity(hold) => hold.after_close = is_closed,
        _ => return Err(Error::internal("the command is no hold of given places")),
    }
    refusal(app.cluster.call(trip, |client| client.execute_outcome(trip, &hold)).await)
}

/// Fails if the cluster may still grant the request later.
pub(super) fn refusal<T>(reply: Result<T>) -> Result<Option<Unsold>> {
    match reply {
        Err(error) if error.status() >= 500 => Err(error),
        // The job that confirms the order repeats this until the sale resumes or ends.
        Err(error) if error.is(pb::Code::TripFrozen) => {
            Err(Error::unavailable("the trip", "its sale is paused"))
        }
        Err(error) if names::is_changed(&error) => {
            Err(Error::unavailable("the trip", "it has just been updated"))
        }
        Err(error) => Ok(Some(Unsold::of_refusal(&error))),
        Ok(_) => Ok(None),
    }
}

/// After an update, the same seat names can have other labels or be in other zones, and a zone can
/// have the name of another.
async fn has_same_places(app: &App, show: &Show, booking: &Booking) -> Result<bool> {
    let zones = match app.shows.seat_zones(&app.cluster, show).await {
        Err(error) if error.status() < 500 => return Ok(false),
        zones => zones?,
    };
    let labels = app.shows.seat_labels(&app.cluster, show).await?;
    let was_renamed =
        |zone| show.terms.zone_names().any(|it| show.terms.former_names(it).contains(zone));
    let tickets = tickets::issue(booking);
    Ok(tickets.iter().all(|ticket| {
        let Some(seat) = &ticket.seat else { return !was_renamed(&ticket.zone) };
        booking.ride.seat_labels.get(Some(seat)).is_none_or(|label| label == labels.text(seat))
            && zones.get(seat).is_none_or(|&index| show.terms.zone_at(index).name == ticket.zone)
    }))
}
