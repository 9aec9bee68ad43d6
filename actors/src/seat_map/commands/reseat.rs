//! Finds places for a trip's holds, bookings and blocks under a new definition.
//!
//! A record keeps seats of the same name, zone and restrictions, unless that splits its party. The
//! others are reseated, restricted seats and large parties first. If a booking or payment does not
//! fit, the search is repeated with bookings first, then payments, then holds and blocks.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;

use proto::ids::{Legs, SeatNo};

use super::companions::{self, Partner};
use super::reseat_party::{NO_ROOM, NO_ZONE, Party};
use super::together;
use crate::seat_map::model::limits::MAX_RESEAT_WORK;
use crate::seat_map::model::{
    Attributes, Class, HoldState, Layout, LayoutMatch, Open, Places, Record, Refusal,
    RejectionCode, Replaced, TripPolicy,
};
use crate::seat_map::state::SeatMap;
use crate::seat_map::state::channels::by_zone;
use crate::seat_map::state::revisions::map_legs;

const NO_STOP: &str = "it can no longer board or alight at its stop";
const NO_BLOCKED_SEAT: &str = "the blocked seats do not exist or are needed for bookings";

/// A record's places and legs in the new numbering.
pub(super) struct Placement {
    pub(super) places: Places,
    pub(super) legs: Legs,
    /// Whether more than the numbering has changed.
    pub(super) moved: bool,
}

/// A record's slot, and its placement or why it has none.
pub(super) type Placed = (u32, Result<Placement, &'static str>);

/// Places every live record.
pub(super) fn place_all(
    old: &SeatMap,
    open: &Arc<Open>,
    policy: TripPolicy,
    replaced: &Replaced,
) -> Result<Vec<Placed>, Refusal> {
    let tier = |slot: &u32| match old.registry.record(*slot).state {
        HoldState::Sold => 0,
        HoldState::Paying if old.is_v4() => 1,
        _ => 2,
    };
    let (mut slots, layouts) = (old.live_slots(), replaced.layouts(open));
    slots.sort_by_cached_key(tier);
    let partners = match old.is_v4() && layouts.old != layouts.new {
        true => companions::separated(old, &slots, layouts),
        false => BTreeMap::new(),
    };
    let attempt = |tiers: &[&[u32]]| {
        let mut planner = Planner {
            old,
            new: SeatMap::empty(Arc::clone(open), old.opened_by),
            stops: &replaced.stops,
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
        [0, 1].map(|of| placed.iter().filter(|(slot, to)| to.is_err() && tier(slot) == of).count())
    };
    let first = attempt(&[&slots])?;
    let tiers: Vec<_> = slots.chunk_by(|a, b| tier(a) == tier(b)).collect();
    if lost(&first) == [0, 0] || tiers.len() == 1 {
        return Ok(first);
    }
    let second = attempt(&tiers)?;
    Ok(if lost(&second) < lost(&first) { second } else { first })
}

struct Planner<'a> {
    old: &'a SeatMap,
    /// Only its rules, occupancy bits and counters are filled.
    new: SeatMap,
    /// The new index of each old stop.
    stops: &'a [Option<u16>],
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
        let mut moving = Vec::new();
        for &slot in slots {
            let record = old.registry.record(slot);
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
        let count: usize = moving.iter().map(|(_, record, _)| record.places.seats().len()).sum();
        if count > max {
            let message =
                format!("{count} places need new seats; this layout allows {max} per update");
            return Err(RejectionCode::InvalidTrip.because(message));
        }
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

    fn commit(&mut self, slot: u32, found: Result<(Places, Legs), &'static str>) {
        let record = self.old.registry.record(slot);
        let placement = found.map(|(places, legs)| {
            places.seats().iter().for_each(|&seat| self.new.occupancy.mark_taken(seat, legs));
            by_zone(&self.new.open.layout, &places)
                .for_each(|(zone, count)| self.new.counters.add(zone, legs, Class::Sold, count));
            if let Some(partner) = self.partners.get(&slot) {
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
        };
        let is_traceable = || match old {
            Places::Seats(seats) => seats.iter().all(keeps_name),
            Places::Quantity { .. } => self.layouts.old_places(new).as_ref() == Some(old),
        };
        self.layouts.places(old).as_ref() == Some(new) && (!self.old.is_v4() || is_traceable())
    }

    /// A block of the whole trip stays one. Other blocks shrink to their remaining stops.
    fn legs(&self, record: &Record) -> Option<Legs> {
        if !record.state.is_block() {
            let (stops, legs) = (&self.new.open.stops, map_legs(self.stops, record.legs)?);
            return (stops[usize::from(legs.from())].boarding
                && stops[usize::from(legs.to())].alighting)
                .then_some(legs);
        }
        if record.legs == self.old.legs() {
            return Some(self.new.legs());
        }
        let mut remaining =
            self.stops[record.legs.from().into()..=record.legs.to().into()].iter().flatten();
        Legs::new(*remaining.next()?, *remaining.next_back()?).ok()
    }

    /// The places that a record gets without a search. `None` if it must be reseated.
    fn keep(&self, record: &Record, legs: Legs) -> Option<Result<Places, &'static str>> {
        let (old, new) = (&self.old.open.layout, self.layout());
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
                    .filter_map(|seat| new.find_seat(&old.seats()[seat.index()].name))
                    .filter(is_free)
                    .collect();
                left.sort_unstable();
                left.dedup();
                Some((!left.is_empty()).then(|| Places::Seats(left.into())).ok_or(NO_BLOCKED_SEAT))
            }
            (Places::Seats(seats), same) => same
                .filter(|same| {
                    same.seats().iter().all(is_free)
                        && neighbours(new, same.seats()) >= neighbours(old, seats)
                })
                .map(Ok),
        }
    }

    fn reseat(&self, slot: u32, legs: Legs) -> Result<Places, &'static str> {
        let (record, is_accompanied) = (self.old.registry.record(slot), self.is_accompanied(slot));
        let near = self.partners.get(&slot).and_then(|partner| self.pair_seats.get(&partner.order));
        Party { new: &self.new, layouts: self.layouts, record, legs, is_accompanied }
            .reseat(near.copied())
    }

    fn is_accompanied(&self, slot: u32) -> bool {
        let seats = self.old.registry.record(slot).places.seats();
        let has = |kind| companions::seat_with(self.layouts.old, seats, kind).is_some();
        self.partners.contains_key(&slot)
            || self.old.is_v4() && has(Attributes::ACCESSIBLE) && has(Attributes::COMPANION)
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
