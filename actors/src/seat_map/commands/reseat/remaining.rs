//! Decides which seats a party keeps in an edited hall, from cluster version 6 on.
//!
//! 1. A companion seat is given up if all accessible seats that it belongs to are gone.
//! 2. Every other seat that still exists and is free is reserved for its party before any search,
//!    so that no other party gets it.
//! 3. Each seat that is gone is replaced near the party's other seats. If that fails, the party
//!    does not fit, and its reserved seats become free.
//!
//! # Example
//! A party has B4 and B5, and B5 is removed. It keeps B4 and gets the nearest free seat, B3.

use proto::ids::{Legs, SeatNo};

use super::companions;
use super::party::Party;
use super::planner::Planner;
use crate::seat_map::model::{Attributes, Places};

/// The seats of a party that keeps only some.
pub(super) struct Remaining {
    /// The old and the new number of each seat that it keeps.
    kept: Vec<(SeatNo, SeatNo)>,
    /// The old seats that need a replacement.
    pub(super) gone: Vec<SeatNo>,
}

impl Remaining {
    fn places(&self) -> Places {
        let mut seats = Vec::from_iter(self.kept.iter().map(|&(_, new)| new));
        seats.sort_unstable();
        Places::Seats(seats.into())
    }
}

impl Planner<'_> {
    /// Whether the record's companion seats must move with an accessible seat of its buyer.
    pub(super) fn follows_accessible_seat(&self, slot: u32) -> bool {
        let owner = self.partners.get(&slot).map_or(slot, |partner| partner.accessible);
        let seats = self.old.registry.record(owner).places.seats();
        let is_accessible = |&&seat: &&SeatNo| self.was(seat, Attributes::ACCESSIBLE);
        let is_gone = |&seat: &SeatNo| self.layouts.seat(seat).is_none();
        let had_one = seats.iter().any(|seat| is_accessible(&seat));
        had_one && seats.iter().filter(is_accessible).all(is_gone)
    }

    /// Takes the seats that a record can keep. `None` if there is none.
    pub(super) fn reserve_remaining(&mut self, slot: u32, legs: Legs) -> Option<Remaining> {
        let record = self.old.registry.record(slot);
        let companions_follow = self.follows_accessible_seat(slot);
        let mut remaining = Remaining { kept: Vec::new(), gone: Vec::new() };
        for &seat in record.places.seats() {
            let must_follow = companions_follow && self.was(seat, Attributes::COMPANION);
            // A seat that exists can be taken, if bookings were placed before holds.
            if !must_follow
                && let Some(same) = self.layouts.seat(seat)
                && self.new.occupancy.is_free(same, legs)
            {
                remaining.kept.push((seat, same));
            } else {
                remaining.gone.push(seat);
            }
        }
        if remaining.kept.is_empty() {
            return None;
        }
        self.occupy(record, &remaining.places(), legs);
        Some(remaining)
    }

    /// Adds replacements to the reserved seats, and ends the reservation.
    pub(super) fn complete(
        &mut self,
        slot: u32,
        legs: Legs,
        remaining: &Remaining,
    ) -> Result<Places, &'static str> {
        let kept = remaining.places();
        // A seat whose zone is gone is replaced beside its party.
        let spare_zone = Some(self.layouts.new.zone_of(kept.seats()[0]));
        let party = Party { seats: &remaining.gone, spare_zone, ..self.party(slot, legs) };
        // A whole table is replaced by another, wherever that is.
        let has_lost_unit = !party.lost_units().is_empty();
        let centre = if has_lost_unit { None } else { self.search_centre(slot, remaining) };
        let found = party.reseat(centre);
        // The caller takes all seats again if the party fits.
        self.vacate(self.old.registry.record(slot), &kept, legs);
        found.map(|found| found.with(&kept))
    }

    /// The new seat around which replacements are searched.
    fn search_centre(&self, slot: u32, Remaining { kept, gone }: &Remaining) -> Option<SeatNo> {
        if self.is_accompanied(slot) {
            let has_lost = |kind| gone.iter().any(|&seat| self.was(seat, kind));
            if has_lost(Attributes::ACCESSIBLE) {
                // Without a centre, the search finds a place with a free companion seat beside it.
                return None;
            }
            // A companion sits by the accessible seat, which may be in the partner's record.
            if has_lost(Attributes::COMPANION) {
                let own = kept.iter().find(|&&(seat, _)| self.was(seat, Attributes::ACCESSIBLE));
                if let Some(seat) = own.map(|&(_, new)| new).or_else(|| self.partner_seat(slot)) {
                    return Some(seat);
                }
            }
        }
        let first_gone = *gone.first()?;
        let distance = |seat| companions::distance(self.layouts.old, seat, first_gone);
        let &(_, nearest) = kept.iter().min_by_key(|&&(seat, _)| distance(seat))?;
        Some(nearest)
    }

    /// Whether a seat of the old layout is of this kind.
    fn was(&self, seat: SeatNo, kind: Attributes) -> bool {
        self.layouts.old.restrictions(seat).contains(kind)
    }
}
