//! Finds departures that a feed lists under several trip ids, as a whole or in part.
//!
//! If they are one vehicle, its seats must be on sale once. Only the operator can tell if they are
//! two, so the repeat is closed. A departure repeats one of a higher [`Rank`] in two cases:
//!
//! 1. It has the same route, stops and times.
//! 2. It has the same train number, leaves a stop at the same time, and reaches a later stop at the
//!    same time. The route's name is the number of a trip without a `trip_short_name`.
//!
//! Stops are compared by their `places`. Those that the operator has removed from a trip, or has
//! closed at its ends, do not count.
//!
//! For example, `IC 7` calls at Ash at 08:00, Birch at 09:00 and Cedar at 10:00. A second `IC 7`
//! with these times that ends at Birch repeats it from Ash to Birch. One that starts at Cedar at
//! 10:00 does not, and neither does an `IC 9` that is coupled to it from Ash to Birch.

use std::cmp::Reverse;
use std::collections::{HashMap, HashSet};

use futures::{StreamExt as _, stream};

use super::closures::{Cause, Closed, Closure, Rides};
use super::departure::label;
use super::survey::{OnSale, Survey, Target};
use super::vehicles::Vehicles;
use super::{Import, Importer, MAX_TRIPS_IN_FLIGHT, difference, hash, places, stops};
use crate::{Feed, Trip, TripInstance};

/// Begins the reason of a closure, and is followed by the id of the original.
const REASON_START: &str = "it repeats ";

/// By the key of each repeated departure.
pub(super) type Repeats = HashMap<String, Repeat>;

/// Another trip that sells all or part of a departure.
#[derive(Clone)]
pub(super) struct Repeat {
    pub(super) trip: String,
    /// The first and the last stop that they share, unless they share all.
    pub(super) section: Option<[String; 2]>,
    /// The indexes of the ends of the longest section that no other trip sells.
    own_section: Option<[usize; 2]>,
}

impl Repeat {
    pub(super) fn whole(trip: String) -> Self {
        Self { trip, section: None, own_section: None }
    }

    pub(super) fn closure(&self, departure: &TripInstance) -> Closure {
        let mut reason = format!("{REASON_START}{}", self.trip);
        if let Some([from, to]) = &self.section {
            reason.push_str(&format!(" from {from} to {to}"));
        }
        // A suspension closes stops, so it cannot keep a ride from passing through a shared
        // section. Only one of the other sections can therefore stay on sale.
        let rides = self.own_section.map_or(Rides::All, |ends| {
            let stops = stops::to_wire(departure);
            Rides::Outside(Box::new(ends.map(|at| stops[at].clone())))
        });
        Closure { cause: Cause::Duplicate, reason, subject: self.trip.clone(), rides }
    }

    /// The id of the trip that a closed duplicate repeats. Ids of imported trips have no spaces.
    pub(super) fn original(closed: &Closed) -> Option<&str> {
        if closed.cause != Cause::Duplicate {
            return None;
        }
        closed.reason.strip_prefix(REASON_START)?.split(' ').next()
    }
}

/// Of two departures that are one vehicle, the lesser stays on sale.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Rank {
    /// An earlier import has chosen, and its choice must last.
    was_duplicate: bool,
    is_new: bool,
    lacks_sales: bool,
    has_doubts: bool,
    stops: Reverse<usize>,
    /// Its index in the import.
    index: usize,
}

/// For each departure that is only partly on sale, the ascending indexes of the stops that are.
type PartsOnSale = HashMap<usize, Vec<usize>>;

impl Importer<'_> {
    /// Only the trips that take part in a repeat are read.
    pub(super) async fn find_repeats(&self) -> Repeats {
        let mut parts = PartsOnSale::new();
        let mut examined = HashSet::new();
        loop {
            let Found { repeats, mut involved } =
                find(self.import, &self.survey, &self.vehicles, &parts);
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

#[derive(Default)]
struct Found {
    repeats: Repeats,
    /// The indexes of the repeats and their originals.
    involved: HashSet<usize>,
}

impl Found {
    fn add(&mut self, run: &Run<'_>, original: &Run<'_>, repeat: Repeat) {
        self.involved.extend([run.rank.index, original.rank.index]);
        self.repeats.insert(run.key.clone(), repeat);
    }
}

fn find(
    import: &Import<'_>,
    survey: &Survey,
    vehicles: &Vehicles<'_>,
    parts: &PartsOnSale,
) -> Found {
    let places = places::of_stops(import.feed);
    let mut runs = runs(import, survey, vehicles, parts, &places);
    runs.sort_unstable_by(|a, b| a.rank.cmp(&b.rank));
    let mut found = Found::default();
    let mut firsts = HashMap::<u64, &Run<'_>>::new();
    let mut trains = HashMap::<_, Vec<_>>::new();
    for run in &runs {
        if let Some(first) = firsts.get(&run.schedule) {
            found.add(run, first, Repeat::whole(first.id.clone()));
            continue;
        }
        firsts.insert(run.schedule, run);
        let Trip { number, route, .. } = run.trip;
        let number = label(if number.is_empty() { route } else { number });
        if number != 0 {
            trains.entry(number).or_default().push(run);
        }
    }
    for runs in trains.values() {
        find_shared_sections(import.feed, &places, runs, &mut found);
    }
    found
}

/// The departures that are on sale, or that the import would open.
fn runs<'a>(
    import: &Import<'a>,
    survey: &Survey,
    vehicles: &Vehicles<'_>,
    parts: &'a PartsOnSale,
    places: &[usize],
) -> Vec<Run<'a>> {
    let mut runs = Vec::new();
    for (index, instance) in import.instances(survey.margin).enumerate() {
        let has_vehicle = vehicles.choice(instance.trip).template().is_some();
        let (id, live) = match survey.target(import, index, &instance) {
            Some(Target::Existing(trip)) if !trip.cancelled => (trip.id.to_string(), Some(trip)),
            // These are not on sale, and the import does not open them.
            Some(Target::Existing(trip)) if !trip.withdrawn => continue,
            _ if !has_vehicle => continue,
            Some(Target::Existing(trip)) => (trip.id.to_string(), None),
            Some(Target::New { id, .. }) => (id, None),
            // A trip of the day before or after the import can be the original.
            _ => match survey.live_trip(index) {
                Some(trip) => (trip.id.to_string(), Some(trip)),
                None if import.includes(instance.service_date, 0) => {
                    (instance.trip_key.clone(), None)
                }
                None => continue,
            },
        };
        let trip = &import.feed.trips[instance.trip];
        let part = parts.get(&index).map(Vec::as_slice);
        let has_no_leg = part.is_some_and(|stops| stops.len() < 2);
        if has_no_leg {
            continue;
        }
        let stops = instance.stops.iter().enumerate().filter(|(at, _)| is_on_sale(part, *at));
        let calls = &import.feed.calls[trip.calls.clone()];
        let place = |at: usize| places[calls[at].stop as usize];
        let stops = stops.map(|(at, it)| (place(at), it.arrival_ms, it.departure_ms));
        // The name also finds a repeat under another route id.
        let schedule = hash(&(label(&trip.route), Vec::from_iter(stops)));
        let rank = Rank {
            was_duplicate: live.is_some_and(|it| it.marks.has(Cause::Duplicate)),
            is_new: live.is_none(),
            lacks_sales: !live.is_some_and(|it| it.has_sales),
            has_doubts: !instance.doubts.is_empty(),
            stops: Reverse(instance.stops.len()),
            index,
        };
        let start_ms = instance.stops[0].departure_ms.unwrap_or_default();
        runs.push(Run { rank, key: instance.trip_key, id, trip, schedule, start_ms, part });
    }
    runs
}

/// A departure of a train.
struct Run<'a> {
    rank: Rank,
    /// Its key in the feed, and the id of its trip.
    key: String,
    id: String,
    trip: &'a Trip,
    /// A hash of its route, stops and times.
    schedule: u64,
    start_ms: i64,
    /// See [`PartsOnSale`].
    part: Option<&'a [usize]>,
}

/// A place, and a time in Unix milliseconds.
type Event = (usize, i64);

struct Leg {
    departure: Event,
    arrival: Event,
    /// The indexes of its two stops.
    ends: [usize; 2],
}

impl Run<'_> {
    fn legs(&self, feed: &Feed, places: &[usize]) -> Vec<Leg> {
        let calls = &feed.calls[self.trip.calls.clone()];
        let event = |at: usize, seconds: i32| {
            let since_start_ms = i64::from(seconds - calls[0].departure) * 1_000;
            (places[calls[at].stop as usize], self.start_ms + since_start_ms)
        };
        let on_sale = Vec::from_iter((0..calls.len()).filter(|at| is_on_sale(self.part, *at)));
        let legs = on_sale.array_windows().map(|&[from, to]| Leg {
            departure: event(from, calls[from].departure),
            arrival: event(to, calls[to].arrival),
            ends: [from, to],
        });
        legs.collect()
    }
}

/// Bounds the comparisons if very many runs of one train leave a stop at the same time.
const MAX_COMPARED: usize = 16;

/// `runs` have one number, and are ordered by rank.
fn find_shared_sections(feed: &Feed, places: &[usize], runs: &[&Run<'_>], found: &mut Found) {
    // The earlier runs, and their legs, that start with each departure.
    let mut leaving = HashMap::<Event, Vec<(&Run<'_>, usize)>>::new();
    for &run in runs {
        let legs = run.legs(feed, places);
        let mut is_shared = vec![false; legs.len()];
        let mut first = None;
        for (at, leg) in legs.iter().enumerate() {
            if is_shared[at] {
                continue;
            }
            let mut others = leaving.get(&leg.departure).into_iter().flatten();
            let shared = others.find_map(|&(other, other_at)| {
                let last =
                    at + last_shared_arrival(&legs[at..], &other.legs(feed, places)[other_at..])?;
                Some((other, last))
            });
            if let Some((other, last)) = shared {
                is_shared[at..=last].fill(true);
                first.get_or_insert((other, [leg.departure.0, legs[last].arrival.0]));
            }
        }
        if let Some((other, section)) = first {
            let section = Some(section.map(|place| feed.stops[place].name.to_string()));
            let own_section = longest_own_section(&legs, &is_shared);
            found.add(run, other, Repeat { trip: other.id.clone(), section, own_section });
        }
        for (at, leg) in legs.into_iter().enumerate() {
            let others = leaving.entry(leg.departure).or_default();
            if others.len() < MAX_COMPARED {
                others.push((run, at));
            }
        }
    }
}

/// The last of the `own` legs that ends where and when a leg of `other` does.
fn last_shared_arrival(own: &[Leg], other: &[Leg]) -> Option<usize> {
    own.iter().rposition(|leg| other.iter().any(|it| it.arrival == leg.arrival))
}

fn longest_own_section(legs: &[Leg], is_shared: &[bool]) -> Option<[usize; 2]> {
    let indexes = Vec::from_iter(0..legs.len());
    let longest = indexes.split(|at| is_shared[*at]).max_by_key(|section| section.len())?;
    Some([legs[*longest.first()?].ends[0], legs[*longest.last()?].ends[1]])
}
