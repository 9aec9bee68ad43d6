//! Refunds what a disrupted booking did not get, once its ride is over.
//!
//! Each leg of the booked ride has an equal share of a ticket's price. A leg that was not served,
//! or on which the ticket had no place, loses its share. A leg in a cheaper zone loses the part by
//! which that zone's fare was lower. The ticket then costs the rest.
//!
//! A passenger who has boarded may have travelled without a place, so staff decide on those legs.
//! They also decide on a leg in another zone if one of the two fares is still unknown.
//!
//! For example, Ann pays 36.00 for three legs in First. She travels two of them in Standard, which
//! costs half as much, and the trip ends before the third. She gets 6.00 + 6.00 + 12.00 back.

use std::collections::BTreeMap;

use base::error::Result;
use base::jobs::Progress;
use base::time::Time;
use client_sdk::ids::HoldId;

use super::{Group, Service};
use crate::app::App;
use crate::ids::TicketId;
use crate::orders::bookings::{Booking, BookingStatus};
use crate::orders::change::{Change, Effect};
use crate::orders::driver::Driver;
use crate::orders::events::EventKind;
use crate::orders::issues::questions::Question;
use crate::orders::jobs::CompensateRide;
use crate::orders::refunds::{Refund, RefundKind};
use crate::orders::ride::Ride;
use crate::orders::tickets::{self, Ticket, TicketState};
use crate::orders::{Order, payment_sync, sync};
use crate::payments::amounts::Chargeable;

const NO_PLACE: &str = "we had no place for you";
const NOT_RUN: &str = "the trip did not take you to your destination";
const NOT_SERVED: &str = "a part of the ride was not served, or had no place for you";
const DOWNGRADED: &str = "your places were in a cheaper class than you had booked";
/// The fractions of all legs are added in these units, and rounded once.
const PRECISION: i128 = 1 << 32;

impl Group {
    /// Leaves out the legs without a place if the passenger `may_have_stood` on them.
    fn loss(&self, price: i64, lost_legs: u16, may_have_stood: bool) -> i64 {
        let share = |service: &Service| match *service {
            Service::NoPlace if !may_have_stood => PRECISION,
            Service::OtherZone { fare: Some(fare), booked_fare: Some(booked_fare), .. }
                if fare < booked_fare =>
            {
                PRECISION * i128::from(booked_fare - fare) / i128::from(booked_fare)
            }
            _ => 0,
        };
        let lost = PRECISION * i128::from(lost_legs);
        let whole = (lost + PRECISION * self.legs.len() as i128).max(1);
        let lost = lost + self.legs.iter().map(share).sum::<i128>();
        ((i128::from(price) * lost + whole / 2) / whole) as i64
    }

    /// The price of the legs in another zone whose loss is unknown.
    fn unknown_loss(&self, price: i64, lost_legs: u16) -> i64 {
        let unknown = self.legs.iter().filter(|service| service.lacks_fare()).count() as i64;
        price * unknown / (i64::from(lost_legs) + self.legs.len() as i64).max(1)
    }
}

impl Ride {
    /// Whether the passenger has boarded a trip that runs, and so can travel without a place.
    fn may_have_stood(&self, ticket: &Ticket) -> bool {
        ticket.state == TicketState::Used && self.is_served()
    }

    /// When the ride is over, but not before the arrival that was booked: until then a line can
    /// reopen. `None` if no time tells.
    fn settles_at(&self) -> Option<Time> {
        // A trip never reaches the stops that it does not serve.
        let over_at = if self.is_served() { self.over_at() } else { self.planned_end() }?;
        let booked = self.disruption.as_ref()?.booked.as_ref();
        Some(booked.and_then(|it| it.ends_at).map_or(over_at, |end| end.max(over_at)))
    }
}

impl Order {
    pub(in crate::orders) fn compensations(&self, id: HoldId) -> impl Iterator<Item = &Refund> {
        let all = self.refunds.iter();
        all.filter(move |it| it.booking_id == id && it.kind == RefundKind::Compensation)
    }

    pub(in crate::orders) fn is_compensated(&self, id: HoldId) -> bool {
        self.compensations(id).next().is_some()
    }

    /// What each live ticket is still to get back. A booking is compensated only once.
    pub(in crate::orders) fn losses(&self, booking: &Booking) -> Vec<(Ticket, i64)> {
        let is_open =
            booking.status == BookingStatus::Confirmed && !self.is_compensated(booking.id);
        if !is_open {
            return Vec::new();
        }
        let Some(disruption) = &booking.ride.disruption else { return Vec::new() };
        let loss = |ticket: Ticket| {
            let group = disruption.group_of(ticket.id.number)?;
            let may_have_stood = booking.ride.may_have_stood(&ticket);
            let loss = group.loss(ticket.price, disruption.lost_legs, may_have_stood);
            (loss > 0).then_some((ticket, loss))
        };
        self.live_tickets(booking).into_iter().filter_map(loss).collect()
    }

    pub(super) fn refund_after_ride(&self, booking: &Booking) -> i64 {
        self.losses(booking).iter().map(|(_, loss)| loss).sum()
    }

    /// The sum of what each live ticket may have lost, until staff are asked this `question`.
    fn undecided_loss(
        &self,
        booking: &Booking,
        question: Question,
        loss: impl Fn(&Group, &Ticket, u16) -> i64,
    ) -> i64 {
        let Some(disruption) = &booking.ride.disruption else { return 0 };
        let is_open = booking.status == BookingStatus::Confirmed
            && !self.is_compensated(booking.id)
            && !self.has_asked(booking.id, question);
        if !is_open {
            return 0;
        }
        let undecided = |ticket: &Ticket| {
            Some(loss(disruption.group_of(ticket.id.number)?, ticket, disruption.lost_legs))
        };
        self.live_tickets(booking).iter().filter_map(undecided).sum()
    }

    /// The price of the legs on which passengers may have stood.
    fn standing_loss(&self, booking: &Booking) -> i64 {
        self.undecided_loss(booking, Question::BoardedWithoutPlace, |group, ticket, lost_legs| {
            let loss = |may_have_stood| group.loss(ticket.price, lost_legs, may_have_stood);
            loss(false) - loss(booking.ride.may_have_stood(ticket))
        })
    }

    /// The price of the legs in another zone for which a fare is missing.
    pub(super) fn unknown_loss(&self, booking: &Booking) -> i64 {
        self.undecided_loss(booking, Question::UnknownFare, |group, ticket, lost_legs| {
            group.unknown_loss(ticket.price, lost_legs)
        })
    }

    fn compensation_time(&self, booking: &Booking) -> Option<Time> {
        let needs_staff = self.standing_loss(booking) > 0 || self.unknown_loss(booking) > 0;
        if self.losses(booking).is_empty() && !needs_staff {
            return None;
        }
        booking.ride.settles_at()
    }
}

impl Change {
    /// Call it whenever a confirmed booking gets another ride.
    pub(in crate::orders) fn schedule_compensation(&mut self, booking: &Booking) {
        let due = self.order.compensation_time(booking);
        self.effects.extend(due.map(|at| Effect::Compensate(booking.id, at)));
    }

    /// Does nothing before the compensation is due, or after it.
    pub(in crate::orders) fn compensate(&mut self, id: HoldId, chargeable: Chargeable) {
        let Ok(booking) = self.order.booking(id).cloned() else { return };
        if self.order.compensation_time(&booking).is_none_or(|at| at > self.now) {
            return;
        }
        let has_boarded = self.order.tickets_of(id).any(|it| it.state == TicketState::Used);
        // Otherwise a late correction of the trip's progress could seat it for nothing.
        if booking.ride.has_no_place() && !has_boarded {
            let reason = if booking.ride.is_served() { NO_PLACE } else { NOT_RUN };
            return self.cancel(Some(id), reason);
        }
        let questions = [
            (Question::BoardedWithoutPlace, self.order.standing_loss(&booking)),
            (Question::UnknownFare, self.order.unknown_loss(&booking)),
        ];
        for (question, undecided) in questions {
            // The job would run again for an amount that is rounded to nothing.
            let amount = match chargeable.round(undecided) {
                0 => undecided,
                rounded => rounded,
            };
            self.ask_staff(&booking, question, amount);
        }
        let losses = self.order.losses(&booking);
        if losses.is_empty() {
            return;
        }
        let cuts =
            losses.into_iter().map(|(it, loss)| (it.id, chargeable.round(loss).min(it.price)));
        self.lower_prices(booking, cuts.collect());
    }

    /// Repeats a compensation that a restored database has lost. It may lack the disruption too.
    pub(in crate::orders) fn replay_compensation(&mut self, booking: Booking, total: i64) {
        let live = self.order.live_tickets(&booking);
        let total = total.min(tickets::total(&live));
        if total <= 0 || self.order.is_compensated(booking.id) {
            return;
        }
        let mut weighted = self.order.losses(&booking);
        if weighted.iter().map(|(_, loss)| loss).sum::<i64>() != total {
            weighted = Vec::from_iter(live.into_iter().map(|it| (it.clone(), it.price)));
        }
        let (tickets, weights): (Vec<_>, Vec<_>) = weighted.into_iter().unzip();
        let cuts = tickets.iter().map(|it| it.id).zip(Chargeable::ANY.shares(total, &weights));
        self.lower_prices(booking, cuts.collect());
    }

    fn lower_prices(&mut self, mut booking: Booking, cuts: BTreeMap<TicketId, i64>) {
        let disruption = booking.ride.disruption.as_ref();
        let is_downgrade = disruption
            .is_some_and(|it| it.lost_legs == 0 && it.services().all(|it| *it != Service::NoPlace));
        let mut cheaper = self.order.live_tickets(&booking);
        cheaper.retain(|ticket| cuts.contains_key(&ticket.id));
        self.end_exchanges_of(&cheaper);
        let part = Booking { quantity: 0, amount: cuts.values().sum(), ..booking.clone() };
        self.log(EventKind::Compensated, &part);
        let reason = match is_downgrade {
            true => DOWNGRADED,
            false if booking.ride.is_served() => NOT_SERVED,
            false => NOT_RUN,
        };
        self.repay_parts(&part, &cuts, reason);
        for ticket in &mut self.order.tickets {
            let cut = cuts.get(&ticket.id).unwrap_or(&0);
            ticket.price -= cut;
            // A season's surcharge would otherwise take the refund back.
            ticket.single_price = ticket.single_price.map(|single| single - cut);
        }
        let live = self.order.live_tickets(&booking);
        tickets::summarize(&mut booking, &live);
        self.effects.push(Effect::RenderTickets(booking.id));
        self.replace(booking);
        self.end_stale_exchanges();
    }
}

/// The job. It runs again if the ride has been delayed since it was scheduled.
pub(in crate::orders) async fn run(
    app: App,
    CompensateRide(id): CompensateRide,
) -> Result<Progress> {
    let mut driver = match Driver::of_booking(&app, id).await {
        Err(error) if error.status() == 404 => return Ok(Progress::Done),
        driver => driver?,
    };
    // The feed may not have reported a seat or a delay yet.
    let booking = sync::follow(&mut driver, id, None).await?.booking;
    if driver.order.compensation_time(&booking).is_some_and(Time::has_passed) {
        // If the provider fails, the refund's job reads them before it sends anything.
        Box::pin(payment_sync::read_journals(&mut driver)).await?;
        let chargeable = Chargeable::or_any(&app.config, &booking.currency);
        driver.apply(|change| change.compensate(id, chargeable)).await?;
    }
    let next = driver.order.compensation_time(driver.order.booking(id)?);
    Ok(next.map_or(Progress::Done, Progress::RunAt))
}
