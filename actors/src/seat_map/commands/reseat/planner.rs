//! Finds places for a trip's holds, bookings and blocks under a new definition.
//!
//! A record keeps the seats that still exist for it, unless that splits its party or a unit. The
//! others are reseated, restricted seats and large parties first. If a booking or payment does not
//! fit, the search is repeated with bookings first, then payments, then holds and blocks.
//! In an edited hall a party may be split; see `remaining.rs`.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;

use proto::ids::{Legs, SeatNo};

use super::companions;
use super::companions::Partner;
use super::occupants::Occupants;
use super::party::Party;
use super::placement::{Placed, Placement};
use super::units::UnitSeating;
use crate::seat_map::commands::selection::together;
use crate::seat_map::model::limits::MAX_RESEAT_WORK;
use crate::seat_map::model::stored_wording::{NO_BLOCKED_SEAT, NO_ROOM, NO_STOP, NO_ZONE};
use crate::seat_map::model::{
    Attributes, Channel, Class, HoldState, Layout, LayoutMatch, Open, Places, Record, Refusal,
    SeatMatch, TripPolicy, gate, stored_wording,
};
use crate::seat_map::state::SeatMap;
use crate::seat_map::state::channels::by_zone;
use crate::seat_map::state::revisions::map_legs;

/// Places every live record.
pub(crate) fn place_all(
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
        planner.new.set_channels(renamed_channels(old, layouts));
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

pub(super) struct Planner<'a> {
    pub(super) old: &'a SeatMap,
    /// Only its rules, occupancy bits and counters are filled.
    pub(super) new: SeatMap,
    /// The new index of each old stop.
    pub(super) stops: &'a [Option<u16>],
    /// `None` if units are disregarded.
    units: Option<UnitSeating<'a>>,
    pub(super) layouts: LayoutMatch<'a>,
    /// By slot.
    pub(super) partners: &'a BTreeMap<u32, Partner>,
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
            if let Some(places) = self.keep(record, legs).filter(|_| !self.moves_as_pair(slot)) {
                self.commit(slot, places.map(|places| (places, legs)));
                continue;
            }
            let keeps_each_seat = self.layouts.seats.keeps_each_seat;
            let remaining = keeps_each_seat.then(|| self.reserve_remaining(slot, legs)).flatten();
            count += remaining.as_ref().map_or(record.places.seats().len(), |it| it.gone.len());
            moving.push((slot, record, legs, remaining));
        }
        let max = MAX_RESEAT_WORK / self.layout().seats().len().max(1);
        if count > max {
            return Err(stored_wording::too_many_moves(count, max));
        }
        rides.iter().for_each(|ride| self.place_ride(ride));
        moving.sort_by_cached_key(|(slot, record, legs, _)| {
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
        for (slot, _, legs, remaining) in moving {
            let found = match remaining {
                Some(remaining) => self.complete(slot, legs, &remaining),
                None => self.reseat(slot, legs),
            };
            if let Ok(Places::Seats(seats)) = &found {
                let zone = self.layout().zone_of(seats[0]);
                together::count_search(&mut self.new, Some(zone), seats);
            }
            self.commit(slot, found.map(|places| (places, legs)));
        }
        Ok(())
    }

    /// Whether the record must be reseated together with its partner.
    fn moves_as_pair(&self, slot: u32) -> bool {
        self.partners.contains_key(&slot)
            && (!self.layouts.seats.keeps_each_seat || self.follows_accessible_seat(slot))
    }

    fn layout(&self) -> &Layout {
        &self.new.open.layout
    }

    pub(super) fn commit(&mut self, slot: u32, found: Result<(Places, Legs), &'static str>) {
        let record = self.old.registry.record(slot);
        let placement = found.map(|(places, legs)| {
            self.occupy(record, &places, legs);
            if let Some(partner) = self.partners.get(&slot).filter(|_| places.count() > 0) {
                let seat =
                    companions::seat_with(self.layouts.new, places.seats(), Attributes::ACCESSIBLE);
                self.pair_seats.entry(partner.order).or_insert(seat.unwrap_or(places.seats()[0]));
            }
            let same_ride = map_legs(self.stops, record.legs) == Some(legs);
            let moved = !self.is_same(&record.places, &places) || !same_ride;
            let same_seats = same_ride && (!moved || self.are_same_seats(&record.places, &places));
            Placement { places, legs, moved, same_seats }
        });
        self.placed.push((slot, placement));
    }

    pub(super) fn occupy(&mut self, record: &Record, places: &Places, legs: Legs) {
        places.seats().iter().for_each(|&seat| self.new.occupancy.mark_taken(seat, legs));
        by_zone(&self.new.open.layout, places)
            .for_each(|(zone, count)| self.new.counters.add(zone, legs, Class::Sold, count));
        if let Some(units) = &mut self.units {
            units.assign(record, places.seats(), legs);
        }
    }

    /// Reverses [`Planner::occupy`].
    pub(super) fn vacate(&mut self, record: &Record, places: &Places, legs: Legs) {
        places.seats().iter().for_each(|&seat| self.new.occupancy.mark_free(seat, legs));
        by_zone(&self.new.open.layout, places)
            .for_each(|(zone, count)| self.new.counters.subtract(zone, legs, Class::Sold, count));
        if let Some(units) = &mut self.units {
            units.withdraw(record, places.seats(), legs);
        }
    }

    fn are_same_seats(&self, old: &Places, new: &Places) -> bool {
        let (old, new) = (old.seats(), new.seats());
        let is_kept = |&seat: &SeatNo| {
            self.layouts.find_seat(seat).is_some_and(|same| new.binary_search(&same).is_ok())
        };
        !old.is_empty() && old.iter().all(is_kept)
    }

    /// Whether only the numbering differs.
    fn is_same(&self, old: &Places, new: &Places) -> bool {
        let by_name = LayoutMatch { seats: SeatMatch::BY_NAME, ..self.layouts };
        by_name.places(old).as_ref() == Some(new)
            && (!self.old.has(gate::RESEAT_BY_NEEDS) || self.layouts.is_traceable(old, new))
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
                let SeatMatch { across_zones, keeps_each_seat, .. } = self.layouts.seats;
                let units = self.units.as_ref().filter(|_| !across_zones && !keeps_each_seat);
                same.filter(|same| self.can_sit(record, same.seats(), legs))
                    .filter(|same| units.is_none_or(|units| units.may_keep(record, same.seats())))
                    .map(Ok)
            }
        }
    }

    /// Whether the new seats are free, and keep the party together where that is required.
    fn can_sit(&self, record: &Record, seats: &[SeatNo], legs: Legs) -> bool {
        seats.iter().all(|&seat| self.new.occupancy.is_free(seat, legs))
            && (self.layouts.seats.keeps_each_seat
                || neighbours(self.layout(), seats)
                    >= neighbours(self.layouts.old, record.places.seats()))
    }

    pub(super) fn reseat(&self, slot: u32, legs: Legs) -> Result<Places, &'static str> {
        let party @ Party { record, units, .. } = self.party(slot, legs);
        let found = party.reseat(self.partner_seat(slot))?;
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

    pub(super) fn is_accompanied(&self, slot: u32) -> bool {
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
