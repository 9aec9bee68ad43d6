//! Tickets: one place of one booking each.

use base::error::Code;
use base::store::columns::{from_json, stored_as, to_json};
use base::store::{Step, Write, Writes, fields, row, text_enum};
use base::time::Time;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::bookings::Booking;
use crate::ids::TicketId;
use crate::pricing::{Fare, Fares, Passenger};

pub const TICKET_USED: Code = Code::new("TICKET_USED", 409);

/// A larger booking has one code for the whole group, with the id of its first ticket.
pub const MAX_CODES: usize = 100;
/// Passengers who have checked in wait out a shorter delay. After this one they come again.
const POSTPONEMENT_S: u32 = 6 * 3600;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum TicketState {
    Valid,
    Used,
    /// It was refunded or exchanged.
    Void,
}
text_enum!(TicketState);

#[derive(Clone, PartialEq, Serialize, ToSchema)]
#[schema(as = TicketFields)]
pub struct Ticket {
    /// `BOOKING.NUMBER`. It stays the same when the seat or the times change.
    #[schema(value_type = String)]
    pub id: TicketId,
    /// The user whose name is on the ticket.
    pub holder_id: String,
    /// Null for general admission.
    pub seat: Option<String>,
    pub zone: String,
    pub passenger: Passenger,
    /// In minor units.
    pub price: i64,
    /// What it costs without its season, if the season's discount depends on all its dates.
    #[serde(skip)]
    pub(super) single_price: Option<i64>,
    /// Kept on a return besides the policy's fee, under the terms of an exchange.
    #[serde(skip)]
    pub(super) extra_fee: i64,
    pub state: TicketState,
    pub checked_in_at: Option<Time>,
    #[serde(skip)]
    pub scan: Option<Scan>,
    /// Codes with a lower version are refused. It is 0 until the first code is replaced.
    #[serde(skip)]
    pub code_version: i64,
}
row!(Ticket: id, holder_id, seat, zone, passenger, price, single_price, extra_fee, state,
    checked_in_at, scan, code_version);

#[derive(Clone, PartialEq, Serialize, Deserialize)]
pub struct Scan {
    /// A user or an API key.
    pub inspector_id: String,
    /// Derived from the `Idempotency-Key`, to tell a retry from a second use.
    pub request_id: Option<String>,
    /// The start time that the passenger came for.
    pub starts_at: Option<Time>,
}
stored_as!(Scan, String, to_json, from_json);

impl Ticket {
    pub fn is_void(&self) -> bool {
        self.state == TicketState::Void
    }

    pub fn check_in(&mut self, at: Time, scan: Scan) {
        self.state = TicketState::Used;
        self.checked_in_at = Some(at);
        self.scan = Some(scan);
    }

    pub fn undo_check_in(&mut self) {
        self.state = TicketState::Valid;
        self.checked_in_at = None;
        self.scan = None;
    }
}

/// Whether a check-in for the start time `came_for` no longer counts.
pub(crate) fn is_postponed(came_for: Option<Time>, starts_at: Option<Time>) -> bool {
    came_for.is_some_and(|at| starts_at >= Some(at.plus_s(POSTPONEMENT_S)))
}

/// In the order of the seats.
pub(crate) fn issue(booking: &Booking) -> Vec<Ticket> {
    let fares = booking.fares.0.iter();
    let fares = fares.flat_map(|fare| std::iter::repeat_n(fare, fare.quantity as usize));
    let tickets = fares.enumerate().map(|(index, fare)| Ticket {
        id: TicketId { booking: booking.id, number: index as u32 + 1 },
        holder_id: booking.user_id.clone(),
        seat: booking.seats.get(index).cloned(),
        zone: booking.zone.as_ref().unwrap_or(&fare.zone).clone(),
        passenger: fare.passenger,
        price: fare.price,
        single_price: fare.single_price,
        extra_fee: 0,
        state: TicketState::Valid,
        checked_in_at: None,
        scan: None,
        code_version: 0,
    });
    tickets.collect()
}

pub(super) fn total(tickets: &[Ticket]) -> i64 {
    tickets.iter().map(|ticket| ticket.price).sum()
}

pub(crate) fn seats(tickets: &[Ticket]) -> Vec<String> {
    tickets.iter().filter_map(|ticket| ticket.seat.clone()).collect()
}

/// The reverse of [`issue`]: gives the booking the places and prices of these tickets.
pub(super) fn summarize(booking: &mut Booking, tickets: &[Ticket]) {
    let runs = tickets.chunk_by(|a, b| {
        (a.passenger, &a.zone, a.price, a.single_price)
            == (b.passenger, &b.zone, b.price, b.single_price)
    });
    booking.fares = Fares(Vec::from_iter(runs.map(|run| {
        let Ticket { passenger, zone, price, single_price, .. } = run[0].clone();
        Fare { passenger, zone, quantity: run.len() as u32, price, single_price }
    })));
    booking.seats = seats(tickets);
    let zone = tickets.first().map(|ticket| &ticket.zone);
    booking.zone = zone.filter(|zone| tickets.iter().all(|it| it.zone == **zone)).cloned();
    booking.quantity = booking.fares.quantity();
    booking.amount = booking.fares.total();
}

static UPSERT: Write = Write::new(
    Step::Plain,
    "tickets",
    "{insert} ON CONFLICT (id) DO UPDATE SET seat = excluded.seat, zone = excluded.zone,
        price = excluded.price, state = excluded.state, checked_in_at = excluded.checked_in_at,
        scan = excluded.scan, single_price = excluded.single_price,
        code_version = excluded.code_version",
);

pub(super) fn save(writes: &mut Writes, booking: &Booking, ticket: &Ticket) {
    writes.add(
        &UPSERT,
        fields!(ticket: id, holder_id, seat, zone, passenger, price, state, checked_in_at, scan,
            single_price, extra_fee, code_version; tenant_id = booking.tenant_id,
            order_id = booking.order_id(), booking_id = booking.id, show_id = booking.show_id),
    );
}
