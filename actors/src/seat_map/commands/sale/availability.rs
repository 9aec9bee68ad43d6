//! What one seller can hold under channels, fare classes, entitlements and whole units together.
//!
//! The other rules depend on the buyer or on the rest of the choice, so they are not counted.

use proto::ids::{Legs, SeatNo, Timestamp, ZoneNo};
use smallvec::SmallVec;

use super::grant;
use crate::seat_map::commands::fares::channel::Access;
use crate::seat_map::commands::fares::class_limits::Fares;
use crate::seat_map::commands::selection::{Selection, entitlement};
use crate::seat_map::model::{Attributes, FareClass, HoldOptions, OptionsRef, Refusal};
use crate::seat_map::state::SeatMap;
use crate::seat_map::state::classes::ByClass;

/// The places that one seller can hold on some legs.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Availability {
    /// The seats that it cannot hold even if their zone has places, in the form of
    /// `Conditions::unavailable`.
    pub unavailable: Vec<u8>,
    /// For each zone, the most places that it can hold.
    pub by_zone: Vec<u32>,
    /// Whether the sale has closed for good. The other fields do not depend on it.
    pub is_closed: bool,
}

/// A fare class and its counts over some legs.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct ClassStatus<'a> {
    /// Its definition.
    pub class: &'a FareClass,
    /// The places that it has held or booked on the fullest leg.
    pub used: u32,
    /// The places that the seller can hold in it; 0 if it is closed or outside its window.
    pub available: u32,
}

impl SeatMap {
    /// The availability at `at` for holds with these options. Refuses legs, a channel or a class
    /// that such a hold could not name.
    pub fn availability(
        &self,
        at: Timestamp,
        legs: Legs,
        options: &HoldOptions,
    ) -> Result<Availability, Refusal> {
        grant::check_legs(self, legs)?;
        let options = &options.borrowed();
        let seller = Seller::new(self, at, legs, options)?;
        let fares = Fares::of(self, at, options, legs)?;
        let layout = self.layout();
        let mut unavailable = vec![u8::MAX; layout.seats().len().div_ceil(8)];
        if let Some(last) = unavailable.last_mut() {
            *last >>= layout.seats().len().next_multiple_of(8) - layout.seats().len();
        }
        let count = |zone| {
            let limit = fares.as_ref().map_or(u32::MAX, |fares| fares.limit_in(zone));
            let mut offer =
                |seat: SeatNo| unavailable[seat.index() / 8] &= !(1 << (seat.index() % 8));
            seller.scan(zone, limit, &mut offer).count(limit)
        };
        let by_zone = zones(self).map(count).collect();
        Ok(Availability {
            unavailable,
            by_zone,
            is_closed: grant::is_closed(self, at, legs, options),
        })
    }

    /// The availability on all legs for a channel, or for general sale if the name is empty.
    pub fn whole_trip_availability(
        &self,
        at: Timestamp,
        channel: &str,
    ) -> Result<Availability, Refusal> {
        let options = HoldOptions { channel: channel.into(), ..HoldOptions::default() };
        self.availability(at, self.legs(), &options)
    }

    /// The fare classes at `at` for general sale without entitlements, ordered by zone and then
    /// cheapest first. `legs` must exist.
    pub fn fare_classes(&self, at: Timestamp, legs: Legs) -> Vec<ClassStatus<'_>> {
        self.fare_classes_for(at, legs, &HoldOptions::default())
            .expect("general sale always exists")
    }

    /// Like [`SeatMap::fare_classes`], for the channel and entitlements of the options.
    pub fn fare_classes_for(
        &self,
        at: Timestamp,
        legs: Legs,
        options: &HoldOptions,
    ) -> Result<Vec<ClassStatus<'_>>, Refusal> {
        let seller = Seller::new(self, at, legs, &options.borrowed())?;
        if self.classes.is_empty() {
            return Ok(Vec::new());
        }
        let supplies: Vec<_> = zones(self).map(|zone| seller.supply(zone)).collect();
        Ok(class_statuses(self, at, legs, &supplies).collect())
    }
}

/// The fare classes for a seller who has these supplies, one for each zone.
pub(super) fn class_statuses<'a>(
    map: &'a SeatMap,
    at: Timestamp,
    legs: Legs,
    supplies: &[Supply],
) -> impl Iterator<Item = ClassStatus<'a>> + use<'a> {
    let total = Supply::total(supplies);
    let fares = Fares::new(map, Some(at), None, legs);
    let statuses = fares.on_sale().map(|(class, left)| ClassStatus {
        class: &class.spec,
        used: class.used(legs),
        available: match class.zone() {
            Some(zone) => supplies[zone.index()].count(left),
            None => total.count(left.min(supplies.iter().map(|one| one.count(left)).sum())),
        },
    });
    ByClass::from_iter(statuses).into_iter()
}

pub(super) fn zones(map: &SeatMap) -> impl Iterator<Item = ZoneNo> + use<> {
    (0..).map(ZoneNo::new).take(map.layout().zones().len())
}

/// The restrictions on one seller, apart from fare classes.
#[derive(Clone, Copy)]
pub(super) struct Seller<'a> {
    rules: Selection<'a>,
    /// The entitlements that it lacks.
    missing: Attributes,
}

impl<'a> Seller<'a> {
    pub(super) fn new(
        map: &'a SeatMap,
        at: Timestamp,
        legs: Legs,
        options: &OptionsRef<'_>,
    ) -> Result<Self, Refusal> {
        let rules = Selection::new(map, Access::new(map, at, options.channel)?, options, legs);
        Ok(Self { rules, missing: entitlement::missing(map, options.entitlements) })
    }

    fn supply(self, zone: ZoneNo) -> Supply {
        self.supply_of(zone, self.rules.map.view().free(zone, self.rules.legs))
    }

    /// For a zone with this many free places. Visits the seats only if some are restricted.
    pub(super) fn supply_of(self, zone: ZoneNo, free: u32) -> Supply {
        let Selection { map, access, legs, whole_units, .. } = self.rules;
        let lists_seats = map.channels.iter().any(|channel| !channel.seats.is_empty());
        if whole_units || lists_seats || !self.missing.is_empty() {
            return self.scan(zone, u32::MAX, &mut |_| ());
        }
        Supply { quota: access.available(zone, legs), by_size: SmallVec::from([(1, free)]) }
    }

    /// Calls `offer` for each seat that it may take. Units above `limit` are left out.
    fn scan(self, zone: ZoneNo, limit: u32, offer: &mut dyn FnMut(SeatNo)) -> Supply {
        let Selection { map, access, legs, whole_units, .. } = self.rules;
        let layout = map.layout();
        let quota = access.available(zone, legs);
        let suits = |seat| {
            access.allows(seat) && layout.restrictions(seat).shared_with(self.missing).is_empty()
        };
        let mut singles = if layout.is_numbered(zone) { 0 } else { quota };
        for seat in layout.runs_of(zone).iter().cloned().flatten().map(SeatNo::new) {
            if map.occupancy.is_free(seat, legs) && !self.rules.is_in_unit(seat) && suits(seat) {
                singles += 1;
                offer(seat);
            }
        }
        let mut supply = Supply { quota, by_size: SmallVec::from([(1, singles)]) };
        let mut seats = Vec::new();
        let largest = quota.min(limit).min(map.terms.max_seats_per_hold);
        for unit in layout.units_in(zone).take_while(|_| whole_units) {
            if self.rules.is_for_sale(unit, &suits, &mut seats) && seats.len() as u32 <= largest {
                supply.add(seats.len() as u32, seats.len() as u32);
                seats.iter().for_each(|&seat| offer(seat));
            }
        }
        supply
    }
}

/// The free places that a seller may take.
pub(super) struct Supply {
    /// The most that channels allow.
    quota: u32,
    /// Each size of their units, which is 1 outside units, with their number.
    by_size: SmallVec<(u32, u32), 2>,
}

impl Supply {
    /// All places together, without their quotas.
    fn total(zones: &[Self]) -> Self {
        let mut total = Self { quota: u32::MAX, by_size: SmallVec::new() };
        for &(size, places) in zones.iter().flat_map(|zone| &zone.by_size) {
            total.add(size, places);
        }
        total
    }

    fn add(&mut self, size: u32, places: u32) {
        match self.by_size.iter_mut().find(|(known, _)| *known == size) {
            Some((_, sum)) => *sum += places,
            None => self.by_size.push((size, places)),
        }
    }

    /// How many can be held under a limit. It is an upper bound if units of several sizes cannot
    /// add up to the limit.
    pub(super) fn count(&self, limit: u32) -> u32 {
        let limit = limit.min(self.quota);
        let fitting = self.by_size.iter().map(|&(size, places)| places.min(limit - limit % size));
        limit.min(fitting.sum())
    }
}
