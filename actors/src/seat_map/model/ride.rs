//! What was sold to a booking whose places differ from that.
//!
//! A booking has a ride and places. The places of most bookings say all about their ride, so these
//! store none. An update stores it when it shortens the ride, takes places or gives other kinds of
//! place. It is removed when the two agree again.

use std::cmp::Reverse;

use proto::ids::{Legs, ZoneNo};
use smallvec::SmallVec;

use super::attributes::Attributes;
use super::layout::Layout;
use super::limits::{MAX_LEGS, MAX_RIDE_STOPS, MAX_SEATS_PER_HOLD};
use super::open::Stop;

/// The stops and the party that were sold, and how far the trip serves them. Each segment of the
/// booking has a copy. Its indexes and zone names are those of the trip's present definition.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct Ride {
    /// In travel order. Two neighbours with ascending indexes stand for all stops between them.
    #[prost(message, repeated, tag = "1")]
    pub(crate) stops: Vec<RideStop>,
    /// The first and the last stop of the part that is served. Both are 0 if none is.
    #[prost(uint32, tag = "2")]
    from: u32,
    #[prost(uint32, tag = "3")]
    to: u32,
    /// The party, those with needs first.
    #[prost(message, repeated, tag = "4")]
    pub groups: Vec<RideGroup>,
    /// Where the party lacks places, in travel order. Past legs stay listed.
    #[prost(message, repeated, tag = "5")]
    pub missing: Vec<MissingPlaces>,
    /// Whether it was displaced at its last change. See [`Ride::is_displaced_after`].
    #[prost(bool, tag = "6")]
    pub is_displaced: bool,
    /// The zones in which it has places, if these were not sold to it. Sorted.
    #[prost(string, repeated, tag = "7")]
    pub other_zones: Vec<String>,
    /// The ride was over when it lost its last leg, so no progress can tell that any more.
    #[prost(bool, tag = "8")]
    pub(crate) was_over: bool,
}

/// A stop of a ride as it was sold.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub(crate) struct RideStop {
    #[prost(string, tag = "1")]
    pub(crate) name: String,
    /// `None` if the trip no longer calls there.
    #[prost(uint32, optional, tag = "2")]
    pub(crate) index: Option<u32>,
    /// Its last planned time in Unix milliseconds, or 0. It tells two visits of one stop apart.
    #[prost(uint64, tag = "3")]
    pub(crate) planned_ms: u64,
}

/// The members of a party who were sold the same kind of place.
#[derive(Clone, PartialEq, Eq, prost::Message)]
#[non_exhaustive]
pub struct RideGroup {
    /// The name of their zone. The layout may no longer have it.
    #[prost(string, tag = "1")]
    pub zone: String,
    /// How many they are.
    #[prost(uint32, tag = "2")]
    pub count: u32,
    /// The bits of the restricted attributes of their seats.
    #[prost(uint32, tag = "3")]
    pub needs: u32,
    /// Whether they were sold general admission.
    #[prost(bool, tag = "4")]
    pub(crate) is_standing: bool,
    /// The other zones that staff have allowed them, in order of preference.
    #[prost(string, repeated, tag = "5")]
    pub(crate) allowed_zones: Vec<String>,
}

/// Legs on each of which the same number of a party have no place.
#[derive(Clone, Copy, PartialEq, Eq, prost::Message)]
pub struct MissingPlaces {
    #[prost(uint32, tag = "1")]
    from: u32,
    #[prost(uint32, tag = "2")]
    to: u32,
    /// How many have no place.
    #[prost(uint32, tag = "3")]
    pub count: u32,
}

/// What a party lacks, for any progress of its trip: the stop at which each gap ends, and the
/// number of members who have no place in it.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Shortfall(SmallVec<(u32, u32), 1>);

impl Shortfall {
    /// See [`Ride::missing_after`].
    pub(crate) fn after(&self, departed_stops: u16) -> u32 {
        let remaining = self.0.iter().filter(|&&(to, _)| to >= u32::from(departed_stops));
        remaining.map(|&(_, count)| count).max().unwrap_or(0)
    }
}

impl Ride {
    /// The name of the stop that it was sold from.
    pub fn from_stop(&self) -> &str {
        self.stops.first().map_or("", |stop| &stop.name)
    }

    /// The name of the stop that it was sold to.
    pub fn to_stop(&self) -> &str {
        self.stops.last().map_or("", |stop| &stop.name)
    }

    /// The part that the trip serves.
    pub fn legs(&self) -> Option<Legs> {
        checked_legs(self.from, self.to)
    }

    pub(crate) fn set_legs(&mut self, legs: Option<Legs>) {
        self.from = legs.map_or(0, |legs| legs.from().into());
        self.to = legs.map_or(0, |legs| legs.to().into());
    }

    /// Whether the part that is served begins or ends at another stop than was sold.
    pub fn is_shortened(&self) -> bool {
        let begins_as_sold = self.stops.first().is_some_and(|stop| stop.index == Some(self.from));
        self.legs().is_some() && (!begins_as_sold || self.ends_elsewhere())
    }

    /// Whether the part that is served ends at another stop than was sold.
    pub fn ends_elsewhere(&self) -> bool {
        let ends_as_sold = self.stops.last().is_some_and(|stop| stop.index == Some(self.to));
        self.legs().is_some() && !ends_as_sold
    }

    /// The size of the party.
    pub fn quantity(&self) -> u32 {
        self.groups.iter().map(|group| group.count).sum()
    }

    /// The most members of the party who lack a place on one remaining leg, once the trip has left
    /// this many stops.
    pub fn missing_after(&self, departed_stops: u16) -> u32 {
        self.shortfall().after(departed_stops)
    }

    pub(crate) fn shortfall(&self) -> Shortfall {
        if self.legs().is_some() {
            return Shortfall(self.missing.iter().map(|gap| (gap.to, gap.count)).collect());
        }
        // A ride without legs never ends by the trip's progress.
        let missing = if self.was_over { 0 } else { self.quantity() };
        Shortfall(SmallVec::from_iter([(u32::MAX, missing)]))
    }

    /// Whether the ride is not over and lacks a place or all its legs, once the trip has left this
    /// many stops.
    pub fn is_displaced_after(&self, departed_stops: u16) -> bool {
        self.missing_after(departed_stops) > 0
    }

    /// Whether the trip has left the stop at which the part that is served ends.
    pub(crate) fn is_over_after(&self, departed_stops: u16) -> bool {
        self.legs().map_or(self.was_over, |legs| legs.to() < departed_stops)
    }

    /// Adds members to the party, in the group of their kind if it has one.
    pub(crate) fn add_members(&mut self, member: RideGroup) {
        // Those with needs are seated first.
        let key = |group: &RideGroup| (Reverse(group.needs), group.is_standing, group.zone.clone());
        match self.groups.binary_search_by_key(&key(&member), key) {
            Ok(index) => self.groups[index].count += member.count,
            Err(index) => self.groups.insert(index, member),
        }
    }

    pub(super) fn is_valid(&self) -> bool {
        let has_valid_legs = self.legs().is_some() || (self.from == 0 && self.to == 0);
        let is_served = |gap: &MissingPlaces| {
            checked_legs(gap.from, gap.to).is_some() && self.from <= gap.from && gap.to <= self.to
        };
        let is_valid_group = |group: &RideGroup| (1..=MAX_SEATS_PER_HOLD).contains(&group.count);
        (2..=MAX_RIDE_STOPS).contains(&self.stops.len())
            && self.stops.iter().filter_map(|stop| stop.index).all(|it| it as usize <= MAX_LEGS)
            && has_valid_legs
            && self.missing.iter().all(is_served)
            && (1..=MAX_SEATS_PER_HOLD as usize).contains(&self.groups.len())
            && self.groups.iter().all(is_valid_group)
    }
}

impl RideStop {
    pub(crate) fn of(stops: &[Stop], index: u16) -> Self {
        let stop = &stops[usize::from(index)];
        let planned = stop.departs_at.or(stop.arrives_at);
        Self {
            name: stop.name.to_string(),
            index: Some(index.into()),
            planned_ms: planned.map_or(0, |time| time.as_unix_ms()),
        }
    }
}

impl RideGroup {
    pub(crate) fn new(layout: &Layout, zone: ZoneNo, needs: Attributes, count: u32) -> Self {
        Self {
            zone: layout.zones()[zone.index()].name.to_string(),
            count,
            needs: needs.bits(),
            is_standing: !layout.is_numbered(zone),
            allowed_zones: Vec::new(),
        }
    }

    /// Its zone in a layout. A quantity does not become seats by a name, nor seats a quantity.
    pub(crate) fn zone_in(&self, layout: &Layout) -> Option<ZoneNo> {
        layout.find_zone(&self.zone).filter(|&zone| layout.is_numbered(zone) != self.is_standing)
    }

    pub(crate) fn attributes(&self) -> Attributes {
        Attributes::from_bits(self.needs)
    }
}

impl MissingPlaces {
    pub(crate) fn new(legs: Legs, count: u32) -> Self {
        Self { from: legs.from().into(), to: legs.to().into(), count }
    }

    /// The legs.
    pub fn legs(&self) -> Legs {
        checked_legs(self.from, self.to).expect("a ride is validated when it is decoded")
    }
}

fn checked_legs(from: u32, to: u32) -> Option<Legs> {
    Legs::new(from.try_into().ok()?, to.try_into().ok()?).ok()
}
