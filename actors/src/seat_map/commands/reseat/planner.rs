//! Decides, in one attempt, who keeps their places under a new definition, and in which order the
//! others choose new ones.
//!
//! Each record meets the first of these rules that applies:
//!
//! 1. A split booking that loses the stop of a seat change gets new segments (`split.rs`).
//! 2. A record that can no longer board or alight does not fit, unless its ride is shortened
//!    (`journey.rs`). Closing a stop that the trip has left affects no ride.
//! 3. General admission stays in its zone, and a block keeps the seats that exist. Neither gets
//!    other places.
//! 4. A party keeps its seats, unless that separates it, its companion or a unit.
//! 5. In an edited hall, a party keeps the seats that remain (`remaining.rs`).
//! 6. Once all who stay have their places, the others are reseated (`party.rs`), in the order of
//!    [`Priority`].
//!
//! # Example
//! A smaller coach lacks row 12. Ann keeps 1A. Bob had 12A, and a couple had 12C and 12D. Only 3C
//! and 3D are free. The larger party chooses first, so the couple gets them and Bob does not fit.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;

use proto::ids::{Legs, SeatNo};

use super::companions::{self, Partner};
use super::journey::Journey;
use super::occupants::Occupants;
use super::party::Party;
use super::placement::{Movement, Placed, Placement};
use super::units::UnitSeating;
use crate::seat_map::commands::selection::together;
use crate::seat_map::matching::{LayoutMatch, SeatMatch};
use crate::seat_map::model::limits::MAX_RESEAT_WORK;
use crate::seat_map::model::stored_wording::{NO_BLOCKED_SEAT, NO_ROOM, NO_STOP, NO_ZONE};
use crate::seat_map::model::{
    Attributes, Channel, Layout, Open, Places, Record, Refusal, Seating, TripPolicy, gate,
    stored_wording,
};
use crate::seat_map::state::SeatMap;
use crate::seat_map::state::revisions::map_legs;

/// What all attempts have in common.
#[derive(Clone, Copy)]
pub(super) struct Task<'a> {
    pub(super) old: &'a SeatMap,
    pub(super) open: &'a Arc<Open>,
    pub(super) policy: TripPolicy,
    pub(super) journey: Journey<'a>,
    pub(super) layouts: LayoutMatch<'a>,
    pub(super) partners: &'a BTreeMap<u32, Partner>,
    /// The slots of the records whose legs are over.
    pub(super) past: &'a [u32],
    /// Whether the split bookings on board get the same seats for the rest of their ride.
    pub(super) joins_on_board: bool,
}

/// The order in which parties choose. Compared field by field; lower and `false` come first.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Priority {
    /// Restricted seats are replaced first, before other parties take the spare ones.
    has_only_ordinary_seats: bool,
    /// An accessible seat with a companion needs two particular seats close to each other.
    is_unaccompanied: bool,
    /// The pair's order, and whether this is its companion, who needs the other's new seat.
    pair: Option<(usize, bool)>,
    /// A party that needs a unit chooses before others divide the free ones.
    had_no_unit: bool,
    /// Large parties are the hardest to seat together.
    size: Reverse<u32>,
    boarding_stop: u16,
}

pub(super) struct Planner<'a> {
    pub(super) old: &'a SeatMap,
    /// Only its rules, occupancy bits and counters are filled.
    pub(super) new: SeatMap,
    pub(super) journey: Journey<'a>,
    /// See [`Task::joins_on_board`].
    pub(super) joins_on_board: bool,
    /// `None` if units are disregarded.
    units: Option<UnitSeating<'a>>,
    pub(super) layouts: LayoutMatch<'a>,
    /// By slot.
    pub(super) partners: &'a BTreeMap<u32, Partner>,
    /// Where the first record of each pair was seated, by [`Partner::order`].
    pair_seats: BTreeMap<usize, SeatNo>,
    pub(super) placed: Vec<Placed>,
}

impl<'a> Planner<'a> {
    /// `occupants` are those of the old units, or `None` to disregard units.
    pub(super) fn new(task: Task<'a>, occupants: Option<&'a Occupants<'a>>) -> Self {
        let Task { old, open, policy, journey, layouts, partners, joins_on_board, .. } = task;
        let mut new = SeatMap::empty(Arc::clone(open), old.opened_by);
        new.policy = policy;
        new.settings = old.settings;
        new.set_channels(renamed_channels(old, layouts));
        Self {
            old,
            new,
            journey,
            joins_on_board,
            units: occupants.map(|old| UnitSeating::new(old, open, policy.whole_units)),
            layouts,
            partners,
            pair_seats: BTreeMap::new(),
            placed: Vec::new(),
        }
    }

    pub(super) fn finish(self) -> Vec<Placed> {
        self.placed
    }

    /// Takes the places of the update's own block, which must be free.
    pub(super) fn block(&mut self, block: &Seating) {
        self.new.reserve("", &block.places, block.legs);
        if let Some(units) = &mut self.units {
            units.assign_block(block);
        }
    }

    /// Like [`Planner::place`], beside places that were reserved without the planner. Those are
    /// each given with the slot of their booking.
    pub(super) fn place_beside(
        &mut self,
        slots: &[u32],
        others: &[(u32, &Seating)],
    ) -> Result<(), Refusal> {
        let old = self.old;
        if let Some(units) = &mut self.units {
            for &(slot, Seating { places, legs }) in others {
                units.assign(old.registry.record(slot), places.seats(), *legs);
            }
        }
        self.place(slots)?;
        // The seater can still exchange them.
        if let Some(units) = &mut self.units {
            for &(slot, Seating { places, legs }) in others {
                units.withdraw(old.registry.record(slot), places.seats(), *legs);
            }
        }
        Ok(())
    }

    /// Places the records on what is still free. Refuses to search for too many seats.
    pub(super) fn place(&mut self, slots: &[u32]) -> Result<(), Refusal> {
        let mut rides = Vec::new();
        let mut moving = Vec::new();
        let mut unseated = Vec::new();
        let mut searched_seats = 0;
        for &slot in slots {
            let record = self.old.registry.record(slot);
            if let Some(ride) = self.interrupted_ride(record) {
                // The first remaining segment stands for the whole booking.
                if ride.begins_with(slot) {
                    searched_seats += ride.searches() * record.places.seats().len();
                    rides.push(ride);
                }
                continue;
            }
            if self.journey.is_cut_off(record) {
                // Like any segment that is left over, it gets no places.
                self.commit(slot, Ok((Places::none(), self.new.legs())));
                continue;
            }
            let Some(legs) = self.legs(record) else {
                self.commit(slot, Err(NO_STOP));
                continue;
            };
            if record.is_unseated() {
                searched_seats += record.places.seats().len();
                unseated.push((slot, legs));
                continue;
            }
            if !self.moves_as_pair(slot)
                && let Some(kept) = self.keep(record, legs)
            {
                self.commit(slot, kept.map(|places| (places, legs)));
                continue;
            }
            let remaining = if self.layouts.seats.keeps_each_seat {
                self.reserve_remaining(slot, legs)
            } else {
                None
            };
            searched_seats += match &remaining {
                Some(remaining) => remaining.gone.len(),
                None => record.places.seats().len(),
            };
            moving.push((slot, legs, remaining));
        }

        // A search can visit the whole layout, and the shard's other trips wait meanwhile.
        let max = MAX_RESEAT_WORK / self.layout().seats().len().max(1);
        if searched_seats > max {
            return Err(stored_wording::too_many_moves(searched_seats, max));
        }

        for ride in &rides {
            self.place_ride(ride);
        }
        moving.sort_by_cached_key(|&(slot, legs, _)| self.priority(slot, legs));
        for (slot, legs, remaining) in moving {
            let found = match remaining {
                Some(remaining) => self.complete(slot, legs, &remaining),
                None => self.reseat(slot, legs),
            };
            self.commit_search(slot, legs, found);
        }
        for (slot, legs) in unseated {
            let found = self.seat_again(self.old.registry.record(slot), legs);
            self.commit_search(slot, legs, found);
        }
        Ok(())
    }

    /// Like [`Planner::commit`], and counts the work of the search.
    fn commit_search(&mut self, slot: u32, legs: Legs, found: Result<Places, &'static str>) {
        if let Ok(Places::Seats(seats)) = &found {
            let zone = self.layout().zone_of(seats[0]);
            together::count_search(&mut self.new, Some(zone), seats);
        }
        self.commit(slot, found.map(|places| (places, legs)));
    }

    /// Leaves a past record without places. `legs` are in the new numbering.
    pub(super) fn unseat(&mut self, slot: u32, legs: Legs) {
        self.placed.push((slot, Ok(Placement::unseated(self.old.registry.record(slot), legs))));
    }

    fn priority(&self, slot: u32, legs: Legs) -> Priority {
        let record = self.old.registry.record(slot);
        let is_ordinary = |&seat: &SeatNo| self.old.layout().restrictions(seat).is_empty();
        Priority {
            has_only_ordinary_seats: record.places.seats().iter().all(is_ordinary),
            is_unaccompanied: !self.is_accompanied(slot),
            pair: self.partners.get(&slot).map(|pair| (pair.order, pair.accessible != slot)),
            had_no_unit: !self.units.as_ref().is_some_and(|units| units.had_unit(record)),
            size: Reverse(record.places.count()),
            boarding_stop: legs.from(),
        }
    }

    /// Whether the record must be reseated together with its partner.
    fn moves_as_pair(&self, slot: u32) -> bool {
        if !self.partners.contains_key(&slot) {
            return false;
        }
        if self.layouts.seats.keeps_each_seat {
            // In an edited hall, a greater distance alone moves nobody.
            return self.follows_accessible_seat(slot);
        }
        true
    }

    fn layout(&self) -> &Layout {
        &self.new.open.layout
    }

    /// Takes the places that were found for a record, or notes why it has none.
    pub(super) fn commit(&mut self, slot: u32, found: Result<(Places, Legs), &'static str>) {
        let (places, legs) = match found {
            Ok(found) => found,
            Err(reason) => return self.placed.push((slot, Err(reason))),
        };
        let record = self.old.registry.record(slot);
        self.occupy(record, &places, legs);
        // The second record of a pair searches near this seat. A joined segment has none.
        if let Some(partner) = self.partners.get(&slot)
            && places.count() > 0
        {
            let seats = places.seats();
            let accessible = companions::seat_with(self.layouts.new, seats, Attributes::ACCESSIBLE);
            self.pair_seats.entry(partner.order).or_insert(accessible.unwrap_or(seats[0]));
        }
        let movement = self.movement(record, &places, legs);
        self.placed.push((slot, Ok(Placement { places, legs, movement })));
    }

    fn movement(&self, record: &Record, places: &Places, legs: Legs) -> Movement {
        if record.is_unseated() {
            return Movement::Reseated;
        }
        let is_same_ride = map_legs(self.journey.stops, record.legs) == Some(legs);
        if !is_same_ride {
            let is_only_shorter =
                self.journey.is_shortened(record) && self.are_same_seats(&record.places, places);
            if is_only_shorter { Movement::SameSeats } else { Movement::Reseated }
        } else if self.is_only_renumbered(&record.places, places) {
            Movement::None
        } else if self.are_same_seats(&record.places, places) {
            Movement::SameSeats
        } else {
            Movement::Reseated
        }
    }

    pub(super) fn occupy(&mut self, record: &Record, places: &Places, legs: Legs) {
        self.new.reserve(record.channel(), places, legs);
        if let Some(units) = &mut self.units {
            units.assign(record, places.seats(), legs);
        }
    }

    /// Reverses [`Planner::occupy`].
    pub(super) fn vacate(&mut self, record: &Record, places: &Places, legs: Legs) {
        self.new.unreserve(record.channel(), places, legs);
        if let Some(units) = &mut self.units {
            units.withdraw(record, places.seats(), legs);
        }
    }

    fn are_same_seats(&self, old: &Places, new: &Places) -> bool {
        let is_kept = |&seat: &SeatNo| {
            let same = self.layouts.find_seat(seat);
            same.is_some_and(|same| new.seats().binary_search(&same).is_ok())
        };
        let has_seats = !old.seats().is_empty();
        has_seats && old.seats().iter().all(is_kept)
    }

    fn is_only_renumbered(&self, old: &Places, new: &Places) -> bool {
        if self.layouts.is_unchanged() && self.layouts.seats.renamed.is_empty() {
            return old == new;
        }
        let by_name = LayoutMatch { seats: SeatMatch::BY_NAME, ..self.layouts };
        let has_same_names = by_name.places(old).as_ref() == Some(new);
        if !has_same_names {
            return false;
        }
        // Its owner must hear that a berth of the same name is on another level, or is a seat.
        if self.old.has(gate::BERTH_LEVELS)
            && !self.layouts.lost_kinds(old.seats(), new.seats()).is_empty()
        {
            return false;
        }
        // Feed readers follow names. From cluster version 4 on, they get a swap if that fails.
        !self.old.has(gate::RESEAT_BY_NEEDS) || self.layouts.is_traceable(old, new)
    }

    /// The places that a record gets without a search, or why it has none. `None` if it must be
    /// reseated.
    pub(super) fn keep(&self, record: &Record, legs: Legs) -> Option<Result<Places, &'static str>> {
        match &record.places {
            Places::Quantity { .. } => Some(self.keep_quantity(&record.places, legs)),
            Places::Seats(seats) if record.state.is_block() => Some(self.keep_blocked(seats, legs)),
            Places::Seats(_) => self.keep_party(record, legs).map(Ok),
        }
    }

    fn keep_quantity(&self, places: &Places, legs: Legs) -> Result<Places, &'static str> {
        let Some(same @ Places::Quantity { zone, count }) = self.layouts.places(places) else {
            return Err(NO_ZONE);
        };
        let taken = self.new.counters.most_taken(zone, legs);
        if taken + count > self.layout().capacity(zone) {
            return Err(NO_ROOM);
        }
        Ok(same)
    }

    /// A block keeps the seats that still exist, in any zone, and gets no others.
    fn keep_blocked(&self, seats: &[SeatNo], legs: Legs) -> Result<Places, &'static str> {
        let mut left = Vec::from_iter(seats.iter().filter_map(|&it| self.layouts.find_seat(it)));
        left.retain(|&seat| self.new.occupancy.is_free(seat, legs));
        if left.is_empty() {
            return Err(NO_BLOCKED_SEAT);
        }
        left.sort_unstable();
        left.dedup();
        Ok(Places::Seats(left.into()))
    }

    fn keep_party(&self, record: &Record, legs: Legs) -> Option<Places> {
        let same = self.layouts.places(&record.places)?;
        if !self.can_sit(record, same.seats(), legs) {
            return None;
        }
        // In another vehicle, seats of the same names can belong to other tables or compartments.
        // In the same hall, owners keep their seats whatever happens to the units.
        let is_same_hall = self.layouts.seats.across_zones || self.layouts.seats.keeps_each_seat;
        if !is_same_hall
            && let Some(units) = &self.units
            && !units.may_keep(record, same.seats())
        {
            return None;
        }
        Some(same)
    }

    /// Whether the new seats are free, and keep the party together where that is required.
    fn can_sit(&self, record: &Record, seats: &[SeatNo], legs: Legs) -> bool {
        let are_free = seats.iter().all(|&seat| self.new.occupancy.is_free(seat, legs));
        if !are_free {
            return false;
        }
        // A new aisle moves a party only in another vehicle.
        if self.layouts.seats.keeps_each_seat {
            return true;
        }
        neighbours(self.layout(), seats) >= neighbours(self.layouts.old, record.places.seats())
    }

    /// Searches seats for the whole party.
    pub(super) fn reseat(&self, slot: u32, legs: Legs) -> Result<Places, &'static str> {
        let party = self.party(slot, legs);
        let found = party.reseat(self.partner_seat(slot))?;
        let are_outside_units = |places: &Places| {
            places.seats().iter().all(|&seat| self.layout().unit_of(seat).is_none())
        };
        // A party that has found no unit need not exchange its open seats for others. One with a
        // partner has to, because it moves in order to stay close.
        let found_no_unit = self.units.is_some() && are_outside_units(&found);
        if found_no_unit
            && !self.partners.contains_key(&slot)
            && let Some(same) = self.layouts.places(&party.record.places)
            && are_outside_units(&same)
            && self.can_sit(party.record, same.seats(), legs)
        {
            return Ok(same);
        }
        Ok(found)
    }

    /// A record that needs a replacement for every seat.
    pub(super) fn party(&self, slot: u32, legs: Legs) -> Party<'_> {
        let record = self.old.registry.record(slot);
        Party {
            new: &self.new,
            layouts: self.layouts,
            units: self.units.as_ref(),
            record,
            seats: record.places.seats(),
            spare_zone: None,
            legs,
            is_accompanied: self.is_accompanied(slot),
        }
    }

    /// Where the record's partner was seated, if that has happened.
    pub(super) fn partner_seat(&self, slot: u32) -> Option<SeatNo> {
        self.pair_seats.get(&self.partners.get(&slot)?.order).copied()
    }

    /// Whether the record has an accessible and a companion seat, alone or with its partner.
    pub(super) fn is_accompanied(&self, slot: u32) -> bool {
        if self.partners.contains_key(&slot) {
            return true;
        }
        let seats = self.old.registry.record(slot).places.seats();
        self.old.has(gate::RESEAT_BY_NEEDS) && companions::has_both_kinds(self.layouts.old, seats)
    }
}

/// The channels with the new names of their seats, so that other parties avoid those seats.
fn renamed_channels(map: &SeatMap, layouts: LayoutMatch<'_>) -> Vec<Channel> {
    let mut channels = map.channel_specs();
    if map.has(gate::SEATS_BY_LABEL) && !layouts.seats.renamed.is_empty() {
        for Channel { seats, .. } in &mut channels {
            let same =
                seats.iter().filter_map(|name| layouts.find_seat(layouts.old.find_seat(name)?));
            *seats = same.map(|seat| layouts.new.seats()[seat.index()].name.to_string()).collect();
        }
    }
    channels
}

/// The number of pairs of adjacent seats.
fn neighbours(layout: &Layout, seats: &[SeatNo]) -> usize {
    let right_of = |&seat| {
        let at = layout.place(seat)?;
        *layout.rows()[at.row as usize].get(at.place as usize + 1)?
    };
    seats.iter().filter_map(right_of).filter(|seat| seats.binary_search(seat).is_ok()).count()
}
