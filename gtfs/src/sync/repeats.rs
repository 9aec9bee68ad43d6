//! Finds departures that a feed lists under several trip ids.
//!
//! They may be two vehicles, so each is sold. If they are one, its seats are on sale twice, and
//! only the operator can tell.

use std::collections::HashMap;

use super::departure::label;
use super::survey::{Survey, Target};
use super::{Import, hash};

/// For the index of each repeated departure, the first trip with its route, stops and times.
pub(super) fn find(import: &Import<'_>, survey: &Survey) -> HashMap<usize, String> {
    let routes: HashMap<_, _> =
        import.feed.trips.iter().map(|trip| (&trip.route_id, &trip.route)).collect();
    let mut firsts = HashMap::<u64, String>::new();
    let mut repeats = HashMap::new();
    for (index, instance) in import.instances(survey.margin).enumerate() {
        let id = match survey.target(import, index, &instance) {
            Some(Target::Existing(trip)) if trip.cancelled && !trip.withdrawn => continue,
            Some(Target::Existing(trip)) => trip.id.to_string(),
            Some(Target::New { id, .. }) => id,
            _ => instance.trip_key.clone(),
        };
        // Names also find a repeat under another route id, or at another platform.
        let stops = instance.stops.iter().map(|it| (&it.name, it.arrival_ms, it.departure_ms));
        let key = hash(&(label(routes[&instance.route_id]), Vec::from_iter(stops)));
        if let Some(first) = firsts.get(&key) {
            repeats.insert(index, first.clone());
        } else {
            firsts.insert(key, id);
        }
    }
    repeats
}
