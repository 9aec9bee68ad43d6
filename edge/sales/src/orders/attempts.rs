//! Decides which of a purchase's payment attempts pays for it.
//!
//! Staff that see two payments at the provider may refund either. The tickets therefore end with a
//! reversed payment only once no other attempt can replace it.
//!
//! 1. Before a second capture is recorded, the attempt that pays is read again.
//! 2. A first capture that comes late must be admitted like a new reservation, or is refunded.
//! 3. A whole capture replaces a reversed payment, unless the order has refunds of that payment.
//! 4. Otherwise a reversed payment's places end, once no other attempt is processing.
//!
//! For example, a buyer pays 20.00 for seat 1A twice. Staff refund the first payment at the
//! provider before the shop has recorded the second. The second then pays for 1A, and the first
//! counts as the duplicate, which is already refunded. The ticket stays valid, and the shop keeps
//! 20.00.

use base::error::Result;
use futures::FutureExt as _;
use futures::future::BoxFuture;

use super::bookings::{Booking, BookingStatus};
use super::change::{Change, PAID_TWICE};
use super::driver::Driver;
use super::events::EventKind;
use super::ledger::Kind;
use super::{Order, Purchase, payment_sync};
use crate::ids::PaymentId;
use crate::payments::records::{Payment, PaymentStatus};
use crate::payments::statement::Statement;

const NOT_ADMITTED: &str =
    "the payment arrived after the reservation had expired, and a new one was not possible";

/// Runs before a capture is recorded. Returns why a late one must be refunded.
pub(super) fn examine<'a>(
    driver: &'a mut Driver<'_>,
    payment: &'a Payment,
    read: &'a Statement,
) -> BoxFuture<'a, Result<Option<&'static str>>> {
    async move {
        let order = &driver.order;
        let purchase = order.purchase_of(payment.id);
        if let Some(other) = order.paying(purchase).map(|it| it.id) {
            // It may have been refunded at the provider, with an event that is still on its way.
            return payment_sync::read(driver, other).await.map(|_| None);
        }
        let deadline = order.first().expires_at;
        // The job of the deadline has found it unpaid, if that is gone. It leaves no mark on a
        // payment that the provider had cancelled, and left none under earlier releases.
        let was_unpaid = deadline.has_passed()
            && payment.delayed_since.is_none()
            && order.payments.last().is_some_and(|last| last.id == payment.id)
            && !driver.jobs_of(payment.id).iter().any(|job| job.id.ends_with(".deadline"));
        let was_submitted_late = read.intent.submitted_at > Some(deadline);
        let is_late = payment.has_lapsed() || was_unpaid || was_submitted_late;
        // A capture of another amount, or one that has gone back, buys nothing in any case.
        let can_pay = read.intent.matches(payment) && read.kept() > 0;
        // A journal proves that the order was sold, before a restore.
        let was_sold = !read.journals.is_empty();
        // A late payment must not skip the waiting room, the present price or the state of the
        // sale.
        let needs_admission = is_late && can_pay && !was_sold && order.first().is_unpaid();
        if !needs_admission {
            return Ok(None);
        }
        let is_admitted = driver.app.readmit(order).await?;
        if is_admitted { Ok(None) } else { Ok(Some(NOT_ADMITTED)) }
    }
    .boxed()
}

/// Ends the places of a reversed payment, unless another attempt is captured or processing.
pub(super) async fn follow_reversal(driver: &mut Driver<'_>, purchase: Purchase) -> Result<()> {
    let others = driver.order.reversed(purchase).map(|it| driver.order.others_of(it));
    let Some(others) = others.filter(|all| !all.is_empty()) else { return Ok(()) };
    for id in Vec::from_iter(others.into_iter().map(|payment| payment.id)) {
        payment_sync::read(driver, id).await?;
    }
    driver.apply(|change| change.end_if_reversed(purchase)).await
}

impl Order {
    /// The attempt that was accepted for the purchase's places.
    fn paying(&self, purchase: Purchase) -> Option<&Payment> {
        let payment = self.payment(self.lead(purchase).payment_id?)?;
        let is_of_purchase = self.purchase_of(payment.id) == purchase;
        if is_of_purchase && self.is_paid_by(payment.id) { Some(payment) } else { None }
    }

    /// That attempt, if all of it has gone back without the shop.
    fn reversed(&self, purchase: Purchase) -> Option<&Payment> {
        self.paying(purchase).filter(|it| it.expected().unrequested() >= it.amount.max(1))
    }

    /// The other attempts of its purchase that its provider knows.
    fn others_of(&self, payment: &Payment) -> Vec<&Payment> {
        let purchase = self.purchase_of(payment.id);
        let mut all = Vec::from_iter(self.payments.iter().filter(|it| it.transaction_id.is_some()));
        all.retain(|it| it.id != payment.id && it.provider == payment.provider);
        all.retain(|it| self.purchase_of(it.id) == purchase);
        all
    }

    /// Whether [`follow_reversal`] decides what becomes of this payment's places.
    pub(super) fn may_be_replaced(&self, id: PaymentId) -> bool {
        let Some(reversed) = self.reversed(self.purchase_of(id)) else { return false };
        if reversed.id != id {
            return false;
        }
        // Only a capture that is yet to be recorded can replace it.
        self.others_of(reversed).iter().any(|other| !other.status.is_captured())
    }
}

impl Change {
    fn end_if_reversed(&mut self, purchase: Purchase) {
        let Some(reversed) = self.order.reversed(purchase).cloned() else { return };
        // A payment that a bank is processing can still be captured, and replace this one.
        let is_other_processing =
            self.order.others_of(&reversed).iter().any(|other| other.delayed_since.is_some());
        if is_other_processing {
            return;
        }
        let is_charged_back = reversed.expected().charged_back > 0;
        self.end_unfunded(reversed.id, is_charged_back);
        self.settle(&reversed);
    }

    /// Lets a new capture pay for the places of a reversed one, which becomes the duplicate.
    pub(super) fn replace_reversed(&mut self, id: PaymentId, read: &Statement) {
        let order = &self.order;
        let purchase = order.purchase_of(id);
        let Some(old) = order.reversed(purchase).cloned() else { return };
        let is_confirmed = order.lead(purchase).status == BookingStatus::Confirmed;
        // The new payment takes over every ledger entry of the old one, so it needs all the money.
        let is_whole = read.intent.matches(&old) && read.kept() == old.amount;
        // The refunds of returned tickets cannot move to another payment.
        let has_refunds = order.refunds.iter().any(|refund| refund.payment_id == old.id);
        if !is_whole || has_refunds {
            return;
        }
        let Some(new) = self.order.payment_mut(id) else { return };
        if new.status.is_captured() {
            return;
        }
        new.status = if is_confirmed { PaymentStatus::Success } else { PaymentStatus::Processing };
        new.failed_reason = None;
        for booking in self.order.bookings.clone() {
            let tickets = self.order.tickets_of(booking.id).map(|it| Kind::Ticket(it.id.number));
            let mut amount = 0;
            for kind in Vec::from_iter(tickets.chain([Kind::Prepaid, Kind::Fee])) {
                let part = self.order.ledger.balance(kind.of(booking.id), old.id);
                self.post(id, Kind::Provider.of(booking.id), kind.of(booking.id), part);
                self.post(old.id, kind.of(booking.id), Kind::Owed.of(booking.id), part);
                amount += part;
            }
            if amount > 0 {
                let paid = Booking { amount, ..booking.clone() };
                self.log(EventKind::Paid, &paid);
                self.make_due(self.new_refund(old.id, &paid, PAID_TWICE));
            }
            if booking.payment_id == Some(old.id) {
                self.replace(Booking { payment_id: Some(id), ..booking });
            }
        }
        self.settle(&old);
    }
}
