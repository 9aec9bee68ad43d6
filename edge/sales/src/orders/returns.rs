//! Giving up tickets under their terms. It is pure.

use std::collections::{BTreeMap, BTreeSet};

use base::error::{Error, Result};

use super::Order;
use super::bookings::{Booking, BookingStatus};
use super::change::{CANCELLED, Change, Effect};
use super::events::EventKind;
use super::notices::Notice;
use super::repayment::Retained;
use super::terms::Conditions;
use super::tickets::{self, Ticket, TicketState};
use crate::ids::TicketId;

const RETURNED: &str = "tickets were returned";

/// The result of a return, in minor units.
#[derive(Clone, Copy)]
pub struct Returned {
    pub(crate) refund: i64,
    pub(crate) fee: i64,
}

impl Order {
    /// The booking's tickets with these ids, in their order and in any state.
    pub(crate) fn select_tickets(&self, booking: &Booking, ids: &[String]) -> Result<Vec<Ticket>> {
        if ids.is_empty() {
            return Err(Error::invalid("tickets", "must list at least one ticket"));
        }
        let mut left = BTreeMap::from_iter(self.tickets_of(booking.id).map(|it| (it.id, it)));
        let take = |id: &String| {
            let ticket = id.parse::<TicketId>().ok().and_then(|id| left.remove(&id)).cloned();
            let reason = || format!("{id:.64} is not a ticket of this booking, or is listed twice");
            ticket.ok_or_else(|| Error::invalid("tickets", reason()))
        };
        ids.iter().map(take).collect()
    }

    pub(crate) fn live_tickets(&self, booking: &Booking) -> Vec<Ticket> {
        self.tickets_of(booking.id).filter(|ticket| !ticket.is_void()).cloned().collect()
    }
}

impl Change {
    /// Voids and refunds live tickets of a confirmed booking. Their places are freed afterwards.
    /// `keeps_others` is false if the order's other bookings are about to be returned too.
    pub(crate) fn return_tickets(
        &mut self,
        booking: &Booking,
        tickets: &[Ticket],
        conditions: Conditions,
        keeps_others: bool,
    ) -> Result<Returned> {
        tickets.iter().try_for_each(|ticket| conditions.check_return(ticket, self.now))?;
        booking.check_separable(tickets.len(), "returned")?;
        let fee = tickets.iter().map(|ticket| conditions.return_fee(ticket)).sum();
        let mut retained = Retained { fee, ..Retained::default() };
        let mut surcharge = 0;
        if keeps_others && !conditions.is_overridden {
            let surcharges = self.order.surcharges_on_return(tickets, conditions);
            surcharge = self.surcharge_season(booking, surcharges, &mut retained);
        }
        let is_whole = tickets.len() == booking.quantity as usize;
        let reason = if is_whole { CANCELLED } else { RETURNED };
        let refund = self.give_up(booking, tickets, retained, reason);
        let is_at_counter = self.order.counter_debts(&booking.tenant_id).next().is_some();
        // Otherwise the message about the provider's refund says it all.
        if !is_whole || fee + surcharge > 0 || refund == 0 || is_at_counter {
            let notice = Notice::Returned { tickets: tickets.to_vec(), fee, surcharge };
            self.effects.push(Effect::Announce(booking.id, notice));
        }
        self.end_stale_exchanges();
        Ok(Returned { refund, fee })
    }

    /// Voids live tickets that cannot be refunded. The seller keeps their price as a fee, so no money
    /// moves. Their places are freed afterwards.
    pub(crate) fn forfeit_tickets(
        &mut self,
        booking: &Booking,
        tickets: &[Ticket],
        conditions: Conditions,
    ) -> Result<Returned> {
        tickets.iter().try_for_each(|ticket| conditions.check_forfeit(ticket, self.now))?;
        booking.check_separable(tickets.len(), "given up")?;
        let fee = tickets::total(tickets);
        let reason = if tickets.len() == booking.quantity as usize { CANCELLED } else { RETURNED };
        let refund =
            self.give_up(booking, tickets, Retained { fee, ..Retained::default() }, reason);
        // The buyer was charged nothing new, so the message names no fee.
        let notice = Notice::Returned { tickets: tickets.to_vec(), fee: 0, surcharge: 0 };
        self.effects.push(Effect::Announce(booking.id, notice));
        self.end_stale_exchanges();
        Ok(Returned { refund, fee })
    }

    /// Applies the [surcharges](Order::season_surcharges) for giving up tickets of `booking`, and
    /// returns their total.
    pub(super) fn surcharge_season(
        &mut self,
        booking: &Booking,
        surcharges: Vec<(TicketId, i64)>,
        retained: &mut Retained,
    ) -> i64 {
        retained.credits.extend(surcharges.iter().map(|&(id, amount)| (id.into(), amount)));
        let surcharges = BTreeMap::from_iter(surcharges);
        for ticket in &mut self.order.tickets {
            ticket.price += surcharges.get(&ticket.id).unwrap_or(&0);
        }
        for id in BTreeSet::from_iter(surcharges.keys().map(|ticket| ticket.booking)) {
            let Ok(mut date) = self.order.booking(id).cloned() else { continue };
            let before = date.amount;
            let live = self.order.live_tickets(&date);
            tickets::summarize(&mut date, &live);
            for (side, amount) in [(booking, before - date.amount), (&date, date.amount - before)] {
                self.log(EventKind::Repriced, &Booking { quantity: 0, amount, ..side.clone() });
            }
            self.effects.push(Effect::RenderTickets(id));
            self.replace(date);
        }
        surcharges.values().sum()
    }

    /// Returns what goes back to the buyer.
    pub(super) fn give_up(
        &mut self,
        booking: &Booking,
        given: &[Ticket],
        retained: Retained,
        reason: &str,
    ) -> i64 {
        if given.len() == booking.quantity as usize {
            return self.end_booking(booking.clone(), BookingStatus::Cancelled, retained, reason);
        }
        let ids = BTreeSet::from_iter(given.iter().map(|ticket| ticket.id));
        for ticket in self.order.tickets.iter_mut().filter(|ticket| ids.contains(&ticket.id)) {
            ticket.state = TicketState::Void;
        }
        let mut part = booking.clone();
        let mut rest = booking.clone();
        tickets::summarize(&mut part, given);
        tickets::summarize(&mut rest, &self.order.live_tickets(booking));
        self.log(EventKind::Cancelled, &part);
        let refund = self.repay(&part, given, retained, reason);
        self.replace(rest);
        self.effects
            .extend([Effect::ReleaseSurplus(booking.id), Effect::RenderTickets(booking.id)]);
        refund
    }
}
