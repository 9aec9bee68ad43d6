//! What a ticket may be returned or exchanged for. It is pure.
//!
//! A ticket keeps its terms through exchanges, so that none is a way around a fee or a deadline.

use base::config::Config;
use base::error::{Code, Result};
use base::time::Time;

use super::Order;
use super::bookings::Booking;
use super::tickets::{self, TICKET_USED, Ticket, TicketState};
use crate::catalog::refund_policy::RefundPolicy;
use crate::ids::TicketId;
use crate::payments::amounts::Chargeable;

/// The terms of one booking's tickets, for one request.
#[derive(Clone, Copy)]
pub struct Conditions {
    policy: RefundPolicy,
    start: Option<Time>,
    chargeable: Chargeable,
    pub(super) is_overridden: bool,
    /// The ride is less than was sold, or another one, so the policy does not apply to a return.
    is_return_free: bool,
    /// Nobody can have boarded with these tickets, so they can also be returned after the start.
    has_no_place: bool,
    /// A connection of the journey has broken, so the policy does not apply at all.
    pub(super) is_lifted: bool,
    /// Staff change the tickets on their own trip, after its start or after a check-in.
    pub(super) is_on_board: bool,
}

impl Conditions {
    pub(crate) fn new(
        config: &Config,
        order: &Order,
        booking: &Booking,
        is_overridden: bool,
    ) -> Self {
        let own = Self::with(Chargeable::or_any(config, &booking.currency), booking, is_overridden);
        let Some(neighbour) = order.broken_connection(booking) else { return own };
        // The onward trip leaves while its passengers are still on their way to it.
        let is_onward = order.position(neighbour) < order.position(booking);
        let start = if is_onward { None } else { own.start };
        Self {
            policy: RefundPolicy::default(),
            start,
            is_return_free: true,
            is_lifted: true,
            ..own
        }
    }

    /// For an exchange by staff that keeps the passengers on their trip. It has no deadline.
    pub(crate) fn on_board(self) -> Self {
        Self { start: None, is_on_board: true, ..self }
    }

    /// If staff override the policy, there is no fee and no deadline.
    pub(super) fn with(chargeable: Chargeable, booking: &Booking, is_overridden: bool) -> Self {
        Self {
            policy: booking.refund_policy.filter(|_| !is_overridden).unwrap_or_default(),
            start: booking.ride.begins_at().filter(|_| !is_overridden),
            chargeable,
            is_overridden,
            is_return_free: booking.ride.is_worse() || booking.is_rebooked(),
            has_no_place: booking.ride.has_no_place(),
            is_lifted: false,
            is_on_board: false,
        }
    }

    pub(crate) fn deadline(self) -> Option<Time> {
        self.start.map(|start| self.policy.deadline(start))
    }

    /// The later of the deadlines for a return and for an exchange.
    pub(crate) fn last_deadline(self) -> Option<Time> {
        if self.is_return_free {
            if self.has_no_place { None } else { self.start }
        } else {
            self.deadline()
        }
    }

    /// Keeps a buyer from travelling and then taking a refund.
    pub(crate) fn check_return(self, ticket: &Ticket, now: Time) -> Result<()> {
        if self.is_overridden {
            return Ok(());
        }
        let start = if self.has_no_place { None } else { self.start };
        Self { start, ..self }.check_unused(ticket, now, "cancelled")?;
        if self.is_return_free {
            return Ok(());
        }
        self.check_policy(self.policy.refundable, now, "refund")
    }

    /// A buyer can give up an unused ticket for nothing, but not while a return would refund it.
    pub(crate) fn check_forfeit(self, ticket: &Ticket, now: Time) -> Result<()> {
        if self.check_return(ticket, now).is_ok() {
            let message = "this ticket can be returned under its terms; return it instead";
            return Err(Code::CONFLICT.error(message));
        }
        self.check_unused(ticket, now, "given up")
    }

    pub(crate) fn check_exchange(self, ticket: &Ticket, now: Time) -> Result<()> {
        if !self.is_on_board {
            self.check_unused(ticket, now, "exchanged")?;
        }
        self.check_policy(self.policy.exchangeable, now, "exchange")
    }

    /// Money goes back for a ride that has begun only if staff override the policy.
    pub(super) fn check_new_price(self, old: &[Ticket], new_price: i64) -> Result<()> {
        if self.is_on_board && !self.is_overridden && new_price < tickets::total(old) {
            let message = "after the start or a check-in, cheaper tickets need override_policy";
            return Err(Code::FORBIDDEN.error(message));
        }
        Ok(())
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
        if self.is_return_free {
            return 0;
        }
        let extra = if self.is_overridden { 0 } else { ticket.extra_fee };
        self.chargeable.round(fee_of(self.policy, ticket.price, 1) + extra).min(ticket.price)
    }

    /// Includes the seller's share of a saving, and the part of the old tickets' return fee that a
    /// return of the new ones could not bring in.
    pub(super) fn exchange_fee(self, tickets: &[Ticket], new_price: i64) -> i64 {
        let each = self.chargeable.round(self.policy.exchange_fee.into());
        let fixed: i64 = tickets.iter().map(|ticket| each.min(ticket.price)).sum();
        let saving = (tickets::total(tickets) - fixed - new_price).max(0);
        let fee = fixed + self.chargeable.round(self.policy.share_of(saving)).min(saving);
        fee.max(tickets.iter().map(|ticket| self.return_fee(ticket)).sum::<i64>() - new_price)
    }
}

/// The fee for returning `tickets` tickets whose total price is `price`.
pub(super) fn fee_of(policy: RefundPolicy, price: i64, tickets: i64) -> i64 {
    (i64::from(policy.fee) * tickets + policy.share_of(price)).min(price)
}

/// The policy of tickets that were partly paid under another. Its return fees are those of `old`,
/// and [`add_fees`] adds the rest.
pub(super) fn stricter(old: RefundPolicy, added: RefundPolicy) -> RefundPolicy {
    RefundPolicy {
        exchangeable: old.exchangeable && added.exchangeable,
        deadline_minutes: old.deadline_minutes.max(added.deadline_minutes),
        exchange_fee: old.exchange_fee.max(added.exchange_fee),
        ..old
    }
}

pub(super) fn adds_to(added: RefundPolicy, old: RefundPolicy) -> bool {
    let keeps_more =
        !added.refundable || added.fee > old.fee || added.fee_percent > old.fee_percent;
    stricter(old, added) != old || old.refundable && keeps_more
}

/// Raises the return fees of new tickets until they add up to `total`, each in proportion to what
/// the policy would refund.
pub(super) fn add_fees(tickets: &mut [Ticket], policy: RefundPolicy, total: i64) {
    let refund = |ticket: &Ticket| ticket.price - fee_of(policy, ticket.price, 1);
    let mut room: i64 = tickets.iter().map(refund).sum();
    let mut left = (total - (tickets::total(tickets) - room)).clamp(0, room);
    for ticket in tickets {
        let own = refund(ticket);
        ticket.extra_fee = (i128::from(left) * i128::from(own) / i128::from(room.max(1))) as i64;
        left -= ticket.extra_fee;
        room -= own;
    }
}

impl Order {
    /// Whether a disruption lets the buyer return a ticket now, whatever the policy.
    pub(super) fn has_free_return(&self, booking: &Booking, now: Time) -> bool {
        let conditions = Conditions::with(Chargeable::ANY, booking, false);
        let mut live = self.tickets_of(booking.id).filter(|ticket| !ticket.is_void());
        conditions.is_return_free && live.any(|it| conditions.check_return(it, now).is_ok())
    }

    /// Each ticket pays its fee first.
    pub(crate) fn surcharges_on_return(
        &self,
        given: &[Ticket],
        conditions: Conditions,
    ) -> Vec<(TicketId, i64)> {
        if conditions.is_return_free {
            return Vec::new();
        }
        let net =
            |it: &Ticket| Ticket { price: it.price - conditions.return_fee(it), ..it.clone() };
        self.season_surcharges(&Vec::from_iter(given.iter().map(net)), i64::MAX)
    }

    /// A season ticket that loses dates loses its discount: up to `most` of these tickets' price
    /// raises the same place's other dates to their single prices.
    pub(super) fn season_surcharges(
        &self,
        given: &[Ticket],
        mut most: i64,
    ) -> Vec<(TicketId, i64)> {
        let mut surcharges = Vec::new();
        for ticket in given.iter().filter(|ticket| ticket.single_price.is_some()) {
            let id = ticket.id;
            let mut left = ticket.price;
            let is_sibling = |it: &&Ticket| it.id.number == id.number && it.id != id;
            for other in self.tickets.iter().filter(is_sibling).filter(|it| !it.is_void()) {
                let discount = other.single_price.map_or(0, |single| single - other.price);
                let amount = discount.min(left).min(most);
                if amount > 0 {
                    surcharges.push((other.id, amount));
                    left -= amount;
                    most -= amount;
                }
            }
        }
        surcharges
    }
}
