//! What an import stores with a trip, as JSON in its `source_key`.

use std::collections::HashMap;

use client_sdk::{pb, source_tag};
use serde::{Deserialize, Serialize};

use super::baseline::{Baseline, LayoutHash};
use super::closures::Marks;
use super::departure::Schedule;
use super::difference::normalized;
use crate::fleet::Transport;
use crate::location::Location;
use crate::names::split_key;
use crate::{Feed, TripInstance};

/// The room for `withdrawn`, or for `marks`. A cancelled trip needs no marks.
const SPARE_BYTES: usize = r#","withdrawn":true"#.len();
const _: () = assert!(r#","off":"""#.len() + Marks::ENCODED_BYTES <= SPARE_BYTES);

/// The node's limit, less that room.
const MAX_BYTES: usize = 512 - SPARE_BYTES;

/// The room for the field `stops` with only its checksum.
const EMPTY_LOCATIONS_BYTES: usize = r#","stops":"12345678""#.len();

/// The room for the field `base` without any stop.
const EMPTY_BASE_BYTES: usize = r#","base":"""#.len() + Baseline::MIN_BYTES;

/// The baseline of a long trip leaves room for this many locations.
const MIN_LOCATIONS: usize = 8;

#[derive(Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(super) struct SourceKey {
    /// The departure's key in the feed of the last sync. The trip's id is that of the first import.
    pub(super) trip: String,
    /// The hash of its `route_id`, which can have any length.
    pub(super) route: u64,
    /// The length of the import's id prefix.
    pub(super) prefix: usize,
    /// Its times in that feed. The operator may have changed those of the trip since.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) schedule: Option<Schedule>,
    /// A sync cancelled the trip while it had no sales, so a later import may open it again.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) withdrawn: bool,
    /// The time zone of all its stops, in which a shop sells it. Empty if they have several.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(super) zone: String,
    /// The closures that imports have made.
    #[serde(default, rename = "off", skip_serializing_if = "Marks::is_empty")]
    pub(super) marks: Marks,
    /// The kind of vehicle for which the trip got its seats, if the feed said so.
    #[serde(default, rename = "by", skip_serializing_if = "Option::is_none")]
    pub(super) transport: Option<Transport>,
    /// An encoded [`Baseline`]. Empty if a release before 0.5.0 has stored the key.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(super) base: String,
    /// A checksum of the stop names, then the [`Location`] of as many stops as fit, from both ends
    /// inwards. Empty if the feed has no codes or coordinates.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(super) stops: String,
}

/// What an import last knew of a trip's vehicle.
#[derive(Clone, Copy, Default)]
pub(super) struct KnownVehicle {
    pub(super) layout: LayoutHash,
    pub(super) transport: Option<Transport>,
}

impl KnownVehicle {
    pub(super) fn of(trip: &pb::GetTripResponse) -> Self {
        let Some(key) = SourceKey::of(trip) else { return Self::default() };
        let layout = key.baseline().map(|it| it.layout).unwrap_or_default();
        Self { layout, transport: key.transport }
    }
}

impl SourceKey {
    pub(super) fn new(
        feed: &Feed,
        instance: &TripInstance,
        stops: &[pb::Stop],
        vehicle: KnownVehicle,
        is_unconfirmed: bool,
    ) -> Self {
        let trip = instance.trip_key.clone();
        let route = source_tag(&instance.route_id);
        let schedule = Some(Schedule::of(stops));
        let prefix = feed.key_prefix.len();
        let transport = vehicle.transport;
        let mut key = Self { trip, route, prefix, schedule, transport, ..Self::default() };
        key.zone = time_zone(instance).unwrap_or_default().to_owned();
        let has_locations = instance.stops.iter().any(|stop| stop.location != Location::default());
        let used = key.encode().len() + EMPTY_BASE_BYTES + EMPTY_LOCATIONS_BYTES;
        // Only an id that consists mostly of characters which JSON escapes leaves too little room.
        if let Some(room) = MAX_BYTES.checked_sub(used) {
            let reserved = if has_locations { MIN_LOCATIONS * Location::ENCODED_BYTES } else { 0 };
            let room = room.saturating_sub(reserved);
            let mut baseline = Baseline::with_room(&instance.title, stops, room);
            baseline.layout = vehicle.layout;
            baseline.is_unconfirmed = is_unconfirmed;
            key.base = baseline.encode();
        }
        if has_locations {
            key.stops = checksum(stops);
            let room = MAX_BYTES.saturating_sub(key.encode().len()) / Location::ENCODED_BYTES;
            let indexes = from_both_ends(stops.len()).take(room);
            key.stops.extend(indexes.flat_map(|at| instance.stops[at].location.encode()));
        }
        key
    }

    pub(super) fn baseline(&self) -> Option<Baseline> {
        Baseline::decode(&self.base)
    }

    /// The stored locations by stop index. Empty if the operator has changed the stops since.
    pub(super) fn locations(&self, stops: &[pb::Stop]) -> HashMap<usize, Location> {
        let encoded = self.stops.strip_prefix(&checksum(stops)).unwrap_or_default();
        let locations = encoded.as_bytes().as_chunks().0.iter().map_while(Location::decode);
        from_both_ends(stops.len()).zip(locations).collect()
    }

    /// `None` if the trip was imported before cluster version 4, or not imported.
    pub(super) fn of(trip: &pb::GetTripResponse) -> Option<Self> {
        let key: Self = serde_json::from_str(&trip.source_key).ok()?;
        let has_valid_start =
            key.schedule.is_none_or(|it| jiff::Timestamp::from_second(it.start).is_ok());
        (has_valid_start && split_key(&key.trip).is_some()).then_some(key)
    }

    /// The stored key, or what the trip's id says of it.
    pub(super) fn or_from_id(feed: &Feed, trip: &pb::GetTripResponse) -> Self {
        Self::of(trip).unwrap_or_else(|| {
            let trip = trip.trip_id.clone();
            let prefix = feed.key_prefix.len();
            Self { trip, prefix, ..Self::default() }
        })
    }

    pub(super) fn encode(&self) -> String {
        serde_json::to_string(self).expect("the key has only text and numbers")
    }
}

/// The name of the time zone that the feed gives all stops of the trip.
fn time_zone(instance: &TripInstance) -> Option<&str> {
    let zone = instance.stops[0].time_zone.iana_name();
    let is_shared = instance.stops.iter().all(|stop| stop.time_zone.iana_name() == zone);
    let is_guessed = instance.doubts.iter().any(|doubt| doubt.guess == crate::Guess::NoTimeZone);
    if is_shared && !is_guessed { zone } else { None }
}

fn checksum(stops: &[pb::Stop]) -> String {
    let names = Vec::from_iter(stops.iter().map(|stop| normalized(&stop.name)));
    format!("{:08x}", source_tag(&names.join("\n")) >> 32)
}

fn from_both_ends(count: usize) -> impl Iterator<Item = usize> {
    (0..count).flat_map(move |at| [at, count - 1 - at]).take(count)
}
