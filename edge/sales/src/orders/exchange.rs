//! The state changes of an exchange: a further booking of the order that replaces tickets.
//!
//! The booking is reserved, paid and confirmed like any other. The old tickets stay valid until the
//! transaction that issues the new ones, so a failure at any earlier point leaves them as they are.

use std::collections::{BTreeMap, BTreeSet};

use base::error::{Code, Result};
use base::store::columns::{from_json, stored_as, to_json};
use base::time::Time;
use client_sdk::ids::HoldId;
use serde::{Deserialize, Serialize};

use super::bookings::{Booking, BookingStatus};
use super::change::{Change, Effect};
use super::events::EventKind;
use super::notices::Notice;
use super::refunds::RefundKind;
use super::repayment::Retained;
use super::returns::Conditions;
use super::tickets::{self, Ticket, TicketState};
use super::{Order, Purchase};
use crate::ids::TicketId;

/// Including those that were never completed. This bounds the work of reading an order.
const MAX_EXCHANGES: usize = 50;
const EXCHANGED: &str = "the tickets were exchanged";
pub(super) const STALE: &str = "the tickets to be exchanged were used or are no longer valid";
const SUPERSEDED: &str = "another exchange was started for these tickets";

/// Amounts are in minor units.
#[derive(Clone, PartialEq, Serialize, Deserialize)]
pub struct Exchange {
    /// Counts the order's exchanges from 0.
    pub(super) number: usize,
    /// A hash of the request, to recognise a reused idempotency key.
    pub(crate) fingerprint: String,
    #[serde(with = "base::ids::as_text")]
    pub(super) from: HoldId,
    /// The numbers of the old tickets, in the order of the new ones.
    tickets: Vec<u32>,
    pub(super) fee: i64,
    /// The part of the new price that the old tickets cover.
    pub(super) credit: i64,
    /// The rest of the new price.
    pub(super) amount_due: i64,
    /// What is left of the old price.
    pub(super) refund: i64,
    /// The order's payment attempts for `amount_due`.
    pub(super) attempts: Vec<u32>,
    pub(super) completed: bool,
}
stored_as!(Exchange, String, to_json, from_json);

impl Exchange {
    pub(super) fn old_tickets(&self) -> impl Iterator<Item = TicketId> {
        self.tickets.iter().map(|&number| TicketId { booking: self.from, number })
    }
}

impl Booking {
    /// Whether this is an exchange that is under way or has failed.
    pub fn is_open_exchange(&self) -> bool {
        self.exchange.as_ref().is_some_and(|exchange| !exchange.completed)
    }

    /// Whether it ended because its last tickets were replaced.
    pub(super) fn was_exchanged(&self) -> bool {
        self.end_reason.as_deref() == Some(EXCHANGED)
    }
}

impl Order {
    /// Checks that an exchange of these tickets can start.
    pub(crate) fn check_exchange(
        &self,
        tickets: &[Ticket],
        conditions: Conditions,
        now: Time,
    ) -> Result<()> {
        if tickets.iter().any(Ticket::is_void) {
            return Err(Code::CONFLICT.error("the ticket is no longer valid"));
        }
        tickets.iter().try_for_each(|ticket| conditions.check_exchange(ticket, now))?;
        if let Some(first) = tickets.first() {
            self.booking(first.id.booking)?.check_separable(tickets.len(), "exchanged")?;
        }
        if self.exchange_count() >= MAX_EXCHANGES {
            let message = format!("an order can have at most {MAX_EXCHANGES} exchanges");
            return Err(Code::CONFLICT.error(message));
        }
        if self.exchanges_of(tickets).iter().any(|it| it.status == BookingStatus::Confirming) {
            return Err(Code::CONFLICT.error("another exchange of this ticket is being confirmed"));
        }
        Ok(())
    }

    pub(crate) fn was_replaced(&self, ticket: TicketId) -> bool {
        let mut exchanges = self.bookings.iter().filter_map(|booking| booking.exchange.as_ref());
        exchanges.any(|it| it.completed && it.old_tickets().any(|old| old == ticket))
    }

    fn exchange_count(&self) -> usize {
        self.bookings.iter().filter(|booking| booking.exchange.is_some()).count()
    }

    /// The exchanges under way that would replace one of these tickets.
    fn exchanges_of(&self, tickets: &[Ticket]) -> Vec<Booking> {
        let ids = BTreeSet::from_iter(tickets.iter().map(|ticket| ticket.id));
        let overlaps =
            |it: &Exchange| !it.completed && it.old_tickets().any(|id| ids.contains(&id));
        let live = self.bookings.iter().filter(|booking| !booking.has_ended());
        live.filter(|booking| booking.exchange.as_ref().is_some_and(overlaps)).cloned().collect()
    }

    /// `None` unless all of them are valid and unused.
    pub(super) fn tickets_to_exchange(&self, exchange: &Exchange) -> Option<Vec<Ticket>> {
        let valid = self.tickets_of(exchange.from).filter(|it| it.state == TicketState::Valid);
        let mut valid = BTreeMap::from_iter(valid.map(|ticket| (ticket.id, ticket)));
        exchange.old_tickets().map(|id| valid.remove(&id).cloned()).collect()
    }
}

impl Change {
    /// Adds a reservation to the order as the replacement of these tickets of `old`.
    pub(crate) fn start_exchange(
        &mut self,
        old: &Booking,
        tickets: &[Ticket],
        mut new: Booking,
        conditions: Conditions,
        fingerprint: String,
    ) -> Result<()> {
        self.order.check_exchange(tickets, conditions, self.now)?;
        for earlier in self.order.exchanges_of(tickets) {
            self.cancel(Some(earlier.id), SUPERSEDED);
        }
        let fee = conditions.exchange_fee(tickets, new.amount);
        let value = tickets::total(tickets) - fee;
        let credit = value.min(new.amount);
        new.exchange = Some(Exchange {
            number: self.order.exchange_count(),
            fingerprint,
            from: old.id,
            tickets: tickets.iter().map(|ticket| ticket.id.number).collect(),
            fee,
            credit,
            amount_due: new.amount - credit,
            refund: (value - credit).min(self.order.refundable(&old.tenant_id)),
            attempts: Vec::new(),
            completed: false,
        });
        (new.journey_id, new.refund_policy) = (Some(self.order.id()), old.refund_policy);
        self.order.bookings.push(new);
        Ok(())
    }

    /// Lowers the new tickets' prices until the old tickets cover them.
    pub(crate) fn waive_difference(&mut self, id: HoldId) -> Result<()> {
        let mut booking = self.order.booking(id)?.clone();
        let mut new = tickets::issue(&booking);
        let Some(exchange) = &mut booking.exchange else { return Ok(()) };
        let old = self.order.tickets_to_exchange(exchange);
        let old = old.ok_or_else(|| Code::CONFLICT.error(STALE))?;
        // No ticket gets cheaper than its predecessor, unless a fee makes that necessary.
        for keeps_old_price in [true, false] {
            for (ticket, old) in new.iter_mut().zip(&old) {
                let least = if keeps_old_price { old.price } else { 0 };
                let discount = (ticket.price - least).clamp(0, exchange.amount_due);
                ticket.price -= discount;
                exchange.amount_due -= discount;
            }
        }
        tickets::summarize(&mut booking, &new);
        self.replace(booking);
        Ok(())
    }

    /// Goes on with an unpaid exchange if it needs no payment.
    pub(crate) fn accept_if_covered(&mut self, id: HoldId) {
        let purchase = Purchase::Exchange(id);
        if self.order.ensure_payable(purchase).is_ok() && self.order.amount_due(purchase) == 0 {
            // An attempt from before a waiver does not pay for it.
            self.order.bookings_of_mut(purchase).into_iter().for_each(|it| it.payment_id = None);
            self.accept(purchase);
        }
    }

    /// Gives up the old tickets, now that the cluster has sold the new places. Returns false if
    /// they cannot be exchanged any more.
    pub(super) fn settle_exchange(&mut self, mut new: Booking) -> bool {
        let Some(exchange) = &mut new.exchange else { return true };
        let old = self.order.booking(exchange.from).ok().cloned();
        let Some((old, tickets)) = old.zip(self.order.tickets_to_exchange(exchange)) else {
            return false;
        };
        let Exchange { fee, credit, amount_due, .. } = *exchange;
        let retained = Retained { kind: RefundKind::Exchange, fee, credit };
        let refund = self.give_up(&old, &tickets, retained, EXCHANGED);
        (exchange.refund, exchange.completed) = (refund, true);
        new.payment_id = new.payment_id.or(old.payment_id);
        let notice = Notice::Exchanged { tickets, fee, paid: amount_due };
        self.effects.extend([Effect::CopyHolders(new.id), Effect::Announce(old.id, notice)]);
        self.log(EventKind::Exchanged, &Booking { quantity: new.quantity, amount: -credit, ..old });
        self.log(EventKind::Exchanged, &Booking { amount: credit, ..new.clone() });
        self.replace(new);
        true
    }

    /// Ends the exchanges under way that have lost one of their old tickets.
    pub(super) fn end_stale_exchanges(&mut self) {
        let void = Vec::from_iter(self.order.tickets.iter().filter(|it| it.is_void()).cloned());
        for booking in self.order.exchanges_of(&void) {
            self.end_booking(booking, BookingStatus::Cancelled, Retained::default(), STALE);
        }
    }
}
