//! The rule that a table or compartment is sold only as a whole.
//!
//! Blocked seats are left out. A unit in which another party has a seat cannot be sold.

use proto::ids::{SeatNo, ZoneNo};

use super::selection::Selection;
use crate::seat_map::model::{Attributes, HoldState, rank_cost};

impl Selection<'_> {
    /// A seat of the choice whose unit is not complete.
    pub(super) fn divided_unit(self, seats: &[SeatNo]) -> Option<SeatNo> {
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
    pub(super) fn abandoned_unit(self) -> Option<SeatNo> {
        let is_kept = |seat: &SeatNo| self.kept.binary_search(seat).is_ok();
        let keeps_others = |seat: &SeatNo| {
            self.map.layout().unit_of(*seat).is_some_and(|unit| unit.iter().any(is_kept))
        };
        self.given.iter().copied().filter(|_| self.whole_units).find(keeps_others)
    }

    /// The choice with its units completed, or else the free unit nearest to `divided`. Empty if
    /// there is none.
    pub(super) fn with_whole_units(self, seats: &[SeatNo], divided: SeatNo) -> Vec<SeatNo> {
        let layout = self.map.layout();
        let complete = |&seat: &SeatNo| match layout.unit_of(seat) {
            Some(unit) => self.for_sale(unit, &|seat| self.access.allows(seat)),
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
        let units = self.free_units(layout.zone_of(divided), &is_ordinary).into_iter();
        units.min_by_key(|unit| unit[0].get().abs_diff(divided.get())).unwrap_or_default()
    }

    /// The seats for sale of each unit of the zone whose seats all suit, best rank first.
    pub(super) fn free_units(
        self,
        zone: ZoneNo,
        suits: &dyn Fn(SeatNo) -> bool,
    ) -> Vec<Vec<SeatNo>> {
        let layout = self.map.layout();
        let units = layout.units_in(zone).filter_map(|unit| self.for_sale(unit, suits));
        let mut units: Vec<_> = units.collect();
        units.sort_by_cached_key(|unit| {
            (unit.iter().map(|&seat| rank_cost(layout.ranks(), seat)).min(), unit[0])
        });
        units
    }

    fn for_sale(self, unit: &[SeatNo], suits: &dyn Fn(SeatNo) -> bool) -> Option<Vec<SeatNo>> {
        let seats = unit.iter().copied().filter(|&seat| !self.is_blocked(seat));
        let is_free = |seat| self.map.occupancy.is_free(seat, self.legs) && suits(seat);
        seats.clone().all(is_free).then(|| Vec::from_iter(seats)).filter(|seats| !seats.is_empty())
    }

    /// Whether the seat is taken on some of the legs, and only by blocks.
    fn is_blocked(self, seat: SeatNo) -> bool {
        let claims = self.map.occupancy.claims_on(seat);
        let mut claims = claims.filter(|claim| claim.legs.overlaps(self.legs));
        !self.map.occupancy.is_free(seat, self.legs)
            && claims.all(|claim| self.map.registry.record(claim.owner).state == HoldState::Blocked)
    }
}

/// The seats of some of the units that come closest to `quantity` without exceeding it. One unit of
/// that size comes before several, and earlier units before later ones.
pub(super) fn combine(units: &[Vec<SeatNo>], quantity: usize) -> Vec<SeatNo> {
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
