//! Split bookings in reseating, from cluster version 5 on.
//!
//! A booking that loses the stop of a seat change gets new segments, and segments on the same seats
//! are joined. The ids of segments derive from their position, so the last records are left over.

use std::collections::{BTreeMap, BTreeSet};

use mutants::InventoryMutant;
use proto::ids::Legs;

use super::placement::{Placed, Placement};
use super::planner::Planner;
use crate::seat_map::model::stored_wording::OTHER_SEGMENT;
use crate::seat_map::model::{Places, Record, Stop, gate};
use crate::seat_map::state::SeatMap;
use crate::seat_map::state::revisions::map_legs;

/// A split booking that keeps its origin and destination, but needs new segments.
pub(super) struct Ride {
    /// In travel order.
    slots: Vec<u32>,
    /// In the new numbering.
    legs: Legs,
}

impl Ride {
    /// The most searches that [`Planner::place_ride`] makes.
    pub(super) fn searches(&self) -> usize {
        self.slots.len() * (self.legs.count().ilog2() as usize + 2)
    }
}

impl Planner<'_> {
    /// The ride of a segment, if the update removes, closes or reorders a stop of its seat changes.
    pub(super) fn interrupted_ride(&self, record: &Record) -> Option<Ride> {
        let (old, stops) = (self.old, &self.new.open.stops);
        let ids = record.split().filter(|_| old.has(gate::RESEAT_SPLITS))?.ids();
        let slots = Vec::from_iter(ids.filter_map(|id| old.registry.live_slot(id)));
        let legs = map_legs(self.stops, whole_ride(old, record)?)?;
        let is_served = |stop: &Stop| stop.boarding && stop.alighting;
        let is_intact = |&slot: &u32| {
            let was = old.registry.record(slot).legs;
            map_legs(self.stops, was).is_some_and(|is| {
                is.to() == legs.to()
                    || is_served(&stops[usize::from(is.to())])
                    || !is_served(&old.open.stops[usize::from(was.to())])
            })
        };
        let keeps_ends =
            stops[usize::from(legs.from())].boarding && stops[usize::from(legs.to())].alighting;
        (keeps_ends && !slots.iter().all(is_intact)).then_some(Ride { slots, legs })
    }

    pub(super) fn place_ride(&mut self, ride: &Ride) {
        let mut found = self.new_segments(ride).map(Vec::into_iter);
        for &slot in &ride.slots {
            let next = found.as_mut().map(Iterator::next).map_err(|reason| *reason);
            self.commit(slot, next.map(|next| next.unwrap_or((Places::none(), ride.legs))));
        }
    }

    /// Rides as far as possible before each change, which gives the fewest changes.
    fn new_segments(&self, ride: &Ride) -> Result<Vec<(Places, Legs)>, &'static str> {
        let (mut segments, mut from, end) = (Vec::new(), ride.legs.from(), ride.legs.to());
        loop {
            let up_to = |to| {
                let legs = Legs::new(from, to).expect("the stop is a later one");
                self.seats_on(ride, legs).map(|places| (places, legs))
            };
            let reason = match up_to(end) {
                Ok(last) => return Ok(segments.into_iter().chain([last]).collect()),
                Err(reason) if segments.len() + 1 == ride.slots.len() => return Err(reason),
                Err(reason) => reason,
            };
            // The result is replicated, so it must not depend on a library's order of probing.
            let (mut furthest, mut reached, mut missed) = (None, from, end);
            while reached + 1 < missed {
                let stop = reached.midpoint(missed);
                match up_to(stop) {
                    Ok(segment) => (furthest, reached) = (Some(segment), stop),
                    Err(_) => missed = stop,
                }
            }
            segments.push(furthest.ok_or(reason)?);
            from = reached;
        }
    }

    /// The seats of one of the segments, or else others.
    fn seats_on(&self, ride: &Ride, legs: Legs) -> Result<Places, &'static str> {
        let mut records = ride.slots.iter().map(|&slot| self.old.registry.record(slot));
        let kept = records.find_map(|record| self.keep(record, legs));
        kept.unwrap_or_else(|| self.reseat(ride.slots[0], legs))
    }
}

/// The legs of all segments of a split booking.
pub(crate) fn whole_ride(map: &SeatMap, segment: &Record) -> Option<Legs> {
    let mut all = map.segment_records(segment);
    Legs::new(all.next()?.legs.from(), all.last()?.legs.to()).ok()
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
    for segments in bookings.into_values() {
        let mut joined = Vec::<(Places, Legs)>::new();
        for to in segments.values().filter(|to| !to.is_joined()) {
            match joined.last_mut().filter(|(places, _)| *places == to.places) {
                Some((_, legs)) => {
                    *legs = Legs::new(legs.from(), to.legs.to()).expect("segments are in order");
                }
                None => joined.push((to.places.clone(), to.legs)),
            }
        }
        let mut joined = joined.into_iter();
        for to in segments.into_values() {
            let (places, legs) = joined.next().unwrap_or((Places::none(), to.legs));
            let moved = to.moved || (&places, legs) != (&to.places, to.legs);
            let same_seats = to.same_seats && (&places, legs) == (&to.places, to.legs);
            *to = Placement { places, legs, moved, same_seats };
        }
    }
}
