//! Decides, in one attempt of a restore, which places each group gets in the layout of the backup.
//!
//! 1. Each asks for the places that its buyer chose: the preferred side before the other, and on
//!    each side bookings before holds and blocks. A block takes those of its seats that are free.
//! 2. A live group that did not get them stays where it is, if it can. Bookings come first.
//! 3. The others are reseated as in an update. Blocks and general admission get no other places.
//!
//! # Example
//! Ann had 1A when the trip was deleted, and Bob has bought it since. With [`Prefer::Earlier`] she
//! returns to 1A, and he moves to a free seat. With [`Prefer::Later`] she gets the free seat.

use std::sync::Arc;

use proto::ids::Legs;

use super::chosen_units::ChosenUnits;
use super::group::{Conflict, Group, Seated, Segment, record_of};
use super::ride_step::lie_on_ride;
use super::room::{is_free, occupy};
use crate::seat_map::commands::reseat::companions;
use crate::seat_map::commands::reseat::party::Party;
use crate::seat_map::commands::reseat::units::UnitSeating;
use crate::seat_map::commands::update::redefinition::Redefinition;
use crate::seat_map::model::stored_wording::{NO_ROOM, NO_STOP};
use crate::seat_map::model::{Claim, ClusterVersion, Places, Seating};
use crate::seat_map::state::SeatMap;
use crate::seat_map::state::revisions::map_legs;

const TAKEN: &str = "another booking or block has its places";
const MISSING: &str = "the restored layout does not have its places";
const OTHER_UNITS: &str = "the restored layout has other tables or compartments there";

/// Who keeps a place that was sold both before and after the mistake.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum Prefer {
    /// The booking that had it first.
    #[default]
    Earlier,
    /// The later sale.
    Later,
}

/// The trip under the definition of the backup, with the places that are assigned so far.
pub(super) struct Seater<'a> {
    room: SeatMap,
    present: &'a Redefinition,
    chosen: &'a ChosenUnits<'a>,
    /// `None` if the backup has no units.
    units: Option<UnitSeating<'a>>,
    prefer: Prefer,
}

impl<'a> Seater<'a> {
    pub(super) fn new(
        backup: &'a SeatMap,
        present: &'a Redefinition,
        chosen: &'a ChosenUnits<'a>,
        prefer: Prefer,
    ) -> Self {
        let mut room = SeatMap::empty(Arc::clone(&backup.open), backup.opened_by);
        room.policy = backup.policy;
        room.configure(ClusterVersion::LATEST.into());
        room.set_channels(backup.channel_specs());
        let mut units = None;
        if backup.layout().has_units() {
            // `relate_units_to` selects the right occupants for each group.
            let sells_whole = backup.policy.whole_units;
            units = chosen.any().map(|old| UnitSeating::new(old, &backup.open, sells_whole));
        }
        Self { room, present, chosen, units, prefer }
    }

    /// Seats the groups with the indexes in `order`.
    pub(super) fn seat(&mut self, groups: &[Group<'a>], mut order: Vec<usize>, all: &mut [Seated]) {
        let prefers_later = self.prefer == Prefer::Later;
        order.sort_by_key(|&index| {
            let is_preferred = groups[index].is_later == prefers_later;
            (!is_preferred, !groups[index].is_booking())
        });
        for &index in &order {
            all[index] = self.take_chosen(&groups[index]);
        }

        // From here on no place is contested, so a booking of either side precedes every hold.
        order.retain(|&index| all[index].seatings.is_none());
        order.sort_by_key(|&index| !groups[index].is_booking());
        for &index in &order {
            all[index].seatings = self.take_present(&groups[index]);
        }

        order.retain(|&index| all[index].seatings.is_none());
        for index in order {
            let group = &groups[index];
            self.relate_units_to(group);
            match group.segments.iter().map(|one| self.reseat(group.basis, &one.claim)).collect() {
                Ok(seatings) => all[index].seatings = self.take(group, seatings),
                Err(reason) => all[index].conflict = Some(Conflict::Places(reason)),
            }
        }
    }

    /// Takes the places that a live group has now, whatever that does to units.
    pub(super) fn keep(&mut self, group: &Group<'a>) -> Seated {
        let present = self.present_seatings(group);
        let has_chosen = present == self.chosen_seatings(group).ok();
        // The conflicts of a settled group were accepted with the earlier restore.
        let is_conflict = !has_chosen && !group.is_settled();
        let conflict = if is_conflict { Some(Conflict::Places(TAKEN)) } else { None };
        let Some(present) = present else { return Seated { seatings: None, conflict } };
        Seated { seatings: self.take(group, present), conflict }
    }

    /// A block takes the chosen seats that are free. All others take all their places or none.
    fn take_chosen(&mut self, group: &Group<'a>) -> Seated {
        let refused = |reason| Seated { seatings: None, conflict: Some(Conflict::Places(reason)) };
        let mut chosen = match self.chosen_seatings(group) {
            Ok(chosen) => chosen,
            Err(reason) => return refused(reason),
        };
        self.relate_units_to(group);
        if !self.suits_units(group, &chosen) {
            return refused(OTHER_UNITS);
        }
        let claim = &group.segments[0].claim;
        let is_complete = |first: &Seating| first.places.count() == claim.seating.places.count();
        let layout_has_all = is_complete(&chosen[0]);
        if claim.is_block
            && let Seating { places: Places::Seats(seats), legs } = &mut chosen[0]
        {
            let free = seats.iter().filter(|&&seat| self.room.occupancy.is_free(seat, *legs));
            *seats = free.copied().collect();
        }
        let seatings = self.take(group, chosen);
        let conflict = match &seatings {
            Some(taken) if is_complete(&taken[0]) => None,
            _ if layout_has_all => Some(Conflict::Places(TAKEN)),
            _ => Some(Conflict::Places(MISSING)),
        };
        Seated { seatings, conflict }
    }

    /// Takes the places that a live group has now, unless it would lose or divide a unit there.
    fn take_present(&mut self, group: &Group<'a>) -> Option<Vec<Seating>> {
        let present = self.present_seatings(group)?;
        self.relate_units_to(group);
        if !self.suits_units(group, &present) {
            return None;
        }
        self.take(group, present)
    }

    /// Takes all the places if they are free. Only the segments of a ride can share a leg, and so
    /// compete with each other.
    fn take(&mut self, group: &Group<'a>, seatings: Vec<Seating>) -> Option<Vec<Seating>> {
        let fits = |one: &Seating| one.places.count() > 0 && is_free(&self.room, one);
        if !seatings.iter().all(fits) || group.ride.is_some_and(|it| !lie_on_ride(it, &seatings)) {
            return None;
        }
        self.relate_units_to(group);
        for (one, to) in group.segments.iter().zip(&seatings) {
            occupy(&mut self.room, to);
            if let Some(units) = &mut self.units {
                units.assign(&record_of(&one.claim), to.places.seats(), to.legs);
            }
        }
        Some(seatings)
    }

    /// Makes the rules for units compare with the layout in which `group` chose its places.
    fn relate_units_to(&mut self, group: &Group<'a>) {
        if let Some(units) = &mut self.units {
            units.old = self.chosen.around(group);
        }
    }

    /// Whether the group neither loses a unit nor divides one on these places. Needs
    /// [`Seater::relate_units_to`] first.
    fn suits_units(&self, group: &Group<'a>, seatings: &[Seating]) -> bool {
        group.segments.iter().zip(seatings).all(|(one, to)| self.may_keep(&one.claim, to))
    }

    /// Like [`Seater::suits_units`], for one segment.
    fn may_keep(&self, claim: &Claim, to: &Seating) -> bool {
        match &self.units {
            // The rule for whole units does not apply to blocks.
            Some(units) if !claim.is_block => units.may_keep(&record_of(claim), to.places.seats()),
            _ => true,
        }
    }

    fn chosen_seatings(&self, group: &Group<'a>) -> Result<Vec<Seating>, &'static str> {
        group.segments.iter().map(|one| self.carry_over(group.basis, &one.claim)).collect()
    }

    /// `None` unless the group is live, and the backup has its places.
    fn present_seatings(&self, group: &Group<'a>) -> Option<Vec<Seating>> {
        let present = |one: &Segment<'_>| {
            let record = one.present.filter(|record| !record.is_unseated())?;
            self.carry_over(self.present, &Claim::of(record)).ok()
        };
        group.segments.iter().map(present).collect()
    }

    /// The same places and ride in the numbering of the backup.
    fn carry_over(&self, basis: &Redefinition, claim: &Claim) -> Result<Seating, &'static str> {
        let layouts = basis.layouts();
        let legs = self.carry_legs(basis, claim).ok_or(NO_STOP)?;
        let places = match &claim.seating.places {
            // A block keeps the seats that exist, in any zone.
            Places::Seats(seats) if claim.is_block => {
                let mut left = Vec::from_iter(seats.iter().filter_map(|&it| layouts.find_seat(it)));
                left.sort_unstable();
                left.dedup();
                Places::Seats(left.into())
            }
            places => layouts.places(places).ok_or(MISSING)?,
        };
        Ok(Seating { places, legs })
    }

    fn carry_legs(&self, basis: &Redefinition, claim: &Claim) -> Option<Legs> {
        let replaced = &basis.replaced;
        if claim.is_block {
            // A block of the whole trip stays one, and no block needs to board or alight.
            if claim.seating.legs == replaced.open.whole() {
                return Some(self.room.legs());
            }
            return map_legs(&replaced.stops, claim.seating.legs);
        }
        let legs = map_legs(&replaced.stops, claim.seating.legs)?;
        let stops = &self.room.open.stops;
        let mut can_begin = stops[usize::from(legs.from())].boarding;
        let mut can_end = stops[usize::from(legs.to())].alighting;
        // A stop can have been closed after the trip had left it.
        can_begin |= !replaced.open.stops[usize::from(claim.seating.legs.from())].boarding;
        can_end |= !replaced.open.stops[usize::from(claim.seating.legs.to())].alighting;
        // A party stays on board where it changes seats.
        if let Some(split) = &claim.options.split {
            can_begin |= split.index > 0;
            can_end |= split.index + 1 < split.count;
        }
        if can_begin && can_end { Some(legs) } else { None }
    }

    /// Free places for one segment: those that it chose, or others of the same zone and kind.
    fn reseat(&self, basis: &Redefinition, claim: &Claim) -> Result<Seating, &'static str> {
        let chosen = self.carry_over(basis, claim);
        let seats = claim.seating.places.seats();
        // As in an update, a block or general admission has no replacement.
        if claim.is_block {
            return Err(chosen.err().unwrap_or(TAKEN));
        }
        if seats.is_empty() {
            return Err(chosen.err().unwrap_or(NO_ROOM));
        }
        // The conflict of a split booking can be in another segment.
        let free_chosen = chosen.ok().filter(|chosen| is_free(&self.room, chosen));
        if let Some(chosen) = &free_chosen
            && self.may_keep(claim, chosen)
        {
            return Ok(chosen.clone());
        }
        let layouts = basis.layouts();
        let legs = self.carry_legs(basis, claim).ok_or(NO_STOP)?;
        let party = Party {
            new: &self.room,
            layouts,
            units: self.units.as_ref(),
            record: &record_of(claim),
            seats,
            spare_zone: None,
            legs,
            is_accompanied: companions::has_both_kinds(layouts.old, seats),
        };
        match party.reseat(None) {
            Ok(places) => Ok(Seating { places, legs }),
            // No booking ends for the sake of a unit.
            Err(reason) => free_chosen.ok_or(reason),
        }
    }
}
