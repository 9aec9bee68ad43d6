//! Confirms the cluster's exchange, which books the new places and cancels the old ones together.
//!
//! The cluster refuses that if the old booking has changed since the hold. That also happens when
//! the buyer returns or moves one of its other tickets, so the shop then asks once more for the
//! same places. It does so too if the hold has expired during a fraud review.

use base::crash;
use base::error::{Error, Result};
use client_sdk::ids::{HoldId, TripId};
use client_sdk::pb::{self, LatePolicy};
use client_sdk::{ConfirmBundle, Exchange};

use super::bookings::{Booking, BookingStatus};
use super::driver::Driver;
use super::observe::Read;
use super::tickets::{self, Ticket};
use super::unsold::Unsold;
use super::{Purchase, locked, retake, sync};
use crate::ids::OrderId;

impl Booking {
    /// Names the places of these live tickets to the cluster. `trip` is the booking's.
    pub(crate) fn replaced(&self, trip: &TripId, given: &[Ticket]) -> pb::ReplacedBooking {
        let mut replaced = pb::ReplacedBooking {
            trip_id: trip.to_string(),
            hold_id: self.hold().as_bytes().to_vec().into(),
            ..Default::default()
        };
        if given.len() == self.quantity as usize {
            return replaced;
        }
        if self.seats.is_empty() || !self.has_plain_places() {
            replaced.quantity = given.len() as u32;
        } else {
            replaced.seats = tickets::seats(given);
        }
        replaced
    }
}

/// Takes one step for a paid exchange that has locked its old tickets.
pub(super) async fn confirm(driver: &mut Driver<'_>, id: HoldId) -> Result<()> {
    let app = driver.app;
    let new = driver.order.booking(id)?.clone();
    let exchange = new.exchange.as_ref().ok_or_else(|| Error::not_found("exchange"))?;
    let old = driver.order.booking(exchange.from)?;
    let trips = [driver.show(&new)?.trip_id.clone(), driver.show(old)?.trip_id.clone()];
    // An exchange that has expired must not outlast the deadline of the refund policy.
    let confirm = ConfirmBundle::new(&trips[0], new.hold()).late(LatePolicy::Refuse);
    let confirmed = app.cluster.call_on_all(&trips, |client| client.confirm_bundle(confirm)).await;

    let renewal = OrderId::of_first_booking(id).renewed_exchange();
    let is_renewed = new.hold() == renewal;
    let has_expired = |error: &Error| error.is(pb::Code::HoldExpired) || error.status() == 404;
    let may_renew = |error: &Error| {
        error.is(pb::Code::VersionMismatch) || exchange.was_reviewed && has_expired(error)
    };
    let unsold = match confirmed {
        Ok(_) => None,
        Err(error) if error.status() >= 500 => return Err(error),
        Err(error) if is_renewed && error.status() == 404 => {
            Box::pin(renew(driver, &new, &trips)).await?
        }
        Err(error) if !is_renewed && may_renew(&error) => {
            locked::set_hold(app, &new, renewal).await?;
            crash::point("exchange_renewed");
            return driver.reload().await;
        }
        Err(error) if has_expired(&error) => Some(Unsold::ExchangeExpired),
        Err(error) => Some(Unsold::of_refusal(&error)),
    };
    crash::point("seats_confirmed");
    driver
        .try_apply(|change| {
            // Another process may have renewed the hold that was refused here.
            let is_same_hold = change.order.booking(id)?.hold() == new.hold();
            match unsold {
                None => change.complete_exchange(id),
                Some(_) if is_same_hold => {
                    change.seats_decided(Purchase::Exchange(id), unsold, false);
                }
                Some(_) => {}
            }
            Ok(())
        })
        .await?;
    crash::point("booking_confirmed");
    Ok(())
}

/// Exchanges the old tickets' present places in one call. Returns the refusal, if any.
async fn renew(driver: &mut Driver<'_>, new: &Booking, trips: &[TripId]) -> Result<Option<Unsold>> {
    let app = driver.app;
    let exchange = new.exchange.as_ref().ok_or_else(|| Error::not_found("exchange"))?;
    let old = sync::follow(driver, exchange.from, None).await?;
    let is_waiting = driver.order.booking(new.id)?.status == BookingStatus::Confirming;
    let tickets = if is_waiting { driver.order.tickets_to_exchange(exchange) } else { None };
    let Some((tickets, old_hold)) = tickets.zip(old.read.live_hold(&old.booking)) else {
        return Ok(Some(Unsold::TripChanged));
    };
    let read = Read::new(app, driver.show(new)?, new).await?;
    if !retake::has_same_ride_and_places(app, &read, new).await? {
        return Ok(Some(Unsold::TripChanged));
    }
    let mut hold = retake::request(&read, new);
    hold.reference = Some(driver.order.exchange_reference(exchange.from));
    hold.after_departure |= exchange.is_on_board;
    let part = hold.into_part(&trips[0], new.seats.is_empty())?;
    let replaced = old.booking.replaced(&trips[1], &tickets);
    let replaced = pb::ReplacedBooking { fence: old_hold.fence, ..replaced };
    let request = Exchange::with_wire_parts(vec![replaced], vec![part]).id(new.hold());
    match app.cluster.call_on_all(trips, |client| client.exchange(request)).await {
        // Another process was first, with what it had read. The next step finds its exchange.
        Err(error) if error.is(pb::Code::IdReused) => {
            Err(Error::unavailable("the exchange", "it is being confirmed"))
        }
        exchanged => retake::refusal(exchanged),
    }
}
