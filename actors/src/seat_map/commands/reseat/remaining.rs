//! Reseating in an edited hall, from cluster version 6 on: only a seat that is gone is replaced.
//!
//! A party's other seats are reserved for it before any search, so that no other party gets them.
//! The one exception is a companion seat, which follows its accessible seat.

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
        let mut accessible = seats
            .iter()
            .filter(|&&seat| self.layouts.old.restrictions(seat).contains(Attributes::ACCESSIBLE));
        accessible.clone().next().is_some()
            && accessible.all(|&seat| self.layouts.seat(seat).is_none())
    }

    /// Takes the seats that a record can keep. `None` if there is none.
    pub(super) fn reserve_remaining(&mut self, slot: u32, legs: Legs) -> Option<Remaining> {
        let (record, follows) =
            (self.old.registry.record(slot), self.follows_accessible_seat(slot));
        let mut remaining = Remaining { kept: Vec::new(), gone: Vec::new() };
        for &seat in record.places.seats() {
            let is_companion = self.layouts.old.restrictions(seat).contains(Attributes::COMPANION);
            let same = self.layouts.seat(seat).filter(|_| !(follows && is_companion));
            match same.filter(|&same| self.new.occupancy.is_free(same, legs)) {
                Some(same) => remaining.kept.push((seat, same)),
                None => remaining.gone.push(seat),
            }
        }
        self.occupy(record, &remaining.places(), legs);
        (!remaining.kept.is_empty()).then_some(remaining)
    }

    /// Adds replacements to the reserved seats, and ends the reservation.
    pub(super) fn complete(
        &mut self,
        slot: u32,
        legs: Legs,
        remaining: &Remaining,
    ) -> Result<Places, &'static str> {
        let kept = remaining.places();
        let spare_zone = Some(self.layouts.new.zone_of(kept.seats()[0]));
        let party = Party { seats: &remaining.gone, spare_zone, ..self.party(slot, legs) };
        // A whole table is replaced by another, wherever that is.
        let centre = self.search_centre(slot, remaining).filter(|_| party.lost_units().is_empty());
        let found = party.reseat(centre);
        self.vacate(self.old.registry.record(slot), &kept, legs);
        found.map(|found| found.with(&kept))
    }

    /// The new seat around which replacements are searched.
    fn search_centre(&self, slot: u32, Remaining { kept, gone }: &Remaining) -> Option<SeatNo> {
        let old = self.layouts.old;
        let has = |seat, kind| old.restrictions(seat).contains(kind);
        if self.is_accompanied(slot) {
            if gone.iter().any(|&seat| has(seat, Attributes::ACCESSIBLE)) {
                // Without a centre, the search finds a place with a free companion seat beside it.
                return None;
            }
            let accessible = kept.iter().find(|&&(seat, _)| has(seat, Attributes::ACCESSIBLE));
            let centre = accessible.map(|&(_, new)| new).or_else(|| self.partner_seat(slot));
            if centre.is_some() && gone.iter().any(|&seat| has(seat, Attributes::COMPANION)) {
                return centre;
            }
        }
        let first = *gone.first()?;
        let nearest = kept.iter().min_by_key(|&&(seat, _)| companions::distance(old, seat, first));
        nearest.map(|&(_, new)| new)
    }
}
