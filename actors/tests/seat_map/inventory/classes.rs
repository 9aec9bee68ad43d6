//! The fare classes that the trip should have, and what they can sell.

use std::collections::BTreeMap;
use std::ops::Range;

use proto::ids::Legs;
use seatgrid_actors::seat_map::*;

use super::scene::{Scene, ZoneCounts, each_leg};

/// More places than any vehicle has. It stands for no limit.
pub(crate) const PLENTY: u32 = 100;

#[derive(Clone, Debug)]
pub(crate) struct Entry {
    pub(crate) zone: String,
    pub(crate) rank: u32,
    pub(crate) name: String,
    pub(crate) nested: bool,
    window: Range<u64>,
    /// The limit of a leg that is added at either end.
    limit: u32,
    pub(crate) by_leg: Vec<u32>,
    /// Whether it is closed also on legs that are added later.
    closed: bool,
    pub(crate) closed_by_leg: Vec<bool>,
}

impl Entry {
    pub(crate) fn covers(&self, zone: &str) -> bool {
        self.zone.is_empty() || self.zone == zone
    }

    pub(crate) fn is_on_sale(&self, now_ms: u64, legs: Legs) -> bool {
        self.window.contains(&now_ms) && !self.closed_by_leg[each_leg(legs)].contains(&true)
    }

    pub(crate) fn share(&self, places: &ZoneCounts) -> u32 {
        places.iter().filter(|(zone, _)| self.covers(zone)).map(|(_, count)| count).sum()
    }

    pub(crate) fn has_leg_limits(&self) -> bool {
        self.by_leg.iter().any(|&limit| limit != self.limit)
    }
}

/// Ordered by zone, and then cheapest first.
#[derive(Clone, Debug, Default)]
pub(crate) struct Classes(pub(crate) Vec<Entry>);

impl Classes {
    /// Applies an update that the seat map has accepted.
    pub(crate) fn set(&mut self, update: &ClassUpdate, leg_count: usize) {
        let name = update.name.clone();
        let zone = update.zone.clone();
        let dearest = self.0.iter().map(|entry| entry.rank + 1).max().unwrap_or(1);
        let rank = self.0.iter().find(|one| one.name == name).map_or(dearest, |one| one.rank);
        let index = self.0.iter().position(|one| one.name == name && one.zone == zone);
        let mut entry = index.map(|index| self.0.remove(index)).unwrap_or_else(|| {
            let window = 0..u64::MAX;
            let by_leg = vec![PLENTY; leg_count];
            Entry {
                zone,
                rank,
                name,
                nested: false,
                window,
                limit: PLENTY,
                by_leg,
                closed: false,
                closed_by_leg: vec![false; leg_count],
            }
        });
        match update.limit.or(update.unlimited.then_some(PLENTY)) {
            Some(limit) if update.to_stop > 0 => {
                entry.by_leg[update.from_stop as usize..update.to_stop as usize].fill(limit);
            }
            Some(limit) => {
                entry.limit = limit;
                entry.by_leg = vec![limit; leg_count];
            }
            None => {}
        }
        match update.closed {
            Some(closed) if update.to_stop > 0 => {
                entry.closed_by_leg[update.from_stop as usize..update.to_stop as usize]
                    .fill(closed);
                entry.closed &= closed;
            }
            Some(closed) => {
                entry.closed = closed;
                entry.closed_by_leg = vec![closed; leg_count];
            }
            None => {}
        }
        entry.rank = update.rank.unwrap_or(entry.rank);
        entry.nested = update.nested.unwrap_or(entry.nested);
        entry.window.start = update.opens_at_ms.unwrap_or(entry.window.start);
        if let Some(end) = update.closes_at_ms {
            entry.window.end = if end == 0 { u64::MAX } else { end };
        }
        self.0.extend((!update.remove).then_some(entry));
        self.sort();
    }

    /// Follows a change of stops, which have distinct names and keep their order.
    pub(crate) fn reroute(&mut self, old: &[Stop], new: &[Stop]) {
        let was = |stop: &Stop| old.iter().position(|other| other.name == stop.name);
        for entry in &mut self.0 {
            let limit = |leg: usize| {
                let from = new[..=leg].iter().rev().find_map(was).unwrap_or(0);
                let to = new[leg + 1..].iter().find_map(was).unwrap_or(old.len() - 1);
                entry.by_leg[from..to].iter().copied().min()
            };
            entry.by_leg =
                (0..new.len() - 1).map(|leg| limit(leg).unwrap_or(entry.limit)).collect();
            let is_closed = |leg: usize| {
                let from = new[..=leg].iter().rev().find_map(was).unwrap_or(0);
                let to = new[leg + 1..].iter().find_map(was).unwrap_or(old.len() - 1);
                entry.closed || entry.closed_by_leg[from..to].contains(&true)
            };
            entry.closed_by_leg = (0..new.len() - 1).map(is_closed).collect();
        }
    }

    /// Follows a change of zones.
    pub(crate) fn rezone(&mut self, mapping: &ZoneMapping) {
        let mut merged = BTreeMap::<_, Entry>::new();
        for mut entry in std::mem::take(&mut self.0) {
            if let Some(zone) = mapping.get(entry.zone.as_str()) {
                entry.zone = zone.to_string();
            }
            let add = |into: &mut Entry| {
                into.closed |= entry.closed;
                into.closed_by_leg.iter_mut().zip(&entry.closed_by_leg).for_each(|(a, b)| *a |= b);
                let others = entry.by_leg.iter().chain([&entry.limit]);
                for (own, other) in into.by_leg.iter_mut().chain([&mut into.limit]).zip(others) {
                    *own = PLENTY.min(*own + other);
                }
            };
            let key = (entry.zone.clone(), entry.name.clone());
            merged.entry(key).and_modify(add).or_insert_with(|| entry.clone());
        }
        self.0 = merged.into_values().collect();
        self.sort();
    }

    fn sort(&mut self) {
        self.0.sort_by_key(|entry| (entry.zone.clone(), entry.rank, entry.name.clone()));
    }
}

impl Scene {
    pub(crate) fn entries<'a>(&'a self, name: &'a str) -> impl Iterator<Item = &'a Entry> {
        self.classes.0.iter().filter(move |entry| entry.name == name)
    }

    pub(crate) fn sold(&self, entry: &Entry, leg: usize) -> u32 {
        let own = self.on_leg(leg).filter(|record| record.options.fare_class == entry.name);
        own.map(|record| entry.share(&record.zones)).sum()
    }

    /// Whether the entry can have `more` places on each of the legs.
    ///
    /// Each unit of a limit is a slot. The sold places, cheapest first, each take the cheapest free
    /// slot of their nest. No place of this or a dearer class may be left with a slot above its own.
    pub(crate) fn admits(&self, entry: &Entry, legs: Legs, more: u32) -> bool {
        let in_nest = |other: &&Entry| {
            other.zone == entry.zone && (other.name == entry.name || other.nested && entry.nested)
        };
        let nest: Vec<_> = self.classes.0.iter().filter(in_nest).collect();
        let own = nest.iter().position(|other| other.name == entry.name).unwrap();
        each_leg(legs).all(|leg| {
            let sold = |level| self.sold(nest[level], leg) + if level == own { more } else { 0 };
            let mut slots = (0..nest.len()).flat_map(|n| (0..nest[n].by_leg[leg]).map(move |_| n));
            let mut places = (0..nest.len()).flat_map(|n| (0..sold(n)).map(move |_| n));
            places.all(|level| slots.next().is_some_and(|slot| slot <= level) || level < own)
        })
    }

    /// Whether an existing hold may take places in exchange for others. Windows do not apply.
    pub(crate) fn may_exchange(&self, name: &str, legs: Legs, places: [&ZoneCounts; 2]) -> bool {
        let [taken, given] = places;
        taken.keys().all(|zone| self.entries(name).any(|entry| entry.covers(zone)))
            && self.entries(name).all(|entry| {
                let more = entry.share(taken).saturating_sub(entry.share(given));
                more == 0 || self.admits(entry, legs, more)
            })
    }

    pub(crate) fn is_open(&self, name: &str, legs: Legs, places: &ZoneCounts) -> bool {
        self.entries(name)
            .all(|entry| entry.share(places) == 0 || entry.is_on_sale(self.now_ms, legs))
            && self.may_exchange(name, legs, [places, &ZoneCounts::new()])
    }

    /// Across zones, a class has the rank of its entry for the zone of the first place.
    pub(crate) fn cheapest(&self, legs: Legs, places: &ZoneCounts) -> Option<&Entry> {
        let mut zones = self.open.layout.zones().iter();
        let first = zones.find(|zone| places.contains_key(&*zone.name))?;
        let entries = self.classes.0.iter().filter(|entry| entry.covers(&first.name));
        let open = entries.filter(|entry| self.is_open(&entry.name, legs, places));
        open.min_by_key(|entry| (entry.rank, &entry.name))
    }

    /// The class that a new hold would get, empty for none, and the order in which a search prefers
    /// it. `None` if the class is closed.
    pub(crate) fn class_for(
        &self,
        options: &HoldOptions,
        legs: Legs,
        places: &ZoneCounts,
    ) -> Option<(u32, String)> {
        let name = &options.fare_class;
        if !options.cheapest_class {
            let is_exempt = name.is_empty() || options.override_rules;
            return (is_exempt || self.is_open(name, legs, places)).then(|| (0, name.clone()));
        }
        if self.classes.0.iter().all(|entry| entry.share(places) == 0) {
            return Some((u32::MAX, String::new()));
        }
        self.cheapest(legs, places).map(|entry| (entry.rank, entry.name.clone()))
    }
}
