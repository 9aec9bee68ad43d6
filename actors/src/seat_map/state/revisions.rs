//! Earlier definitions of a trip.
//!
//! Finished records, stored outcomes and fingerprints use the seat numbers, legs and defaults of
//! their time. An update that changes any of those keeps the old definition as a revision.

use std::cmp::Reverse;
use std::sync::Arc;

use proto::ids::{Legs, LogPosition};

use super::buyers::Buyers;
use super::channels::by_zone;
use super::classes::Classes;
use super::counters::Counters;
use super::map::SeatMap;
use super::occupancy::Occupancy;
use super::steps::step;
use super::terms::Terms;
use crate::seat_map::matching::{LayoutMatch, SeatMatch};
use crate::seat_map::model::{FareClass, LayoutDigest, Open, Record, Replaced, ZoneMapping, gate};

#[derive(Clone, Debug)]
pub(crate) struct Revision {
    pub(crate) definition: Replaced,
    /// Position and trip version of the update that replaced it.
    pub(crate) until_position: LogPosition,
    pub(crate) until_version: u64,
}

/// The same journey after the stops were renumbered, if both its ends remain.
pub(crate) fn map_legs(stops: &[Option<u16>], legs: Legs) -> Option<Legs> {
    let stop = |stop: u16| *stops.get(usize::from(stop))?;
    Legs::new(stop(legs.from())?, stop(legs.to())?).ok()
}

impl SeatMap {
    /// The number of the current definition.
    #[inline]
    pub(in crate::seat_map) fn revision(&self) -> u32 {
        self.revisions.len() as u32
    }

    pub(in crate::seat_map) fn add_revision(&mut self, revision: Revision) {
        self.revisions =
            std::mem::take(&mut self.revisions).into_iter().chain([revision]).collect();
    }

    /// The layouts of the present definition and of the earlier ones. One can occur several times.
    pub(crate) fn layout_digests(&self) -> Box<[LayoutDigest]> {
        let earlier = self.revisions.iter().map(|old| old.definition.open.layout.digest());
        earlier.chain([self.open.layout.digest()]).collect()
    }

    /// The definition that the outcome of the command at `position` refers to.
    pub fn definition_at(&self, position: LogPosition) -> &Arc<Open> {
        self.definition(self.revisions.partition_point(|old| old.until_position < position))
    }

    /// The definition that the change with this version refers to.
    pub fn definition_at_version(&self, version: u64) -> &Arc<Open> {
        self.definition(self.revision_at_version(version))
    }

    pub(super) fn revision_at_version(&self, version: u64) -> usize {
        self.revisions.partition_point(|old| old.until_version <= version)
    }

    pub(in crate::seat_map) fn definition_of(&self, record: &Record) -> &Arc<Open> {
        self.definition(record.revision as usize)
    }

    fn definition(&self, revision: usize) -> &Arc<Open> {
        self.revisions.get(revision).map_or(&self.open, |old| &old.definition.open)
    }

    /// Whether a stop index has stood for different stops. Adding or removing stops at the end of
    /// the route leaves the other indexes alone.
    pub(super) fn reuses_stop_indexes(&self) -> bool {
        let mut was_shortened = false;
        for (number, revision) in self.revisions.iter().enumerate() {
            let old_count = revision.definition.open.stops.len();
            let new_count = self.definition(number + 1).stops.len();
            let mut remaining = (0_u16..).zip(&revision.definition.stops).take(new_count);
            let moves_stops = remaining.any(|(old, new)| *new != Some(old));
            // A new last stop gets the index of one that was removed earlier.
            let refills_end = was_shortened && new_count > old_count;
            if moves_stops || refills_end {
                return true;
            }
            was_shortened |= new_count < old_count;
        }
        false
    }

    /// Legs of an earlier revision in the current numbering.
    pub(super) fn current_legs(&self, revision: usize, legs: Legs) -> Option<Legs> {
        let legs = self.revisions[revision..]
            .iter()
            .try_fold(legs, |legs, old| map_legs(&old.definition.stops, legs))?;
        (legs.to() <= self.terms.leg_count).then_some(legs)
    }

    /// The legs of a live record in the current numbering. Those of a finished one stay in its own.
    /// A booking that has neither places nor a leg that is served gets those of the whole trip.
    #[inline]
    pub(in crate::seat_map) fn legs_of(&self, record: &Record) -> Legs {
        if !record.is_unseated() || record.state.class().is_none() {
            return record.legs;
        }
        if let Some(ride) = record.sold_ride() {
            return ride.legs().unwrap_or(self.terms.whole());
        }
        self.current_legs(record.revision as usize, record.legs)
            .expect("an update that removes the stop of a record ends it")
    }

    /// Whether a record refers to the current definition as a live one has to.
    pub(in crate::seat_map) fn has_ride_of(&self, record: &Record) -> bool {
        if let Some(ride) = record.sold_ride() {
            let stop_count = self.open.stops.len() as u32;
            let has_stops =
                ride.stops.iter().filter_map(|stop| stop.index).all(|it| it < stop_count);
            let has_legs = ride.legs().is_none_or(|legs| legs.to() <= self.terms.leg_count);
            let has_places = record.is_unseated() || record.revision == self.revision();
            return has_stops && has_legs && has_places;
        }
        if record.is_unseated() {
            return self.current_legs(record.revision as usize, record.legs).is_some();
        }
        record.revision == self.revision()
    }

    /// A finished record in the current numbering, if its places and stops still exist.
    pub(in crate::seat_map) fn renumber(&self, record: &Record) -> Option<Record> {
        // Updates do not visit finished records, so its ride may no longer describe the trip.
        if let Some(ride) = record.sold_ride() {
            let is_outdated = record.revision != self.revision();
            if is_outdated || record.is_unseated() || !ride.missing.is_empty() {
                return None;
            }
        }
        let mut current = record.clone();
        current.edit_ride_note(|note| note.is_unseated = false);
        if record.revision != self.revision() {
            let mut later = self.revisions[record.revision as usize..].iter();
            if !record.places.seats().is_empty()
                && later.any(|old| old.definition.reuses_seat_names || self.lacks_seat(old, record))
            {
                return None;
            }
            current.keep_first_grant();
            current.legs = self.current_legs(record.revision as usize, record.legs)?;
            let old = &self.definition_of(record).layout;
            let zones = &self.zones_since(record);
            current.places =
                LayoutMatch { old, new: self.layout(), zones, seats: SeatMatch::BY_NAME }
                    .places(&record.places)?;
            current.revision = self.revision();
        }
        Some(current)
    }

    /// Whether a generated name of the record was missing from that revision. If it exists again,
    /// it may belong to another seat.
    fn lacks_seat(&self, revision: &Revision, record: &Record) -> bool {
        let own = &self.definition_of(record).layout;
        let other = &revision.definition.open.layout;
        let mut names = record.places.seats().iter().map(|seat| &own.seats()[seat.index()].name);
        self.has(gate::SEATS_BY_LABEL)
            && own.geometry().is_some()
            && names.any(|name| other.find_seat(name).is_none())
    }

    /// The current names of the zones of a finished or unseated record.
    pub(in crate::seat_map) fn zones_since(&self, record: &Record) -> ZoneMapping {
        let layout = &self.definition_of(record).layout;
        let mut zones = ZoneMapping::new();
        for (zone, _) in by_zone(layout, &record.places) {
            zones.entry(layout.zones()[zone.index()].name.to_string()).or_insert_with_key(|name| {
                let later = self.revisions[record.revision as usize..].iter();
                later.fold(name, |name, old| old.definition.zones.get(name).unwrap_or(name)).clone()
            });
        }
        zones
    }

    /// Switches to a definition that the live records already refer to.
    pub(in crate::seat_map) fn redefine(&mut self, open: Arc<Open>) {
        self.terms = Terms::of(&open);
        self.open = open;
        self.refresh_route();
    }

    /// Recomputes everything that is derived from the definition and the live records, with the
    /// fare classes as they apply to that definition.
    pub(in crate::seat_map) fn rebuild_indexes(&mut self, classes: Vec<FareClass>) {
        let channels = self.channel_specs();
        let open = &self.open;
        self.channels.edit(Vec::clear);
        self.classes = Classes::default();
        self.occupancy = Occupancy::new(open.layout.seats().len(), open.leg_count());
        self.counters = Counters::new(open.layout.zones().len(), open.leg_count());
        self.buyers = Buyers::default();
        // With later legs first, each claim goes to the head of its seat's list.
        let records = self.registry.records();
        let mut slots: Vec<_> =
            records.map(|(slot, one)| (Reverse(one.legs.from()), slot)).collect();
        slots.sort_unstable();
        for (_, slot) in slots {
            step();
            self.take_places(slot, &self.registry.record(slot).places.clone());
        }
        self.set_channels(channels);
        self.set_classes(classes);
    }
}
