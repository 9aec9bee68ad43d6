//! The live records of a trip, and brute-force answers about its seats.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;

use proto::ids::{HoldId, Legs, SeatNo, ZoneNo};
use seatgrid_actors::seat_map::*;

use super::classes::Classes;
use crate::bookings;
use crate::venue::legs;

/// Numbers of places, by the name of their zone.
pub(crate) type ZoneCounts = BTreeMap<String, u32>;

pub(crate) fn each_leg(legs: Legs) -> Range<usize> {
    legs.from().into()..legs.to().into()
}

#[derive(Clone, Debug)]
pub(crate) struct Record {
    pub(crate) hold: HoldView,
    pub(crate) options: HoldOptions,
    pub(crate) zones: ZoneCounts,
    pub(crate) segments: Vec<SeatSegment>,
    /// Whether its places differ from what was sold.
    pub(crate) has_ride: bool,
}

pub(crate) struct Scene {
    pub(crate) open: Arc<Open>,
    pub(crate) policy: TripPolicy,
    pub(crate) now_ms: u64,
    pub(crate) classes: Classes,
    pub(crate) records: BTreeMap<HoldId, Record>,
    /// All live holds and bookings, including those without a place.
    pub(crate) bookings: BTreeSet<HoldId>,
    pub(crate) waitlist: Vec<Join>,
    /// The legs and state of each seat's owners.
    owners: Vec<Vec<(Legs, HoldState)>>,
    /// The only channel, until it is released.
    channel: Option<Channel>,
}

/// A choice of seats by one seller.
#[derive(Clone, Copy)]
pub(crate) struct Sale<'a> {
    pub(crate) scene: &'a Scene,
    pub(crate) options: &'a HoldOptions,
    pub(crate) legs: Legs,
    /// In a swap, the seats that the hold keeps and those that it gives up.
    pub(crate) kept: &'a [SeatNo],
    pub(crate) given: &'a [SeatNo],
}

impl Scene {
    pub(crate) fn of(map: &SeatMap, classes: &Classes) -> Self {
        let now_ms = map.clock().as_unix_ms();
        let mut channels = map.channels().map(|(channel, _)| channel);
        let mut scene = Self {
            open: Arc::clone(map.trip()),
            policy: map.policy(),
            now_ms,
            classes: classes.clone(),
            records: BTreeMap::new(),
            bookings: bookings::of(map).into_keys().collect(),
            owners: vec![Vec::new(); map.layout().seats().len()],
            waitlist: map.waitlist().iter().map(|entry| entry.join.clone()).collect(),
            channel: channels.find(|channel| now_ms < channel.release_at_ms).cloned(),
        };
        for HoldView { id, .. } in map.view().live() {
            let HoldDetails { hold, options, segments, ride, .. } = map.hold_details(id).unwrap();
            for seat in hold.places.seats() {
                scene.owners[seat.index()].push((hold.legs, hold.state));
            }
            let zones = scene.zones_of(&hold.places);
            scene
                .records
                .insert(id, Record { hold, options, zones, segments, has_ride: ride.is_some() });
        }
        scene
    }

    pub(crate) fn sale<'a>(&'a self, options: &'a HoldOptions, legs: Legs) -> Sale<'a> {
        Sale { scene: self, options, legs, kept: &[], given: &[] }
    }

    pub(crate) fn zone_name(&self, zone: ZoneNo) -> &str {
        &self.open.layout.zones()[zone.index()].name
    }

    pub(crate) fn zone_of(&self, seat: SeatNo) -> ZoneNo {
        self.open.layout.seats()[seat.index()].zone
    }

    pub(crate) fn zones_of(&self, places: &Places) -> ZoneCounts {
        let mut counts = ZoneCounts::new();
        if let Places::Quantity { zone, count } = places {
            counts.insert(self.zone_name(*zone).into(), *count);
        }
        for &seat in places.seats() {
            *counts.entry(self.zone_name(self.zone_of(seat)).into()).or_default() += 1;
        }
        counts
    }

    pub(crate) fn seats(&self) -> impl Iterator<Item = SeatNo> + use<> {
        (0..self.open.layout.seats().len() as u32).map(SeatNo::new)
    }

    pub(crate) fn on_leg(&self, leg: usize) -> impl Iterator<Item = &Record> {
        self.records.values().filter(move |record| each_leg(record.hold.legs).contains(&leg))
    }

    pub(crate) fn is_free(&self, seat: SeatNo, legs: Legs) -> bool {
        self.owners(seat, legs).next().is_none()
    }

    fn owners(&self, seat: SeatNo, legs: Legs) -> impl Iterator<Item = HoldState> {
        let owners = self.owners[seat.index()].iter();
        owners.filter(move |(own, _)| own.overlaps(legs)).map(|(_, state)| *state)
    }

    /// The free places of the zone on one leg.
    pub(crate) fn free_places(&self, zone: ZoneNo, leg: usize) -> u32 {
        let taken = self.on_leg(leg).filter_map(|record| record.zones.get(self.zone_name(zone)));
        self.open.layout.capacity(zone) - taken.sum::<u32>()
    }

    fn is_listed(&self, seat: SeatNo) -> bool {
        let name = &*self.open.layout.seats()[seat.index()].name;
        self.channel.iter().flat_map(|channel| &channel.seats).any(|listed| listed == name)
    }

    /// What the channel still reserves in the zone on one leg.
    fn reserved(&self, zone: ZoneNo, leg: usize) -> u32 {
        let Some(channel) = &self.channel else { return 0 };
        let name = self.zone_name(zone);
        let leg_only = legs(leg as u16, leg as u16 + 1);
        let quota = if channel.zone == name { channel.quota } else { 0 };
        let sold = self.on_leg(leg).filter(|record| !record.options.channel.is_empty());
        let sold: u32 = sold.filter_map(|record| record.zones.get(name)).sum();
        let listed =
            self.seats().filter(|&seat| self.zone_of(seat) == zone && self.is_listed(seat));
        quota.saturating_sub(sold)
            + listed.filter(|&seat| self.is_free(seat, leg_only)).count() as u32
    }
}

impl Sale<'_> {
    fn own_channel(&self) -> Option<&Channel> {
        self.scene.channel.as_ref().filter(|channel| channel.name == self.options.channel)
    }

    /// Whether the counts of the zone leave the seller this many places on every leg.
    pub(crate) fn has_room(self, zone: ZoneNo, quantity: u32) -> bool {
        each_leg(self.legs).all(|leg| {
            let free = self.scene.free_places(zone, leg);
            let reserved = self.scene.reserved(zone, leg);
            match self.own_channel() {
                Some(_) => quantity <= free.min(reserved),
                None => quantity + reserved <= free,
            }
        })
    }

    pub(crate) fn can_take(self, seat: SeatNo) -> bool {
        self.scene.is_free(seat, self.legs) && self.may_sell(seat)
    }

    pub(crate) fn may_sell(self, seat: SeatNo) -> bool {
        let needs_listing = self.own_channel().is_some_and(|channel| channel.quota == 0);
        self.scene.is_listed(seat) == needs_listing
    }

    /// The unit that must be sold with the seat, or 0.
    pub(crate) fn unit(self, seat: SeatNo) -> u32 {
        let applies = self.scene.policy.whole_units && !self.options.override_rules;
        self.scene.open.layout.units().get(seat.index()).filter(|_| applies).map_or(0, |unit| *unit)
    }

    /// The seats of the unit that are not blocked.
    pub(crate) fn unit_seats(self, unit: u32) -> Vec<SeatNo> {
        let is_blocked = |seat| {
            !self.scene.is_free(seat, self.legs)
                && self.scene.owners(seat, self.legs).all(|state| state == HoldState::Blocked)
        };
        self.scene.seats().filter(|&seat| self.unit(seat) == unit && !is_blocked(seat)).collect()
    }

    pub(crate) fn divides_unit(self, seats: &[SeatNo]) -> bool {
        let units = seats.iter().map(|&seat| self.unit(seat)).filter(|&unit| unit != 0);
        let mut members = units.flat_map(|unit| self.unit_seats(unit));
        let keeps_unit = |unit| unit != 0 && self.kept.iter().any(|&seat| self.unit(seat) == unit);
        members.any(|seat| !seats.contains(&seat) && !self.kept.contains(&seat))
            || self.given.iter().any(|&seat| keeps_unit(self.unit(seat)))
    }

    /// Every choice of adjacent seats in the zone, outside units.
    fn runs(self, zone: ZoneNo, length: usize) -> Vec<Vec<SeatNo>> {
        let suits = |&seat: &SeatNo| {
            self.scene.zone_of(seat) == zone && self.unit(seat) == 0 && self.can_take(seat)
        };
        let windows = self.scene.open.layout.rows().iter().flat_map(|row| row.windows(length));
        windows.filter_map(|run| run.iter().map(|place| place.filter(suits)).collect()).collect()
    }

    /// Whether the choice leaves a free seat next to it without a free neighbour.
    pub(crate) fn isolates(self, seats: &[SeatNo]) -> bool {
        !self.isolated(seats).is_empty()
    }

    pub(crate) fn isolated(self, seats: &[SeatNo]) -> Vec<SeatNo> {
        let is_left = |seat: SeatNo| {
            (self.scene.is_free(seat, self.legs) || self.given.contains(&seat))
                && self.unit(seat) == 0
                && !seats.contains(&seat)
        };
        let mut found = Vec::new();
        for row in self.scene.open.layout.rows() {
            let alone = (0..row.len()).filter(|&at| row[at].is_some_and(is_left)).filter(|&at| {
                let beside = [at.wrapping_sub(1), at + 1].map(|at| row.get(at).copied().flatten());
                beside.iter().flatten().any(|seat| seats.contains(seat))
                    && !beside.into_iter().flatten().any(is_left)
            });
            found.extend(alone.filter_map(|at| row[at]));
        }
        found
    }

    pub(crate) fn leaves_avoidable_gap(self, seats: &[SeatNo]) -> bool {
        let follows_lead = self.options.bundle.as_ref().is_some_and(|mark| mark.follows_lead);
        let in_zone = |zone| {
            if !self.given.is_empty() {
                return self.swap_leaves_gap(zone, seats);
            }
            let own = |seat: &SeatNo| self.scene.zone_of(*seat) == zone && self.unit(*seat) == 0;
            let own: Vec<_> = seats.iter().copied().filter(own).collect();
            self.isolates(&own) && self.runs(zone, own.len()).iter().any(|run| !self.isolates(run))
        };
        self.scene.policy.no_single_gaps
            && !self.options.override_rules
            && !follows_lead
            && seats.iter().chain(self.kept).any(|&seat| in_zone(self.scene.zone_of(seat)))
    }

    fn fits_outside_units(self, zone: ZoneNo, quantity: usize, adjacent: Adjacent) -> bool {
        match adjacent {
            Adjacent::Required => !self.runs(zone, quantity).is_empty(),
            Adjacent::Preferred => self.runs(zone, 1).len() >= quantity,
        }
    }

    /// Whether the party fits into one unit that is not sold whole.
    fn shares_a_unit(self, zone: ZoneNo, quantity: usize) -> bool {
        let units = self.scene.open.layout.units();
        let free = Vec::from_iter(self.runs(zone, 1).iter().map(|run| units[run[0].index()]));
        free.iter()
            .any(|&unit| unit != 0 && free.iter().filter(|&&it| it == unit).count() >= quantity)
    }

    /// Tries every set of free units, with other seats for the rest of the party.
    fn fits_with_units(self, zone: ZoneNo, quantity: usize, adjacent: Adjacent) -> bool {
        let is_for_sale = |seats: &Vec<SeatNo>| {
            seats.iter().all(|&seat| self.scene.zone_of(seat) == zone && self.can_take(seat))
        };
        let last = self.scene.seats().map(|seat| self.unit(seat)).max().unwrap();
        let units: Vec<_> = (1..=last).map(|n| self.unit_seats(n)).filter(is_for_sale).collect();
        (1..1_u32 << units.len()).any(|set| {
            let chosen = units.iter().enumerate().filter(|(index, _)| set >> index & 1 == 1);
            let seated: usize = chosen.map(|(_, seats)| seats.len()).sum();
            match (quantity.checked_sub(seated), adjacent) {
                (rest, Adjacent::Required) => rest == Some(0) && set.count_ones() == 1,
                (rest, _) => rest.is_some_and(|rest| self.fits_outside_units(zone, rest, adjacent)),
            }
        })
    }

    /// Whether the party can have the same places for the whole ride.
    pub(crate) fn fits(self, zone: ZoneNo, best: &HoldBest) -> bool {
        let quantity = best.quantity as usize;
        self.has_room(zone, best.quantity)
            && (self.scene.open.layout.zones()[zone.index()].kind != ZoneKind::Numbered
                || self.fits_outside_units(zone, quantity, best.adjacent)
                || self.shares_a_unit(zone, quantity)
                || self.fits_with_units(zone, quantity, best.adjacent))
    }

    /// Tries every set of stops at which the party could change seats.
    pub(crate) fn fewest_segments(self, zone: ZoneNo, best: &HoldBest) -> Option<usize> {
        let from = self.legs.from();
        let end = self.legs.to();
        let via = |to: u16| {
            let stop = &self.scene.open.stops[usize::from(to)];
            let first = Self { legs: legs(from, to), ..self };
            if !first.fits_outside_units(zone, best.quantity as usize, best.adjacent) {
                None
            } else if to == end {
                Some(1)
            } else if stop.boarding && stop.alighting {
                Some(1 + Self { legs: legs(to, end), ..self }.fewest_segments(zone, best)?)
            } else {
                None
            }
        };
        (from + 1..=end).filter_map(via).min().filter(|_| self.has_room(zone, best.quantity))
    }

    /// The zones that the request may use, each with the class that it would get there.
    pub(crate) fn zones(self, best: &HoldBest) -> Vec<(ZoneNo, Option<(u32, String)>)> {
        let layout = &self.scene.open.layout;
        let is_wanted = |zone: &ZoneNo| match &best.zone {
            Some(ZoneRef::Number(wanted)) => wanted == zone,
            Some(ZoneRef::Name(name)) => **name == *self.scene.zone_name(*zone),
            None => layout.zones()[zone.index()].kind == ZoneKind::Numbered,
        };
        let with_class = |zone| {
            let places = self.scene.zones_of(&Places::Quantity { zone, count: best.quantity });
            (zone, self.scene.class_for(self.options, self.legs, &places))
        };
        (0..layout.zones().len() as u16)
            .map(ZoneNo::new)
            .filter(is_wanted)
            .map(with_class)
            .collect()
    }
}
