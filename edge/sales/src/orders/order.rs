//! An order: the bookings of one checkout and of its exchanges, with their tickets and money.

use base::error::{Error, Result};
use client_sdk::ids::HoldId;

use super::bookings::{Booking, BookingStatus};
use super::issues::PaymentIssue;
use super::ledger::{Entry, Kind, Ledger};
use super::refunds::Refund;
use super::tickets::{MAX_CODES, Ticket};
use crate::ids::{OrderId, PaymentId, TicketId};
use crate::payments::records::Payment;

/// Until it is confirmed, all of its bookings have its status and one deadline.
#[derive(Clone, PartialEq)]
pub struct Order {
    id: OrderId,
    /// Stays `Confirmed` until the last booking has ended.
    pub(super) status: BookingStatus,
    /// Counts the stored changes from 1. It is 0 until the ledger of an earlier release's order is
    /// opened.
    pub(super) version: i64,
    /// `None` while the order is only a reservation.
    pub reference: Option<String>,
    /// At least one, in travel order. Exchanges follow, oldest first.
    pub bookings: Vec<Booking>,
    /// Issued when the order is confirmed. Those of one booking are sorted by number.
    pub tickets: Vec<Ticket>,
    /// Oldest first, as are the refunds.
    pub payments: Vec<Payment>,
    pub refunds: Vec<Refund>,
    pub(crate) ledger: Ledger,
    pub(super) issues: Vec<PaymentIssue>,
}

impl Order {
    pub fn new(bookings: Vec<Booking>) -> Self {
        let id = bookings[0].order_id();
        let status = bookings[0].status;
        let version = 1;
        Self {
            id,
            status,
            version,
            reference: Default::default(),
            bookings,
            tickets: Default::default(),
            payments: Default::default(),
            refunds: Default::default(),
            ledger: Default::default(),
            issues: Default::default(),
        }
    }

    pub fn first(&self) -> &Booking {
        &self.bookings[0]
    }

    pub fn id(&self) -> OrderId {
        self.id
    }

    pub fn user_id(&self) -> &str {
        &self.first().user_id
    }

    /// Counts either the old or the new tickets of an exchange.
    pub fn amount(&self) -> i64 {
        let counts = |booking: &&Booking| !booking.is_open_exchange() && !booking.was_exchanged();
        self.bookings.iter().filter(counts).map(|booking| booking.amount).sum()
    }

    pub fn status(&self) -> BookingStatus {
        self.status
    }

    /// A booking that has not ended, if there is any.
    pub fn representative(&self) -> &Booking {
        self.bookings.iter().find(|booking| !booking.has_ended()).unwrap_or(self.first())
    }

    pub fn booking(&self, id: HoldId) -> Result<&Booking> {
        let booking = self.bookings.iter().find(|booking| booking.id == id);
        booking.ok_or_else(|| Error::not_found("booking"))
    }

    pub(super) fn payment(&self, id: PaymentId) -> Option<&Payment> {
        self.payments.iter().find(|payment| payment.id == id)
    }

    pub(super) fn payment_mut(&mut self, id: PaymentId) -> Option<&mut Payment> {
        self.payments.iter_mut().find(|payment| payment.id == id)
    }

    /// The booking with the quantity and amount that it had before any places were refunded.
    pub(super) fn as_priced(&self, mut booking: Booking) -> Booking {
        if booking.refund_status.is_some() {
            booking.quantity = 0;
            booking.amount = 0;
        } else if booking.is_unpaid() || booking.has_ended() {
            return booking;
        }
        let is_surcharge = |it: &&Entry| {
            matches!([it.source.kind, it.target.kind], [Kind::Ticket(_), Kind::Ticket(_)])
        };
        let surcharges = self.ledger.entries().iter().filter(is_surcharge);
        let own = surcharges.filter(|entry| entry.target.booking == booking.id);
        booking.amount -= own.map(|entry| entry.amount).sum::<i64>();
        for refund in self.refunds_for(booking.id) {
            booking.quantity += refund.quantity;
            booking.amount += refund.price();
        }
        booking
    }

    /// Including the void ones.
    pub fn tickets_of(&self, booking: HoldId) -> impl Iterator<Item = &Ticket> {
        self.tickets.iter().filter(move |ticket| ticket.id.booking == booking)
    }

    /// Rises whenever one of its codes is replaced.
    pub fn code_version(&self) -> i64 {
        self.tickets.iter().map(|ticket| ticket.code_version).max().unwrap_or(0)
    }

    /// Rises whenever one of the booking's codes is replaced.
    pub fn code_version_of(&self, booking: HoldId) -> i64 {
        self.tickets_of(booking).map(|ticket| ticket.code_version).max().unwrap_or(0)
    }

    pub fn has_group_code(&self, booking: HoldId) -> bool {
        self.tickets_of(booking).count() > MAX_CODES
    }

    /// The tickets that the code with this id stands for, unless they are void.
    pub fn tickets_of_code(&mut self, code: TicketId) -> Vec<&mut Ticket> {
        let is_group = self.has_group_code(code.booking);
        let covers = |id: TicketId| id == code || is_group && id.booking == code.booking;
        self.tickets.iter_mut().filter(|ticket| covers(ticket.id) && !ticket.is_void()).collect()
    }

    /// The bookings that end if the order, or `only` one of its bookings, is cancelled. An order
    /// that is not confirmed yet always ends whole.
    pub(super) fn affected(&self, only: Option<HoldId>) -> Vec<&Booking> {
        let only = only.filter(|_| self.status() == BookingStatus::Confirmed);
        let live = self.bookings.iter().filter(|booking| !booking.has_ended());
        live.filter(|booking| only.is_none_or(|id| id == booking.id)).collect()
    }

    /// A neighbour of this booking in the journey that no longer connects with it.
    pub(super) fn missed_connection(&self, id: HoldId) -> Option<&Booking> {
        // The dates of a season ticket are no connection, also once they have been exchanged.
        if self.first().season_title.is_some() {
            return None;
        }
        let own = self.booking(id).ok().filter(|booking| !booking.has_ended())?;
        let mut others = self.affected(None);
        others.retain(|booking| !booking.is_open_exchange());
        others.sort_by_key(|booking| self.position(booking));
        let position = self.position(own);
        let before = others.iter().copied().rfind(|it| self.position(it) < position);
        let after = others.iter().copied().find(|it| self.position(it) > position);
        let overlap = |first: &Booking, second: &Booking| {
            let ends_elsewhere = first.ride.booked_to.is_some()
                && first.ride.destination.name != second.ride.origin.name;
            let times = second.ride.starts_at.zip(first.ride.ends_at);
            ends_elsewhere || times.is_some_and(|(start, end)| start < end)
        };
        before.filter(|it| overlap(it, own)).or(after.filter(|it| overlap(own, it)))
    }

    /// The neighbour that no longer connects with this booking, unless the buyer has chosen that.
    pub(super) fn broken_connection(&self, booking: &Booking) -> Option<&Booking> {
        let other = self.missed_connection(booking.id)?;
        let is_as_sold = |it: &Booking| {
            let was_connected = it.exchange.as_ref().is_none_or(|exchange| exchange.was_connected);
            was_connected || it.is_rebooked()
        };
        (is_as_sold(booking) && is_as_sold(other)).then_some(other)
    }

    /// The booking's place in the journey. An exchange takes that of its old tickets.
    pub(super) fn position(&self, booking: &Booking) -> Option<usize> {
        match &booking.exchange {
            Some(exchange) => self.position(self.booking(exchange.from).ok()?),
            None => self.bookings.iter().position(|it| it.id == booking.id),
        }
    }
}
