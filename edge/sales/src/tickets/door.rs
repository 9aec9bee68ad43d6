//! Online check-in: the booking's present state decides, and each ticket is admitted once.

use base::crash;
use base::error::{Code, Error, Result};
use base::time::Time;
use identity::audit::{self, Actor};
use identity::orgs::Member;
use identity::orgs::usage::{self, Meter};
use serde::{Deserialize, Serialize};
use serde_json::json;
use utoipa::ToSchema;

use super::code::{Claims, FOREIGN_TICKET, TICKET_CANCELLED, Ticket, WRONG_DAY, WRONG_TRIP};
use super::{content, keys};
use crate::app::App;
use crate::catalog::shows::{self, Show, TripState};
use crate::ids::TicketId;
use crate::orders::bookings::Booking;
use crate::orders::disruption::Stretch;
use crate::orders::locked::Locked;
use crate::orders::ride::Ride;
use crate::orders::split::TicketSeatChange;
use crate::orders::tickets::{self, Scan, TICKET_USED};
use crate::orders::{Order, bookings, holders, sync};

/// Boarding for a departure just after midnight starts on the day before.
const BOARDING_S: u32 = 2 * 3600;
const VOID: &str = "the ticket was cancelled, returned or exchanged";

#[derive(Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct CheckInRequest {
    /// The text of the QR code.
    pub code: String,
    /// Refuses tickets for other trips.
    pub trip_id: Option<String>,
    /// Refuses tickets for other days with `WRONG_DAY`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub today_only: bool,
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = CheckInConditions)]
pub(super) struct Conditions {
    /// Refuses tickets for other trips.
    trip_id: Option<String>,
    /// Refuses tickets for other days with `WRONG_DAY`.
    #[serde(default)]
    today_only: bool,
}

#[derive(Serialize, ToSchema)]
pub(super) struct Admission {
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
    let CheckInRequest { code, trip_id, today_only } = request;
    let scanned = Claims::verify(&code, &keys::public(&app.store).await?)?;
    let id = TicketId { booking: scanned.id.parse()?, number: scanned.n };
    admit_ticket(app, inspector, id, Some(scanned), Conditions { trip_id, today_only }).await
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
        return Err(FOREIGN_TICKET.error("the ticket is another operator's"));
    }
    // The feed may not have reported a change yet.
    let is_replaced = sync::try_now(app, &booking).await?;
    let show = shows::get(&app.store, &booking.show_id).await?;
    let check = Check { app, inspector, id, scanned, conditions, show, is_replaced };
    Box::pin(check.run(&booking)).await.map_err(|error| {
        let ride = &booking.ride;
        let error = error.detail("title", &*ride.title).detail("venue", check.venue(ride));
        error.detail("time_zone", &*ride.origin.time_zone)
    })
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

impl Check<'_> {
    async fn run(&self, stored: &Booking) -> Result<Admission> {
        let names = holders::of_order(&self.app.store, stored.order_id()).await?;
        let locked = Locked::begin(self.app, stored.order_id()).await?;
        let booking = locked.change.order.booking(stored.id)?.clone();
        let (present, first) = self.present(&locked.change.order, &booking)?;
        let outdated = self.scanned.clone().is_some_and(|code| code.differs_from(&present));
        let ticket = Ticket::from(present);
        let ride = &booking.ride;
        self.ensure_trip(&ticket, ride)?;
        let request_id = &self.inspector.request_id;
        let is_retry = request_id.is_some()
            && first.scan.as_ref().is_some_and(|it| it.request_id == *request_id);
        let checked_in_at = match first.checked_in_at {
            Some(at) if is_retry => at,
            Some(at) => return Err(ticket.used(at)),
            None if self.conditions.today_only && !is_today(ride) => {
                return Err(ticket.refusal(WRONG_DAY, "the ticket is for another day"));
            }
            None => self.record(locked, &booking).await?,
        };
        Ok(Admission {
            seat_changes: booking.changes_of(ticket.seat.as_ref()),
            places: ride.places_of(first.id.number).to_vec(),
            displaced: ride.lacks_place(first.id.number),
            ticket,
            title: ride.title.clone(),
            venue: self.venue(ride),
            time_zone: ride.origin.time_zone.clone(),
            holder: names.get(self.id).to_owned(),
            outdated,
            checked_in_at,
        })
    }

    fn venue(&self, ride: &Ride) -> Option<String> {
        self.show.event_id.as_ref().map(|_| ride.venue.clone())
    }

    /// What the ticket's code says now, with the first ticket that the code stands for.
    fn present(&self, order: &Order, booking: &Booking) -> Result<(Claims, tickets::Ticket)> {
        let own = order.tickets_of(booking.id).find(|ticket| ticket.id == self.id);
        let is_in_group = order.has_group_code(booking.id) && own.is_some_and(|it| !it.is_void());
        let claims = content::claims(&self.app.config, order, booking, &self.show);
        let present =
            claims.into_iter().find(|(claims, _)| is_in_group || claims.n == self.id.number);
        let has_ended =
            self.show.trip_state == TripState::Cancelled && !booking.ride.is_on_cancelled_trip();
        match (present.filter(|_| !has_ended), &self.scanned) {
            (Some((claims, first)), _) => Ok((claims, first.clone())),
            (None, Some(code)) => Err(Ticket::from(code.clone()).refusal(TICKET_CANCELLED, VOID)),
            (None, None) if own.is_some() => Err(TICKET_CANCELLED.error(VOID)),
            (None, None) => Err(Error::not_found("ticket")),
        }
    }

    fn ensure_trip(&self, ticket: &Ticket, ride: &Ride) -> Result<()> {
        ticket.ensure_valid_on(self.conditions.trip_id.as_deref())?;
        let incarnation = self.show.terms.incarnation;
        // When a lost trip is opened again, its bookings get the new incarnation before its show.
        let is_reopening = ride.is_after(incarnation)
            && self.app.cluster.ensure_unblocked(self.show.trip_id.as_str()).is_err();
        if self.is_replaced || !(is_reopening || ride.is_on(incarnation)) {
            return Err(
                ticket.refusal(WRONG_TRIP, "the ticket is for an earlier trip with this id")
            );
        }
        Ok(())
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

/// Whether the ride starts on the present local date, is boarding or is under way.
fn is_today(ride: &Ride) -> bool {
    let now = Time::now();
    let date = |at: Time| at.timestamp().to_zoned_datetime(ride.origin.zone()).date();
    let Some(start) = ride.starts_at else { return true };
    // A trip that is overdue is still boarding, and one that is early is under way.
    let is_due = start <= now.plus_s(BOARDING_S) || ride.has_started(now);
    date(start) == date(now) || is_due && !ride.is_over(now)
}

/// Makes a ticket usable again after it was admitted by mistake. With `only`, no check-in from
/// another time is undone, and a retry changes nothing.
pub(super) async fn undo(
    app: &App,
    staff: &Member,
    id: TicketId,
    only: Option<Time>,
) -> Result<()> {
    let booking = bookings::get(&app.store, id.booking).await?;
    if booking.tenant_id != staff.org.id {
        return Err(Error::not_found("booking"));
    }
    let mut locked = Locked::begin(app, booking.order_id()).await?;
    let is_issued = locked.change.order.tickets_of(id.booking).any(|ticket| ticket.id == id);
    let tickets = locked.change.order.tickets_of_code(id);
    let at = match (tickets.first().map(|ticket| ticket.checked_in_at), only) {
        (Some(Some(at)), Some(expected)) if at != expected => {
            let error = TICKET_USED.error("the ticket has been checked in again since then");
            return Err(error.detail("checked_in_at", json!(at)));
        }
        (Some(Some(at)), _) => at,
        (Some(None), Some(_)) => return Ok(()),
        (None, Some(_)) if is_issued => return Err(TICKET_CANCELLED.error(VOID)),
        _ => return Err(Error::not_found("check-in")),
    };
    let seats = Vec::from_iter(tickets.iter().filter_map(|ticket| ticket.seat.clone()));
    let details = booking.ride.seat_labels.add_to(json!({ "checked_in_at": at }), &seats);
    tickets.into_iter().for_each(|ticket| ticket.undo_check_in());
    audit::record(&mut locked.tx, staff.actor(), "check_in.undo", &id.to_string(), details).await?;
    locked.commit().await
}
