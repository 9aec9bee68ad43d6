//! What one seller can hold under channels, fare classes, entitlements and whole units together.
//!
//! A seat map counts the seats that the seller can hold by name. An enquiry counts those that a
//! best-available hold gets, which are restricted ones only if the party is entitled to them.
//! The limits of a buyer and the gap rule are not counted.

use proto::ids::{BuyerRef, Legs, SeatNo, Timestamp, ZoneNo};
use smallvec::SmallVec;

use super::grant;
use crate::seat_map::commands::fares::channel::Access;
use crate::seat_map::commands::fares::class_limits::Fares;
use crate::seat_map::commands::selection::entitlement::Party;
use crate::seat_map::commands::selection::{Selection, entitlement};
use crate::seat_map::model::{Attributes, FareClass, HoldOptions, OptionsRef, Refusal, gate};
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
    party: Party<'a>,
    /// The restrictions that keep a seat from it.
    barred: Attributes,
}

impl<'a> Seller<'a> {
    pub(super) fn new(
        map: &'a SeatMap,
        at: Timestamp,
        legs: Legs,
        options: &OptionsRef<'_>,
    ) -> Result<Self, Refusal> {
        let rules = Selection::new(map, Access::new(map, at, options.channel)?, options, legs);
        let entitlements = options.entitlements;
        let party = Party { buyer: BuyerRef::default(), entitlements, legs, hold: None };
        Ok(Self { rules, party, barred: entitlement::missing(map, entitlements) })
    }

    /// The same seller if it leaves the choice of seats to `HoldBest`.
    pub(super) fn of_best_seats(self) -> Self {
        let is_entitled_to = if self.rules.map.has(gate::ENTITLED_SEATING) {
            entitlement::stated(self.party.entitlements)
        } else {
            Attributes::NONE
        };
        Self { barred: Attributes::KEPT.without(is_entitled_to), ..self }
    }

    fn supply(self, zone: ZoneNo) -> Supply {
        self.supply_of(zone, self.rules.map.view().free(zone, self.rules.legs))
    }

    /// For a zone with this many free places. Visits only the restricted seats, unless channels or
    /// units restrict others.
    pub(super) fn supply_of(self, zone: ZoneNo, free: u32) -> Supply {
        let Selection { map, access, legs, whole_units, .. } = self.rules;
        let lists_seats = map.channels.iter().any(|channel| !channel.seats.is_empty());
        if whole_units || lists_seats {
            return self.scan(zone, u32::MAX, &mut |_| ());
        }
        let restricted = map.layout().restricted_seats_of(zone).iter();
        let free_restricted = restricted.filter(|&&seat| map.occupancy.is_free(seat, legs)).count();
        let singles = free - free_restricted as u32 + self.restricted_singles(zone).len() as u32;
        // Without channels, no leg has fewer places than are free on the whole ride.
        let quota = if map.channels.is_empty() { free } else { access.available(zone, legs) };
        Supply { quota, by_size: SmallVec::from([(1, singles)]) }
    }

    fn suits(self, seat: SeatNo) -> bool {
        let Selection { map, access, .. } = self.rules;
        access.allows(seat) && map.layout().restrictions(seat).shared_with(self.barred).is_empty()
    }

    /// Whether it may take the seat without a unit, apart from the companion rule.
    fn is_single(self, seat: SeatNo) -> bool {
        let Selection { map, legs, .. } = self.rules;
        map.occupancy.is_free(seat, legs) && !self.rules.is_in_unit(seat) && self.suits(seat)
    }

    /// The restricted seats outside units that it can take all at once.
    fn restricted_singles(self, zone: ZoneNo) -> Vec<SeatNo> {
        let map = self.rules.map;
        if self.barred == Attributes::KEPT {
            return Vec::new();
        }
        let restricted = map.layout().restricted_seats_of(zone).iter().copied();
        let seats = Vec::from_iter(restricted.filter(|&seat| self.is_single(seat)));
        entitlement::without_lone_companions(map, self.party, &seats)
    }

    /// Calls `offer` for each seat that it may take. Units above `limit` are left out.
    fn scan(self, zone: ZoneNo, limit: u32, offer: &mut dyn FnMut(SeatNo)) -> Supply {
        let Selection { map, access, legs, whole_units, .. } = self.rules;
        let layout = map.layout();
        let quota = access.available(zone, legs);
        let mut singles = if layout.is_numbered(zone) { 0 } else { quota };
        for seat in layout.runs_of(zone).iter().cloned().flatten().map(SeatNo::new) {
            if self.is_single(seat) {
                singles += u32::from(layout.restrictions(seat).is_empty());
                // Also a lone companion seat, because the buyer may have its accessible seat.
                offer(seat);
            }
        }
        singles += self.restricted_singles(zone).len() as u32;
        let mut supply = Supply { quota, by_size: SmallVec::from([(1, singles)]) };
        if !whole_units {
            return supply;
        }
        let mut seats = Vec::new();
        let largest = quota.min(limit).min(map.terms.max_seats_per_hold);
        for unit in layout.units_in(zone) {
            let is_for_sale = self.rules.is_for_sale(unit, &|seat| self.suits(seat), &mut seats);
            if !is_for_sale || seats.len() as u32 > largest {
                continue;
            }
            seats.iter().for_each(|&seat| offer(seat));
            if entitlement::check(map, self.party, &seats).is_ok() {
                supply.add(seats.len() as u32, seats.len() as u32);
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

    /// The most that whole units and single seats add up to, under a limit.
    pub(super) fn count(&self, limit: u32) -> u32 {
        let limit = limit.min(self.quota);
        let all: u32 = self.by_size.iter().map(|&(_, places)| places).sum();
        if all <= limit {
            return all;
        }
        let singles = self.by_size.iter().find(|(size, _)| *size == 1).map_or(0, |it| it.1);
        if singles >= limit {
            return limit;
        }
        limit.min(self.most_in_units(limit as usize) + singles)
    }

    /// Units of 4 and 6 seats hold 10 under a limit of 11. This is the bounded subset sum.
    fn most_in_units(&self, limit: usize) -> u32 {
        let mut is_reached = vec![false; limit + 1];
        is_reached[0] = true;
        for &(size, places) in self.by_size.iter().filter(|(size, _)| *size > 1) {
            // How many units of this size each sum needs.
            let mut used = vec![0; limit + 1];
            for sum in size as usize..=limit {
                let rest = sum - size as usize;
                if !is_reached[sum] && is_reached[rest] && used[rest] < places / size {
                    is_reached[sum] = true;
                    used[sum] = used[rest] + 1;
                }
            }
        }
        is_reached.iter().rposition(|&is_reached| is_reached).unwrap_or(0) as u32
    }
}
