//! Online check-in: the booking's present state decides, and each ticket is admitted once.

use base::error::{Error, Result};
use base::time::Time;
use identity::accounts::users;
use identity::audit;
use identity::orgs::Member;
use identity::orgs::usage::{self, Meter};
use serde::{Deserialize, Serialize};
use serde_json::json;
use utoipa::ToSchema;

use super::code::{Claims, FOREIGN_TICKET, TICKET_CANCELLED, Ticket, WRONG_TRIP};
use super::{content, keys};
use crate::app::App;
use crate::catalog::shows::{self, TripState};
use crate::ids::TicketId;
use crate::orders::locked::Locked;
use crate::orders::tickets::Scan;
use crate::orders::{bookings, sync};

#[derive(Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct CheckInRequest {
    /// The text of the QR code.
    pub code: String,
    /// Refuses tickets for other trips.
    pub trip_id: Option<String>,
}

#[derive(Serialize, ToSchema)]
pub(super) struct Admission {
    /// As it is now, whatever the code says.
    ticket: Ticket,
    title: String,
    /// The buyer's name.
    holder: String,
    /// The seat or the times have changed since the code was issued.
    outdated: bool,
    checked_in_at: Time,
}

pub(super) struct Inspector<'a> {
    pub id: &'a str,
    /// An API key has none, and checks any ticket.
    pub org: Option<&'a str>,
    pub request_id: Option<String>,
}

pub(super) async fn admit(
    app: &App,
    inspector: Inspector<'_>,
    request: CheckInRequest,
) -> Result<Admission> {
    let store = &app.store;
    let scanned = Claims::verify(&request.code, &keys::public(store).await?)?;
    let booking = bookings::get(store, scanned.id.parse()?).await?;
    if inspector.org.is_some_and(|org| org != booking.tenant_id) {
        return Err(FOREIGN_TICKET.error("the ticket is another operator's"));
    }
    // The feed may not have reported a change yet.
    let is_replaced = sync::try_now(app, &booking).await?;
    let show = shows::get(store, &booking.show_id).await?;
    let mut locked = Locked::begin(app, booking.order_id()).await?;
    let order = &mut locked.change.order;
    let booking = order.booking(booking.id)?.clone();
    let claims = content::claims(&app.config, order, &booking, &show);
    let present = claims.into_iter().find(|(claims, _)| claims.n == scanned.n);
    let Some((present, first)) = present.filter(|_| show.trip_state != TripState::Cancelled) else {
        let message = "the ticket was cancelled and refunded";
        return Err(Ticket::from(scanned).refusal(TICKET_CANCELLED, message));
    };
    let (outdated, ticket) = (present != scanned, Ticket::from(present));
    ticket.ensure_valid_on(request.trip_id.as_deref())?;
    // When a lost trip is opened again, its bookings get the new incarnation before its show does.
    let is_reopening = booking.ride.is_after(show.terms.incarnation)
        && app.cluster.ensure_unblocked(show.trip_id.as_str()).is_err();
    if is_replaced || !(is_reopening || booking.ride.is_on(show.terms.incarnation)) {
        return Err(ticket.refusal(WRONG_TRIP, "the ticket is for an earlier trip with this id"));
    }
    let holder = users::read(store, &mut *locked.tx, &first.holder_id).await?.full_name;
    let Inspector { id, request_id, .. } = inspector;
    let is_retry =
        request_id.is_some() && first.scan.as_ref().is_some_and(|it| it.request_id == request_id);
    let checked_in_at = match first.checked_in_at {
        Some(at) if is_retry => at,
        Some(at) => return Err(ticket.used(at)),
        None => {
            let (now, starts_at) = (Time::now(), booking.ride.starts_at);
            let scan = Scan { inspector_id: id.to_owned(), request_id, starts_at };
            for ticket in order.tickets_of_code(first.id) {
                ticket.check_in(now, scan.clone());
            }
            usage::add(&mut locked.tx, &booking.tenant_id, Meter::CheckIns, 1).await?;
            locked.commit().await?;
            now
        }
    };
    Ok(Admission { ticket, title: booking.ride.title, holder, outdated, checked_in_at })
}

/// Makes a ticket usable again after it was scanned by mistake.
pub(super) async fn undo(app: &App, staff: &Member, id: TicketId) -> Result<()> {
    let booking = bookings::get(&app.store, id.booking).await?;
    if booking.tenant_id != staff.org.id {
        return Err(Error::not_found("booking"));
    }
    let mut locked = Locked::begin(app, booking.order_id()).await?;
    let tickets = locked.change.order.tickets_of_code(id);
    let at = tickets.first().and_then(|ticket| ticket.checked_in_at);
    let details = json!({ "checked_in_at": at.ok_or_else(|| Error::not_found("check-in"))? });
    tickets.into_iter().for_each(|ticket| ticket.undo_check_in());
    audit::record(&mut locked.tx, staff.actor(), "check_in.undo", &id.to_string(), details).await?;
    locked.commit().await
}
