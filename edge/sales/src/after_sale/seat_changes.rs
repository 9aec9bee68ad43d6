//! Moving a ticket to another seat of its zone, which is free of charge.

use std::sync::Arc;

use base::error::{Code, Error, Result};
use base::store::sql;
use base::time::Time;
use client_sdk::ids::HoldId;
use client_sdk::{new_command_id, pb};
use identity::audit;
use serde::Deserialize;
use serde_json::json;
use unicode_normalization::UnicodeNormalization as _;
use utoipa::ToSchema;

use super::agent::Agent;
use crate::admission::exchange::Replacement;
use crate::admission::gate;
use crate::admission::items::ReserveRequest;
use crate::app::App;
use crate::catalog::names::{self, NamesId};
use crate::catalog::shows::Show;
use crate::orders::bookings::{self, Booking};
use crate::orders::terms::Conditions;
use crate::orders::tickets::Ticket;
use crate::orders::{self, BookingView, Order, places, sync};

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct SeatChangeRequest {
    ticket: String,
    /// A free seat in the ticket's zone.
    seat: String,
    /// The `names_id` of the show that the seat was chosen from.
    if_names: Option<NamesId>,
    /// For staff: the seat may be blocked, or kept for a sales channel such as the counter. It
    /// then stops being blocked, and a new booking at the same price replaces the ticket.
    #[serde(default)]
    take_withheld: bool,
    /// For staff: if another booking of the shop has the seat, it gets this ticket's seat.
    #[serde(default)]
    trade: bool,
}

/// Returns the present seat. Staff can also move a passenger that is on board.
pub(super) fn check<'a>(
    app: &App,
    agent: Agent<'_>,
    order: &Order,
    booking: &Booking,
    ticket: &'a Ticket,
) -> Result<&'a str> {
    if ticket.is_void() {
        return Err(Code::CONFLICT.error("the ticket is no longer valid"));
    } else if !booking.has_plain_places() {
        let message = "a ticket cannot be moved while its booking lacks places";
        return Err(Code::from(pb::Code::NotSupported).error(message));
    } else if booking.is_split() {
        let message = "a ticket with seat changes cannot be moved; exchange it instead";
        return Err(Code::from(pb::Code::NotSupported).error(message));
    } else if agent.is_buyer() {
        let conditions = Conditions::new(&app.config, order, booking, false);
        conditions.check_unused(ticket, Time::now(), "changed")?;
    } else if booking.ride.is_over(Time::now()) {
        return Err(Code::FORBIDDEN.error("a ticket cannot be changed after its end time"));
    }
    ticket.seat.as_deref().ok_or_else(|| Code::CONFLICT.error("the ticket has no numbered seat"))
}

#[base::boxed]
pub(super) async fn run<'a>(
    app: &'a App,
    agent: Agent<'a>,
    id: &str,
    request: SeatChangeRequest,
) -> Result<BookingView> {
    let SeatChangeRequest { ticket, seat: wanted, if_names, take_withheld, trade } = request;
    if agent.is_buyer() && (take_withheld || trade) {
        return Err(Code::FORBIDDEN.error("only the seller can use take_withheld and trade"));
    }
    let (order, booking) = agent.current(app, id).await?;
    order.ensure_no_exchange_is_decided()?;
    let ticket = order.select_tickets(&booking, &[ticket])?.remove(0);
    let present = check(app, agent, &order, &booking, &ticket)?;
    let show = app.shows.get(&booking.show_id).await?;
    let show = names::refreshed(app, &show).await?.map_or(show, Arc::new);
    NamesId::check(if_names, show.terms.names_id)?;
    let mut moved = booking.id;
    // A retry after a crash finds the ticket on its new seat, and still owes the audit entry.
    if !present.nfc().eq(wanted.nfc()) {
        let seat_move =
            Move { app, agent, booking: &booking, ticket: &ticket, show, wanted: &wanted };
        seat_move.check().await?;
        let partner = if trade { seat_move.partner().await? } else { None };
        let seats = [present, wanted.as_str()];
        let by_staff = !agent.is_buyer();
        match places::swap(app, &booking, partner.as_ref(), &seat_move.show, seats, by_staff).await
        {
            // The cluster refuses a withheld seat like a sold one, and the exchange tells which.
            Err(error) if take_withheld && partner.is_none() && error.status() == 409 => {
                moved = Box::pin(seat_move.exchange()).await?;
            }
            swapped => swapped?,
        }
    }
    let moved = bookings::get(&app.store, moved).await?;
    if let Some(actor) = agent.actor(&booking) {
        let mut labels = booking.ride.seat_labels.clone();
        labels.copy(&moved.ride.seat_labels, [&wanted]);
        let details = labels.add_to(json!({}), &[present.to_owned(), wanted]);
        let subject = order.id().to_string();
        audit::submit(&app.store, actor, "order.change_seat", &subject, details).await?;
    }
    moved.view(app).await
}

/// One ticket on its way to another seat.
struct Move<'a> {
    app: &'a App,
    agent: Agent<'a>,
    booking: &'a Booking,
    ticket: &'a Ticket,
    show: Arc<Show>,
    wanted: &'a str,
}

impl Move<'_> {
    fn request(&self) -> ReserveRequest {
        ReserveRequest {
            seats: vec![self.wanted.to_owned()],
            from_stop: Some(self.booking.from_stop),
            to_stop: Some(self.booking.to_stop),
            wheelchair: self.booking.wheelchair,
            ..ReserveRequest::default()
        }
    }

    fn is_wanted(&self, seat: &str) -> bool {
        seat.nfc().eq(self.wanted.nfc())
    }

    /// Checks that the agent could reserve the seat now, and that it is in the ticket's zone.
    async fn check(&self) -> Result<()> {
        let Self { app, agent, booking, ticket, .. } = *self;
        let (items, access) = agent.replacement(app, self.show.clone(), self.request())?;
        gate::admit(app, &booking.user_id, &items, access).await?;
        if items[0].zone_name(app).await?.as_ref() != Some(&ticket.zone) {
            let reason = format!("is not in {}; exchange the ticket instead", ticket.zone);
            return Err(Error::invalid("seat", reason));
        }
        Ok(())
    }

    /// The other booking of the shop that has the seat on a part of the ride.
    async fn partner(&self) -> Result<Option<Booking>> {
        let select = "SELECT * FROM bookings WHERE show_id = $1 AND id <> $2
            AND status = 'confirmed' AND from_stop < $3 AND to_stop > $4";
        let Booking { show_id, id, from_stop, to_stop, .. } = self.booking;
        let mut others: Vec<Booking> =
            sql!(select, show_id, id, to_stop, from_stop).all(&self.app.store.reader).await?;
        others.retain(|other| other.seats.iter().any(|seat| self.is_wanted(seat)));
        if others.len() > 1 {
            let reason = "has several passengers during this ride, so it cannot be traded";
            return Err(Error::invalid("seat", reason));
        }
        let Some(partner) = others.pop() else { return Ok(None) };
        if partner.is_split() || !partner.has_plain_places() {
            let message = "the passenger on that seat does not have it for the whole ride";
            return Err(Code::from(pb::Code::NotSupported).error(message));
        }
        if partner.wheelchair {
            let message = "that seat belongs to a party with a wheelchair; move its ticket instead";
            return Err(Code::CONFLICT.error(message));
        }
        orders::get(&self.app.store, partner.order_id()).await?.ensure_no_exchange_is_decided()?;
        Ok(Some(partner))
    }

    /// Takes a withheld seat, which is never on general sale meanwhile. Returns the new booking.
    async fn exchange(&self) -> Result<HoldId> {
        let Self { app, agent, booking, ticket, .. } = *self;
        let trip = &self.show.trip_id;
        let channels = app.trips.find_current(trip).await?.map(|it| it.channels.clone());
        let has_seat = |channel: &pb::Channel| channel.seats.iter().any(|it| self.is_wanted(it));
        let (mut items, access) = agent.replacement(app, self.show.clone(), self.request())?;
        items[0].channel = channels.into_iter().flatten().find(has_seat).map(|it| it.name);
        let admitted = gate::admit(app, &booking.user_id, &items, access).await?;
        let if_revision = places::unchanged_hold(app, booking).await?.revision;
        let replaced = booking.replaced(trip, std::slice::from_ref(ticket));
        let replaced = pb::ReplacedBooking { if_revision, ..replaced };
        let id = new_command_id().into();
        let replacement = Replacement { app, admitted: &admitted, replaced };
        replacement.exchange_now(id, booking.fare_class.clone()).await?;
        sync::try_now(app, booking).await?;
        let new = bookings::by_hold(&app.store, &booking.show_id, id).await?;
        // The feed reports the exchange, if the cluster has just become slow.
        Ok(new.map_or(booking.id, |new| new.id))
    }
}
