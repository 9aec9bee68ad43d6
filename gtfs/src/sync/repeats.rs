//! Finds departures that a feed lists under several trip ids, as a whole or in part.
//!
//! They may be two vehicles, so each is sold. If they are one, its seats are on sale twice, and
//! only the operator can tell. A departure repeats an earlier one in two cases:
//!
//! 1. It has the same route, stops and times.
//! 2. It has the same train number, leaves a stop at the same time, and reaches a later stop at the
//!    same time. The route's name is the number of a trip without a `trip_short_name`.
//!
//! Stops that the operator has removed from a trip, or has closed at its ends, do not count.
//!
//! For example, `IC 7` calls at Ash at 08:00, Birch at 09:00 and Cedar at 10:00. A second `IC 7`
//! with these times that ends at Birch repeats it from Ash to Birch. One that starts at Cedar at
//! 10:00 does not, and neither does an `IC 9` that is coupled to it from Ash to Birch.

use std::collections::{HashMap, HashSet};

use futures::{StreamExt as _, stream};

use super::departure::label;
use super::survey::{OnSale, Survey, Target};
use super::vehicles::Vehicles;
use super::{Import, Importer, MAX_TRIPS_IN_FLIGHT, difference, hash};
use crate::{Feed, Trip, TripInstance};

/// An earlier trip that sells all or part of a departure.
#[derive(Clone)]
pub(super) struct Repeat {
    pub(super) trip: String,
    /// The index of that trip's departure.
    index: usize,
    /// The first and the last stop that they share, unless they share all.
    pub(super) section: Option<[String; 2]>,
}

/// For each departure that is only partly on sale, the ascending indexes of the stops that are.
type PartsOnSale = HashMap<usize, Vec<usize>>;

impl Importer<'_> {
    /// By the index of each repeated departure. Only the trips that take part in a repeat are read.
    pub(super) async fn find_repeats(&self) -> HashMap<usize, Repeat> {
        let mut parts = PartsOnSale::new();
        let mut examined = HashSet::new();
        loop {
            let repeats = find(self.import, &self.survey, &self.vehicles, &parts);
            let mut involved = HashSet::new();
            for (index, repeat) in &repeats {
                involved.extend([*index, repeat.index]);
            }
            involved.retain(|index| examined.insert(*index));
            let found = self.parts_on_sale(&involved).await;
            if found.is_empty() {
                return repeats;
            }
            // A departure that no longer repeats one trip can still repeat another.
            parts.extend(found);
        }
    }

    async fn parts_on_sale(&self, departures: &HashSet<usize>) -> PartsOnSale {
        if departures.is_empty() {
            return PartsOnSale::new();
        }
        let mut reads = Vec::new();
        for (index, instance) in self.import.instances(self.survey.margin).enumerate() {
            if departures.contains(&index)
                && let Some(Target::Existing(trip)) =
                    self.survey.target(self.import, index, &instance)
                && trip.has_key
                && !trip.cancelled
            {
                reads.push(async move {
                    let stops = Box::pin(self.stops_on_sale(trip, &instance)).await?;
                    Some((index, stops))
                });
            }
        }
        let parts: Vec<_> =
            stream::iter(reads).buffer_unordered(MAX_TRIPS_IN_FLIGHT).collect().await;
        parts.into_iter().flatten().collect()
    }

    /// `None` if the trip sells all stops of its departure, or cannot be read.
    async fn stops_on_sale(&self, trip: &OnSale, instance: &TripInstance) -> Option<Vec<usize>> {
        let current = self.read(trip).await.ok()?;
        let mut wanted = self.request(&trip.id, instance, current.rules);
        let recognized = self.stop_index.recognize(&current, Some(&wanted.stops));
        difference::keep_equivalent_names(&current, &mut wanted);
        self.keep_changes(&current, &recognized, &mut wanted).stops_on_sale
    }
}

fn is_on_sale(part: Option<&[usize]>, stop: usize) -> bool {
    part.is_none_or(|stops| stops.binary_search(&stop).is_ok())
}

fn find(
    import: &Import<'_>,
    survey: &Survey,
    vehicles: &Vehicles<'_>,
    parts: &PartsOnSale,
) -> HashMap<usize, Repeat> {
    let mut firsts = HashMap::<u64, Repeat>::new();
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
        let part = parts.get(&index).map(Vec::as_slice);
        let has_no_leg = part.is_some_and(|stops| stops.len() < 2);
        if has_no_leg {
            continue;
        }
        let stops = instance.stops.iter().enumerate().filter(|(at, _)| is_on_sale(part, *at));
        // Names also find a repeat under another route id, or at another platform.
        let stops = stops.map(|(_, it)| (&it.name, it.arrival_ms, it.departure_ms));
        let key = hash(&(label(&trip.route), Vec::from_iter(stops)));
        if let Some(first) = firsts.get(&key) {
            repeats.insert(index, first.clone());
            continue;
        }
        firsts.insert(key, Repeat { trip: id.clone(), index, section: None });
        let number = label(if trip.number.is_empty() { &trip.route } else { &trip.number });
        if number != 0 {
            let start_ms = instance.stops[0].departure_ms.unwrap_or_default();
            trains.entry(number).or_default().push(Run { index, id, trip, start_ms, part });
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
    /// See [`PartsOnSale`].
    part: Option<&'a [usize]>,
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
        let on_sale = calls.iter().enumerate().filter(|(at, _)| is_on_sale(self.part, *at));
        let on_sale = Vec::from_iter(on_sale.map(|(_, call)| call));
        let legs = on_sale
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
                Some(Repeat { trip: other.id.clone(), index: other.index, section })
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
