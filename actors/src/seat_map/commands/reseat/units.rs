//! Tables and compartments in reseating, from cluster version 5 on.
//!
//! A party that had a unit to itself gets another. Where units are sold whole, other parties get
//! open seats first, and then as few units as possible.

use proto::ids::{Legs, SeatNo, ZoneNo};

use super::occupants::{Occupants, seat_count, units_of};
use crate::seat_map::commands::selection::units;
use crate::seat_map::model::{Attributes, Layout, Open, Record, rank_cost};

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
        let new = filling(self.new.layout, seats);
        let in_units: usize = new.iter().map(|(own, _)| own).sum();
        !self.sells_whole
            || new == filling(self.old.layout, record.places.seats())
            || new.iter().all(|(own, all)| own == all)
                && in_units >= seat_count(&self.old.private_units(record))
    }

    /// Seats in the smallest unit without another party, or else in several that the party fills.
    /// Of equal units it takes the one with the seat `former`.
    pub(crate) fn private(
        &self,
        request: &UnitRequest<'_>,
        former: Option<SeatNo>,
    ) -> Option<Vec<SeatNo>> {
        let (layout, quantity) = (self.new.layout, request.kinds.len());
        let is_empty = |unit: &[SeatNo]| !self.new.has_party(unit, request.legs);
        let one = self.best(request, |unit, spare| {
            is_empty(unit).then(|| (spare, former.is_none_or(|seat| !unit.contains(&seat))))
        });
        one.or_else(|| {
            let kind = request.kinds[0];
            let suits = |&seat: &SeatNo| {
                layout.restrictions(seat) == kind
                    && self.new.is_free(seat, request.legs)
                    && (request.allowed)(seat)
            };
            let free = layout.units_in(request.zone).filter(|unit| unit.iter().all(suits));
            let seats = units::combine(&Vec::from_iter(free.map(<[_]>::to_vec)), quantity);
            let is_alike = request.kinds.iter().all(|&other| other == kind);
            (is_alike && seats.len() == quantity).then_some(seats)
        })
    }

    /// Seats in a unit that is not private: if possible, one that they fill or that is divided anyway.
    pub(crate) fn shared(&self, request: &UnitRequest<'_>) -> Option<Vec<SeatNo>> {
        self.best(request, |unit, spare| {
            let divides = spare > 0 && !self.new.has_party(unit, request.legs);
            (!self.is_private(unit[0])).then_some((divides, spare))
        })
    }

    /// Seats in the unit with the lowest cost, given the seats that would stay free in it.
    fn best<C: Ord>(
        &self,
        request: &UnitRequest<'_>,
        cost: impl Fn(&[SeatNo], usize) -> Option<C>,
    ) -> Option<Vec<SeatNo>> {
        let (layout, mut best, mut free) = (self.new.layout, None, Vec::new());
        for unit in layout.units_in(request.zone) {
            free.clear();
            free.extend(unit.iter().copied().filter(|&seat| self.new.is_free(seat, request.legs)));
            let spare = free.len().checked_sub(request.kinds.len());
            let Some(cost) = spare.and_then(|spare| cost(unit, spare)) else { continue };
            let cost = (cost, rank_cost(layout.ranks(), unit[0]));
            if best.as_ref().is_some_and(|(lowest, _)| *lowest <= cost) {
                continue;
            }
            let take = |&kind: &Attributes| {
                let suits = |&seat| layout.restrictions(seat) == kind && (request.allowed)(seat);
                let index = free.iter().position(suits)?;
                Some(free.remove(index))
            };
            if let Some(seats) = request.kinds.iter().map(take).collect() {
                best = Some((cost, seats));
            }
        }
        best.map(|(_, seats)| seats)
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
