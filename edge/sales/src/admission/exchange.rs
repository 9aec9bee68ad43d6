//! Holds the places that replace tickets. The caller adds their booking to the tickets' order.
//!
//! The hold is the cluster's exchange, so it can have the old places. A ride with seat changes
//! cannot be a part of one. It gets a plain hold, and its old places are freed like returned ones.

use base::error::{Error, Result};
use base::ids;
use client_sdk::ids::{HoldId, TripId};
use client_sdk::pb::pipeline_command::Command;
use client_sdk::pb::pipeline_reply::Reply;
use client_sdk::pb::{self, HoldState};
use client_sdk::{Exchange, Outcome};

use super::bundle;
use super::gate::Admitted;
use super::items::{Item, Quote};
use super::reserve::{Grant, label_seats};
use crate::app::App;
use crate::catalog::names;
use crate::ids::{HoldIds, OrderId};
use crate::orders::bookings::{self, Booking};
use crate::orders::saga;

/// A request for the places of one item, in exchange for others.
pub(crate) struct Replacement<'a> {
    pub app: &'a App,
    pub admitted: &'a Admitted<'a>,
    pub replaced: pb::ReplacedBooking,
}

impl Replacement<'_> {
    fn item(&self) -> &Item {
        &self.admitted.items[0]
    }

    /// Returns the new booking, which has this `id` and no row yet. Safe to repeat.
    pub(crate) async fn hold(&self, id: HoldId) -> Result<Booking> {
        let Self { app, admitted, .. } = *self;
        let item = self.item();
        let asked = item.quote(app, false).await?;
        // Refuses before the hold, so that a buyer over a limit cannot take seats even briefly.
        admitted.refusal(app).await?.map_or(Ok(()), Err)?;
        let order = OrderId::of_first_booking(id);
        let mut booking = Box::pin(self.hold_as(HoldIds::First(order), asked.clone())).await?;
        // As with a reservation, a class without a discount is given back.
        if let Some(class) = &booking.fare_class
            && item.wastes(app, &asked, class).await?
        {
            release(app, &item.show.trip_id, &booking).await?;
            booking = Box::pin(self.hold_as(HoldIds::Second(order), asked.in_class(None))).await?;
        }
        let hold = app.cluster.find_hold(&item.show.trip_id, booking.hold()).await?;
        // An earlier request with this id may have left a hold that has ended since.
        if hold.is_none_or(|hold| hold.state() != HoldState::Held) {
            return Err(bookings::expired());
        }
        label_seats(app, item, &mut booking).await;
        Ok(booking)
    }

    /// Exchanges the places in one call, also for blocked seats. It charges nothing, and the
    /// tickets follow as they do an exchange by any other client.
    pub(crate) async fn exchange_now(&self, id: HoldId, class: Option<String>) -> Result<()> {
        let quote = self.item().quote(self.app, false).await?.in_class(class);
        let mut command = self.item().command(self.app, self.admitted.user, id, &quote)?;
        // The ticket has its place in the class already, also if that has closed since.
        if let Command::Hold(hold) = &mut command {
            hold.override_rules = true;
        }
        self.send(self.exchange(id, command)?.take_blocked(true).confirm(true)).await.map(drop)
    }

    async fn hold_as(&self, ids: HoldIds, quote: Quote) -> Result<Booking> {
        let Self { app, admitted, .. } = *self;
        let item = self.item();
        let id = ids.order().booking(0);
        let command = item.command(app, admitted.user, ids.bundle(), &quote)?;
        let (hold, grant, class) = match self.hold_exchange(ids, command).await {
            Err(error) if error.is(pb::Code::InsufficientStock) && item.request.split_seats => {
                let hold = HoldId::from(ids::derive(&["split ride", &ids.bundle().to_string()]));
                let held = self.hold_split_ride(hold, &quote).await?;
                let segments = held.places.map(|places| places.segments).unwrap_or_default();
                let pb::HoldResponse { fence, seats, expires_at_ms, fare_class, .. } = held;
                (hold, Grant { id, fence, seats, segments, expires_at_ms }, fare_class)
            }
            held => {
                let pb::Bundle { bundle_id, mut parts, expires_at_ms, .. } = held?;
                let part = parts.pop().ok_or_else(|| Error::internal("the bundle lacks parts"))?;
                // The fares are in the order in which the buyer named the seats.
                let named = &item.request.seats;
                let seats = if named.is_empty() { part.seats } else { named.clone() };
                let fence = part.fence;
                let grant = Grant { id, fence, seats, segments: Vec::new(), expires_at_ms };
                (HoldId::from_slice(&bundle_id)?, grant, part.fare_class)
            }
        };
        let quote = item.granted(app, quote, &class).await?;
        let booking = grant.into_booking(&app.config, admitted.user, item, quote);
        Ok(Booking { hold_id: Some(hold), ..booking })
    }

    /// An earlier refusal may be outdated, as it is once a superseded exchange has been released.
    async fn hold_exchange(&self, ids: HoldIds, command: Command) -> Result<pb::Bundle> {
        let mut earlier = Error::key_reused();
        for id in ids.exchanges() {
            match self.send(self.exchange(id, command.clone())?).await {
                Err(error) if error.is(pb::Code::IdReused) => {}
                Err(error) if error.details.contains_key("replayed") => earlier = error,
                sent => return sent.map(|held| held.value),
            }
        }
        Err(earlier)
    }

    fn exchange(&self, id: HoldId, mut command: Command) -> Result<Exchange> {
        if let Command::HoldBest(hold) = &mut command {
            hold.split_seats = false;
        }
        let part = pb::BundlePart { hold: Some(bundle::part(command)?) };
        Ok(Exchange::with_wire_parts(vec![self.replaced.clone()], vec![part]).id(id))
    }

    async fn send(&self, exchange: Exchange) -> Result<Outcome<pb::Bundle>> {
        let show = &self.item().show;
        let trips = [show.trip_id.clone(), self.replaced.trip_id.parse()?];
        let sent = self.app.cluster.call_on_all(&trips, |client| client.send(exchange)).await;
        if sent.as_ref().is_err_and(names::is_changed) {
            names::refreshed(self.app, show).await?;
        }
        sent
    }

    async fn hold_split_ride(&self, id: HoldId, quote: &Quote) -> Result<pb::HoldResponse> {
        let item = self.item();
        let trip = &item.show.trip_id;
        let mut command = item.command(self.app, self.admitted.user, id, quote)?;
        if let Command::HoldBest(hold) = &mut command {
            hold.override_buyer_limit = item.replaces_in_show;
        }
        match self.app.cluster.call(trip, |it| it.execute_outcome(trip, &command)).await?.value {
            Reply::Held(held) => Ok(held),
            _ => Err(Error::internal("unexpected reply to a hold")),
        }
    }
}

/// Frees the places of a booking that will get no row, unless a request with its key was stored.
pub(crate) async fn release(app: &App, trip: &TripId, booking: &Booking) -> Result<()> {
    let stored = bookings::by_hold(&app.store, &booking.show_id, booking.hold()).await?;
    match app.cluster.find_hold(trip, booking.hold()).await? {
        Some(hold) if stored.is_none() && hold.state() == HoldState::Held => {
            saga::release_hold(app, trip, &hold).await
        }
        _ => Ok(()),
    }
}
