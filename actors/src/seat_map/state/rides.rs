//! The ride of a booking, its revision, and the upkeep of the index of displaced bookings.

use std::borrow::Cow;

use proto::ids::{HoldId, Legs, Timestamp, ZoneNo};

use super::channels::by_zone;
use super::counters::Counters;
use super::displaced::{Displaced, DisplacedTotals};
use super::map::SeatMap;
use crate::seat_map::encoding::history::{self, Item};
use crate::seat_map::model::{
    Attributes, Class, HoldState, Places, Record, Ride, RideGroup, RideStop, ZoneMapping, gate,
};

/// How often a trip whose seating is overdue looks whether the cluster has been reopened.
const REOPEN_CHECK_MS: u64 = 5_000;

impl SeatMap {
    /// The bookings and payments that are displaced on a leg that remains at `at`.
    pub fn displaced_totals(&self, at: Timestamp) -> DisplacedTotals {
        let Some(displaced) = &self.displaced else { return DisplacedTotals::default() };
        displaced.totals_after(self.departed_stops(at))
    }

    /// How many stops the trip has left at `at`, or at its own clock if that is later. A cancelled
    /// trip takes its displaced bookings no further, whatever its times say.
    pub fn departed_stops(&self, at: Timestamp) -> u16 {
        let by_times = self.progress(at.max(self.clock)).map_or(0, |it| it.departed_stops);
        self.unless_stranded(by_times)
    }

    /// Limits a number of stops that the trip has left to that at its cancellation.
    pub(in crate::seat_map) fn unless_stranded(&self, departed_stops: u16) -> u16 {
        match self.stranded_after {
            Some(at_cancellation) if self.cancelled => departed_stops.min(at_cancellation),
            _ => departed_stops,
        }
    }

    /// The first segment of each displaced booking, by id.
    pub(in crate::seat_map) fn displaced_slots(&self) -> impl Iterator<Item = u32> {
        self.displaced_slots_after(None)
    }

    /// Like [`SeatMap::displaced_slots`], for the ids above `after`.
    pub(super) fn displaced_slots_after(&self, after: Option<HoldId>) -> impl Iterator<Item = u32> {
        let ids = self.displaced.iter().flat_map(move |displaced| displaced.ids_after(after));
        ids.filter_map(|id| self.registry.live_slot(id))
    }

    /// Updates the index after the ride of a live record has changed.
    #[inline]
    pub(in crate::seat_map) fn note_ride(&mut self, slot: u32) {
        let record = self.registry.record(slot);
        let id = record.id;
        match indexed_ride(record) {
            Some(ride) => self.displaced.get_or_insert_default().insert(id, ride),
            None => self.forget_displaced(id),
        }
    }

    #[inline]
    pub(super) fn forget_displaced(&mut self, id: HoldId) {
        // While a snapshot is loaded, an index that is still empty has `is_due`.
        if let Some(displaced) = &mut self.displaced
            && displaced.remove(id)
        {
            self.displaced.take_if(|displaced| displaced.is_empty());
        }
    }

    pub(super) fn is_displaced_index_consistent(&self) -> bool {
        let mut expected = Displaced::default();
        for (_, record) in self.registry.records() {
            if let Some(ride) = indexed_ride(record) {
                expected.insert(record.id, ride);
            }
        }
        match &self.displaced {
            Some(displaced) => {
                expected.is_due = displaced.is_due;
                !expected.is_empty() && **displaced == expected
            }
            None => expected.is_empty(),
        }
    }

    /// Makes the current command seat the displaced bookings before it ends.
    #[inline]
    pub(in crate::seat_map) fn schedule_seating(&mut self) {
        if let Some(displaced) = &mut self.displaced {
            displaced.is_due = true;
        }
    }

    /// The next time at which places can appear for the displaced bookings without a command.
    #[cold]
    pub(in crate::seat_map) fn next_seating(&self) -> Option<Timestamp> {
        if self.cancelled {
            return None;
        }
        if self.displaced.as_ref()?.is_due {
            return Some(self.clock.plus_ms(REOPEN_CHECK_MS));
        }
        let releases = self.channels.iter().map(|channel| channel.spec.release_at_ms);
        releases.map(Timestamp::from_unix_ms).filter(|&time| time > self.clock).min()
    }

    /// Counts places as taken without giving them an owner, while places are being chosen.
    pub(in crate::seat_map) fn reserve(&mut self, channel: &str, places: &Places, legs: Legs) {
        places.seats().iter().for_each(|&seat| self.occupancy.mark_taken(seat, legs));
        self.count_reserved(channel, places, legs, Counters::add);
    }

    /// Reverses [`SeatMap::reserve`].
    pub(in crate::seat_map) fn unreserve(&mut self, channel: &str, places: &Places, legs: Legs) {
        places.seats().iter().for_each(|&seat| self.occupancy.mark_free(seat, legs));
        self.count_reserved(channel, places, legs, Counters::subtract);
    }

    fn count_reserved(
        &mut self,
        channel: &str,
        places: &Places,
        legs: Legs,
        change: fn(&mut Counters, ZoneNo, Legs, Class, u32),
    ) {
        for (zone, count) in by_zone(&self.terms.layout, places) {
            change(&mut self.counters, zone, legs, Class::Sold, count);
        }
        self.channels.count_on(&self.terms.layout, channel, legs, places, change);
    }

    /// The slots of all segments of the booking whose first segment is in `slot`.
    pub(in crate::seat_map) fn segment_slots(&self, slot: u32) -> Vec<u32> {
        match self.registry.record(slot).split() {
            Some(split) => split.ids().filter_map(|id| self.registry.live_slot(id)).collect(),
            None => vec![slot],
        }
    }

    /// The ride of a live hold or booking: the one that it stores, or the one that its places
    /// imply. This is also how the notes of cluster version 7 are read.
    pub(in crate::seat_map) fn ride_of(&self, record: &Record) -> Ride {
        if let Some(ride) = record.sold_ride() {
            return ride.clone();
        }
        let mut segments = Vec::from_iter(self.segment_records(record));
        if segments.is_empty() {
            segments.push(Cow::Borrowed(record));
        }
        let from = self.legs_of(&segments[0]).from();
        let to = self.legs_of(&segments[segments.len() - 1]).to();
        let mut ride = Ride::default();
        ride.set_legs(Legs::new(from, to).ok());
        ride.stops = Vec::from([from, to].map(|stop| RideStop::of(&self.open.stops, stop)));
        if let Some(name) = record.ride_note().and_then(|note| note.booked_to.clone()) {
            // The stop is either removed, or closed and still on the route.
            let mut later = (0..).zip(&self.open.stops).skip(usize::from(to) + 1);
            let index = later.find(|(_, stop)| *stop.name == *name).map(|(index, _)| index);
            ride.stops.push(RideStop { name, index, planned_ms: 0 });
        }
        let seated = segments.iter().find(|segment| !segment.is_unseated());
        self.add_party(&mut ride, seated.unwrap_or(&segments[0]));
        ride
    }

    fn add_party(&self, ride: &mut Ride, record: &Record) {
        let layout = &self.definition_of(record).layout;
        let renamed =
            if record.is_unseated() { self.zones_since(record) } else { ZoneMapping::new() };
        let mut add = |zone, needs, count| {
            let mut group = RideGroup::new(layout, zone, needs, count);
            if let Some(name) = renamed.get(&group.zone) {
                group.zone.clone_from(name);
            }
            ride.add_members(group);
        };
        match &record.places {
            Places::Quantity { zone, count } => add(*zone, Attributes::NONE, *count),
            Places::Seats(seats) => {
                for &seat in seats {
                    add(layout.zone_of(seat), layout.restrictions(seat), 1);
                }
            }
        }
    }

    /// The revision of a hold or booking: the log position of the last change of any segment.
    /// Extensions do not count. It is 0 if the record cannot change again.
    pub(in crate::seat_map) fn booking_revision(&self, record: &Record) -> u64 {
        let can_change = record.state.class().is_some() || record.state == HoldState::Expired;
        if !can_change || !self.has(gate::BOOKING_REVISIONS) {
            return 0;
        }
        self.segment_records(record).map(|it| last_change(&it)).fold(last_change(record), u64::max)
    }
}

/// The ride of a displaced booking, if the record is its first segment.
fn indexed_ride(record: &Record) -> Option<&Ride> {
    record.sold_ride().filter(|ride| ride.is_displaced && !record.is_continuation())
}

fn last_change(record: &Record) -> u64 {
    let steps = history::items(record.history()).filter_map(|item| match item {
        Item::Step(step) => Some(step.pos.packed()),
        Item::BuyerReplaced(_) | Item::Outcome(_) => None,
    });
    let without_places = record.ride_note().map_or(0, |note| note.changed_at);
    steps.fold(record.fence.get().max(without_places), u64::max)
}
