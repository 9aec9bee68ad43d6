//! Decides the segments of a split booking after an update.
//!
//! 1. A booking that can no longer board at its origin or alight at its destination does not fit.
//! 2. One that loses the stop of a seat change gets new segments, and never more than it had. So
//!    does one on board, if its seat changes would end a booking on board (`attempts.rs`).
//! 3. If one segment does not fit, all of them end.
//! 4. Consecutive segments on the same seats are joined. The ids of segments derive from their
//!    position, so the last records are left over, without places.
//!
//! Rules 2 and 4 apply from cluster version 5 on. Segments that are past get no new legs, and an
//! unseated one is not joined.
//!
//! # Example
//! Ann rides from Aachen to Bonn on 1A, and on to Celle on 2A. An update removes Bonn. She gets 1A
//! for the whole ride if it is free, or else 2A, or else another seat. Her second segment is left
//! over.

use std::collections::{BTreeMap, BTreeSet};

use mutants::InventoryMutant;
use proto::ids::Legs;

use super::placement::{Movement, Placed, Placement};
use super::planner::Planner;
use crate::seat_map::model::stored_wording::OTHER_SEGMENT;
use crate::seat_map::model::{HoldState, Places, Record, Stop, gate};
use crate::seat_map::state::SeatMap;

/// A split booking that keeps its origin and destination, but needs new segments.
pub(super) struct Ride {
    /// In travel order.
    slots: Vec<u32>,
    /// In the new numbering.
    legs: Legs,
}

impl Ride {
    pub(super) fn begins_with(&self, slot: u32) -> bool {
        self.slots.first() == Some(&slot)
    }

    /// The most searches that [`Planner::place_ride`] makes.
    pub(super) fn searches(&self) -> usize {
        self.slots.len() * (self.legs.count().ilog2() as usize + 2)
    }
}

impl Planner<'_> {
    /// The ride of a segment, if the update removes, closes or reorders a stop of its seat changes,
    /// or if this attempt joins its segments.
    pub(super) fn interrupted_ride(&self, record: &Record) -> Option<Ride> {
        if !self.old.has(gate::RESEAT_SPLITS) {
            return None;
        }
        let segment = |slot: &u32| self.old.registry.record(*slot);
        let slots = record.split()?.ids().filter_map(|id| self.old.registry.live_slot(id));
        let slots = Vec::from_iter(slots.skip_while(|slot| self.journey.is_past(segment(slot))));
        let [first, last] = [slots.first()?, slots.last()?].map(|it| self.old.legs_of(segment(it)));
        let rest = Legs::new(first.from(), last.to()).ok()?;
        let legs = self.journey.new_legs(record, rest)?;
        let keeps_ends =
            self.can_board(legs.from()) && self.new.open.stops[usize::from(legs.to())].alighting;
        if !keeps_ends {
            return None;
        }
        let is_booked_on_board =
            || record.state == HoldState::Sold && self.journey.is_on_board(record);
        let must_join = self.joins_on_board && slots.len() > 1 && is_booked_on_board();
        if !must_join && slots.iter().all(|slot| self.is_intact(segment(slot), legs)) {
            return None;
        }
        Some(Ride { slots, legs })
    }

    /// Whether a segment can still end at its stop. `ride` is in the new numbering.
    fn is_intact(&self, segment: &Record, ride: Legs) -> bool {
        if self.journey.is_cut_off(segment) {
            return true;
        }
        let old_legs = self.old.legs_of(segment);
        let Some(legs) = self.journey.new_legs(segment, old_legs) else { return false };
        let is_last = legs.to() == ride.to();
        if is_last {
            return true;
        }
        // An earlier update can have put the change at a closed stop. Only closing one counts.
        let is_served = |stop: &Stop| stop.boarding && stop.alighting;
        let was_served = is_served(&self.old.open.stops[usize::from(old_legs.to())]);
        let is_still_served = is_served(&self.new.open.stops[usize::from(legs.to())]);
        is_still_served || !was_served
    }

    /// Gives the new segments to the booking's records, in travel order.
    pub(super) fn place_ride(&mut self, ride: &Ride) {
        match self.new_segments(ride) {
            Ok(mut segments) => {
                // The records that are left over get no places.
                segments.resize(ride.slots.len(), (Places::none(), ride.legs));
                for (&slot, segment) in ride.slots.iter().zip(segments) {
                    self.commit(slot, Ok(segment));
                }
            }
            Err(reason) => {
                for &slot in &ride.slots {
                    self.commit(slot, Err(reason));
                }
            }
        }
    }

    /// Rides as far as possible before each change, which gives the fewest changes.
    fn new_segments(&self, ride: &Ride) -> Result<Vec<(Places, Legs)>, &'static str> {
        let mut segments = Vec::new();
        let mut rest = ride.legs;
        loop {
            let reason = match self.seats_on(ride, rest) {
                Ok(places) => {
                    segments.push((places, rest));
                    return Ok(segments);
                }
                Err(reason) => reason,
            };
            // An update creates no records, so the last one has to reach the destination.
            let is_last_record = segments.len() + 1 == ride.slots.len();
            if is_last_record {
                return Err(reason);
            }
            let (places, legs) = self.longest_start(ride, rest).ok_or(reason)?;
            segments.push((places, legs));
            rest = Legs::new(legs.to(), rest.to()).expect("the segment ends before the ride");
        }
    }

    /// The longest first part of `rest` that has seats, given that the whole of it has none.
    fn longest_start(&self, ride: &Ride, rest: Legs) -> Option<(Places, Legs)> {
        // The result is replicated, so it must not depend on a library's order of probing.
        let mut longest = None;
        let mut reached = rest.from();
        let mut missed = rest.to();
        while reached + 1 < missed {
            let stop = reached.midpoint(missed);
            let legs = Legs::new(rest.from(), stop).expect("the stop is a later one");
            if let Ok(places) = self.seats_on(ride, legs) {
                longest = Some((places, legs));
                reached = stop;
            } else {
                missed = stop;
            }
        }
        longest
    }

    /// The seats of one of the segments, or else others.
    fn seats_on(&self, ride: &Ride, legs: Legs) -> Result<Places, &'static str> {
        let records = ride.slots.iter().map(|&slot| self.old.registry.record(slot));
        // The seats of an unseated segment are not in the old layout.
        let mut seated = records.filter(|record| !record.is_unseated());
        if let Some(kept) = seated.find_map(|record| self.keep(record, legs)) {
            return kept;
        }
        let first = self.old.registry.record(ride.slots[0]);
        if first.is_unseated() {
            self.seat_again(first, legs)
        } else {
            self.reseat(ride.slots[0], legs)
        }
    }
}

/// Marks every segment as unfit whose booking has one that is.
pub(crate) fn end_together(map: &SeatMap, placements: &mut [Placed]) {
    if !map.has_splits || InventoryMutant::KeepsPartOfSplit.is_planted() {
        return;
    }
    let booking = |slot: u32| Some(map.registry.record(slot).split()?.booking());
    let unfit = placements.iter().filter(|(_, to)| to.is_err());
    let unfit: BTreeSet<_> = unfit.filter_map(|(slot, _)| booking(*slot)).collect();
    for (slot, to) in placements.iter_mut().filter(|(_, to)| to.is_ok()) {
        if booking(*slot).is_some_and(|booking| unfit.contains(&booking)) {
            *to = Err(OTHER_SEGMENT);
        }
    }
}

/// Joins consecutive segments that get the same seats.
pub(crate) fn join_segments(map: &SeatMap, placements: &mut [Placed]) {
    if !map.has_splits || !map.has(gate::RESEAT_SPLITS) {
        return;
    }
    let mut bookings = BTreeMap::<_, BTreeMap<u32, &mut Placement>>::new();
    for (slot, to) in placements {
        if let (Some(split), Ok(to)) = (map.registry.record(*slot).split(), to) {
            bookings.entry(split.booking()).or_default().insert(split.index, to);
        }
    }
    for mut segments in bookings.into_values() {
        // Only the segments after the last unseated one are consecutive in the new layout.
        let last_unseated = segments.iter().rfind(|(_, to)| to.is_unseated()).map(|(&at, _)| at);
        segments.retain(|&index, _| Some(index) > last_unseated);
        let mut joined = Vec::<(Places, Legs)>::new();
        for to in segments.values().filter(|to| !to.is_joined()) {
            match joined.last_mut() {
                Some((places, legs)) if *places == to.places => {
                    *legs = Legs::new(legs.from(), to.legs.to()).expect("segments are in order");
                }
                _ => joined.push((to.places.clone(), to.legs)),
            }
        }
        let mut joined = joined.into_iter();
        for to in segments.into_values() {
            let (places, legs) = joined.next().unwrap_or((Places::none(), to.legs));
            let is_changed = places != to.places || legs != to.legs;
            if is_changed {
                *to = Placement { places, legs, movement: Movement::Reseated };
            }
        }
    }
}
