//! Finds places for a trip's holds, bookings and blocks under a new definition.
//!
//! A record keeps the seats that still exist for it, unless that splits its party or a unit. The
//! others are reseated, restricted seats and large parties first. If a booking or payment does not
//! fit, the search is repeated with bookings first, then payments, then holds and blocks.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;

use proto::ids::{Legs, SeatNo};

use super::companions::{self, Partner};
use super::occupants::Occupants;
use super::reseat_party::{NO_ROOM, NO_ZONE, Party};
use super::reseat_units::UnitSeating;
use super::together;
use crate::seat_map::model::limits::MAX_RESEAT_WORK;
use crate::seat_map::model::{
    Attributes, Class, HoldState, Layout, LayoutMatch, Open, Places, Record, Refusal,
    RejectionCode, SeatMatch, TripPolicy, gate,
};
use crate::seat_map::state::SeatMap;
use crate::seat_map::state::channels::by_zone;
use crate::seat_map::state::revisions::map_legs;

pub(super) const NO_STOP: &str = "it can no longer board or alight at its stop";
const NO_BLOCKED_SEAT: &str = "the blocked seats do not exist or are needed for bookings";

/// A record's places and legs in the new numbering.
pub(super) struct Placement {
    pub(super) places: Places,
    pub(super) legs: Legs,
    /// Whether more than the numbering has changed.
    pub(super) moved: bool,
}

impl Placement {
    /// Whether the record is a segment that its split booking no longer needs.
    pub(super) fn is_joined(&self) -> bool {
        self.places.count() == 0
    }
}

/// A record's slot, and its placement or why it has none.
pub(super) type Placed = (u32, Result<Placement, &'static str>);

/// Places every live record.
pub(super) fn place_all(
    old: &SeatMap,
    open: &Arc<Open>,
    policy: TripPolicy,
    stops: &[Option<u16>],
    layouts: LayoutMatch<'_>,
) -> Result<Vec<Placed>, Refusal> {
    let tier = |slot: &u32| match old.registry.record(*slot).state {
        HoldState::Sold => 0,
        HoldState::Paying if old.has(gate::RESEAT_BY_NEEDS) => 1,
        _ => 2,
    };
    let mut slots = old.live_slots();
    slots.sort_by_cached_key(tier);
    let partners = match old.has(gate::RESEAT_BY_NEEDS) && layouts.old != layouts.new {
        true => companions::separated(old, &slots, layouts),
        false => BTreeMap::new(),
    };
    let occupants =
        (old.has(gate::RESEAT_UNITS) && open.layout.has_units()).then(|| Occupants::of(old));
    let attempt = |tiers: &[&[u32]], occupants: Option<&Occupants<'_>>| {
        let mut planner = Planner {
            old,
            new: SeatMap::empty(Arc::clone(open), old.opened_by),
            stops,
            units: occupants.map(|old| UnitSeating::new(old, open, policy.whole_units)),
            layouts,
            partners: &partners,
            pair_seats: BTreeMap::new(),
            placed: Vec::new(),
        };
        (planner.new.policy, planner.new.settings) = (policy, old.settings);
        planner.new.set_channels(old.channel_specs());
        tiers.iter().try_for_each(|tier| planner.place(tier)).map(|()| planner.placed)
    };
    let lost = |placed: &[Placed]| {
        [0, 1, 2]
            .map(|of| placed.iter().filter(|(slot, to)| to.is_err() && tier(slot) == of).count())
    };
    let tiers: Vec<_> = slots.chunk_by(|a, b| tier(a) == tier(b)).collect();
    let best = |occupants: Option<&Occupants<'_>>| -> Result<_, Refusal> {
        let first = attempt(&[&slots], occupants)?;
        if lost(&first)[..2] == [0, 0] || tiers.len() == 1 {
            return Ok(first);
        }
        let second = attempt(&tiers, occupants)?;
        Ok(if lost(&second)[..2] < lost(&first)[..2] { second } else { first })
    };
    let placed = best(occupants.as_ref())?;
    if occupants.is_none() || lost(&placed) == [0; 3] {
        return Ok(placed);
    }
    // No record ends for the sake of a unit.
    Ok(best(None).ok().filter(|plain| lost(plain) < lost(&placed)).unwrap_or(placed))
}

pub(super) struct Planner<'a> {
    pub(super) old: &'a SeatMap,
    /// Only its rules, occupancy bits and counters are filled.
    pub(super) new: SeatMap,
    /// The new index of each old stop.
    pub(super) stops: &'a [Option<u16>],
    /// `None` if units are disregarded.
    units: Option<UnitSeating<'a>>,
    layouts: LayoutMatch<'a>,
    /// By slot.
    partners: &'a BTreeMap<u32, Partner>,
    /// Where the first record of each pair was seated, by [`Partner::order`].
    pair_seats: BTreeMap<usize, SeatNo>,
    placed: Vec<Placed>,
}

impl Planner<'_> {
    fn place(&mut self, slots: &[u32]) -> Result<(), Refusal> {
        let old = self.old;
        let (mut moving, mut rides, mut count) = (Vec::new(), Vec::new(), 0);
        for &slot in slots {
            let record = old.registry.record(slot);
            if let Some(ride) = self.interrupted_ride(record) {
                if !record.is_continuation() {
                    count += ride.searches() * record.places.seats().len();
                    rides.push(ride);
                }
                continue;
            }
            let Some(legs) = self.legs(record) else {
                self.commit(slot, Err(NO_STOP));
                continue;
            };
            match self.keep(record, legs).filter(|_| !self.partners.contains_key(&slot)) {
                Some(places) => self.commit(slot, places.map(|places| (places, legs))),
                None => moving.push((slot, record, legs)),
            }
        }
        let max = MAX_RESEAT_WORK / self.layout().seats().len().max(1);
        count += moving.iter().map(|(_, record, _)| record.places.seats().len()).sum::<usize>();
        if count > max {
            let message =
                format!("{count} places need new seats; this layout allows {max} per update");
            return Err(RejectionCode::InvalidTrip.because(message));
        }
        rides.iter().for_each(|ride| self.place_ride(ride));
        moving.sort_by_cached_key(|(slot, record, legs)| {
            let is_ordinary = record
                .places
                .seats()
                .iter()
                .all(|&seat| old.layout().restrictions(seat).is_empty());
            let pair = self.partners.get(slot).map(|pair| (pair.order, pair.accessible != *slot));
            (
                is_ordinary,
                !self.is_accompanied(*slot),
                pair,
                !self.units.as_ref().is_some_and(|units| units.had_unit(record)),
                Reverse(record.places.count()),
                legs.from(),
            )
        });
        for (slot, _, legs) in moving {
            let found = self.reseat(slot, legs);
            if let Ok(Places::Seats(seats)) = &found {
                let zone = self.layout().zone_of(seats[0]);
                together::count_search(&mut self.new, Some(zone), seats);
            }
            self.commit(slot, found.map(|places| (places, legs)));
        }
        Ok(())
    }

    fn layout(&self) -> &Layout {
        &self.new.open.layout
    }

    pub(super) fn commit(&mut self, slot: u32, found: Result<(Places, Legs), &'static str>) {
        let record = self.old.registry.record(slot);
        let placement = found.map(|(places, legs)| {
            places.seats().iter().for_each(|&seat| self.new.occupancy.mark_taken(seat, legs));
            by_zone(&self.new.open.layout, &places)
                .for_each(|(zone, count)| self.new.counters.add(zone, legs, Class::Sold, count));
            if let Some(units) = &mut self.units {
                units.assign(record, places.seats(), legs);
            }
            if let Some(partner) = self.partners.get(&slot).filter(|_| places.count() > 0) {
                let seat =
                    companions::seat_with(self.layouts.new, places.seats(), Attributes::ACCESSIBLE);
                self.pair_seats.entry(partner.order).or_insert(seat.unwrap_or(places.seats()[0]));
            }
            let moved = !self.is_same(&record.places, &places)
                || map_legs(self.stops, record.legs) != Some(legs);
            Placement { places, legs, moved }
        });
        self.placed.push((slot, placement));
    }

    /// Whether only the numbering differs. Feed readers follow seats by their exact names, and
    /// undoing the update must lead back to the old zone.
    fn is_same(&self, old: &Places, new: &Places) -> bool {
        let keeps_name = |seat: &SeatNo| {
            self.layouts.new.seat_named(&self.layouts.old.seats()[seat.index()].name).is_some()
                && !self.layouts.seats.renamed.contains_key(seat)
        };
        let is_traceable = || match old {
            Places::Seats(seats) => seats.iter().all(keeps_name),
            Places::Quantity { .. } => self.layouts.old_places(new).as_ref() == Some(old),
        };
        let by_name = LayoutMatch { seats: SeatMatch::BY_NAME, ..self.layouts };
        by_name.places(old).as_ref() == Some(new)
            && (!self.old.has(gate::RESEAT_BY_NEEDS) || is_traceable())
    }

    /// A block of the whole trip stays one. Other blocks shrink to their remaining stops. From
    /// cluster version 5 on, they include a stop that replaces the first or last one.
    fn legs(&self, record: &Record) -> Option<Legs> {
        if !record.state.is_block() {
            let (stops, legs) = (&self.new.open.stops, map_legs(self.stops, record.legs)?);
            // A party stays on board where it changes seats.
            let split = record.split().filter(|_| self.old.has(gate::RESEAT_SPLITS));
            let boards = stops[usize::from(legs.from())].boarding
                || split.is_some_and(|split| split.index > 0);
            let alights = stops[usize::from(legs.to())].alighting
                || split.is_some_and(|split| split.index + 1 < split.count);
            return (boards && alights).then_some(legs);
        }
        if record.legs == self.old.legs() {
            return Some(self.new.legs());
        }
        let ends = [(0, 0), (self.old.legs().to(), self.new.legs().to())];
        let mut remaining = (record.legs.from()..=record.legs.to()).filter_map(|stop| {
            let end = ends.iter().find(|(old, _)| *old == stop && self.old.has(gate::ROUTE_ENDS));
            self.stops[usize::from(stop)].or(end.map(|(_, new)| *new))
        });
        Legs::new(remaining.next()?, remaining.next_back()?).ok()
    }

    /// The places that a record gets without a search. `None` if it must be reseated.
    pub(super) fn keep(&self, record: &Record, legs: Legs) -> Option<Result<Places, &'static str>> {
        let new = self.layout();
        let is_free = |seat: &SeatNo| self.new.occupancy.is_free(*seat, legs);
        match (&record.places, self.layouts.places(&record.places)) {
            (_, Some(places @ Places::Quantity { zone, count })) => {
                let fits = self.new.counters.most_taken(zone, legs) + count <= new.capacity(zone);
                Some(fits.then_some(places).ok_or(NO_ROOM))
            }
            (Places::Quantity { .. }, _) => Some(Err(NO_ZONE)),
            (Places::Seats(seats), _) if record.state.is_block() => {
                let mut left: Vec<_> = seats
                    .iter()
                    .filter_map(|&seat| self.layouts.find_seat(seat))
                    .filter(is_free)
                    .collect();
                left.sort_unstable();
                left.dedup();
                Some((!left.is_empty()).then(|| Places::Seats(left.into())).ok_or(NO_BLOCKED_SEAT))
            }
            (Places::Seats(_), same) => {
                let units = self.units.as_ref().filter(|_| !self.layouts.seats.across_zones);
                same.filter(|same| self.can_sit(record, same.seats(), legs))
                    .filter(|same| units.is_none_or(|units| units.may_keep(record, same.seats())))
                    .map(Ok)
            }
        }
    }

    /// Whether the new seats are free, and keep the party together.
    fn can_sit(&self, record: &Record, seats: &[SeatNo], legs: Legs) -> bool {
        seats.iter().all(|&seat| self.new.occupancy.is_free(seat, legs))
            && neighbours(self.layout(), seats)
                >= neighbours(self.layouts.old, record.places.seats())
    }

    pub(super) fn reseat(&self, slot: u32, legs: Legs) -> Result<Places, &'static str> {
        let (record, is_accompanied) = (self.old.registry.record(slot), self.is_accompanied(slot));
        let near = self.partners.get(&slot).and_then(|partner| self.pair_seats.get(&partner.order));
        let units = self.units.as_ref();
        let found =
            Party { new: &self.new, layouts: self.layouts, units, record, legs, is_accompanied }
                .reseat(near.copied())?;
        // A party that has found no unit need not exchange its open seats for others.
        let is_open = |places: &Places| {
            places.seats().iter().all(|&seat| self.layout().unit_of(seat).is_none())
        };
        let may_stay = units.is_some() && !self.partners.contains_key(&slot) && is_open(&found);
        let same = may_stay.then(|| self.layouts.places(&record.places)).flatten();
        Ok(same
            .filter(|same| is_open(same) && self.can_sit(record, same.seats(), legs))
            .unwrap_or(found))
    }

    fn is_accompanied(&self, slot: u32) -> bool {
        let seats = self.old.registry.record(slot).places.seats();
        let has = |kind| companions::seat_with(self.layouts.old, seats, kind).is_some();
        self.partners.contains_key(&slot)
            || self.old.has(gate::RESEAT_BY_NEEDS)
                && has(Attributes::ACCESSIBLE)
                && has(Attributes::COMPANION)
    }
}

/// The number of pairs of adjacent seats.
fn neighbours(layout: &Layout, seats: &[SeatNo]) -> usize {
    let right_of = |&seat| {
        let at = layout.place(seat)?;
        *layout.rows()[at.row as usize].get(at.place as usize + 1)?
    };
    seats.iter().filter_map(right_of).filter(|seat| seats.binary_search(seat).is_ok()).count()
}
