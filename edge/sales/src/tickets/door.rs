//! Online check-in: the booking's present state gives a ticket's standing.

use base::config::ProviderName;
use base::crash;
use base::error::{Code, Error, Result};
use base::time::Time;
use identity::audit::{self, Actor};
use identity::orgs::Member;
use identity::orgs::usage::{self, Meter};
use serde::{Deserialize, Serialize};
use serde_json::json;
use utoipa::ToSchema;

use super::code::{Claims, Ticket};
use super::validity::{self, Conditions, Standing, TICKET_CANCELLED, VOID};
use super::{content, keys};
use crate::app::App;
use crate::catalog::shows::{self, Show, TripState};
use crate::ids::TicketId;
use crate::orders::bookings::Booking;
use crate::orders::disruption::Stretch;
use crate::orders::locked::Locked;
use crate::orders::period::Period;
use crate::orders::ride::Ride;
use crate::orders::split::TicketSeatChange;
use crate::orders::tickets::{self, Scan, TICKET_USED};
use crate::orders::{self, Order, bookings, holders, sync};
use crate::payments::records::{Payment, PaymentMethod};

#[derive(Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct CheckInRequest {
    /// The text of the QR code.
    pub code: String,
    /// Refuses tickets for other trips. Without it, tickets for other dates are refused.
    pub trip_id: Option<String>,
    /// Refuses tickets for other dates, even with `trip_id`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub today_only: bool,
    /// Admits a ticket in spite of `WRONG_DAY` or `RIDE_ENDED`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub any_time: bool,
}

#[derive(Serialize, ToSchema)]
pub(super) struct Admission {
    #[serde(flatten)]
    facts: TicketFacts,
    /// The seat or the times have changed since the code was issued.
    outdated: bool,
    checked_in_at: Time,
}

#[derive(Serialize, ToSchema)]
pub(super) struct CheckInState {
    #[serde(flatten)]
    facts: TicketFacts,
    /// Null unless the ticket is checked in.
    checked_in_at: Option<Time>,
}

/// What staff at the door are shown about a ticket that is not void.
#[derive(Serialize, ToSchema)]
struct TicketFacts {
    /// As it is now, whatever the code says.
    ticket: Ticket,
    /// Where the passenger changes seats, in travel order.
    seat_changes: Vec<TicketSeatChange>,
    /// The passenger's places in travel order, if they have gaps or differ. Absent otherwise.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    places: Vec<Stretch>,
    /// The ticket is valid, and still waits for a place. Absent if false.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    displaced: bool,
    title: String,
    /// Set for a performance, whose stops have no meaningful names.
    venue: Option<String>,
    /// Of the boarding stop or the venue.
    time_zone: String,
    /// The passenger's name.
    holder: String,
}

impl TicketFacts {
    /// `number` is that of the first ticket that the code stands for.
    fn new(ticket: Ticket, number: u32, holder: &str, booking: &Booking, show: &Show) -> Self {
        let ride = &booking.ride;
        Self {
            seat_changes: booking.changes_of(ticket.seat.as_ref()),
            places: ride.places_of(number).to_vec(),
            displaced: ride.lacks_place(number),
            ticket,
            title: ride.title.clone(),
            venue: venue(show, ride),
            time_zone: ride.origin.time_zone.clone(),
            holder: holder.to_owned(),
        }
    }
}

fn venue(show: &Show, ride: &Ride) -> Option<String> {
    show.event_id.as_ref().map(|_| ride.venue.clone())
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
    let CheckInRequest { code, trip_id, today_only, any_time } = request;
    let scanned = Claims::verify(&code, &keys::public(&app.store).await?)?;
    let id = TicketId { booking: scanned.id.parse()?, number: scanned.n };
    admit_ticket(app, inspector, id, Some(scanned), Conditions { trip_id, today_only, any_time })
        .await
}

/// Without a `scanned` code, staff vouch for the passenger, and the check-in is audited.
pub(super) async fn admit_ticket(
    app: &App,
    inspector: Inspector<'_>,
    id: TicketId,
    scanned: Option<Claims>,
    conditions: Conditions,
) -> Result<Admission> {
    let booking = bookings::get(&app.store, id.booking).await?;
    if inspector.org.is_some_and(|org| org != booking.tenant_id) {
        return Err(validity::foreign());
    }
    // The feed may not have reported a change yet.
    let is_replaced = sync::try_now(app, &booking).await?;
    let show = shows::get(&app.store, &booking.show_id).await?;
    let check = Check { app, inspector, id, scanned, conditions, show, is_replaced };
    Box::pin(check.run(&booking)).await.map_err(|error| {
        let ride = &booking.ride;
        let error = error.detail("title", &*ride.title).detail("venue", venue(&check.show, ride));
        error.detail("time_zone", &*ride.origin.time_zone)
    })
}

/// Reads a ticket and its check-in. It admits nobody.
pub(super) async fn state(app: &App, org: &str, id: TicketId) -> Result<CheckInState> {
    let booking = bookings::get(&app.store, id.booking).await?;
    if booking.tenant_id != org {
        return Err(Error::not_found("booking"));
    }
    let show = shows::get(&app.store, &booking.show_id).await?;
    let order = orders::get(&app.store, booking.order_id()).await?;
    let Some((claims, first)) = live_code(app, &show, &order, &booking, id) else {
        return Err(without_code(&order, id));
    };
    let names = holders::of_order(&app.store, order.id()).await?;
    let facts = TicketFacts::new(claims.into(), first.id.number, names.get(id), &booking, &show);
    Ok(CheckInState { facts, checked_in_at: first.checked_in_at })
}

/// What the ticket's code says now, with the first ticket that the code stands for. `None` if it is
/// void.
fn live_code(
    app: &App,
    show: &Show,
    order: &Order,
    booking: &Booking,
    id: TicketId,
) -> Option<(Claims, tickets::Ticket)> {
    // The booking may not have followed the cancellation yet.
    if show.trip_state == TripState::Cancelled && !booking.ride.is_on_cancelled_trip() {
        return None;
    }
    let own = order.tickets_of(booking.id).find(|ticket| ticket.id == id);
    let is_in_group = order.has_group_code(booking.id) && own.is_some_and(|it| !it.is_void());
    let mut codes = content::claims(&app.config, order, booking, show).into_iter();
    let (claims, first) = codes.find(|(claims, _)| is_in_group || claims.n == id.number)?;
    Some((claims, first.clone()))
}

/// Why an id has no live code.
fn without_code(order: &Order, id: TicketId) -> Error {
    let is_issued = order.tickets_of(id.booking).any(|ticket| ticket.id == id);
    if is_issued { TICKET_CANCELLED.error(VOID) } else { Error::not_found("ticket") }
}

/// One attempt to admit a ticket.
struct Check<'a> {
    app: &'a App,
    inspector: Inspector<'a>,
    id: TicketId,
    scanned: Option<Claims>,
    conditions: Conditions,
    show: Show,
    /// Whether the trip's id now stands for another trip than the booking's.
    is_replaced: bool,
}

/// A counter sale of a shop without a provider names the sandbox too, but is real.
fn is_sandbox_capture(payment: &Payment) -> bool {
    let is_online = payment.method == PaymentMethod::Online;
    is_online && payment.provider == ProviderName::Sandbox && payment.status.is_captured()
}

impl Check<'_> {
    async fn run(&self, stored: &Booking) -> Result<Admission> {
        let names = holders::of_order(&self.app.store, stored.order_id()).await?;
        let locked = Locked::for_check_in(self.app, stored.order_id()).await?;
        let booking = locked.change.order.booking(stored.id)?.clone();
        let order = &locked.change.order;
        let live = live_code(self.app, &self.show, order, &booking, self.id);
        let present = match (&live, &self.scanned) {
            (Some((claims, _)), _) | (None, Some(claims)) => claims.clone(),
            (None, None) => return Err(without_code(order, self.id)),
        };
        let first = live.map(|(_, first)| first);
        let ride = &booking.ride;
        let used_at = first.as_ref().and_then(|first| first.checked_in_at);
        let is_retry = first.as_ref().is_some_and(|first| self.has_admitted(first));
        let standing = Standing {
            is_void: first.is_none(),
            is_code_replaced: self.scanned.as_ref().is_some_and(|code| code.v < present.v),
            is_for_earlier_trip: self.is_for_earlier_trip(ride),
            checked_in_at: if is_retry { None } else { used_at },
            period: Period::of(ride, self.app.config.tickets.grace_s),
        };
        // A retry gets the first answer, also if the ride has ended since.
        let any_time = self.conditions.any_time || is_retry;
        let conditions = Conditions { any_time, ..self.conditions.clone() };
        let outdated = self.scanned.clone().is_some_and(|code| code.differs_from(&present));
        let ticket = Ticket::from(present);
        // Earlier releases let a database go live with its test orders.
        if self.app.config.is_live() && order.payments.iter().any(is_sandbox_capture) {
            let message = "the ticket is a test ticket; it was paid in the sandbox";
            return Err(ticket.refusal(validity::INVALID_TICKET, message));
        }
        validity::check(&ticket, &standing, &conditions, Time::now())?;
        let number = first.map_or(self.id.number, |first| first.id.number);
        let checked_in_at = match used_at {
            Some(at) => at,
            None => self.record(locked, &booking).await?,
        };
        let facts = TicketFacts::new(ticket, number, names.get(self.id), &booking, &self.show);
        Ok(Admission { facts, outdated, checked_in_at })
    }

    /// Whether an earlier attempt of this request has checked the ticket in.
    fn has_admitted(&self, ticket: &tickets::Ticket) -> bool {
        let request_id = &self.inspector.request_id;
        request_id.is_some() && ticket.scan.as_ref().is_some_and(|it| it.request_id == *request_id)
    }

    fn is_for_earlier_trip(&self, ride: &Ride) -> bool {
        let incarnation = self.show.terms.incarnation;
        // When a lost trip is opened again, its bookings get the new incarnation before its show.
        let is_reopening = ride.is_after(incarnation)
            && self.app.cluster.ensure_unblocked(self.show.trip_id.as_str()).is_err();
        self.is_replaced || !(is_reopening || ride.is_on(incarnation))
    }

    async fn record(&self, mut locked: Locked<'_>, booking: &Booking) -> Result<Time> {
        let order = &mut locked.change.order;
        let covered = Vec::from_iter(order.tickets_of_code(self.id).iter().map(|it| it.id));
        if covered.into_iter().any(|ticket| order.is_locked(ticket)) {
            let message = "the ticket is being exchanged; scan it again, or scan the new one";
            return Err(Code::CONFLICT.error(message));
        }
        let now = Time::now();
        let starts_at = booking.ride.starts_at;
        let request_id = self.inspector.request_id.clone();
        let scan = Scan { inspector_id: self.inspector.id.to_owned(), request_id, starts_at };
        let mut seats = Vec::new();
        for ticket in locked.change.order.tickets_of_code(self.id) {
            ticket.check_in(now, scan.clone());
            seats.extend(ticket.seat.clone());
        }
        usage::add(&mut locked.tx, &booking.tenant_id, Meter::CheckIns, 1).await?;
        if self.scanned.is_none() {
            let actor = Actor::user(&booking.tenant_id, self.inspector.id);
            let order = booking.order_id().to_string();
            let details = booking.ride.seat_labels.add_to(json!({}), &seats);
            audit::record(&mut locked.tx, actor, "order.check_in", &order, details).await?;
        }
        locked.commit().await?;
        crash::point("check_in_recorded");
        Ok(now)
    }
}

/// Makes a ticket usable again after it was admitted by mistake at the time `expected`. No other
/// check-in is undone, so a retry changes nothing.
pub(super) async fn undo(app: &App, staff: &Member, id: TicketId, expected: Time) -> Result<()> {
    let booking = bookings::get(&app.store, id.booking).await?;
    if booking.tenant_id != staff.org.id {
        return Err(Error::not_found("booking"));
    }
    let mut locked = Locked::for_check_in(app, booking.order_id()).await?;
    let is_issued = locked.change.order.tickets_of(id.booking).any(|ticket| ticket.id == id);
    let tickets = locked.change.order.tickets_of_code(id);
    let at = match tickets.first().map(|ticket| ticket.checked_in_at) {
        Some(Some(at)) if at != expected => {
            let error = TICKET_USED.error("the ticket has been checked in again since then");
            return Err(error.detail("checked_in_at", json!(at)));
        }
        Some(Some(at)) => at,
        Some(None) => return Ok(()),
        None if is_issued => return Err(TICKET_CANCELLED.error(VOID)),
        None => return Err(Error::not_found("check-in")),
    };
    let seats = Vec::from_iter(tickets.iter().filter_map(|ticket| ticket.seat.clone()));
    let details = booking.ride.seat_labels.add_to(json!({ "checked_in_at": at }), &seats);
    tickets.into_iter().for_each(|ticket| ticket.undo_check_in());
    audit::record(&mut locked.tx, staff.actor(), "check_in.undo", &id.to_string(), details).await?;
    locked.commit().await
}
