//! Giving up tickets under the refund policy. It is pure.

use std::collections::{BTreeMap, BTreeSet};

use base::config::Config;
use base::error::{Code, Error, Result};
use base::time::Time;

use super::Order;
use super::bookings::{Booking, BookingStatus};
use super::change::{CANCELLED, Change, Effect};
use super::events::EventKind;
use super::notices::Notice;
use super::repayment::Retained;
use super::tickets::{self, TICKET_USED, Ticket, TicketState};
use crate::catalog::refund_policy::RefundPolicy;
use crate::ids::TicketId;
use crate::payments::amounts::Chargeable;

const RETURNED: &str = "tickets were returned";

/// What one booking's tickets may be returned or exchanged for.
#[derive(Clone, Copy)]
pub(crate) struct Conditions {
    policy: RefundPolicy,
    start: Option<Time>,
    chargeable: Chargeable,
    is_overridden: bool,
}

impl Conditions {
    /// If staff override the policy, there is no fee and no deadline.
    pub(crate) fn new(config: &Config, booking: &Booking, is_overridden: bool) -> Self {
        Self {
            policy: booking.refund_policy.filter(|_| !is_overridden).unwrap_or_default(),
            start: booking.ride.starts_at.filter(|_| !is_overridden),
            chargeable: Chargeable::or_any(config, &booking.currency),
            is_overridden,
        }
    }

    pub(crate) fn deadline(self) -> Option<Time> {
        self.start.map(|start| self.policy.deadline(start))
    }

    /// Keeps a buyer from travelling and then taking a refund.
    pub(crate) fn check_return(self, ticket: &Ticket, now: Time) -> Result<()> {
        if self.is_overridden {
            return Ok(());
        }
        self.check_unused(ticket, now, "cancelled")?;
        self.check_policy(self.policy.refundable, now, "refund")
    }

    pub(crate) fn check_exchange(self, ticket: &Ticket, now: Time) -> Result<()> {
        self.check_unused(ticket, now, "exchanged")?;
        self.check_policy(self.policy.exchangeable, now, "exchange")
    }

    pub(crate) fn check_unused(self, ticket: &Ticket, now: Time, done: &str) -> Result<()> {
        if self.start.is_some_and(|start| start <= now) {
            let message = format!("a ticket cannot be {done} after its start time");
            return Err(Code::FORBIDDEN.error(message));
        }
        if ticket.state == TicketState::Used {
            return Err(TICKET_USED.error(format!("a ticket cannot be {done} after check-in")));
        }
        Ok(())
    }

    fn check_policy(self, is_allowed: bool, now: Time, action: &str) -> Result<()> {
        if !is_allowed {
            return Err(Code::FORBIDDEN.error(format!("the seller's policy allows no {action}")));
        }
        match self.deadline().filter(|deadline| *deadline <= now) {
            Some(deadline) => Err(Code::FORBIDDEN
                .error(format!("the seller's {action} deadline has passed"))
                .detail("deadline", deadline.to_string())),
            None => Ok(()),
        }
    }

    pub(crate) fn return_fee(self, ticket: &Ticket) -> i64 {
        let fee = i64::from(self.policy.fee) + self.policy.share_of(ticket.price);
        self.chargeable.round(fee).min(ticket.price)
    }

    /// Includes the seller's share of a saving, so that an exchange is no way around a return fee.
    pub(super) fn exchange_fee(self, tickets: &[Ticket], new_price: i64) -> i64 {
        let each = self.chargeable.round(self.policy.exchange_fee.into());
        let fixed: i64 = tickets.iter().map(|ticket| each.min(ticket.price)).sum();
        let saving = (tickets::total(tickets) - fixed - new_price).max(0);
        fixed + self.chargeable.round(self.policy.share_of(saving)).min(saving)
    }
}

/// The result of a return, in minor units.
#[derive(Clone, Copy)]
pub(crate) struct Returned {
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
    pub(crate) fn return_tickets(
        &mut self,
        booking: &Booking,
        tickets: &[Ticket],
        conditions: Conditions,
    ) -> Result<Returned> {
        tickets.iter().try_for_each(|ticket| conditions.check_return(ticket, self.now))?;
        booking.check_separable(tickets.len(), "returned")?;
        let fee = tickets.iter().map(|ticket| conditions.return_fee(ticket)).sum();
        let is_whole = tickets.len() == booking.quantity as usize;
        let reason = if is_whole { CANCELLED } else { RETURNED };
        let refund =
            self.give_up(booking, tickets, Retained { fee, ..Retained::default() }, reason);
        let returned = Returned { refund, fee };
        // Otherwise the message about the provider's refund says it all.
        if !is_whole || fee > 0 || refund == 0 || self.order.cash_owed(&booking.tenant_id) > 0 {
            let notice = Notice::Returned { tickets: tickets.to_vec(), fee };
            self.effects.push(Effect::Announce(booking.id, notice));
        }
        self.end_stale_exchanges();
        Ok(returned)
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
        let (mut part, mut rest) = (booking.clone(), booking.clone());
        tickets::summarize(&mut part, given);
        tickets::summarize(&mut rest, &self.order.live_tickets(booking));
        self.log(EventKind::Cancelled, &part);
        let refund = self.repay(&part, retained, reason);
        self.replace(rest);
        self.effects
            .extend([Effect::ReleaseSurplus(booking.id), Effect::RenderTickets(booking.id)]);
        refund
    }
}
