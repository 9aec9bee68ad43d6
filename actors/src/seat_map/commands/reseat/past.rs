//! Decides what an update does with the records whose legs are over.
//!
//! 1. They come after all others, and are never reseated.
//! 2. Such a ride keeps its places if the new layout has them and no other ride was given them.
//! 3. Otherwise it is *unseated*: it stays live and keeps the places that it had as a record, but
//!    occupies none.
//! 4. If a correction shows that the ride of an unseated record is not over, it needs places again.
//!
//! # Example
//! A coach has left Birch, and is replaced by one with only 1A and 1B. Ann rode to Birch on 1A, and
//! Bob on 1B. Carl is still on board, and moves from 2A to 1A. Ann is unseated, and Bob keeps 1B.

use proto::ids::Legs;

use super::companions;
use super::party::Party;
use super::planner::Planner;
use crate::seat_map::matching::{LayoutMatch, SeatMatch};
use crate::seat_map::model::stored_wording::NO_ROOM;
use crate::seat_map::model::{Places, Record};
use crate::seat_map::state::revisions::map_legs;

impl Planner<'_> {
    /// Gives a past record its own places, or unseats it.
    pub(super) fn place_past(&mut self, slot: u32) {
        let record = self.old.registry.record(slot);
        let legs = map_legs(self.journey.stops, self.old.legs_of(record));
        let legs = legs.expect("a past record has both its stops");
        if record.is_unseated() {
            return self.unseat(slot, legs);
        }
        // A block can get longer with the route.
        let block_legs = if record.state.is_block() { self.legs(record) } else { None };
        let own_legs = block_legs.unwrap_or(legs);
        match self.free_places_of(record, self.layouts, own_legs) {
            Some(places) => self.commit(slot, Ok((places, own_legs))),
            None => self.unseat(slot, legs),
        }
    }

    /// Places for an unseated record: its own if they exist again, or else others of their kind.
    pub(super) fn seat_again(&self, record: &Record, legs: Legs) -> Result<Places, &'static str> {
        // A restore has brought it back without its seats, so nothing tells what it needs.
        if let Places::Quantity { zone, .. } = record.places
            && self.old.definition_of(record).layout.is_numbered(zone)
        {
            return Err(NO_ROOM);
        }
        let mut zones = self.old.zones_since(record);
        for name in zones.values_mut() {
            if let Some(renamed) = self.layouts.zones.get(name) {
                name.clone_from(renamed);
            }
        }
        let layouts = LayoutMatch {
            old: &self.old.definition_of(record).layout,
            new: self.layouts.new,
            zones: &zones,
            seats: SeatMatch::BY_NAME,
        };
        if let Some(places) = self.free_places_of(record, layouts, legs) {
            return Ok(places);
        }
        let seats = record.places.seats();
        // A block or general admission has no replacement.
        if record.state.is_block() || seats.is_empty() {
            return Err(NO_ROOM);
        }
        let is_accompanied = companions::has_both_kinds(layouts.old, seats);
        let new = &self.new;
        let party = Party {
            new,
            layouts,
            units: None,
            record,
            seats,
            spare_zone: None,
            legs,
            is_accompanied,
        };
        party.reseat(None)
    }

    /// The same places in the new layout, if it has them all and they are free.
    fn free_places_of(
        &self,
        record: &Record,
        layouts: LayoutMatch<'_>,
        legs: Legs,
    ) -> Option<Places> {
        let same = layouts.places(&record.places)?;
        let are_free = match same {
            Places::Seats(ref seats) => {
                seats.iter().all(|&it| self.new.occupancy.is_free(it, legs))
            }
            Places::Quantity { zone, count } => {
                self.new.counters.most_taken(zone, legs) + count <= layouts.new.capacity(zone)
            }
        };
        are_free.then_some(same)
    }
}
