//! Finds places for some members of a displaced party, from one leg on.
//!
//! The first of these that succeeds is taken:
//!
//! 1. A seat that the party has or had, if it is free on all the legs.
//! 2. Seats for all the members on all the legs, close to each other and to the rest of the party.
//! 3. The seat that stays free the longest.
//!
//! Steps 2 and 3 visit the whole zone. Once a run has used up [`MAX_SEARCH_WORK`], they take the
//! first seat that is free instead. Finding those visits each seat once per leg and kind of request.

use std::collections::BTreeMap;

use proto::ids::{BuyerId, Legs, SeatNo, Timestamp, ZoneNo};

use super::stretches::{between, one_leg};
use crate::seat_map::commands::fares::channel::Access;
use crate::seat_map::commands::selection::choose::Search;
use crate::seat_map::commands::selection::{choose, together};
use crate::seat_map::model::limits::MAX_SEARCH_WORK;
use crate::seat_map::model::{Adjacent, Attributes, HoldBest, Places, SeatList, Seating, Span};
use crate::seat_map::state::SeatMap;
use crate::seat_map::state::steps::step;

/// Whose places a search may take.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Pool {
    /// Those of the channel with this index.
    Channel(usize),
    General,
    /// Also those of other sellers' channels.
    All,
}

/// The kind of place that is wanted.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Kind {
    pub(super) zone: ZoneNo,
    pub(super) required: Attributes,
    /// The restrictions that a seat may have. They include the required ones.
    pub(super) tolerated: Attributes,
    pub(super) pool: Pool,
}

/// Members of a party who lack a place on consecutive legs.
pub(super) struct Request<'a> {
    pub(super) kind: Kind,
    pub(super) legs: Legs,
    /// How many lack one on each of the legs.
    pub(super) count: u32,
    /// The seats that the party has on any leg, or had last.
    pub(super) own_seats: &'a [SeatNo],
    /// A seat that another member has on the first of the legs.
    pub(super) near: Option<SeatNo>,
    /// Whether places on only some of the legs are of use.
    pub(super) allows_part: bool,
}

/// What the searches of one run have learned. It is valid while no place is freed.
#[derive(Default)]
pub(super) struct Finder {
    /// For a kind and a leg: no seat with a lower number is free.
    first_free: BTreeMap<(Kind, u16), u32>,
    work: u32,
}

/// The free places of one kind.
#[derive(Clone, Copy)]
struct Supply<'a> {
    map: &'a SeatMap,
    kind: Kind,
    /// `None` for [`Pool::All`].
    access: Option<Access<'a>>,
}

impl Finder {
    /// Call this after places were freed.
    pub(super) fn forget(&mut self) {
        self.first_free.clear();
    }

    /// Whether a place of the kind is free on any of the legs.
    pub(super) fn has_any(&mut self, map: &SeatMap, at: Timestamp, kind: Kind, legs: Legs) -> bool {
        let supply = Supply::new(map, at, kind);
        let is_standing = !map.layout().is_numbered(kind.zone);
        (legs.from()..legs.to()).any(|leg| {
            supply.count(one_leg(leg)) > 0
                && (is_standing || self.first_free(supply, leg).is_some())
        })
    }

    /// Places from the first of the legs on; `None` if that leg has none.
    pub(super) fn find(
        &mut self,
        map: &SeatMap,
        at: Timestamp,
        request: &Request<'_>,
    ) -> Option<Seating> {
        let &Request { kind, legs, count, .. } = request;
        let supply = Supply::new(map, at, kind);
        // No seat helps beyond the first leg on which the pool is used up.
        let used_up = (legs.from()..legs.to()).find(|&leg| supply.count(one_leg(leg)) == 0);
        let possible = between(legs.from(), used_up.unwrap_or(legs.to()))?;
        let found = if map.layout().is_numbered(kind.zone) {
            self.find_seats(supply, request, possible)?
        } else {
            let count = count.min(supply.count(possible));
            Seating { places: Places::Quantity { zone: kind.zone, count }, legs: possible }
        };
        (request.allows_part || found.legs == legs).then_some(found)
    }

    fn find_seats(
        &mut self,
        supply: Supply<'_>,
        request: &Request<'_>,
        legs: Legs,
    ) -> Option<Seating> {
        let seating =
            |seats: &[SeatNo], legs| Seating { places: Places::Seats(seats.into()), legs };
        let first = self.first_free(supply, legs.from())?;
        if let Some(&own) = request.own_seats.iter().find(|&&seat| supply.has(seat, legs)) {
            return Some(seating(&[own], legs));
        }
        if let Some(seats) = self.together(supply, request, legs) {
            return Some(seating(&seats, legs));
        }
        let searched = if self.spend(supply) { usize::MAX } else { 1 };
        let others = supply.seats_from(first.get()).take(searched);
        let mut longest = None;
        let mut reached = legs.from();
        // Its own seats come first, so that it changes seats only to ride further.
        for seat in request.own_seats.iter().copied().chain(others) {
            step();
            while let Some(further) = between(legs.from(), reached + 1)
                && reached < legs.to()
                && supply.has(seat, further)
            {
                longest = Some((seat, further));
                reached += 1;
            }
        }
        longest.map(|(seat, legs)| seating(&[seat], legs))
    }

    /// Seats for all the members on all the legs.
    fn together(
        &mut self,
        supply: Supply<'_>,
        request: &Request<'_>,
        legs: Legs,
    ) -> Option<SeatList> {
        let Request { kind, count, near, .. } = *request;
        if supply.count(legs) < count || !self.spend(supply) {
            return None;
        }
        let best = HoldBest {
            buyer: BuyerId::default(),
            quantity: count,
            zone: None,
            required: kind.required,
            wanted: kind.tolerated,
            avoided: Attributes::NONE,
            adjacent: Adjacent::Preferred,
            legs: Span::Legs(legs),
            ttl_ms: 0,
        };
        let allowed = |seat| supply.allows(seat);
        let search = Search::new(supply.map, &best, kind.zone, &allowed);
        if let Some(seat) = near {
            return together::near(&search, seat);
        }
        match choose::side_by_side(&search) {
            Ok((_, seats)) => Some(seats),
            // Comparing all groups of seats would take a third of a vehicle swap, and a full train
            // has little choice.
            Err(miss) if miss.available >= count => {
                let run = search.runs().find(|run| run.len == miss.longest as usize)?;
                together::near(&search, search.seats_of(&run).next()?)
            }
            Err(_) => None,
        }
    }

    fn first_free(&mut self, supply: Supply<'_>, leg: u16) -> Option<SeatNo> {
        let start = self.first_free.entry((supply.kind, leg)).or_default();
        let found = supply
            .seats_from(*start)
            .inspect(|_| step())
            .find(|&seat| supply.has(seat, one_leg(leg)));
        *start = found.map_or(u32::MAX, SeatNo::get);
        found
    }

    /// Counts a search of the zone. False if the run has used up its work.
    fn spend(&mut self, supply: Supply<'_>) -> bool {
        let is_allowed = self.work < MAX_SEARCH_WORK;
        let seats = supply.map.layout().capacity(supply.kind.zone);
        self.work = self.work.saturating_add(seats);
        is_allowed
    }
}

impl<'a> Supply<'a> {
    fn new(map: &'a SeatMap, at: Timestamp, kind: Kind) -> Self {
        let access = match kind.pool {
            Pool::Channel(index) => {
                Some(Access::or_general(map, at, &map.channels[index].spec.name))
            }
            Pool::General => Some(Access::or_general(map, at, "")),
            Pool::All => None,
        };
        Self { map, kind, access }
    }

    /// How many places of the zone the pool has left on each of the legs, of any kind.
    fn count(self, legs: Legs) -> u32 {
        let zone = self.kind.zone;
        match self.access {
            Some(access) if !self.map.channels.is_empty() => access.available(zone, legs),
            _ => self.map.layout().capacity(zone) - self.map.counters.most_taken(zone, legs),
        }
    }

    fn allows(self, seat: SeatNo) -> bool {
        self.access.is_none_or(|access| access.allows(seat))
    }

    /// Whether the seat is of the kind, and free on the legs.
    fn has(self, seat: SeatNo, legs: Legs) -> bool {
        if !self.map.occupancy.is_free(seat, legs) {
            return false;
        }
        let layout = self.map.layout();
        let restrictions = layout.restrictions(seat);
        layout.zone_of(seat) == self.kind.zone
            && restrictions.contains(self.kind.required)
            && self.kind.tolerated.contains(restrictions)
            && self.allows(seat)
    }

    /// The seats of the zone from this number on.
    fn seats_from(self, start: u32) -> impl Iterator<Item = SeatNo> {
        let runs = self.map.layout().runs_of(self.kind.zone).iter();
        runs.flat_map(move |run| run.start.max(start)..run.end).map(SeatNo::new)
    }
}
