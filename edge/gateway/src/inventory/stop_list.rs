//! The list of all stops in an update.
//!
//! An absent expected time keeps its value, and null removes it. A list on the wire cannot say
//! "keep", so the gateway fills it in from the trip.

use base::error::Result;
use base::time::Time;
use client_sdk::pb;
use serde::Deserialize;
use serde_json::{Map, Value};

use super::views::Stop;

/// A stop in the list of an update, and which of its expected times the caller has named.
#[derive(Deserialize)]
#[serde(try_from = "Map<String, Value>")]
pub(super) struct ListedStop {
    stop: Stop,
    names_arrival: bool,
    names_departure: bool,
}

impl TryFrom<Map<String, Value>> for ListedStop {
    type Error = serde_json::Error;

    fn try_from(given: Map<String, Value>) -> serde_json::Result<Self> {
        Ok(Self {
            names_arrival: given.contains_key("expected_arrival"),
            names_departure: given.contains_key("expected_departure"),
            stop: serde_json::from_value(Value::Object(given))?,
        })
    }
}

impl ListedStop {
    pub(super) fn to_wire(&self) -> Result<pb::Stop> {
        self.stop.to_wire()
    }

    pub(super) fn leaves_out_a_time(&self) -> bool {
        !self.names_arrival || !self.names_departure
    }
}

/// The forms of an update whose stops are `listed`, on a trip that has the stops `present`. The
/// first says best what the caller means. The last is `update` as it was given.
pub(super) fn forms(
    update: pb::TripUpdate,
    listed: &[ListedStop],
    present: &[pb::Stop],
) -> Vec<pb::TripUpdate> {
    let mut forms = Vec::new();
    if let Some(patch) = single_delay(&update, listed, present) {
        forms.push(pb::TripUpdate {
            stops: Vec::new(),
            stop_patches: vec![patch],
            ..update.clone()
        });
    }
    let stops = with_kept_times(&update, listed, present);
    if stops != update.stops {
        forms.push(pb::TripUpdate { stops, ..update.clone() });
    }
    forms.push(update);
    forms
}

/// The patch that a list stands for if it only repeats the trip's stops, and gives one of them an
/// expected time. The cluster would treat the filled-in list alike, but that list differs in a retry,
/// because the delay has carried on to the later stops by then.
fn single_delay(
    update: &pb::TripUpdate,
    listed: &[ListedStop],
    present: &[pb::Stop],
) -> Option<pb::StopPatch> {
    // A patch would overrule what these say about the stops that were left.
    let states_progress = update.departed_stops.is_some() || update.keep_past_departures;
    let repeats_stops = update.stops.len() == present.len()
        && update.stops.iter().zip(present).all(|(new, old)| repeats(new, old));
    if states_progress || !repeats_stops || update.rename_stops || !update.stop_patches.is_empty() {
        return None;
    }
    let mut naming = (0..).zip(listed).filter(|(_, it)| it.names_arrival || it.names_departure);
    let (Some((index, only)), None) = (naming.next(), naming.next()) else { return None };
    let Stop { expected_arrival, expected_departure, .. } = only.stop;
    expected_arrival.or(expected_departure)?;
    Some(pb::StopPatch {
        stop: present[index as usize].name.clone(),
        index: Some(index),
        expected_arrival_ms: only.names_arrival.then(|| Time::to_wire(expected_arrival)),
        expected_departure_ms: only.names_departure.then(|| Time::to_wire(expected_departure)),
        ..Default::default()
    })
}

/// Whether `new` changes nothing of `old`, apart from the expected times.
fn repeats(new: &pb::Stop, old: &pb::Stop) -> bool {
    let has_same_details =
        new.id == old.id && new.station == old.station && new.platform == old.platform;
    let lacks_details = new.id.is_empty() && new.station.is_empty() && new.platform.is_empty();
    new.name == old.name
        && new.arrival_ms == old.arrival_ms
        && new.departure_ms == old.departure_ms
        && new.no_boarding == old.no_boarding
        && new.no_alighting == old.no_alighting
        && (has_same_details || lacks_details)
}

/// Fills in the expected times that the list leaves out. One is kept only with its planned time,
/// which also tells two visits of a stop apart.
fn with_kept_times(
    update: &pb::TripUpdate,
    listed: &[ListedStop],
    present: &[pb::Stop],
) -> Vec<pb::Stop> {
    let mut unmatched = Vec::from_iter(present.iter().enumerate());
    let mut stops = update.stops.clone();
    for (index, (new, listed)) in stops.iter_mut().zip(listed).enumerate() {
        let found = unmatched.iter().position(|&(old_index, old)| match update.rename_stops {
            true => old_index == index,
            false => is_same_visit(new, old),
        });
        let Some(found) = found else { continue };
        let (_, old) = unmatched.remove(found);
        if !listed.names_arrival && new.arrival_ms == old.arrival_ms {
            new.expected_arrival_ms = old.expected_arrival_ms;
        }
        if !listed.names_departure && new.departure_ms == old.departure_ms {
            new.expected_departure_ms = old.expected_departure_ms;
        }
    }
    stops
}

fn is_same_visit(new: &pb::Stop, old: &pb::Stop) -> bool {
    let shares = |new: &str, old: &str| !new.is_empty() && new == old;
    let is_same_stop =
        shares(&new.id, &old.id) || shares(&new.station, &old.station) || new.name == old.name;
    is_same_stop && (new.arrival_ms == old.arrival_ms || new.departure_ms == old.departure_ms)
}
