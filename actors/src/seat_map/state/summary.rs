//! A copy of the state that has its counts, limits and times, but none of its records.

use std::sync::{Arc, LazyLock};

use proto::ids::{Legs, SeatNo, ZoneNo};

use super::map::SeatMap;
use super::occupancy::Occupancy;
use crate::seat_map::model::{Class, HoldState, Open, Stop, TripDetails};

/// The details of every copy.
static NO_DETAILS: LazyLock<Arc<TripDetails>> = LazyLock::new(Arc::default);

impl SeatMap {
    /// A state that gives the same counts and searches for an anonymous party. Its stops have no
    /// names, and no command may be applied to it.
    pub(in crate::seat_map) fn without_records(&self) -> Self {
        let stops = self.open.stops.iter().enumerate().map(|(index, stop)| Stop {
            name: Box::default(),
            arrives_at: None,
            departs_at: self.route().leaving_time(index),
            boarding: stop.boarding,
            alighting: stop.alighting,
        });
        let open = Open {
            title: Box::default(),
            stops: stops.collect(),
            layout: Arc::clone(&self.open.layout),
            rules: self.open.rules.clone(),
        };
        Self {
            clock: self.clock,
            position: self.position,
            version: self.version,
            frozen: self.frozen,
            closed: self.closed,
            cancelled: self.cancelled,
            settings: self.settings,
            policy: self.policy,
            terms: self.terms.clone(),
            channels: self.channels.clone(),
            classes: self.classes.clone(),
            occupancy: self.occupancy.without_owners(self.blocked_seats().as_ref()),
            counters: self.counters.clone(),
            trip_details: Arc::clone(&NO_DETAILS),
            ..Self::empty(Arc::new(open), self.opened_by)
        }
    }

    /// The seats and legs of all blocks; `None` if nothing is blocked.
    fn blocked_seats(&self) -> Option<Occupancy> {
        let mut zones = (0..).map(ZoneNo::new).take(self.layout().zones().len());
        if !zones.any(|zone| self.has_blocks(zone, self.terms.whole())) {
            return None;
        }
        let mut blocked = Occupancy::new(self.layout().seats().len(), self.terms.leg_count);
        for (_, record) in self.registry.seated_records() {
            if record.state == HoldState::Blocked {
                record
                    .places
                    .seats()
                    .iter()
                    .for_each(|&seat| blocked.mark_taken(seat, record.legs));
            }
        }
        Some(blocked)
    }

    fn has_blocks(&self, zone: ZoneNo, legs: Legs) -> bool {
        let blocked = self.counters.starting_at(zone, legs.from(), Class::Blocked);
        blocked[..legs.count().into()].iter().any(|&count| count > 0)
    }

    /// For each owner of the seat on the legs, whether it is a block.
    fn owners_are_blocks(&self, seat: SeatNo, legs: Legs) -> impl Iterator<Item = bool> {
        let claims = self.occupancy.claims_on(seat).filter(move |claim| claim.legs.overlaps(legs));
        claims.map(|claim| self.registry.record(claim.owner).state == HoldState::Blocked)
    }

    /// Whether a hold or booking has the seat on any of the legs.
    pub(in crate::seat_map) fn has_party(&self, seat: SeatNo, legs: Legs) -> bool {
        match self.occupancy.packed() {
            Some(packed) => packed.has_party(seat.index(), legs),
            None => self.owners_are_blocks(seat, legs).any(|is_block| !is_block),
        }
    }

    /// The seats of the zone that are blocked on any of the legs. For general admission, the
    /// blocked places of the first of the fullest legs.
    pub(in crate::seat_map) fn count_blocked(&self, zone: ZoneNo, legs: Legs) -> u32 {
        if !self.has_blocks(zone, legs) {
            return 0;
        }
        if !self.layout().is_numbered(zone) {
            let counts = (legs.from()..legs.to()).map(|leg| self.view().zone(zone, leg));
            return counts.min_by_key(|counts| counts.free()).map_or(0, |counts| counts.blocked);
        }
        let has_block = |&seat: &SeatNo| match self.occupancy.packed() {
            Some(packed) => packed.has_block(seat.index(), legs),
            None => self.owners_are_blocks(seat, legs).any(|is_block| is_block),
        };
        let seats = self.layout().runs_of(zone).iter().cloned().flatten().map(SeatNo::new);
        seats.filter(has_block).count() as u32
    }
}
