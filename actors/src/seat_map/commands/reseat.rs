//! Finds places for a trip's holds, bookings and blocks under a new definition.
//!
//! A record keeps seats of the same name, zone and restrictions, unless that splits its party. The
//! others are reseated, restricted seats and large parties first. If a booking does not fit, the
//! search is repeated with bookings ahead of all holds and blocks.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;

use proto::ids::{BuyerId, Legs, SeatNo, Timestamp, ZoneNo};

use super::channel::Access;
use super::choose::{self, Search};
use super::together;
use crate::seat_map::model::limits::MAX_RESEAT_WORK;
use crate::seat_map::model::{
    Adjacent, Attributes, Class, HoldBest, HoldState, Layout, Open, Places, Record, Refusal,
    RejectionCode, SeatList, Span,
};
use crate::seat_map::state::SeatMap;
use crate::seat_map::state::channels::by_zone;
use crate::seat_map::state::revisions::map_legs;

const NO_STOP: &str = "it can no longer board or alight at its stop";
const NO_ZONE: &str = "the layout does not have its zone";
const NO_ROOM: &str = "its zone has too few free places";
const NO_SEAT_OF_KIND: &str = "its zone has too few accessible, companion or women-only seats";
const NO_BLOCKED_SEAT: &str = "the blocked seats do not exist or are needed for bookings";

/// A record's places and legs in the new numbering.
pub(super) struct Placement {
    pub(super) places: Places,
    pub(super) legs: Legs,
    /// Whether more than the numbering has changed.
    pub(super) moved: bool,
}

type Placed = (u32, Result<Placement, &'static str>);

/// Places every live record. `stops` has the new index of each old stop.
pub(super) fn place_all(
    old: &SeatMap,
    open: &Arc<Open>,
    stops: &[Option<u16>],
) -> Result<Vec<Placed>, Refusal> {
    let is_booking = |slot: &u32| old.registry.record(*slot).state == HoldState::Sold;
    let (bookings, others): (Vec<_>, Vec<_>) = old.live_slots().into_iter().partition(is_booking);
    let attempt = |tiers: &[&[u32]]| {
        let mut planner = Planner {
            old,
            new: SeatMap::empty(Arc::clone(open), old.opened_by),
            stops,
            placed: Vec::new(),
        };
        planner.new.set_channels(old.channel_specs());
        tiers.iter().try_for_each(|tier| planner.place(tier)).map(|()| planner.placed)
    };
    let lost = |placed: &[Placed]| {
        placed.iter().filter(|(slot, to)| to.is_err() && is_booking(slot)).count()
    };
    let first = attempt(&[&[&bookings[..], &others].concat()])?;
    if lost(&first) == 0 || others.is_empty() {
        return Ok(first);
    }
    let second = attempt(&[&bookings, &others])?;
    Ok(if lost(&second) < lost(&first) { second } else { first })
}

struct Planner<'a> {
    old: &'a SeatMap,
    /// Only its occupancy and counters are filled.
    new: SeatMap,
    stops: &'a [Option<u16>],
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
            match self.keep(record, legs) {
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
        moving.sort_by_cached_key(|(_, record, legs)| {
            let is_ordinary = record
                .places
                .seats()
                .iter()
                .all(|&seat| restrictions(&old.open.layout, seat).is_empty());
            (is_ordinary, Reverse(record.places.count()), legs.from())
        });
        for (slot, record, legs) in moving {
            self.commit(slot, self.reseat(record, legs).map(|places| (places, legs)));
        }
        Ok(())
    }

    fn layout(&self) -> &Layout {
        &self.new.open.layout
    }

    fn commit(&mut self, slot: u32, found: Result<(Places, Legs), &'static str>) {
        let record = self.old.registry.record(slot);
        let placement = found.map(|(places, legs)| {
            places.seats().iter().for_each(|&seat| self.new.occupancy.take(seat, legs, slot));
            by_zone(&self.new.open.layout, &places)
                .for_each(|(zone, count)| self.new.counters.add(zone, legs, Class::Sold, count));
            let same = self.layout().same_places(&self.old.open.layout, &record.places);
            let moved =
                same.as_ref() != Some(&places) || map_legs(self.stops, record.legs) != Some(legs);
            Placement { places, legs, moved }
        });
        self.placed.push((slot, placement));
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
        match (&record.places, new.same_places(old, &record.places)) {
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

    /// Seats each kind of seat of the party in turn, near the first.
    fn reseat(&self, record: &Record, legs: Legs) -> Result<Places, &'static str> {
        let old = &self.old.open.layout;
        let mut groups = BTreeMap::new();
        for &seat in record.places.seats() {
            let (spec, required) = (&old.seats()[seat.index()], restrictions(old, seat));
            let zone = self.layout().same_zone(old, spec.zone).ok_or(NO_ZONE)?;
            let group =
                groups.entry((required.is_empty(), required.bits(), zone)).or_insert_with(|| {
                    HoldBest {
                        buyer: BuyerId::default(),
                        quantity: 0,
                        zone: None,
                        required,
                        wanted: spec.attributes,
                        avoided: Attributes::NONE,
                        adjacent: Adjacent::Preferred,
                        legs: Span::Legs(legs),
                        ttl_ms: 0,
                    }
                });
            group.quantity += 1;
            group.wanted = group.wanted.shared_with(spec.attributes);
        }
        let (mut places, mut first) = (Places::none(), None);
        for ((is_ordinary, _, zone), group) in groups {
            let seats = self.search(record, &group, zone, first).ok_or(if is_ordinary {
                NO_ROOM
            } else {
                NO_SEAT_OF_KIND
            })?;
            first.get_or_insert(seats[0]);
            places = places.with(&Places::Seats(seats));
        }
        Ok(places)
    }

    /// Takes seats of another channel only as a last resort. Release times are ignored, so that a
    /// preview stays valid.
    fn search(
        &self,
        record: &Record,
        group: &HoldBest,
        zone: ZoneNo,
        near: Option<SeatNo>,
    ) -> Option<SeatList> {
        let access = Access::of(&self.new, Timestamp::default(), record);
        let filters: [&dyn Fn(SeatNo) -> bool; 2] = [&|seat| access.allows(seat), &|_| true];
        filters.into_iter().find_map(|allowed| {
            let search = Search::new(&self.new, group, zone, allowed);
            match near {
                Some(seat) => together::near(&search, seat),
                None => choose::side_by_side(&search)
                    .ok()
                    .map(|(_, seats)| seats)
                    .or_else(|| Some(together::closest(&search, 1)?.1)),
            }
        })
    }
}

fn restrictions(layout: &Layout, seat: SeatNo) -> Attributes {
    layout.seats()[seat.index()].attributes.shared_with(Attributes::KEPT)
}

/// The number of pairs of adjacent seats.
fn neighbours(layout: &Layout, seats: &[SeatNo]) -> usize {
    let right_of = |&seat| {
        let at = layout.place(seat)?;
        *layout.rows()[at.row as usize].get(at.place as usize + 1)?
    };
    seats.iter().filter_map(right_of).filter(|seat| seats.binary_search(seat).is_ok()).count()
}
