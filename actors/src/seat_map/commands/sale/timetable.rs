//! Finds a trip's departure from a stop. It reads no record, so it runs on a summary too.

use proto::ids::{Legs, Timestamp};
use unicode_normalization::UnicodeNormalization as _;
use xxhash_rust::xxh3::xxh3_64;

use crate::seat_map::commands::resolve::ride::{StopNames, visits};
use crate::seat_map::state::SeatMap;

/// The rides that a caller looks for.
#[derive(Clone, Debug)]
pub struct DepartureQuery {
    /// The boarding stop by id, station or name.
    pub from_stop: String,
    /// Likewise, the alighting stop; empty for the last one.
    pub to_stop: String,
    /// The earliest departure.
    pub after: Timestamp,
    /// The first departure that is too late.
    pub before: Timestamp,
}

/// The first ride of a trip that a [`DepartureQuery`] asks for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Departure {
    /// The title of the trip.
    pub title: String,
    /// The ride.
    pub legs: Legs,
    /// The name of its first stop.
    pub from_stop: String,
    /// The name of its last stop.
    pub to_stop: String,
    /// When the trip leaves the first.
    pub departs_at: Timestamp,
    /// When it reaches the last, if that is known.
    pub arrives_at: Option<Timestamp>,
    /// The names id that the legs refer to.
    pub names_id: u64,
}

/// A time at which a trip can be boarded at a stop.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Boarding {
    /// The hash of the stop's id, station or name.
    pub(crate) stop_hash: u32,
    pub(crate) at: Timestamp,
}

impl DepartureQuery {
    /// Each departure that the query finds is a [`Boarding`] with this hash.
    pub(crate) fn stop_hash(&self) -> u32 {
        stop_hash(&self.from_stop)
    }
}

/// A caller can write a name in any Unicode normalization.
fn stop_hash(text: &str) -> u32 {
    if text.is_ascii() {
        return xxh3_64(text.as_bytes()) as u32;
    }
    xxh3_64(String::from_iter(text.nfc()).as_bytes()) as u32
}

impl SeatMap {
    /// One for each name of each stop at which the trip can be boarded.
    pub(crate) fn boardings(&self) -> Vec<Boarding> {
        boardings(self, self.route())
    }

    /// `None` if the trip is cancelled or makes no such ride.
    pub fn departure(&self, query: &DepartureQuery) -> Option<Departure> {
        find(self, self.route(), query)
    }
}

pub(super) fn boardings(map: &SeatMap, names: impl StopNames) -> Vec<Boarding> {
    let route = map.route();
    let mut all = Vec::new();
    for (index, stop) in route.stops.iter().enumerate() {
        if !stop.boarding {
            continue;
        }
        let Some(at) = route.leaving_time(index) else { continue };
        let texts = [names.id(index), names.station(index), names.name(index)];
        let texts = texts.into_iter().filter(|text| !text.is_empty());
        all.extend(texts.map(|text| Boarding { stop_hash: stop_hash(text), at }));
    }
    all
}

pub(super) fn find(
    map: &SeatMap,
    names: impl StopNames,
    query: &DepartureQuery,
) -> Option<Departure> {
    if map.cancelled {
        return None;
    }
    let route = map.route();
    let stop = |index: u16| &route.stops[usize::from(index)];
    let (from, departs_at) = visits(names, &query.from_stop).into_iter().find_map(|from| {
        let time = route.leaving_time(from.into())?;
        (stop(from).boarding && (query.after..query.before).contains(&time)).then_some((from, time))
    })?;
    let can_alight = |&to: &u16| to > from && stop(to).alighting;
    let to = match query.to_stop.as_str() {
        "" => (0..route.stops.len() as u16).rfind(can_alight),
        name => visits(names, name).into_iter().find(can_alight),
    }?;
    Some(Departure {
        title: map.open.title.to_string(),
        legs: Legs::new(from, to).ok()?,
        from_stop: names.name(from.into()).to_owned(),
        to_stop: names.name(to.into()).to_owned(),
        departs_at,
        arrives_at: route.reaching_time(to.into()),
        names_id: map.terms.names_id,
    })
}
