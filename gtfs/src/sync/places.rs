//! Tells which stops of a feed are one place, for finding duplicates.
//!
//! The platforms of a station have their own ids, so names count. But unrelated stops can have one
//! name too. Stops of one name are therefore different places if their coordinates are far apart,
//! unless they have the same station.

use std::collections::HashMap;

use crate::Feed;
use crate::stops::Stop;

/// About the distance between the outer platforms of a large station.
const MAX_METRES: f64 = 300.0;

/// Bounds the comparisons if very many places have one name.
const MAX_COMPARED: usize = 256;

/// For each stop of the feed, the index of the first stop at its place.
pub(super) fn of_stops(feed: &Feed) -> Vec<usize> {
    let mut by_name = HashMap::<&str, Vec<usize>>::new();
    let mut places = Vec::with_capacity(feed.stops.len());
    for (at, stop) in feed.stops.iter().enumerate() {
        let namesakes = by_name.entry(&stop.name).or_default();
        let mut recent = namesakes.iter().rev().take(MAX_COMPARED).copied();
        match recent.find(|other| may_be_one_place(stop, &feed.stops[*other])) {
            Some(first) => places.push(first),
            None => {
                namesakes.push(at);
                places.push(at);
            }
        }
    }
    places
}

fn may_be_one_place(a: &Stop, b: &Stop) -> bool {
    station(a) == station(b) || a.location.metres_to(b.location).is_none_or(|it| it <= MAX_METRES)
}

fn station(stop: &Stop) -> &str {
    if stop.station.is_empty() || stop.is_station_inferred { &stop.id } else { &stop.station }
}
