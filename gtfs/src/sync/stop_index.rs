//! Finds the stops of a trip on sale in the feed by their codes and coordinates.
//!
//! For each stop whose earlier location is known, the first rule that applies decides:
//!
//! 1. It stays as it is if the feed has its name, under its id or not known to be over 1 km away.
//! 2. It becomes the stop with its code within 1 km, or at its coordinates within 30 m, unless
//!    those of several stations qualify.
//! 3. It loses its ids if its id now belongs to an unrelated name over 1 km away.
//!
//! For example, seat 1A is booked to Market, with the id 12. The next feed has no Market, but a
//! Town Hall with the id 40 that is 10 m away. The stop becomes Town Hall, and 1A stays booked. If
//! a Museum is within 30 m too, and the departure calls at both, neither is chosen.

use std::collections::{BTreeSet, HashMap};

use client_sdk::pb;

use super::departure::label;
use super::source_key::SourceKey;
use super::stop_names::are_related;
use super::stops::share_time;
use crate::Feed;
use crate::location::{Location, METRES_PER_STEP};
use crate::names::stop_key;
use crate::stops::Stop;

/// Within this distance, coordinates alone identify a stop.
const SAME_PLACE_METRES: f64 = 30.0;
/// Beyond this distance, an equal code or id belongs to another place.
const OTHER_PLACE_METRES: f64 = 1_000.0;
/// Bounds a lookup in a feed that gives very many stops one name, code or latitude.
const MAX_CANDIDATES: usize = 256;

/// The named stops that the feed's trips call at.
#[derive(Default)]
pub(super) struct StopIndex<'a> {
    by_id: HashMap<String, &'a Stop>,
    by_name: HashMap<u64, Vec<&'a Stop>>,
    by_code: HashMap<u32, Vec<&'a Stop>>,
    by_latitude: Vec<&'a Stop>,
    /// The earlier version of the feed, for stops whose location is not stored.
    previous: Option<Box<Self>>,
}

impl<'a> StopIndex<'a> {
    pub(super) fn new(feed: &'a Feed, previous: Option<&'a Feed>) -> Self {
        let previous = previous.map(|feed| Box::new(Self::new(feed, None)));
        let mut index = Self { previous, ..Self::default() };
        let mut used = BTreeSet::new();
        used.extend(feed.calls.iter().map(|call| call.stop as usize));
        for stop in used.into_iter().map(|at| &feed.stops[at]).filter(|stop| !stop.unnamed) {
            index.by_id.insert(stop_key(&stop.id), stop);
            index.by_name.entry(label(&stop.name)).or_default().push(stop);
            index.by_code.entry(stop.location.code).or_default().push(stop);
            let has_coordinates = stop.location.latitude != 0;
            if has_coordinates {
                index.by_latitude.push(stop);
            }
        }
        index.by_code.remove(&0);
        index.by_latitude.sort_by_key(|stop| stop.location.latitude);
        index
    }

    /// The trip's stops as this feed would name them. A renamed stop gets its new name and ids, and
    /// one whose id has passed to another place loses its ids. Once the trip's `departure` is
    /// known, only its stops count, and those without coordinates only at the same time.
    pub(super) fn recognize(
        &self,
        trip: &pb::GetTripResponse,
        departure: Option<&[pb::Stop]>,
    ) -> Vec<pb::Stop> {
        let stored = SourceKey::of(trip).map(|key| key.locations(&trip.stops)).unwrap_or_default();
        let mut stops = trip.stops.clone();
        for (at, stop) in stops.iter_mut().enumerate() {
            let earlier = || Some(self.previous.as_ref()?.find(stop)?.location);
            let Some(location) = stored.get(&at).copied().or_else(earlier) else { continue };
            let is_elsewhere = |it: &Stop| is_far(location, it);
            // Several places can have one name, so a distant stop of that name proves nothing.
            let keeps_name = self.named(stop).any(|it| *it.id == *stop.id || !is_elsewhere(it));
            if keeps_name {
                continue;
            }
            if let Some(new) = self.successor(stop, location, departure) {
                stop.id = stop_key(&new.id);
                stop.station = stop_key(&new.station);
                stop.name = new.name.to_string();
                continue;
            }
            // A reused id would move the stop's bookings to another place.
            let is_id_reused = self
                .by_id
                .get(&stop.id)
                .is_some_and(|other| is_elsewhere(other) && !are_related(&stop.name, &other.name));
            if is_id_reused {
                stop.id.clear();
                stop.station.clear();
            }
        }
        stops
    }

    fn named(&self, stop: &pb::Stop) -> impl Iterator<Item = &'a Stop> {
        self.by_name.get(&label(&stop.name)).into_iter().flatten().copied().take(MAX_CANDIDATES)
    }

    /// The stop with this name and id, or the only one with this name.
    fn find(&self, stop: &pb::Stop) -> Option<&'a Stop> {
        match Vec::from_iter(self.named(stop))[..] {
            [only] => Some(only),
            ref all => all.iter().copied().find(|it| stop_key(&it.id) == stop.id),
        }
    }

    /// The stop with this code, or else at these coordinates, unless several names qualify.
    fn successor(
        &self,
        old: &pb::Stop,
        location: Location,
        departure: Option<&[pb::Stop]>,
    ) -> Option<&'a Stop> {
        let with_code = self.by_code.get(&location.code).into_iter().flatten().copied();
        // A code that repeats the id is renumbered with it.
        let mut found =
            Vec::from_iter(with_code.take(MAX_CANDIDATES).filter(|it| {
                !is_far(location, it) && Location::hash_code(&it.id) != location.code
            }));
        // Codes can be renumbered too, so a stop at the old position competes with them.
        let is_here =
            |it: &&Stop| location.metres_to(it.location).is_some_and(|it| it <= SAME_PLACE_METRES);
        if !found.iter().any(is_here) {
            found.extend(self.around_latitude(location.latitude).filter(is_here));
        }
        // The levels of a station share their coordinates, so the departure chooses among them.
        if let Some(stops) = departure {
            found.retain(|new| {
                let has_coordinates = location.metres_to(new.location).is_some();
                stops.iter().any(|it| {
                    it.id == stop_key(&new.id) && (has_coordinates || share_time(old, it))
                })
            });
        }
        let best = *found.iter().find(|it| *it.id == *old.id).or(found.first())?;
        let is_same_station = |it: &&Stop| {
            let has_same_name = label(&it.name) == label(&best.name);
            let has_same_parent = !it.station.is_empty() && it.station == best.station;
            has_same_name || has_same_parent
        };
        let is_unambiguous = found.iter().all(is_same_station);
        if is_unambiguous { Some(best) } else { None }
    }

    fn around_latitude(&self, latitude: u32) -> impl Iterator<Item = &'a Stop> {
        let steps = (SAME_PLACE_METRES / METRES_PER_STEP) as u32;
        let first = self.by_latitude.partition_point(|it| it.location.latitude + steps < latitude);
        let rest = self.by_latitude[first..].iter().copied().take(MAX_CANDIDATES);
        rest.take_while(move |it| it.location.latitude <= latitude + steps)
    }
}

fn is_far(location: Location, stop: &Stop) -> bool {
    location.metres_to(stop.location).is_some_and(|metres| metres > OTHER_PLACE_METRES)
}
