//! Decides which table or compartment, called a unit, a reseated party gets. It applies from
//! cluster version 5 on.
//!
//! 1. Where units are sold whole, a party keeps seats of the same names only if it neither loses a
//!    unit nor divides another ([`UnitSeating::may_keep`]).
//! 2. A party that had a unit to itself gets the smallest empty one that fits, or else several that
//!    it fills ([`UnitSeating::private`]).
//! 3. Another party that finds no seats outside units gets one that it fills, or that is divided
//!    anyway ([`UnitSeating::shared`]).
//!
//! # Example
//! A family had the compartment A1 to A4. In the new train, A1 to A6 are one compartment and B1 to
//! B4 another. Its old seats would divide the first, so it gets B1 to B4.

use proto::ids::{Legs, SeatNo, ZoneNo};

use super::occupants::{Occupants, seat_count, units_of};
use crate::seat_map::commands::selection::units;
use crate::seat_map::model::{Attributes, Layout, Open, Record, Seating, rank_cost};

pub(crate) struct UnitSeating<'a> {
    pub(crate) old: &'a Occupants<'a>,
    /// The places that are assigned so far.
    new: Occupants<'a>,
    /// For each new seat, whether its unit was given to one party on any leg.
    is_private: Vec<bool>,
    pub(crate) sells_whole: bool,
}

/// Seats that are wanted in one unit.
pub(crate) struct UnitRequest<'a> {
    pub(crate) zone: ZoneNo,
    pub(crate) legs: Legs,
    /// The restrictions of each seat.
    pub(crate) kinds: &'a [Attributes],
    pub(crate) allowed: &'a dyn Fn(SeatNo) -> bool,
}

impl<'a> UnitSeating<'a> {
    pub(crate) fn new(old: &'a Occupants<'a>, open: &'a Open, sells_whole: bool) -> Self {
        let new = Occupants::none(&open.layout, open.leg_count());
        Self { old, new, is_private: vec![false; open.layout.seats().len()], sells_whole }
    }

    pub(crate) fn assign(&mut self, record: &Record, seats: &[SeatNo], legs: Legs) {
        self.new.add(record, seats, legs);
        if self.had_unit(record) {
            for seat in units_of(self.new.layout, seats).into_iter().flatten() {
                self.is_private[seat.index()] = true;
            }
        }
    }

    pub(crate) fn assign_block(&mut self, block: &Seating) {
        self.new.add_block(block);
    }

    /// Frees assigned seats. Their units stay private.
    pub(crate) fn withdraw(&mut self, record: &Record, seats: &[SeatNo], legs: Legs) {
        self.new.remove(record, seats, legs);
    }

    pub(crate) fn had_unit(&self, record: &Record) -> bool {
        !self.old.private_units(record).is_empty()
    }

    pub(crate) fn is_private(&self, seat: SeatNo) -> bool {
        self.is_private[seat.index()]
    }

    /// Whether a party on these new seats neither loses a unit nor divides another.
    pub(crate) fn may_keep(&self, record: &Record, seats: &[SeatNo]) -> bool {
        if !self.sells_whole {
            return true;
        }
        let new = filling(self.new.layout, seats);
        // An update need not repair a unit that was divided before.
        let is_as_before = new == filling(self.old.layout, record.places.seats());
        if is_as_before {
            return true;
        }
        let divides_a_unit = new.iter().any(|(own, size)| own != size);
        if divides_a_unit {
            return false;
        }
        let seats_in_units: usize = new.iter().map(|(own, _)| own).sum();
        seats_in_units >= seat_count(&self.old.private_units(record))
    }

    /// Seats in the smallest unit without another party, or else in several that the party fills.
    /// Of equal units it takes the one with the seat `former`.
    pub(crate) fn private(
        &self,
        request: &UnitRequest<'_>,
        former: Option<SeatNo>,
    ) -> Option<Vec<SeatNo>> {
        let one = self.best(request, |unit, spare| {
            if self.new.has_party(unit, request.legs) {
                return None;
            }
            let is_another_unit = former.is_none_or(|seat| !unit.contains(&seat));
            Some((spare, is_another_unit))
        });
        one.or_else(|| self.several(request))
    }

    /// Free units that have exactly the requested seats between them.
    fn several(&self, request: &UnitRequest<'_>) -> Option<Vec<SeatNo>> {
        let layout = self.new.layout;
        let quantity = request.kinds.len();
        // Units are combined by their sizes alone, which cannot provide a mix of kinds.
        let kind = request.kinds[0];
        if request.kinds.iter().any(|&other| other != kind) {
            return None;
        }
        let suits = |&seat: &SeatNo| {
            layout.restrictions(seat) == kind
                && self.new.is_free(seat, request.legs)
                && (request.allowed)(seat)
        };
        let free = layout.units_in(request.zone).filter(|unit| unit.iter().all(suits));
        let seats = units::combine(&Vec::from_iter(free.map(<[_]>::to_vec)), quantity);
        if seats.len() == quantity { Some(seats) } else { None }
    }

    /// Seats in a unit that is not private: if possible, one that they fill or that is divided
    /// anyway.
    pub(crate) fn shared(&self, request: &UnitRequest<'_>) -> Option<Vec<SeatNo>> {
        self.best(request, |unit, spare| {
            if self.is_private(unit[0]) {
                return None;
            }
            let divides_empty_unit = spare > 0 && !self.new.has_party(unit, request.legs);
            Some((divides_empty_unit, spare))
        })
    }

    /// Seats in the unit with the lowest cost, given the seats that would stay free in it. Ties go
    /// to the better rank, and then to the earlier unit.
    fn best<C: Ord>(
        &self,
        request: &UnitRequest<'_>,
        cost: impl Fn(&[SeatNo], usize) -> Option<C>,
    ) -> Option<Vec<SeatNo>> {
        let layout = self.new.layout;
        let mut best = None;
        let mut free = Vec::new();
        for unit in layout.units_in(request.zone) {
            free.clear();
            free.extend(unit.iter().copied().filter(|&seat| self.new.is_free(seat, request.legs)));
            let Some(spare) = free.len().checked_sub(request.kinds.len()) else { continue };
            let Some(cost) = cost(unit, spare) else { continue };
            let cost = (cost, rank_cost(layout.ranks(), unit[0]));
            let is_better = best.as_ref().is_none_or(|(lowest, _)| cost < *lowest);
            if !is_better {
                continue;
            }
            let seats = self.take_kinds(request, &mut free);
            if let Some(seats) = seats {
                best = Some((cost, seats));
            }
        }
        best.map(|(_, seats)| seats)
    }

    /// Takes the first allowed seat of each requested kind out of `free`.
    fn take_kinds(&self, request: &UnitRequest<'_>, free: &mut Vec<SeatNo>) -> Option<Vec<SeatNo>> {
        let mut seats = Vec::new();
        for &kind in request.kinds {
            let suits =
                |&seat| self.new.layout.restrictions(seat) == kind && (request.allowed)(seat);
            let index = free.iter().position(suits)?;
            seats.push(free.remove(index));
        }
        Some(seats)
    }
}

/// For each unit of the seats, how many of them it has and its size, in ascending order.
fn filling(layout: &Layout, seats: &[SeatNo]) -> Vec<(usize, usize)> {
    let counts = |unit: &[SeatNo]| {
        (unit.iter().filter(|seat| seats.binary_search(seat).is_ok()).count(), unit.len())
    };
    let mut all = Vec::from_iter(units_of(layout, seats).into_iter().map(counts));
    all.sort_unstable();
    all
}
