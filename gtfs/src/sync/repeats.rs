//! Finds departures that a feed lists under several trip ids, as a whole or in part.
//!
//! They may be two vehicles, so each is sold. If they are one, its seats are on sale twice, and
//! only the operator can tell. A departure repeats an earlier one in two cases:
//!
//! 1. It has the same route, stops and times.
//! 2. It has the same train number, leaves a stop at the same time, and reaches a later stop at the
//!    same time. The route's name is the number of a trip without a `trip_short_name`.
//!
//! For example, `IC 7` calls at Ash at 08:00, Birch at 09:00 and Cedar at 10:00. A second `IC 7`
//! with these times that ends at Birch repeats it from Ash to Birch. One that starts at Cedar at
//! 10:00 does not, and neither does an `IC 9` that is coupled to it from Ash to Birch.

use std::collections::HashMap;

use super::departure::label;
use super::survey::{Survey, Target};
use super::vehicles::Vehicles;
use super::{Import, hash};
use crate::{Feed, Trip};

/// An earlier trip that sells all or part of a departure.
#[derive(Clone)]
pub(super) struct Repeat {
    pub(super) trip: String,
    /// The first and the last stop that they share, unless they share all.
    pub(super) section: Option<[String; 2]>,
}

/// By the index of each repeated departure.
pub(super) fn find(
    import: &Import<'_>,
    survey: &Survey,
    vehicles: &Vehicles<'_>,
) -> HashMap<usize, Repeat> {
    let mut firsts = HashMap::<u64, String>::new();
    let mut trains = HashMap::<_, Vec<_>>::new();
    let mut repeats = HashMap::new();
    for (index, instance) in import.instances(survey.margin).enumerate() {
        let id = match survey.target(import, index, &instance) {
            Some(Target::Existing(trip)) if !trip.cancelled => trip.id.to_string(),
            // These are not on sale, and the import does not open them.
            Some(Target::Existing(trip)) if !trip.withdrawn => continue,
            _ if vehicles.choice(instance.trip).template().is_none() => continue,
            Some(Target::Existing(trip)) => trip.id.to_string(),
            Some(Target::New { id, .. }) => id,
            _ => instance.trip_key.clone(),
        };
        let trip = &import.feed.trips[instance.trip];
        // Names also find a repeat under another route id, or at another platform.
        let stops = instance.stops.iter().map(|it| (&it.name, it.arrival_ms, it.departure_ms));
        let key = hash(&(label(&trip.route), Vec::from_iter(stops)));
        if let Some(first) = firsts.get(&key) {
            repeats.insert(index, Repeat { trip: first.clone(), section: None });
            continue;
        }
        firsts.insert(key, id.clone());
        let number = label(if trip.number.is_empty() { &trip.route } else { &trip.number });
        if number != 0 {
            let start_ms = instance.stops[0].departure_ms.unwrap_or_default();
            trains.entry(number).or_default().push(Run { index, id, trip, start_ms });
        }
    }
    for runs in trains.values() {
        find_shared_sections(import.feed, runs, &mut repeats);
    }
    repeats
}

/// A departure of a train.
struct Run<'a> {
    index: usize,
    id: String,
    trip: &'a Trip,
    start_ms: i64,
}

/// A stop's name, and a time in Unix milliseconds.
type Event<'a> = (&'a str, i64);

impl Run<'_> {
    /// The departure and the arrival of each leg.
    fn legs<'f>(&self, feed: &'f Feed) -> Vec<[Event<'f>; 2]> {
        let calls = &feed.calls[self.trip.calls.clone()];
        let event = |stop: u32, seconds: i32| {
            let since_start_ms = i64::from(seconds - calls[0].departure) * 1_000;
            (&*feed.stops[stop as usize].name, self.start_ms + since_start_ms)
        };
        let legs = calls
            .windows(2)
            .map(|leg| [event(leg[0].stop, leg[0].departure), event(leg[1].stop, leg[1].arrival)]);
        legs.collect()
    }
}

/// Bounds the comparisons if very many runs of one train leave a stop at the same time.
const MAX_COMPARED: usize = 16;

fn find_shared_sections(feed: &Feed, runs: &[Run<'_>], repeats: &mut HashMap<usize, Repeat>) {
    // The earlier runs, and their legs, that start with each departure.
    let mut leaving = HashMap::<Event<'_>, Vec<(&Run<'_>, usize)>>::new();
    for run in runs {
        let legs = run.legs(feed);
        let repeat = legs.iter().enumerate().find_map(|(at, [departure, _])| {
            leaving.get(departure)?.iter().find_map(|&(other, other_at)| {
                let end = last_shared_arrival(&legs[at..], &other.legs(feed)[other_at..])?;
                let section = Some([departure.0.to_owned(), end.to_owned()]);
                Some(Repeat { trip: other.id.clone(), section })
            })
        });
        if let Some(repeat) = repeat {
            repeats.insert(run.index, repeat);
        }
        for (at, [departure, _]) in legs.into_iter().enumerate() {
            let others = leaving.entry(departure).or_default();
            if others.len() < MAX_COMPARED {
                others.push((run, at));
            }
        }
    }
}

/// The last stop that both reach at the same time.
fn last_shared_arrival<'a>(own: &[[Event<'a>; 2]], other: &[[Event<'a>; 2]]) -> Option<&'a str> {
    let mut arrivals = own.iter().map(|[_, arrival]| arrival);
    let shared = arrivals.rfind(|arrival| other.iter().any(|[_, it]| it == *arrival))?;
    Some(shared.0)
}
