//! Decides whether a party has a table or compartment, called a unit, to itself.
//!
//! 1. Blocked seats are left out, and a block has no unit.
//! 2. No other party may have a seat of the unit on any of the party's legs.
//! 3. The party must have more of its seats than are free.
//!
//! # Example
//! A table has the seats K1 to K4. A party on K1, K2 and K3 has it to itself. A party on K1 and K2
//! does not, unless K3 or K4 is blocked.

use std::collections::BTreeSet;

use proto::ids::{Legs, SeatNo};

use crate::seat_map::model::{Layout, Record, Seating};
use crate::seat_map::state::{Occupancy, SeatMap};

/// The taken seats in the units of a layout.
pub(crate) struct Occupants<'a> {
    pub(crate) layout: &'a Layout,
    parties: Occupancy,
    blocks: Occupancy,
}

/// A party's part of one unit. Blocked seats are left out.
pub(crate) struct Share {
    pub(crate) own: Vec<SeatNo>,
    /// The seats that are free on the party's whole ride.
    pub(crate) free: Vec<SeatNo>,
    has_others: bool,
}

impl<'a> Occupants<'a> {
    pub(crate) fn none(layout: &'a Layout, legs: u16) -> Self {
        let empty = || Occupancy::new(layout.seats().len(), legs);
        Self { layout, parties: empty(), blocks: empty() }
    }

    pub(crate) fn of(map: &'a SeatMap) -> Self {
        let mut occupants = Self::none(map.layout(), map.open.leg_count());
        for (_, record) in map.registry.seated_records() {
            occupants.add(record, record.places.seats(), record.legs);
        }
        occupants
    }

    pub(crate) fn add(&mut self, record: &Record, seats: &[SeatNo], legs: Legs) {
        let taken = if record.state.is_block() { &mut self.blocks } else { &mut self.parties };
        let in_units = seats.iter().filter(|&&seat| self.layout.unit_of(seat).is_some());
        in_units.for_each(|&seat| taken.mark_taken(seat, legs));
    }

    /// Adds the block of an update, which has no record yet.
    pub(crate) fn add_block(&mut self, Seating { places, legs }: &Seating) {
        let in_units = places.seats().iter().filter(|&&seat| self.layout.unit_of(seat).is_some());
        in_units.for_each(|&seat| self.blocks.mark_taken(seat, *legs));
    }

    /// Reverses [`Occupants::add`].
    pub(crate) fn remove(&mut self, record: &Record, seats: &[SeatNo], legs: Legs) {
        let taken = if record.state.is_block() { &mut self.blocks } else { &mut self.parties };
        let in_units = seats.iter().filter(|&&seat| self.layout.unit_of(seat).is_some());
        in_units.for_each(|&seat| taken.mark_free(seat, legs));
    }

    pub(crate) fn has_party(&self, seats: &[SeatNo], legs: Legs) -> bool {
        seats.iter().any(|&seat| !self.parties.is_free(seat, legs))
    }

    pub(crate) fn is_free(&self, seat: SeatNo, legs: Legs) -> bool {
        self.parties.is_free(seat, legs) && self.blocks.is_free(seat, legs)
    }

    /// The units that a party has to itself.
    pub(crate) fn private_units(&self, record: &Record) -> Vec<Share> {
        if record.state.is_block() || record.is_unseated() {
            return Vec::new();
        }
        let mut shares = self.shares(record.places.seats(), record.legs);
        shares.retain(|share| {
            // It need not fill the unit, because an earlier update may have given it a larger one.
            let has_most_seats = share.own.len() > share.free.len();
            has_most_seats && !share.has_others
        });
        shares
    }

    /// How many of a party's seats are in units without another party.
    pub(crate) fn private_seats(&self, seats: &[SeatNo], legs: Legs) -> usize {
        seat_count(self.shares(seats, legs).iter().filter(|share| !share.has_others))
    }

    pub(crate) fn shares(&self, seats: &[SeatNo], legs: Legs) -> Vec<Share> {
        let share = |unit: &[SeatNo]| {
            let (own, others): (Vec<_>, Vec<_>) =
                unit.iter().partition(|seat| seats.binary_search(seat).is_ok());
            let has_others = self.has_party(&others, legs);
            let free = others.into_iter().filter(|&seat| self.is_free(seat, legs)).collect();
            Share { own, free, has_others }
        };
        units_of(self.layout, seats).into_iter().map(share).collect()
    }
}

/// The units in which any of the seats are.
pub(crate) fn units_of<'a>(layout: &'a Layout, seats: &[SeatNo]) -> BTreeSet<&'a [SeatNo]> {
    seats.iter().filter_map(|&seat| layout.unit_of(seat)).collect()
}

pub(crate) fn seat_count<'a>(shares: impl IntoIterator<Item = &'a Share>) -> usize {
    shares.into_iter().map(|share| share.own.len()).sum()
}
