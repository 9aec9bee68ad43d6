//! Makes refunds due, from the payments that the ledger names. It is pure.

use std::collections::BTreeMap;

use base::error::{Error, Result};
use base::money;
use client_sdk::ids::HoldId;

use super::Order;
use super::bookings::{Booking, BookingStatus};
use super::change::{Change, Effect};
use super::ledger::{Account, Funds, Kind};
use super::refunds::{Refund, RefundKind, RefundState};
use super::tickets::Ticket;
use crate::ids::{PaymentId, TicketId};
use crate::payments::records::PaymentStatus;

const GOODWILL: &str = "the seller granted a refund";

/// The parts of a price that do not go back. See the fields of [`Refund`].
#[derive(Clone, Default)]
pub(super) struct Retained {
    pub(super) kind: RefundKind,
    pub(super) fee: i64,
    /// Pay for other places of the same seller.
    pub(super) credits: Vec<(Account, i64)>,
}

impl Order {
    /// Those for the booking's places, without goodwill and without duplicate payments.
    pub(super) fn refunds_for(&self, id: HoldId) -> Vec<&Refund> {
        let own = self.booking(id).ok().and_then(|booking| booking.payment_id);
        let is_accepted = |payment| own == Some(payment) || self.is_funded_by(payment);
        let all = self.refunds.iter().filter(|refund| refund.booking_id == id);
        all.filter(|it| it.kind != RefundKind::Goodwill && is_accepted(it.payment_id)).collect()
    }

    /// What an organisation still has of the order's money. It cannot refund another's share.
    pub(crate) fn refundable(&self, seller: &str) -> i64 {
        self.payments.iter().map(|payment| self.refundable_from(payment.id, seller)).sum()
    }

    fn refundable_from(&self, payment: PaymentId, seller: &str) -> i64 {
        self.total(payment, Some(seller), |it| it.is_share() || it == Kind::Reversed).max(0)
    }

    /// The booking's own payment, and then the others from the newest.
    fn payments_for(&self, booking: &Booking) -> Vec<PaymentId> {
        let mut ids = Vec::from_iter(self.payments.iter().rev().map(|payment| payment.id));
        ids.sort_by_key(|&id| Some(id) != booking.payment_id);
        ids
    }
}

impl Change {
    /// Refunds an amount and leaves the tickets as they are.
    pub(crate) fn grant_goodwill(
        &mut self,
        id: HoldId,
        amount: i64,
        request: Option<&str>,
    ) -> Result<()> {
        let booking = self.order.booking(id)?.clone();
        let has_tickets = self.order.tickets_of(id).next().is_some();
        let most = if has_tickets { self.order.refundable(&booking.tenant_id) } else { 0 };
        if amount <= 0 {
            return Err(Error::invalid("amount", "must be more than zero"));
        } else if amount > most {
            let most = money::format(most, &booking.currency)?;
            return Err(Error::invalid("amount", format!("only {most} is left to refund")));
        }
        let mut left = amount;
        for payment in self.order.payments_for(&booking) {
            let amount = self.order.refundable_from(payment, &booking.tenant_id).min(left);
            if amount > 0 {
                self.grant_from(payment, &booking, amount, request);
                left -= amount;
            }
        }
        Ok(())
    }

    pub(super) fn grant_from(
        &mut self,
        payment: PaymentId,
        booking: &Booking,
        amount: i64,
        request: Option<&str>,
    ) {
        self.post(payment, Kind::Goodwill.of(booking.id), Kind::Owed.of(booking.id), amount);
        let request = request.map(String::from);
        let whole = Refund { request, ..self.new_refund(payment, booking, GOODWILL) };
        self.make_due(Refund { kind: RefundKind::Goodwill, quantity: 0, amount, ..whole });
    }

    /// Refunds paid places, which have these `tickets` if they are confirmed. Fees and credits take
    /// their money first. Returns what goes back.
    pub(super) fn repay(
        &mut self,
        places: &Booking,
        tickets: &[Ticket],
        retained: Retained,
        reason: &str,
    ) -> i64 {
        let accounts = tickets.iter().map(|ticket| ticket.id.into());
        let accounts = Vec::from_iter(accounts.chain([Kind::Prepaid.of(places.id)]));
        self.repay_from(self.order.funds(&accounts), places, tickets, retained, reason)
    }

    /// Refunds a part of the price of these tickets, which stay valid. `part` has the total.
    pub(super) fn repay_parts(
        &mut self,
        part: &Booking,
        cuts: &BTreeMap<TicketId, i64>,
        reason: &str,
    ) {
        let funds = self.order.partial_funds(cuts.iter().map(|(&id, &cut)| (id.into(), cut)));
        let retained = Retained { kind: RefundKind::Compensation, ..Retained::default() };
        self.repay_from(funds, part, &[], retained, reason);
    }

    fn repay_from(
        &mut self,
        mut funds: Funds,
        places: &Booking,
        tickets: &[Ticket],
        retained: Retained,
        reason: &str,
    ) -> i64 {
        let (Some(own), id) = (places.payment_id, places.id) else { return 0 };
        let Retained { kind, fee, credits } = retained;
        let order = &self.order;
        let payments = order.payments_for(places);
        let is_sold = places.status == BookingStatus::Confirmed;
        // Earlier goodwill cuts a refund only as far as the seller has no other money.
        let share = |payment| match is_sold {
            true => order.total(payment, Some(&places.tenant_id), Kind::is_share).max(0),
            false => i64::MAX,
        };
        let mut shares = BTreeMap::from_iter(payments.iter().map(|&it| (it, (share(it), 0))));
        let price = match &places.exchange {
            Some(exchange) if !exchange.completed => exchange.amount_due,
            _ => places.amount,
        };
        let credit = credits.iter().map(|(_, amount)| amount).sum();
        for (account, amount) in [(Kind::Fee.of(id), fee)].into_iter().chain(credits) {
            self.spend(&mut funds, account, amount);
        }
        let goodwill = Kind::Goodwill.of(id);
        let mut goodwill_offset = 0;
        let mut send = |change: &mut Self, payment, source, most: i64| {
            let (share, sent) = shares.entry(payment).or_default();
            let amount = most.min(*share - *sent);
            change.post(payment, source, Kind::Owed.of(id), amount);
            *sent += amount;
            amount
        };
        for (source, payment, amount) in funds.take(price - fee - credit) {
            let cut = amount - send(self, payment, source, amount);
            self.post(payment, source, goodwill, cut);
            goodwill_offset += cut;
        }
        for &payment in &payments {
            goodwill_offset -= send(self, payment, goodwill, goodwill_offset);
        }
        let parts = payments.iter().map(|payment| (*payment, shares[payment].1));
        let mut parts = Vec::from_iter(parts.filter(|&(_, amount)| amount > 0));
        // Places that bring no money back are recorded too.
        if parts.is_empty() {
            parts.push((own, 0));
        }
        let mut numbers = Vec::from_iter(tickets.iter().filter(|_| is_sold).map(|it| it.id.number));
        let mut of_first = Some((places.quantity, fee, credit, goodwill_offset));
        for &(payment, amount) in &parts {
            let (quantity, fee, credit, goodwill_offset) = of_first.take().unwrap_or_default();
            let tickets = std::mem::take(&mut numbers);
            let whole = Refund { tickets, ..self.new_refund(payment, places, reason) };
            self.make_due(Refund { kind, quantity, amount, fee, credit, goodwill_offset, ..whole });
        }
        parts.iter().map(|(_, amount)| amount).sum()
    }

    pub(super) fn new_refund(&self, payment: PaymentId, places: &Booking, reason: &str) -> Refund {
        let id = self.order.id().refund(self.order.refunds.len());
        Refund::new(id, payment, places, reason, self.now)
    }

    /// Takes a refund whose amount the ledger has as owed. The payment is `refunding` once all of
    /// it is due. A refund of nothing is complete at once.
    pub(super) fn make_due(&mut self, refund: Refund) {
        if refund.amount == 0 {
            return self.order.refunds.push(Refund { state: RefundState::Refunded, ..refund });
        }
        let id = refund.payment_id;
        let Some(payment) = self.order.payment_mut(id) else { return };
        payment.add_due(refund.amount, refund.kind == RefundKind::Goodwill);
        if payment.refund_due >= payment.amount {
            payment.status = PaymentStatus::Refunding;
            payment.failed_reason = Some(refund.reason.clone());
        }
        self.update_issue_amounts(id);
        self.order.refunds.push(refund);
        self.effects.push(Effect::Refund(id));
    }
}
