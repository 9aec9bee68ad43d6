//! The parts of an order that are paid and confirmed together.

use base::error::{Code, Result};
use client_sdk::ids::HoldId;

use super::Order;
use super::bookings::{Booking, BookingStatus};
use crate::ids::{OrderId, PaymentId};

/// Until a purchase is confirmed, all of its bookings have the same status and deadline.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Purchase {
    /// The bookings that the order was reserved with.
    Original,
    /// A booking that replaces tickets of an earlier one.
    Exchange(HoldId),
}

impl Purchase {
    /// The booking to cancel in order to undo it, or `None` for the whole order.
    pub(super) fn booking(self) -> Option<HoldId> {
        match self {
            Self::Original => None,
            Self::Exchange(id) => Some(id),
        }
    }
}

impl Booking {
    pub fn purchase(&self) -> Purchase {
        if self.exchange.is_some() { Purchase::Exchange(self.id) } else { Purchase::Original }
    }
}

impl Order {
    /// The id of the purchase's first booking, under which its risk checks are stored.
    pub fn id_of(&self, purchase: Purchase) -> OrderId {
        purchase.booking().map_or(self.id(), OrderId::of_first_booking)
    }

    pub fn bookings_of(&self, purchase: Purchase) -> Vec<&Booking> {
        self.bookings.iter().filter(|booking| booking.purchase() == purchase).collect()
    }

    pub(super) fn bookings_of_mut(&mut self, purchase: Purchase) -> Vec<&mut Booking> {
        self.bookings.iter_mut().filter(|booking| booking.purchase() == purchase).collect()
    }

    /// The booking whose status is the purchase's: one that has not ended, if there is any.
    pub fn lead(&self, purchase: Purchase) -> &Booking {
        let bookings = self.bookings_of(purchase).into_iter();
        bookings.min_by_key(|booking| booking.has_ended()).unwrap_or(self.first())
    }

    /// What the buyer has to pay for it.
    pub(crate) fn amount_due(&self, purchase: Purchase) -> i64 {
        self.lead(purchase).exchange.as_ref().map_or(self.amount(), |it| it.amount_due)
    }

    pub(super) fn purchase_of(&self, payment: PaymentId) -> Purchase {
        let was_started_for = |booking: &&Booking| {
            let mut attempts = booking.exchange.iter().flat_map(|exchange| &exchange.attempts);
            attempts.any(|&attempt| self.id().payment(attempt) == payment)
        };
        self.bookings.iter().find(was_started_for).map_or(Purchase::Original, Booking::purchase)
    }

    /// Those that are paid and wait for the cluster.
    pub(super) fn confirming(&self) -> Vec<Purchase> {
        let paid = self.bookings.iter().filter(|it| it.status == BookingStatus::Confirming);
        let mut purchases = Vec::from_iter(paid.map(Booking::purchase));
        purchases.dedup();
        purchases
    }

    /// Whether the payment was accepted for the order's places, unlike a duplicate or late one.
    pub(super) fn is_funded_by(&self, id: PaymentId) -> bool {
        self.bookings.iter().any(|booking| {
            let was_paid =
                booking.refund_status.is_some() || !(booking.is_unpaid() || booking.has_ended());
            booking.payment_id == Some(id) && was_paid && !booking.is_open_exchange()
        })
    }

    /// Whether the buyer has places for this payment.
    pub(super) fn is_paid_by(&self, id: PaymentId) -> bool {
        let mut paid = self.bookings.iter().filter(|it| !it.is_unpaid() && !it.has_ended());
        paid.any(|booking| booking.payment_id == Some(id) || self.is_funded_by(id))
    }

    pub(crate) fn ensure_payable(&self, purchase: Purchase) -> Result<()> {
        self.lead(purchase).ensure_live()?;
        if self.lead(purchase).is_unpaid() {
            return Ok(());
        }
        Err(Code::CONFLICT.error("the booking is paid already"))
    }
}
