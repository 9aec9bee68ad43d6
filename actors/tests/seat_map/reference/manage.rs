//! Management commands, in the model.
//!
//! An update can have several valid results. The model follows the seat map's preview, so applying
//! must match it, and asserts that:
//!
//! - records that the preview does not list keep their seat names and stops;
//! - moved holds keep their stops and their number of seats by zone and restriction; from version 4
//!   on only the restrictions that need an entitlement count;
//! - from version 4 on, a channel can sell all that it has after a change of layout;
//! - a hold is ended only if it has lost a stop or no room is left for it.

use std::sync::Arc;

use proto::ids::{Legs, SeatNo};
use seatgrid_actors::seat_map::*;

use super::access::require;
use super::item::Item;
use super::model::Model;

impl Model {
    /// Takes the plan of the next update.
    pub(crate) fn expect(&mut self, plan: UpdatePreview<'_>) {
        self.preview = plan.moves.into_iter().map(|one| (one.from.hold.id, one.to.ok())).collect();
        self.allocations = plan.allocations;
    }

    pub(crate) fn manage(&mut self, manage: &Manage) -> Outcome {
        let mut next = self.clone();
        let mut receipt = Receipt::default();
        match manage {
            Manage::Update(update) => receipt.moved = next.update(update)?,
            Manage::SetChannel(channel) => next.set_channel(channel)?,
            Manage::Transfer(transfer) => next.transfer(transfer)?,
            Manage::JoinWaitlist(join) => receipt.queue_position = next.join(join)?,
            Manage::LeaveWaitlist(hold) => next.leave(*hold)?,
            Manage::CancelTrip => {
                require(!self.may_have_run(), RejectionCode::InvalidArgument)?;
                receipt.rides_over = self.rides_over();
                next.cancel_trip();
            }
            Manage::Delete { force, .. } => {
                let unsold = self.live().all(|item| item.state == HoldState::Blocked);
                require(unsold || *force, RejectionCode::BookingsAffected)?;
                next.cancel_trip();
                next.removed = true;
            }
            _ => unreachable!("not generated"),
        }
        receipt.ended = self.live().count().saturating_sub(next.live().count()) as u32;
        *self = next;
        Ok(Reply::Managed(receipt))
    }

    /// Whether only the timetable says that the bookings were used, so that a caller must decide.
    fn may_have_run(&self) -> bool {
        let last_departure = self.open.stops.last().and_then(|stop| stop.departs_at);
        let has_arrived = last_departure.is_some_and(|time| time <= self.at);
        let has_bookings = self.live().any(|item| item.state == HoldState::Sold);
        self.v8 && !self.cancelled && has_arrived && has_bookings
    }

    /// The bookings whose last stop the trip has left.
    fn rides_over(&self) -> u32 {
        if !self.v8 {
            return 0;
        }
        let bookings = self.live().filter(|item| item.state == HoldState::Sold);
        bookings.filter(|item| self.has_left(item.legs.to())).count() as u32
    }

    fn cancel_trip(&mut self) {
        self.closed = true;
        self.cancelled = true;
        for at in 0..self.items.len() {
            self.revoke(at);
            self.items[at].lost = true;
        }
    }

    fn revoke(&mut self, at: usize) {
        match self.items[at].state.class() {
            Some(Class::Held | Class::Paying) => self.end(at, HoldState::Released),
            Some(Class::Sold) => self.end(at, HoldState::Cancelled),
            Some(Class::Blocked) => self.end(at, HoldState::Unblocked),
            None => {}
        }
    }

    fn transfer(&mut self, transfer: &Transfer) -> Result<(), Refusal> {
        let at = self.booked(transfer.hold)?;
        self.options.entitlements = transfer.entitlements.bits();
        let item = &self.items[at];
        if transfer.fence.is_some_and(|fence| fence != item.fence) {
            return Err(Refusal::HoldFenced { fence: item.fence });
        }
        if transfer.buyer != item.buyer {
            self.check_buyer(&transfer.buyer, item.places.count())?;
        }
        self.check_entitled(item.id, &transfer.buyer, item.places.seats(), item.legs)?;
        let item = &mut self.items[at];
        item.buyer = transfer.buyer.clone();
        item.fence = self.pos.into();
        item.options.entitlements = transfer.entitlements.bits();
        Ok(())
    }

    /// Returns the number of moved items.
    fn update(&mut self, update: &Update) -> Result<u32, Refusal> {
        let old = Arc::clone(&self.open);
        self.redefine(update);
        self.record_retimings(&old);
        self.record_indexes(&old);
        self.renumber_waitlist(&old);
        let mut unfit = Vec::new();
        for at in 0..self.items.len() {
            let mut item = self.items[at].clone();
            let legs = self.new_legs(&old, &item);
            item.legs = legs.unwrap_or(item.legs);
            item.has_stops = legs.is_some();
            match self.preview.get(&item.id).cloned() {
                _ if item.state.class().is_none() => {}
                None => item = self.renumbered(&item).expect("it keeps its names and stops"),
                Some(Some(places)) => {
                    let layout = Arc::clone(&self.open.layout);
                    let binding = if self.v4 { self.policy.entitlements } else { u32::MAX };
                    let pairs = kinds(&layout, places.seats())
                        .into_iter()
                        .zip(kinds(&old.layout, item.places.seats()));
                    let alike = places.count() == item.places.count()
                        && pairs
                            .into_iter()
                            .all(|(new, old)| new.0 == old.0 && (new.1 ^ old.1) & binding == 0);
                    assert!(item.state == HoldState::Blocked || alike && update.layout.is_some());
                    item.places = places;
                    item.layout = layout;
                }
                Some(None) => unfit.push(at),
            }
            self.items[at] = item;
        }
        unfit.iter().for_each(|&at| self.revoke(at));
        for item in self.live().filter(|item| item.state != HoldState::Blocked) {
            assert!(item.has_stops && self.check_stops(item.legs).is_ok());
        }
        for item in unfit.iter().map(|&at| &self.items[at]) {
            assert!(item.state == HoldState::Unblocked || !self.has_room(item), "{item:?} fits");
        }
        if self.v4 && old.layout != self.open.layout {
            self.reallocate();
        }
        let shrinks = self.allocations.iter().any(AllocationChange::shrinks);
        require(unfit.is_empty() && !shrinks || update.force, RejectionCode::BookingsAffected)?;
        Ok((self.preview.len() - unfit.len()) as u32)
    }

    fn redefine(&mut self, update: &Update) {
        let open = Arc::make_mut(&mut self.open);
        if let Some(rules) = &update.rules {
            (open.rules, self.policy) = rules.clone();
        }
        if let Some(stops) = &update.stops {
            open.stops = stops.clone();
        }
        let layout = update.layout.as_ref().unwrap_or(&open.layout);
        let mut spec = layout.spec().clone();
        for &(ref name, capacity) in &update.capacities {
            spec.zones[layout.zone_named(name).unwrap().index()].kind =
                ZoneKind::GeneralAdmission { capacity };
        }
        open.layout = Arc::new(Layout::ranked(spec, layout.ranks().to_vec()).unwrap());
    }

    fn record_indexes(&mut self, old: &Open) {
        let names = Vec::from_iter(self.open.stops.iter().map(|stop| stop.name.clone()));
        let is_moved = names.iter().zip(&self.first_stops).any(|(is, was)| is != was);
        let is_refilled = names.len() > old.stops.len() && old.stops.len() < self.first_stops.len();
        self.has_reused_indexes |= is_moved || is_refilled;
        if names.len() > self.first_stops.len() {
            self.first_stops = names;
        }
    }

    fn record_retimings(&mut self, old: &Open) {
        for was in old.stops.iter().filter(|_| self.v4) {
            match self.open.stops.iter().find(|is| is.name == was.name) {
                Some(is) if is.departs_at == was.departs_at => None,
                Some(_) => self.retimed_at.insert(was.name.clone(), self.at),
                None => self.retimed_at.remove(&was.name),
            };
        }
    }

    /// Whether an end of the ride has a new time since the item expired. Log time has millisecond
    /// resolution, so a change in the millisecond of the expiry counts.
    pub(crate) fn is_retimed(&self, item: &Item) -> bool {
        let ends = [item.legs.from(), item.legs.to()];
        let names = ends.map(|stop| &self.open.stops[usize::from(stop)].name);
        names.iter().filter_map(|&name| self.retimed_at.get(name)).any(|&at| at >= item.deadline)
    }

    /// Generated stops have unique names and keep their order.
    fn new_legs(&self, old: &Open, item: &Item) -> Option<Legs> {
        let new = |stop: u16| {
            let name = &old.stops[usize::from(stop)].name;
            self.open.stops.iter().position(|stop| stop.name == *name).map(|at| at as u16)
        };
        let from = item.legs.from();
        let to = item.legs.to();
        match item.state {
            _ if !item.has_stops => None,
            HoldState::Blocked if item.legs == old.whole() => Some(self.open.whole()),
            HoldState::Blocked => {
                let new = |stop| match new(stop) {
                    None if self.v5 && stop == 0 => Some(0),
                    None if self.v5 && stop == old.leg_count() => Some(self.open.leg_count()),
                    same => same,
                };
                Legs::new((from..=to).find_map(new)?, (from..=to).rev().find_map(new)?).ok()
            }
            _ => Legs::new(new(from)?, new(to)?).ok(),
        }
    }

    /// The item with the same places in the current layout.
    pub(crate) fn renumbered(&self, item: &Item) -> Option<Item> {
        let old = &item.layout;
        let layout = Arc::clone(&self.open.layout);
        let same = |&seat: &SeatNo| {
            let new = layout.seat_named(&old.seat(seat)?.name)?;
            (kinds(&layout, &[new]) == kinds(old, &[seat])).then_some(new)
        };
        let places = match item.places {
            Places::Quantity { zone, count } => {
                Places::Quantity { zone: layout.zone_named(&old.zone(zone)?.name)?, count }
            }
            Places::Seats(ref seats) => {
                let mut seats: Vec<_> = seats.iter().map(same).collect::<Option<_>>()?;
                seats.sort();
                Places::Seats(seats.into())
            }
        };
        item.has_stops.then(|| Item { places, layout, ..item.clone() })
    }

    fn has_room(&self, item: &Item) -> bool {
        if !item.has_stops || self.check_stops(item.legs).is_err() {
            return false;
        }
        if let Some(Places::Quantity { zone, count }) =
            self.renumbered(item).map(|item| item.places)
        {
            return (item.legs.from()..item.legs.to()).all(|leg| self.free(zone, leg) >= count);
        }
        let all = (0..).map(SeatNo::new).take(self.open.layout.seats().len());
        let free: Vec<_> = all.filter(|&seat| self.is_free(seat, item.legs)).collect();
        let mut free = kinds(&self.open.layout, &free).into_iter();
        kinds(&item.layout, item.places.seats())
            .into_iter()
            .all(|kind| free.any(|free| free == kind))
    }
}

/// The zone and restrictions of each seat, sorted.
fn kinds<'a>(layout: &'a Layout, seats: &[SeatNo]) -> Vec<(&'a str, u32)> {
    let kind = |&seat| {
        let seat = layout.seat(seat).unwrap();
        (
            &*layout.zone(seat.zone).unwrap().name,
            seat.attributes.shared_with(Attributes::KEPT).bits(),
        )
    };
    let mut kinds: Vec<_> = seats.iter().map(kind).collect();
    kinds.sort_unstable();
    kinds
}
