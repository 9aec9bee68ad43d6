//! A booking with its ride and all its places, while these are being decided.

use std::collections::BTreeSet;

use proto::ids::{Fence, HoldId, Legs, LogPosition, SeatNo, Timestamp};
use smol_str::SmolStr;

use super::party;
use super::stretches::{Stretches, between, first_remaining_leg};
use crate::seat_map::encoding::finished::Finished;
use crate::seat_map::hashes::derived_id;
use crate::seat_map::model::limits::{MAX_DISPLACED_SEGMENTS, MAX_RECORDS, MAX_SEGMENTS};
use crate::seat_map::model::{
    Attributes, HoldState, Layout, MissingPlaces, NONE, Places, Record, Ride, RideGroup, Seating,
    TripPolicy,
};
use crate::seat_map::state::SeatMap;
use crate::seat_map::state::registry::Stored;

/// A hold or booking. Its ride and places refer to the definition in which it is being seated.
#[derive(Clone)]
pub(crate) struct Booking {
    /// The slot of its first segment.
    pub(crate) slot: u32,
    pub(crate) id: HoldId,
    /// The position of its first grant.
    age: Fence,
    pub(crate) channel: SmolStr,
    pub(crate) entitlements: Attributes,
    pub(crate) ride: Ride,
    pub(crate) places: Stretches,
    /// The seats that it had last, which it gets again if they are free.
    pub(crate) former_seats: Vec<SeatNo>,
    pub(crate) max_segments: usize,
    /// Whether it may take places of other sellers' channels, which then shrink.
    pub(crate) may_take_allocations: bool,
}

/// The order in which bookings get places. Compared field by field; lower and `false` come first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Priority {
    has_no_need: bool,
    is_not_on_board: bool,
    age: (Fence, HoldId),
}

/// The ride and the segments that a booking is to have.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Settled {
    /// `None` if the segments are what was sold.
    pub(crate) ride: Option<Ride>,
    pub(crate) segments: Vec<Seating>,
}

/// The restrictions without which a seat is of no use to a group. Any buyer can take a companion or
/// women-only seat unless it needs an entitlement, so having one implies no need.
pub(crate) fn required(policy: &TripPolicy, needs: Attributes) -> Attributes {
    needs.shared_with(Attributes::ACCESSIBLE | Attributes::from_bits(policy.entitlements))
}

impl Booking {
    /// The live booking whose first segment is in `slot`, as it is.
    pub(crate) fn of(map: &SeatMap, slot: u32) -> Self {
        let record = map.registry.record(slot);
        let segments = map.segment_slots(slot).into_iter().map(|slot| map.registry.record(slot));
        let places = Stretches(segments.filter(|it| !it.is_unseated()).map(Seating::of).collect());
        // The coordinator of a bundle pins and confirms one record of each trip.
        let is_open_part = record.bundle().is_some() && record.state != HoldState::Sold;
        Self {
            slot,
            id: record.id,
            age: record.decided_at().into(),
            channel: record.channel().into(),
            entitlements: Attributes::from_bits(record.options().map_or(0, |it| it.entitlements)),
            ride: map.ride_of(record),
            places,
            former_seats: former_seats(map, record, map.layout()),
            max_segments: if is_open_part { 1 } else { MAX_DISPLACED_SEGMENTS },
            may_take_allocations: false,
        }
    }

    /// A party that has no record and no places on the trip.
    pub(crate) fn planned(ride: Ride, channel: &str, entitlements: Attributes) -> Self {
        Self {
            slot: NONE,
            id: HoldId::from_u128(1).expect("only zero is no id"),
            age: LogPosition::default().into(),
            channel: channel.into(),
            entitlements,
            ride,
            places: Stretches::default(),
            former_seats: Vec::new(),
            max_segments: 1,
            may_take_allocations: false,
        }
    }

    pub(crate) fn priority(&self, policy: &TripPolicy, departed_stops: u16) -> Priority {
        let has_need = |group: &RideGroup| !required(policy, group.attributes()).is_empty();
        Priority {
            has_no_need: !self.ride.groups.iter().any(has_need),
            is_not_on_board: self.ride.legs().is_none_or(|legs| legs.from() >= departed_stops),
            age: (self.age, self.id),
        }
    }

    /// The legs of its ride that are served and not past.
    pub(crate) fn remaining_legs(&self, departed_stops: u16) -> Option<Legs> {
        let legs = self.ride.legs()?;
        between(legs.from().max(first_remaining_leg(departed_stops)), legs.to())
    }

    /// Whether its whole party has places on these legs.
    pub(crate) fn is_seated_on(&self, legs: Legs) -> bool {
        let quantity = self.ride.quantity();
        self.places.intervals(legs).iter().all(|part| self.places.count_on(part.from()) >= quantity)
    }

    /// Works out its segments, and what its ride says about them. `map` is the trip in which its
    /// records are, and `layout` the one that its places refer to.
    pub(crate) fn settle(&self, map: &SeatMap, layout: &Layout, departed_stops: u16) -> Settled {
        let mut segments = self.places.segments();
        segments.truncate(self.usable_ids(map, segments.len().min(self.max_segments)));
        let places = Stretches(segments);
        let mut ride = self.ride.clone();
        ride.missing = self.missing(&places, departed_stops);
        ride.is_displaced = ride.is_displaced_after(departed_stops);
        let mut other_zones = BTreeSet::new();
        let mut is_as_sold = !ride.is_shortened() && ride.missing.is_empty();
        for legs in ride.legs().map(|legs| places.intervals(legs)).unwrap_or_default() {
            let held = party::held(layout, places.on_leg(legs.from()));
            let assignment = party::assign(layout, &ride.groups, held);
            is_as_sold &= assignment.lacking.iter().all(|&count| count == 0);
            for (held, group) in assignment.used {
                let group = &ride.groups[group];
                is_as_sold &= held.restrictions == group.attributes();
                if group.zone_in(layout) != Some(held.zone) {
                    other_zones.insert(layout.zones()[held.zone.index()].name.to_string());
                }
            }
        }
        ride.other_zones = other_zones.into_iter().collect();
        let segments = places.0;
        // Without a ride, a booking must have a form in which it could have been sold.
        let are_seats = |one: &Seating| matches!(one.places, Places::Seats(_));
        let could_be_sold = segments.len() == 1
            || (2..=MAX_SEGMENTS).contains(&segments.len()) && segments.iter().all(are_seats);
        let needs_no_ride = is_as_sold && ride.other_zones.is_empty() && could_be_sold;
        Settled { ride: if needs_no_ride { None } else { Some(ride) }, segments }
    }

    /// The past legs keep their record. On the others, all who have no place are missing one.
    fn missing(&self, places: &Stretches, departed_stops: u16) -> Vec<MissingPlaces> {
        let first_leg = first_remaining_leg(departed_stops);
        let past = self.ride.missing.iter().filter_map(|gap| {
            Some((between(gap.legs().from(), gap.legs().to().min(first_leg))?, gap.count))
        });
        let remaining = self.remaining_legs(departed_stops).map(|legs| places.intervals(legs));
        let remaining = remaining
            .into_iter()
            .flatten()
            .map(|legs| (legs, self.ride.quantity().saturating_sub(places.count_on(legs.from()))));
        let mut missing = Vec::<MissingPlaces>::new();
        for (legs, count) in past.chain(remaining).filter(|&(_, count)| count > 0) {
            let continues =
                |gap: &mut MissingPlaces| gap.legs().to() == legs.from() && gap.count == count;
            let from = missing.pop_if(continues).map_or(legs.from(), |gap| gap.legs().from());
            missing.extend(between(from, legs.to()).map(|legs| MissingPlaces::new(legs, count)));
        }
        missing
    }

    /// How many of the `wanted` segments can have records. A caller can have used a derived id for
    /// something else, and the records of a trip are limited.
    fn usable_ids(&self, map: &SeatMap, wanted: usize) -> usize {
        let present =
            map.registry.record(self.slot).split().map_or(1, |split| split.count as usize);
        let is_unusable = |&index: &usize| {
            let id = derived_id::of_segment(self.id, index as u32);
            let is_free = match map.registry.lookup(id.into(), Timestamp::default()) {
                None => map.waitlist_entry(id).is_none(),
                Some(Stored::Finished(Finished::Record(record))) => record.booking() == self.id,
                // Of a deleted trip, from which the booking was restored.
                Some(Stored::Retired) => true,
                Some(Stored::Live(_) | Stored::Finished(_)) => false,
            };
            !is_free || map.record_count() >= MAX_RECORDS
        };
        (present..wanted).find(is_unusable).unwrap_or(wanted)
    }
}

/// The seats of `layout` that have the names of the last ones of a record without places.
pub(crate) fn former_seats(map: &SeatMap, record: &Record, layout: &Layout) -> Vec<SeatNo> {
    if !record.is_unseated() {
        return Vec::new();
    }
    let own = &map.definition_of(record).layout;
    record
        .places
        .seats()
        .iter()
        .filter_map(|&seat| layout.find_seat(&own.seat(seat)?.name))
        .collect()
}
