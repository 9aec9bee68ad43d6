//! The rule that a table or compartment is sold only as a whole.
//!
//! Blocked seats are left out. A unit in which another party has a seat cannot be sold.

use std::collections::BinaryHeap;

use proto::ids::{SeatNo, ZoneNo};

use super::rules::Selection;
use crate::seat_map::model::limits::MAX_UNIT_SEATS;
use crate::seat_map::model::{Attributes, rank_cost};

/// The best rank and the first seat of a unit; lower is better.
type Order = (u32, SeatNo);

impl Selection<'_> {
    /// A seat of the choice whose unit is not complete.
    pub(crate) fn divided_unit(self, seats: &[SeatNo]) -> Option<SeatNo> {
        let is_covered = |seat: &SeatNo| {
            seats.binary_search(seat).is_ok()
                || self.kept.binary_search(seat).is_ok()
                || self.is_blocked(*seat)
        };
        let is_divided = |seat: &SeatNo| {
            self.map.layout().unit_of(*seat).is_some_and(|unit| !unit.iter().all(is_covered))
        };
        seats.iter().copied().filter(|_| self.whole_units).find(is_divided)
    }

    /// A seat that a swap gives up, although the party keeps others of its unit.
    pub(crate) fn abandoned_unit(self) -> Option<SeatNo> {
        let is_kept = |seat: &SeatNo| self.kept.binary_search(seat).is_ok();
        let keeps_others = |seat: &SeatNo| {
            self.map.layout().unit_of(*seat).is_some_and(|unit| unit.iter().any(is_kept))
        };
        self.given.iter().copied().filter(|_| self.whole_units).find(keeps_others)
    }

    /// The choice with its units completed, or else the free unit nearest to `divided`. Empty if
    /// there is none.
    pub(crate) fn with_whole_units(self, seats: &[SeatNo], divided: SeatNo) -> Vec<SeatNo> {
        let layout = self.map.layout();
        let complete = |&seat: &SeatNo| match layout.unit_of(seat) {
            Some(unit) => {
                let mut seats = Vec::new();
                self.is_for_sale(unit, &|seat| self.access.allows(seat), &mut seats)
                    .then_some(seats)
            }
            None => Some(vec![seat]),
        };
        if let Some(units) = seats.iter().map(complete).collect::<Option<Vec<_>>>() {
            let mut seats = units.concat();
            seats.sort_unstable();
            seats.dedup();
            return seats;
        }
        let is_ordinary =
            |seat| layout.restrictions(seat) == Attributes::NONE && self.access.allows(seat);
        let distance = |unit: &[SeatNo]| (unit[0].get().abs_diff(divided.get()), self.order(unit));
        let mut nearest = Vec::new();
        let mut seats = Vec::new();
        for unit in layout.units_in(layout.zone_of(divided)) {
            if self.is_for_sale(unit, &is_ordinary, &mut seats)
                && (nearest.is_empty() || distance(&seats) < distance(&nearest))
            {
                nearest.clone_from(&seats);
            }
        }
        nearest
    }

    /// The seats for sale of the zone's best units, best first. Of each size there are as many as a
    /// party of `quantity` can use, and at least one. Every seat suits, and every unit is allowed.
    pub(crate) fn best_units(
        self,
        zone: ZoneNo,
        quantity: usize,
        suits: &dyn Fn(SeatNo) -> bool,
        is_allowed: &dyn Fn(&[SeatNo]) -> bool,
    ) -> Vec<Vec<SeatNo>> {
        let mut by_size = vec![BinaryHeap::<(Order, Vec<SeatNo>)>::new(); MAX_UNIT_SEATS + 1];
        let mut seats = Vec::new();
        for unit in self.map.layout().units_in(zone) {
            if !self.is_for_sale(unit, suits, &mut seats) {
                continue;
            }
            let best = &mut by_size[seats.len()];
            let order = self.order(&seats);
            let is_full = best.len() >= (quantity / seats.len()).max(1);
            if is_full && best.peek().is_some_and(|(worst, _)| *worst < order)
                || !is_allowed(&seats)
            {
                continue;
            }
            if is_full {
                best.pop();
            }
            best.push((order, seats.clone()));
        }
        let mut units: Vec<_> = by_size.into_iter().flatten().collect();
        units.sort_unstable();
        units.into_iter().map(|(_, seats)| seats).collect()
    }

    fn order(self, unit: &[SeatNo]) -> Order {
        let ranks = self.map.layout().ranks();
        let mut best = u32::MAX;
        for &seat in unit {
            best = best.min(rank_cost(ranks, seat));
        }
        (best, unit[0])
    }

    /// Whether the unit has seats that are not blocked, all free and suitable. If so, they replace
    /// the contents of `seats`.
    pub(crate) fn is_for_sale(
        self,
        unit: &[SeatNo],
        suits: &dyn Fn(SeatNo) -> bool,
        seats: &mut Vec<SeatNo>,
    ) -> bool {
        seats.clear();
        for &seat in unit {
            match self.map.occupancy.is_free(seat, self.legs) {
                true if suits(seat) => seats.push(seat),
                false if self.is_blocked(seat) => {}
                _ => return false,
            }
        }
        !seats.is_empty()
    }

    /// Whether the seat is taken on some of the legs, and only by blocks.
    fn is_blocked(self, seat: SeatNo) -> bool {
        !self.map.occupancy.is_free(seat, self.legs) && !self.map.has_party(seat, self.legs)
    }
}

/// The seats of some of the units that come closest to `quantity` without exceeding it. One unit of
/// that size comes before several, and earlier units before later ones.
pub(crate) fn combine(units: &[Vec<SeatNo>], quantity: usize) -> Vec<SeatNo> {
    if let Some(unit) = units.iter().find(|unit| unit.len() == quantity) {
        return unit.clone();
    }
    // For each total, the last unit of the first combination that has it.
    let mut last = vec![None; quantity + 1];
    for unit in units.iter().filter(|unit| unit.len() < quantity) {
        for total in (unit.len()..=quantity).rev() {
            let rest = total - unit.len();
            if last[total].is_none() && (rest == 0 || last[rest].is_some()) {
                last[total] = Some(unit);
            }
        }
    }
    let mut total = last.iter().rposition(Option::is_some).unwrap_or(0);
    let mut seats = Vec::new();
    while let Some(unit) = last[total] {
        seats.extend_from_slice(unit);
        total -= unit.len();
    }
    seats
}
