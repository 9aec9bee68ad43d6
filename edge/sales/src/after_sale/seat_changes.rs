//! Moving a ticket to another seat of its zone, which is free of charge.

use std::sync::Arc;

use base::error::{Code, Error, Result};
use base::time::Time;
use client_sdk::pb;
use identity::audit;
use serde::Deserialize;
use serde_json::json;
use unicode_normalization::UnicodeNormalization as _;
use utoipa::ToSchema;

use super::agent::Agent;
use crate::admission::gate;
use crate::admission::items::ReserveRequest;
use crate::app::App;
use crate::catalog::names::{self, NamesId};
use crate::catalog::shows::Show;
use crate::orders::bookings::{self, Booking};
use crate::orders::terms::Conditions;
use crate::orders::tickets::Ticket;
use crate::orders::{BookingView, places};

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct SeatChangeRequest {
    ticket: String,
    /// A free seat in the ticket's zone.
    seat: String,
    /// The `names_id` of the show that the seat was chosen from.
    if_names: Option<NamesId>,
}

/// Returns the present seat. Staff can also move a passenger that is on board.
pub(super) fn check<'a>(
    app: &App,
    agent: Agent<'_>,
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
        Conditions::new(&app.config, booking, false).check_unused(
            ticket,
            Time::now(),
            "changed",
        )?;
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
    let (order, booking) = agent.current(app, id).await?;
    let ticket = order.select_tickets(&booking, &[request.ticket])?.remove(0);
    let present = check(app, agent, &booking, &ticket)?;
    let wanted = request.seat;
    let show = app.shows.get(&booking.show_id).await?;
    let show = names::refreshed(app, &show).await?.map_or(show, Arc::new);
    NamesId::check(request.if_names, show.terms.names_id)?;
    // A retry after a crash finds the ticket on its new seat, and still owes the audit entry.
    if !present.nfc().eq(wanted.nfc()) {
        let zone = admit(app, agent, &booking, show.clone(), &wanted).await?;
        if zone.as_ref() != Some(&ticket.zone) {
            let reason = format!("is not in {}; exchange the ticket instead", ticket.zone);
            return Err(Error::invalid("seat", reason));
        }
        places::swap(app, &booking, &show, present, &wanted, !agent.is_buyer()).await?;
    }
    if let Some(actor) = agent.actor(&booking) {
        let mut labels = booking.ride.seat_labels.clone();
        labels.copy(&bookings::get(&app.store, booking.id).await?.ride.seat_labels, [&wanted]);
        let details = labels.add_to(json!({}), &[present.to_owned(), wanted]);
        let subject = order.id().to_string();
        audit::submit(&app.store, actor, "order.change_seat", &subject, details).await?;
    }
    booking.view(app).await
}

/// Checks that the agent could reserve the seat now, and returns its zone.
async fn admit(
    app: &App,
    agent: Agent<'_>,
    booking: &Booking,
    show: Arc<Show>,
    seat: &str,
) -> Result<Option<String>> {
    let request = ReserveRequest {
        seats: vec![seat.to_owned()],
        from_stop: Some(booking.from_stop),
        to_stop: Some(booking.to_stop),
        wheelchair: booking.wheelchair,
        ..ReserveRequest::default()
    };
    let (items, access) = agent.replacement(app, show, request)?;
    gate::admit(app, &booking.user_id, &items, access).await?;
    Ok(items[0].quote(app, false).await?.zone)
}
