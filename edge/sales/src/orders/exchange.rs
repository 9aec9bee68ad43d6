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
use super::ledger::Kind;
use super::notices::Notice;
use super::refunds::RefundKind;
use super::repayment::Retained;
use super::terms::{self, Conditions};
use super::tickets::{self, TICKET_USED, Ticket, TicketState};
use super::{Order, Purchase};
use crate::catalog::refund_policy::RefundPolicy;
use crate::ids::TicketId;

/// Including those that were never completed. This bounds the work of reading an order.
const MAX_EXCHANGES: usize = 50;
const EXCHANGED: &str = "the tickets were exchanged";
pub(super) const STALE: &str = "the tickets to be exchanged were used or are no longer valid";
const SUPERSEDED: &str = "another exchange was started for these tickets";
const REPRICED: &str = "another date of the season ticket was given up, which changes the price";
const COMPENSATED: &str = "a part of the old tickets' price was refunded";
const OVERDUE: &str = "the deadline for this exchange has passed";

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
    /// The part of the old price that goes to the other dates of a season ticket.
    #[serde(default)]
    pub(super) season_surcharge: i64,
    /// What a return of the old tickets would have cost beyond `fee`.
    #[serde(default)]
    return_fee: i64,
    /// The new show's policy, if it is stricter than the old tickets' in any way. It applies to
    /// `amount_due`.
    #[serde(default)]
    pub(super) added_policy: Option<RefundPolicy>,
    /// False if staff have overridden the policy, or an earlier release has started it.
    #[serde(default)]
    follows_policy: bool,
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

    /// Whether this exchange has ended because its old tickets had.
    pub(super) fn is_stale_exchange(&self) -> bool {
        self.end_reason.as_deref() == Some(STALE)
    }

    /// Gives an exchange's new tickets the return fees of the old ones and of the money added.
    pub(super) fn add_exchange_terms(&self, tickets: &mut [Ticket]) {
        let Some(exchange) = &self.exchange else { return };
        // A fixed fee counts once, however often money is added.
        let due = exchange.amount_due;
        let count = self.quantity.into();
        let total = exchange.added_policy.map_or(exchange.return_fee, |added| {
            (exchange.return_fee + added.share_of(due)).max(terms::fee_of(added, due, count))
        });
        terms::add_fees(tickets, self.refund_policy.unwrap_or_default(), total);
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
        if self.exchanges_of(tickets).iter().any(|exchange| !exchange.is_unpaid()) {
            return Err(Code::CONFLICT.error("another exchange of this ticket is being confirmed"));
        }
        Ok(())
    }

    /// Checks, before staff take any money, that the old tickets can still be replaced.
    pub(crate) fn check_completion(&self, new: &Booking, now: Time) -> Result<()> {
        let Some(exchange) = &new.exchange else { return Ok(()) };
        if self.exchange_deadline(new).is_some_and(|deadline| deadline <= now) {
            return Err(Code::FORBIDDEN.error(OVERDUE));
        }
        match self.tickets_to_exchange(exchange) {
            Some(_) => Ok(()),
            None => Err(TICKET_USED.error("a ticket cannot be exchanged after check-in")),
        }
    }

    /// The time until which an exchange can be paid or accepted.
    pub fn exchange_deadline(&self, new: &Booking) -> Option<Time> {
        let exchange = new.exchange.as_ref().filter(|exchange| exchange.follows_policy)?;
        let old = self.booking(exchange.from).ok()?;
        Some(old.refund_policy.unwrap_or_default().deadline(old.ride.begins_at()?))
    }

    /// What the exchange of these old tickets would add to the season's other dates now.
    fn surcharges_of(&self, exchange: &Exchange, old: &[Ticket]) -> Vec<(TicketId, i64)> {
        let most = if exchange.follows_policy { tickets::total(old) - exchange.fee } else { 0 };
        self.season_surcharges(old, most)
    }

    /// Why an exchange under way can no longer be completed as it was priced.
    fn obstacle(&self, new: &Booking, now: Time) -> Option<&'static str> {
        let exchange = new.exchange.as_ref().filter(|it| !it.completed && !new.has_ended())?;
        let ids = BTreeSet::from_iter(exchange.old_tickets());
        let old = Vec::from_iter(self.tickets.iter().filter(|it| ids.contains(&it.id)).cloned());
        let surcharge: i64 = self.surcharges_of(exchange, &old).iter().map(|it| it.1).sum();
        if old.iter().any(Ticket::is_void) {
            Some(STALE)
        } else if new.is_unpaid() && self.exchange_deadline(new).is_some_and(|at| at <= now) {
            Some(OVERDUE)
        } else {
            (surcharge != exchange.season_surcharge).then_some(REPRICED)
        }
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
        self.supersede_exchanges(tickets, new.id);
        let fee = conditions.exchange_fee(tickets, new.amount);
        let most = if conditions.is_overridden { 0 } else { tickets::total(tickets) - fee };
        let surcharges = self.order.season_surcharges(tickets, most);
        let season_surcharge: i64 = surcharges.iter().map(|(_, amount)| amount).sum();
        let value = tickets::total(tickets) - fee - season_surcharge;
        let credit = value.min(new.amount);
        let policy = old.refund_policy.unwrap_or_default();
        let added = new.refund_policy.unwrap_or_default();
        let added_policy = (new.amount > credit && terms::adds_to(added, policy)).then_some(added);
        let return_fee = |it: &Ticket| terms::fee_of(policy, it.price, 1) + it.extra_fee;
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
            season_surcharge,
            return_fee: (tickets.iter().map(return_fee).sum::<i64>() - fee).max(0),
            added_policy,
            follows_policy: !conditions.is_overridden,
        });
        let policy = added_policy.map_or(policy, |added| terms::stricter(policy, added));
        new.refund_policy =
            (policy != RefundPolicy::default()).then_some(policy).or(old.refund_policy);
        new.journey_id = Some(self.order.id());
        self.log(EventKind::ExchangeStarted, &new);
        let purchase = new.purchase();
        self.order.bookings.push(new);
        self.watch_deadline(purchase);
        Ok(())
    }

    /// Ends the unpaid exchanges of these tickets, other than `kept`, and returns them.
    pub(crate) fn supersede_exchanges(&mut self, tickets: &[Ticket], kept: HoldId) -> Vec<HoldId> {
        let earlier = self.order.exchanges_of(tickets).into_iter();
        let ids =
            Vec::from_iter(earlier.filter(|it| it.is_unpaid() && it.id != kept).map(|it| it.id));
        ids.iter().for_each(|&id| self.cancel(Some(id), SUPERSEDED));
        ids
    }

    /// Ends the exchanges under way that count on the present price of these tickets.
    pub(super) fn end_exchanges_of(&mut self, tickets: &[Ticket]) {
        for booking in self.order.exchanges_of(tickets) {
            self.end_booking(booking, BookingStatus::Cancelled, Retained::default(), COMPENSATED);
        }
    }

    /// Frees an unpaid exchange's places at its deadline, if their hold lasts longer.
    pub(super) fn watch_deadline(&mut self, purchase: Purchase) {
        let new = self.order.lead(purchase);
        let deadline = self.order.exchange_deadline(new).filter(|&at| at < new.expires_at);
        self.effects.extend(deadline.map(Effect::EndExchanges));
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
        self.end_stale_exchanges();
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
        let Exchange { fee, credit, amount_due, season_surcharge: surcharge, .. } = *exchange;
        let mut retained = Retained { kind: RefundKind::Exchange, fee, credits: Vec::new() };
        self.surcharge_season(&old, self.order.surcharges_of(exchange, &tickets), &mut retained);
        retained.credits.push((Kind::Prepaid.of(new.id), credit));
        let refund = self.give_up(&old, &tickets, retained, EXCHANGED);
        exchange.refund = refund;
        exchange.completed = true;
        new.payment_id = new.payment_id.or(old.payment_id);
        let given = Booking { quantity: new.quantity, amount: tickets::total(&tickets), ..old };
        self.log(EventKind::ExchangedOut, &given);
        self.log(EventKind::ExchangedIn, &new);
        let notice = Notice::Exchanged { tickets, fee, surcharge, paid: amount_due };
        self.effects.extend([Effect::CopyHolders(new.id), Effect::Announce(given.id, notice)]);
        self.log(EventKind::Exchanged, &Booking { amount: -credit, ..given });
        self.log(EventKind::Exchanged, &Booking { amount: credit, ..new.clone() });
        self.replace(new);
        true
    }

    pub(super) fn end_stale_exchanges(&mut self) {
        for index in 0..self.order.bookings.len() {
            if let Some(reason) = self.order.obstacle(&self.order.bookings[index], self.now) {
                let booking = self.order.bookings[index].clone();
                self.end_booking(booking, BookingStatus::Cancelled, Retained::default(), reason);
            }
        }
    }
}
