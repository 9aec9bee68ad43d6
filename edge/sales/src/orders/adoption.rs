//! Replaces tickets whose places another interface has exchanged or rebooked. It is pure.
//!
//! No money moves: each new ticket costs what its predecessor did, and keeps its terms. If several
//! trips replace one, they share that price equally.
//!
//! For example, Ann has paid 20.00 for a train that is cancelled, and staff rebook her onto a bus
//! that sells at 30.00. Her train ticket is void, and she has a bus ticket of 20.00.

use super::Purchase;
use super::assignment::{Place, assign};
use super::bookings::{Booking, BookingStatus};
use super::change::{Change, Effect};
use super::exchange::Exchange;
use super::follow::{Hold, Observation};
use super::issues::IssueKind;
use super::notices::Notice;
use super::repayment::Retained;
use super::tickets::{self, Ticket};
use crate::payments::amounts::Chargeable;

const LEFT_TO_STAFF: &str = "the operator replaced the booking, and will settle this with you";

/// A booking that has taken over places of the order.
pub(super) struct Successor {
    /// With the places of its hold. Its prices are still those of the old booking.
    pub(super) booking: Booking,
    pub(super) seen: Observation,
}

impl Successor {
    /// Gives it these tickets, and returns them in their new order.
    fn seat(&mut self, priced: Vec<Ticket>) -> Vec<Ticket> {
        let before = self.booking.clone();
        let new = &mut self.booking;
        // One that has ended again has no places. Following it then settles its tickets.
        let mut places = Vec::new();
        if let Hold::Live { places: live, seat_changes, from_stop, to_stop } = &self.seen.hold {
            places.clone_from(live);
            new.seat_changes.clone_from(seat_changes);
            new.from_stop = *from_stop;
            new.to_stop = *to_stop;
            new.ride = self.seen.ride.clone();
        }
        places.resize(places.len().max(priced.len()), Place::default());
        let (placed, _) = assign(priced, &places, 0, &[], false);
        let seated = self.seen.recorder(&before).run(new, placed, false);
        tickets::summarize(new, &seated);
        seated
    }
}

impl Booking {
    pub(super) fn was_left_to_staff(&self) -> bool {
        self.end_reason.as_deref() == Some(LEFT_TO_STAFF)
    }
}

impl Change {
    /// `replaced` are the tickets of `old` that have lost their places. Those that the successors
    /// have no place for were cancelled, which following `old` then finds.
    pub(super) fn adopt(
        &mut self,
        old: &Booking,
        mut replaced: Vec<Ticket>,
        successors: Vec<Successor>,
        is_rebooking: bool,
        chargeable: Chargeable,
    ) {
        let parties = successors.iter().map(|it| it.booking.quantity as usize);
        // The cluster may list no places for a booking that has ended.
        if let Some(party) = parties.max().filter(|&party| party > 0) {
            replaced.truncate(party);
        }
        let weights = vec![1; successors.len()];
        let mut ids = Vec::new();
        for (part, mut successor) in successors.into_iter().enumerate() {
            let priced = replaced.iter().map(|ticket| Ticket {
                seat: None,
                zone: old.ride.booked_zone(ticket.id.number).unwrap_or(&ticket.zone).clone(),
                price: chargeable.shares(ticket.price, &weights)[part],
                single_price: None,
                ..ticket.clone()
            });
            let seated = successor.seat(priced.collect());
            let mut new = successor.booking;
            let exchange = Exchange::at_same_price(&self.order, old, &seated, is_rebooking);
            new.exchange = Some(exchange);
            new.status = BookingStatus::Reserved;
            ids.push(new.id);
            self.add_exchange(new);
        }
        self.replace_tickets(old, replaced, &ids);
        for id in ids {
            self.confirm(Purchase::Exchange(id));
            // The feed may have reported changes of the new booking before it had a row.
            self.effects.push(Effect::ReleaseSurplus(id));
        }
        self.end_stale_exchanges();
    }

    /// Voids tickets whose successor on `trip` cannot have any. The buyer may travel on it all the
    /// same, so staff decide on the refund.
    pub(super) fn leave_to_staff(
        &mut self,
        old: &Booking,
        replaced: &[Ticket],
        trip: &str,
        why: &str,
    ) {
        let mut part = old.clone();
        tickets::summarize(&mut part, replaced);
        self.effects.push(Effect::Announce(old.id, Notice::voided(&part, LEFT_TO_STAFF)));
        let known = self.order.refunds.len();
        self.give_up(old, replaced, Retained::default(), LEFT_TO_STAFF);
        let detail = format!(
            "booking {} was exchanged to trip {trip}, but has no new tickets because {why}; \
            withhold the refund if the buyer travels on the new booking",
            old.id
        );
        self.leave_refunds_to_staff(known, &detail);
        self.end_stale_exchanges();
    }

    /// Sends none of the refunds after the first `known` until staff decide.
    pub(super) fn leave_refunds_to_staff(&mut self, known: usize, detail: &str) {
        for id in Vec::from_iter(self.order.refunds[known..].iter().map(|it| it.payment_id)) {
            if let Some(payment) = self.order.payment(id).cloned() {
                self.open_debt(&payment, IssueKind::LostAction, detail);
            }
        }
    }
}
