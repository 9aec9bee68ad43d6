//! The state changes of an exchange: a further booking of the order that replaces tickets.
//!
//! The booking is reserved and paid like any other. It then locks the old tickets, the cluster
//! exchanges the places, and one transaction voids the old tickets and issues the new ones. A
//! failure at any earlier point leaves the old tickets as they are.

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
const STALE: &str = "the tickets to be exchanged were used or are no longer valid";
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
    /// False if the policy was overridden or lifted, or an earlier release has started it.
    #[serde(default)]
    follows_policy: bool,
    /// Staff change the ride of passengers who may have boarded.
    #[serde(default)]
    pub(super) is_on_board: bool,
    #[serde(default)]
    pub(super) was_reviewed: bool,
    /// The cluster may be confirming it, so the old tickets can no longer be used or returned.
    #[serde(default)]
    has_locked_tickets: bool,
    /// Staff have moved the passengers, who did not ask for it.
    #[serde(default)]
    pub(super) is_rebooking: bool,
    /// Its ride fitted into the journey when it was completed.
    #[serde(default)]
    pub(super) was_connected: bool,
}
stored_as!(Exchange, String, to_json, from_json);

impl Exchange {
    /// For new tickets that are paid in full by their predecessors, whose ids they still have.
    pub(super) fn at_same_price(
        order: &Order,
        old: &Booking,
        tickets: &[Ticket],
        is_rebooking: bool,
    ) -> Self {
        let policy = old.refund_policy.unwrap_or_default();
        let return_fee = |it: &Ticket| terms::fee_of(policy, it.price, 1) + it.extra_fee;
        Self {
            number: order.exchange_count(),
            fingerprint: String::new(),
            from: old.id,
            tickets: tickets.iter().map(|ticket| ticket.id.number).collect(),
            fee: 0,
            credit: tickets::total(tickets),
            amount_due: 0,
            refund: 0,
            attempts: Vec::new(),
            completed: false,
            season_surcharge: 0,
            return_fee: tickets.iter().map(return_fee).sum(),
            added_policy: None,
            follows_policy: false,
            is_on_board: false,
            was_reviewed: false,
            has_locked_tickets: false,
            is_rebooking,
            was_connected: false,
        }
    }

    pub(super) fn old_tickets(&self) -> impl Iterator<Item = TicketId> {
        self.tickets.iter().map(|&number| TicketId { booking: self.from, number })
    }
}

impl Booking {
    /// Whether this is an exchange that is under way or has failed.
    pub fn is_open_exchange(&self) -> bool {
        self.exchange.as_ref().is_some_and(|exchange| !exchange.completed)
    }

    /// Whether this is an open exchange whose confirm in the cluster also cancels the old places.
    pub(super) fn is_exchange_in_cluster(&self) -> bool {
        self.is_open_exchange() && self.is_bundled()
    }

    pub(crate) fn locks_old_tickets(&self) -> bool {
        let has_locked = self.exchange.as_ref().is_some_and(|it| it.has_locked_tickets);
        has_locked && self.status == BookingStatus::Confirming
    }

    pub(super) fn is_rebooked(&self) -> bool {
        self.exchange.as_ref().is_some_and(|exchange| exchange.is_rebooking)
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

    /// Fails while the cluster confirms an exchange, which must then not end in the shop.
    pub(crate) fn ensure_no_exchange_is_decided(&self) -> Result<()> {
        if self.bookings.iter().any(Booking::locks_old_tickets) {
            return Err(Code::CONFLICT.error("an exchange is being confirmed; retry shortly"));
        }
        Ok(())
    }

    /// Whether the cluster may be giving the ticket's place away for a new one.
    pub(crate) fn is_locked(&self, ticket: TicketId) -> bool {
        let locking = self.bookings.iter().filter(|booking| booking.locks_old_tickets());
        let mut old = locking.flat_map(|it| &it.exchange).flat_map(Exchange::old_tickets);
        old.any(|id| id == ticket)
    }

    /// A passenger who stays on the trip has boarded already, so the new ticket admits nobody else.
    pub(super) fn keep_check_ins(&self, new: &Booking, tickets: &mut [Ticket]) {
        let Some(exchange) = &new.exchange else { return };
        if !self.booking(exchange.from).is_ok_and(|old| old.show_id == new.show_id) {
            return;
        }
        for (ticket, id) in tickets.iter_mut().zip(exchange.old_tickets()) {
            // A void ticket keeps its check-in.
            let old = self.tickets_of(exchange.from).find(|old| old.id == id);
            if let Some(Ticket { checked_in_at: Some(at), scan, .. }) = old {
                ticket.state = TicketState::Used;
                ticket.checked_in_at = Some(*at);
                ticket.scan.clone_from(scan);
            }
        }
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
        let exchange = new.exchange.as_ref().filter(|it| it.follows_policy && !it.is_on_board)?;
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
        } else if new.locks_old_tickets() {
            None
        } else if new.is_unpaid() && self.exchange_deadline(new).is_some_and(|at| at <= now) {
            Some(OVERDUE)
        } else {
            (surcharge != exchange.season_surcharge).then_some(REPRICED)
        }
    }

    /// Whether refunds since its start leave less than this unpaid exchange has promised.
    fn lacks_refund_of(&self, new: &Booking) -> bool {
        let promised = new.exchange.as_ref().map_or(0, |exchange| exchange.refund);
        new.is_unpaid() && promised > self.refundable(&new.tenant_id)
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

    /// `None` if one of them is void.
    fn live_old_tickets(&self, exchange: &Exchange) -> Option<Vec<Ticket>> {
        let live = self.tickets_of(exchange.from).filter(|ticket| !ticket.is_void());
        let mut live = BTreeMap::from_iter(live.map(|ticket| (ticket.id, ticket)));
        exchange.old_tickets().map(|id| live.remove(&id).cloned()).collect()
    }

    /// `None` if one of them is void, or was used although the exchange is not made on board.
    pub(super) fn tickets_to_exchange(&self, exchange: &Exchange) -> Option<Vec<Ticket>> {
        let tickets = self.live_old_tickets(exchange)?;
        let are_unused = tickets.iter().all(|ticket| ticket.state == TicketState::Valid);
        (are_unused || exchange.is_on_board).then_some(tickets)
    }
}

impl Change {
    /// Adds held places to the order as the replacement of these tickets of `old`.
    pub(crate) fn start_exchange(
        &mut self,
        old: &Booking,
        tickets: &[Ticket],
        mut new: Booking,
        conditions: Conditions,
        fingerprint: String,
    ) -> Result<()> {
        self.order.check_exchange(tickets, conditions, self.now)?;
        conditions.check_new_price(tickets, new.amount)?;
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
        let unpriced = Exchange::at_same_price(&self.order, old, tickets, false);
        new.exchange = Some(Exchange {
            fingerprint,
            fee,
            credit,
            amount_due: new.amount - credit,
            refund: (value - credit).min(self.order.refundable(&old.tenant_id)),
            season_surcharge,
            return_fee: (unpriced.return_fee - fee).max(0),
            added_policy,
            follows_policy: !conditions.is_overridden && !conditions.is_lifted,
            is_on_board: conditions.is_on_board,
            ..unpriced
        });
        let policy = added_policy.map_or(policy, |added| terms::stricter(policy, added));
        new.refund_policy =
            (policy != RefundPolicy::default()).then_some(policy).or(old.refund_policy);
        let purchase = new.purchase();
        self.add_exchange(new);
        self.watch_deadline(purchase);
        Ok(())
    }

    pub(super) fn add_exchange(&mut self, mut new: Booking) {
        new.journey_id = Some(self.order.id());
        self.log(EventKind::Reserved, &new);
        self.log(EventKind::ExchangeStarted, &new);
        self.order.bookings.push(new);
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
        if self.order.booking(id).is_ok_and(|new| self.order.lacks_refund_of(new)) {
            return self.cancel(Some(id), COMPENSATED);
        }
        if self.order.ensure_payable(purchase).is_ok() && self.order.amount_due(purchase) == 0 {
            // An attempt from before a waiver does not pay for it.
            self.order.bookings_of_mut(purchase).into_iter().for_each(|it| it.payment_id = None);
            self.accept(purchase);
        }
    }

    /// Goes on with a paid exchange that has its places, unless the old tickets were used.
    pub(super) fn proceed_with_exchange(&mut self, mut new: Booking) {
        let is_in_cluster = new.is_exchange_in_cluster();
        let Some(exchange) = &mut new.exchange else { return };
        if self.order.tickets_to_exchange(exchange).is_none() {
            self.cancel(Some(new.id), STALE);
        } else if is_in_cluster {
            exchange.has_locked_tickets = true;
            self.replace(new);
        } else {
            self.issue_new_tickets(&new);
        }
    }

    /// Records that the cluster has confirmed this paid exchange. Any other booking stays as it is.
    pub(super) fn complete_exchange(&mut self, id: HoldId) {
        if let Ok(new) = self.order.booking(id).cloned()
            && new.status == BookingStatus::Confirming
            && new.is_exchange_in_cluster()
        {
            self.issue_new_tickets(&new);
        }
    }

    fn issue_new_tickets(&mut self, new: &Booking) {
        let Some(exchange) = &new.exchange else { return };
        let old = self.order.booking(exchange.from).ok().cloned();
        let Some((old, tickets)) = old.zip(self.order.live_old_tickets(exchange)) else {
            return self.cancel(Some(new.id), STALE);
        };
        self.replace_tickets(&old, tickets, &[new.id]);
        self.confirm(new.purchase());
        self.end_stale_exchanges();
    }

    /// Voids these tickets of `old`, and credits them to the exchanges with the ids `new`. The
    /// first of those has the fee.
    pub(super) fn replace_tickets(&mut self, old: &Booking, tickets: Vec<Ticket>, new: &[HoldId]) {
        let all = Vec::from_iter(new.iter().flat_map(|&id| self.order.booking(id)).cloned());
        let Some(first) = all.first().and_then(|it| it.exchange.clone()) else { return };
        let Exchange { fee, amount_due: paid, season_surcharge: surcharge, .. } = first;
        let credit_of = |new: &Booking| new.exchange.as_ref().map_or(0, |it| it.credit);
        let mut retained = Retained { kind: RefundKind::Exchange, fee, credits: Vec::new() };
        self.surcharge_season(old, self.order.surcharges_of(&first, &tickets), &mut retained);
        retained.credits.extend(all.iter().map(|new| (Kind::Prepaid.of(new.id), credit_of(new))));
        let refund = self.give_up(old, &tickets, retained, EXCHANGED);
        let quantity = tickets.len() as u32;
        let given = Booking { quantity, amount: tickets::total(&tickets), ..old.clone() };
        self.log(EventKind::ExchangedOut, &given);
        let credit: i64 = all.iter().map(credit_of).sum();
        self.log(EventKind::Exchanged, &Booking { amount: -credit, ..given });
        // The confirmation of a rebooking says it all.
        if !first.is_rebooking {
            let notice = Notice::Exchanged { tickets, fee, surcharge, paid };
            self.effects.push(Effect::Announce(old.id, notice));
        }
        for mut new in all {
            let is_connected = self.order.missed_connection(new.id).is_none();
            if let Some(exchange) = &mut new.exchange {
                exchange.refund = refund;
                exchange.completed = true;
                exchange.was_connected = is_connected;
            }
            new.payment_id = new.payment_id.or(old.payment_id);
            self.log(EventKind::ExchangedIn, &new);
            self.log(EventKind::Exchanged, &Booking { amount: credit_of(&new), ..new.clone() });
            self.effects.push(Effect::CopyHolders(new.id));
            self.replace(new);
        }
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
