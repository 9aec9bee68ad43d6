//! Seats a party in one compartment, where it is together although its seats are not adjacent.
//!
//! A compartment is a unit, such as a table, or else the berths of one row.
//!
//! # Example
//! The row `L1 M1 U1 _ U2 M2 L2` of a couchette coach has no four adjacent berths. A party of four
//! still sits together in it. In the seated row `A B _ C D`, it does not.

use std::collections::BTreeMap;

use proto::ids::SeatNo;

use super::choose::{IntoSorted as _, Search};
use crate::seat_map::model::{Layout, SeatList, rank_cost};

/// Identifies a compartment within its layout.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Compartment {
    /// The unit that begins with this seat.
    Unit(SeatNo),
    /// The berths of this row that are in no unit.
    Row(u32),
}

impl Compartment {
    pub(crate) fn of(layout: &Layout, seat: SeatNo) -> Option<Self> {
        if let Some(unit) = layout.unit_of(seat) {
            return Some(Self::Unit(unit[0]));
        }
        if layout.level(seat).is_empty() {
            return None;
        }
        layout.place(seat).map(|at| Self::Row(at.row))
    }

    /// Whether all the seats are in one.
    pub(crate) fn has_all(layout: &Layout, seats: &[SeatNo]) -> bool {
        let first = seats.first().and_then(|&seat| Self::of(layout, seat));
        first.is_some() && seats.iter().all(|&seat| Self::of(layout, seat) == first)
    }
}

/// Compared field by field; lower is better.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Cost {
    unmet_preferences: u32,
    rank: u32,
    /// A tight fit keeps emptier compartments for larger parties.
    spare_seats: usize,
}

/// The seats that the search may choose, by compartment, in order of rows and places.
pub(crate) fn eligible(search: &Search<'_>) -> BTreeMap<Compartment, Vec<SeatNo>> {
    let mut all = BTreeMap::<_, Vec<_>>::new();
    for run in search.runs() {
        for seat in search.seats_of(&run) {
            if let Some(compartment) = Compartment::of(search.map.layout(), seat) {
                all.entry(compartment).or_default().push(seat);
            }
        }
    }
    all
}

/// The best seats for the whole party in one compartment.
pub(crate) fn best(search: &Search<'_>) -> Option<(Cost, SeatList)> {
    let layout = search.map.layout();
    let quantity = search.best.quantity as usize;
    let unmet =
        |seat: SeatNo| search.best.wanted.without(layout.seats()[seat.index()].attributes).count();
    let rank = |seat: SeatNo| rank_cost(layout.ranks(), seat);
    let fit = |mut seats: Vec<SeatNo>| {
        let spare_seats = seats.len().checked_sub(quantity)?;
        seats.sort_by_key(|&seat| (unmet(seat), rank(seat)));
        seats.truncate(quantity);
        let cost = Cost {
            unmet_preferences: seats.iter().copied().map(unmet).sum(),
            rank: seats.iter().copied().map(rank).sum(),
            spare_seats,
        };
        Some((cost, seats.into_sorted()))
    };
    eligible(search).into_values().filter_map(fit).min_by_key(|(cost, _)| *cost)
}
